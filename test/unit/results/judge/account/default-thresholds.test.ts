// The default thresholds on simulated HTTP users: what fails a run, what is excused, and what the author's thresholds cover.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../../node/base/rng.ts';
import { endpointType as http } from '../../../../../node/endpoints/http/index.ts';
import { websocketMetrics } from '../../../../../node/protocols/websocket/metrics.ts';
import { summarySchema } from '../../../../../node/results/schemas/summary.ts';
import type { Summary } from '../../../../../node/results/schemas/summary-types.ts';
import type { DefaultThreshold } from '../../../../../node/stats/default-thresholds.ts';
import { scriptedRun, thresholdOf } from '../../../../support/results/scripted-run.ts';
import {
  failureCodesOf,
  type SimulatedGroup,
  type SimulatedRequest,
  type SimulatedRun,
  simulateUsers,
} from '../../../../support/results/simulated-users.ts';
import { storyText } from '../../../../support/results/story-text.ts';

const SECONDS = 40;
const scattered =
  (percent: number, status: number) =>
  ({ index }: SimulatedRequest) =>
    (index * 37) % 100 < percent ? status : 200;
const between =
  (fromS: number, toS: number, status: number) =>
  ({ second }: SimulatedRequest) =>
    second >= fromS && second < toS ? status : 200;
const only = (request: string, outcomeOf: SimulatedGroup['outcomeOf']) => (each: SimulatedRequest) =>
  each.name === request ? outcomeOf(each) : 200;

const TARGETS = {
  healthy: () => 200,
  '8 % errors': scattered(8, 500),
  '12 % errors': scattered(12, 500),
  '40 % errors': scattered(40, 500),
  '40 % refused': scattered(40, 0),
  '70 % rate-limited': scattered(70, 429),
  'down for 82 %': between(4, 37, 500),
  'down from 10 s to 20 s': between(10, 20, 500),
  'refused from 10 s to 20 s': between(10, 20, 0),
  'down for 3 s': between(10, 13, 500),
  'down for the last 4 s': between(36, 40, 500),
  'rate-limited for the last 4 s': between(36, 40, 429),
  'unauthorized for the last 10 s': between(30, 40, 401),
  'two users lose their login': ({ user, second }) => (user < 2 && second > 1 ? 401 : 200),
  'rate-limited for the last 10 s': between(30, 40, 429),
  'a limiter starves two users': ({ user, second }) => (user < 2 && second > 1 ? 429 : 200),
  'half are not found': scattered(50, 404),
  'buy is unauthorized late': only('buy', between(30, 40, 401)),
  'buy is not found late': only('buy', between(30, 40, 404)),
  'buy is not found for a while': only('buy', between(20, 30, 404)),
  'buy is in conflict late': only('buy', between(30, 40, 409)),
  'buy always fails': only('buy', () => 500),
  'buy is gone': only('buy', () => 410),
  'buy breaks late': only('buy', between(30, 40, 500)),
  'buy is sold out late': only('buy', between(30, 40, 410)),
  'the first two users are refused': ({ user, index }) => (user < 2 && index > 20 && index < 1400 ? 0 : 200),
} satisfies Record<string, SimulatedGroup['outcomeOf']>;
type Target = keyof typeof TARGETS;

const REQUESTS = ['home', 'search', 'list', 'item', 'buy'];
const groupOf = (target: Target, changes: Partial<SimulatedGroup> = {}): SimulatedGroup => ({
  name: 'shop',
  users: 10,
  everyMs: 250,
  requests: REQUESTS,
  outcomeOf: TARGETS[target],
  ...changes,
});
const summaryOf = (target: Target, changes: Partial<SimulatedRun> = {}) =>
  simulateUsers({ seconds: SECONDS, groups: [groupOf(target)], ...changes });
const codesOf = (target: Target, changes?: Partial<SimulatedRun>): string => failureCodesOf(summaryOf(target, changes)).join();

type Answer = (request: { name: string; second: number }, luck: () => number) => number;
it.each<[string, Partial<SimulatedGroup>, Answer]>([
  ['frequent but scattered 404', { users: 8, everyMs: 1000 }, ({ name }, luck) => (name === 'buy' && luck() < 0.9 ? 404 : 200)],
  [
    'a sold-out item among a few 404',
    { users: 30 },
    ({ name, second }, luck) => (name !== 'buy' ? 200 : luck() < 0.05 ? 404 : second < 15 ? 200 : 409),
  ],
  ['a limiter that refuses some short visits entirely', { users: 100, everyMs: 10_000 }, (_, luck) => (luck() < 0.6 ? 429 : 200)],
])('passes %s', (_, changes, answer) => {
  for (let seed = 1; seed <= 10; seed++) {
    const { float } = createRng(seed);
    const group = groupOf('healthy', { requests: ['home', 'buy'], ...changes, outcomeOf: (request) => answer(request, float) });
    expect(failureCodesOf(simulateUsers({ seconds: SECONDS, groups: [group] }))).toEqual([]);
  }
});

it.each([0, 200])('does not let %i retries of reconnections hide or add failed connections', (retries) => {
  const summaryWith = (refusals: number) => {
    const record: Parameters<typeof scriptedRun>[0] = (recorder, second) => {
      const failed = recorder.rate('ws_connect_failed');
      if (second === 0 || second === 10) failed.add(false, 20);
      if (second === 0) failed.add(true, refusals);
      if (second === 9) failed.add(true, retries);
      if (second === 10) recorder.counter('ws_connect_retried').add(retries);
    };
    return scriptedRun(record, { types: [{ type: 'websocket', metrics: websocketMetrics }] }).summary;
  };
  expect(failureCodesOf(summaryWith(6))).toEqual(['requests-failed']);
  expect([summaryWith(0).verdict.verdict, summaryWith(0).toleratedFailures]).toEqual(['pass', undefined]);
});

it.each<[Target, string, string]>([
  ['healthy', '', ''],
  ['8 % errors', '', ''],
  ['12 % errors', '', 'requests-failed'],
  ['12 % errors', 'http_req_duration: p(95)<200', 'requests-failed'],
  ['40 % errors', 'http_req_failed: rate<50%', ''],
  ['40 % errors', 'http_req_failed: rate>20%', ''],
  ['40 % errors', 'http_req_failed: rate<1%', 'threshold-failed'],
  ['40 % errors', 'http_req_failed{name:home}: rate<=100%', 'requests-failed'],
  ['40 % errors', 'ep_delivered: rate>50%', ''],
  ['70 % rate-limited', '', ''],
  ['down for 82 %', '', 'requests-failed'],
  ['down for 82 %', 'http_req_failed: rate<90%', ''],
  ['down for 3 s', '', ''],
  ['down for the last 4 s', '', 'stopped-answering'],
  ['down for the last 4 s', 'http_req_failed: rate<50%', 'stopped-answering'],
  ['down for the last 4 s', 'ep_delivered: rate>80%', ''],
  ['buy breaks late', 'ep_delivered: rate>92%', 'request-stopped'],
  ['rate-limited for the last 4 s', '', ''],
  ['unauthorized for the last 10 s', '', 'stream-lost,request-stopped'],
  ['rate-limited for the last 10 s', '', 'stream-lost'],
  ['a limiter starves two users', '', ''],
  ['half are not found', '', ''],
  ['buy is unauthorized late', '', 'request-stopped'],
  ['buy is unauthorized late', 'http_req_failed{name:buy}: rate<30%', ''],
  ['buy is not found late', '', 'request-stopped'],
  ['buy is not found for a while', '', ''],
  ['buy is in conflict late', '', ''],
  ['buy always fails', '', 'request-lost'],
  ['buy always fails', 'http_req_failed: rate<30%', 'request-lost'],
  ['buy always fails', 'http_req_failed{name:buy}: rate<=100%', ''],
  ['buy is gone', '', 'request-lost'],
  ['buy breaks late', '', 'request-stopped'],
  ['buy breaks late', 'http_req_failed: rate<10%', 'request-stopped'],
  ['buy breaks late', 'http_req_failed{name:buy}: rate<30%', ''],
  ['buy is sold out late', '', ''],
  ['two users lose their login', '', 'stream-lost'],
  ['two users lose their login', 'ep_failed: count<=2', ''],
])('%s, with the threshold "%s", fails for "%s"', (target, line, codes) => {
  expect(codesOf(target, { thresholds: line === '' ? [] : [line] })).toBe(codes);
});

describe('a fault or an impairment', () => {
  const during = { atS: 10, forS: 8, recoverS: 3 };
  const lossy = (groups: string) => ({ type: 'impairment', options: { groups, loss: '100%' }, ...during });
  const other = groupOf('healthy', { name: 'other' });

  it.each<[string, Target, NonNullable<SimulatedRun['faults']>[number], string]>([
    ['excuses an outage in its period', 'down from 10 s to 20 s', { type: 'kill', ...during }, ''],
    ['excuses no outage before it', 'down from 10 s to 20 s', { type: 'kill', ...during, atS: 25 }, 'requests-failed'],
    ['excuses no outage after its recovery', 'down from 10 s to 20 s', { type: 'kill', atS: 1, forS: 2, recoverS: 3 }, 'requests-failed'],
    ['that causes nothing leaves earlier errors harmless', 'down for 3 s', { type: 'kill', atS: 16, forS: 1, recoverS: 60 }, ''],
    ['excuses no errors outside its period', '40 % errors', { type: 'kill', ...during }, 'requests-failed'],
    ['excuses no group that is down at the end', 'down for the last 4 s', { type: 'kill', ...during, atS: 35 }, 'stopped-answering'],
    ['excuses one request that is down at the end', 'buy breaks late', { type: 'kill', ...during, atS: 30 }, ''],
    ['on the network excuses refused connections', 'refused from 10 s to 20 s', lossy('shop'), ''],
    ['on the network excuses no error status', 'down from 10 s to 20 s', lossy('shop'), 'requests-failed'],
    ['on another group excuses nothing', 'refused from 10 s to 20 s', lossy('other'), 'requests-failed'],
    ['on a load node excuses no request', 'refused from 10 s to 20 s', { type: 'lose-node', ...during }, 'requests-failed'],
  ])('%s', (_title, target, fault, codes) => {
    expect(codesOf(target, { groups: [groupOf(target), other], faults: [fault] })).toBe(codes);
  });

  it.each<[Target, number, object, string]>([
    ['40 % errors', 1, { delayMs: 1 }, 'requests-failed'],
    ['40 % errors', 10, { loss: 0.3 }, 'requests-failed'],
    ['40 % refused', 10, { delayMs: 1 }, 'requests-failed'],
    ['40 % refused', 2, { loss: 0.3 }, 'requests-failed'],
    ['40 % refused', 10, { loss: 0.3 }, ''],
    ['the first two users are refused', 2, { loss: 0.3 }, ''],
    ['the first two users are refused', 2, { loss: 0.001 }, 'requests-failed'],
  ])('%s, with %i users under %j, fails for "%s"', (target, users, conditions, codes) => {
    expect(codesOf(target, { groups: [groupOf(target, { impairment: { users, conditions } })] })).toBe(codes);
  });
});

const replaced = (name: DefaultThreshold['name'], limit: number | null, tags = {}): DefaultThreshold => ({
  name,
  tags,
  limit,
  isReplaced: true,
  selectorText: `${name}${JSON.stringify(tags)}`,
  expressionText: String(limit),
});

it.each<[Target, DefaultThreshold[], string]>([
  ['8 % errors', [replaced('failed_requests', 0.02)], 'requests-failed'],
  ['8 % errors', [replaced('failed_requests', 0.02, { group: 'other' })], ''],
  ['40 % errors', [replaced('failed_requests', 0.02), replaced('failed_requests', 0.5, { group: 'shop' })], ''],
  ['down for 82 %', [replaced('failed_requests', null)], 'downtime'],
  ['down for 82 %', [replaced('failed_requests', null), replaced('downtime', 0.9)], ''],
  ['buy is gone', [replaced('broken_requests', null, { name: 'buy' })], ''],
])('%s, with replaced defaults %#, fails for what remains', (target, defaultThresholds, codes) => {
  expect(codesOf(target, { facts: { defaultThresholds } })).toBe(codes);
});

it('excuses an outage during the warm-up', () => {
  expect(codesOf('down from 10 s to 20 s', { facts: { warmUpMs: 20_000 } })).toBe('');
  expect(codesOf('down from 10 s to 20 s', { facts: { warmUpMs: 10_000 } })).toBe('requests-failed');
});

it('lists each default threshold with the worst value that it measured', () => {
  const summary = summarySchema.parse(summaryOf('12 % errors'));
  expect(summary.defaultThresholds).toMatchObject([
    { selector: 'lost_sessions', observed: 0, state: 'pass' },
    { selector: 'failed_requests', expression: 'rate<=10%', observed: 0.12, state: 'fail', subject: { group: 'shop' } },
    { selector: 'downtime', observed: 0, state: 'pass' },
    { selector: 'broken_requests', observed: 0, state: 'pass' },
  ]);
});

it('only adds a note to a k6 script with thresholds', () => {
  const groups = [groupOf('40 % errors', { type: 'k6' })];
  const thresholds = [{ ...thresholdOf('http_req_duration: p(95)<200'), isK6: true } as const];
  const { verdict } = summaryOf('40 % errors', { groups, facts: { thresholds } });
  expect(verdict.exitCode).toBe(0);
  expect(verdict.reasons[0]).toMatchObject({ code: 'default-threshold', message: expect.stringContaining('40.0 %') });
  expect(codesOf('40 % errors', { groups })).toBe('requests-failed');
  expect(codesOf('40 % errors', { groups, facts: { thresholds, defaultThresholds: [replaced('failed_requests', 0.3)] } })).toBe(
    'requests-failed',
  );
});

it.each([
  [2, 0],
  [40, 116],
])('with %i in 100 bodies over the size limit, the exit code is %i', (percent, exitCode) => {
  const { verdict, errors } = summaryOf('healthy', { groups: [groupOf('healthy', { outcomeOf: scattered(percent, -2) })] });
  expect([verdict.exitCode, errors.targetTotal, errors.generatorTotal > 0]).toEqual([exitCode, 0, true]);
});

it.each([
  ['in 40 % of the requests', scattered(40, -1)],
  ['until the end', between(20, 40, -1)],
])('does not charge the target with ports that the generator lacks %s', (_, outcomeOf) => {
  const starved = groupOf('healthy', { outcomeOf });
  const { verdict } = summaryOf('healthy', { groups: [starved] });
  const failures = verdict.reasons.filter(({ level }) => level === 'fail');
  expect([verdict.exitCode, failures, verdict.declarations]).toEqual([116, [], undefined]);
  expect(codesOf('healthy', { groups: [starved, groupOf('40 % errors', { name: 'other' })] })).toContain('requests-failed');
});

describe('a run that fills the timeline', () => {
  const noteOf = ({ verdict }: Summary) => verdict.reasons.find(({ code }) => code === 'not-judged')?.message;
  const facts = { defaultThresholds: [replaced('failed_requests', null)] };
  const FULL = { traces: 4000, rollups: 400, outcomeTraces: 4000 };

  it('still judges the downtime of a group for which the fault impact has no room', () => {
    const summary = summaryOf('down for 82 %', { facts, taken: { traces: 1000, rollups: 400 } });
    expect([failureCodesOf(summary), noteOf(summary)]).toEqual([['downtime'], undefined]);
  });

  it('still judges an outage of a whole group whose requests have no seconds of their own', () => {
    expect(codesOf('down for the last 4 s', { facts, taken: { outcomeTraces: 4000 } })).toBe('stopped-answering');
  });

  it.each<[Target, SimulatedRun['taken'], string, string]>([
    ['down for 82 %', { traces: 4000 }, 'downtime', 'stream response of group shop'],
    ['down for 82 %', { rollups: 400, outcomeTraces: 4000 }, 'downtime', 'stream response of group shop'],
    ['buy breaks late', { outcomeTraces: 4000 }, 'broken_requests', 'request buy of group shop'],
    ['down for the last 4 s', FULL, 'broken_requests', 'group shop; request home of group shop'],
  ])('says what it could not judge: %s, with %j taken', (target, taken, selector, subject) => {
    const summary = summaryOf(target, { facts, taken });
    expect(failureCodesOf(summary)).toEqual([]);
    expect(noteOf(summary)).toContain(`${selector} was not judged for ${subject}`);
    expect(storyText(summary).text).toContain(noteOf(summary)?.replaceAll(' of group shop', ''));
    const why = expect.stringContaining(`not judged for ${subject}`);
    expect(summary.defaultThresholds?.find((each) => each.selector === selector)).toMatchObject({ state: 'note', why });
  });

  it.each<[string, Target, Partial<SimulatedRun>]>([
    ['nothing failed', 'healthy', { taken: FULL }],
    ['a threshold covers the request', 'buy breaks late', { thresholds: ['http_req_failed{name:buy}: rate<=100%'] }],
    ['the default is off', 'buy breaks late', { facts: { defaultThresholds: [replaced('broken_requests', null)] } }],
  ])('has no such note if %s', (_name, target, changes) => {
    const summary = summaryOf(target, { taken: { outcomeTraces: 4000 }, ...changes });
    expect([failureCodesOf(summary), noteOf(summary)]).toEqual([[], undefined]);
  });
});

it.each<[number, object, string]>([
  [100, { timeout: '30s' }, 'requests-failed'],
  [250, { timeout: '30s' }, ''],
  [100, { timeout: '30s', requests: [{ url: '/', timeout: '500ms' }] }, ''],
  [100, { before: [{ url: '/', timeout: '500ms' }] }, ''],
  [100, { requests: [{ parallel: [{ url: '/', timeout: '500ms' }] }] }, ''],
  [100, { requests: [{ url: '/', method: 'POST', json: { timeout: 500 } }] }, 'requests-failed'],
  [100, { every: '100ms' }, ''],
  [100, { connections: 'shared' }, ''],
])('an outage under a delay of %i ms, with %j, fails for "%s"', (delayMs, behavior, codes) => {
  const harmlessWaitMs = http.harmlessWaitMs?.(http.options.parse({ requests: [{ url: '/' }], ...behavior }));
  const target = 'refused from 10 s to 20 s';
  const faults = [{ type: 'impairment', options: { delay: `${delayMs}ms` }, atS: 10, forS: 8, recoverS: 3 }];
  expect(codesOf(target, { groups: [groupOf(target, { harmlessWaitMs, impairment: { users: 10, conditions: { delayMs } } })] })).toBe(
    codes,
  );
  expect(codesOf(target, { groups: [groupOf(target, { harmlessWaitMs })], faults })).toBe(codes);
});

it.each([200, 429, 500])('does not cover an unchecked request by the status %i of a checked one', (status) => {
  const outcomeOf = (request: SimulatedRequest) => scattered(40, request.name === 'home' ? status : 500)(request);
  for (const areChecksUnattributed of [false, true]) {
    const groups = [groupOf('healthy', { requests: ['home', 'buy'], checked: ['home'], areChecksUnattributed, outcomeOf })];
    expect(codesOf('healthy', { groups, thresholds: ['checks: rate>40%'] })).toBe('requests-failed');
  }
});

it.each<[string, string, SimulatedGroup['ownRateOf'], string]>([
  ['counts the failures', 'own: rate<50%', (_, outcome) => outcome !== 200, ''],
  ['counts the successes', 'own: rate>50%', (_, outcome) => outcome === 200, ''],
  ['follows another request', 'own: rate>30%', ({ name, index }) => (name === 'home' ? index % 2 === 0 : null), 'requests-failed'],
  ['is content with the failures', 'own: rate<90%', (_, outcome) => outcome === 200, 'requests-failed'],
])(`a script's rate that %s, with the threshold "%s"`, (_title, line, ownRateOf, codes) => {
  const groups = [groupOf('healthy', { requests: ['home', 'buy'], outcomeOf: only('buy', scattered(40, 500)), ownRateOf })];
  expect(codesOf('healthy', { groups, thresholds: [line] })).toBe(codes);
});

describe('a threshold on checks', () => {
  /** Both requests fail equally often, and only `home` has checks. */
  const codesWith = (home: number, buy: number, checkCount: number, line = 'checks: rate>40%'): string => {
    const outcomeOf = (request: SimulatedRequest) => scattered(40, request.name === 'home' ? home : buy)(request);
    const groups = [groupOf('healthy', { requests: ['home', 'buy'], checked: ['home'], checkCount, outcomeOf })];
    return codesOf('healthy', { groups, thresholds: [line] });
  };

  it('covers checked server errors beside the 4xx statuses of an unchecked request', () => {
    expect(codesWith(500, 429, 1)).toBe('');
  });

  it('covers each failed request once, however many of its checks failed', () => {
    expect([codesWith(500, 200, 3), codesWith(500, 500, 3), codesWith(429, 500, 3)]).toEqual(['', 'requests-failed', 'requests-failed']);
  });

  it.each(['check-0', 'check-2'])('covers a request if it selects only its %s', (check) => {
    const line = `checks{check:${check}}: rate>40%`;
    expect([codesWith(500, 429, 3, line), codesWith(500, 500, 3, line)]).toEqual(['', 'requests-failed']);
  });

  it.each([
    ['covers checked errors beside the refused connections that a fault excuses', 0, 500, ''],
    ['does not use the checks that failed during a fault for later timeouts', 500, 0, 'requests-failed'],
  ])('%s', (_title, during, outside, codes) => {
    const outcomeOf = (request: SimulatedRequest) => (request.second < 15 ? scattered(50, during) : scattered(30, outside))(request);
    const groups = [groupOf('healthy', { checked: REQUESTS, outcomeOf })];
    const faults = [{ type: 'kill', atS: 0, forS: 12, recoverS: 3 }];
    expect(codesOf('healthy', { groups, faults, thresholds: ['checks: rate>40%'] })).toBe(codes);
  });
});
