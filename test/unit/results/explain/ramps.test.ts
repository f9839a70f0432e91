// Tests the knee of a ramp and periodic pauses on a simulated pool, whose capacity is known.

import { describe, expect, it } from 'vitest';
import { callMetrics } from '../../../../node/protocols/calls/metrics.ts';
import { markdownText } from '../../../../node/results/present/outputs/markdown.ts';
import { summarySchema } from '../../../../node/results/schemas/summary.ts';
import { injectionOf, loadOf, SECONDS, summaryOf, windowsOf } from '../../../support/faults/fault-run.ts';
import { type QueueModel, queueRun } from '../../../support/results/queue-run.ts';
import { CLEAN_HEALTH } from '../../../support/results/windows.ts';

const rampTo = (peak: number) => (second: number) => (peak * second) / SECONDS;
/** It serves 160 requests per second, which 24 users send. */
const POOL: QueueModel = { load: rampTo(80), slots: 8, serviceMs: () => 50 };
const LARGE_POOL: QueueModel = { ...POOL, load: rampTo(30), slots: 100 };
const SEEDS = [1, 2, 3];

describe('a knee', () => {
  it('is the first finding, with its figures and the resource', () => {
    const summary = queueRun({ ...POOL, hasScout: true });
    expect(summarySchema.safeParse(summary).error).toBeUndefined();
    expect(summary.findings).toMatchObject([{ kind: 'knee', hosts: ['app1'], resources: ['host_exporter_value app pool_busy'] }]);
    expect(summary.findings?.[0]?.text).toMatch(
      /^Above about 2[45] users, throughput stayed at 1[56]\d\/s and p50 rose from 5\d\.\d ms to 3\d\d ms; the pool on app1 was full \(8 of 8, with \d+ waiting\)\.$/,
    );
  });

  it.each<[string, QueueModel, number]>([
    ['users', POOL, 24],
    ['users who think for a second', { load: rampTo(120), slots: 3, serviceMs: () => 50, thinkMs: () => 1000 }, 63],
    ['users who do not think', { ...POOL, load: rampTo(30), thinkMs: () => 0 }, 8],
    ['steps', { ...POOL, load: (second) => 10 + 10 * Math.floor(second / 12) }, 24],
    ['a ramp up and down', { ...POOL, load: (second) => 2 * Math.min(second, SECONDS - second) }, 24],
    ['a ramp and a long hold', { ...POOL, load: (second) => Math.min(60, 3 * second) }, 24],
    ['random arrivals', { load: rampTo(160), isOpen: true, slots: 4, serviceMs: () => 50 }, 80],
    ['arrivals that the target rejects', { load: rampTo(160), isOpen: true, slots: 4, serviceMs: () => 50, waitMsMax: 100 }, 80],
    [
      'windows at the edge of a second',
      { load: rampTo(65), isOpen: true, slots: 1, serviceMs: () => 25, isEarly: (second) => second % 7 === 3 || second % 9 === 0 },
      40,
    ],
    ['a collapse', { ...POOL, serviceMs: (second) => 50 + 4 * Math.max(0, second - 30) }, 24],
    ['a crash', { ...LARGE_POOL, isDown: (second) => second > 42 }, 18],
  ])('of %s is found within 15 %%', (_, model, knee) => {
    for (const seed of SEEDS) {
      const { ramps, findings } = queueRun(model, seed);
      expect(ramps).toMatchObject([{ outcome: 'knee', unit: model.isOpen ? 'arrivals' : 'users' }]);
      expect(Math.abs(ramps![0]!.load! / knee - 1)).toBeLessThan(0.15);
      expect(findings?.[0]?.kind).toBe('knee');
    }
  });

  it('is only an upper bound if the target was at its limit from the start', () => {
    const [finding] = queueRun({ ...POOL, load: (second) => 40 + second }).findings!;
    expect(finding?.text).toMatch(/^At 4\d users, the target was already at its limit: throughput stayed at 1[56]\d\/s/);
  });

  it.each([[[]], [['event-loop']]])('of calls is where lasting refusals begin, with the taints %j', (tainted) => {
    const windows = windowsOf('east', (second, statistics) => {
      const group = statistics.tagged({ group: 'phones' });
      const isRejected = second >= 30;
      for (let call = 0; call < 2; call++) {
        group.rate('sip_call_failed', { direction: 'out' }).add(isRejected);
        if (isRejected) statistics.error('target', 'phones', 'status-503', 'rejected');
        else group.trend('sip_call_setup').record(40);
      }
      return { load: loadOf('phones', 2 + 2 * second, Math.min(60, 2 + 2 * second)), health: { ...CLEAN_HEALTH, tainted } };
    });
    const { findings, ramps } = summaryOf(windows, {
      types: [{ type: 'sip', metrics: callMetrics('sip', { answer: '200', ringing: '180', request: 'INVITE' }) }],
    });
    expect(ramps).toEqual([{ group: 'phones', unit: 'calls', peakLoad: 140, outcome: 'knee', load: 60 }]);
    expect(findings?.[0]?.text).toMatch(/^Above about 60 calls, "INVITE" failed with status 503/);
  });
});

describe('no knee is guessed', () => {
  it.each<[string, QueueModel]>([
    ['a target with room', LARGE_POOL],
    ['random arrivals', { ...LARGE_POOL, load: rampTo(60), isOpen: true }],
    ['a cache that warms up', { ...LARGE_POOL, serviceMs: (second) => 50 + 300 * Math.exp(-second / 10) }],
    [
      'latency that rises while throughput follows',
      { ...LARGE_POOL, load: rampTo(80), thinkMs: () => 2000, serviceMs: (second) => 30 + second },
    ],
  ])('for %s, which kept up', (_, model) => {
    for (const seed of SEEDS) {
      const summary = queueRun({ ...model, hasScout: true }, seed);
      expect([summary.findings, summary.ramps?.[0]?.outcome]).toEqual([undefined, 'healthy']);
      expect(markdownText(summary)).toMatch(/The target kept up with the load, which rose to \d+ (users|arrivals\/s)/);
    }
  });

  it.each<[string, QueueModel, string | undefined]>([
    ['a ramp of five seconds', { ...POOL, load: (second) => Math.min(80, 16 * second) }, undefined],
    ['a constant load that varies a little', { ...POOL, load: (second) => (second < 1 ? 20 : second < 30 ? 79 : 80) }, undefined],
    ['a handful of fast requests', { ...LARGE_POOL, load: rampTo(6), thinkMs: () => 10_000 }, 'unknown'],
    ['a handful of requests', { load: rampTo(6), slots: 1, serviceMs: () => 4000, thinkMs: () => 10_000 }, 'unknown'],
    ['users who slow down by themselves', { ...LARGE_POOL, thinkMs: (second) => 100 + 10 * Math.max(0, second - 30) }, 'unknown'],
    ['an outage from which the target recovers', { ...LARGE_POOL, isDown: (second) => second > 30 && second < 40 }, 'unknown'],
    ['an overloaded generator', { ...POOL, isLate: (second) => second > 20 }, 'generator'],
    ['a full connection pool of the generator', { ...POOL, isOwnPool: true }, 'generator'],
  ])('for %s', (_, model, outcome) => {
    const { ramps, findings = [] } = queueRun(model);
    expect(ramps?.[0]?.outcome).toBe(outcome);
    expect(findings.map(({ kind }) => kind)).not.toContain('knee');
  });

  it.each<QueueModel>([
    { ...POOL, load: rampTo(28) },
    { load: rampTo(74), slots: 3, serviceMs: () => 50, thinkMs: () => 1000 },
  ])('and no health either, for a ramp that ends just above it %#', (model) => {
    for (const seed of SEEDS) expect(queueRun(model, seed).ramps?.[0]?.outcome).not.toBe('healthy');
  });

  it('and no slowdown of the target, for a wait in the generator', () => {
    expect(queueRun({ ...POOL, isOwnPool: true }).findings).toBeUndefined();
  });

  it('from few responses, but their load excuses no latency', () => {
    const model = { load: rampTo(5), isOpen: true, slots: 1, serviceMs: () => 500 };
    for (const seed of SEEDS) expect(queueRun(model, seed).findings?.[0]?.requests).toEqual(['search']);
  });

  it('for the damage of a fault, whose incident states its load', () => {
    const facts = { injections: [injectionOf('store', 42, SECONDS)] };
    const { findings } = queueRun({ ...LARGE_POOL, isDown: (second) => second > 42, facts });
    expect(findings).toMatchObject([{ kind: 'incident', text: expect.stringContaining('(starting at 18 users), with the fault store') }]);
  });
});

describe('pauses', () => {
  const pausing = (starts: number[]): QueueModel => ({
    ...LARGE_POOL,
    load: () => 20,
    thinkMs: () => 400,
    hasScout: true,
    resumeMs: (atMs) => Math.max(atMs, ...starts.map((start) => (atMs >= start * 1000 ? start * 1000 + 900 : 0))),
    counters: (second) => ({ gc_total: Number(starts.includes(second - 1)), rows_read: 200 + 50 * (second % 7) }),
  });

  it('that recur are one finding, with the counter that rises with them', () => {
    expect(queueRun(pausing([10, 22, 34, 46, 58])).findings?.map(({ text }) => text)).toEqual([
      expect.stringMatching(/responses paused for about (8\d0|9\d0) ms every 12 s \(5 times\); gc_total\/s on app1 rose from 0 to 1\.$/),
    ]);
  });

  it.each([[[10, 22]], [[10, 15, 37, 46, 64]], [[10, 16, 22]]])('at %j have no rhythm that lasts', (starts) => {
    expect((queueRun(pausing(starts)).incidents ?? []).filter(({ pauses }) => pauses)).toEqual([]);
  });
});
