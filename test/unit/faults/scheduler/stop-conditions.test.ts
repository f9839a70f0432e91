// Tests when stop conditions are breached, on generated windows and a virtual clock, and how a breach is reported.

import { describe, expect, it } from 'vitest';
import { mergeWindows } from '../../../../node/core/delivery/merge-windows.ts';
import { completeGroups } from '../../../../node/core/delivery/window-groups.ts';
import type { StopBreach } from '../../../../node/core/fault-injection.ts';
import { createStopMonitor, type MonitoredRun } from '../../../../node/faults/scheduler/stop-conditions.ts';
import { httpMetrics } from '../../../../node/protocols/http/metrics.ts';
import { junitText } from '../../../../node/results/present/outputs/junit.ts';
import { impactTable } from '../../../../node/results/present/view/faults.ts';
import { storyOf } from '../../../../node/results/present/view/story.ts';
import { BUILTIN_METRICS } from '../../../../node/stats/metrics/builtin-metrics.ts';
import { HOST_METRICS } from '../../../../node/stats/metrics/host-metrics.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import type { Window } from '../../../../node/stats/stats-types.ts';
import { injectionOf, loadOf, summaryOf, T0_MS, thresholdOf, traffic } from '../../../support/faults/fault-run.ts';
import { scriptedRun } from '../../../support/results/scripted-run.ts';
import { CLEAN_HEALTH } from '../../../support/results/windows.ts';
import { framed, MERGE_ALL } from '../../../support/swarm/swarm-windows.ts';

/** The group ramps up for 20 s, is idle from 40 s to 60 s, and then holds its peak. The group `other` is always idle. */
const segments = [
  { fromMs: 0, toMs: 20_000, fromLevel: 0, toLevel: 10 },
  { fromMs: 20_000, toMs: 40_000, fromLevel: 10, toLevel: 10 },
  { fromMs: 40_000, toMs: 60_000, fromLevel: 0, toLevel: 0 },
  { fromMs: 60_000, toMs: 7_200_000, fromLevel: 10, toLevel: 10 },
];
const run: MonitoredRun = {
  groups: [
    { name: 'web', type: 'http', tags: {}, load: { unit: 'endpoints', arrivals: 'even', segments } },
    { name: 'other', type: 'http', tags: {}, load: { unit: 'endpoints', arrivals: 'even', segments: [] } },
  ],
  types: [{ type: 'http', metrics: httpMetrics }],
  metrics: [...httpMetrics, ...BUILTIN_METRICS, ...HOST_METRICS],
  t0SwarmMs: () => T0_MS,
  scales: () => [],
};

type Target = 'serving' | 'thinking' | 'failing' | 'hanging' | 'slow';

function frameOf(second: number): Window {
  return { number: second + 1, startMs: T0_MS + second * 1000, durationMs: 1000, health: CLEAN_HEALTH, series: [], errors: [], load: [] };
}

/** Each user sends one request per second. The first users start after 8 s. */
function loadWindow(second: number, target: Target): Window {
  const users = second < 8 || (second >= 40 && second < 60) ? 0 : Math.min(10, Math.floor(second / 2));
  const requests = target === 'thinking' || target === 'hanging' ? 0 : target === 'slow' ? 1 : users;
  const statistics = createStatistics();
  const recorder = statistics.tagged({ group: 'web' });
  recorder.counter('http_reqs').add(requests);
  recorder.rate('http_req_failed').add(target === 'failing', requests);
  recorder.rate('ep_delivered', { stream: 'response' }).add(target !== 'failing' && target !== 'hanging', users * 1000);
  if (target === 'failing') statistics.error('target', 'web', 'reset', 'reset');
  return { ...frameOf(second), ...statistics.snapshot(), load: loadOf('web', users) };
}

type Arrivals = (second: number) => readonly { readonly node: string; readonly window: Window }[];

const from =
  (fromS: number, target: Target): Arrivals =>
  (second) => [{ node: 'n0', window: loadWindow(second, second >= fromS ? target : 'serving') }];

/** Returns the breach and the second in which it was found. `arrivals` gives the windows that arrive at the end of a second. */
function watch(condition: string, arrivals: Arrivals, seconds = 100, windowMs = 5000): (StopBreach & { foundS: number }) | null {
  const [selector = '', expression = ''] = condition.split(' ');
  const monitor = createStopMonitor({ thresholds: [thresholdOf(selector, expression)], windowMs }, run);
  for (let foundS = 1; foundS <= seconds; foundS++) {
    const nowMs = T0_MS + foundS * 1000;
    for (const { node, window } of arrivals(foundS - 1)) monitor.add(node, window, nowMs);
    const breach = monitor.check(nowMs);
    if (breach !== null) return { ...breach, foundS };
  }
  return null;
}

describe('a stop condition', () => {
  it.each([80, 1800])('is breached two seconds into an outage after %i s of calm', (calmS) => {
    const breach = watch('http_req_failed rate<0.25', from(calmS, 'failing'), calmS + 10);
    expect(breach).toMatchObject({ observed: 0.4, atMs: (calmS + 2) * 1000, foundS: calmS + 2 });
  });

  it.each(['http_req_failed rate<0.25', 'http_req_duration p(95)<500', 'http_reqs rate>8', 'ep_active min>8', 'ep_delivered rate>0.9'])(
    '%s is not breached by a ramp-up or an idle stage',
    (condition) => expect(watch(condition, from(0, 'serving'))).toBeNull(),
  );

  it.each([
    [140, 116],
    [10, 99],
  ])('on a latency that is uncertain by %i ms stops the run with exit %i', (uncertaintyMs, exitCode) => {
    const breach = watch('http_req_duration p(95)<100', (second) => {
      const statistics = createStatistics();
      const recorder = statistics.tagged({ group: 'web' });
      recorder.trend('http_req_duration').record(150);
      recorder.trend('ep_latency_uncertainty').record(uncertaintyMs);
      return [{ node: 'n0', window: { ...loadWindow(second, 'serving'), ...statistics.snapshot() } }];
    });
    const { summary } = scriptedRun(() => {}, { end: 'aborted-by-threshold', stopCondition: breach! });
    expect(summary.verdict.exitCode).toBe(exitCode);
  });

  it('is not breached while all users think', () => {
    expect(watch('http_req_failed rate<0.25', from(70, 'thinking'))).toBeNull();
  });

  it.each(['http_req_failed rate<0.25', 'errors count<10'])('%s is breached when all requests hang', (condition) => {
    const why = 'most endpoints of the group web were not being served';
    expect(watch(condition, from(70, 'hanging'))).toMatchObject({ observed: null, why });
  });

  it('is not breached by the outage of another group, or by errors of another kind', () => {
    expect(watch('http_req_failed{group:other} rate<0.25', from(70, 'hanging'))).toBeNull();
    expect(watch('errors{cause:status-5xx} count<1', from(70, 'failing'))).toBeNull();
  });

  it('with a lower limit is breached at full load, and during a ramp-up only by an outage', () => {
    expect(watch('http_reqs rate>8', from(70, 'slow'))).toMatchObject({ observed: 6.4, foundS: 72 });
    expect(watch('http_reqs rate>8', from(12, 'hanging'))).toMatchObject({ foundS: 13 });
  });

  it('is breached if no load node reports', () => {
    const breach = watch('http_req_failed rate<0.25', (second) => (second < 70 ? from(0, 'serving')(second) : []));
    expect(breach).toMatchObject({ why: 'no load node reported measurements', atMs: 75_000 });
  });

  it('on a host metric is breached by its value, and by a scout that falls silent', () => {
    const withScout: Arrivals = (second) => {
      const series = [{ metric: 'host_oom_kills', tags: { role: 'db' }, data: { kind: 'counter', sum: second === 30 ? 1 : 0 } } as const];
      return [...from(0, 'serving')(second), ...(second < 70 ? [{ node: 'db', window: { ...frameOf(second), series } }] : [])];
    };
    expect(watch('host_oom_kills{role:db} count<1', withScout)).toMatchObject({ observed: 1, foundS: 31 });
    expect(watch('host_oom_kills{role:db} count<2', withScout)).toMatchObject({ why: 'no scout reported this metric', atMs: 75_000 });
  });

  it('on a host metric is breached by one selected scout that falls silent while others report', () => {
    const hostWindow = (second: number, node: string, host: string, role: string): ReturnType<Arrivals>[number] => {
      const series = [{ metric: 'host_oom_kills', tags: { host, role }, data: { kind: 'counter', sum: 0 } } as const];
      return { node, window: { ...frameOf(second), series } };
    };
    const withScouts =
      (successor: string | null): Arrivals =>
      (second) => [
        ...from(0, 'serving')(second),
        hostWindow(second, 'a', 'db1', 'db'),
        hostWindow(second, 'c', 'web1', 'web'),
        ...(second < 70 ? [hostWindow(second, 'b', 'db2', 'db')] : successor === null ? [] : [hostWindow(second, successor, 'db2', 'db')]),
      ];
    const why = 'the scout on db2 had stopped reporting';
    expect(watch('host_oom_kills{role:db} count<1', withScouts(null))).toMatchObject({ observed: null, why, atMs: 75_000 });
    expect(watch('host_oom_kills{role:web} count<1', withScouts(null))).toBeNull();
    expect(watch('host_oom_kills{role:db} count<1', withScouts('restarted'))).toBeNull();
  });

  it('on the minimum of active endpoints holds in the shortest window', () => {
    expect(watch('ep_active min>8', from(0, 'serving'), 100, 2000)).toBeNull();
    expect(watch('ep_active min>10', from(0, 'serving'), 100, 2000)).toMatchObject({ observed: 10 });
  });

  it('waits for the merged windows of 60 nodes, which arrive two seconds late', () => {
    const arrivals: Arrivals = (second) => {
      const own = { node: 'coordinator', window: loadWindow(second, 'serving') };
      if (second < 2) return [own];
      const window = loadWindow(second - 2, second - 2 >= 30 ? 'slow' : 'serving');
      const merged = mergeWindows(
        Array.from({ length: 59 }, (_, index) => framed(`n${index}`, window)),
        MERGE_ALL,
      );
      return [own, ...[...completeGroups(merged.flat())].flat()];
    };
    expect(watch('http_reqs rate>530', arrivals, 40)).toMatchObject({ observed: (4 * 600 + 10 + 59) / 5, atMs: 31_000, foundS: 33 });
  });
});

describe('a stop condition without samples, after some of ten users have finished early', () => {
  const remaining =
    ({ gaveUp = 0, thinking = 0, hanging = 0, hasErrors = false }): Arrivals =>
    (second) => {
      if (second < 70) return from(0, 'serving')(second);
      const statistics = createStatistics();
      const delivered = statistics.tagged({ group: 'web' }).rate('ep_delivered', { stream: 'response' });
      delivered.add(true, thinking * 1000);
      delivered.add(false, (gaveUp + hanging) * 1000);
      if (hasErrors) statistics.error('target', 'web', 'reset', 'reset');
      return [{ node: 'n0', window: { ...frameOf(second), ...statistics.snapshot(), load: loadOf('web', 10, thinking + hanging) } }];
    };

  it.each([{ gaveUp: 1 }, { gaveUp: 2, thinking: 1 }])('is not breached with %o', (users) => {
    expect(watch('http_req_failed rate<0.25', remaining(users))).toBeNull();
    expect(watch('errors count<10', remaining(users))).toBeNull();
  });

  it.each([{ gaveUp: 6 }, { hanging: 1 }, { gaveUp: 1, hasErrors: true }])('is breached with %o', (users) => {
    expect(watch('http_req_failed rate<0.25', remaining(users))).toMatchObject({ observed: null, atMs: 75_000 });
  });
});

describe('the summary of a stopped run', () => {
  const stopCondition = watch('http_req_failed rate<0.25', from(30, 'failing'))!;
  const windows = traffic('east', 1, (second) => ({ errorRate: second >= 30 ? 1 : 0 })).slice(0, 33);
  const injections = [injectionOf('outer', 25, 33), injectionOf('inner', 30, 33)];
  const summary = summaryOf(windows, { end: 'aborted-by-threshold', endSwarmMs: T0_MS + 33_000, stopCondition, injections });
  const text = 'the stop condition http_req_failed rate<0.25 stopped the run at 32 s: measured 40.0 % in the last 5 s';

  it('names the condition, the time and the value, and has the exit code of a failed threshold', () => {
    expect(summary.verdict.exitCode).toBe(99);
    expect(summary.run.stopCondition).toMatchObject({ selector: 'http_req_failed', observed: 0.4, atMs: 32_000 });
    expect(summary.verdict.reasons.map(({ code }) => code)).not.toContain('aborted-by-threshold');
    expect(storyOf(summary).result).toBe(text);
    expect(junitText(summary)).toMatch(/name="stop condition http_req_failed rate&lt;0.25".*\n.*<failure message=".*at 32 s: measured 40/);
  });

  it('does not claim to know the recovery, and says which faults share their figures', () => {
    const rows = impactTable(summary.faults!.plays).rows.map((cells) => cells.slice(-2).map((cell) => cell.text));
    expect(rows).toEqual([
      ['unknown', 'inner'],
      ['unknown', 'outer'],
    ]);
  });
});
