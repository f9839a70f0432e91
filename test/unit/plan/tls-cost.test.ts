// Tests that a plan counts each TLS cost once. The benchmarks compare the costs themselves with measurements.

import { expect, it } from 'vitest';
import { connectionsPlanLines, planConnections } from '../../../node/app/plan/connections-plan.ts';
import { endpointType as http } from '../../../node/endpoints/http/index.ts';
import { endpointType as websocket } from '../../../node/endpoints/websocket/index.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import { LISTENER_KB, TLS_CPU_MS } from '../../../node/plan/tls-cost.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { sum } from '../../../node/stats/numbers.ts';

const shape = [{ step: '100%', for: '3s' }];
const USERS = { load: { endpoints: 1000, shape } };
const ARRIVALS = { load: { rate: 1000, arrivals: 'even', shape }, stay: '1s' };
const requests = [{ url: 'https://a.test/' }];
const listener = { type: 'websocket', behavior: { url: 'wss://a.test/' } };
const { connection, http1Request, http2Request } = TLS_CPU_MS;

function planOf(users: object) {
  const files = { read: () => expect.unreachable(), fileExists: () => false, commandExists: () => false };
  const text = JSON.stringify({ name: 'a', groups: { users: { type: 'http', ...users } } });
  const parsed = parseScenario(text, 'a.yaml', { variables: {}, endpointTypes: [http, websocket], files });
  const scenario = parsed.ok ? parsed.value : expect.unreachable(JSON.stringify(parsed));
  return { scenario, plan: makePlan(scenario) };
}

const coresOf = (users: object): number => sum(planOf(users).plan.shards.map(({ costMillicores }) => costMillicores)) / 1000;

it.each([
  ['HTTP/2', USERS, { http2: true }, http2Request - http1Request],
  ['a connection for each request', USERS, { keepAlive: false }, connection],
  ['arrivals that share connections', ARRIVALS, { connections: 'shared' }, -connection],
  ['arrivals whose only request has its own connection', ARRIVALS, { keepAlive: false }, 0],
])('estimates the difference made by %s', (_, load, options, cores) => {
  for (const repeat of [1, 'until leave']) {
    const behavior = { think: '1s', repeat, requests };
    expect(coresOf({ ...load, behavior: { ...behavior, ...options } }) - coresOf({ ...load, behavior })).toBeCloseTo(
      cores,
      load === USERS ? 3 : 1,
    );
  }
});

it('counts the handshakes of arriving listeners', () => {
  expect(coresOf({ ...ARRIVALS, ...listener })).toBeCloseTo(connection, 1);
});

it('estimates the memory of listeners', async () => {
  const { scenario, plan } = planOf({ ...USERS, ...listener });
  const held = await planConnections({ scenario, plan, owners: plan.shards.map(() => 'a'), isLocal: false, openFilesMax: 20_000 });
  expect(held && connectionsPlanLines(held).at(-1)).toContain(`about ${Math.ceil(LISTENER_KB.secure)} MB per node`);
});
