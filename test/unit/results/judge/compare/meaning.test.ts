// A comparison across a change in a metric's meaning sets aside the affected values, and only those.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { trendOf } from '../../../../../node/results/explain/trend/trend.ts';
import { evaluateBudgets } from '../../../../../node/results/judge/compare/evaluate.ts';
import { changedMeaningOf, type Quantity } from '../../../../../node/results/judge/compare/meaning.ts';
import { compareRuns } from '../../../../../node/results/judge/compare/runs.ts';
import { trendPage } from '../../../../../node/results/present/html/trend-page.ts';
import { requestPairs } from '../../../../../node/results/present/view/run-pairs.ts';
import { revisionOf } from '../../../../../node/results/schemas/revision.ts';
import type { Summary } from '../../../../../node/results/schemas/summary-types.ts';
import { type RunScript, recordRequests, scriptedRun } from '../../../../support/results/scripted-run.ts';

let runCount = 0;
function run(
  revision: number,
  { loginMs = 50, homeMs = 50, isRedirected = false, failed = 0, interrupted = 0, hasLookups = false },
): Summary {
  const identity = { revision, runId: `r${++runCount}`, startedWallMs: runCount };
  return scriptedRun((recorder) => {
    recordRequests(recorder, 'login', 100, 0, loginMs);
    recordRequests(recorder, 'home', 100 - failed - interrupted, failed, homeMs);
    recorder.counter('http_req_interrupted', { name: 'home' }).add(interrupted);
    for (let index = 0; index < 5; index++) recorder.trend('http_req_connecting').record(1);
    if (hasLookups) recorder.trend('dns_lookup_duration').record(20);
    if (isRedirected) recorder.counter('http_reqs_redirected', { name: 'login', to: '/ok' }).add(100);
    if (isRedirected && revision > 1) recorder.counter('http_reqs', { name: 'login', redirect: 'followed' }).add(100);
  }, identity).summary;
}

const [byHop, byChain] = [{ isRedirected: true }, { isRedirected: true, loginMs: 100 }];
const LOGIN = ['login p(50)', 'login p(95)'];

it.each([
  ['redirects', run(1, byHop), run(3, byChain), 'pass', LOGIN],
  ['redirects and a regression elsewhere', run(1, byHop), run(3, { ...byChain, homeMs: 100 }), 'thresholdFailed', LOGIN],
  ['redirects that both releases measure alike', run(2, byHop), run(3, byChain), 'thresholdFailed', []],
  ['a redirect that the target added', run(1, {}), run(3, byChain), 'thresholdFailed', []],
  ['timer delays in a short latency', run(3, { loginMs: 2 }), run(4, { loginMs: 1 }), 'pass', LOGIN],
  ['a regression despite timer delays', run(3, { loginMs: 2 }), run(4, { loginMs: 10 }), 'thresholdFailed', []],
  ['generator delay', run(6, {}), run(7, { loginMs: 20 }), 'pass', []],
  ['a regression despite generator delay', run(6, {}), run(7, { loginMs: 100 }), 'thresholdFailed', []],
  ['lookups', run(2, {}), run(3, { hasLookups: true }), 'pass', ['home p(95)', 'login p(95)']],
  ['a regression despite lookups', run(2, {}), run(3, { hasLookups: true, homeMs: 100 }), 'thresholdFailed', ['login p(95)']],
  [
    'uncounted timeouts',
    run(2, { interrupted: 5 }),
    run(3, { failed: 5 }),
    'pass',
    ['home failed', 'home p(50)', 'home p(95)', 'response delivered'],
  ],
  ['more failures than were uncounted', run(2, { interrupted: 1 }), run(3, { failed: 9 }), 'thresholdFailed', []],
])('--max-worse with %s', (_, first, second, exit, incomparable) => {
  const gate = evaluateBudgets({ first, second, budgets: [], worseMax: 0.2, pairs: requestPairs(first, second), types: [] });
  if (!gate.ok) throw new Error(gate.problems[0]?.message);
  const setAside = gate.value.results.filter(({ undecided }) => undecided?.changedMeaning !== undefined);
  expect([gate.value.exit, setAside.map(({ what }) => what.replace(/.*response.*/, 'response delivered')).sort()]).toEqual([
    exit,
    incomparable,
  ]);
  expect(gate.value.isInconclusive).toBe(exit === 'pass' && incomparable.length > 0);
});

const recorded = (revision: number, script: RunScript): Summary =>
  scriptedRun(script, { revision, groups: [{ group: 'users', type: 'webrtc', sessionsDue: 0, activePeakPlanned: 0 }] }).summary;

const streams =
  (lostByStream: Record<string, number>): RunScript =>
  (recorder) => {
    for (const [stream, lost] of Object.entries(lostByStream))
      for (const rate of [
        recorder.rate('ep_delivered', { stream }),
        ...(stream === 'messages' ? [recorder.rate('ws_delivery_ratio')] : []),
      ]) {
        rate.add(true, 1000 - lost);
        rate.add(false, lost);
      }
  };
const handshakes =
  (count: number): RunScript =>
  (recorder) => {
    recordRequests(recorder, 'home', 100);
    const tags = { tls_version: 'tls1.3', cipher: 'TLS_AES_128_GCM_SHA256', key_exchange: 'X25519', alpn: 'h2', handshake: 'full' };
    recorder.counter('ep_tls_handshakes', tags).add(count);
  };
const cookies =
  (count: number): RunScript =>
  (recorder) =>
    recorder.counter('http_cookies_ignored').add(count);

const AUDIO = { metric: 'ep_delivered', name: 'audio-out' };
const P95 = { metric: 'http_req_duration', percentile: 95 };

it.each<[string, number, RunScript, Quantity, RegExp | null]>([
  ['audio that was published with video', 3, streams({ 'audio-out': 50, 'video-out': 0 }), AUDIO, /WebRTC audio/],
  ['audio that was published alone', 3, streams({ 'audio-out': 50 }), AUDIO, null],
  ['video that was published with audio', 3, streams({ 'audio-out': 50, 'video-out': 50 }), { ...AUDIO, name: 'video-out' }, null],
  ['requests with many handshakes', 3, handshakes(50), P95, /TLS/],
  ['requests with few handshakes', 3, handshakes(1), P95, null],
  ['connections with few handshakes', 3, handshakes(1), { metric: 'http_req_connecting' }, /TLS/],
  ['connections without TLS', 3, handshakes(0), { metric: 'http_req_connecting' }, null],
  ['ignored cookies', 3, cookies(1), { metric: 'http_cookies_ignored' }, /cookies/],
  ['no ignored cookies', 3, cookies(0), { metric: 'http_cookies_ignored' }, null],
  ['missing messages', 5, streams({ messages: 50 }), { metric: 'ws_delivery_ratio' }, /out of order/],
  ['the stream of missing messages', 5, streams({ messages: 50 }), { metric: 'ep_delivered', name: 'messages' }, /out of order/],
  ['another stream', 5, streams({ messages: 50, response: 50 }), { metric: 'ep_delivered', name: 'response' }, null],
  ['complete messages', 5, streams({ messages: 0 }), { metric: 'ws_delivery_ratio' }, null],
  ['the peak of calls', 5, () => {}, { metric: 'sip_calls_active', statistic: 'max' }, /whole swarm/],
  ['the mean of calls', 5, () => {}, { metric: 'sip_calls_active', statistic: 'avg' }, null],
  ["a program's own gauge", 5, (recorder) => recorder.gauge('calls_active').set(1), { metric: 'calls_active', statistic: 'max' }, null],
])('knows whether a release changed the meaning of %s', (_, revision, script, quantity, reason) => {
  const [before, after] = [recorded(revision - 1, script), recorded(revision, script)];
  expect(changedMeaningOf(quantity, before, after)).toEqual(reason === null ? null : expect.stringMatching(reason));
  expect(changedMeaningOf(quantity, after, after)).toBeNull();
});

it('reports no difference, and asks for a new baseline', () => {
  const compared = (summary: Summary) => ({ label: 'run', summary, profile: null });
  const { differences, notes } = compareRuns(compared(run(1, byHop)), compared(run(3, byChain)));
  expect(differences.filter(({ verdict }) => verdict === 'worse')).toEqual([]);
  expect(notes).toContainEqual(expect.stringMatching(/login.* not comparable.*redirects.*new baseline/));
});

it('finds only the real step in a trend', () => {
  const summaries = Array.from({ length: 10 }, (_, index) => (index < 6 ? run(1, byHop) : run(3, { ...byChain, homeMs: 80 })));
  const found = summaries.map((summary) => ({ where: summary.run.runId, summary }));
  const { steps, notes } = trendOf({ found, unreadable: [], isSamePlan: () => true, stepMin: 0.1, runsMax: 50, keepsTainted: false });
  expect(steps.flatMap(({ what, isWorse }) => (isWorse ? what : [])).sort()).toEqual(['home p50', 'home p95']);
  expect(notes).toEqual([expect.stringContaining('not comparable')]);
});

it.each([
  ['d10c96f', 1],
  ['2615698b', 1],
  ['e9befba5', 2],
  ['e850f7f9', 3],
  ['411175e4', 6],
])('a run of release %s has the revision %d', (release, revision) => {
  const stored = readFileSync(new URL(`../../../../golden/released/${release}/run/summary.json`, import.meta.url), 'utf8');
  expect(revisionOf((JSON.parse(stored) as Summary).run)).toBe(revision);
});

it.each([
  [3, false],
  [5, true],
])('calls the metrics of %i runs unchanged only if the trend could test them', (length, isTested) => {
  const found = Array.from({ length }, () => run(3, {})).map((summary) => ({ where: summary.run.runId, summary }));
  const page = trendPage(trendOf({ found, unreadable: [], isSamePlan: () => true, stepMin: 0.1, runsMax: 50, keepsTainted: false }));
  expect([page.includes('home p95'), page.includes('Unchanged metrics')]).toEqual([true, isTested]);
});

it.each([
  [6, 7, 1],
  [7, 6, 1],
  [6, 6, 0],
  [7, 7, 0],
])('between the revisions %d and %d, mentions generator delay %d times', (first, second, count) => {
  const found = [first, second].map((revision) => ({ label: `r${revision}`, where: '', summary: run(revision, {}), profile: null }));
  const { notes } = compareRuns(found[0]!, found[1]!);
  expect(notes.filter((note) => note.includes("generator's own delay"))).toEqual(Array(count).fill(expect.stringContaining('of r6')));
  const trend = trendOf({ found, unreadable: [], isSamePlan: () => true, stepMin: 0.1, runsMax: 10, keepsTainted: false });
  expect(trend.notes ?? []).toHaveLength(count);
});
