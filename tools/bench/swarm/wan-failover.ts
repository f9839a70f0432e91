// wan-failover: real nodes in network namespaces, with a 300 ms round trip and 1% loss in each direction. The operator
// and the load nodes are behind NAT without port forwarding. Each repetition has two runs (tools/bench/swarm/wan-failover/runs.ts), and
// load is verified at the target.
//
// Under `terminate`, each load node starts with three hours of windows. The coordinator is paused for 3 and 8 s and
// loses its link for 3 and 8 s, while the operator sleeps for 60 s and wakes with another address; no load may be lost.
// Then the coordinator is killed: the operator must have the whole report within 30 s, and every node must exit with
// 112. Under `reelect`, the coordinator is killed, no load may be lost, and the run must pass.
//
// The quick form is one repetition with ten minutes of windows and no stalls. The history is delivered before the
// network is impaired, and lies before T0, so it is in the totals but not in the charts. Sizes are set with
// QUILT_WAN_REPETITIONS, QUILT_WAN_SIDE_BY_SIDE, QUILT_WAN_VOTERS and QUILT_WAN_LOAD_NODES. History windows have 1 kB,
// or 11 kB in the last QUILT_WAN_LARGE_REPETITIONS, which take far more CPU time.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { environmentVariable } from '../../../node/adapters/environment.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { missingForNetwork } from '../../lab/network.ts';
import { sleep, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { type History, makeHistory, type WindowSize } from './wan-failover/history.ts';
import { type RecordMs, runWithReelect, runWithTerminate } from './wan-failover/runs.ts';
import { type SwarmInit, WanSwarm } from './wan-failover/swarm.ts';

export const about = 'real nodes at 300 ms, 1 % loss and NAT: repetitions that survive stalls, an absent operator and a killed coordinator';
export const minutesMax = 45;

const HISTORY_WINDOWS = { full: 3 * 3600, quick: 600 };
/** Delay between swarm starts, because starting is their main CPU cost. */
const STAGGER_MS = 10_000;

function sizeOf(name: string, fallback: number, min = 1): number {
  const size = Number(environmentVariable(name) ?? fallback);
  if (!Number.isInteger(size) || size < min || size > 100) throw new Error(`${name} must be a whole number from ${min} to 100`);
  return size;
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** Prints the result of the run with its measurements, and adds those to `times`. */
async function runAndReport(
  init: SwarmInit,
  times: Map<string, number[]>,
  run: (swarm: WanSwarm, record: RecordMs) => Promise<void>,
): Promise<boolean> {
  const name = `repetition ${(init.number >> 1) + 1} (${init.policy})`;
  const startMs = monotonicNowMs();
  const lines: string[] = [];
  const record: RecordMs = (label, ms) => {
    times.set(label, [...(times.get(label) ?? []), ms]);
    lines.push(`  ${label}: ${seconds(ms)}`);
  };
  const printResult = (result: string): void =>
    out([`${name} ${result} after ${seconds(monotonicNowMs() - startMs)}`, ...lines].join('\n'));
  return WanSwarm.with(init, async (swarm) => {
    try {
      await run(swarm, record);
      printResult('passed');
      return true;
    } catch (error) {
      lines.push(`  ${(error as Error).message}`, swarm.logs());
      printResult('failed');
      return false;
    }
  });
}

function printTimes(times: ReadonlyMap<string, readonly number[]>): void {
  for (const [label, values] of times) {
    const [median, longest] = [0.5, 1].map((fraction) => (quantile(values, fraction) / 1000).toFixed(1));
    publish(label, `${median} s (longest of ${values.length}: ${longest} s)`);
  }
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  if (missingForNetwork() !== '') throw new Error(`this benchmark needs ${missingForNetwork()}`);
  const repetitions = sizeOf('QUILT_WAN_REPETITIONS', quick ? 1 : 20);
  const concurrency = Math.min(2 * repetitions, sizeOf('QUILT_WAN_SIDE_BY_SIDE', 5));
  const [voters, loadNodes] = [sizeOf('QUILT_WAN_VOTERS', 3), sizeOf('QUILT_WAN_LOAD_NODES', 2)];
  const largeRepetitions = Math.min(repetitions, sizeOf('QUILT_WAN_LARGE_REPETITIONS', 0, 0));
  const windowSizeOf = (repetition: number): WindowSize => (repetition < repetitions - largeRepetitions ? 'small' : 'large');
  const times = new Map<string, number[]>();
  const failed = new Set<number>();
  let endedRuns = 0;
  out(`an operator, ${voters} voters and ${loadNodes} load nodes`);
  await withSwarmHarness(async (harness) => {
    const histories = new Map<WindowSize, History>();
    for (let repetition = 0; repetition < repetitions; repetition++) {
      const size = windowSizeOf(repetition);
      if (histories.has(size)) continue;
      const history = await makeHistory(harness, loadNodes, quick ? HISTORY_WINDOWS.quick : HISTORY_WINDOWS.full, size);
      histories.set(size, history);
      out(`from repetition ${repetition + 1}: ${history.windowsPerNode} windows of ${history.windowBytes} bytes on each load node`);
    }
    const runOne = (number: number): Promise<boolean> => {
      const init = { kit: harness, number, voters, loadNodes };
      if (number % 2 === 1) return runAndReport({ ...init, policy: 'reelect' }, times, runWithReelect);
      const history = histories.get(windowSizeOf(number >> 1))!;
      return runAndReport({ ...init, policy: 'terminate', historyFolders: history.folders }, times, (swarm, record) =>
        runWithTerminate(swarm, record, history, !quick),
      );
    };
    const numbers = Array.from({ length: 2 * repetitions }, (_, number) => number).values();
    const lanes = Array.from({ length: concurrency }, async (_, lane) => {
      await sleep(lane * STAGGER_MS);
      for (const number of numbers) {
        if (!(await runOne(number))) failed.add(number >> 1);
        out(`${++endedRuns} of ${2 * repetitions} runs have ended, and ${failed.size} of ${repetitions} repetitions have failed`);
      }
    });
    await Promise.all(lanes);
  });
  publish(`Repetitions that pass, with ${voters} voters and ${loadNodes} load nodes`, `${repetitions - failed.size} of ${repetitions}`);
  printTimes(times);
  return {
    figure: repetitions - failed.size,
    unit: `of ${repetitions} repetitions pass`,
    baseline: null,
    reach: repetitions,
    better: 'higher',
  };
}
