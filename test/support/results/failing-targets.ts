// Simulates a minute of load on targets that fail in different ways, through the workers' counters and the aggregate.

import { createRedactor } from '../../../node/base/redactor.ts';
import { createRng } from '../../../node/base/rng.ts';
import { type Aggregate, addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import { AttemptCounters } from '../../../node/runtime/worker/attempt-counters.ts';
import { type AttemptUnit, serverLabels } from '../../../node/stats/attempt-rows.ts';
import { makeWindow } from './windows.ts';

export const NODES = ['east', 'east', 'west', 'west'].map((region, index) => ({
  node: `id${index}`,
  name: `n${index}`,
  labels: { region },
}));
const CALLS_PER_SECOND = 60;
const DATA_ROWS = 12;
const SECONDS = 60;

interface Call {
  readonly failureRate: number;
  readonly node?: number;
  readonly server?: number;
  readonly row?: number;
  readonly unit?: AttemptUnit;
  readonly user?: number;
  readonly meeting?: number;
  /** A call is counted when it ends, which a failed one does at once. */
  readonly holdSeconds?: number;
}

/** `node` and `server` are random numbers from 0 to 3, which apply unless the result has others. */
export type Target = (call: { index: number; second: number; node: number; server: number }) => Call;

export function simulateCalls(target: Target, seed = 1): Aggregate {
  const { float } = createRng(seed);
  const calls = Array.from({ length: CALLS_PER_SECOND * SECONDS }, (_, index) => {
    const drawn = { index, second: Math.floor(index / CALLS_PER_SECOND), node: Math.floor(float() * 4), server: Math.floor(float() * 4) };
    const call = { user: index, meeting: -1, holdSeconds: 0, ...drawn, ...target(drawn) };
    const hasFailed = float() < call.failureRate;
    return Object.assign(call, { hasFailed, endSecond: Math.min(SECONDS, call.second + (hasFailed ? 0 : call.holdSeconds)) });
  });
  const aggregate = createAggregate({ isWinner: () => true });
  for (const [node, ofNode] of Map.groupBy(calls, (call) => call.node)) {
    const counters = new AttemptCounters('phones', createRedactor([]), DATA_ROWS);
    for (let second = 0; second <= SECONDS; second++) {
      const active = ofNode.filter((call) => call.second <= second && second <= call.endSecond);
      for (const { user, meeting, server, row, unit = 'call', hasFailed } of active.filter(({ endSecond }) => endSecond === second))
        counters.count({ endpointIndex: user, meetingIndex: meeting }, unit, hasFailed, { labels: serverLabels(`s${server}`) }, row);
      const window = makeWindow({ number: second + 1, startMs: second * 1000, load: [{ group: 'phones', owned: active.length }] });
      addWindowToAggregate(aggregate, `id${node}`, { ...window, series: counters.takeRows() });
    }
  }
  return aggregate;
}

const rateIf = (isBad: boolean, rate = 1): number => (isBad ? rate : 0.002);
const outageAt = (fromSecond: number, second: number): number => rateIf(second >= fromSecond && second < fromSecond + 4);

/** Each row has a description, what should be named, and the target. */
export const TARGETS: readonly (readonly [string, string, Target])[] = [
  ['uneven traffic', '', ({ index, server }) => ({ failureRate: 0.05, server: index % 10 === 0 ? server : 0 })],
  [
    'a bad data row that many users share',
    '',
    ({ index }) => ({ failureRate: Number(index % DATA_ROWS === 1), row: index % DATA_ROWS, node: index % 4 }),
  ],
  ['a bad node that uses all rows', 'node n1', ({ index, node }) => ({ failureRate: rateIf(node === 1), row: index % DATA_ROWS })],
  [
    'the requests of a bad meeting',
    'meeting 2',
    ({ index }) => ({ failureRate: rateIf(index % 8 === 2), unit: 'request', meeting: index % 8, node: index % 4 }),
  ],
  ['a short outage', '', ({ second }) => ({ failureRate: outageAt(20, second) })],
  [
    'three bad data rows',
    '',
    ({ index }) => ({ failureRate: rateIf(index % 100 < 3), user: index % 100, node: Math.floor((index % 100) / 25) }),
  ],
  ['an outage before nodes join', '', ({ second, node }) => ({ failureRate: outageAt(5, second), node: second < 15 ? 0 : node })],
  ['an outage after a region left', '', ({ second, node }) => ({ failureRate: outageAt(50, second), node: second < 40 ? node : node % 2 })],
  [
    'an outage before servers are added',
    '',
    ({ second, server }) => ({ failureRate: outageAt(5, second), server: second < 15 ? 0 : server }),
  ],
  ['an outage among short meetings', '', ({ second, index }) => ({ failureRate: outageAt(20, second), meeting: Math.floor(index / 10) })],
  ['random failures in 1,800 meetings', '', ({ index }) => ({ failureRate: 0.02, meeting: index % 1800, holdSeconds: 60 })],
  [
    'a bad server with little traffic',
    'server s4',
    ({ index, server }) => ({ failureRate: rateIf(index % 50 === 0, 0.5), server: index % 50 === 0 ? 4 : server }),
  ],
  ['a bad server among mediocre ones', 'server s1', ({ server }) => ({ failureRate: server === 1 ? 0.22 : 0.05 })],
  ['a bad server among long calls', 'server s1', ({ server }) => ({ failureRate: rateIf(server === 1), holdSeconds: 60 })],
  [
    'a short outage of one server',
    'server s1',
    ({ server, second }) => ({ failureRate: server === 1 ? outageAt(2, second) : 0, holdSeconds: 30 }),
  ],
  [
    'a bad node that joins late',
    'node n3',
    ({ second, node }) => ({ failureRate: rateIf(second >= 45 && node === 3), node: second < 45 ? node % 3 : node }),
  ],
  [
    'a bad server that loses whole meetings',
    'server s1',
    ({ index }) => ({ failureRate: rateIf(index % 12 === 1), meeting: index % 180, server: index % 4 }),
  ],
  [
    'a bad meeting on one server',
    'meeting 77',
    ({ index }) => ({ failureRate: rateIf(index % 120 === 77), meeting: index % 120, server: index % 4 }),
  ],
];
