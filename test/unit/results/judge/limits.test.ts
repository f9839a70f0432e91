// Tests both sides of the limits and conditions in docs/reference/verdict.md.

import { describe, expect, it } from 'vitest';
import { httpMetrics } from '../../../../node/protocols/http/metrics.ts';
import { isStreamDegraded } from '../../../../node/results/judge/delivery.ts';
import type { GroupVerdictFacts, VerdictFacts } from '../../../../node/results/judge/facts.ts';
import { wasOnlyBrieflyLate } from '../../../../node/results/judge/lateness.ts';
import { hasGapsOnSurvivors, missingLoad, returnedNodesOf } from '../../../../node/results/judge/missing-load.ts';
import { exhaustedPoolsText } from '../../../../node/results/judge/pool-queue.ts';
import { computeVerdict, withStorageFailure } from '../../../../node/results/judge/verdict.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { CURRENT_REVISION } from '../../../../node/results/schemas/revision.ts';
import { LATENESS } from '../../../../node/results/schemas/taint-causes.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { CLEAN_HEALTH, makeWindow } from '../../../support/results/windows.ts';

const group = (changes: Partial<GroupVerdictFacts> = {}): Pick<VerdictFacts, 'groups'> => ({
  groups: [
    {
      group: 'users',
      sessionsDue: 1000,
      sessionsStarted: 1000,
      sessionsFailed: 0,
      missing: null,
      unanswered: 0,
      outages: [],
      errorSummary: '',
      ...changes,
    },
  ],
});
const threshold = (state: 'pass' | 'fail' | 'no-samples', selector = 'http_req_duration'): Pick<VerdictFacts, 'thresholds'> => ({
  thresholds: [{ selector, expression: 'p(95)<200', unit: 'ms', observed: 1, limit: 200, state, abortOnFail: false }],
});
const missing = (share: number) => group({ missing: { share, seconds: 9, endpoints: 24 } });

const CLEAN: VerdictFacts = {
  ...group(),
  ...threshold('pass'),
  end: 'completed',
  endMessage: '',
  onNodeLoss: { kind: 'reassign' },
  nodesLoad: 10,
  nodesLost: 0,
  nodesLostUnderLoad: 0,
  windows: 999,
  taintedShare: 0,
  windowsMissing: 0,
  lostSeconds: 0,
  contractBreaks: 0,
  generatorErrors: 0,
  generatorErrorSummary: '',
  teardownFailures: 0,
  faultsNotReverted: 0,
  orders: '',
  remarks: [],
  target: { failures: {}, allowedLosses: '', degradedStreams: '', remarks: [], declarations: [] },
};
const TOLERANT = { onNodeLoss: { kind: 'tolerate', percent: 15 } } as const;
const LATE = { taintedShare: 0.1, isBrieflyLate: true };
const STOP = { selector: 'checks', expression: 'rate>0.9', observed: 0, limit: 0.9, unit: 'percent', windowMs: 1, atMs: 1 } as const;

it.each<[string, Partial<VerdictFacts>, string]>([
  ['1 of 1,000 windows missing', { windowsMissing: 1 }, '0'],
  ['1 of 999 windows missing', { windowsMissing: 1, windows: 998 }, '116 windows-missing'],
  ['2.1 % not started', group({ sessionsStarted: 979 }), '116 load-short'],
  ['16.9 % not started, and 15 % tolerated', { ...TOLERANT, ...group({ sessionsStarted: 831 }) }, '0 some-load-short'],
  ['17.1 % not started, and 15 % tolerated', { ...TOLERANT, ...group({ sessionsStarted: 829 }) }, '116 load-short'],
  ['half not started because of a fault', group({ sessionsStarted: 500, lostOnPurposeShare: 0.5 }), '0'],
  ['25 % missing, and 15 % tolerated', { ...TOLERANT, ...missing(0.25) }, '0 some-load-missing'],
  ['25.1 % missing, and 15 % tolerated', { ...TOLERANT, ...missing(0.251) }, '116 load-missing'],
  [
    'a stop before all sessions and samples',
    { end: 'stopped', ...group({ sessionsStarted: 1 }), ...threshold('no-samples') },
    '105 stopped',
  ],
  ['brief lateness in 5 %', { ...LATE, taintedShare: 0.05 }, '0 some-tainted'],
  ['brief lateness and a tolerated shortfall', { ...LATE, ...TOLERANT, ...group({ sessionsStarted: 900 }) }, '116 tainted some-load-short'],
  ['the report of a node that left', { isPartial: true, end: 'stopped', ...threshold('fail') }, '105 partial-left'],
  ['the report of a lost node', { isPartial: true, end: 'coordinator-lost', ...threshold('fail') }, '112 partial-lost'],
  ['an exception in the setup of k6', { hookFailure: 'hook-threw', end: 'setup-failed' }, '107 hook-threw setup-failed'],
  ['an abort in the teardown of k6', { hookFailure: 'hook-aborted' }, '108 hook-aborted'],
  ['an exception in the teardown after a stop', { hookFailure: 'hook-threw', end: 'stopped' }, '105 stopped'],
  ['an abort as the load ended', { abortReason: 'no stock' }, '108 aborted-by-scenario'],
  ['an exception of a script', { scriptErrors: 'TypeError' }, '107 script-error'],
  ['an ambiguous exception', { ambiguousExceptions: [{ count: 1 } as never] }, '116 ambiguous-exceptions'],
  ['a stop condition', { end: 'aborted-by-threshold', stopCondition: STOP }, '99 stop-condition'],
  ['the cost limit', { end: 'cost-limit' }, '115 cost-limit'],
  ['a full pool', { exhaustedPools: 'group users', ...threshold('fail') }, '116 pool-exhausted threshold-failed'],
  ['an unfinished teardown', { teardownProblem: 'it timed out' }, '101 teardown-failed'],
  ['a stuck fault', { faultsNotReverted: 1, faults: { 'fault-stuck': 'on db-1' } as never }, '114 fault-stuck'],
  ['too many lost nodes', { end: 'node-lost', nodesLost: 1, lostSeconds: null }, '97 node-lost seconds-lost'],
  ['no thresholds', { thresholds: [] }, '0 no-thresholds'],
  ['only a steady state', { thresholds: [], hasSteady: true }, '0'],
])('gives the exit code and reasons for %s', (_title, changes, expected) => {
  const { exitCode, reasons } = computeVerdict({ ...CLEAN, ...changes });
  expect([exitCode, ...reasons.map(({ code }) => code)].join(' ')).toBe(expected);
});

it.each([
  [0, 118, ['storage-failed']],
  [1, 114, ['fault-not-reverted', 'storage-failed']],
])('reports a storage failure once, after %i faults that were not reverted', (faultsNotReverted, exitCode, codes) => {
  const verdict = withStorageFailure(withStorageFailure(computeVerdict({ ...CLEAN, faultsNotReverted }), 'full'), 'full');
  expect(verdict).toMatchObject({ verdict: 'fail', exitCode, reasons: codes.map((code) => ({ code })) });
});

it('notes a stream that lost a session, or delivered less than 95 % of its time', () => {
  const row = { group: 'users', stream: 'audio-in', expectedMs: 1000, deliveredMs: 950, delivered: 99, waiting: 0, stopped: 0, never: 0 };
  const changes = [{}, { deliveredMs: 949 }, { stopped: 1 }, { never: 1 }];
  expect(changes.map((change) => isStreamDegraded({ ...row, ...change }))).toEqual([false, true, true, true]);
});

const EMPTY_WINDOW = makeWindow({ number: 0, load: [{ group: 'users' }] });
const RUN = { revision: CURRENT_REVISION, t0SwarmMs: 0, endSwarmMs: 40_000 };

/** Each pattern describes the 40 seconds of one node. Those marked with x have the given health and number of users, instead of 1,000. */
function aggregateOf(patterns: readonly string[], health: object, users = 1000) {
  const aggregate = createAggregate({ isWinner: () => true });
  for (const [node, pattern] of patterns.entries())
    for (let second = 0; second < 40; second++) {
      const isMarked = pattern[second] === 'x';
      const owned = isMarked ? users : 1000;
      const window = { ...EMPTY_WINDOW, number: second + 1, startMs: second * 1000, health: { ...CLEAN_HEALTH, ...(isMarked && health) } };
      addWindowToAggregate(aggregate, `node-${node}`, { ...window, load: [{ ...EMPTY_WINDOW.load[0]!, owned, active: owned }] });
    }
  return aggregate;
}

it.each([
  [['xxxxx.xxxxx'], 300, true],
  [['xxxxx.xxxxx.x'], 300, false],
  [['xxxxxx.x'], 300, false],
  [['x.x.x.x'], 1000, true],
  [['x.x.x.x'], 1001, false],
  [['xxx', '...xxx'], 1000, true],
  [['x', 'xxxxxx'], 300, false],
])('lateness in the seconds %j of 40, by %i ms each, is brief: %s', (patterns, loopDelayMsMax, isBrief) => {
  expect(wasOnlyBrieflyLate(aggregateOf(patterns, { tainted: [LATENESS.stall], loopDelayMsMax }), RUN as never)).toBe(isBrief);
});

describe('missing load', () => {
  const active = Array<number>(41).fill(1000);
  const facts = { ...RUN, plannedCurve: { stepMs: 1000, total: active, groups: [{ name: 'users', active }] } };

  it.each([
    ['.....xx', 500, 0],
    ['.....xxx', 500, 3],
    ['.....xx.xx', 500, 4],
    ['.....xx..xx', 500, 0],
    ['xxxxx', 500, 5],
    ['xxxxx'.padStart(40, '.'), 500, 5],
    ['.....xxx', 9, 0],
    ['.....xxx', 10, 3],
  ])('in the seconds %s, of %i in 1,000 users, counts for %i s', (pattern, endpoints, seconds) => {
    const expected = seconds === 0 ? undefined : { seconds, endpoints, share: (seconds * endpoints) / 40_000 };
    expect(missingLoad(aggregateOf([pattern], {}, 1000 - endpoints), facts).get('users')).toEqual(expected);
  });

  it('leaves out a planned loss and the 2 s before it', () => {
    const found = missingLoad(aggregateOf(['.....xxxxxxxxxxxxxxx'], {}, 0), facts, [{ fromMs: 10_000, toMs: 15_000 }]);
    expect(found.get('users')?.seconds).toBe(8);
  });

  it.each([
    [4000, 400, 0.01],
    [4000, 399, undefined],
    [4001, 400, undefined],
    [35_000, 400, 0.01],
  ])('of a node that was lost for 1 s at %i ms, with %i users, has the share %s', (fromMs, endpoints, share) => {
    const groups = [{ group: 'users', lostLoad: { fromMs, toMs: fromMs + 1000, endpoints, endpointMs: endpoints * 1000 } } as never];
    expect(missingLoad(aggregateOf([''], {}), { ...facts, groups }).get('users')?.share).toBe(share);
  });

  it.each([
    ['finished', false, true],
    ['running', false, true],
    ['finished', true, false],
    ['lost', false, false],
  ] as const)('of a %s node, or of only a part of it (%s), may have run: %s', (state, isPart, mayHaveRun) => {
    expect(hasGapsOnSurvivors([{ node: 'a', isPart } as never], [{ node: 'a', state }])).toBe(mayHaveRun);
  });

  it('is attributed only to nodes that came back from an unplanned loss under load', () => {
    const changes = { returned: {}, planned: {}, early: { lostAtSwarmMs: -1 }, late: { lostAtSwarmMs: 40_001 }, dead: { state: 'lost' } };
    const nodes = Object.entries(changes).map(([node, change]) => ({
      node,
      name: node,
      role: 'load',
      state: 'finished',
      lostAtSwarmMs: 1,
      ...change,
    }));
    expect(returnedNodesOf({ ...RUN, nodes } as never, [{ node: 'planned' }])).toEqual(['returned']);
  });
});

it.each([
  [6, 890, 'http_req_duration{name:home}', 'status-500', true],
  [5, 890, 'http_req_duration', 'status-500', false],
  [6, 900, 'http_req_duration', 'status-500', false],
  [6, 890, 'iteration_duration', 'status-500', true],
  [6, 890, 'http_req_failed', 'status-500', false],
  [6, 890, 'http_req_failed', 'timeout', true],
  [6, 700, 'http_req_failed', 'timeout', false, 300],
  [6, 100, 'http_req_failed', 'timeout', true, 1000],
])(
  '%i queued requests of 100, served in %i of 1,000 ms, explain a breach of %s with %s: %s',
  (queued, serviceMs, selector, cause, isPool, uncertaintyMs = 0) => {
    const statistics = createStatistics();
    const recorder = statistics.tagged({ group: 'users' });
    recorder.counter('http_reqs').add(100);
    recorder.counter('http_reqs_queued').add(queued);
    recorder.trend('http_req_service').record(serviceMs);
    recorder.trend('ep_latency_uncertainty').record(uncertaintyMs);
    recorder.trend('http_req_duration').record(1000);
    statistics.error('target', 'users', cause, '');
    const aggregate = createAggregate({ isWinner: () => true });
    addWindowToAggregate(aggregate, 'node-1', { ...EMPTY_WINDOW, number: 1, ...statistics.snapshot() });
    expect(exhaustedPoolsText(aggregate, { ...CLEAN, ...threshold('fail', selector) }, httpMetrics) !== '').toBe(isPool);
  },
);
