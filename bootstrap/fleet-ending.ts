// Tears down a fleet: terminates all resources of a run in every region, and reports success only once that is confirmed.
//
// Provider lists are eventually consistent, so instances are terminated by the IDs from the launch, whether listed or
// not. If those IDs may be incomplete, the region is polled for as long as an instance could still appear. One deadline
// limits the whole teardown. Anything left is reported and stays in the record for `reap`.

import type { Problem } from '../node/base/errors.ts';
import type { Cloud, InstanceFilter, Refusal } from './cloud.ts';
import { cloudOf, type FleetComponents, type FleetPlace, type FleetRecord, isAlive } from './fleet-record.ts';

/** Number of consecutive empty lists before a region of an eventually consistent provider counts as clean. */
const EMPTY_LOOKS = 3;
/** Poll interval; a longer one would only slow a rollback. After the first few polls, the slow interval applies. */
const LOOK_MS = 2_000;
const QUICK_LOOKS = 10;
const SLOW_LOOK_MS = 10_000;
/**
 * Maximum time until a new instance is listed. Usually seconds, but EC2 only promises minutes ("Eventual consistency in
 * the Amazon EC2 API").
 */
export const LISTED_MS_MAX = 5 * 60_000;
/** Deadline for the teardown. Instances rarely take more than two minutes to terminate, so beyond this the operator must investigate. */
export const END_MS_MAX = 10 * 60_000;
const LOOKS_MAX = 300;
/** Interval between progress messages, and the time that a provider may wait for pending deletions before it reports them. */
const WORDS_MS = 30_000;
/** Credential and permission errors do not resolve on their own, unlike an unreachable login service. */
const HOPELESS: readonly Refusal['cause'][] = ['credentials', 'permission'];
const HOPELESS_MS = 20_000;

/** Terminates all instances of the run, and deletes its record if nothing is left. Returns the problems with whatever remains. */
export async function endFleet(components: FleetComponents, record: FleetRecord): Promise<readonly Problem[]> {
  const left = (await Promise.all(record.places.map((place) => endPlace(components, place, record)))).flat();
  if (left.length === 0) components.journal.forget(record.runId);
  return left;
}

/**
 * Waits for instances to terminate on their own after their nodes leave. Returns true once none is listed, or false
 * after `pollsMax` polls. In both cases the caller then runs `terminateFleet`, which terminates the rest and releases
 * their network resources.
 */
export async function awaitEnds(components: FleetComponents, { runId, places }: FleetRecord, looksMax: number): Promise<boolean> {
  const beganMs = components.wallNowMs();
  for (let look = 0; look < looksMax; look++) {
    if (look > 0) await components.sleep(LOOK_MS);
    // An unresponsive provider can use up the time of all polls in the first one.
    if (components.wallNowMs() - beganMs >= looksMax * LOOK_MS) return false;
    const listed = await Promise.all(places.map(({ cloud, region }) => cloudOf(components, cloud).list({ region, runId })));
    if (listed.every((result) => result.ok && !result.value.some(isAlive))) return true;
  }
  return false;
}

/** Returns the time from which the providers' lists include everything that was launched. */
function listedWallMs({ launched, expiresWallMs }: FleetRecord, nowMs: number): number {
  if (launched !== undefined) return Math.min(launched.wallMs, nowMs) + LISTED_MS_MAX;
  return expiresWallMs <= nowMs ? nowMs : nowMs + LISTED_MS_MAX;
}

async function endPlace(components: FleetComponents, { cloud, region }: FleetPlace, record: FleetRecord): Promise<readonly Problem[]> {
  const { sleep, wallNowMs, say } = components;
  const { runId, launched } = record;
  const vendor = cloudOf(components, cloud);
  const beganMs = wallNowMs();
  const allListedMs = vendor.listsAtOnce === true ? beganMs : listedWallMs(record, beganMs);
  const isWhole = launched !== undefined && launched.isUnclear !== true;
  const known = (launched?.machines ?? []).filter((machine) => machine.cloud === cloud && machine.region === region);
  const emptyLooksMin = vendor.listsAtOnce === true ? 1 : EMPTY_LOOKS;
  let problems: readonly Problem[] = [];
  let emptyLooks = 0;
  let saidMs = beganMs;
  let hopelessMs: number | null = null;
  for (let look = 0; look < LOOKS_MAX; look++) {
    if (look > 0) await sleep(look < QUICK_LOOKS ? LOOK_MS : SLOW_LOOK_MS);
    const nowMs = wallNowMs();
    if (nowMs - beganMs >= END_MS_MAX) break;
    const lateIds = nowMs < allListedMs ? known.map(({ id }) => id) : [];
    const untilMs = Math.min(nowMs + WORDS_MS, beganMs + END_MS_MAX);
    const seen = await lookAndEnd(vendor, { region, runId }, lateIds, untilMs);
    problems = seen.problems;
    emptyLooks = seen.alive === 0 && problems.length === 0 ? emptyLooks + 1 : 0;
    if (emptyLooks >= emptyLooksMin && (isWhole || nowMs >= allListedMs)) return [];
    hopelessMs = isHopeless(problems) ? (hopelessMs ?? nowMs) : null;
    if (hopelessMs !== null && wallNowMs() - hopelessMs >= HOPELESS_MS) break;
    if (wallNowMs() - saidMs < WORDS_MS) continue;
    saidMs = wallNowMs();
    say?.(`${cloud} ${region}: still terminating run ${runId}: ${reasonOf(seen, allListedMs - saidMs)}`);
  }
  const message = `${cloud} ${region}: instances, disks or addresses of run ${runId} may remain`;
  return [
    { code: 'QUILT_FLEET_LEFT', message, hint: `run quilt-swarm reap ${runId}, or delete them in the provider's console` },
    ...problems,
  ];
}

interface Seen {
  readonly alive: number;
  readonly problems: readonly Problem[];
}

/** `lateIds` holds instances that were launched but may not be listed yet. */
async function lookAndEnd(
  vendor: Cloud,
  filter: InstanceFilter & { readonly runId: string },
  lateIds: readonly string[],
  untilWallMs: number,
): Promise<Seen> {
  const listed = await vendor.list(filter);
  if (!listed.ok) return { alive: 0, problems: listed.problems };
  const shown = new Set(listed.value.map(({ id }) => id));
  const alive = listed.value.filter(isAlive).map(({ id }) => id);
  const { refusals } = await vendor.terminate(filter, [...alive, ...lateIds.filter((id) => !shown.has(id))], untilWallMs);
  return { alive: alive.length, problems: refusals };
}

const isHopeless = (problems: readonly (Problem & Partial<Refusal>)[]): boolean =>
  problems.length > 0 && problems.every(({ cause }) => cause !== undefined && HOPELESS.includes(cause));

function reasonOf({ alive, problems: [first] }: Seen, lateMs: number): string {
  if (first !== undefined) return first.message;
  if (alive > 0) return `${alive} instances are shutting down`;
  return `its launch was interrupted, and an instance may be listed late: polling for ${Math.ceil(Math.max(0, lateMs) / 60_000)} more minutes`;
}
