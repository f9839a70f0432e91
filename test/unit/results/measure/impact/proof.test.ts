// Tests that a fault cannot pass without proof: its hits, users who hang, and damage that comes late or lasts to the end.

import { describe, expect, it } from 'vitest';
import type { FaultHits, Injection, Relapse } from '../../../../../node/core/fault-injection.ts';
import { markdownText } from '../../../../../node/results/present/outputs/markdown.ts';
import { injectionDetails } from '../../../../../node/results/present/view/fault-texts.ts';
import { summarySchema } from '../../../../../node/results/schemas/summary.ts';
import type { Summary } from '../../../../../node/results/schemas/summary-types.ts';
import type { Statistics } from '../../../../../node/stats/stats.ts';
import {
  injectionOf,
  loadOf,
  nodeOf,
  SECONDS,
  summaryOf,
  T0_MS,
  thresholdOf,
  traffic,
  windowsOf,
} from '../../../../support/faults/fault-run.ts';

const playOf = ({ faults }: Summary) => faults!.plays[0]!;
const healthy = traffic('east', 1);
const packets = (count: number | null): FaultHits => ({ unit: 'packets', count });

function onHosts(hits: readonly (FaultHits | undefined)[], overrides: Partial<Injection> = {}): Injection {
  const injection = injectionOf('store', 30, 40, overrides);
  const hostOf = (name: string) => ({ ...injection.hosts[0]!, name, labels: { host: name } });
  return { ...injection, hosts: hits.map((each, index) => ({ ...hostOf(`db${index}`), ...(each === undefined ? {} : { hits: each }) })) };
}

describe('the hits of a fault', () => {
  it.each([
    ['are added over its hosts, of which some may be idle', [packets(0), packets(1200), packets(34)], 1234, '1,234 packets'],
    ['cannot be counted for a command', [{ unit: null, count: null }], null, 'not counted'],
    ['are unknown if the only host that may have any did not report', [packets(0), undefined], null, 'not counted'],
  ])('%s', (_, hits, count, text) => {
    const summary = summaryOf(healthy, { injections: [onHosts(hits)] });
    expect([playOf(summary).hits?.count, playOf(summary).impact?.outcome, summary.verdict.exitCode]).toEqual([count, 'unfelt', 0]);
    expect(markdownText(summary)).toContain(`| 10 s | ${text} |`);
    expect(summarySchema.parse(summary)).toEqual(summary);
  });

  it.each([
    ['no-hits', [packets(0), packets(0)], 'it hit 0 packets: check its ports'],
    ['removed', [packets(9), { ...packets(5), isRemoved: true }], 'on db1'],
  ])('make it not applied: %s', (cause, hits, message) => {
    const summary = summaryOf(healthy, { injections: [onHosts(hits)], thresholds: [thresholdOf('fault_damage', 'max<2s')] });
    expect(playOf(summary)).toMatchObject({ miss: { cause }, impact: null });
    expect(summary.verdict.exitCode).toBe(99);
    expect(summary.verdict.reasons[0]).toMatchObject({ code: 'fault-not-applied', message: expect.stringContaining(message) });
    expect(summary.thresholds[0]?.state).toBe('no-samples');
    expect(summarySchema.parse(summary)).toEqual(summary);
  });

  it('do not make a removed fault last longer than planned because its healing was slow', () => {
    const injection = onHosts([{ ...packets(5), isRemoved: true }]);
    const hosts = [{ ...injection.hosts[0]!, healedSwarmMs: T0_MS + 44_000, why: 'no lease' }];
    expect(playOf(summaryOf(healthy, { injections: [{ ...injection, hosts }] })).miss?.why).toBe('it was interrupted on db0: no lease');
  });

  it('name the processes, and a SIGKILL that the fault did not ask for', () => {
    const injection = onHosts([{ unit: 'processes', count: 1 }]);
    const killed = 'redis-server, process 41 did not shut down in time after SIGTERM and got SIGKILL';
    const hosts = [{ ...injection.hosts[0]!, touched: ['store (redis-server, process 41)'], killed }];
    const summary = summaryOf(healthy, { injections: [{ ...injection, hosts }] });
    expect(summary.verdict.reasons[0]).toMatchObject({ code: 'fault-forced-kill', message: expect.stringContaining(killed) });
    expect(injectionDetails(playOf(summary))).toContainEqual(['hit', ['db0: 1 process, store (redis-server, process 41)']]);
    expect(summarySchema.parse(summary).faults?.plays[0]?.hosts[0]?.killed).toBe(killed);
  });

  it.each([
    [33, ['scheduled fault ended early: store on db0 after 3 s of 10 s (the operator requested healing)']],
    [40, []],
  ])('do not hide that it was healed at %i s', (healedS, messages) => {
    const injection = onHosts([packets(9)]);
    const hosts = [{ ...injection.hosts[0]!, healedSwarmMs: T0_MS + healedS * 1000, why: 'the operator requested healing' }];
    const { verdict } = summaryOf(healthy, { injections: [{ ...injection, hosts }] });
    expect(verdict.reasons.filter(({ code }) => code === 'fault-ended-early').map(({ message }) => message)).toEqual(messages);
  });

  it('do not hide the connections that each proxy could not forward', () => {
    const scout = windowsOf('db', (second, statistics) => {
      for (const proxy of second === 20 ? ['api', 'cache'] : []) {
        const tagged = statistics.tagged({ host: 'db0', proxy });
        tagged.counter('host_proxy_accepted').add(10);
        tagged.counter('host_proxy_unreachable').add(proxy === 'cache' ? 4 : 0);
      }
      return {};
    });
    const { verdict, hosts } = summaryOf([...healthy, ...scout], { injections: [onHosts([{ unit: 'connections', count: 6 }])] });
    expect(verdict.reasons[0]?.message).toMatch(/^the proxy cache could not reach its upstream for 4 of 10 connections;/);
    const accepted = hosts?.[0]?.figures.filter(({ metric }) => metric === 'host_proxy_accepted');
    expect(accepted?.map(({ service }) => service)).toEqual(['api', 'cache']);
  });

  it('do not hide that a scout left before the end', () => {
    const { verdict } = summaryOf(healthy, { injections: [onHosts([packets(1)])], nodes: [nodeOf('east'), nodeOf('db', 'left')] });
    const message = 'scouts left before the end, so the metrics of their hosts are incomplete: db';
    expect([verdict.exitCode, verdict.reasons[0]]).toMatchObject([0, { code: 'scouts-lost', message }]);
  });

  it('do not fail the run for a manual fault', () => {
    const { verdict } = summaryOf(healthy, { injections: [onHosts([packets(0)], { isByHand: true })] });
    expect([verdict.exitCode, verdict.reasons[0]?.code]).toEqual([0, 'fault-missed']);
  });

  it('begin the cascade, in which a stopped process is a figure', () => {
    const scout = windowsOf('db', (second, statistics) => {
      const host = statistics.tagged({ host: 'db0' });
      host.trend('process_stopped', { process: 'redis' }).record(second >= 31 && second < 40 ? 1 : 0);
      if (second >= 30 && second < 40) host.counter('host_log_lines', { log: 'api' }).add(20);
      return {};
    });
    const injections = [onHosts([{ unit: 'processes', count: 1, process: 'redis' }])];
    const { cascade } = playOf(summaryOf([...healthy, ...scout], { injections })).impact!;
    expect(cascade.map(({ host, service, figure }) => `${host} ${service} ${figure}`)).toEqual([
      'db0 redis fault',
      'db0 api host_log_lines/s',
      'db0 redis process_stopped',
    ]);
  });
});

describe('the delivery account', () => {
  const injections = [injectionOf('store', 30, 50)];
  function account(statistics: Statistics, stream: string, undelivered: number): void {
    const rate = statistics.rate('ep_delivered', { group: 'east', stream });
    rate.add(true, (20 - undelivered) * 1000);
    rate.add(false, undelivered * 1000);
  }
  /** Twenty users with ten requests a second each, of whom `hanging` wait from 30 s to `untilS`. */
  const users = (hanging: number, untilS: number, hasAccount = true) =>
    windowsOf('east', (second, statistics) => {
      const durations = statistics.trend('http_req_duration', { group: 'east' });
      const waiting = second >= 30 && second < untilS ? hanging : 0;
      for (let request = 0; request < 10 * (20 - waiting); request++) durations.record(5);
      if (second === untilS) for (let user = 0; user < hanging; user++) durations.record((untilS - 30) * 1000);
      if (hasAccount) account(statistics, 'response', second >= 35 ? waiting : 0);
      return { load: loadOf('east', 20) };
    });

  it.each([4, 1])('shows %i of 20 users who hang as damage from when their requests were due', (hanging) => {
    const impact = playOf(summaryOf(users(hanging, 50), { injections })).impact!;
    expect(impact).toMatchObject({ firstEffectMs: 0, damageMs: 21_000, groups: { felt: ['east'] }, regions: { felt: ['east'] } });
    expect(impact.damages).toMatchObject([
      { figure: 'longest wait', worst: 20_000 },
      { figure: 'response undelivered', kind: 'delivery', worst: expect.closeTo(hanging / 20) },
    ]);
  });

  it('shows a wait that ends before the request is overdue', () => {
    expect(playOf(summaryOf(users(1, 34), { injections })).impact).toMatchObject({ firstEffectMs: 0, damageMs: 5000 });
  });

  it('adds no signal to a stored run without it', () => {
    expect(playOf(summaryOf(users(4, 50, false), { injections })).impact?.outcome).toBe('unfelt');
  });

  it('does not count the think time after a failure as recovery time', () => {
    const windows = windowsOf('east', (second, statistics) => {
      statistics.trend('http_req_duration', { group: 'east' }).record(5);
      if (second >= 30 && second < 50) statistics.error('target', 'east', 'reset', 'reset');
      account(statistics, 'response', second >= 30 && second < 65 ? 10 : 0);
      return { load: loadOf('east', 20) };
    });
    expect(playOf(summaryOf(windows, { injections })).impact).toMatchObject({ outcome: 'recovered', recoveryMs: 0 });
  });

  it.each([
    [0, { outcome: 'unfelt' }],
    [1, { outcome: 'recovered', recoveryMs: 5000, damages: [{ figure: 'audio-in undelivered' }] }],
  ])('is the only signal that a type needs, with %i streams lost', (lost, expected) => {
    const windows = windowsOf('east', (second, statistics) => {
      account(statistics, 'video-in', 0);
      account(statistics, 'audio-in', second >= 30 && second < 55 ? lost : 0);
      return { load: loadOf('east', 20) };
    });
    expect(playOf(summaryOf(windows, { injections })).impact).toMatchObject(expected);
  });
});

describe('damage that begins after the steady state has first returned', () => {
  const relapseAt = (atS: number, ended: Relapse['ended'] = null): Relapse => ({ atSwarmMs: T0_MS + atS * 1000, why: 'errors', ended });
  const kill = (relapse: Relapse, overrides: Partial<Injection> = {}): Injection =>
    injectionOf('crash', 10, 10, { settled: { isSteady: true, atSwarmMs: T0_MS + 10_000, why: '' }, relapses: [relapse], ...overrides });
  const failing = (fromS: number, toS = SECONDS) =>
    traffic('east', 1, (second) => (second >= fromS && second < toS ? { errorRate: 0.5 } : {}));
  const ended = (isInTime: boolean) => ({ atSwarmMs: T0_MS + 45_000, isInTime });

  it.each([
    ['fails the run if it lasts', failing(35), relapseAt(36), 99, { isSteady: false }],
    ['fails the run if it ends too late', failing(35, 45), relapseAt(36, ended(false)), 99, { isSteady: false }],
    ['moves the return of the steady state', failing(35, 45), relapseAt(36, ended(true)), 0, { isSteady: true, atMs: 45_000 }],
    ['counts soon after the fault even if only the steady state shows it', healthy, relapseAt(19), 99, { isSteady: false }],
    ['does not count long after the fault', failing(55), relapseAt(56), 0, { isSteady: true, atMs: 10_000 }],
    ['is not a ramp-down', traffic('east', 1, (second) => (second > 16 ? { endpoints: 10 } : {})), relapseAt(19), 0, { isSteady: true }],
  ])('%s', (_, windows, relapse, exitCode, settled) => {
    const summary = summaryOf(windows, { injections: [kill(relapse)] });
    expect(playOf(summary).settled).toMatchObject(settled);
    expect(summary.verdict.reasons.some(({ code }) => code === 'steady-not-back')).toBe(exitCode === 99);
    expect(summary.verdict.exitCode).toBe(exitCode);
  });

  it('is the limit of a search', () => {
    const { faults } = summaryOf(failing(18), { injections: [kill(relapseAt(19), { round: 1 })] });
    expect(faults?.searches).toMatchObject([{ survived: null, broke: { round: 1 } }]);
  });

  it('has its errors counted to the end of the load and beyond', () => {
    const windows = failing(18);
    const errors = windows.flatMap(({ window }) => window.errors).reduce((sum, { count }) => sum + count, 0);
    const summary = summaryOf(windows, { injections: [kill(relapseAt(19))], endSwarmMs: T0_MS + 68_500 });
    expect(playOf(summary).impact?.errors).toBe(errors);
  });
});
