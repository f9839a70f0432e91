// The collector yields while it writes a report. Events during those pauses must not affect the report's files.

import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { monotonicNowMs, wallNowMs } from '../../../node/adapters/clock.ts';
import type { LoadedRun } from '../../../node/runtime/load-run.ts';
import { openRunFolder, RUN_FILES } from '../../../node/runtime/run-folder.ts';
import { createRuntimeClock } from '../../../node/runtime/runtime-clock.ts';
import { Collector } from '../../../node/runtime/statistics/collector.ts';
import { simulate } from '../../../tools/bench/results/report-long/simulated.ts';
import { scenarioOf } from '../../../tools/sim/final-report.ts';
import { makeWindow } from '../../support/results/windows.ts';
import { framed } from '../../support/swarm/swarm-windows.ts';

it('makes a late window and a departing node wait until the report is complete', { timeout: 60_000 }, async () => {
  const { state, plan, manifest, lostAtMs, end } = simulate(1, 40);
  const runFolder = openRunFolder(mkdtempSync(join(tmpdir(), 'quilt-collector-')));
  onTestFinished(() => {
    runFolder.close();
    rmSync(runFolder.path, { recursive: true });
  });
  const isReportComplete = (): boolean => existsSync(join(runFolder.path, RUN_FILES.heat));
  const onCounted = vi.fn(isReportComplete);
  const summarized = Promise.withResolvers<void>();
  let clockReads = 0;
  const collector = new Collector({
    // Makes every step appear long enough to yield.
    clock: { ...createRuntimeClock(monotonicNowMs, wallNowMs), nowMs: () => 1000 * clockReads++ },
    log: { info() {}, warn() {} },
    runFolder,
    state,
    actingTerm: () => 1,
    run: () => ({ manifest, plan, scenario: scenarioOf(plan), bundle: { tags: {}, variables: {} }, types: [] }) as unknown as LoadedRun,
    onCounted,
    note() {},
    version: '',
    uploadMsMax: 0,
    renderSummary() {
      summarized.resolve();
      return '';
    },
    onAbortWanted() {},
  });
  const add = (number: number): void =>
    collector.add([[framed('a', makeWindow({ number, startMs: number * 1000, durations: { viewers: [1] } }))]]);
  add(1);
  void collector.evaluateRun({ ...end, notes: [], lostAtMs });
  await summarized.promise;
  add(2);
  await collector.stop();
  expect(isReportComplete()).toBe(true);
  expect(onCounted.mock.results.map(({ value }) => value)).toEqual([false, true]);
});
