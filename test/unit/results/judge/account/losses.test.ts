// The default thresholds on losses that simulated users do not produce: hangs, users who give up, checks, media and calls.

import { expect, it } from 'vitest';
import { endpointType as sip } from '../../../../../node/endpoints/sip/index.ts';
import { httpMetrics } from '../../../../../node/protocols/http/metrics.ts';
import { websocketMetrics } from '../../../../../node/protocols/websocket/metrics.ts';
import { stepLossesOf } from '../../../../../node/results/explain/capacity/losses.ts';
import { requestRules } from '../../../../../node/results/measure/request-tally.ts';
import { summarize } from '../../../../../node/results/summarize.ts';
import { ISOLATED_FAILURE } from '../../../../../node/stats/delivery-account.ts';
import type { Recorder } from '../../../../../node/stats/stats-types.ts';
import { type RunScript, recordRequests, scriptedRun, thresholdOf } from '../../../../support/results/scripted-run.ts';
import { failureCodesOf } from '../../../../support/results/simulated-users.ts';
import { storyText } from '../../../../support/results/story-text.ts';

function endStreams(recorder: Recorder, stream: string, stopped: number, tags = {}): void {
  recorder.counter('ep_streams', { stream, outcome: 'delivered' }).add(100 - stopped);
  recorder.counter('ep_streams', { stream, outcome: 'stopped', ...tags }).add(stopped);
}

const deliver = (recorder: Recorder, stream: string, isDelivered: boolean): void =>
  recorder.rate('ep_delivered', { stream }).add(isDelivered, 5000);

function check(recorder: Recorder, passed: number, failed: number): void {
  recorder.rate('checks', { check: 'status' }).add(true, passed);
  recorder.rate('checks', { check: 'status' }).add(false, failed);
}

const TARGETS = {
  'a third fails': (recorder) => recordRequests(recorder, 'home', 20, 10),
  'a third fails its check': (recorder) => {
    recordRequests(recorder, 'home', 20, 10);
    check(recorder, 80, 10);
  },
  'one user in four is always refused': (recorder, second) => {
    recordRequests(recorder, 'home', 15, 5);
    check(recorder, 15, 5);
    if (second > 0) return;
    recorder.counter('ep_streams', { stream: 'response', outcome: 'delivered' }).add(3);
    recorder.counter('ep_streams', { stream: 'response', outcome: 'never' }).add(1);
  },
  'a third fails beside a check that passes': (recorder) => {
    recordRequests(recorder, 'home', 20, 10);
    check(recorder, 30, 0);
  },
  'a rare request always fails': (recorder) => {
    recordRequests(recorder, 'home', 99);
    recordRequests(recorder, 'buy', 0, 1);
    check(recorder, 99, 1);
  },
  'a check expects a 404': (recorder) => {
    recordRequests(recorder, 'gone', 0, 5);
    recorder.counter('http_reqs_intended', { name: 'gone' }).add(5);
    recorder.counter('http_req_client_errors', { name: 'gone' }).add(5);
    recorder.rate('ep_delivered', { stream: 'response' }).add(true, 5000);
  },
  'users leave after random errors': (recorder, second) => {
    recordRequests(recorder, 'home', 99, 1);
    if (second === 0) endStreams(recorder, 'response', 30, ISOLATED_FAILURE);
  },
  'users leave in an outage': (recorder, second) => {
    if (second <= 25) recordRequests(recorder, 'home', 200, second === 25 ? 100 : 0);
    else deliver(recorder, 'response', false);
    if (second === 25) endStreams(recorder, 'response', 100, ISOLATED_FAILURE);
  },
  'a fifth of the users hang': (recorder, second) => {
    recordRequests(recorder, 'old', 1);
    check(recorder, 99, 0);
    recordRequests(recorder, 'home', 99, 1);
    if (second === 0) endStreams(recorder, 'response', 20);
  },
  'the target hangs for half of the run': (recorder, second) => {
    if (second < 5 || second > 20) recordRequests(recorder, 'home', 100);
    else if (second === 20) recordRequests(recorder, 'home', 0, 1, 15_000);
    else deliver(recorder, 'response', false);
  },
  'one user thinks long after single failures': (recorder, second) => {
    if (second % 10 === 0) recordRequests(recorder, 'home', Number(second !== 10), Number(second === 10));
    deliver(recorder, 'response', second < 10 || second >= 20);
  },
  'timeouts trail the last arrival': (recorder, second) =>
    recordRequests(recorder, 'home', second < 25 ? 20 : 0, second < 5 ? 0 : 10, 5000),
  'the audio stops': (recorder, second) => {
    recordRequests(recorder, 'home', 99, 1);
    deliver(recorder, 'audio-in', second < 15);
    if (second === 0) endStreams(recorder, 'audio-in', 100);
  },
  'the playback pauses for half of the run': (recorder, second) => deliver(recorder, 'playback', second < 5 || second >= 20),
  'the playback pauses for a fifth of the run': (recorder, second) => deliver(recorder, 'playback', second < 5 || second >= 11),
  'the conversation keeps breaking up': (recorder, second) => deliver(recorder, 'speakers', second % 3 > 0),
} satisfies Record<string, RunScript>;

const runOf = (target: keyof typeof TARGETS, ...lines: string[]) =>
  scriptedRun(TARGETS[target], { thresholds: lines.filter(Boolean).map(thresholdOf) });

it.each([
  ['a third fails its check', '', 'requests-failed'],
  ['a third fails its check', 'checks: rate>80%', ''],
  ['one user in four is always refused', 'checks: rate>50%', ''],
  ['a third fails beside a check that passes', 'checks: rate>50%', 'requests-failed'],
  ['a rare request always fails', 'checks: rate>50%', 'request-lost'],
  ['a check expects a 404', '', ''],
  ['users leave after random errors', '', 'stream-lost'],
  ['users leave after random errors', 'http_req_failed: rate<5%', ''],
  ['users leave in an outage', 'http_req_failed: rate<5%', 'stream-lost'],
  ['a fifth of the users hang', 'http_req_failed: rate<5%', 'stream-lost'],
  ['a fifth of the users hang', 'ep_delivered: rate>95%', ''],
  ['a fifth of the users hang', 'checks: rate>50%', 'stream-lost'],
  ['a fifth of the users hang', 'http_req_failed{name:old}: rate<=100%', 'stream-lost'],
  ['a fifth of the users hang', 'ep_streams{outcome:never}: count<50', 'stream-lost'],
  ['a fifth of the users hang', 'ep_streams{outcome:stopped}: count<50', ''],
  ['the target hangs for half of the run', '', 'downtime'],
  ['the target hangs for half of the run', 'http_req_failed: rate<1%', 'downtime'],
  ['the target hangs for half of the run', 'ep_delivered: rate>40%', ''],
  ['one user thinks long after single failures', '', ''],
  ['timeouts trail the last arrival', '', 'requests-failed'],
  ['timeouts trail the last arrival', 'http_req_failed: rate<50%', ''],
  ['the audio stops', 'http_req_failed: rate<=100%', 'stream-lost'],
  ['the audio stops', 'ep_delivered{stream:audio-in}: rate>40%', ''],
  ['the playback pauses for half of the run', '', 'downtime'],
  ['the playback pauses for a fifth of the run', '', ''],
  ['the conversation keeps breaking up', '', 'stream-lost'],
  ['the conversation keeps breaking up', 'ep_delivered{stream:speakers}: rate>50%', ''],
] as const)('%s, with the threshold "%s", fails for "%s"', (target, line, code) => {
  const { summary } = runOf(target, line);
  expect(failureCodesOf(summary).join()).toBe(code);
  expect(summary.verdict.declarations?.length ?? 0).toBe(code === '' ? 0 : 1);
});

it.each([
  ['a third fails', '', true, 0.1],
  ['a third fails', 'http_req_failed: rate<=50%', false, 0.5],
  ['a third fails', 'ep_delivered{stream:audio-in}: rate>50%', true, 0.1],
  ['a rare request always fails', 'http_req_failed: rate<5%', true, 0.1],
] as const)('a step of a capacity search in which %s, with the threshold "%s"', (target, line, isFailing, streamLimit) => {
  const { aggregate, facts } = runOf(target, line);
  const criteria = { thresholds: facts.thresholds, metrics: httpMetrics };
  const losses = stepLossesOf(aggregate, () => aggregate, criteria, requestRules(facts.types));
  expect([losses.failingRequests !== null, losses.streamLimits({ group: 'users', stream: 'response' }).time]).toEqual([
    isFailing,
    streamLimit,
  ]);
});

it.each([
  ['goodbye-lost', [], 'thresholdFailed'],
  ['goodbye-lost', ['sip_request_failed: rate<50%'], 'pass'],
  ['bye-status-481', [], 'pass'],
])('a third of the BYEs fail with %s, with the thresholds %j and the result %s', (cause, lines, exit) => {
  const script: RunScript = (recorder, _, fail) => {
    for (const hasFailed of [true, false, false]) recorder.rate('sip_request_failed', { method: 'BYE' }).add(hasFailed);
    fail(cause);
  };
  expect(scriptedRun(script, { types: [{ ...sip, type: 'sip' }], thresholds: lines.map(thresholdOf) }).summary.verdict.exit).toBe(exit);
});

it.each([
  [16, ''],
  [0, 'requests-failed'],
])('16 connections are refused after a restart, and %i of them are retries of a reconnection that succeeds', (retried, codes) => {
  const script: RunScript = (recorder, second) => {
    if (second === 0 || second === 10) recorder.rate('ws_connect_failed').add(false, 8);
    if (second === 9) recorder.rate('ws_connect_failed').add(true, 16);
    if (second === 10) recorder.counter('ws_connect_retried').add(retried);
  };
  expect(failureCodesOf(scriptedRun(script, { types: [{ type: 'websocket', metrics: websocketMetrics }] }).summary).join()).toBe(codes);
});

it.each([
  [0, false],
  [5, true],
])('with %i connections that did not come back, advises reconnecting: %s', (stopped, isAdvised) => {
  const { summary } = scriptedRun((recorder, second, fail) => {
    recordRequests(recorder, 'home', 20, 10);
    fail('closed-1012');
    if (second === 0) endStreams(recorder, 'connection', stopped);
  });
  expect(storyText(summary).hint?.includes('`reconnect`')).toBe(isAdvised);
});

it('does not take a few transfers that time out for an outage', () => {
  const script: RunScript = (recorder, second) => {
    recorder.rate('sip_transfer_failed', { role: 'transferor' }).add(false);
    recorder.rate('ep_delivered', { stream: 'transfer' }).add(true, 100);
    if (second > 5) recorder.rate('ep_delivered', { stream: 'transfer' }).add(false, 3000);
  };
  expect(failureCodesOf(scriptedRun(script, { types: [{ ...sip, type: 'sip' }] }).summary)).toEqual([]);
});

it.each([
  [20, ''],
  [40, 'request-lost'],
])('lets each of 20 allowed users fail one request, of which %i failed', (failures, codes) => {
  const script: RunScript = (recorder, second) => {
    recordRequests(recorder, 'home', 3);
    if (second === 0) recordRequests(recorder, 'locked', 0, failures);
  };
  const { aggregate, facts } = scriptedRun(script, { thresholds: [thresholdOf('ep_failed: count<=20')] });
  aggregate.groups.set('users', { started: 100, finished: 80, failed: 20 });
  expect(failureCodesOf(summarize(aggregate, facts)).join()).toBe(codes);
});

it('does not judge the requests of an optional stream', () => {
  const groups = [{ group: 'users', type: 'http', sessionsDue: 0, activePeakPlanned: 0, streams: { response: 'optional' } } as const];
  expect(failureCodesOf(scriptedRun((recorder) => recordRequests(recorder, 'home', 0, 10), { groups }).summary)).toEqual([]);
});

it.each<[string, number, RunScript, string[]]>([
  ['nothing', 0, () => {}, []],
  ['slow successes', 0, (recorder) => recordRequests(recorder, 'poll', 1, 0, 15_000), []],
  ['quick successes', 0, (recorder) => recordRequests(recorder, 'poll', 100), []],
  ['an unrelated failure', 0, (recorder, second) => recordRequests(recorder, 'poll', 100, Number(second === 25)), []],
  ['quick successes', 1, (recorder) => recordRequests(recorder, 'poll', 100), ['downtime']],
  ['quick successes', 4, (recorder) => recordRequests(recorder, 'poll', 100), ['downtime']],
  ['slow successes', 1, (recorder) => recordRequests(recorder, 'poll', 1, 0, 15_000), ['downtime']],
])('judges a long wait that is followed by %s, if %i of its 4 requests time out', (_, timeouts, later, codes) => {
  const { summary } = scriptedRun((...args) => {
    const [recorder, second] = args;
    if (second < 5) recordRequests(recorder, 'poll', 100);
    else if (second < 20) deliver(recorder, 'response', false);
    else if (second === 20) recordRequests(recorder, 'poll', 4 - timeouts, timeouts, 15_000);
    else later(...args);
  });
  expect(failureCodesOf(summary)).toEqual(codes);
});
