// start-skew: measures how far apart nodes execute what is planned for the same moment. Four nodes run a staircase with
// several endpoints due at each step, and the target records when each endpoint's first request arrives.
//
// An endpoint's skew is its delay after the first of its step, on any node, so it includes clock error, timer lateness,
// connection setup and cold code. The baseline is the same delay within one node, where no clock synchronization is
// involved.

import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import type { NodeId } from '../../../node/core/messages.ts';
import { type BenchOptions, type BenchResult, quantile } from '../../bench-helpers.ts';
import { kill, type SwarmHarness, statusOf, until, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { type RecordingTarget, startRecordingTarget } from '../shared/recording-target.ts';
import { readRunClaims } from '../shared/run-claims.ts';

export const about = 'p99 start skew between nodes on one machine, against the skew within one node';

const NODES = 4;
const PER_STEP = 12;
const STEP_MS = 250;

const scenario = (url: string, steps: number): string => `name: start-skew
targets: { api: ${url} }
groups:
  callers:
    type: http
    load:
      endpoints: ${steps * PER_STEP}
      shape:
${Array.from({ length: steps }, (_, step) => `        - { step: ${(step + 1) * PER_STEP}, for: ${STEP_MS}ms }`).join('\n')}
        - { hold: 3m }
    behavior:
      baseUrl: ${url}
      think: 1h
      requests: [{ name: list, url: /api/meetings, headers: { x-endpoint: '\${endpoint.index}' } }]
shards: { endpoints: 2 }
gracefulStop: 1s
deadline: 5m
`;

interface Start {
  readonly step: number;
  readonly node: NodeId;
  readonly atMs: number;
}

function readStarts(folder: string, target: RecordingTarget): Start[] {
  const { claimants, shardOf } = readRunClaims(folder);
  const seen = new Set<number>();
  return target.arrivals.flatMap(({ endpoint, atMs }) => {
    if (seen.has(endpoint)) return [];
    seen.add(endpoint);
    const node = claimants.get(`${shardOf(endpoint)}.1`);
    if (node === undefined) throw new Error(`no node claimed the shard of endpoint ${endpoint}`);
    return [{ step: Math.floor(endpoint / PER_STEP), node, atMs }];
  });
}

/** Returns the delay of each start after the first of its set, excluding that first one. */
function skewsOf(starts: readonly Start[], setOf: (start: Start) => string | number): number[] {
  return [...Map.groupBy(starts, setOf).values()].flatMap((set) => {
    const [first = 0, ...rest] = set.map(({ atMs }) => atMs).sort((one, other) => one - other);
    return rest.map((atMs) => atMs - first);
  });
}

/** Prints each node's median offset, which reflects its swarm time estimate and not its timers. */
function printBias(starts: readonly Start[]): void {
  const firsts = new Map(
    [...Map.groupBy(starts, ({ step }) => step)].map(([step, set]) => [step, Math.min(...set.map(({ atMs }) => atMs))]),
  );
  const medians = [...Map.groupBy(starts, ({ node }) => node).values()].map((set) =>
    quantile(
      set.map(({ atMs, step }) => atMs - (firsts.get(step) ?? atMs)),
      0.5,
    ),
  );
  out(`median distance from the first of the step, by node: ${medians.map((ms) => ms.toFixed(2)).join(', ')} ms`);
}

async function runOnce(harness: SwarmHarness, target: RecordingTarget, steps: number): Promise<Start[]> {
  const runs = join(harness.folder, 'runs');
  const flags = ['--nodes', String(NODES), '--workers', '1', '--run-folder', runs, '--quiet', '--no-color'];
  const run = harness.start(['run', harness.writeScenario(scenario(target.url, steps)), ...flags]);
  const folder = join(runs, 'latest');
  const sinceT0 = async (): Promise<number> => (await statusOf(join(folder, 'nodes/seed')))?.sinceT0Ms ?? -1;
  await until('all steps are done', async () => ((await sinceT0()) > (steps + 4) * STEP_MS ? true : null), [run], 120_000, 500);
  kill(run.pid, 'SIGINT');
  await run.ended;
  const starts = readStarts(folder, target);
  if (starts.length !== steps * PER_STEP) throw new Error(`${starts.length} of ${steps * PER_STEP} endpoints started:\n${run.text()}`);
  return starts;
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const target = await startRecordingTarget();
  try {
    const starts = await withSwarmHarness((harness) => runOnce(harness, target, quick ? 30 : 120));
    const between = skewsOf(starts, ({ step }) => step);
    const within = skewsOf(starts, ({ step, node }) => `${step} ${node}`);
    const skewP99 = quantile(between, 0.99);
    const baseline = quantile(within, 0.99);
    const nodes = new Set(starts.map(({ node }) => node)).size;
    out(`${starts.length} starts on ${nodes} nodes, ${PER_STEP} at the same moment`);
    printBias(starts);
    out(
      `between nodes: p50 ${quantile(between, 0.5).toFixed(2)} ms, p99 ${skewP99.toFixed(2)} ms, worst ${Math.max(...between).toFixed(2)} ms`,
    );
    out(
      `within a node: p50 ${quantile(within, 0.5).toFixed(2)} ms, p99 ${baseline.toFixed(2)} ms, worst ${Math.max(...within).toFixed(2)} ms`,
    );
    return { figure: skewP99, unit: 'ms', baseline, reach: 20, better: 'lower' };
  } finally {
    await target.stop();
  }
}
