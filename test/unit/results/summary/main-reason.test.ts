// Tests the reason and hint at the end of a summary. These errors have no fields and use the wording of earlier
// releases, as in stored runs; test/integration/error-examples.test.ts covers the errors of current clients.

import { describe, expect, it } from 'vitest';
import { networkDetail } from '../../../../node/base/network-cause.ts';
import { diagnoseError, generatorErrorText, likelyJoinError } from '../../../../node/results/explain/errors/diagnosis.ts';
import { renderSummary } from '../../../../node/results/present/terminal/summary.ts';
import { mainReasonOf } from '../../../../node/results/present/view/main-reason.ts';
import type { Summary, VerdictReason } from '../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { sampleAggregate, sampleFacts } from '../../../support/results/sample-run.ts';

const sample = summarize(sampleAggregate(), sampleFacts());
const REFUSED = {
  side: 'target',
  group: 'g',
  cause: 'connect-refused',
  count: 119,
  example: 'home at 127.0.0.1:8099: connect ECONNREFUSED',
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

describe('the first reason', () => {
  it('is the lack of any response, ahead of thresholds', () => {
    const { text, hint } = mainReasonOf(failed(NOT_MET, true));
    expect(text).toBe('no response from 127.0.0.1:8099: connection refused, 119 of 119 errors');
    expect(hint).toContain('start the service');
  });

  it('is the threshold when most requests got a response', () => {
    expect(mainReasonOf(failed(NOT_MET, false))).toEqual({ text: NOT_MET.message, hint: null });
  });

  it('of a passing run includes its warnings', () => {
    const remark = 'checks failed, but no threshold covers them (viewers)';
    expect(mainReasonOf(sample)).toEqual({ text: `all thresholds are met; 0.20 % of the ${remark}`, hint: null });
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
    expect(mainReasonOf({ ...summary, load, errors: { targetTotal: 52, generatorTotal: 0, causes } })).toEqual({
      text: step.example,
      hint: diagnoseError(step).hint,
    });
  });

  it('of endpoints that never joined is the rejected login, even if other errors are more frequent', () => {
    const login = { ...REFUSED, cause: 'status-401', count: 2, example: 'log in answered 401' };
    const later = { ...REFUSED, cause: 'status-404', count: 6, example: 'order answered 404' };
    expect(likelyJoinError([later, login])).toBe(login);
    const run = failed({ code: 'not-in', level: 'fail', message: '2 of 6' }, false, later);
    const errors = { targetTotal: 8, generatorTotal: 0, causes: [later, login] };
    expect(mainReasonOf({ ...run, errors })).toEqual({
      text: '2 of 6',
      hint: "check the endpoints' credentials and login steps, or whether the server has lost its sessions",
    });
  });

  const HUNG = { ...REFUSED, cause: 'timeout', example: 'home at 127.0.0.1:8099: no answer within 5000 ms' };
  const BROKEN = { ...REFUSED, cause: 'status-500', count: 50, example: 'home answered 500' };
  it.each<[string, VerdictReason['code'], Partial<Summary['errors']['causes'][number]>[], boolean, string, string]>([
    ['a service hangs', 'threshold-failed', [HUNG], true, 'no response from 127.0.0.1:8099: request timed out, 119 of 119 errors', 'hung'],
    [
      'a few requests failed differently',
      'threshold-failed',
      [HUNG, { ...HUNG, cause: 'unanswered', count: 2 }],
      true,
      'no response from 127.0.0.1:8099: request timed out, 119 of 121 errors',
      'hung',
    ],
    [
      'some requests got an error response',
      'threshold-failed',
      [HUNG, BROKEN],
      true,
      'every request failed: request timed out at 127.0.0.1:8099, 119 of 169 errors; status 500, 50 of 169 errors',
      'fewer endpoints',
    ],
    [
      'two groups each have a dead host',
      'threshold-failed',
      [REFUSED, { ...REFUSED, group: 'h', count: 50, example: 'login at 127.0.0.1:8100: connect ECONNREFUSED' }],
      true,
      'no response: connection refused at 127.0.0.1:8099, 119 of 169 errors; connection refused at 127.0.0.1:8100, 50 of 169 errors',
      'start the service',
    ],
    [
      'the service died',
      'stopped-answering',
      [REFUSED],
      false,
      'the target stopped serving group g after 9 s (119 failed): connection refused at 127.0.0.1:8099, 119 of 119 errors',
      'start the service',
    ],
    [
      'the service returns errors',
      'stopped-answering',
      [BROKEN],
      false,
      'the target stopped serving group g after 9 s (119 failed): status 500, 50 of 50 errors',
      'log',
    ],
  ])('describes the failure of the target: %s', (_name, code, errors, isSilent, text, expectedHint) => {
    const message = 'the target stopped serving group g after 9 s (119 failed)';
    const causes = errors.map((error) => ({ ...REFUSED, ...error }));
    const targetTotal = causes.reduce((sum, { count }) => sum + count, 0);
    const summary = failed({ code, level: 'fail', message }, isSilent, { ...REFUSED, count: targetTotal });
    const mainReason = mainReasonOf({ ...summary, errors: { targetTotal, generatorTotal: 0, causes } });
    expect(mainReason).toEqual({ text, hint: expect.stringContaining(expectedHint) });
  });

  it('does not attribute the errors of several requests to one address', () => {
    const summary = failed(NOT_MET, true);
    const [row] = summary.requests?.rows ?? [];
    const rows = row === undefined ? [] : [row, { ...row, name: 'other' }].map((request) => ({ ...request, count: 60, failed: 60 }));
    expect(mainReasonOf({ ...summary, requests: { rows, leftOut: 0 } }).text).toBe(
      'no response: connection refused, for example at 127.0.0.1:8099, 119 of 119 errors',
    );
  });

  it.each([
    ['tainted', 'other-programs', 'idle machine'],
    ['tainted', 'saturated', 'more nodes'],
    ['tainted', 'burst', 'ramp the load'],
    ['load-missing', 'node-lost', '`lose-node` fault'],
    ['tainted', undefined, '--summary-mode full'],
  ] as const)('gives a hint for %s with the cause %s', (code, cause, expectedHint) => {
    const { hint } = mainReasonOf(failed({ code, level: 'taint', message: '', ...(cause && { cause }) }, false));
    expect(hint).toContain(expectedHint);
    expect(hint?.includes('more nodes')).toBe(cause === 'saturated');
  });

  it('suggests more nodes for missing capacity, but not for a missing type', () => {
    const unplaceable = (message: string): VerdictReason => ({ code: 'unplaceable', level: 'fail', message });
    expect(mainReasonOf(failed(unplaceable('needs 445 millicores'), true)).hint).toContain('more nodes');
    expect(mainReasonOf(failed(unplaceable('no node has type sipp'), true)).hint).toBeNull();
    expect(mainReasonOf(failed({ ...unplaceable('reworded'), cause: 'capacity' }, true)).hint).toContain('more nodes');
    expect(mainReasonOf(failed({ ...unplaceable('no type millicores'), cause: 'constraints' }, true)).hint).toBeNull();
  });

  it('is printed between the verdict and the report path, untruncated without a terminal', () => {
    const example = `home at ${'very-'.repeat(20)}long.example: self-signed certificate`;
    const summary = failed(NOT_MET, true, { ...REFUSED, cause: 'tls', example });
    const lines = renderSummary(summary, { color: false, columns: 80, isUnlimitedWidth: true });
    const [verdict, reason, expectedHint, report] = lines.slice(-4);
    expect(verdict).toMatch(/^ {2}FAIL {2}demo .*exit 99/);
    expect(reason).toMatch(/long\.example: the certificate is not trusted \(self-signed certificate\), 119 of 119 errors$/);
    expect(expectedHint).toMatch(/ca: FILE.*NODE_EXTRA_CA_CERTS=FILE.*`insecureTls: true`/);
    expect(report).toBe('    report  runs/2026-11-24T16-00-00-demo');
    expect(lines).toContainEqual(expect.stringContaining(example));
  });
});

describe('the description of a cause', () => {
  it.each([
    ['dns', 'home at shop.example: getaddrinfo ENOTFOUND shop.example', 'the host name does not resolve', 'spelling'],
    ['timeout', 'home at shop.example: no answer within 5000 ms', 'request timed out', 'fewer endpoints'],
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
    ['register-connect-refused', 'at shop.example: ECONNREFUSED', 'connection refused', 'start the service'],
  ])('%s', (cause, example, text, expectedHint) => {
    expect(diagnoseError({ cause, example })).toMatchObject({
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
    expect(diagnoseError({ cause, example })).toMatchObject({ isNoResponse: true, text, hint: expect.stringContaining(expectedHint) });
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
    expect(diagnoseError({ cause, example: '' })).toMatchObject({ isNoResponse: false, text });
  });

  it('on the generator side', () => {
    const texts = [generatorErrorText({ cause: 'worker-died', count: 12 }), generatorErrorText({ cause: 'cannot-render', count: 1 })];
    expect(texts).toEqual(['a worker process died with 12 endpoints', 'a variable in `${...}` had no value, once']);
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
  expect(diagnoseError({ cause, example })).toMatchObject({
    address: '[::1]:1720',
    unresponsiveHint: expect.stringContaining(expectedHint),
  });
});
