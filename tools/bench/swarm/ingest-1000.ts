// Benchmark `ingest-1000`: five real voters (`seed` and `join --as-seed`, from a release build) receive one window per
// second from each of 1,000 lightweight senders for ten minutes. The windows are recorded from a real SIP, WebRTC and
// HTTP run, every disk sync takes at least 5 ms, and one aggregator is killed halfway. The result is the CPU time of
// the coordinator's event loop, and the benchmark fails unless the report has every window exactly once. INGEST_NODES
// (at least 51), INGEST_SECONDS and INGEST_VOTERS (3 or 5) change the size.

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeTicket } from '../../../bootstrap/ticket.ts';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { environmentVariable } from '../../../node/adapters/environment.ts';
import { isLargeSwarm } from '../../../node/core/config.ts';
import { isJoint } from '../../../node/core/quorum.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { RUN_FILES } from '../../../node/runtime/run-folder.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import {
  type HarnessProcess,
  kill,
  rootPath,
  type SwarmHarness,
  sleep,
  statusOf,
  ticketOf,
  until,
  withSwarmHarness,
} from '../../lab/swarm-harness.ts';
import { REGIONS, SenderFleet } from './ingest-1000/fleet.ts';
import type { VoterSample } from './ingest-1000/probe.ts';
import { CHECKED_METRIC, recordWindows, replayedScenario } from './ingest-1000/recording.ts';

export const about = "1,000 senders of real windows, slow syncs and a killed voter: percent of a core used by the coordinator's event loop";
export const minutesMax = 30;

const SYNC_MS = 5;
const LOOP_PERCENT_MAX = 60;
const STALL_MS_MAX = 200;
/** Allows for the timeline's growth in its first hour, after which it stops growing, and for measurement noise. */
const GROWTH_MB_PER_MIN_MAX = 10;
/**
 * Memory growth is evaluated on this last fraction of the run, because heaps take a minute to stabilize, also after the
 * voter is killed.
 */
const SETTLED_FRACTION = 0.4;
const FORMING_MS_MAX = 600_000;

interface Size {
  readonly nodes: number;
  readonly seconds: number;
  readonly voters: number;
}

interface Goal {
  readonly goal: string;
  readonly result: string;
  readonly isMet: boolean;
}

interface Voter extends HarnessProcess {
  readonly name: string;
}

function sizeOf(quick: boolean): Size {
  const read = (name: string, fallback: number): number => Number(environmentVariable(`INGEST_${name}`) ?? fallback);
  const size = {
    nodes: read('NODES', quick ? 51 : 1000),
    seconds: read('SECONDS', quick ? 10 : 600),
    voters: read('VOTERS', quick ? 3 : 5),
  };
  const isValid = Object.values(size).every(Number.isInteger) && size.seconds >= 10 && [3, 5].includes(size.voters);
  if (isValid && isLargeSwarm({ expectNodes: size.nodes })) return size;
  throw new Error('INGEST_NODES must be at least 51, INGEST_SECONDS at least 10, and INGEST_VOTERS 3 or 5');
}

async function startVoters(harness: SwarmHarness, { nodes, seconds, voters }: Size): Promise<{ ticket: string; started: Voter[] }> {
  const shim = join(harness.folder, 'slow-sync.so');
  execFileSync('cc', ['-O2', '-shared', '-fPIC', `-DSYNC_MS=${SYNC_MS}`, '-o', shim, join(rootPath, 'tools/bench/c/slow-sync.c')]);
  const inside = ['env', `LD_PRELOAD=${shim}`, `NODE_OPTIONS=--import=${new URL('ingest-1000/probe.ts', import.meta.url).href}`];
  const start = (index: number, args: readonly string[], ticket?: string): Voter => {
    const name = `voter-${index}`;
    const labels = ['--label', `name=${name}`, '--label', `region=region-${index % REGIONS}`];
    const flags = ['--data', join(harness.folder, name), '--listen', '/ip4/127.0.0.1/tcp/0', ...labels];
    return { name, ...harness.start([...args, ...flags], ticket === undefined ? { inside } : { inside, ticket }) };
  };
  const scenario = harness.writeScenario(replayedScenario(nodes, seconds));
  const sizeFlags = ['--expect-nodes', String(nodes), '--seeds', String(voters), '--join-within', `${FORMING_MS_MAX / 1000}s`];
  const seed = start(0, ['seed', '--scenario', scenario, ...sizeFlags]);
  const ticket = await ticketOf(seed);
  return { ticket, started: [seed, ...Array.from({ length: voters - 1 }, (_, index) => start(index + 1, ['join', '--as-seed'], ticket))] };
}

function samplesOf(harness: SwarmHarness, { pid }: Voter, fromMs: number, toMs: number): VoterSample[] {
  const lines = readFileSync(join(harness.folder, `samples-${pid}.jsonl`), 'utf8')
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line) as VoterSample).filter(({ wallMs }) => wallMs >= fromMs && wallMs <= toMs);
}

/** Returns the least-squares slope of the resident memory, in MB per minute. */
function memorySlope(samples: readonly VoterSample[]): number {
  const mean = (value: (sample: VoterSample) => number): number => samples.reduce((sum, sample) => sum + value(sample), 0) / samples.length;
  const [middleMs, middleBytes] = [mean(({ wallMs }) => wallMs), mean(({ residentBytes }) => residentBytes)];
  const covariance = mean(({ wallMs, residentBytes }) => (wallMs - middleMs) * (residentBytes - middleBytes));
  return (covariance / mean(({ wallMs }) => (wallMs - middleMs) ** 2)) * 0.06;
}

function costsOf(samples: readonly VoterSample[], nodes: number) {
  const [first, last] = [samples[0]!, samples.at(-1)!];
  const perMs = (field: keyof VoterSample): number => (last[field] - first[field]) / (last.wallMs - first.wallMs);
  return {
    loopPercent: 100 * perMs('loopCpuMs'),
    activePercent: 100 * perMs('loopActiveMs'),
    processPercent: 100 * perMs('processCpuMs'),
    cpuUsPerWindow: (1e6 * perMs('processCpuMs')) / nodes,
    stallMs: Math.max(...samples.slice(1).map(({ stallMs }) => stallMs)),
    residentMb: last.residentBytes / 1e6,
    slopeMbPerMin: memorySlope(samples.slice(-Math.max(2, Math.round(samples.length * SETTLED_FRACTION)))),
    kilobytesPerWindow: perMs('writtenBytes') / nodes,
  };
}

type Costs = ReturnType<typeof costsOf> & { readonly reportMb: number };

const COLUMNS: Readonly<Record<keyof Costs, string>> = {
  loopPercent: 'loop CPU %',
  activePercent: 'loop active %',
  processPercent: 'process CPU %',
  cpuUsPerWindow: 'CPU us/window',
  stallMs: 'longest stall ms',
  residentMb: 'resident MB',
  slopeMbPerMin: 'MB/min',
  reportMb: 'MB more for report',
  kilobytesPerWindow: 'kB written/window',
};

function printCosts(costs: ReadonlyMap<Voter, Costs>, coordinator: Voter): void {
  console.log(['voter   ', ...Object.values(COLUMNS)].join('  '));
  for (const [voter, values] of costs) {
    const cells = Object.entries(COLUMNS).map(([key, title]) => values[key as keyof Costs].toFixed(1).padStart(title.length));
    console.log([`${voter.name}${voter === coordinator ? '*' : ' '}`, ...cells].join('  '));
  }
}

function costGoals({ loopPercent, stallMs }: Costs, all: readonly Costs[]): Goal[] {
  const growth = Math.max(...all.map(({ slopeMbPerMin }) => slopeMbPerMin));
  return [
    {
      goal: `the coordinator's loop under ${LOOP_PERCENT_MAX} % of a core`,
      result: `${loopPercent.toFixed(1)} %`,
      isMet: loopPercent < LOOP_PERCENT_MAX,
    },
    { goal: `its longest stall at most ${STALL_MS_MAX} ms`, result: `${stallMs.toFixed(0)} ms`, isMet: stallMs <= STALL_MS_MAX },
    {
      goal: `memory flat (at most ${GROWTH_MB_PER_MIN_MAX} MB per minute on every voter)`,
      result: `${growth.toFixed(1)} MB per minute`,
      isMet: growth <= GROWTH_MB_PER_MIN_MAX,
    },
  ];
}

/** The other results are meaningless unless these goals are met. */
function deliveryGoals(summary: Summary | null, { state, totals }: SenderFleet, planned: number): Goal[] {
  const { windows, checked, retransmitted } = totals;
  const metrics = summary?.categories.flatMap((category) => category.metrics) ?? [];
  const values = metrics.find(({ metric, tags }) => metric === CHECKED_METRIC && Object.keys(tags).length === 0)?.values;
  const counted = values?.kind === 'counter' ? values.sum : 0;
  const [reported, gaps] = [summary?.integrity.windows ?? 0, summary?.integrity.gaps.length ?? 0];
  const accounts = `${reported} of ${windows} windows and ${counted} of ${checked} ${CHECKED_METRIC} in the report, ${gaps} gaps`;
  return [
    {
      goal: 'each window counted once after a voter is killed',
      result: `${summary === null ? 'no report' : accounts}, ${retransmitted} retransmitted`,
      isMet: summary !== null && reported === windows && counted === checked && gaps === 0,
    },
    {
      goal: 'the run completes at the full rate',
      result: `${windows} windows sent of ${planned} planned, ended as "${state.chain.endReason}"`,
      isMet: state.chain.endReason === 'completed' && windows >= 0.95 * planned,
    },
  ];
}

async function formSwarm(harness: SwarmHarness, fleet: SenderFleet, voters: readonly Voter[]): Promise<void> {
  const wait = (description: string, isMet: () => boolean): Promise<true> =>
    until(description, () => isMet() || null, voters, FORMING_MS_MAX);
  const { state } = fleet;
  await fleet.watch();
  const isComplete = (): boolean => state.chain.voters.size === voters.length && !isJoint(state.chain.committee);
  await wait('the committee is complete', () => isComplete() && [...state.chain.voters].every((voter) => state.facts.hellos.has(voter)));
  await fleet.join();
  await wait('the roster is sealed', () => state.chain.phase !== 'forming');
  const assigned = async () => {
    const status = await statusOf(join(harness.folder, voters[0]!.name));
    return status !== null && status.shardsOwned > 0 ? status : null;
  };
  await fleet.claim(await until('the shards are assigned', assigned, voters, FORMING_MS_MAX, 500));
  await wait('the load starts', () => (fleet.sinceT0Ms() ?? -1) >= 0 || state.chain.down.size > 0);
  if (state.chain.down.size > 0) throw new Error('nodes were declared down before the start: the machine is too busy for this size');
}

async function measure(harness: SwarmHarness, fleet: SenderFleet, voters: readonly Voter[], { nodes, seconds }: Size): Promise<number> {
  const { state } = fleet;
  const [fromMs, term, cpuBefore] = [wallNowMs(), state.coordinator!.term, process.cpuUsage()];
  const name = state.facts.hellos.get(state.coordinator!.node)?.body.capabilities.labels.name;
  const coordinator = voters.find((voter) => voter.name === name)!;
  // The seed is never killed, because it receives the report.
  const killedVoter = voters.findLast((voter) => voter !== coordinator)!;
  await sleep(seconds * 500);
  kill(killedVoter.pid);
  await sleep(seconds * 500);
  const toMs = wallNowMs();
  const { user, system } = process.cpuUsage(cpuBefore);
  const survivors = voters.filter((voter) => voter !== killedVoter);
  const path = join(harness.folder, voters[0]!.name, 'report', RUN_FILES.summary);
  const isSealed = (): true | null => (state.chain.phase === 'sealed' && existsSync(path)) || null;
  await until('the run is sealed', isSealed, survivors, 120_000).catch((error: Error) => console.log(error.message));
  const reportMs = wallNowMs() - toMs;
  // Wait until the voters have taken a sample after the report.
  await sleep(1500);

  const costsOfVoter = (voter: Voter): Costs => {
    const runCosts = costsOf(samplesOf(harness, voter, fromMs, toMs), nodes);
    const later = samplesOf(harness, voter, toMs, Number.POSITIVE_INFINITY).map(
      ({ residentBytes }) => residentBytes / 1e6 - runCosts.residentMb,
    );
    return { ...runCosts, reportMb: Math.max(0, ...later) };
  };
  const costs = new Map(survivors.map((voter) => [voter, costsOfVoter(voter)]));
  printCosts(costs, coordinator);
  console.log(
    `* coordinator; ${state.coordinator!.term - term} elections; the run was sealed ${(reportMs / 1000).toFixed(1)} s after the load`,
  );
  const sendersPercent = (user + system) / 10 / (toMs - fromMs);
  console.log(`the senders used ${sendersPercent.toFixed(0)} % of a core, ${((1e4 * sendersPercent) / nodes).toFixed(0)} us per window`);
  const summary = existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Summary) : null;
  const required = deliveryGoals(summary, fleet, nodes * seconds);
  for (const { goal, result, isMet } of [...costGoals(costs.get(coordinator)!, [...costs.values()]), ...required])
    console.log(`${isMet ? 'met   ' : 'MISSED'}  ${goal}: ${result}`);
  const missed = required.find(({ isMet }) => !isMet);
  if (missed !== undefined) throw new Error(`missed the goal "${missed.goal}"; the machine may be too busy for this size`);
  publish(
    `CPU use of the coordinator's event loop with ${voters.length} voters and ${nodes} senders`,
    amount(costs.get(coordinator)!.loopPercent, '% of a core'),
  );
  for (const { goal, result } of required) publish(goal, result);
  return costs.get(coordinator)!.loopPercent;
}

export function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const size = sizeOf(quick);
  return withSwarmHarness(async (harness) => {
    const recording = await recordWindows(harness, quick ? 6 : 35);
    const bytes = `${(recording.meanBytes / 1000).toFixed(1)} kB`;
    console.log(`${size.voters} voters, ${size.nodes} senders, ${size.seconds} s, windows of ${bytes}, syncs of at least ${SYNC_MS} ms`);
    const { ticket, started } = await startVoters(harness, size);
    const decoded = decodeTicket(ticket, wallNowMs());
    if (!decoded.ok) throw new Error(decoded.problems[0]?.message);
    const fleet = new SenderFleet(decoded.value, recording);
    try {
      await formSwarm(harness, fleet, started);
      const loopPercent = await measure(harness, fleet, started, size);
      return { figure: loopPercent, unit: `% of a core at ${size.nodes} nodes`, baseline: null, reach: LOOP_PERCENT_MAX, better: 'lower' };
    } finally {
      await fleet.stop();
    }
  });
}
