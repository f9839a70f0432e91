// conference-20k: runs two shares of the reference load, and extrapolates the CPU use to 20,000 endpoints from the slope between them.
// The load is `scenarios/conference.yaml`: meetings of five SIP, two H.323 and three WebRTC endpoints, each with 80 kbit/s of audio
// and 150 kbit/s of video in both directions. The whole program is pinned to one core, and the test target runs on the others.
//
// The runs verify who hears and who sees whom, in every protocol. By default, only a sample of the Opus listeners is decoded, and the
// sample of a small run is larger than its due. A third run therefore decodes all of them, which gives the cost of one. The
// extrapolation counts that cost for the default sample of the full load, and in another row for every listener.
//
// The extrapolation is linear and has no headroom. It leaves out the fixed cost, which each node or worker adds once. The prices are
// those of the instances that `plan --mix` chooses. They exclude internet egress, which costs far more, and which `plan` adds for a
// target that is not on loopback.

// Short runs of increasing size find the largest share that passes, unless `--meetings` gives it. The smaller share is a third of it.
// Each run is measured for three minutes (`--minutes`). The result is the number of cores, and its baseline the estimate of `plan`.

import { out } from '../../../node/adapters/terminal.ts';
import { verifySchema } from '../../../node/plan/verify-schema.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { sum } from '../../../node/stats/numbers.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { describeCores } from '../media/harness/harness.ts';
import { describeOutcome, ENDPOINTS_PER_MEETING, type Load, runShare, type Share, scenarioArguments } from './conference/conference-run.ts';
import { fitCosts, type UsePoint } from './conference/cost-fit.ts';

export const about = 'cores and hourly cost of 20,000 verified SIP, H.323 and WebRTC endpoints, from the slope between two loads';
export const minutesMax = 60;

const MEETINGS_ALL = 2_000;
const MEETINGS_STEP = 5;
/** With fewer meetings, the default sample has nearly all Opus listeners, so a third run could not show their cost. */
const MEETINGS_MIN = 10;
const OPUS_GROUP = 'browsers';
const CORES_GOAL = 30;
const TRIAL_S = 15;
const REGIONS = ['aws:us-east-1', 'gce:us-central1'];

const hasPassed = ({ summary }: Share): boolean => summary.verdict.verdict === 'pass';

const describeLoad = ({ meetings, decodesAll }: Load): string =>
  `${amount(meetings * ENDPOINTS_PER_MEETING)} endpoints${decodesAll ? ' with every Opus listener decoded' : ''}`;

async function runAndPrint(harness: SwarmHarness, load: Load, seconds: number): Promise<Share> {
  const share = await runShare(harness, load, seconds);
  const usage = `generator ${share.cores.toFixed(3)} cores, target ${share.targetCores.toFixed(2)}`;
  out(`${describeLoad(load)} for ${seconds} s: ${usage}; ${describeOutcome(share.summary)}`);
  for (const { message } of share.summary.verdict.reasons) out(`  ${message}`);
  return share;
}

async function findLargestShare(harness: SwarmHarness): Promise<number> {
  let meetings = MEETINGS_MIN;
  while (hasPassed(await runAndPrint(harness, { meetings: meetings + MEETINGS_STEP }, TRIAL_S))) meetings += MEETINGS_STEP;
  return meetings;
}

function usePointOf({ meetings, cores, summary }: Share): UsePoint & { readonly opusListeners: number } {
  const row = summary.conversation?.groups.find(({ group }) => group === OPUS_GROUP);
  if (row === undefined) throw new Error(`the run has no listeners in the group ${OPUS_GROUP}`);
  return { meetings, cores, decoded: row.verified, opusListeners: row.listeners };
}

function publishVerification({ verdict, integrity, conversation }: Summary): void {
  const { groups = [], video = [] } = conversation ?? {};
  const unverified = [...groups, ...video].find(({ verified }) => verified === 0);
  if (video.length < groups.length || unverified) throw new Error('the run did not verify the audio and the video of every group');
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

async function planOf(harness: SwarmHarness, load: Load, flags: readonly string[]): Promise<PlanOutput> {
  const command = harness.start(['plan', ...scenarioArguments(harness, load, { hold: '1h' }), '--json', ...flags]);
  await command.ended;
  // The output also has the warnings of standard error.
  const json = /^\{.*/m.exec(command.text())?.[0];
  if (command.exitCode() !== 0 || json === undefined) throw new Error(`plan failed: ${command.text().slice(-1000)}`);
  return JSON.parse(json) as PlanOutput;
}

async function printCosts(harness: SwarmHarness): Promise<void> {
  for (const region of REGIONS) {
    const { totalUsd = 0, lines = [] } = (await planOf(harness, { meetings: MEETINGS_ALL }, ['--mix', region])).cost ?? {};
    const instances = lines.map(({ count, machineType }) => `${count} x ${machineType}`).join(', ');
    publish(`Planned price of the instances for one hour at full size, in ${region}`, `${amount(totalUsd, 'USD')} for ${instances}`);
  }
}

/** Publishes the extrapolation for the full load beside the estimate of `plan`, and returns that estimate. */
async function publishFullLoad(harness: SwarmHarness, cores: number, decodesAll: boolean): Promise<number> {
  const load = { meetings: MEETINGS_ALL, decodesAll };
  const planned = sum((await planOf(harness, load, ['--nodes', '1'])).nodes.map(({ millicores }) => millicores)) / 1000;
  const error = `${amount(100 * Math.abs(planned / cores - 1), '%')} too ${planned < cores ? 'low' : 'high'}`;
  const measurement = decodesAll ? 'The same with every Opus listener decoded' : 'CPU use of 20,000 endpoints, extrapolated';
  publish(measurement, amount(cores, 'cores'), `plan: ${amount(planned, 'cores')}, ${error}`);
  return planned;
}

export const bench = ({ quick, minutes = 3, meetings: size = quick ? MEETINGS_MIN : undefined }: BenchOptions): Promise<BenchResult> =>
  withSwarmHarness(async (harness) => {
    if (size !== undefined && size < MEETINGS_MIN) throw new Error(`--meetings must be at least ${MEETINGS_MIN}`);
    out(describeCores());
    const seconds = quick ? TRIAL_S : minutes * 60;
    const meetings = size ?? (await findLargestShare(harness));
    const small = await runAndPrint(harness, { meetings: Math.round(meetings / 3) }, seconds);
    const large = await runAndPrint(harness, { meetings }, seconds);
    const decoded = await runAndPrint(harness, { meetings, decodesAll: true }, seconds);
    if (![small, large, decoded].every(hasPassed)) throw new Error('a run did not pass; use an idle machine, or fewer --meetings');
    const describeUse = (share: Share): string => `${describeLoad(share)} for ${seconds} s, on ${amount(share.cores, 'cores')}`;
    publish('Load that ran', describeUse(large));
    publishVerification(large.summary);
    publish('CPU use of the test target', amount(large.targetCores, 'cores'));
    publish('Other runs', [small, decoded].map(describeUse).join('; '));
    const costs = fitCosts(usePointOf(small), usePointOf(large), usePointOf(decoded));
    publish('Fixed CPU use of a node with one worker', amount(costs.fixedCores, 'cores'));
    const opusListeners = (usePointOf(large).opusListeners * MEETINGS_ALL) / meetings;
    const coresAt = (sample: number): number => MEETINGS_ALL * costs.meetingCores + sample * opusListeners * costs.decodedCores;
    const figure = coresAt(verifySchema.parse({}).sample);
    const baseline = await publishFullLoad(harness, figure, false);
    await publishFullLoad(harness, coresAt(1), true);
    await printCosts(harness);
    return { figure, unit: 'cores', baseline, reach: CORES_GOAL, better: 'lower' };
  });
