// Tests both sides of each limit in docs/results/delivery.md, on runs of 30 s.

import { describe, expect, it } from 'vitest';
import { httpMetrics } from '../../../../../node/protocols/http/metrics.ts';
import { allowedRate, lossLimitsOf } from '../../../../../node/results/judge/account/allowances.ts';
import { hasCertainFailure } from '../../../../../node/results/judge/account/certain-failures.ts';
import { Excuses, excusedPeriodsOf, type FaultPeriod } from '../../../../../node/results/judge/account/excuses.ts';
import { isLimitedByGenerator } from '../../../../../node/results/judge/account/generator-limits.ts';
import { Judge, type JudgeInit } from '../../../../../node/results/judge/account/judge.ts';
import { addWindowToAggregate, createAggregate } from '../../../../../node/results/measure/aggregate.ts';
import { requestRules } from '../../../../../node/results/measure/request-tally.ts';
import { applicableThreshold, type DefaultThreshold, defaultThresholdsOf } from '../../../../../node/stats/default-thresholds.ts';
import { createStatistics } from '../../../../../node/stats/stats.ts';
import { type RunScript, recordRequests, scriptedRun, thresholdOf } from '../../../../support/results/scripted-run.ts';
import { failureCodesOf } from '../../../../support/results/simulated-users.ts';
import { CLEAN_HEALTH } from '../../../../support/results/windows.ts';

const TYPES = [{ type: 'http', metrics: httpMetrics }];
const GROUP = { group: 'users', type: 'http', activePeakPlanned: 100 };

interface Setting extends Partial<JudgeInit> {
  readonly generatorErrors?: number;
  /** The number of users that have load in each second. */
  readonly owned?: number;
}

function allow(line: string, changes = {}) {
  const thresholds = [{ ...thresholdOf(line), ...changes }];
  return { limits: lossLimitsOf(thresholds, thresholds as never, httpMetrics) };
}
const declare = (stream: string, kind: 'optional' | 'may-end'): Setting => ({ groups: [{ ...GROUP, streams: { [stream]: kind } }] });
const period = (fromS: number, toS: number, changes: Partial<FaultPeriod> = {}): FaultPeriod => ({
  effect: 'any',
  share: 1,
  fromMs: fromS * 1000,
  toMs: toS * 1000,
  ...changes,
});

function judgeRun(script: RunScript, { generatorErrors = 0, owned = 0, ...changes }: Setting = {}) {
  const aggregate = createAggregate({ isWinner: () => true, types: () => TYPES, metrics: () => httpMetrics });
  const statistics = createStatistics();
  const recorder = statistics.tagged({ group: 'users' });
  for (let count = 0; count < generatorErrors; count++) statistics.error('generator', 'users', 'cannot-render', '');
  for (let second = 0; second < 30; second++) {
    const users = { started: 0, finished: 0, failed: 0 };
    script(recorder, second, (cause) => statistics.error('target', 'users', cause, ''), users);
    const load = [{ group: 'users', owned, active: owned, ...users, claims: [] }];
    const time = { number: second + 1, startMs: second * 1000, durationMs: 1000 };
    addWindowToAggregate(aggregate, 'node-1', { ...time, ...statistics.snapshot(), load, health: CLEAN_HEALTH });
  }
  const judge = new Judge({ aggregate, metrics: httpMetrics, rules: requestRules(TYPES), groups: [GROUP], limits: [], ...changes });
  return { judge, breaches: judge.judgeGroup(judge.groups[0]!).filter(({ isBreached }) => isBreached) };
}

const once =
  (script: RunScript): RunScript =>
  (...args) =>
    args[1] === 10 ? script(...args) : undefined;
const together =
  (...scripts: RunScript[]): RunScript =>
  (...args) => {
    for (const script of scripts) script(...args);
  };
const errors = (count: number, cause: string) => once((_recorder, _second, fail) => Array.from({ length: count }, () => fail(cause)));
const users = (failed: number, started = 100) => once((_recorder, _second, _fail, counts) => Object.assign(counts, { started, failed }));
const requests = (failed: number, total: number, name = 'home') =>
  once((recorder) => recordRequests(recorder, name, total - failed, failed));
const wrongContent = (wrong: number, total: number) =>
  once((recorder) => {
    recordRequests(recorder, 'home', total);
    recorder.rate('http_content_failed', { name: 'home' }).add(true, wrong);
    recorder.rate('http_content_failed', { name: 'home' }).add(false, total - wrong);
  });
const streams = (outcomes: Record<string, number>, stream = 'audio-in') =>
  once((recorder) => {
    for (const [outcome, count] of Object.entries(outcomes)) recorder.counter('ep_streams', { stream, outcome }).add(count);
  });

/** One request works until the last seconds of the run, which have these numbers of failures. */
const finalFailures =
  (...counts: number[]): RunScript =>
  (recorder, second) => {
    const failed = counts[second - 30 + counts.length];
    recordRequests(recorder, 'buy', failed === undefined ? 5 : 0, failed);
  };

/** The stream is missing for this percentage of 10 users in the seconds marked with x, and is expected until the pattern ends. */
const down =
  (pattern: string, percent = 100, stream = 'playback'): RunScript =>
  (recorder, second) => {
    if (second >= pattern.length) return;
    const lost = pattern[second] === 'x' ? percent : 0;
    recorder.rate('ep_delivered', { stream }).add(false, lost * 100);
    recorder.rate('ep_delivered', { stream }).add(true, (100 - lost) * 100);
  };
const HALF = '.....xxxxxxxxxx.....';

/** Responses are missing for half of the time, and these requests fail meanwhile. */
const stall = (failed: number, waitedMs: number) =>
  together(down(HALF, 100, 'response'), (recorder, second) => {
    if (second === 10) recordRequests(recorder, 'home', 0, failed, waitedMs);
    if (second === 19) recordRequests(recorder, 'home', 100);
  });

/** The value of the first number passes, and that of the second is a breach with the code. */
type Limit = [subject: string, passing: number, failing: number, code: string, runOf: (value: number) => [RunScript, Setting?]];

it.each<Limit>([
  ['failed users of 100', 10, 11, 'not-in', (count) => [users(count)]],
  ['failed users, if 20 may fail', 20, 21, 'not-in', (count) => [users(count), allow('ep_failed: count<=20')]],
  ['failed users, if fewer than 20 may fail', 19, 20, 'not-in', (count) => [users(count), allow('ep_failed: count<20')]],
  [
    "target errors beside the generator's",
    10,
    11,
    'not-in',
    (count) => [together(users(50), errors(count, 'timeout')), { generatorErrors: 1 }],
  ],
  ['lost streams of 100', 10, 11, 'stream-lost', (count) => [streams({ never: 5, stopped: count - 5, delivered: 100 - count })]],
  ['streams that began while the others wait', 1, 0, 'stream-lost', (delivered) => [streams({ waiting: 9, delivered })]],
  [
    'stopped streams, if 20 may stop',
    20,
    21,
    'stream-lost',
    (stopped) => [streams({ stopped }), allow('ep_streams{outcome:stopped}: count<=20')],
  ],
  ['failed requests of 100', 10, 11, 'requests-failed', (count) => [requests(count, 100)]],
  ['failed requests of 10', 4, 5, 'requests-failed', (count) => [requests(count, 10)]],
  [
    'failed requests, if 20 users may fail',
    30,
    31,
    'requests-failed',
    (count) => [together(requests(count, 100), users(20)), allow('ep_failed: count<=20')],
  ],
  [
    'failed requests, if half must be delivered',
    50,
    51,
    'requests-failed',
    (count) => [requests(count, 100), allow('ep_delivered: rate>=50%')],
  ],
  [
    'percent of the users whose network a fault disrupts',
    40,
    20,
    'requests-failed',
    (percent) => [requests(40, 100), { periods: [period(5, 15, { effect: 'network', share: percent / 100 })] }],
  ],
  ['attempts of a request that never worked', 2, 3, 'request-lost', (count) => [requests(count, count)]],
  ['responses that all had the wrong content', 2, 3, 'request-lost', (count) => [wrongContent(count, count)]],
  ['responses of 20 with the wrong content', 19, 20, 'request-lost', (count) => [wrongContent(count, 20)]],
  ['successes beside 3 failures', 1, 0, 'request-lost', (count) => [requests(3, 3 + count)]],
  [
    'final failures',
    4,
    5,
    'stopped-answering,request-stopped',
    (count) => [together(requests(1, 2, 'buy'), finalFailures(1, 1, 1, count - 3))],
  ],
  ['seconds of final failures', 2, 3, 'stopped-answering,request-stopped', (seconds) => [finalFailures(...Array(seconds).fill(3))]],
  [
    'final failures, if half may fail',
    9,
    10,
    'stopped-answering',
    (count) => [finalFailures(1, 1, 1, count - 3), allow('http_req_failed: rate<50%')],
  ],
  [
    'percent of the peak load during final failures',
    19,
    20,
    'stopped-answering,request-stopped',
    (percent) => [finalFailures(2, 2, 2, 2), { loadAt: () => percent / 100 }],
  ],
  ['users of 100 who left while waiting', 50, 51, 'stopped-answering', (count) => [errors(count, 'unanswered')]],
  [
    'users of 200 in turn who left while waiting',
    100,
    101,
    'stopped-answering',
    (count) => [together(users(0, 200), errors(count, 'unanswered'))],
  ],
  [
    'users who left while waiting, if 70 may fail',
    70,
    71,
    'stopped-answering',
    (count) => [together(users(0), errors(count, 'unanswered')), allow('ep_failed: count<=70')],
  ],
  ['seconds of downtime in 20', 5, 6, 'downtime', (seconds) => [down('x'.repeat(seconds).padEnd(20, '.'))]],
  [
    'seconds of downtime beside 8 excused ones',
    3,
    4,
    'downtime',
    (seconds) => [down('x'.repeat(8 + seconds).padEnd(20, '.')), { periods: [period(0, 8)] }],
  ],
  ['percent of the users who miss a stream', 50, 51, 'downtime', (percent) => [down('.xxxxxxxx.', percent)]],
  ['users of a group in which 10 miss a stream', 20, 19, 'downtime', (owned) => [down('.xxxxxxxx.'), { owned }]],
  ['seconds of each interruption', 2, 3, 'downtime', (seconds) => [down(`${'x'.repeat(seconds)}.`.repeat(5))]],
  [
    'users who may fail, beside 50 % of downtime',
    50,
    49,
    'downtime',
    (count) => [together(down(HALF), users(0)), allow(`ep_failed: count<=${count}`)],
  ],
  ['quick failures during a stall', 4, 5, 'downtime', (count) => [stall(count, 50)]],
  ['milliseconds until the only failure of a stall', 2900, 3100, 'downtime', (waitedMs) => [stall(1, waitedMs)]],
  [
    'successes in each second of a stall',
    1,
    0,
    'downtime',
    (count) => [together(stall(5, 50), (recorder) => recordRequests(recorder, 'home', count))],
  ],
  ['percent of a conversation lost', 10, 11, 'stream-lost', (percent) => [down('xx', percent, 'speakers')]],
])('%s: %d pass, and %d fail for %s', (_subject, passing, failing, code, runOf) => {
  const codesOf = (value: number): string =>
    judgeRun(...runOf(value))
      .breaches.map((each) => each.code)
      .join();
  expect([codesOf(passing), codesOf(failing)]).toEqual(['', code]);
});

it.each<[string, RunScript, Setting, string[]]>([
  ['may-end allows downtime', down(HALF), declare('playback', 'may-end'), []],
  ['may-end allows no downtime of another stream', down(HALF), declare('audio-in', 'may-end'), ['downtime']],
  ['may-end allows a final outage', finalFailures(2, 2, 2, 2), declare('response', 'may-end'), []],
  ['may-end allows no request that never worked', requests(5, 5), declare('response', 'may-end'), ['requests-failed', 'request-lost']],
  ['a fault excuses a request that never worked', requests(5, 5), { periods: [period(5, 15)] }, []],
  [
    'a network fault excuses no wrong content',
    together(wrongContent(3, 3), requests(4, 5, 'buy')),
    { periods: [period(5, 15, { effect: 'network' })] },
    ['request-lost'],
  ],
  ['a fault excuses no lost users', users(11), { periods: [period(0, 30)] }, ['not-in']],
  ["another group's threshold covers nothing", requests(5, 10), allow('http_req_failed{group:other}: rate<90%'), ['requests-failed']],
  [
    "a region's threshold covers nothing",
    requests(5, 10),
    allow('http_req_failed: rate<90%', { nodeLabels: { region: 'eu' } }),
    ['requests-failed'],
  ],
  ['a count of all streams covers nothing', streams({ stopped: 5 }), allow('ep_streams: count<=20'), ['stream-lost']],
  ['failed users cover no lost media', together(users(20), streams({ stopped: 5 })), allow('ep_failed: count<=20'), ['stream-lost']],
  ['an unmet ep_delivered covers nothing', down(HALF), allow('ep_delivered: rate>60%'), ['downtime']],
])('%s', (_title, script, setting, codes) => {
  expect(judgeRun(script, setting).breaches.map(({ code }) => code)).toEqual(codes);
});

it('judges only a final outage if the run ended early', () => {
  const codesOf = (script: RunScript) => failureCodesOf(scriptedRun(script, { end: 'stopped' }).summary);
  expect([codesOf(requests(5, 5)), codesOf(finalFailures(2, 2, 2, 2))]).toEqual([['stopped'], ['stopped', 'stopped-answering']]);
});

it.each([[{ isK6: true, tags: { group: 'other' } }], [{}]] as const)(
  'applies the defaults to a k6 script beside the threshold %j, which is not its own',
  (changes) => {
    const thresholds = [{ ...thresholdOf('http_reqs: count<100'), ...changes }];
    const { summary } = scriptedRun(requests(5, 10), { thresholds, groups: [{ ...GROUP, type: 'k6', sessionsDue: 0 }] });
    expect(failureCodesOf(summary)).toEqual(['requests-failed']);
  },
);

it.each([
  [4, 20, '', false],
  [5, 20, '', true],
  [10, 100, '', false],
  [11, 100, '', true],
  [2, 100, 'http_req_failed: rate<=2%', false],
  [3, 100, 'http_req_failed: rate<=2%', true],
])('%i error statuses in %i requests, with the threshold "%s", fail despite lateness: %s', (statuses, total, line, isCertain) => {
  const limits = line === '' ? [] : allow(line).limits;
  const run = judgeRun(together(requests(15, total), errors(statuses, 'status-500')), { limits });
  expect(hasCertainFailure({ ...run, unmet: limits, certainTimeoutsOf: () => 0, isDoubtful: () => false })).toBe(isCertain);
});

it.each([
  ['http_req_failed{name:buy}: rate<2%', false, true],
  ['http_req_failed{name:buy}: rate<2%', true, false],
  ['http_req_failed{name:home}: rate<0.1%', false, false],
  ['http_req_failed: rate<2%', false, false],
])('a rare request with error statuses fails "%s" (the generator was late then: %s) for certain: %s', (line, wasLate, isCertain) => {
  const { limits } = allow(line);
  const { judge } = judgeRun(together(requests(0, 500), requests(5, 10, 'buy'), errors(5, 'status-500')), { limits });
  expect(hasCertainFailure({ judge, breaches: [], unmet: limits, certainTimeoutsOf: () => 0, isDoubtful: () => wasLate })).toBe(isCertain);
});

it.each([
  ['rate<=25%', 'failed', 0.25],
  ['rate==0', 'failed', 0],
  ['rate>25%', 'failed', 1],
  ['rate>=0', 'failed', null],
  ['rate!=0', 'failed', null],
  ['count<=1', 'failed', null],
  ['rate>=75%', 'passed', 0.25],
  ['rate<=75%', 'passed', null],
] as const)('%s on the rate of what %s allows the failure rate %s', (expression, scale, rate) => {
  expect(allowedRate(allow(`metric: ${expression}`).limits[0]!, scale)).toBe(rate);
});

it.each([
  ['sockets-exhausted', 1, 0, 100, true],
  ['memory-exhausted', 4, 3, 100, true],
  ['sockets-exhausted', 3, 3, 100, false],
  ['cannot-render', 50, 0, 100, false],
  ['too-large', 10, 0, 100, false],
  ['too-large', 11, 0, 100, true],
  ['closed-1009', 4, 0, 10, false],
  ['closed-1009', 5, 0, 10, true],
])(
  '%s, %i times beside %i target errors in %i attempts, keeps a group from being judged: %s',
  (cause, count, ofTarget, total, isLimited) => {
    const counts = [
      { group: 'users', side: 'generator', cause, count },
      { group: 'users', side: 'target', cause, count: ofTarget },
    ];
    expect(isLimitedByGenerator({ errors: counts } as never, 'users', [{ name: 'failed_requests', total }] as never)).toBe(isLimited);
  },
);

describe('a fault', () => {
  const excusesOf = (periods: FaultPeriod[], isFromPeers = false) =>
    new Excuses({ group: GROUP, periods, peerGroups: new Set(['users', 'speakers']), stepMs: 1000 }, isFromPeers);

  it.each([
    ['any', 1, [[1000, 5000]]],
    ['any', 0, []],
    ['none', 1, []],
  ])('with the effect %s and %i hits excuses the periods %j', (effect, count, expected) => {
    const hosts = [{ state: 'healed', appliedSwarmMs: 1000, healedSwarmMs: 2000, hits: { count, unit: 'requests' } }];
    const periods = excusedPeriodsOf({ injections: [{ hosts, reach: { effect, recoverMsMax: 3000 } }] } as never);
    expect(periods.map(({ fromMs, toMs }) => [fromMs, toMs])).toEqual(expected);
  });

  it('excuses its share of the users from the window that can overlap its start, and adds to other faults', () => {
    const excuses = excusesOf([period(2, 5, { share: 0.25 }), period(3, 5, { share: 0.5 }), period(4, 5)]);
    expect([0, 1, 2, 3, 4, 5].map((second) => excuses.disruptedShareAt(second))).toEqual([0, 0.25, 0.75, 1, 1, 0]);
  });

  it.each<[Partial<FaultPeriod>, boolean, number]>([
    [{ groups: ['speakers'] }, true, 1],
    [{ groups: ['speakers'] }, false, 0],
    [{ groups: ['shoppers'] }, true, 0],
    [{ effect: 'peers' }, true, 1],
    [{ effect: 'peers' }, false, 0],
  ])('with %j, if the stream comes from peers (%s), excuses the share %i of its time and no error status', (reach, isFromPeers, share) => {
    const excuses = excusesOf([period(0, 1, reach)], isFromPeers);
    expect([excuses.timeShareAt(0), excuses.excusesAllAt(0)]).toEqual([share, false]);
  });
});

it.each<[string, Partial<DefaultThreshold>[], number]>([
  ['a replacement before a built-in limit', [{ tags: { group: 'users' }, limit: 0.5 }], 0.5],
  [
    'the stricter of two replacements',
    [
      { tags: { group: 'users' }, limit: 0.5 },
      { tags: { stream: 'speakers' }, limit: 0.3 },
    ],
    0.3,
  ],
  [
    'a limit before `off`',
    [
      { tags: { group: 'users' }, limit: null },
      { tags: { stream: 'speakers' }, limit: 0.3 },
    ],
    0.3,
  ],
])('applies %s', (_title, entries, limit) => {
  const all = defaultThresholdsOf(entries.map((entry) => ({ name: 'downtime', isReplaced: true, ...entry }) as DefaultThreshold));
  expect(applicableThreshold(all, 'downtime', { group: 'users', stream: 'speakers' }).limit).toBe(limit);
});
