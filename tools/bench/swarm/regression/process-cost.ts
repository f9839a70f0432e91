// Measures the CPU time and memory of a command and all its descendants, from start to exit (proc(5)).

import { readdirSync, readFileSync } from 'node:fs';
import { wallNowMs } from '../../../../node/adapters/clock.ts';
import { statFieldsOf } from '../../../../node/base/programs/process-status.ts';
import { sum } from '../../../../node/stats/numbers.ts';
import { cpuSecondsOf, TICKS_PER_S } from '../../../bench-helpers.ts';
import { type HarnessProcess, kill, sleep } from '../../../lab/swarm-harness.ts';

const SAMPLE_INTERVAL_MS = 100;
/** Reading the proportional set walks the page tables, which disturbs the process. */
const SAMPLES_PER_MEMORY_READING = 5;
const RUN_MS_MAX = 120_000;

export interface ProcessCost {
  readonly cpuS: number;
  /** The peak sum of the proportional sets (PSS). */
  readonly memoryMb: number;
  /** The peak number of concurrent processes. */
  readonly processes: number;
  /** The CPU time of the worker processes so far, without the programs that they start. */
  readonly workerCpuSamples: readonly { readonly wallMs: number; readonly cpuS: number }[];
}

const childrenOf = (pid: number): number[] =>
  readdirSync(`/proc/${pid}/task`).flatMap((task) =>
    readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').split(' ').filter(Boolean).map(Number),
  );
const proportionalMbOf = (pid: number): number =>
  Number(/^Pss: +(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1] ?? 0) * (1024 / 1e6);
const isWorker = (pid: number): boolean => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('worker.mjs');
/** The fields cutime and cstime. */
const reapedCpuS = (): number => sum(statFieldsOf(process.pid).slice(13, 15).map(Number)) / TICKS_PER_S;

/** Call this as soon as the command has started. No other child of this process may end meanwhile. */
export async function measureProcesses(command: HarnessProcess): Promise<ProcessCost> {
  const reapedBeforeS = reapedCpuS();
  const cpuSByPid = new Map([[command.pid, 0]]);
  const workerCpuSByPid = new Map<number, number>();
  const workerCpuSamples = [];
  const peak = { memoryMb: 0, processes: 0 };
  const timeout = setTimeout(() => kill(command.pid), RUN_MS_MAX);
  while (command.isRunning()) {
    let [memoryMb, processes] = [0, 0];
    for (const pid of cpuSByPid.keys()) {
      try {
        const cpuS = cpuSecondsOf(pid);
        cpuSByPid.set(pid, cpuS);
        if (isWorker(pid)) workerCpuSByPid.set(pid, cpuS);
        if (workerCpuSamples.length % SAMPLES_PER_MEMORY_READING === 0) memoryMb += proportionalMbOf(pid);
        processes++;
        for (const child of childrenOf(pid)) if (!cpuSByPid.has(child)) cpuSByPid.set(child, 0);
      } catch {
        // The process has exited, and keeps its last reading.
      }
    }
    peak.memoryMb = Math.max(peak.memoryMb, memoryMb);
    peak.processes = Math.max(peak.processes, processes);
    workerCpuSamples.push({ wallMs: wallNowMs(), cpuS: sum([...workerCpuSByPid.values()]) });
    await sleep(SAMPLE_INTERVAL_MS);
  }
  clearTimeout(timeout);
  await command.ended;
  // The kernel's total is exact, unless a parent did not wait for its child. The samples miss only the last moments.
  const cpuS = Math.max(reapedCpuS() - reapedBeforeS, sum([...cpuSByPid.values()]));
  return { ...peak, cpuS, workerCpuSamples };
}

export function workerCoresBetween({ workerCpuSamples }: ProcessCost, fromWallMs: number, untilWallMs: number): number {
  const samples = workerCpuSamples.filter(({ wallMs }) => wallMs >= fromWallMs && wallMs <= untilWallMs);
  const [first, last] = [samples[0], samples.at(-1)];
  return first && last ? (1000 * (last.cpuS - first.cpuS)) / (last.wallMs - first.wallMs) : Number.NaN;
}
