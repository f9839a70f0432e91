// regression: alternates the current build with that of an earlier commit, through their command lines and against the
// same servers. Both run on the same version of Node. CPU time and peak memory (PSS) cover every process from start to
// exit; steady CPU time covers only the full load, after a warm-up of 2 s, or 5 s in a tight loop.
//
// Against nginx over TLS, the rows run 1 user for 1 s, 50 users for 10 s, and 1,000 users who log in and check compressed
// JSON for 15 s. Tight loops use HTTPS, plain HTTP, HTTP/2, and a full handshake for each request. The others run 200 SIP
// calls with audio against the test target, and 100 WebRTC participants against Janus. Loops and calls run on one core.
// In the tight loops, both builds run at the same time and share that core, so that changes of its speed cancel.
//
// A result is the ratio of the costs, so less is better. It is the geometric mean over the rounds, with its 90 % confidence
// interval. It is worse if it exceeds 1.08 and its interval excludes 1. Otherwise, it is inconclusive if the interval reaches
// 1.18. Node's compile cache is off, so that it cannot hide a slower first start.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { type Installation, installCommit, installCurrent, LAST_RELEASE } from '../shared/installation.ts';
import { selectRows } from '../shared/select-rows.ts';
import { type CostChange, compareCosts, isRejected } from './regression/decision.ts';
import { COSTS, type Cost, describeRun, type MeasuredRun, measureRun, measureSideBySide } from './regression/measure-run.ts';
import {
  HANDSHAKE_LOOP,
  HTTP_LOOP,
  HTTP2_LOOP,
  HTTPS_LOOP,
  JOURNEY,
  SIP_CALLS,
  SMALL_RUN,
  START_UP,
  WEBRTC_ECHO,
  type Workload,
} from './regression/workloads.ts';

export const about = 'costs of start-up, a small run, a journey, HTTPS, SIP and WebRTC, against an earlier commit';
export const minutesMax = 120;

/** Without `--rounds`, no round starts after this time, so that the benchmark ends within 14 minutes. */
const BUDGET_MS = 13 * 60_000;
/** An inconclusive row gets up to this many times its rounds. */
const EXTENSION_FACTOR = 3;

interface Row {
  readonly workload: Workload;
  readonly rounds: number;
  readonly costs: readonly Cost[];
  readonly isSideBySide?: boolean;
}

const LOAD_COSTS: readonly Cost[] = ['cpuS', 'steadyCpuUs', 'memoryMb'];
const ROWS: Readonly<Record<string, Row>> = {
  'start-up': { workload: START_UP, rounds: 10, costs: ['firstRequestMs', 'cpuS'] },
  small: { workload: { ...SMALL_RUN, holdS: 5 }, rounds: 3, costs: ['cpuS', 'memoryMb'] },
  journey: { workload: JOURNEY, rounds: 3, costs: LOAD_COSTS },
  https: { workload: HTTPS_LOOP, rounds: 3, costs: ['steadyCpuUs', 'memoryMb'], isSideBySide: true },
  http: { workload: HTTP_LOOP, rounds: 3, costs: ['steadyCpuUs'], isSideBySide: true },
  http2: { workload: HTTP2_LOOP, rounds: 3, costs: ['steadyCpuUs'], isSideBySide: true },
  handshakes: { workload: HANDSHAKE_LOOP, rounds: 3, costs: ['steadyCpuUs'], isSideBySide: true },
  sip: { workload: SIP_CALLS, rounds: 3, costs: LOAD_COSTS },
  webrtc: { workload: WEBRTC_ECHO, rounds: 5, costs: LOAD_COSTS },
};

const SIDES = ['current', 'earlier'] as const;
type Builds = Readonly<Record<(typeof SIDES)[number], Installation>>;

interface Comparison extends Row {
  readonly name: string;
  readonly current: MeasuredRun[];
  readonly earlier: MeasuredRun[];
  failure?: string;
}

const valuesOf = (runs: readonly MeasuredRun[], cost: Cost): number[] => runs.map((run) => run[cost]);
const changeOf = ({ current, earlier }: Comparison, cost: Cost): CostChange =>
  compareCosts(valuesOf(current, cost), valuesOf(earlier, cost));
const hasVerdict = (row: Comparison, verdict: CostChange['verdict']): boolean =>
  row.failure === undefined && row.costs.some((cost) => changeOf(row, cost).verdict === verdict);

const VARIABLES = ['NODE_DISABLE_COMPILE_CACHE=1'];

/** Returns one run for each build. Each gets a new server, so that neither finds it warmer. */
async function measureBuilds(harness: SwarmHarness, builds: readonly Installation[], row: Row): Promise<MeasuredRun[]> {
  const { workload } = row;
  if (row.isSideBySide) {
    const sides = [];
    try {
      for (const build of builds) sides.push({ build, target: await workload.startTarget(harness) });
      return await measureSideBySide(harness, sides, workload, VARIABLES);
    } finally {
      await Promise.all(sides.map(({ target }) => target.stop()));
    }
  }
  const runs = [];
  for (const build of builds) {
    const target = await workload.startTarget(harness);
    runs.push(await measureRun(harness, build, workload, target, VARIABLES).finally(() => target.stop()));
  }
  return runs;
}

/** The builds take turns to begin. */
async function runRound(harness: SwarmHarness, builds: Builds, row: Comparison): Promise<void> {
  const order = row.current.length % 2 === 0 ? SIDES : SIDES.toReversed();
  try {
    const orderedBuilds = order.map((side) => builds[side]);
    const runs = await measureBuilds(harness, orderedBuilds, row);
    for (const [index, side] of order.entries()) {
      const run = runs[index]!;
      const missing = row.costs.find((cost) => !Number.isFinite(run[cost]));
      if (missing !== undefined) throw new Error(`build ${builds[side].name} has no ${COSTS[missing].title}`);
      row[side].push(run);
      out(`  ${row.name} ${row[side].length}, ${builds[side].name}: ${describeRun(run, row.costs)}`);
    }
  } catch (error) {
    row.failure = (error as Error).message;
    out(`  ${row.name}: ${row.failure}`);
  }
}

function publishRatios(row: Comparison, earlierName: string): void {
  for (const cost of row.costs) {
    const { ratio, low, high, verdict } = changeOf(row, cost);
    const spread = row.current.length < 2 ? 'no interval' : `${low.toFixed(2)} to ${high.toFixed(2)}, ${row.current.length} rounds`;
    publish(`\`${row.name}\`, ${COSTS[cost].title}, relative to ${earlierName}`, `${ratio.toFixed(2)} (${spread}): ${verdict}`);
  }
}

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const { quick, commit = LAST_RELEASE, rows: selection = quick ? 'start-up' : undefined, rounds = quick ? 2 : undefined } = options;
  const rows = selectRows(ROWS, selection).map(([name, row]): Comparison => ({ ...row, name, current: [], earlier: [] }));
  const deadlineMs = monotonicNowMs() + BUDGET_MS;
  const progressOf = (row: Comparison): number => row.current.length / (rounds ?? row.rounds);
  function needsRound(row: Comparison): boolean {
    if (row.failure !== undefined) return false;
    if (rounds !== undefined || row.current.length === 0) return progressOf(row) < 1;
    return monotonicNowMs() < deadlineMs && progressOf(row) < (hasVerdict(row, 'inconclusive') ? EXTENSION_FACTOR : 1);
  }
  const nextRow = (): Comparison | undefined => rows.filter(needsRound).sort((one, other) => progressOf(one) - progressOf(other))[0];

  return withSwarmHarness(async (harness) => {
    const builds = { current: installCurrent(harness), earlier: installCommit(harness, commit) };
    for (let row = nextRow(); row !== undefined; row = nextRow()) await runRound(harness, builds, row);
    for (const row of rows) {
      if (row.failure === undefined) publishRatios(row, builds.earlier.name);
      else publish(`\`${row.name}\``, `Failed: ${row.failure.split('\n')[0]}`);
    }
    const inconclusive = rows.filter((row) => hasVerdict(row, 'inconclusive')).map(({ name }) => name);
    if (inconclusive.length > 0) out(`Noise could hide a regression. Repeat on an idle machine with --rows ${inconclusive.join(',')}`);
    const rejected = rows.filter((row) => row.failure !== undefined || row.costs.some((cost) => isRejected(changeOf(row, cost))));
    return { figure: rejected.length, unit: 'worse or failed rows', baseline: null, reach: 0, better: 'lower' };
  });
}
