// Tests the story of a run: its result, its causes and its one piece of advice. These errors have no fields and use the wording of earlier
// releases, as in stored runs; test/integration/error-examples.test.ts covers the errors of current clients.

import { describe, expect, it } from 'vitest';
import { errorFieldsOf } from '../../../../node/app/report/upgrade.ts';
import { networkDetail } from '../../../../node/base/network-cause.ts';
import { diagnoseError, generatorErrorText, likelyJoinError } from '../../../../node/results/explain/errors/diagnosis.ts';
import { renderCompactSummary, renderSummary } from '../../../../node/results/present/terminal/summary.ts';
import { storyOf } from '../../../../node/results/present/view/story.ts';
import type { Summary, VerdictReason } from '../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { sampleAggregate, sampleFacts } from '../../../support/results/sample-run.ts';
import { simulateUsers } from '../../../support/results/simulated-users.ts';
import { storyText } from '../../../support/results/story-text.ts';

const sample = summarize(sampleAggregate(), sampleFacts());
const REFUSED = {
  side: 'target',
  group: 'g',
  cause: 'connect-refused',
  count: 119,
  example: 'home at 127.0.0.1:8099: connect ECONNREFUSED',
  fields: { address: '127.0.0.1:8099' },
} as const;

/** Returns the sample summary with this reason and error. With `isSilent`, every request failed. */
function failed(reason: VerdictReason, isSilent: boolean, error: Summary['errors']['causes'][number] = REFUSED): Summary {
  const row = { name: 'home', type: 'http', group: null, ratePerS: 1, p50: null, p95: null, p99: null, max: null };
  return {
    ...sample,
    verdict: { verdict: 'fail', exit: 'thresholdFailed', exitCode: 99, reasons: [reason] },
    errors: { targetTotal: error.count, generatorTotal: 0, causes: [error] },
    requests: { rows: [{ ...row, count: isSilent ? error.count : 10_000, failed: error.count }], leftOut: 0 },
  };
}
const NOT_MET: VerdictReason = {
  code: 'threshold-failed',
  level: 'fail',
  message: '1 of 2 thresholds not met: http_req_duration p(95)<300',
};

const textOf = (summary: Summary): string => renderCompactSummary(summary, { color: false, columns: 80 }).join('\n');

describe('a forgotten token in a run of one URL', () => {
  const group = { name: 'people', users: 10, everyMs: 1000, requests: ['GET /me'], outcomeOf: () => 401 };
  const thresholds = ['http_req_failed: rate<1%', 'http_req_duration: p(95)<2000'];
  const simulated = simulateUsers({ seconds: 10, groups: [group], thresholds });
  const summary: Summary = { ...simulated, run: { ...simulated.run, source: 'url' } };

  it('is stated once, by its measured value', () => {
    expect(summary.verdict.reasons.map(({ code }) => code)).toEqual(['not-in', 'threshold-failed']);
    expect(storyOf(summary)).toMatchObject({ result: 'failure rate is 100 % (limit 1 %)', causes: [expect.any(String)] });
    expect(textOf(summary).split('\n').length).toBeLessThanOrEqual(14);
  });

  it('gets a flag as advice, and no word that its user never wrote', () => {
    expect(storyText(summary).hint).toContain("-H 'Authorization");
    expect(textOf(summary)).not.toMatch(/people|group|stream|endpoint|expect:|http_req/);
  });

  it('keeps every reason and declaration in the full summary', () => {
    const full = renderSummary(summary, { color: false, columns: 80, isUnlimitedWidth: true }).join('\n');
    for (const { message } of summary.verdict.reasons) expect(full).toContain(message);
    expect(full).toContain('expect: [401]');
  });
});

describe('the advice', () => {
  const asUrlRun = (summary: Summary): Summary => ({ ...summary, run: { ...summary.run, source: 'url' } });
  const NOT_IN: VerdictReason = { code: 'not-in', level: 'fail', message: 'nobody joined' };

  it.each(['timeout', 'unreachable', 'tls', 'status-302', 'closed-1006', 'redirect-refused', 'auth-rejected', 'unheard-of'])(
    'for %s names no scenario key in a URL run',
    (cause) => {
      const { hint } = storyText(asUrlRun(failed(NOT_IN, false, { ...REFUSED, cause })));
      expect(hint).toMatch(/\w/);
      expect(hint?.replace(/`quilt-swarm [^`]*`/, '')).not.toContain('`');
    },
  );

  it.each([
    ['http_req_failed: rate<=15%', true],
    ['http_req_failed: rate<=100%', false],
    ['"http_req_failed": ["rate<=1"],', false],
    ['checks: rate>=0%', false],
  ])('offers the declaration %s: %s', (line, isOffered) => {
    const summary = failed(NOT_IN, false, { ...REFUSED, cause: 'unheard-of' });
    const declared = { ...summary, verdict: { ...summary.verdict, declarations: [{ under: 'thresholds', line }] } };
    expect(storyText(declared).hint?.includes(line)).toBe(isOffered);
    expect(storyText(asUrlRun(declared)).hint).not.toContain(line);
  });

  const unmet = (selector: string, unit: 'mos' | 'ms' | 'percent') => [
    { ...sample.thresholds[0]!, selector, unit, state: 'fail' as const },
  ];
  const NOT_FOUND = { ...REFUSED, group: 'viewers', cause: 'status-404', count: 1 };

  it.each([
    ['sip_mos', 'mos', 'less load'],
    ['dns_lookup_duration', 'ms', 'name servers'],
    ['http_req_failed', 'percent', 'check the path'],
    ['http_req_failed{group:speakers}', 'percent', '--once'],
  ] as const)('on %s follows a single 404 only if that threshold counts it', (selector, unit, expected) => {
    expect(storyText({ ...failed(NOT_MET, false, NOT_FOUND), thresholds: unmet(selector, unit) }).hint).toContain(expected);
  });

  it.each([
    [0, 'check the path'],
    [100, 'missing segments'],
  ])('on a 404 of HLS viewers with %i ms of playback says %s', (deliveredMs, expected) => {
    const summary = { ...failed(NOT_MET, false, NOT_FOUND), thresholds: unmet('hls_req_failed', 'percent') };
    const load = { ...summary.load, groups: [{ ...summary.load.groups[0]!, group: 'viewers', type: 'hls' }] };
    const delivery = [{ group: 'viewers', stream: 'playback', deliveredMs, delivered: 0 }] as never;
    expect(storyText({ ...summary, load, delivery }).hint).toContain(expected);
  });

  it('follows the errors that breached a stop condition', () => {
    const summary = failed({ ...NOT_MET, code: 'stop-condition' }, false, NOT_FOUND);
    const stopCondition = { ...unmet('http_req_failed', 'percent')[0]!, windowMs: 1000, atMs: 1000 };
    expect(storyText({ ...summary, run: { ...summary.run, stopCondition } }).hint).toContain('check the path');
  });

  it.each([
    ['status-486', 'this many calls'],
    ['media-silent', 'RTP'],
    ['goodbye-lost', 'still running'],
    ['dropped', 'log'],
  ])('fits the call error %s', (cause, expected) => {
    expect(storyText(failed(NOT_IN, true, { ...REFUSED, cause })).hint).toContain(expected);
  });

  it.each([
    ['load-short', 'worker-died', 'workers.log'],
    ['generator-errors', 'worker-died', 'workers.log'],
    ['generator-errors', 'too-large', '--summary-mode full'],
  ])('for %s after the generator error %s names %s', (code, cause, expected) => {
    const summary = failed({ code, level: 'taint', message: '' }, false, { ...REFUSED, side: 'generator', cause });
    expect(storyText(summary).hint).toContain(expected);
  });

  it('offers no HTTP header for a SIP address', () => {
    const summary = asUrlRun(failed(NOT_IN, true, { ...REFUSED, cause: 'status-403' }));
    const groups = [{ ...summary.load.groups[0]!, group: 'g', type: 'sip' }];
    expect(storyText({ ...summary, load: { ...summary.load, groups } }).hint).not.toContain('-H');
  });

  it('on a latency ignores a few errors, but not the lack of any response', () => {
    const { thresholds } = summarize(sampleAggregate(), sampleFacts({ limitMs: 30 }));
    expect(storyText({ ...failed(NOT_MET, false), thresholds }).hint).toContain('less load');
    expect(storyText({ ...failed(NOT_MET, true), thresholds }).hint).toContain('start the service');
  });
});

describe('the story', () => {
  it.each([
    ['response', false],
    ['audio-in', true],
  ])('keeps the note on a degraded stream %s of a group with errors: %s', (stream, isKept) => {
    const summary = failed({ code: 'stream-degraded', level: 'note', message: 'degraded' }, false);
    const row = { group: 'g', stream, expectedMs: 1000, deliveredMs: 800, delivered: 10, never: 0, stopped: 0, waiting: 0 };
    expect(storyOf({ ...summary, delivery: [row] }).causes.includes('degraded')).toBe(isKept);
  });

  it('names a status that the example lacks, and repeats no error that a reason quotes', () => {
    const busy = { ...REFUSED, cause: 'status-486', example: 'Busy Here' };
    expect(storyOf(failed(NOT_MET, true, busy)).causes).toContain('119 errors in g (status 486), such as: Busy Here');
    const notIn = { code: 'not-in', level: 'fail', message: 'group g: 9 of 9 users failed to join: status 486 (Busy Here)' } as const;
    expect(storyText(failed(notIn, true, busy)).text.split('status 486')).toHaveLength(2);
  });

  it('of a passing run includes its warnings', () => {
    expect(storyOf(sample)).toMatchObject({
      result: 'all 3 thresholds are met; closest: http_req_duration{group:viewers} p95 is 53.6 ms (limit 60 ms)',
      causes: expect.arrayContaining(['0.20 % of the checks failed, but no threshold covers them (viewers)']),
      advice: [],
    });
    const { thresholds, ...facts } = sampleFacts();
    const onChecks = thresholds.map((threshold) => ({ ...threshold, metric: 'checks', tags: {} }));
    expect(summarize(sampleAggregate(), { ...facts, thresholds: onChecks }).verdict.reasons.map(({ code }) => code)).not.toContain(
      'remarks',
    );
  });

  it('of failed browsers is their failed step, unless most of them failed without one', () => {
    const styleSheet = { ...REFUSED, cause: 'status-404', count: 50, example: 'http://app/style.css' };
    const step = { ...REFUSED, cause: 'step-failed:script', count: 2, example: 'script: no element matched #join' };
    const causes = [styleSheet, step];
    expect([likelyJoinError(causes, 2), likelyJoinError(causes, 50)]).toEqual([step, styleSheet]);
    const summary = failed({ code: 'not-in', level: 'fail', message: step.example }, true);
    const load = { ...summary.load, total: { ...summary.load.total, started: 2, failed: 2 } };
    expect(storyText({ ...summary, load, errors: { targetTotal: 52, generatorTotal: 0, causes } })).toEqual({
      text: expect.stringMatching(/^script: no element matched #join/),
      hint: diagnoseError(step).hint,
    });
  });

  it('of endpoints that never joined is the rejected login, even if other errors are more frequent', () => {
    const login = { ...REFUSED, cause: 'status-401', count: 2, example: 'log in answered 401' };
    const later = { ...REFUSED, cause: 'status-404', count: 6, example: 'order answered 404' };
    expect(likelyJoinError([later, login])).toBe(login);
    const run = failed({ code: 'not-in', level: 'fail', message: '2 of 6' }, false, later);
    const errors = { targetTotal: 8, generatorTotal: 0, causes: [later, login] };
    expect(storyText({ ...run, errors })).toEqual({
      text: expect.stringMatching(/^2 of 6/),
      hint: "check the users' credentials and login steps, or whether the server has lost its sessions",
    });
  });

  const HUNG = { ...REFUSED, cause: 'timeout', example: 'home at 127.0.0.1:8099: no answer within 5000 ms' };
  const BROKEN = { ...REFUSED, cause: 'status-500', count: 50, example: 'home answered 500' };
  const OTHER_HOST = {
    ...REFUSED,
    cause: 'dns',
    group: 'h',
    count: 50,
    example: 'login at shop.example: getaddrinfo ENOTFOUND',
    fields: { address: 'shop.example' },
  };
  it.each<[string, VerdictReason['code'], Summary['errors']['causes'], boolean, string[], string]>([
    ['a service hangs', 'threshold-failed', [HUNG], true, ['119 errors in g: request timed out at 127.0.0.1:8099'], 'hung'],
    ['a few requests failed differently', 'threshold-failed', [HUNG, { ...HUNG, cause: 'unanswered', count: 2 }], true, [], 'hung'],
    ['some requests got a response', 'threshold-failed', [HUNG, BROKEN], true, ['50 errors in g, such as: home answered 500'], 'less load'],
    [
      'two groups each have a dead host',
      'threshold-failed',
      [REFUSED, { ...REFUSED, group: 'h', count: 50, fields: { address: '127.0.0.1:8100' } }, OTHER_HOST],
      true,
      ['119 errors in g: connection refused at 127.0.0.1:8099', '50 errors in h: connection refused at 127.0.0.1:8100'],
      'start the service',
    ],
    ['the service died', 'stopped-answering', [REFUSED], false, ['119 errors in g: connection refused at 127.0.0.1:8099'], 'crashed'],
    ['the service returns errors', 'stopped-answering', [BROKEN], false, ['50 errors in g, such as: home answered 500'], 'log'],
  ])('describes the failure of the target: %s', (_name, code, causes, isSilent, texts, expectedHint) => {
    const targetTotal = causes.reduce((sum, { count }) => sum + count, 0);
    const reason = { code, level: 'fail', message: 'the target stopped serving' } as const;
    const summary = { ...failed(reason, isSilent, { ...REFUSED, count: targetTotal }), errors: { targetTotal, generatorTotal: 0, causes } };
    expect(storyOf(summary).causes).toEqual(expect.arrayContaining(texts));
    expect(storyText(summary).hint).toContain(expectedHint);
  });

  it('does not attribute the errors of several requests to one address', () => {
    const requests = [
      { request: 'home', count: 60 },
      { request: 'other', count: 59 },
    ];
    expect(storyOf(failed(NOT_MET, true, { ...REFUSED, requests })).causes).toContain(
      '119 errors in g (connection refused), such as: home at 127.0.0.1:8099: connect ECONNREFUSED',
    );
  });

  it.each([
    ['tainted', 'other-programs', 'idle machine'],
    ['tainted', 'saturated', 'more nodes'],
    ['tainted', 'burst', 'ramp the load'],
    ['load-missing', 'node-lost', '`lose-node` fault'],
    ['tainted', undefined, '--summary-mode full'],
  ] as const)('gives a hint for %s with the cause %s', (code, cause, expectedHint) => {
    const { hint } = storyText(failed({ code, level: 'taint', message: '', ...(cause && { cause }) }, false));
    expect(hint).toContain(expectedHint);
    expect(hint?.includes('more nodes')).toBe(cause === 'saturated');
  });

  it('suggests more nodes for missing capacity, but not for a missing type', () => {
    const unplaceable = (message: string): VerdictReason => ({ code: 'unplaceable', level: 'fail', message });
    expect(storyText(failed(unplaceable('no node has type sipp'), true)).hint).toBeNull();
    expect(storyText(failed({ ...unplaceable('reworded'), cause: 'capacity' }, true)).hint).toContain('more nodes');
    expect(storyText(failed({ ...unplaceable('no type millicores'), cause: 'constraints' }, true)).hint).toBeNull();
  });

  it('ends the full summary, untruncated without a terminal', () => {
    const example = `home at ${'very-'.repeat(20)}long.example: self-signed certificate`;
    const summary = failed(NOT_MET, true, { ...REFUSED, cause: 'tls', example, fields: errorFieldsOf('tls', example) });
    const lines = renderSummary(summary, { color: false, columns: 80, isUnlimitedWidth: true });
    const [verdict, cause, ...rest] = lines.slice(lines.lastIndexOf('') + 1);
    expect(verdict).toMatch(/^ {2}FAIL .*exit 99/);
    expect(cause).toMatch(/119 errors in g: the certificate is not trusted \(self-signed certificate\) at very.*long\.example$/);
    expect(rest.at(-1)).toMatch(/NODE_EXTRA_CA_CERTS=FILE.*ca: FILE.*`insecureTls: true`/);
    expect(lines).toContainEqual(expect.stringContaining(example));
  });
});

describe('the description of a cause', () => {
  it.each([
    ['dns', 'home at shop.example: getaddrinfo ENOTFOUND shop.example', 'the host name does not resolve', 'spelling'],
    ['timeout', 'home at shop.example: no answer within 5000 ms', 'request timed out', 'less load'],
    [
      'tls',
      'home at shop.example: ssl3_get_record:wrong version number',
      'the port does not use TLS (ssl3_get_record:wrong version number)',
      'http://',
    ],
    [
      'tls',
      "home at shop.example: Hostname/IP does not match certificate's altnames",
      "certificate hostname mismatch (Hostname/IP does not match certificate's altnames)",
      'serverName',
    ],
    ['register-connect-refused', 'at shop.example: ECONNREFUSED', 'connection refused', 'is running'],
  ])('%s', (cause, example, text, expectedHint) => {
    expect(diagnoseError({ cause, fields: errorFieldsOf(cause, example) })).toMatchObject({
      isNoResponse: true,
      text,
      address: 'shop.example',
      hint: expect.stringContaining(expectedHint),
    });
  });

  it.each([
    ['timeout', 'home at shop.example: no connection within 5000 ms', 'connection timed out', 'firewall'],
    ['connect-timeout', 'at shop.example: no connection within 5000 ms', 'connection timed out', 'firewall'],
    ['connect-timeout', 'at shop.example: no answer to the upgrade within 5000 ms', 'no response to the WebSocket handshake', 'hung'],
  ])('%s: %s', (cause, example, text, expectedHint) => {
    expect(diagnoseError({ cause, fields: errorFieldsOf(cause, example) })).toMatchObject({
      isNoResponse: true,
      text,
      hint: expect.stringContaining(expectedHint),
    });
  });

  it.each([
    ['status-302', 'redirected (302)'],
    ['status-404', 'status 404'],
    ['capture-failed:token', "the capture 'token' found no value in the response"],
    ['check-failed:is $& there', "the check 'is $& there' failed"],
    ['redirect-refused', "a redirect led to a host that is not among the run's targets"],
    ['closed-1006', 'connection lost'],
    ['join-timeout', 'join timeout'],
  ])('%s: the target responded', (cause, text) => {
    expect(diagnoseError({ cause })).toMatchObject({ isNoResponse: false, text });
  });

  it('on the generator side', () => {
    const texts = [generatorErrorText({ cause: 'worker-died', count: 12 }), generatorErrorText({ cause: 'cannot-render', count: 1 })];
    expect(texts).toEqual(['a worker process died with 12 users', 'a variable in `${...}` had no value, once']);
  });
});

it('an error example omits the repeated address and the advice of Node, and is never empty', () => {
  const address = '127.0.0.1:8099';
  expect(networkDetail({ message: `connect ECONNREFUSED ${address}` }, address)).toBe('connect ECONNREFUSED');
  expect(networkDetail({ message: `connect EMFILE ${address} - Local (undefined:undefined)` }, address)).toBe('connect EMFILE');
  const messageWithAdvice = 'self-signed certificate; if the root CA is installed locally, try running Node.js with --use-system-ca';
  expect(networkDetail({ message: messageWithAdvice }, address)).toBe('self-signed certificate');
  expect(networkDetail({ message: '', code: 'ECONNREFUSED' }, address)).toBe('ECONNREFUSED');
});

it.each([
  ['register-timeout', 'GRQ at [::1]:1720: no answer of the gatekeeper', 'UDP'],
  ['connect-refused', '[::1]:1720: ECONNREFUSED; called 8000', 'port'],
])('%s in H.323 has an address and a hint', (cause, example, expectedHint) => {
  expect(diagnoseError({ cause, fields: errorFieldsOf(cause, example) })).toMatchObject({
    address: '[::1]:1720',
    unresponsiveHint: expect.stringContaining(expectedHint),
  });
});

describe('a run with several kinds of failure', () => {
  type Request = { name: string; index: number; second: number; user: number };
  const web = (outcomeOf: (request: Request) => number, name = 'web', users = 10) => ({
    name,
    users,
    everyMs: 200,
    requests: ['home', 'icon', 'pay'],
    outcomeOf,
  });
  const missingIcons = web(({ index }) => (index % 7 === 0 ? 404 : 200), 'web', 50);
  const storyOfRun = (groups: ReturnType<typeof web>[], ...thresholds: string[]) =>
    storyText(simulateUsers({ seconds: 20, groups, thresholds }));

  it.each([
    ['an outage', [web(({ second, index }) => (second > 16 ? 502 : index % 3 === 0 ? 404 : 200))], []],
    ['a failure rate', [web(({ index }) => (index % 7 === 0 ? 500 : index % 3 === 0 ? 404 : 200))], []],
    ['a request of another group', [missingIcons, web(({ name }) => (name === 'pay' ? 500 : 200), 'buyers', 2)], []],
    [
      'a group with a longer name',
      [missingIcons, web(({ index }) => (index % 21 === 0 ? 500 : 200), 'web-admin', 5)],
      ['http_req_failed{group:web-admin}: rate<1%'],
    ],
  ])('advises on %s, and not on more frequent 404s that decided nothing', (_, groups, thresholds) => {
    expect(storyOfRun(groups, ...thresholds).hint).toBe("check the target's log");
  });

  it('advises on the errors of the request that a threshold selects', () => {
    const groups = [web(({ name, index }) => (name === 'icon' ? 404 : index % 20 === 0 ? 500 : 200))];
    const summary = simulateUsers({ seconds: 20, groups, thresholds: ['http_req_failed{name:pay}: rate<1%'] });
    const causes = summary.errors.causes.map((error) => ({
      ...error,
      requests: [{ request: error.cause === 'status-404' ? 'icon' : 'pay', count: error.count }],
    }));
    const verdict = { ...summary.verdict, reasons: [NOT_MET] };
    expect(storyText({ ...summary, verdict, errors: { ...summary.errors, causes } }).hint).toBe("check the target's log");
  });

  it('keeps a reason that a missed threshold does not imply', () => {
    const brokenPay = web(({ name, index }) => (name === 'pay' ? 500 : index % 50 === 0 ? 503 : 200));
    expect(storyOfRun([brokenPay], 'http_req_failed{name:home}: rate<1%').text).toContain('requests of "pay" failed');
    const lockedOut = web(({ user }) => (user < 3 ? 401 : 200));
    expect(storyOfRun([lockedOut], 'http_req_failed: rate<1%').text).toContain('3 of 10 users had no successful request');
  });

  it('says that a strict limit was only reached, and does not advise less load for too few requests', () => {
    const { text, hint } = storyOfRun([web(() => 200)], 'http_reqs: count>1000');
    expect(text).toContain('http_reqs count is 1,000 (must be above 1,000)');
    expect(hint).toContain('check that the limit suits this load');
  });

  it("leaves the target's words alone if they contain the name of the only group", () => {
    const example = 'returned 403: not in group g, nor in group guests (g)';
    const summary = failed(NOT_MET, false, { ...REFUSED, cause: 'status-403', example });
    const load = { ...summary.load, groups: [{ ...summary.load.groups[0]!, group: 'g' }] };
    expect(storyText({ ...summary, load }).text).toContain(example);
  });
});

it('the default summary names artifacts only if some are missing', () => {
  const artifacts = { store: 's3://results', files: 3, bytes: 100, gaps: [], gapsLeftOut: 0, problem: null };
  expect(textOf({ ...sample, artifacts })).not.toContain('s3://results');
  expect(textOf({ ...sample, artifacts: { ...artifacts, problem: 'AccessDenied' } })).toContain('AccessDenied');
});

it.each([
  ['group g: 3 of 10 users failed', '3 of 10 users failed'],
  ['the target stopped serving group g after 5 s', 'the target stopped serving after 5 s'],
  ['half of the users of group g were started (g)', 'half of the users were started'],
  ['node-1 cannot run group g: no such program', 'node-1 cannot run group g: no such program'],
  ['downtime was not judged for group g', 'downtime was not judged for group g'],
])('with one group, "%s" reads "%s"', (message, expected) => {
  const load = { ...sample.load, groups: [{ ...sample.load.groups[0]!, group: 'g' }] };
  expect(storyOf({ ...failed({ code: 'downtime', level: 'fail', message }, false), load }).result).toBe(expected);
});

describe('a run of calls', () => {
  const groups = [{ ...sample.load.groups[0]!, group: 'g', type: 'sip' }];
  const notFound = failed(NOT_MET, true, { ...REFUSED, cause: 'status-404' });
  const rows = [{ ...notFound.requests!.rows[0]!, name: 'INVITE', type: 'sip' }];
  const summary = { ...notFound, load: { ...sample.load, groups }, requests: { rows, leftOut: 0 } };

  it('has a row for calls, and gets advice on the number after a 404', () => {
    expect(textOf(summary)).toContain('call (INVITE)');
    expect(storyText(summary).hint).toContain('dial plan');
  });

  it('is not said to have failed because of its hang-ups', () => {
    const errors = [
      { cause: 'goodbye-lost', count: 8 },
      { cause: 'status-503', count: 3 },
    ];
    expect(likelyJoinError(errors, 3)?.cause).toBe('status-503');
  });
});

it("quotes the target's words if the reason has only the diagnosis", () => {
  const closed = { ...REFUSED, cause: 'status-503', example: 'overload' };
  expect(storyText(failed({ code: 'not-in', level: 'fail', message: '9 of 9 users failed: status 503' }, true, closed)).text).toContain(
    'overload',
  );
});
