// Benchmark `mesh-200`: 200 real nodes in two worker threads form a swarm through one seed, elect it, and claim a plan
// of 20,000 endpoints. The result is the time from the last hello until every node has the same log with every shard
// claimed once. libp2p over loopback TCP, signatures, the core and the runtime are real; the stores and workers are
// mocks, and the leases are longer (see tools/bench/swarm/mesh-200/member.ts). Traffic per node is shown at four sizes, and should grow
// with the length of the log but not otherwise with the number of nodes.

import { availableParallelism, loadavg } from 'node:os';
import type { MeshCounters } from '../../../node/adapters/mesh.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { runSwarm, type SwarmRun } from './mesh-200/swarm.ts';

export const about =
  '200 real nodes in one process: seconds from the last hello until all logs converge with 20,000 endpoints claimed, compared with quadratic growth';

const SIZES = [25, 50, 100, 200];
/** Small enough for a busy machine to finish in 30 s. The goal is then scaled by the number of nodes. */
const SIZES_QUICK = [6, 12];
const IDLE_MS = 10_000;
const IDLE_QUICK_MS = 3_000;
const LIMIT_MS = 270_000;
const GOAL_S = 30;

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const seconds = (ms: number): string => (ms / 1000).toFixed(1);

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const threads = Math.min(2, availableParallelism());
  print(
    `${threads} worker threads, loopback, one seed that coordinates as a witness; in-memory stores, mock workers, long leases and dial timeouts, paced joins`,
  );
  const runs: SwarmRun[] = [];
  for (const nodes of quick ? SIZES_QUICK : SIZES) {
    const run = await runSwarm({ nodes, threads, idleMs: quick ? IDLE_QUICK_MS : IDLE_MS, limitMs: LIMIT_MS });
    runs.push(run);
    printTimes(run);
  }
  printCosts(runs);
  const largest = runs.at(-1)!;
  const smallest = runs[0]!;
  // Every node must receive and verify every other node's entries, so on one machine the total work is at least
  // quadratic for any protocol.
  const squaredMs = smallest.convergedMs * (largest.nodes / smallest.nodes) ** 2;
  print(
    `baseline: the time of ${smallest.nodes} nodes times (${largest.nodes}/${smallest.nodes})^2 = ${seconds(squaredMs)} s, as for all-to-all communication`,
  );
  const half = runs.at(-2)!;
  publish(
    `Time from the last join of ${largest.nodes} real nodes until every node holds the whole log, with all claims`,
    amount(largest.convergedMs / 1000, 's'),
    `${half.nodes} nodes: ${amount(half.convergedMs / 1000, 's')}`,
  );
  const goal = (GOAL_S * largest.nodes) / SIZES.at(-1)!;
  if (quick) print(`quick: ${largest.nodes} nodes instead of 200, so the goal is ${goal} s instead of ${GOAL_S}`);
  return {
    figure: largest.convergedMs / 1000,
    unit: `s at ${largest.nodes} nodes`,
    baseline: squaredMs / 1000,
    reach: goal,
    better: 'lower',
  };
}

function printTimes(run: SwarmRun): void {
  const steps = Object.entries(run.milestones).map(([name, ms]) => `${name} ${seconds(ms)}`);
  const load = loadavg()[0]?.toFixed(1);
  print(
    `${run.nodes} nodes: one log of ${run.entries} entries (${kilobytes(run.logBytes)} kB), ${run.shards} shards, ${run.endpoints} endpoints claimed ` +
      `${seconds(run.convergedMs)} s after the last hello; CPU ${seconds(run.cpuMs)} s, load average ${load}`,
  );
  print(`   s from the last hello: ${steps.join(', ')}`);
}

const kilobytes = (bytes: number): string => (bytes / 1000).toFixed(0);

/** Returns the mean over the ordinary nodes. The first node is the coordinator. */
function meanOverOrdinaryNodes(counters: readonly MeshCounters[], value: (each: MeshCounters) => number): number {
  const others = counters.slice(1);
  return others.reduce((sum, each) => sum + value(each), 0) / others.length;
}

const gossip = (each: MeshCounters): number => each.gossipInMessages + each.gossipOutMessages;
const direct = (each: MeshCounters): number => each.directInMessages + each.directOutMessages;
const bytes = (each: MeshCounters): number => each.gossipInBytes + each.gossipOutBytes + each.directInBytes + each.directOutBytes;
const wireBytes = (each: MeshCounters): number => each.wireInBytes + each.wireOutBytes;

/** Message counts are those of the node itself. Messages that gossipsub relays appear only in the wire bytes. */
function printCosts(runs: readonly SwarmRun[]): void {
  print('traffic of an ordinary node, sent and received, from its start until the logs converge:');
  print('  nodes  connections  gossip msgs  direct msgs  msgs/entry     kB  kB/log kB  wire kB/log kB');
  for (const { nodes, forming, entries, logBytes } of runs) {
    const mean = (value: (each: MeshCounters) => number): number => meanOverOrdinaryNodes(forming, value);
    const columns = [
      nodes,
      mean((each) => each.connections),
      mean(gossip),
      mean(direct),
      mean((each) => gossip(each) + direct(each)) / entries,
    ];
    const widths = [7, 13, 13, 13, 12];
    const perLog = [mean(bytes) / 1000, mean(bytes) / logBytes, mean(wireBytes) / logBytes];
    print(formatRow([...columns, ...perLog], [...widths, 7, 11, 16], [0, 1, 0, 0, 2, 0, 2, 2]));
  }
  print('traffic per second in the formed swarm (heartbeats, status reports, windows, digests):');
  print('  nodes  node: gossip msgs  direct msgs   bytes  wire bytes   coordinator: direct msgs   bytes');
  for (const { nodes, idlePerS } of runs) {
    const mean = (value: (each: MeshCounters) => number): number => meanOverOrdinaryNodes(idlePerS, value);
    const [coordinator] = idlePerS as [MeshCounters];
    const columns = [nodes, mean(gossip), mean(direct), mean(bytes), mean(wireBytes), direct(coordinator), bytes(coordinator)];
    print(formatRow(columns, [7, 19, 13, 8, 12, 27, 8], [0, 2, 2, 0, 0, 0, 0]));
  }
  print('traffic of the coordinator until the logs converge:');
  print('  nodes  direct msgs/node  kB/node');
  for (const { nodes, forming } of runs) {
    const [coordinator] = forming as [MeshCounters];
    print(formatRow([nodes, direct(coordinator) / (nodes - 1), bytes(coordinator) / (nodes - 1) / 1000], [7, 18, 9], [0, 0, 0]));
  }
}

function formatRow(values: readonly number[], widths: readonly number[], digits: readonly number[]): string {
  return values.map((value, at) => value.toFixed(digits[at]).padStart(widths[at] ?? 0)).join('');
}
