// Tests when a few packets that EC2 queued or dropped taint a run of 300 requests and 3,000 media packets.

import { expect, it } from 'vitest';
import { httpMetrics } from '../../../../node/protocols/http/metrics.ts';
import { junitText } from '../../../../node/results/present/outputs/junit.ts';
import { type RunScript, recordRequests, scriptedRun, thresholdOf } from '../../../support/results/scripted-run.ts';

const LOST = { name: 'rtp_lost', kind: 'rate', unit: 'percent', help: 'lost packets', quality: 'packet-loss' } as const;

/** Each count is a number of seconds with one such packet or request. */
function summaryOf(
  threshold: string,
  { queued = 3, slow = 0, slowMs = 1050, failed = 0, lost = 0, allowance = 'bw_in', cause = 'status-500' },
) {
  const script: RunScript = (recorder, second, fail) => {
    const [slowNow, failedNow, lostNow] = [Number(second < slow), Number(second < failed), Number(second < lost)];
    recordRequests(recorder, 'page', 10 - slowNow - failedNow, failedNow);
    recordRequests(recorder, 'page', slowNow, 0, slowMs);
    if (failedNow) fail(cause);
    recorder.rate('rtp_lost').add(false, 100 - lostNow);
    recorder.rate('rtp_lost').add(true, lostNow);
    if (second < queued) recorder.counter('net_allowance_exceeded', { allowance }).add(1);
  };
  return scriptedRun(script, { thresholds: [thresholdOf(threshold)], types: [{ type: 'http', metrics: [...httpMetrics, LOST] }] }).summary;
}

it.each<[string, string, Parameters<typeof summaryOf>[1], number]>([
  ['a healthy run', 'http_req_duration: p(95)<200', {}, 0],
  ['a healthy run with a packet in every second', 'http_req_duration: p(95)<200', { queued: 30 }, 0],
  ['more slow requests than packets', 'http_req_duration: p(95)<200', { slow: 19 }, 99],
  ['a request slower than a lost packet explains', 'http_req_duration: max<200', { slow: 1, slowMs: 2000 }, 99],
  ['an error status', 'http_req_failed: rate<=0', { failed: 1 }, 99],
  ['an error status beside dropped connections', 'http_req_failed: rate<=0', { failed: 1, allowance: 'conntrack' }, 99],
  ['more timeouts than dropped connections', 'http_req_failed: rate<=0', { failed: 4, cause: 'timeout', allowance: 'conntrack' }, 99],
  ['a timeout beside queued packets', 'http_req_failed: rate<=0', { failed: 1, cause: 'timeout' }, 99],
  ['a slow request beside dropped lookups', 'http_req_duration: max<200', { slow: 1, allowance: 'linklocal' }, 99],
  ['a lower limit', 'http_req_duration: min>100', {}, 99],
  ['more lost media than packets', 'rtp_lost: rate<0.1%', { lost: 7 }, 99],
])('only notes the packets after %s', (_, threshold, run, exitCode) => {
  const { verdict } = summaryOf(threshold, run);
  expect(verdict.exitCode).toBe(exitCode);
  expect(verdict.reasons.at(-1)).toMatchObject({
    level: 'note',
    message: expect.stringContaining(`${run.allowance ?? 'bw_in'} ${run.queued ?? 3}`),
  });
});

it.each([
  ['http_req_duration: p(95)<200', { slow: 18 }],
  ['http_req_duration: max<200', { slow: 1 }],
  ['http_req_duration: avg<55', { slow: 2 }],
  ['rtp_lost: rate<0.1%', { lost: 5 }],
])('taints a run in which they can explain the miss of %s', (threshold, run) => {
  const summary = summaryOf(threshold, run);
  expect(summary.verdict.exitCode).toBe(116);
  expect(summary.verdict.reasons[0]).toMatchObject({ cause: 'network-allowance', message: expect.stringContaining('3 packets') });
  expect(junitText(summary)).not.toContain('too busy');
  expect(summaryOf(threshold, { ...run, queued: 0 }).verdict.exitCode).toBe(99);
});

it.each([
  ['conntrack', 'connect-timeout'],
  ['linklocal', 'dns'],
])('taints a failed run in which drops above %s can explain every %s, but not one that passes', (allowance, cause) => {
  const run = { failed: 3, allowance, cause };
  expect(summaryOf('http_req_failed: rate<=0', run).verdict).toMatchObject({
    exitCode: 116,
    reasons: { 0: { cause: 'network-allowance' } },
  });
  expect(summaryOf('http_req_failed: rate<5%', run).verdict.exitCode).toBe(0);
});
