// One trial of `any-node`: a swarm loses one machine, and the operator then stops it from another computer with the
// seed's folder. The target's log, not the swarm, says whether the load continued and when it ended.

import { wallNowMs } from '../../../../node/adapters/clock.ts';
import { DEFAULT_TIMING } from '../../../../node/core/config.ts';
import { type LayoutName, type LayoutNetwork, openLayout } from '../../../lab/network-layouts.ts';
import { type HarnessProcess, kill, type SwarmHarness, sleep, statusOf, until } from '../../../lab/swarm-harness.ts';
import { type LabSwarm, LOAD_NODES, type Member, startSwarm, TEARDOWN_PATH, USERS } from './swarm.ts';

/** The seed is the first coordinator. `departed-seed` gets SIGTERM, and all other roles lose their power. */
export const ROLES = ['seed', 'departed-seed', 'voter', 'non-voter'] as const;
export type Role = (typeof ROLES)[number];

export interface TrialResult {
  readonly wasWarned: boolean;
  /** Every user sent requests after all leases from before the loss had expired. */
  readonly hasSurvived: boolean;
  /** Null if the run had ended. If the laptop can reach no member, the operator logs in to one instead. */
  readonly stop: { readonly from: 'laptop' | 'member'; readonly exitCode: number | null; readonly loadEndedAfterMs: number } | null;
  readonly teardowns: number;
  readonly nodesLeftRunning: number;
  readonly output: string;
}

const WARNING = 'would not survive the loss of';
/** By then, a node without a coordinator has stopped its load and exited. */
const SURVIVAL_MS = DEFAULT_TIMING.graceMs + 4000;
const WAIT_MS_MAX = 90_000;
const POLL_MS = 200;

const isRunning = ({ process }: Member): boolean => process.isRunning();

async function waitWhile(condition: () => boolean): Promise<void> {
  for (let waitedMs = 0; condition() && waitedMs < WAIT_MS_MAX; waitedMs += POLL_MS) await sleep(POLL_MS);
}

/** Returns null if no node has the role, as when the seed is the only voter. */
async function memberWith(role: Role, { seed, loadNodes }: LabSwarm): Promise<Member | null> {
  if (role === 'seed' || role === 'departed-seed') return seed;
  for (const member of loadNodes) {
    const status = await until('a node reports its status', () => statusOf(member.folder), [member.process]);
    const isVoter = status.nodes.some(({ node, voter }) => voter && node === status.node);
    if (isVoter === (role === 'voter')) return member;
  }
  return null;
}

async function loseAndStop(harness: SwarmHarness, network: LayoutNetwork, role: Role): Promise<TrialResult | null> {
  const swarm = await startSwarm(harness, network);
  const members = [swarm.seed, ...swarm.loadNodes];
  const loadRequests = () => swarm.requests().filter(({ path }) => path !== TEARDOWN_PATH);
  const hasAllUsersSince = (fromMs: number): boolean => {
    const recent = loadRequests().filter(({ atMs }) => atMs >= fromMs);
    return new Set(recent.map(({ path }) => path)).size === USERS;
  };
  await waitWhile(() => !hasAllUsersSince(0));

  const lost = await memberWith(role, swarm);
  if (lost === null) return null;
  if (role !== 'departed-seed') lost.host.disconnect();
  kill(lost.process.pid, role === 'departed-seed' ? 'SIGTERM' : 'SIGKILL');
  await waitWhile(() => isRunning(lost));
  const survivedAtMs = wallNowMs() + SURVIVAL_MS;
  await waitWhile(() => !hasAllUsersSince(survivedAtMs) && members.some(isRunning));
  const hasSurvived = hasAllUsersSince(survivedAtMs);

  const survivors = members.filter(isRunning);
  const from = survivors.some(({ host }) => host.publicAddress !== null) ? 'laptop' : 'member';
  const operatorHost = from === 'laptop' ? network.laptop : survivors[0]?.host;
  const stoppedAtMs = wallNowMs();
  const command = operatorHost === undefined ? null : harness.start(['stop', swarm.seed.folder], { inside: operatorHost.inside });
  await waitWhile(() => command?.isRunning() === true);
  if (command?.exitCode() === 0) await waitWhile(() => members.some(isRunning));
  const loadEndedAfterMs = (loadRequests().at(-1)?.atMs ?? 0) - stoppedAtMs;
  return {
    wasWarned: swarm.textBeforeLoad.includes(WARNING),
    hasSurvived,
    stop: command === null ? null : { from, exitCode: command.exitCode(), loadEndedAfterMs },
    teardowns: swarm.requests().filter(({ path }) => path === TEARDOWN_PATH).length,
    nodesLeftRunning: members.filter(isRunning).length,
    output: [...members.map(({ process }) => process), command].map((each) => each?.text().slice(-1200) ?? '').join('\n---\n'),
  };
}

/** Returns null if no node has the role in this layout. */
export async function runTrial(harness: SwarmHarness, layout: LayoutName, role: Role): Promise<TrialResult | null> {
  const network = await openLayout(layout, LOAD_NODES);
  const processes: HarnessProcess[] = [];
  const start: SwarmHarness['start'] = (args, options) => {
    const started = harness.start(args, options);
    processes.push(started);
    return started;
  };
  try {
    return await loseAndStop({ ...harness, start }, network, role);
  } finally {
    for (const { pid } of processes.filter((each) => each.isRunning())) kill(pid);
    network.close();
  }
}
