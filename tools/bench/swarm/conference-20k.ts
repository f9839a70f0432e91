// Benchmark `conference-20k`: the cores that 20,000 endpoints of scenarios/conference.yaml need, and the cost of an hour.
// One node and its worker share one core, and the test target has the others. Short runs of increasing size find the
// largest share of the load whose verdict is a pass, and thus not tainted; `--meetings` skips that search. The share
// then runs for ten minutes (`--minutes`), and is reduced if it does not pass. Its CPU time is extrapolated to 20,000
// endpoints, and compared with the prediction of `plan`.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type SwarmHarness, sleep, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { describeCores } from '../media/harness/harness.ts';
import { describeOutcome, ENDPOINTS_PER_MEETING, SCENARIO, startConference, variableFlags } from './conference/conference-run.ts';

export const about = 'cores and hourly cost of 20,000 SIP, H.323 and WebRTC endpoints, from the largest share that fits, against the plan';
export const minutesMax = 60;

const MEETINGS_ALL = 2_000;
const MEETINGS_STEP = 10;
const TRIAL_S = 15;
const JOINS_PER_S = 25;
const REGIONS = ['aws:us-east-1', 'gce:us-central1'];

interface Share {
  readonly cores: number;
  readonly isSustained: boolean;
}

async function runShare(harness: SwarmHarness, meetings: number, seconds: number): Promise<Share> {
  const conference = await startConference(harness, {
    variables: { meetings, hold: `${seconds + 6}s` },
    rampS: (meetings * ENDPOINTS_PER_MEETING) / JOINS_PER_S,
    nodes: 1,
    isPinned: true,
  });
  const read = () => ({
    generator: conference.sample().reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0),
    target: conference.targetCpuSeconds(),
    atS: monotonicNowMs() / 1000,
  });
  const before = read();
  await sleep(seconds * 1000);
  const after = read();
  const [cores = 0, targetCores = 0] = (['generator', 'target'] as const).map(
    (side) => (after[side] - before[side]) / (after.atS - before.atS),
  );
  const summary = await conference.finish();
  const usage = `generator ${cores.toFixed(3)} cores, target ${targetCores.toFixed(2)}`;
  out(`${meetings * ENDPOINTS_PER_MEETING} endpoints for ${seconds} s: ${usage}; ${describeOutcome(summary)}`);
  return { cores, isSustained: summary.verdict.verdict === 'pass' };
}

interface PlanOutput {
  readonly nodes: readonly { readonly millicores: number }[];
  readonly cost?: { readonly totalUsd: number; readonly lines: readonly { count: number; machineType: string; egressUsd: number }[] };
}

async function planOf(harness: SwarmHarness, meetings: number, flags: readonly string[]): Promise<PlanOutput> {
  const command = harness.start(['plan', SCENARIO, '--json', ...variableFlags({ meetings, hold: '1h' }), ...flags]);
  await command.ended;
  if (command.exitCode() !== 0) throw new Error(`plan failed: ${command.text().slice(-1000)}`);
  return JSON.parse(command.text()) as PlanOutput;
}

async function printCosts(harness: SwarmHarness): Promise<void> {
  for (const region of REGIONS) {
    const { totalUsd = 0, lines = [] } = (await planOf(harness, MEETINGS_ALL, ['--mix', region])).cost ?? {};
    const instances = lines.map(({ count, machineType }) => `${count} x ${machineType}`).join(' and ');
    const egressUsd = lines.reduce((sum, line) => sum + line.egressUsd, 0);
    publish(
      `Cost of one hour in ${region}`,
      `${amount(totalUsd - egressUsd, 'USD')} for ${instances}; ${amount(egressUsd, 'USD')} for internet egress`,
    );
  }
}

export const bench = ({ quick, minutes = 10, meetings: firstSize }: BenchOptions): Promise<BenchResult> =>
  withSwarmHarness(async (harness) => {
    out(describeCores());
    let meetings = firstSize ?? MEETINGS_STEP;
    if (!quick && firstSize === undefined)
      while ((await runShare(harness, meetings + MEETINGS_STEP, TRIAL_S)).isSustained) meetings += MEETINGS_STEP;
    for (; meetings > 0; meetings -= MEETINGS_STEP) {
      const { cores, isSustained } = await runShare(harness, meetings, quick ? 5 : minutes * 60);
      if (!isSustained) continue;
      const planned = (await planOf(harness, meetings, ['--nodes', '1'])).nodes.reduce((sum, node) => sum + node.millicores, 0) / 1000;
      publish(
        `Cores for the ${meetings * ENDPOINTS_PER_MEETING} endpoints that ran`,
        amount(cores),
        `Predicted by plan: ${amount(planned)}`,
      );
      publish(`Cores for ${amount(MEETINGS_ALL * ENDPOINTS_PER_MEETING)} endpoints`, amount((cores * MEETINGS_ALL) / meetings));
      await printCosts(harness);
      return { figure: 100 * Math.abs(planned / cores - 1), unit: '% error of the plan', baseline: null, reach: 20, better: 'lower' };
    }
    throw new Error('this machine sustains no share of the load');
  });
