// Tests how a node closes windows: one delta per worker in each, correct gauge sums, waiting for a late worker but not
// a dead one, claim ends emitted between windows, gapless numbers, and reporting of a full disk.

import { describe, expect, it } from 'vitest';
import type { EventDraft } from '../../../../node/core/events.ts';
import { LOST_PART } from '../../../../node/results/schemas/lost-parts.ts';
import { createWindowCloser } from '../../../../node/runtime/telemetry/window-closer.ts';
import type { GeneratorHealth, GroupLoad, Window } from '../../../../node/stats/stats-types.ts';
import { decodeWindow } from '../../../../node/stats/window-codec.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';

const HEALTH: GeneratorHealth = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };

function createFixture(spool: () => Promise<void> = async () => {}) {
  const clock = createManualRuntimeClock();
  const events: EventDraft[] = [];
  const windows = createWindowCloser({
    clock,
    health: { add: () => {}, take: () => HEALTH, close: () => {} },
    numberLast: 4,
    toSwarmMs: (nowMs) => nowMs + 500,
    nodeSeries: () => [],
    spool,
    emit: (event) => events.push(event),
  });
  const closed = (): Window[] =>
    events.flatMap((event) => {
      if (event.type !== 'window-closed') return [];
      const decoded = decodeWindow(event.window.payload);
      return decoded.ok ? [decoded.value] : [];
    });
  return { clock, events, windows, closed };
}

function delta(active: number, started: number) {
  const load: GroupLoad = { group: 'g', owned: active, active, started, finished: 0, failed: 0, claims: ['1.1'] };
  return { series: [], errors: [], load: [load] };
}
const loadValues = (windows: readonly Window[]) => windows.map(({ load }) => [load[0]?.active ?? null, load[0]?.started ?? null]);

describe('windows', () => {
  it('hold all deltas that queued up while the process was paused', async () => {
    const { clock, windows, closed } = createFixture();
    windows.start();
    clock.jump(5000);
    for (let second = 0; second < 5; second++) windows.add(0, delta(10, 1));
    await clock.advance(900);
    expect(loadValues(closed())).toEqual([[10, 5]]);
  });

  it('close once per second in swarm time, with numbers that continue from the spool', async () => {
    const { clock, windows, closed } = createFixture();
    const startMs = clock.nowMs();
    windows.start();
    await clock.advance(3500);
    expect(closed().map(({ number }) => number)).toEqual([5, 6, 7]);
    expect(closed().map((window) => window.startMs - startMs)).toEqual([500, 1500, 2500]);
    windows.stop();
    await clock.advance(5000);
    expect(closed()).toHaveLength(3);
  });

  it('close early at the end of the load, once every worker has sent its delta', async () => {
    const { clock, windows, closed } = createFixture();
    windows.start();
    for (const worker of [0, 1]) windows.add(worker, delta(1, 1));
    await clock.advance(1300);
    windows.add(0, delta(0, 2));
    windows.closeEarly();
    await clock.advance(20);
    expect(closed()).toHaveLength(1);
    windows.add(1, delta(0, 3));
    await clock.advance(1);
    expect(closed()[1]).toMatchObject({ durationMs: 320, load: [{ started: 5 }], health: { tainted: [] } });
  });

  it('last at least 100 ms when they are closed early', async () => {
    const { clock, windows, closed } = createFixture();
    windows.start();
    await clock.advance(1010);
    windows.closeEarly();
    await clock.advance(200);
    expect(closed().map(({ durationMs }) => durationMs)).toEqual([1000, 100]);
  });

  it('sum gauges across workers, but not across deltas of one worker', async () => {
    const { clock, windows, closed } = createFixture();
    windows.start();
    await clock.advance(500);
    windows.add(0, delta(3, 3));
    windows.add(1, delta(4, 4));
    windows.add(1, delta(5, 1));
    await clock.advance(600);
    expect(loadValues(closed())).toEqual([[8, 8]]);
  });

  it('wait briefly for a late worker', async () => {
    const { clock, windows, closed } = createFixture();
    windows.start();
    await clock.advance(900);
    windows.add(0, delta(7, 7));
    await clock.advance(1300);
    windows.add(0, delta(7, 0));
    await clock.advance(100);
    expect(loadValues(closed())).toEqual([
      [7, 7],
      [7, 0],
    ]);
    await clock.advance(2500);
    expect(loadValues(closed()).slice(2), 'the last level is kept for one window, and is then unknown').toEqual([
      [7, 0],
      [null, null],
    ]);
    expect(closed().map(({ health }) => health.tainted)).toEqual([[LOST_PART.node], [], ['worker silent'], ['worker silent']]);
  });

  it('do not wait for a worker that died', async () => {
    const { clock, windows, closed } = createFixture();
    windows.start();
    await clock.advance(900);
    windows.add(0, delta(1, 1));
    await clock.advance(200);
    windows.forget(0);
    windows.addError({ side: 'generator', group: 'g', cause: 'worker-died', count: 1, example: '' });
    await clock.advance(910);
    expect(closed()).toHaveLength(2);
    expect(closed()[1]?.errors).toMatchObject([{ cause: 'worker-died', count: 1 }]);
    // Its measurements since the last delta are lost, and the window is tainted for that.
    expect(closed()[1]?.health.tainted).toEqual([LOST_PART.worker]);
  });

  it('emit the end of a claim after the window that is being closed', async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const { clock, windows, events } = createFixture(() => promise);
    const end: EventDraft = { type: 'load-stopped', claims: [], finished: true };
    windows.emitBetweenWindows(end);
    expect(events).toEqual([end]);
    windows.start();
    await clock.advance(1000);
    windows.emitBetweenWindows(end);
    expect(events).toHaveLength(1);
    resolve();
    await clock.advance(0);
    expect(events.map(({ type }) => type)).toEqual(['load-stopped', 'window-closed', 'load-stopped']);
  });

  it('report a spool failure', async () => {
    const { clock, windows, events } = createFixture(() => Promise.reject(new Error('no space')));
    windows.start();
    await clock.advance(1000);
    expect(events).toEqual([{ type: 'storage-failed', message: 'window 5: no space' }]);
  });
});
