// conference-20k: runs a share of the reference load, and extrapolates its CPU use to 20,000 endpoints. The load is
// `scenarios/conference.yaml`: meetings of five SIP, two H.323 and three WebRTC endpoints, each with 80 kbit/s of audio and 150
// kbit/s of video in both directions. The whole program is pinned to one core, and the test target mixes the audio on the others.
//
// The run verifies who hears whom, with the default sample of Opus listeners. Each WebRTC participant must also see another member.
// The target echoes the video of SIP and H.323 callers, so they are not required to see anyone.
//
// The extrapolation is linear and has no headroom. It also multiplies the fixed costs of a node and its minimum sample of
// listeners, which a fuller node shares among more endpoints. The prices are those of the instances that `plan --mix` chooses. They
// exclude internet egress, which costs far more, and which `plan` adds for a target that is not on loopback.

// Short runs of increasing size find the largest share that passes. It then runs for ten minutes (`--minutes`), and is reduced if
// it does not pass. `--meetings` runs one share of that size instead. The result is the error of the CPU use that `plan` predicts.

import { out } from '../../../node/adapters/terminal.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { sum } from '../../../node/stats/numbers.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { describeCores } from '../media/harness/harness.ts';
import { describeOutcome, ENDPOINTS_PER_MEETING, runShare, type Share, scenarioArguments } from './conference/conference-run.ts';

export const about = 'cores and hourly cost of 20,000 verified SIP, H.323 and WebRTC endpoints, from the largest share that fits';
export const minutesMax = 60;

const MEETINGS_ALL = 2_000;
const MEETINGS_STEP = 5;
const TRIAL_S = 15;
const REGIONS = ['aws:us-east-1', 'gce:us-central1'];

const hasPassed = ({ summary }: Share): boolean => summary.verdict.verdict === 'pass';

async function runAndPrint(harness: SwarmHarness, meetings: number, seconds: number): Promise<Share> {
  const share = await runShare(harness, meetings, seconds);
  const usage = `generator ${share.cores.toFixed(3)} cores, target ${share.targetCores.toFixed(2)}`;
  out(`${meetings * ENDPOINTS_PER_MEETING} endpoints for ${seconds} s: ${usage}; ${describeOutcome(share.summary)}`);
  for (const { message } of share.summary.verdict.reasons) out(`  ${message}`);
  return share;
}

async function runLargestShare(harness: SwarmHarness, seconds: number): Promise<Share> {
  let meetings = MEETINGS_STEP;
  while (hasPassed(await runAndPrint(harness, meetings + MEETINGS_STEP, TRIAL_S))) meetings += MEETINGS_STEP;
  for (; meetings > 0; meetings -= MEETINGS_STEP) {
    const share = await runAndPrint(harness, meetings, seconds);
    if (hasPassed(share)) return share;
  }
  throw new Error('this machine sustains no share of the load');
}

function publishVerification({ verdict, integrity, conversation }: Summary): void {
  const { groups = [], video = [] } = conversation ?? {};
  if (sum(groups.map(({ verified }) => verified)) === 0) throw new Error('the run verified no listener');
  const percent = (ratio: number | null, verb: string): string => (ratio === null ? '' : `, who ${verb} ${amount(100 * ratio, '%')}`);
  const listeners = groups.map((row) => `${row.group}: ${row.verified} of ${row.listeners}${percent(row.heardRatio, 'heard')}`);
  const viewers = video.map((row) => `${row.group}: ${row.verified} of ${row.viewers}${percent(row.seenRatio, 'saw')}`);
  publish('Verdict', `${verdict.verdict}, with ${integrity.windowsTainted} of ${integrity.windows} windows tainted`);
  publish('Verified listeners', listeners.join('; '));
  publish('Verified viewers', viewers.join('; '));
}

interface PlanOutput {
  readonly nodes: readonly { readonly millicores: number }[];
  readonly cost?: { readonly totalUsd: number; readonly lines: readonly { count: number; machineType: string }[] };
}

async function planOf(harness: SwarmHarness, meetings: number, flags: readonly string[]): Promise<PlanOutput> {
  const command = harness.start(['plan', ...scenarioArguments(harness, { meetings, hold: '1h' }), '--json', ...flags]);
  await command.ended;
  // The output also has the warnings of standard error.
  const json = /^\{.*/m.exec(command.text())?.[0];
  if (command.exitCode() !== 0 || json === undefined) throw new Error(`plan failed: ${command.text().slice(-1000)}`);
  return JSON.parse(json) as PlanOutput;
}

async function printCosts(harness: SwarmHarness): Promise<void> {
  for (const region of REGIONS) {
    const { totalUsd = 0, lines = [] } = (await planOf(harness, MEETINGS_ALL, ['--mix', region])).cost ?? {};
    const instances = lines.map(({ count, machineType }) => `${count} x ${machineType}`).join(', ');
    publish(`Planned price of the instances for one hour at full size, in ${region}`, `${amount(totalUsd, 'USD')} for ${instances}`);
  }
}

export const bench = ({ quick, minutes = 10, meetings: size = quick ? MEETINGS_STEP : undefined }: BenchOptions): Promise<BenchResult> =>
  withSwarmHarness(async (harness) => {
    out(describeCores());
    const seconds = quick ? TRIAL_S : minutes * 60;
    const share = await (size === undefined ? runLargestShare(harness, seconds) : runAndPrint(harness, size, seconds));
    const { meetings, cores, targetCores, summary } = share;
    const planned = sum((await planOf(harness, meetings, ['--nodes', '1'])).nodes.map(({ millicores }) => millicores)) / 1000;
    const load = `${amount(meetings * ENDPOINTS_PER_MEETING)} endpoints for ${seconds} s, on ${amount(cores, 'cores')}`;
    publish('Load that ran', load, `plan: ${amount(planned, 'cores')}`);
    publishVerification(summary);
    publish('CPU use of the test target', amount(targetCores, 'cores'));
    const extrapolated = hasPassed(share) ? amount((cores * MEETINGS_ALL) / meetings, 'cores') : 'None, because the run did not pass';
    publish('CPU use of 20,000 endpoints, extrapolated', extrapolated);
    await printCosts(harness);
    return { figure: 100 * Math.abs(planned / cores - 1), unit: '% error of the plan', baseline: null, reach: 20, better: 'lower' };
  });
