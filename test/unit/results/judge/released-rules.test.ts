// The runs that e850f7f9 stored keep its rules, in which a threshold outranks a rule only for the loss that it allows.

import { expect, it } from 'vitest';
import { endpointType as sip } from '../../../../node/endpoints/sip/index.ts';
import { REVISION } from '../../../../node/results/schemas/revision.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { ISOLATED_FAILURE } from '../../../../node/stats/delivery-account.ts';
import type { Recorder } from '../../../../node/stats/stats-types.ts';
import { scriptedRun as currentRun, type RunScript, recordRequests, SECONDS, thresholdOf } from '../../../support/results/scripted-run.ts';

const scriptedRun: typeof currentRun = (script, changes) => currentRun(script, { revision: REVISION.timerGranularity, ...changes });

function endStreams(recorder: Recorder, stream: string, stopped: number, tags = {}): void {
  recorder.counter('ep_streams', { stream, outcome: 'delivered' }).add(100 - stopped);
  recorder.counter('ep_streams', { stream, outcome: 'stopped', ...tags }).add(stopped);
}

const TARGETS = {
  'a third fails': (recorder) => recordRequests(recorder, 'home', 20, 10),
  'a tenth fails': (recorder) => recordRequests(recorder, 'home', 27, 3),
  'a rare request always fails': (recorder) => {
    recordRequests(recorder, 'home', 99);
    recordRequests(recorder, 'buy', 0, 1);
  },
  'a k6 script expects a 404': (recorder) => {
    recordRequests(recorder, 'gone', 0, 5);
    recorder.counter('http_reqs_intended', { name: 'gone' }).add(5);
  },
  'a request breaks late': (recorder, second) => {
    recordRequests(recorder, 'home', 99);
    recordRequests(recorder, 'buy', second < 24 ? 2 : 0, second < 24 ? 0 : 2);
    if (second === SECONDS - 1) recorder.gauge('http_req_failure_streak', { name: 'buy' }).set(12);
  },
  'users leave after random errors': (recorder, second) => {
    recordRequests(recorder, 'home', 99, 1);
    if (second === 0) endStreams(recorder, 'response', 30, ISOLATED_FAILURE);
  },
  'users leave in an outage': (recorder, second) => {
    if (second <= 20) recordRequests(recorder, 'home', 200, second === 20 ? 100 : 0);
    if (second === 20) endStreams(recorder, 'response', 100, ISOLATED_FAILURE);
  },
  'a fifth of the users hang': (recorder, second) => {
    recordRequests(recorder, 'home', 99, 1);
    if (second === 0) endStreams(recorder, 'response', 20);
  },
  'an outage to the end': (recorder, second) => recordRequests(recorder, 'home', second < 25 ? 100 : 0, second < 25 ? 0 : 5),
  'an outage that ends': (recorder, second) => {
    const failed = second > 9 && second < 20 ? 50 : 0;
    recordRequests(recorder, 'home', 50 - failed, failed);
  },
  'timeouts trail the last arrival': (recorder, second) =>
    recordRequests(recorder, 'home', second < 25 ? 20 : 0, second < 5 ? 0 : 10, 5000),
  'the audio stops': (recorder, second) => {
    recordRequests(recorder, 'home', 99, 1);
    recorder.rate('ep_delivered', { stream: 'audio-in' }).add(second < 15, 100);
    if (second === 0) endStreams(recorder, 'audio-in', 100);
  },
  'the conversation keeps breaking up': (recorder, second) => {
    recordRequests(recorder, 'home', 99);
    recorder.rate('ep_delivered', { stream: 'speakers' }).add(second % 3 > 0, 100);
    if (second === 0) endStreams(recorder, 'speakers', 0);
  },
} satisfies Record<string, RunScript>;

const runOf = (target: keyof typeof TARGETS, ...lines: string[]) =>
  scriptedRun(TARGETS[target], { thresholds: lines.filter(Boolean).map(thresholdOf) });

it.each([
  ['a third fails', '', 'requests-failed'],
  ['a third fails', 'http_req_duration: p(95)<200', 'requests-failed'],
  ['a third fails', 'http_req_failed: rate<50%', ''],
  ['a third fails', 'http_req_failed: rate>20%', ''],
  ['a third fails', 'http_req_failed: rate<1%', 'threshold-failed'],
  ['a tenth fails', '', ''],
  ['the conversation keeps breaking up', '', 'stream-lost'],
  ['the conversation keeps breaking up', 'ep_delivered{stream:speakers}: rate>50%', ''],
  ['a k6 script expects a 404', '', ''],
  ['a rare request always fails', 'http_req_failed: rate<5%', 'request-lost'],
  ['a rare request always fails', 'http_req_failed{name:home}: rate<=100%', 'request-lost'],
  ['a rare request always fails', 'http_req_failed{name:buy}: rate<=100%', ''],
  ['a request breaks late', 'http_req_failed: rate<5%', 'request-stopped'],
  ['a request breaks late', 'http_req_failed{name:buy}: rate<30%', ''],
  ['users leave after random errors', '', 'stream-lost'],
  ['users leave after random errors', 'http_req_failed: rate<5%', ''],
  ['users leave in an outage', 'http_req_failed: rate<5%', 'stream-lost'],
  ['a fifth of the users hang', 'http_req_failed: rate<5%', 'stream-lost'],
  ['a fifth of the users hang', 'ep_delivered: rate>95%', 'stream-lost'],
  ['a fifth of the users hang', 'ep_streams{outcome:never}: count<50', 'stream-lost'],
  ['a fifth of the users hang', 'ep_streams{outcome:stopped}: count<50', ''],
  ['an outage to the end', 'http_req_failed: rate<50%', 'stopped-answering'],
  ['an outage to the end', 'ep_delivered: rate>50%', ''],
  ['an outage that ends', '', ''],
  ['timeouts trail the last arrival', '', 'requests-failed'],
  ['timeouts trail the last arrival', 'http_req_failed: rate<50%', ''],
  ['the audio stops', 'http_req_failed: rate<=100%', 'stream-lost'],
  ['the audio stops', 'ep_delivered: rate>80%', 'stream-lost'],
  ['the audio stops', 'ep_delivered{stream:audio-in}: rate>40%', ''],
] as const)('%s, with the threshold "%s", fails for "%s"', (target, line, code) => {
  const { reasons, declarations = [] } = runOf(target, line).summary.verdict;
  expect(reasons.flatMap((reason) => (reason.level === 'note' ? [] : reason.code)).join()).toBe(code);
  if (code === '' || code === 'threshold-failed') return expect(declarations).toEqual([]);
  expect(declarations).toHaveLength(1);
  if (declarations[0]!.under === 'thresholds') expect(runOf(target, line, declarations[0]!.line).summary.verdict.exit).toBe('pass');
});

it.each([
  [[429, 429], 'pass'],
  [[401, 404], 'pass'],
  [[429, 503], 'thresholdFailed'],
  [[408, 408], 'thresholdFailed'],
])('reports that half of the requests get the statuses %j, with the result %s', (statuses, exit) => {
  const { verdict } = scriptedRun((recorder, _, fail) => {
    recordRequests(recorder, 'home', 2, 2);
    for (const status of statuses) fail(`status-${status}`);
  }).summary;
  expect(verdict.exit).toBe(exit);
  expect(verdict.reasons.filter(({ message }) => message.includes('60 of 120 requests failed'))).toHaveLength(1);
});

it('does not let allowed login failures hide another request that always fails', () => {
  const { aggregate, facts } = scriptedRun(
    (recorder) => {
      recordRequests(recorder, 'login', 98, 2);
      recordRequests(recorder, 'buy', 0, 1);
    },
    { thresholds: [thresholdOf('ep_failed: count<100')] },
  );
  aggregate.groups.set('users', { started: 3000, finished: 2940, failed: 60 });
  expect(summarize(aggregate, facts).verdict.reasons.map(({ code }) => code)).toContain('request-lost');
});

it('keeps the verdict of a run of an earlier revision', () => {
  const stored = { revision: undefined, version: '0.3.0' };
  expect(scriptedRun(TARGETS['a third fails'], stored).summary.verdict.exit).toBe('pass');
  const thresholds = [thresholdOf('http_req_failed: rate<5%')];
  expect(scriptedRun(TARGETS['users leave after random errors'], { ...stored, thresholds }).summary.verdict.exit).toBe('thresholdFailed');
});

const SIP_TYPES = [{ ...sip, type: 'sip' }];

it.each([
  ['goodbye-lost', [], 'thresholdFailed'],
  ['goodbye-lost', ['sip_request_failed: rate<50%'], 'pass'],
  ['bye-status-481', [], 'pass'],
])('a third of the BYEs fail with %s, with the thresholds %j and the result %s', (cause, lines, exit) => {
  const script: RunScript = (recorder, _, fail) => {
    for (const hasFailed of [true, false, false]) recorder.rate('sip_request_failed', { method: 'BYE' }).add(hasFailed);
    fail(cause);
  };
  expect(scriptedRun(script, { types: SIP_TYPES, thresholds: lines.map(thresholdOf) }).summary.verdict.exit).toBe(exit);
});
