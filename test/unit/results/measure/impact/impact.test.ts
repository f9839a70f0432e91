// Tests fault impact analysis on seeded runs with and without a planted effect, and how the verdict and reports present it.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { rebuildReport } from '../../../../../node/app/report/rebuild-report.ts';
import { CONNECTION_CUT } from '../../../../../node/base/network-cause.ts';
import type { Injection } from '../../../../../node/core/fault-injection.ts';
import { attributeOutage } from '../../../../../node/results/judge/fault-reasons.ts';
import { junitText } from '../../../../../node/results/present/outputs/junit.ts';
import { markdownText } from '../../../../../node/results/present/outputs/markdown.ts';
import { renderSummary } from '../../../../../node/results/present/terminal/summary.ts';
import { summarySchema } from '../../../../../node/results/schemas/summary.ts';
import type { Summary } from '../../../../../node/results/schemas/summary-types.ts';
import { openRunFolder } from '../../../../../node/runtime/run-folder.ts';
import { createSessionCounters, type SessionCounters, type SessionState } from '../../../../../node/runtime/worker/session-counters.ts';
import { encodeWindow } from '../../../../../node/stats/window-codec.ts';
import {
  factsOf,
  injectionOf,
  loadOf,
  nodeOf,
  type ReportedWindow,
  SECONDS,
  summaryOf,
  type TrafficSecond,
  thresholdOf,
  traffic,
  UNAFFECTED_PROFILES,
  windowsOf,
} from '../../../../support/faults/fault-run.ts';
import { CLEAN_HEALTH } from '../../../../support/results/windows.ts';

const injections = [injectionOf('store', 30, 40)];
const thresholds = [thresholdOf('fault_recovery{fault:store}', 'max<30s')];
const unaffected = traffic('west', 2);
const planted = (effect: TrafficSecond, fromS = 32, toS = 46, baseline: TrafficSecond = { mos: 4.3 }): ReportedWindow[] =>
  traffic('east', 1, (second) => ({ ...baseline, ...(second >= fromS && second < toS ? effect : {}) }));
const impactOf = ({ faults }: Summary, at = 0) => faults!.plays[at]!.impact!;
const codesOf = ({ verdict }: Summary): string[] => verdict.reasons.map(({ code }) => code);

/** Ten callers in five meetings. Four drop and are rejected once, and three of them reconnect. */
function callers(): ReportedWindow[] {
  const states = new Array<SessionState>(10).fill('none');
  let sessions: SessionCounters | undefined;
  return windowsOf('east', (second, statistics) => {
    sessions ??= createSessionCounters('east', statistics.tagged({ group: 'east' }));
    for (const [at, state] of states.entries()) {
      const meeting = 1023 + Math.floor(at / 2);
      const story = { 0: 'up', ...(at < 4 ? { 31: 'lost', 36: 'lost', 43: at < 3 ? 'up' : 'over' } : {}) } as const;
      const event = story[second as keyof typeof story] as Parameters<SessionCounters['step']>[1] | undefined;
      if (second === 0) sessions.attend(meeting, 1);
      if (event === 'lost') sessions.hit(meeting);
      if (event !== undefined) states[at] = sessions.step(state, event, second * 1000);
    }
    return { load: loadOf('east', 10), rows: sessions.takeMeetings() };
  });
}

const scout = windowsOf('db', (second, statistics) => {
  const host = statistics.tagged({ host: 'db' });
  host.trend('process_count', { process: 'redis' }).record(second >= 30 && second < 40 ? 0 : 1);
  host.trend('process_count', { process: 'cron' }).record(1);
  if (second >= 32 && second < 40) host.counter('host_log_lines', { log: 'api' }).add(20);
  host.trend('host_cpu').record(second >= 35 && second < 45 ? 0.9 : 0.2 + (second % 3) / 50);
  return { health: { ...CLEAN_HEALTH, loopDelayMsMax: 5000, tainted: ['event loop'] } };
});

describe('damage', () => {
  it.each([
    [50, 'pass'],
    [800, 'tainted'],
  ])('cannot hide in seconds in which the generator was briefly late: %d ms', (latencyMs, expected) => {
    const health = { ...CLEAN_HEALTH, loopDelayMsMax: 300, tainted: ['worker stalled'] };
    const windows = planted({ latencyMs }, 32, 34).map(({ node, window }, second) => ({
      node,
      window: [5, 10, 32, 33, 60].includes(second) ? { ...window, health } : window,
    }));
    const facts = { injections, thresholds: [thresholdOf('fault_damage', 'max<1s')] };
    expect(summaryOf(windows, facts).verdict.verdict).toBe(expected);
  });

  it.each(Object.entries(UNAFFECTED_PROFILES))('is not detected in noise: %s', (_name, at) => {
    expect(impactOf(summaryOf(traffic('east', 1, at), { injections }))).toMatchObject({
      outcome: 'unfelt',
      recoveryMs: 0,
      damages: [],
    });
  });

  it.each([
    ['latency', { latencyMs: 400 }],
    ['errors', { errorRate: 0.2 }],
    ['throughput', { perS: 0 }],
    ['media', { mos: 3 }],
  ])('in %s is detected with its timing and the affected groups', (kind, effect) => {
    const affected = { felt: ['east'], spared: ['west'] };
    const times = { firstEffectMs: 2000, damageMs: 14_000, recoveryMs: 6000 };
    const impact = impactOf(summaryOf([...planted(effect), ...unaffected], { injections }));
    expect(impact).toMatchObject({ outcome: 'recovered', ...times, damages: [{ kind }], groups: affected, regions: affected });
  });

  it.each([{ errorRate: 1 }, { perS: 0 }])('is detected in sparse traffic: %o', (effect) => {
    const { recoveryMs } = impactOf(summaryOf(planted(effect, 30, 50, { perS: 1 }), { injections }));
    expect(Math.abs(recoveryMs! - 10_000)).toBeLessThanOrEqual(3000);
  });

  it.each([
    [1, 'unfelt'],
    [2, 'recovered'],
  ])('of %d s without a response, at a usual 15 per second, is %s', (seconds, outcome) => {
    expect(impactOf(summaryOf(planted({ perS: 0 }, 32, 32 + seconds, { perS: 15 }), { injections })).outcome).toBe(outcome);
  });

  it.each([0, 0.1])('is detected from a single cut request, with a baseline error rate of %d', (errorRate) => {
    const cut = { ...CONNECTION_CUT, group: 'east', count: 1 };
    const east = traffic('east', 1, () => ({ errorRate })).map(({ node, window }, second) => ({
      node,
      window: second === 30 ? { ...window, errors: [...window.errors, cut] } : window,
    }));
    const affected = { felt: ['east'], spared: ['west'] };
    const impact = impactOf(summaryOf([...east, ...unaffected], { injections: [injectionOf('cut', 30, 30)] }));
    expect(impact).toMatchObject({ outcome: 'recovered', damages: [{ figure: 'cuts/s' }], groups: affected, regions: affected });
  });

  it('is detected in a timeline whose step has doubled', () => {
    expect(impactOf(summaryOf(planted({ errorRate: 0.5 }), { injections }, 40)).recoveryMs).toBe(6000);
  });

  it('is attributed to an instantaneous fault even if another starts just after it', () => {
    const summary = summaryOf(planted({ errorRate: 0.5 }, 30, 35), {
      injections: [injectionOf('cut', 30, 30), injectionOf('store', 30.25, 33)],
    });
    expect(impactOf(summary)).toMatchObject({ outcome: 'recovered', recoveryMs: 5000, overlaps: ['store'] });
  });

  it('long after a fault is not attributed to it', () => {
    expect(impactOf(summaryOf(planted({ latencyMs: 400 }, 55, 60), { injections })).outcome).toBe('unfelt');
  });

  it('is attributed to both overlapping faults, to none before or after, and is excluded from later baselines', () => {
    const east = traffic('east', 1, (second) => ((second >= 20 && second < 46) || (second >= 56 && second < 60) ? { latencyMs: 400 } : {}));
    const { faults } = summaryOf(east, {
      injections: [injectionOf('a', 10, 14), injectionOf('b', 20, 30), injectionOf('c', 35, 40), injectionOf('d', 56, 59)],
    });
    expect(faults!.plays.map(({ impact }) => [impact!.recoveryMs, ...impact!.overlaps])).toEqual([[0], [16_000, 'c'], [6000, 'b'], [1000]]);
  });

  it.each([
    ['the damage persists', planted({ errorRate: 0.5 }, 32, SECONDS)],
    ['no responses arrive', planted({ perS: 0 }, 32, SECONDS)],
    ['no endpoints remain', traffic('east', 1, (second) => (second < 32 ? {} : second < 35 ? { errorRate: 1 } : { active: 0 }))],
  ])('fails every recovery threshold when %s', (_name, windows) => {
    const summary = summaryOf(windows, { injections, thresholds });
    expect(summary.thresholds).toMatchObject([{ state: 'fail', observed: null, why: 'never recovered' }]);
    expect(summary.verdict.exitCode).toBe(99);
  });

  it('is unknown when no load followed the healing', () => {
    const summary = summaryOf(planted({ mos: 2 }), { injections: [injectionOf('store', 30, SECONDS + 1)] });
    expect(impactOf(summary)).toMatchObject({ outcome: 'unknown', recoveryMs: null, groups: { felt: ['east'] } });
  });

  it.each([
    [1, 'unknown', 'ended too soon'],
    [5, 'not-recovered', 'had not fully recovered'],
  ])('with %d s of load after the healing, is %s and fails its threshold', (leftS, outcome, note) => {
    const facts = { injections: [injectionOf('store', 30, SECONDS - leftS)], thresholds };
    const summary = summaryOf([...planted({ errorRate: 0.5 }, 32, SECONDS - 1), ...unaffected], facts);
    expect(impactOf(summary)).toMatchObject({ outcome, recoveryMs: null, groups: { felt: ['east'], spared: ['west'] } });
    expect([summary.thresholds[0]!.state, summary.verdict.exitCode]).toEqual([outcome === 'unknown' ? 'no-samples' : 'fail', 99]);
    expect(summary.verdict.reasons.find(({ code }) => code === 'fault-not-recovered')?.message).toContain(note);
  });

  it('is unknown without prior load, and then has no samples for thresholds', () => {
    const summary = summaryOf(unaffected, { injections: [injectionOf('store', 1, 9)], thresholds });
    expect([impactOf(summary).outcome, summary.thresholds[0]!.state]).toEqual(['unknown', 'no-samples']);
  });
});

describe('a run with callers and a scout', () => {
  const windows = [...callers(), ...unaffected, ...scout];
  const limits = { fault_dropped_calls: 'rate<0.5', fault_reconnect: 'max<20s', 'host_cpu{host:db}': 'max<95%' };
  const facts = { injections, thresholds: [...thresholds, ...Object.entries(limits).map((limit) => thresholdOf(...limit))] };
  const summary = summaryOf(windows, facts);

  it('counts dropped, rejected and reconnected sessions, and their meetings', () => {
    expect(impactOf(summary)).toMatchObject({
      sessions: { up: 10, dropped: 4, attempts: 7, failedStarts: 4, reconnected: 3 },
      meetings: { felt: ['1023', '1024'], spared: ['1025', '1026', '1027'] },
    });
    expect(summary.thresholds.map(({ observed }) => observed)).toEqual([3000, 0.4, 12_000, 0.9]);
  });

  it('reports the order in which services were affected', () => {
    const steps = impactOf(summary).cascade.map(({ afterMs, service, figure }) => `${afterMs} ${figure} ${service}`.trim());
    expect(steps).toEqual(['0 process_count redis', '2000 host_log_lines/s api', '5000 host_cpu']);
  });

  it('is independent of window order, and matches the API schema', () => {
    expect(summaryOf(windows.toReversed(), facts)).toEqual(summary);
    expect(summarySchema.parse(summary)).toEqual(summary);
  });

  it("does not count the scout's health against the generator", () => {
    const { hosts, nodes: _, ...rest } = summaryOf([...unaffected, ...scout.filter((_, at) => at % 7 !== 0)], {});
    expect(summaryOf(unaffected, {})).toMatchObject(rest);
    expect(hosts).toMatchObject([{ host: 'db', seconds: 60 }]);
  });

  it('shows drops without a fault only as an incident', () => {
    const { incidents, findings: _, ...others } = summaryOf(callers(), {});
    expect(incidents).toMatchObject([{ faults: [] }]);
    expect(JSON.stringify(others)).not.toMatch(/(?<!lost_)session|"faults"|"hosts"/);
  });

  it('names the fault during which an outage began', () => {
    const names = [10_000, 31_000, 60_000].map((fromMs) => attributeOutage({ fromMs, toMs: null, failures: 9 }, summary.faults!).fault);
    expect(names).toEqual([undefined, 'store', undefined]);
  });

  it('is rendered', async () => {
    const text = renderSummary(summary, { color: false, columns: 100 }).join('\n');
    await expect(`${text}\n\n${markdownText(summary)}`).toMatchFileSnapshot('../../../../golden/summary-impact.txt');
  });

  it('is rebuilt from its run folder, even without a verdict', async () => {
    const path = mkdtempSync(join(tmpdir(), 'quilt-impact-'));
    onTestFinished(() => rmSync(path, { recursive: true }));
    const folder = openRunFolder(path);
    for (const { node, window } of windows) folder.appendWindows(node, [{ number: window.number, payload: encodeWindow(window) }]);
    folder.writeJson('injections', injections);
    folder.close();
    const { regions: _, ...impact } = impactOf(summary);
    expect(await rebuildReport(path)).toMatchObject({ value: { summary: { faults: { plays: [{ impact }] }, hosts: summary.hosts } } });
    folder.writeJson('facts', { factsVersion: 1, facts: factsOf(facts), claimsLost: [] });
    expect(await rebuildReport(path)).toMatchObject({ value: { summary: { faults: summary.faults } } });
  });
});

describe('the verdict', () => {
  const store = (changes: Partial<Injection>, host = {}): Injection => injectionOf('store', 30, 40, changes, host);
  const settled = (isSteady: boolean) => ({ settled: { isSteady, atSwarmMs: 0, why: 'errors' } });
  const rejected = { state: 'refused', appliedSwarmMs: null, why: 'not allowed' };

  it.each([
    ['not-steady', 99, store({ hosts: [], skipped: { cause: 'unsteady', why: 'errors' } })],
    ['steady-not-back', 99, store(settled(false))],
    ['steady-not-back', 99, store({ round: 1, ...settled(false) })],
    ['fault-not-applied', 99, store({ hosts: [], skipped: { cause: 'nobody', why: 'no scout' } })],
    ['fault-not-applied', 99, store({ hosts: [], dueSwarmMs: null })],
    ['fault-not-applied', 99, store({}, rejected)],
    ['fault-refused', 0, store({ isByHand: true }, rejected)],
    ['fault-unconfirmed', 114, store({}, { state: 'unconfirmed', healedSwarmMs: null })],
    ['fault-unconfirmed', 114, store({ isByHand: true }, { state: 'unconfirmed', appliedSwarmMs: null, healedSwarmMs: null })],
    ['fault-uncounted', 99, store({}, { isCountLost: true })],
    ['fault-uncounted', 99, store({ forMs: 0 }, { state: 'unconfirmed', healedSwarmMs: null, isCountLost: true })],
    ['fault-uncounted', 99, store({}, { name: 'east', state: 'unconfirmed', healedSwarmMs: null, isCountLost: true })],
  ])('%s exits with %i', (code, exitCode, injection) => {
    const summary = summaryOf([], { injections: [injection] });
    expect([codesOf(summary)[0], summary.verdict.exitCode]).toEqual([code, exitCode]);
  });

  it('passes a search that finds a limit', () => {
    const rounds = [injectionOf('s', 10, 15, { round: 1, ...settled(true) }), injectionOf('s', 30, 40, { round: 2, ...settled(false) })];
    const message = 's: the service recovered from 5 s on 1 host, but not from 10 s on 1 host';
    expect(summaryOf(unaffected, { injections: rounds }).verdict).toMatchObject({ exitCode: 0, reasons: [{ message }] });
  });

  it('ranks a stuck fault first, and prints its commands in full', () => {
    const command = `nft delete table inet quilt_${'3f'.repeat(40)}`;
    const stuck = store({}, { state: 'stuck', healedSwarmMs: null, why: 'busy', commands: [command] });
    const summary = summaryOf(unaffected, { injections: [stuck], faultsNotReverted: 1, end: 'internal-fault' });
    expect([summary.verdict.exitCode, ...codesOf(summary)]).toEqual([114, 'fault-stuck', 'internal-fault']);
    const [, first, second] = renderSummary(summary, { color: true, columns: 64 });
    expect(first).toContain('\u001b[31mSTILL BROKEN: store on db');
    for (const text of [second, markdownText(summary), junitText(summary)]) expect(text).toContain(command);
  });

  it.each(['completed', 'stopped', 'internal-fault', 'coordinator-lost'] as const)('ranks unconfirmed healing above the end %s', (end) => {
    const command = 'env QUILT_JOURNAL=/srv/journal quilt-swarm heal --here';
    const silent = store({}, { state: 'unconfirmed', healedSwarmMs: null, isCountLost: true, commands: [command] });
    const summary = summaryOf(unaffected, { injections: [silent], end });
    expect([summary.verdict.exitCode, codesOf(summary)[0]]).toEqual([114, 'fault-unconfirmed']);
    const text = renderSummary(summary, { color: false, columns: 120 }).join('\n');
    expect(text).toContain('MAY STILL BE BROKEN: store on db');
    expect(text).toMatch(/store +00:30 +unknown/);
    for (const each of [text, markdownText(summary), junitText(summary)]) expect(each).toContain(command);
  });

  it('passes if a load node is lost with its count, and another proves the fault', () => {
    const [host] = store({}).hosts;
    const counted = { ...host!, name: 'west', hits: { unit: 'endpoints', count: 3 } } as const;
    const lost = { ...host!, name: 'east', state: 'unconfirmed', healedSwarmMs: null, isCountLost: true } as const;
    expect(summaryOf(unaffected, { injections: [store({ hosts: [counted, lost] })] }).verdict.exitCode).toBe(0);
  });

  it('excuses only the unstarted arrivals that were due on the node that a fault killed', () => {
    const injections = [injectionOf('gone', 10, 10, { type: 'lose-node' }, { node: 'east', name: 'east' })];
    const codesWith = (sessionsLostOnPurpose: number): string[] => {
      const groups = [{ group: 'east', type: 'http', sessionsDue: 100, sessionsLostOnPurpose, activePeakPlanned: 40 }];
      return codesOf(summaryOf(planted({}, 10, 22), { nodes: [nodeOf('east', 'lost')], groups, injections }));
    };
    // The sample's windows report no starts.
    expect(codesWith(100)).not.toContain('load-short');
    expect(codesWith(90)).toContain('load-short');
  });

  it('does not count a node that a fault killed against the generator, unless its load is never taken over', () => {
    const facts = {
      nodes: [nodeOf('east', 'lost')],
      groups: [{ group: 'east', type: 'http', sessionsDue: 0, activePeakPlanned: 40 }],
      plannedCurve: { stepMs: 1000, total: [], groups: [{ name: 'east', active: new Array(SECONDS).fill(40) }] },
    };
    const nodeLoss = [injectionOf('gone', 10, 10, { type: 'lose-node' }, { node: 'east', name: 'east' })];
    const withGap = planted({ endpoints: 0 }, 10, 22);
    expect(summaryOf(withGap, facts).verdict.verdict).toBe('tainted');
    expect(codesOf(summaryOf(withGap, { ...facts, injections: nodeLoss }))).toEqual(['lost-on-purpose', 'no-thresholds']);
    expect(summaryOf(planted({ endpoints: 0 }, 10, SECONDS), { ...facts, injections: nodeLoss }).verdict.verdict).toBe('tainted');
  });
});
