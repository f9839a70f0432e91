// Produces a run folder as a coordinator would: the real collector receives every window of the simulated run and
// evaluates it. Its clock jumps from window to window and runs at real speed in between, so that the collector sees the
// cost of its own work.

import { programVersion } from '../../../../node/app/program-version.ts';
import type { RuntimeClock, RuntimeLog } from '../../../../node/runtime/dependencies.ts';
import type { LoadedRun } from '../../../../node/runtime/load-run.ts';
import { openRunFolder } from '../../../../node/runtime/run-folder.ts';
import { Collector } from '../../../../node/runtime/statistics/collector.ts';
import { createEventQueue } from '../../../sim/event-queue.ts';
import { scenarioOf } from '../../../sim/final-report.ts';
import { createWindowGenerator, RANDOM_METRICS } from './random-windows.ts';
import type { SimulatedRun } from './simulated.ts';

export const printLine = (line: string): void => void process.stdout.write(`${line}\n`);
const noop = (): void => {};
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const printLog: RuntimeLog['info'] = (fields, message) => printLine(`  coordinator: ${message} ${JSON.stringify(fields)}`);
const log: RuntimeLog = { info: noop, warn: printLog, error: printLog, flush: noop, tail: () => [] };

/** Uses CPU time, so that other work on the machine does not count. */
function cpuTimeMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

function createJumpingClock(): RuntimeClock & { leapTo(atMs: number): void } {
  const queue = createEventQueue();
  let jumpedAtMs = cpuTimeMs();
  return {
    nowMs: () => queue.nowMs + cpuTimeMs() - jumpedAtMs,
    wallMs: () => Date.UTC(2026, 0) + queue.nowMs,
    after(ms, callback) {
      let due = callback;
      queue.after(ms, () => due());
      return () => {
        due = noop;
      };
    },
    turn,
    leapTo(atMs) {
      do jumpedAtMs = cpuTimeMs();
      while (queue.runNext(atMs));
    },
  };
}

/** `beforeVerdict` sees the folder as it would be if the coordinator died at that point. */
export async function coordinate(folder: string, simulated: SimulatedRun, beforeVerdict = noop): Promise<void> {
  const { state, plan, manifest, lostAtMs, windows, end } = simulated;
  const types = [{ type: 'http', metrics: RANDOM_METRICS }];
  const run = { manifest, plan, scenario: scenarioOf(plan), bundle: { tags: {}, variables: {} }, types } as unknown as LoadedRun;
  const clock = createJumpingClock();
  const runFolder = openRunFolder(folder);
  runFolder.writeManifest(manifest);
  runFolder.writePlan(plan);
  const collector = new Collector({
    clock,
    log,
    runFolder,
    state,
    run: () => run,
    actingTerm: () => 1,
    onCounted: noop,
    note: noop,
    version: programVersion(),
    uploadMsMax: 0,
    renderSummary: () => '',
    onAbortWanted: noop,
  });
  const draw = createWindowGenerator(windows[0]!.window);
  collector.start();
  let [count, sumMs, stallMs] = [0, 0, 0];
  for (const { window, nodes } of windows) {
    const payloads = nodes.map(draw(window));
    const beganMs = cpuTimeMs();
    clock.leapTo(window.startMs + window.durationMs);
    collector.add(nodes.map((node, index) => [{ node, frame: { number: window.number, payload: payloads[index]! } }]));
    await turn();
    const elapsedMs = cpuTimeMs() - beganMs;
    count += nodes.length;
    sumMs += elapsedMs;
    stallMs = Math.max(stallMs, elapsedMs);
  }
  printLine(`  coordinator: ${count} windows, ${Math.round((1000 * sumMs) / count)} us each; its longest stall ${Math.round(stallMs)} ms`);
  runFolder.flush();
  beforeVerdict();
  await collector.stop();
  let isEvaluated = false;
  const evaluation = collector.evaluateRun({ ...end, notes: [], lostAtMs }).finally(() => {
    isEvaluated = true;
  });
  for (stallMs = 0; !isEvaluated; ) {
    const beganMs = cpuTimeMs();
    clock.leapTo(Number.POSITIVE_INFINITY);
    await turn();
    stallMs = Math.max(stallMs, cpuTimeMs() - beganMs);
  }
  await evaluation;
  printLine(`  coordinator: longest stall during evaluation ${Math.round(stallMs)} ms`);
  // The checkpoint is written after the evaluation.
  await collector.stop();
  runFolder.close();
}
