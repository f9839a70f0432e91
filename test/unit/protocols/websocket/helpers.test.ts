// Tests the pure parts of the websocket endpoint type: reconnect delays, source address selection, and the resources
// that held connections need.

import { expect, it } from 'vitest';
import { connectionsPlanLines, planConnections } from '../../../../node/app/plan/connections-plan.ts';
import { endpointType as viewer } from '../../../../node/endpoints/viewer/index.ts';
import { optionsSchema } from '../../../../node/endpoints/websocket/options.ts';
import { workersToHold } from '../../../../node/plan/held-connections.ts';
import { makePlan } from '../../../../node/plan/plan.ts';
import type { ValidLoad } from '../../../../node/plan/scenario-types.ts';
import { loopbackAddresses, type Source, SourceAddresses } from '../../../../node/protocols/tcp/source-addresses.ts';
import type { WebSocketConnection, WebSocketListener } from '../../../../node/protocols/websocket/connection.ts';
import { socketProblems } from '../../../../node/protocols/websocket/preflight.ts';
import { reconnectWaitMs } from '../../../../node/protocols/websocket/reconnect.ts';
import { traceMessages } from '../../../../node/protocols/websocket/trace.ts';
import { scenarioOf } from '../../../support/scenarios.ts';

it('backs off exponentially up to a maximum, with jitter', () => {
  const wait = { distribution: 'fixed', ms: 1000 } as const;
  const waits = (overrides: object, random = 0.5): number[] =>
    [0, 1, 2, 3, 4].map((attempt) => reconnectWaitMs({ attempts: 9, wait, factor: 2, ...overrides }, attempt, () => random));
  expect(waits({})).toEqual([1000, 2000, 4000, 8000, 16_000]);
  expect(waits({ max: 5000 })).toEqual([1000, 2000, 4000, 5000, 5000]);
  expect(waits({ max: 5000, jitter: 0.5 }, 0)).toEqual([500, 1000, 2000, 2500, 2500]);
  expect(waits({ max: 5000, jitter: 0.5 }, 1)).toEqual([1500, 3000, 6000, 7500, 7500]);
});

it('keeps the protocol and the overdue message of a traced connection visible', () => {
  const overdueSend = { cause: 'timeout' };
  const connect = traceMessages(
    () => ({ protocol: 'sockjs', overdueSend }) as WebSocketConnection,
    () => {},
    'websocket',
  );
  expect(connect({ url: 'ws://127.0.0.1/', headers: [] }, {} as WebSocketListener)).toMatchObject({ protocol: 'sockjs', overdueSend });
});

it('uses one source address for few connections, and skips addresses without free ports', async () => {
  const sources = new SourceAddresses(async () => ['10.0.0.2', '10.0.0.3']);
  const taken = new Set<Source>();
  const takeAddresses = async (count: number, spreadsEarly = true, nowMs = 0): Promise<Record<string, number>> => {
    const counts: Record<string, number> = {};
    for (let index = 0; index < count; index++) {
      const source = await sources.take(nowMs, spreadsEarly, []);
      const address = source.address?.host ?? 'usual';
      taken.add(source);
      counts[address] = (counts[address] ?? 0) + 1;
    }
    return counts;
  };
  expect(await takeAddresses(2_000)).toEqual({ usual: 2_000 });
  expect(await takeAddresses(4_001)).toEqual({ '10.0.0.2': 2_000, '10.0.0.3': 2_000, usual: 1 });
  expect(await takeAddresses(3_000, false)).toEqual({ usual: 3_000 });
  const [usual, second, third] = [...taken] as [Source, Source, Source];
  usual.markExhausted(0);
  expect(await takeAddresses(10, false)).toEqual({ '10.0.0.2': 10 });
  expect(await takeAddresses(1, false, 1_000)).toEqual({ usual: 1 });
  for (const source of [second, third]) source.markExhausted(0);
  expect([sources.take(0, false, []), sources.take(0, false, [usual, second])]).toEqual([usual, third]);
  expect(new Set([...loopbackAddresses(4711), ...loopbackAddresses(4712)]).size).toBe(16);
});

it('rejects padding for a binary message', () => {
  const options = optionsSchema.parse({ url: 'ws://h/', send: { rate: 1, size: 10, base64: 'AA==' } });
  expect(socketProblems(options)).toMatchObject([{ key: 'send.size' }]);
});

it('computes the workers needed for the connections without splitting a shard', () => {
  expect(workersToHold([], 100)).toBe(0);
  expect(workersToHold([60, 40], 100)).toBe(1);
  expect(workersToHold([60, 60, 60], 100)).toBe(3);
  expect(workersToHold([101], 100)).toBe(Number.POSITIVE_INFINITY);
  expect(workersToHold(Array(100).fill(1000), 19_600)).toBe(6);
});

it('reports the requirements of 100,000 held connections before the run', async () => {
  const load: ValidLoad = {
    unit: 'endpoints',
    arrivals: 'even',
    segments: [{ fromMs: 0, toMs: 10_000, fromLevel: 100_000, toLevel: 100_000 }],
  };
  const plan = makePlan(scenarioOf({ load, type: 'websocket', connections: { each: 1, areSpread: true }, costMillicores: 0.005 }));
  const owners = plan.shards.map(({ id }) => (id % 2 === 0 ? 'node-1' : null));
  const planLinesFor = async (url: string, openFilesMax: number, isLocal = true, connections = { each: 1, areSpread: true }) => {
    const scenario = scenarioOf({ load, type: 'websocket', connections, costMillicores: 0.005, targets: [url] });
    const found = await planConnections({ scenario, plan, owners, isLocal, openFilesMax });
    return found === null ? [] : connectionsPlanLines(found);
  };
  expect(await planLinesFor('ws://127.0.0.1:80/', 20_000)).toEqual([
    'connections 100,000 in total at the peak, on 6 workers per node; the limit is 19,600 per worker (ulimit -n 20000)',
    'ports       100,000 needed to 127.0.0.1:80, as many as needed',
  ]);
  expect((await planLinesFor('ws://[::1]/', 20_000))[1]).toContain('NOT ENOUGH');
  const viewers = async (url: string) => {
    const options = viewer.options.parse({ stream: { url: 'https://cdn.test/a.m3u8' }, socket: { url } });
    return (await planLinesFor(url, 20_000, false, viewer.connections?.(options))).slice(1);
  };
  expect(await viewers('wss://events.test/')).toEqual([
    expect.stringMatching(/200,000 needed to cdn.test:443.*add addresses/),
    expect.stringMatching(/100,000 needed to events.test:443.*add addresses/),
  ]);
  expect(await viewers('wss://cdn.test/')).toEqual([expect.stringContaining('300,000 needed to cdn.test:443')]);
  expect((await planLinesFor('wss://192.0.2.1/', 700, false)).map((line) => line.replace(/[\d,]+ on one/, 'some on one'))).toEqual([
    'connections 100,000 in total at the peak, on 256 workers per node; the limit is 300 per worker (ulimit -n 700): NOT ENOUGH, raise ulimit -n or use more nodes',
    'ports       100,000 needed to 192.0.2.1:443, some on one address: NOT ENOUGH, add addresses to the interface or use more machines',
  ]);
});
