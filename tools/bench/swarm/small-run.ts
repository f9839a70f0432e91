// small-run: runs 50 users with a think time of 1 s over HTTPS for 20 s, including a ramp of 5 s. quilt-swarm and k6 alternate
// against the same nginx. The results are medians over the rounds, with their ranges. CPU time and peak memory (PSS) cover every
// process from start to exit. All reported latencies include connection setup.
//
// quilt-swarm starts through the package's entry script. The first round fills the compile cache, and the others use it.

import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { median } from '../../../node/stats/numbers.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { withSwarmHarness } from '../../lab/swarm-harness.ts';
import { interleave } from '../media/harness/rounds.ts';
import { installCurrent } from '../shared/installation.ts';
import { measureK6 } from './regression/measure-k6.ts';
import { COSTS, type Cost, describeRun, type MeasuredRun, measureRun } from './regression/measure-run.ts';
import { startWebTarget } from './regression/targets.ts';
import { SMALL_RUN } from './regression/workloads.ts';

export const about = 'CPU time, memory, start-up and reported latency of 50 HTTPS users, against k6';

const REPORTED: readonly Cost[] = ['cpuS', 'memoryMb', 'processes', 'firstRequestMs', 'medianMs'];

const k6Script = (url: string): string => `import http from 'k6/http';
import { sleep } from 'k6';
import { Trend } from 'k6/metrics';
const whole = new Trend('whole_request', true);
export default function () {
  const { timings } = http.get('${url}/');
  whole.add(timings.blocked + timings.duration);
  sleep(1);
}`;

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

export async function bench({ quick, rounds = quick ? 1 : 3 }: BenchOptions): Promise<BenchResult> {
  if (findExecutable('k6') === undefined) throw new Error('k6 is not on the PATH (conda-forge has it)');
  const workload = quick ? { ...SMALL_RUN, rampS: 1, holdS: 3 } : SMALL_RUN;
  return withSwarmHarness(async (harness) => {
    const build = installCurrent(harness);
    const target = await startWebTarget(harness);
    const current = contenderOf('quilt-swarm', () => measureRun(harness, build, workload, target));
    const k6 = contenderOf('k6', () => measureK6(harness, workload, target, k6Script(target.url)));
    await interleave([current, k6], rounds, 'ms of CPU time').finally(target.stop);
    for (const cost of REPORTED) {
      publish(COSTS[cost].title, current.describe(cost), `k6: ${k6.describe(cost)}`, (current.median(cost) / k6.median(cost)).toFixed(2));
    }
    const goals: [Cost, limit: number][] = [
      ['cpuS', 3 * k6.median('cpuS')],
      ['memoryMb', 3 * k6.median('memoryMb')],
      ['medianMs', k6.median('medianMs') + 0.3],
    ];
    const missed = goals.filter(([cost, limit]) => !(current.median(cost) <= limit));
    for (const [cost, limit] of missed) out(`The goal for the ${COSTS[cost].title} is ${amount(limit, COSTS[cost].unit)}, and was missed.`);
    return { figure: goals.length - missed.length, unit: 'goals met', baseline: null, reach: goals.length, better: 'higher' };
  });
}
