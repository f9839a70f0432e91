// Applies the advice that is a threshold to simulated runs. With the printed lines, the same target must pass, and a target
// that is broken in another way must fail. test/long/results/advice.test.ts applies the other kinds.

import { describe, expect, it } from 'vitest';
import { hashInts } from '../../../../../node/base/rng.ts';
import type { SummaryFacts } from '../../../../../node/results/measure/summary-facts.ts';
import { declarationBlocks } from '../../../../../node/results/present/view/declarations.ts';
import { sectionsOf } from '../../../../../node/results/present/view/sections.ts';
import type { Summary } from '../../../../../node/results/schemas/summary-types.ts';
import type { DefaultThresholdName } from '../../../../../node/stats/default-thresholds.ts';
import { type RunScript, recordRequests, scriptedRun, thresholdOf } from '../../../../support/results/scripted-run.ts';
import { failureCodesOf, type SimulatedGroup, simulateUsers } from '../../../../support/results/simulated-users.ts';
import { plainLines, storyText } from '../../../../support/results/story-text.ts';

const linesOf = ({ verdict }: Summary, place?: string): string[] =>
  (verdict.declarations ?? []).flatMap(({ under, line }) => (under === (place ?? under) ? line : []));

function pasted(summary: Summary): Partial<SummaryFacts> {
  const defaultThresholds = linesOf(summary, 'defaultThresholds').map((line) => {
    const { metric, tags, limit, selectorText, expressionText } = thresholdOf(line);
    return { name: metric as DefaultThresholdName, tags, limit, selectorText, expressionText, isReplaced: true } as const;
  });
  return { thresholds: linesOf(summary, 'thresholds').map(thresholdOf), defaultThresholds };
}

const withoutLimits = (lines: readonly string[]): string[] => lines.map((line) => line.replace(/=\d\d?(%?)$/, '=N$1'));

describe('the advice on failing requests', () => {
  /** The failure rate of each request, by name. */
  type Rates = Readonly<Record<string, number>>;
  const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'];
  const all = (rate: number): Rates => Object.fromEntries(NAMES.map((name) => [name, rate]));

  function simulate(rates: Rates, seed: number, facts: Partial<SummaryFacts> = {}, type = 'http'): Summary {
    const outcomeOf: SimulatedGroup['outcomeOf'] = ({ name, index }) =>
      hashInts(seed, index) % 1000 < 1000 * (rates[name] ?? 0) ? 500 : 200;
    return simulateUsers({ seconds: 30, groups: [{ name: 'users', type, users: 10, everyMs: 200, requests: NAMES, outcomeOf }], facts });
  }

  it.each<[string, Rates, string[], Rates]>([
    ['one that never works', { a: 1 }, ['http_req_failed{group:users,name:a}: rate<=100%'], { a: 1, b: 1 }],
    ['one that often fails', { a: 0.75 }, ['http_req_failed{group:users,name:a}: rate<=N%'], { a: 1 }],
    ['one that often fails, and no other', { a: 0.75 }, ['http_req_failed{group:users,name:a}: rate<=N%'], { a: 0.75, b: 0.75 }],
    ['all of a group', all(0.2), ['http_req_failed{group:users}: rate<=N%'], all(0.4)],
    ['all of a group, as long as each works', all(0.15), ['http_req_failed{group:users}: rate<=N%'], { a: 1 }],
    [
      'all of a group beside one that never works',
      { ...all(0.2), a: 1 },
      ['http_req_failed{group:users,name:a}: rate<=100%', 'http_req_failed{group:users}: rate<=N%'],
      { ...all(0.5), a: 1 },
    ],
  ])('allows %s', (_name, rates, lines, brokenRates) => {
    const first = simulate(rates, 0);
    expect(withoutLimits(linesOf(first))).toEqual(lines);
    for (const seed of [0, 1, 2, 3]) expect(failureCodesOf(simulate(rates, seed, pasted(first)))).toEqual([]);
    expect(failureCodesOf(simulate(brokenRates, 1, pasted(first)))).not.toEqual([]);
  });

  it('stays in the scenario for a k6 group, because a threshold in the script would turn the defaults into notes', () => {
    const first = simulate({ a: 1 }, 0, {}, 'k6');
    expect(first.verdict.declarations).toEqual([{ under: 'thresholds', line: 'http_req_failed{group:users,name:a}: rate<=100%' }]);
  });

  it('limits all requests of a k6 script that is run alone', () => {
    expect(linesOf(simulate({ a: 1 }, 0, { isScript: true }, 'k6'))).toEqual(['"http_req_failed": ["rate<=0.25"],']);
  });

  it('counts the failures that a check intends, as the threshold does', () => {
    const script: RunScript = (recorder) => {
      recordRequests(recorder, 'login', 30, 70);
      recorder.counter('http_reqs_intended', { name: 'login' }).add(50);
    };
    expect(failureCodesOf(scriptedRun(script).summary)).toEqual(['requests-failed']);
    expect(failureCodesOf(scriptedRun(script, pasted(scriptedRun(script).summary)).summary)).toEqual([]);
  });
});

describe('the advice on lost users, streams and time', () => {
  const streams =
    (stopped: number, never = 0): RunScript =>
    (recorder, second) => {
      recorder.rate('ep_delivered', { stream: 'audio-in' }).add(true, 1000);
      for (const [outcome, count] of Object.entries({ stopped, never, delivered: 100 - stopped - never }))
        if (second === 0 && count > 0) recorder.counter('ep_streams', { stream: 'audio-in', outcome }).add(count);
    };
  const pause =
    (seconds: number, stream = 'playback'): RunScript =>
    (recorder, second) =>
      recorder.rate('ep_delivered', { stream }).add(second < 2 || second >= 2 + seconds, 100_000);
  const failedUsers =
    (failed: number): RunScript =>
    (_recorder, second, _fail, users) =>
      void (second === 0 && Object.assign(users, { started: 100, finished: 100 - failed, failed }));

  it.each<[string, RunScript, RunScript[]]>([
    ['ep_failed{group:users}: count<=N', failedUsers(20), [failedUsers(60)]],
    ['ep_streams{group:users,stream:audio-in,outcome:stopped}: count<=N', streams(20), [streams(60), streams(0, 20)]],
    ['ep_streams{group:users,stream:audio-in,outcome:never}: count<=N', streams(0, 20), [streams(0, 60), streams(20)]],
    ['downtime{group:users,stream:playback}: rate<=N%', pause(12), [pause(20), pause(12, 'audio-in')]],
  ])('%s', (line, same, broken) => {
    const first = scriptedRun(same).summary;
    expect(withoutLimits(linesOf(first))).toEqual([line]);
    expect(failureCodesOf(scriptedRun(same, pasted(first)).summary)).toEqual([]);
    for (const target of broken) expect(failureCodesOf(scriptedRun(target, pasted(first)).summary)).not.toEqual([]);
  });
});

it('allows a target that stops responding only for as long as it did', () => {
  const frozenFrom =
    (fromS: number): RunScript =>
    (recorder, second) => {
      recorder.rate('ep_delivered', { stream: 'response' }).add(second < fromS, 10_000);
      if (second === 29) recorder.counter('ep_streams', { stream: 'response', outcome: 'stopped' }).add(10);
    };
  const first = scriptedRun(frozenFrom(24)).summary;
  expect(withoutLimits(linesOf(first))).toEqual(['ep_delivered{group:users,stream:response}: rate>=N%']);
  expect(failureCodesOf(scriptedRun(frozenFrom(24), pasted(first)).summary)).toEqual([]);
  expect(failureCodesOf(scriptedRun(frozenFrom(15), pasted(first)).summary)).toContain('stream-lost');
});

describe('the advice on slow requests', () => {
  /** The responses arrive only while their users are leaving. */
  const slow =
    (names: readonly string[]): RunScript =>
    (recorder, second) => {
      recorder.counter('http_req_client_errors', { name: 'home' }).add(0);
      if (second < 14) recordRequests(recorder, 'home', 100);
      else recorder.rate('ep_delivered', { stream: 'response' }).add(false, 5000);
      if (second < 29) return;
      for (const name of names) recordRequests(recorder, name, 1, 0, 15_000);
      recorder.counter('ep_streams', { stream: 'response', outcome: 'stopped' }).add(names.length);
    };

  it('names each long poll, in blocks that read as one sentence', () => {
    expect(plainLines(declarationBlocks(scriptedRun(slow(['chat', 'mail'])).summary.verdict.declarations))).toEqual([
      'if this is intended, set under the request "chat" of group users:',
      "overdueAfter: '23s'",
      'and under the request "mail" of group users:',
      "overdueAfter: '23s'",
    ]);
  });

  it('is not printed for a tainted run, whose losses the generator may have caused', () => {
    const { summary } = scriptedRun(slow(['chat']));
    const reasons = [{ code: 'tainted', level: 'taint', message: 'media was sent late' } as const, ...summary.verdict.reasons];
    const tainted: Summary = { ...summary, verdict: { ...summary.verdict, verdict: 'tainted', reasons } };
    const isAdvised = (each: Summary): boolean => JSON.stringify([sectionsOf(each), storyText(each)]).includes('if this is intended');
    expect([summary, tainted].map(isAdvised)).toEqual([true, false]);
  });

  it('takes many slow requests for a target that stalled', () => {
    expect(withoutLimits(linesOf(scriptedRun(slow(['a', 'b', 'c', 'd'])).summary))).toEqual([
      'ep_delivered{group:users,stream:response}: rate>=N%',
    ]);
  });
});
