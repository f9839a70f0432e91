// Tests what a worker can compute about the endpoints of other groups.

import { expect, it } from 'vitest';
import type { EndpointType } from '../../../node/api/endpoint.ts';
import { ok } from '../../../node/base/errors.ts';
import { endpointType } from '../../../node/endpoints/websocket/index.ts';
import { createLivePlan } from '../../../node/plan/live-plan.ts';
import type { ScaleCommand } from '../../../node/plan/plan-types.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';

const TEXT = `name: chat
groups:
  late-2:
    type: websocket
    load: { endpoints: 2, shape: [{ step: 0, for: 20s }, { step: 2, for: 40s }] }
    behavior: { url: 'ws://127.0.0.1/' }
`;

it('knows when a group starts, and which of its sessions an operator has stopped', () => {
  const files = { read: () => ok(new Uint8Array()), fileExists: () => true, commandExists: () => true };
  const parsed = parseScenario(TEXT, 'chat.yaml', { variables: {}, endpointTypes: [endpointType as EndpointType], files });
  if (!parsed.ok) throw new Error(parsed.problems[0]?.message);
  let scales: ScaleCommand[] = [];
  const plan = createLivePlan(parsed.value, () => scales);
  const stopsMs = (): number[] => ['late-2-0.0.0.p1u60', 'late-2-1.0.0.p1u60', 'foreign'].map(plan.scaledStopMs);
  expect([plan.firstStartMs(() => true), plan.firstStartMs(() => false)]).toEqual([20_000, null]);
  expect(stopsMs()).toEqual([Infinity, Infinity, Infinity]);
  scales = [{ group: 'late-2', factor: 0.5, atMs: 30_000 }];
  expect(stopsMs()).toEqual([60_000, 30_000, Infinity]);
});
