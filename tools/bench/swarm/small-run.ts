// small-run: runs 50 users with a think time of 1 s over HTTPS for 20 s, including a ramp of 5 s. The current build, k6
// and an earlier commit alternate against the same nginx. The results are medians over the rounds, with their ranges. CPU
// time and peak memory (PSS) cover every process from start to exit. All reported latencies include connection setup.
//
// Both builds start through the package's entry script, directly on the pinned Node 24, as with `npm run`. An older Node
// on the host would stay as a wrapper process, whose time and memory are not measured here. The first round fills the
// current build's compile cache, and the others use it.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { median } from '../../../node/stats/numbers.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { interleave } from '../media/harness/rounds.ts';
import { installCommit, installCurrent, LAST_RELEASE } from '../shared/installation.ts';
import { COSTS, type Cost, describeRun, type MeasuredRun, measureRun } from './regression/measure-run.ts';
import { measureProcesses } from './regression/process-cost.ts';
import { findRunProblem } from './regression/run-validity.ts';
import { startWebTarget, type Target } from './regression/targets.ts';
import { plannedCountOf, SMALL_RUN, type Workload } from './regression/workloads.ts';

export const about = 'CPU time, memory, start-up and reported latency of 50 HTTPS users, against k6 and an earlier commit';

const REPORTED: readonly Cost[] = ['cpuS', 'memoryMb', 'processes', 'firstRequestMs', 'medianMs'];

const k6Script = ({ endpoints, rampS, holdS }: Workload, url: string): string => `import http from 'k6/http';
import { sleep } from 'k6';
import { Trend } from 'k6/metrics';
const whole = new Trend('whole_request', true);
export const options = {
  insecureSkipTLSVerify: true,
  stages: [{ duration: '${rampS}s', target: ${endpoints} }, { duration: '${holdS}s', target: ${endpoints} }],
};
export default function () {
  const { timings } = http.get('${url}/');
  whole.add(timings.blocked + timings.duration);
  sleep(1);
}
export const handleSummary = ({ metrics }) => ({ 'k6.json': JSON.stringify(metrics) });`;

async function measureK6(harness: SwarmHarness, workload: Workload, target: Required<Target>): Promise<MeasuredRun> {
  const script = join(harness.folder, 'k6.js');
  writeFileSync(script, k6Script(workload, target.url));
  const startedWallMs = wallNowMs();
  const run = harness.start(['--no-usage-report', '--quiet', '--address=', script], { runtime: 'k6', entry: 'run' });
  const cost = await measureProcesses(run);
  const exitCode = run.exitCode();
  if (exitCode !== 0) throw new Error(`k6 exited with ${exitCode}\n${run.text()}`);
  const requestTimesMs = target.takeRequestTimesMs();
  const metrics = JSON.parse(readFileSync(join(harness.folder, 'k6.json'), 'utf8'));
  const failures = metrics.http_req_failed.values.passes;
  const problem = findRunProblem({ exitCode, failures, delivered: requestTimesMs.length, planned: plannedCountOf(workload) });
  if (problem !== null) throw new Error(`k6 ${problem}\n${run.text()}`);
  const firstRequestMs = requestTimesMs[0]! - startedWallMs;
  return { ...cost, exitCode, firstRequestMs, medianMs: metrics.whole_request.values.med, steadyCpuUs: Number.NaN };
}

function contenderOf(name: string, measure: () => Promise<MeasuredRun>) {
  const runs: MeasuredRun[] = [];
  return {
    name,
    async run() {
      const run = await measure();
      runs.push(run);
      return { figure: run.cpuS * 1000, words: describeRun(run, REPORTED.slice(1)) };
    },
    median: (cost: Cost): number => median(runs.map((run) => run[cost])),
    describe(cost: Cost): string {
      const values = runs.map((run) => run[cost]);
      const [min, max] = [amount(Math.min(...values)), amount(Math.max(...values))];
      return `${amount(median(values), COSTS[cost].unit)}${min === max ? '' : ` (${min} to ${max})`}`;
    },
  };
}

export async function bench({ quick, commit = LAST_RELEASE, rounds = quick ? 1 : 3 }: BenchOptions): Promise<BenchResult> {
  if (findExecutable('k6') === undefined) throw new Error('k6 is not on the PATH (conda-forge has it)');
  const workload = quick ? { ...SMALL_RUN, rampS: 1, holdS: 3 } : SMALL_RUN;
  return withSwarmHarness(async (harness) => {
    const [currentBuild, earlierBuild] = [installCurrent(harness), installCommit(harness, commit)];
    const target = await startWebTarget(harness);
    const current = contenderOf(currentBuild.name, () => measureRun(harness, currentBuild, workload, target));
    const earlier = contenderOf(earlierBuild.name, () => measureRun(harness, earlierBuild, workload, target));
    const k6 = contenderOf('k6', () => measureK6(harness, workload, target));
    await interleave([current, k6, earlier], rounds, 'ms of CPU time').finally(target.stop);
    for (const cost of REPORTED) {
      const baselines = [k6, earlier].map((other) => `${other.name}: ${other.describe(cost)}`);
      const ratios = [k6, earlier].map((other) => (current.median(cost) / other.median(cost)).toFixed(2));
      publish(COSTS[cost].title, current.describe(cost), baselines.join('; '), ratios.join('; '));
    }
    const goals: [Cost, limit: number][] = [
      ['cpuS', 3 * k6.median('cpuS')],
      ['memoryMb', 3 * k6.median('memoryMb')],
      ['firstRequestMs', earlier.median('firstRequestMs') / 2],
      ['medianMs', k6.median('medianMs') + 0.3],
    ];
    const missed = goals.filter(([cost, limit]) => !(current.median(cost) <= limit));
    for (const [cost, limit] of missed) out(`The goal for the ${COSTS[cost].title} is ${amount(limit, COSTS[cost].unit)}, and was missed.`);
    return { figure: goals.length - missed.length, unit: 'goals met', baseline: null, reach: goals.length, better: 'higher' };
  });
}
