// Starts several `webrtc` participants with the same behavior, and lets a test wait for their metrics and make them
// leave. They are stopped when the test finishes.

import { readFileSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import type { EndpointType } from '../../../node/api/endpoint.ts';
import { endpointType } from '../../../node/endpoints/webrtc/index.ts';
import { createEndpointHarness } from '../../compliance/endpoint-harness.ts';
import { blocksOf } from '../docs/docs.ts';
import { until } from '../until.ts';

const GRACE_MS = 20_000;

export async function startParticipants(behavior: object, count = 1, name = 'people', targets: readonly string[] = []) {
  const options = endpointType.options.parse(behavior);
  const harness = await createEndpointHarness(
    endpointType as EndpointType<unknown>,
    options,
    [...endpointType.targets(options), ...targets],
    name,
  );
  const running = Array.from({ length: count }, () => harness.run(GRACE_MS));
  const ended = () => Promise.all(running.map((each) => each.ended));
  const leave = (reason: 'leave' | 'now' = 'leave') => {
    for (const each of running) each.abort(reason);
    return ended();
  };
  const values = (series: string): number[] => {
    harness.factory.flush?.();
    return harness.recorded.get(`webrtc_${series}`) ?? [];
  };
  const errors = (): string[] => [...harness.failures, ...harness.broken, ...harness.violations];
  /** Waits for a condition, and fails on the first error. */
  const waitUntil = async (description: string, isReached: () => boolean | Promise<boolean>): Promise<void> => {
    await until(description, () => errors().length > 0 || isReached());
    expect(errors()).toEqual([]);
  };
  onTestFinished(async () => {
    await leave('now');
    await harness.close();
  });
  return {
    ...harness,
    running,
    ended,
    leave,
    values,
    waitUntil,
    sum: (series: string) => values(series).reduce((sum, value) => sum + value, 0),
    causes: () => harness.failures.map((failure) => failure.split(': ')[0]),
    waitForSamples: (series: string, times = 1) => waitUntil(`${series} has ${times} values`, () => values(series).length >= times),
    waitUntilJoined: () => waitUntil('all participants have joined', () => harness.joined() === count),
    async leaveCleanly() {
      await leave();
      expect([errors(), harness.joined()]).toEqual([[], count]);
    },
  };
}

/** Returns the behavior of the manual's example that contains `text`, with the given targets filled in. */
export function behaviorFromManual(text: string, targets: Readonly<Record<string, string>>): object {
  const manual = readFileSync(new URL('../../../docs/endpoints/webrtc.md', import.meta.url), 'utf8');
  const block = blocksOf(manual).find((each) => each.text.includes(text))?.text ?? '';
  return parse(block.replace(/\$\{targets\.(\w+)\}/g, (_, name) => targets[name] ?? '')).behavior;
}
