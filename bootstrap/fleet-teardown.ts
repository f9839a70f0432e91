// Tears down a fleet: terminates all resources of a run in every region, and reports success only once that is confirmed.
//
// Provider lists are eventually consistent, so instances are terminated by the IDs from the launch, whether listed or
// not. If those IDs may be incomplete, the region is polled for as long as an instance could still appear. One deadline
// limits the whole teardown. Anything left is reported and stays in the record for `reap`. An existing host that
// fails is named, and the teardown does not wait for it. Results are collected before they are deleted (fleet-reports.ts).

import type { Problem } from '../node/base/errors.ts';
import { plural } from '../node/stats/units.ts';
import type { Cloud, CloudError, Instance, InstanceFilter } from './cloud.ts';
import { isAlive, isOnHost } from './cloud.ts';
import { pollCensus } from './fleet-census.ts';
import { cloudOf, type FleetComponents, type FleetRecord, type FleetRegion } from './fleet-record.ts';
import { collectFromDisks, createSwarmCollection, REPORT_LEFT, reportSourcesOf } from './fleet-reports.ts';
import { regionText } from './host-list.ts';

/** Number of consecutive empty lists before a region of an eventually consistent provider counts as clean. */
const EMPTY_POLLS = 3;
/** Poll interval; a longer one would only slow a rollback. After the first few polls, the slow interval applies. */
const POLL_MS = 2_000;
const FAST_POLLS = 10;
const SLOW_POLL_MS = 10_000;
/**
 * Maximum time until a new instance is listed. Usually seconds, but EC2 only promises minutes ("Eventual consistency in
 * the Amazon EC2 API").
 */
export const LIST_DELAY_MS_MAX = 5 * 60_000;
/** Deadline for the teardown. Instances rarely take more than two minutes to terminate, so beyond this the operator must investigate. */
export const TEARDOWN_MS_MAX = 10 * 60_000;
const POLLS_MAX = 300;
/** Interval between progress messages, and the time that a provider may wait for pending deletions before it reports them. */
const PROGRESS_INTERVAL_MS = 30_000;
/** Credential and permission errors do not resolve on their own, unlike an unreachable login service. */
const FATAL_CAUSES: readonly CloudError['cause'][] = ['credentials', 'permission'];
const FATAL_ERROR_MS = 20_000;
/** Time for the user to notice the message and log in again. The deadline is extended by the time that this took. */
export const LOGIN_MS_MAX = 10 * 60_000;
/** The second attempt helps if a busy sshd has dropped a connection. Each one can take the time of a connection timeout. */
const HOST_ATTEMPTS = 2;
const HOST_LEFT = 'QUILT_HOST_LEFT';

type TeardownProblem = Problem & Partial<CloudError>;

/** Whether a problem of the teardown concerns only what remains on the user's own hosts, where nothing is billed. */
export const isUnbilledLeftover = ({ code }: Problem): boolean => code === HOST_LEFT || code === REPORT_LEFT;

interface RegionOutcome {
  readonly problems: readonly Problem[];
  /** The instances that the last list showed as ended. */
  readonly ended: readonly Instance[];
}

/** Terminates all instances of the run, and deletes its record if nothing is left. Returns the problems with whatever remains. */
export async function terminateFleet(components: FleetComponents, record: FleetRecord): Promise<readonly Problem[]> {
  const collectFromSwarm = createSwarmCollection(components, record);
  const regions = record.places.map((place) => ({ ...place, outcome: terminateInRegion(components, place, record, collectFromSwarm) }));
  // Neither waits for the other: the copying of reports, and the termination of instances that are billed.
  const collect = async (): Promise<readonly Problem[]> => {
    const withDisks = regions.filter(({ cloud }) => cloudOf(components, cloud).reports !== undefined);
    const sources = withDisks.map(async ({ cloud, outcome }) => reportSourcesOf(components, cloud, (await outcome).ended));
    return collectFromDisks(components, record.runId, (await Promise.all(sources)).flat());
  };
  const problems = (await Promise.all([...regions.map(async ({ outcome }) => (await outcome).problems), collect()])).flat();
  if (problems.length === 0) components.journal.remove(record.runId);
  return problems;
}

/**
 * Waits for instances to terminate on their own after their nodes leave. Returns true once none is listed, or false
 * after `pollsMax` polls. In both cases the caller then runs `terminateFleet`, which terminates the rest and releases
 * their network resources.
 */
export async function awaitSelfTermination(components: FleetComponents, record: FleetRecord, pollsMax: number): Promise<boolean> {
  // An unresponsive provider can use up the time of all polls in the first one.
  const untilMs = components.wallNowMs() + pollsMax * POLL_MS;
  const isOver = (): boolean => components.wallNowMs() >= untilMs;
  let polls = 0;
  for await (const { alive, silentRegions } of pollCensus(components, record, { pollMs: POLL_MS, isOver })) {
    if (alive.length === 0 && silentRegions.every(({ errors }) => errors.every(isHostError))) return true;
    if (++polls === pollsMax) break;
  }
  return false;
}

const isHostError = ({ host }: Partial<CloudError>): boolean => host !== undefined;

/** Returns the time from which the providers' lists include everything that was launched. */
function allListedWallMs({ launched, expiresWallMs }: FleetRecord, nowMs: number): number {
  if (launched !== undefined) return Math.min(launched.wallMs, nowMs) + LIST_DELAY_MS_MAX;
  return expiresWallMs <= nowMs ? nowMs : nowMs + LIST_DELAY_MS_MAX;
}

async function terminateInRegion(
  components: FleetComponents,
  { cloud, region }: FleetRegion,
  record: FleetRecord,
  collectFromSwarm: () => Promise<void>,
): Promise<RegionOutcome> {
  const { sleep, wallNowMs, onProgress } = components;
  const { runId, launched } = record;
  const provider = cloudOf(components, cloud);
  const startedMs = wallNowMs();
  const allListedMs = provider.hasConsistentList === true ? startedMs : allListedWallMs(record, startedMs);
  const areIdsComplete = launched !== undefined && launched.isUnclear !== true;
  const recordedInstances = (launched?.machines ?? []).filter((instance) => instance.cloud === cloud && instance.region === region);
  const emptyPollsMin = provider.hasConsistentList === true ? 1 : EMPTY_POLLS;
  const isSpareHost = (problem: TeardownProblem): boolean =>
    isHostError(problem) && areIdsComplete && !recordedInstances.some((instance) => isOnHost(instance, problem));
  let problems: readonly Problem[] = [];
  let emptyPolls = 0;
  let hostAttempts = 0;
  let reportedMs = startedMs;
  let fatalSinceMs: number | null = null;
  let deadlineMs = startedMs + TEARDOWN_MS_MAX;
  let rejectedSinceMs: number | null = null;
  await provider.abortTransfers?.(region);
  for (let poll = 0; poll < POLLS_MAX; poll++) {
    if (poll > 0) await sleep(poll < FAST_POLLS && rejectedSinceMs === null ? POLL_MS : SLOW_POLL_MS);
    const nowMs = wallNowMs();
    if (nowMs >= deadlineMs) break;
    const lateIds = nowMs < allListedMs ? recordedInstances.map(({ id }) => id) : [];
    const untilMs = Math.min(nowMs + PROGRESS_INTERVAL_MS, deadlineMs);
    const pollResult = await listAndTerminate(provider, { region, runId }, lateIds, untilMs, collectFromSwarm);
    const { ended } = pollResult;
    if (pollResult.hasTerminated && provider.reports === undefined) components.collector?.onDisksLost?.();
    problems = pollResult.problems.filter((problem) => !isSpareHost(problem));
    emptyPolls = pollResult.alive === 0 && problems.length === 0 ? emptyPolls + 1 : 0;
    if (emptyPolls >= emptyPollsMin && (areIdsComplete || nowMs >= allListedMs)) return { problems, ended };
    // If other hosts accept the login, a new one would not help.
    const isLoginSuspect = !(pollResult.isListed && problems.every(isHostError));
    const rejection = components.awaitsLogin === true && isLoginSuspect ? problems.find(isRejectedLogin) : undefined;
    if (rejection === undefined && problems.length > 0 && problems.every(isHostError)) hostAttempts += 1;
    if (hostAttempts >= HOST_ATTEMPTS && pollResult.alive === 0 && problems.every(isHostError))
      return { problems: hostLeftProblems(runId, problems), ended };
    if (rejection !== undefined) {
      if (rejectedSinceMs === null) onProgress?.(loginRequest(rejection, runId));
      rejectedSinceMs ??= nowMs;
      const waitedMs = wallNowMs() - rejectedSinceMs;
      if (waitedMs >= LOGIN_MS_MAX) break;
      deadlineMs = startedMs + TEARDOWN_MS_MAX + waitedMs;
    }
    fatalSinceMs = rejection === undefined && isFatal(problems) ? (fatalSinceMs ?? nowMs) : null;
    if (fatalSinceMs !== null && wallNowMs() - fatalSinceMs >= FATAL_ERROR_MS) break;
    if (wallNowMs() - reportedMs < PROGRESS_INTERVAL_MS) continue;
    reportedMs = wallNowMs();
    onProgress?.(
      `${cloud} ${regionText(region)}: still terminating run ${runId}: ${reasonOf({ ...pollResult, problems }, allListedMs - reportedMs)}`,
    );
  }
  const message = `${cloud} ${regionText(region)}: instances, disks or addresses of run ${runId} may remain`;
  const hint = `run quilt-swarm reap ${runId}, or delete them in the provider's console`;
  return { problems: [{ code: 'QUILT_FLEET_LEFT', message, hint }, ...problems], ended: [] };
}

const hostLeftProblems = (runId: string, errors: readonly TeardownProblem[]): Problem[] =>
  [...new Map(errors.map(({ host, message }) => [host, message]))].map(([host, message]) => ({
    code: HOST_LEFT,
    message: `the files of run ${runId} remain on ${host} (${message})`,
    hint: `run quilt-swarm reap ${runId} when the host is back; a node that is still running there ends on its own`,
  }));

interface PollResult extends RegionOutcome {
  readonly isListed: boolean;
  readonly alive: number;
  /** Whether this poll found live instances, and the provider terminated any. */
  readonly hasTerminated: boolean;
}

/** `lateIds` holds instances that were launched but may not be listed yet. */
async function listAndTerminate(
  provider: Cloud,
  filter: InstanceFilter & { readonly runId: string },
  lateIds: readonly string[],
  untilWallMs: number,
  collectFromSwarm: () => Promise<void>,
): Promise<PollResult> {
  const listed = await provider.list(filter);
  if (!listed.ok) return { isListed: false, alive: 0, hasTerminated: false, ended: [], problems: listed.problems };
  const listedIds = new Set(listed.value.map(({ id }) => id));
  const alive = listed.value.filter(isAlive).map(({ id }) => id);
  if (alive.length > 0) await collectFromSwarm();
  const { terminated, errors } = await provider.terminate(filter, [...alive, ...lateIds.filter((id) => !listedIds.has(id))], untilWallMs);
  const ended = listed.value.filter((instance) => !isAlive(instance));
  const hasTerminated = alive.length > 0 && terminated.length > 0;
  return { isListed: true, alive: alive.length, hasTerminated, ended, problems: [...(listed.unreachable ?? []), ...errors] };
}

const isRejectedLogin = ({ cause }: TeardownProblem): boolean => cause === 'credentials';

const loginRequest = ({ message }: Problem, runId: string): string =>
  `${message}; log in again in another terminal: the teardown waits for ${LOGIN_MS_MAX / 60_000} minutes. If the credentials are in ` +
  `environment variables, press Ctrl-C three times, renew them, and run quilt-swarm reap ${runId}`;

const isFatal = (problems: readonly TeardownProblem[]): boolean =>
  problems.length > 0 && problems.every(({ cause }) => cause !== undefined && FATAL_CAUSES.includes(cause));

function reasonOf({ alive, problems: [first] }: PollResult, lateMs: number): string {
  if (first !== undefined) return first.message;
  if (alive > 0) return `${plural(alive, 'instance')} ${alive === 1 ? 'is' : 'are'} shutting down`;
  return `its launch was interrupted, and an instance may be listed late: polling for ${Math.ceil(Math.max(0, lateMs) / 60_000)} more minutes`;
}
