// Measures how the cost per viewer scales from few to many viewers: the memory in the workers of two nodes, and the
// control traffic between the nodes. Both should stay constant. Each size is a separate run, started as a user would,
// and the memory of a worker before any viewer joins is subtracted.

import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import type { StatusView } from '../../../node/runtime/control-handler.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type SwarmHarness, sleep, statusOf, until, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { type BenchHarness, residentBytesOf, withBenchHarness } from '../media/harness/harness.ts';
import { lastCounts } from './websocket/audience.ts';
import { startRelayWebcast, webcastOf } from './websocket/webcast-run.ts';

export const about = 'memory per viewer and control traffic between nodes, from 1,000 to 100,000 webcast viewers';
export const minutesMax = 30;

const NODES = ['node-1', 'node-2'];
const JOIN_PER_S = 2_000;
/** Growth below this factor is noise on a shared machine. */
const GOAL_RATIO = 1.25;

interface Step {
  readonly viewers: number;
  readonly held: number;
  readonly bytesEach: number;
  readonly controlBytesPerS: number;
}

const workersOf = (nodes: readonly StatusView[]): number[] => nodes.flatMap(({ workerPids }) => workerPids);
const residentBytesOfWorkers = (nodes: readonly StatusView[]): number =>
  workersOf(nodes).reduce((sum, pid) => sum + residentBytesOf(pid), 0);
/** Counts only sent bytes, because every byte sent is also received. */
const sentBytes = (nodes: readonly StatusView[]): number => nodes.reduce((sum, { counters }) => sum + (counters.wireOutBytes ?? 0), 0);

async function measure(harness: BenchHarness, swarm: SwarmHarness, viewers: number, watchS: number): Promise<Step> {
  const server = await startRelayWebcast(harness, viewers);
  const joinS = Math.ceil(viewers / JOIN_PER_S);
  const scenario = swarm.writeScenario(webcastOf('viewer-growth', { viewers, joinS, holdS: 2 * watchS + 20 }));
  const run = swarm.start(['run', scenario, '--nodes', String(NODES.length), '--quiet', '--run-folder', swarm.folder]);
  const fetchStatuses = async (): Promise<StatusView[]> => {
    const statuses = await Promise.all(NODES.map((name) => statusOf(join(swarm.folder, 'latest', 'nodes', name))));
    return statuses.filter((status) => status !== null);
  };
  const isLoaded = ({ workerPids, phase }: StatusView): boolean => phase === 'running' && workerPids.length > 0;
  const started = await until('the run has begun', async () => {
    const nodes = await fetchStatuses();
    return nodes.length === NODES.length && nodes.every(isLoaded) ? nodes : null;
  }, [run]);
  const emptyBytes = residentBytesOfWorkers(started) / workersOf(started).length;
  await sleep((joinS + watchS / 2) * 1000);
  const before = await fetchStatuses();
  await sleep(watchS * 1000);
  const after = await fetchStatuses();
  const { open } = await lastCounts(server);
  const workers = workersOf(after).length;
  const step = {
    viewers,
    held: open - 1,
    bytesEach: (residentBytesOfWorkers(after) - workers * emptyBytes) / viewers,
    controlBytesPerS: (sentBytes(after) - sentBytes(before)) / watchS,
  };
  publish(
    `Memory per viewer and traffic between nodes, with ${amount(step.held)} of ${amount(viewers)} viewers on ${workers} workers`,
    `${amount(step.bytesEach / 1000, 'kB')}; ${amount(step.controlBytesPerS / 1000, 'kB/s')}`,
  );
  await run.ended;
  await server.stop('SIGKILL');
  return step;
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const steps: Step[] = [];
  for (const viewers of quick ? [1_000, 5_000] : [1_000, 10_000, 100_000]) {
    steps.push(await withBenchHarness((harness) => withSwarmHarness((swarm) => measure(harness, swarm, viewers, quick ? 5 : 20))));
  }
  const [first, last] = [steps[0] as Step, steps.at(-1) as Step];
  const incomplete = steps.filter(({ viewers, held }) => held < viewers);
  if (incomplete.length > 0) out(`not all viewers stayed connected at these sizes: ${incomplete.map(({ viewers }) => viewers).join(', ')}`);
  // Compare memory with the previous size, because 1,000 viewers use less than an idle worker's memory varies.
  const figure = Math.max(last.bytesEach / (steps.at(-2) as Step).bytesEach, last.controlBytesPerS / first.controlBytesPerS);
  return { figure, unit: 'times that of fewer viewers, memory or traffic', baseline: 1, reach: GOAL_RATIO, better: 'lower' };
}
