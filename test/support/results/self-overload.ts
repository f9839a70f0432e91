// Tells a generator that overloaded itself from one that other programs delayed. The summary says whether the generator ran
// out of CPU, and the machine's counters say how much CPU time everything else used meanwhile.

import { cpus } from 'node:os';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { TAINT_CAUSES } from '../../../node/results/schemas/taint-causes.ts';
import { sum } from '../../../node/stats/numbers.ts';

/** A healthy generator can run out of CPU while it starts or stops its endpoints, but not for longer. */
const SATURATED_WINDOWS_MIN = 3;
const SATURATED_FRACTION_MIN = 1 / 3;
/** The test process and the kernel need less than this on an idle machine. */
const COMPETING_CORES_MIN = 0.25;
const WINDOW_MS = 1000;

export interface CpuSample {
  readonly wallMs: number;
  /** The CPU time that the whole machine has used since it booted. */
  readonly busyMs: number;
}

const recorded: CpuSample[] = [];

function record(): readonly CpuSample[] {
  const cores = cpus();
  if (cores.length > 0)
    recorded.push({ wallMs: wallNowMs(), busyMs: sum(cores.map(({ times }) => times.user + times.nice + times.sys + times.irq)) });
  return recorded;
}

record();
setInterval(record, WINDOW_MS).unref();

/** Returns the mean number of cores that anything but the run's nodes used, or null if the samples do not cover the run. */
function competingCores({ run, nodes }: Summary, samples: readonly CpuSample[]): number | null {
  const { startedWallMs, durationMs } = run;
  if (startedWallMs === null) return null;
  // The nodes' windows include some time before and after the load, but the summary does not say how much of each.
  const spanMs = Math.max(durationMs, ...nodes.map(({ windows }) => windows * WINDOW_MS));
  const first = samples.findLast(({ wallMs }) => wallMs <= startedWallMs + durationMs - spanMs) ?? samples[0];
  const last = samples.find(({ wallMs }) => wallMs >= startedWallMs + spanMs) ?? samples.at(-1);
  if (first === undefined || last === undefined || first.wallMs > startedWallMs || last.wallMs <= startedWallMs) return null;
  const ownMs = sum(nodes.map(({ cpuCoresMean, windows }) => cpuCoresMean * windows * WINDOW_MS));
  return Math.max(0, last.busyMs - first.busyMs - ownMs) / (last.wallMs - first.wallMs);
}

/** Describes how the generator of a tainted run overloaded itself on an idle machine. Returns null if nothing shows that it did. */
export function selfOverloadOf(summary: Summary, samples = record()): string | null {
  const { taintedReasons, windowsTainted, taintedShare } = summary.integrity;
  const saturatedWindows = taintedReasons[TAINT_CAUSES.saturated.reason] ?? 0;
  if (saturatedWindows < SATURATED_WINDOWS_MIN || (saturatedWindows / windowsTainted) * taintedShare < SATURATED_FRACTION_MIN) return null;
  const cores = competingCores(summary, samples);
  if (cores === null || cores >= COMPETING_CORES_MIN) return null;
  return `The generator ran out of CPU in ${saturatedWindows} windows, although other programs used only ${cores.toFixed(2)} cores.`;
}
