// Finds and terminates runs that may have leaked resources, for `reap` and `reap --watch`: those recorded on this
// computer, and those with tagged resources in the given regions. A region that cannot be listed is reported as a
// problem, never as empty.

import { checkAccountMatches } from '../../../bootstrap/fleet-accounts.ts';
import type { FleetRegion } from '../../../bootstrap/fleet-record.ts';
import { terminateFleet } from '../../../bootstrap/fleet-teardown.ts';
import { formatRegion } from '../../../bootstrap/host-list.ts';
import type { LaunchRecord } from '../../../bootstrap/launch-journal.ts';
import type { LaunchJournals } from '../../../bootstrap/launch-journals.ts';
import { stateOfLauncher } from '../../../bootstrap/launcher.ts';
import { groupTaggedResources, type RunExpiryInfo, type TaggedRun } from '../../../bootstrap/orphaned-runs.ts';
import { checkClockSkew } from '../../../bootstrap/provider-clock.ts';
import type { Problem, Result } from '../../base/errors.ts';
import { problemsIn } from '../../base/results.ts';
import { type CollectionEvent, createReapCollector } from './abandoned-report.ts';
import type { LaunchEnvironment, OpenClouds } from './clouds.ts';

export type CloudOpener = (names: readonly string[], launchEnvironment?: LaunchEnvironment) => Promise<Result<OpenClouds>>;

export interface OrphanCandidate extends RunExpiryInfo {
  readonly runId: string;
  /** Regions from its record, and those where its tags were found. */
  readonly places: readonly FleetRegion[];
  readonly record: LaunchRecord | null;
  /** Regions where its tags were found, or that the user named. */
  readonly seenAt: readonly string[];
}

export interface ScannedRegion {
  readonly place: FleetRegion;
  readonly runs: readonly TaggedRun[];
}

export interface OrphanScan {
  readonly runs: readonly OrphanCandidate[];
  /** Regions whose instances were listed. A failure to list their other resources is in `problems`. */
  readonly scanned: readonly ScannedRegion[];
  readonly problems: readonly Problem[];
}

export const formatFleetRegion = ({ cloud, region }: FleetRegion): string => `${cloud} ${region}`;

export async function scanForRuns(places: readonly FleetRegion[], journals: LaunchJournals, open: CloudOpener): Promise<OrphanScan> {
  const { records, problems } = journals.read();
  const results = await Promise.all(places.map((place) => scanRegion(place, open)));
  const scanned = results.flatMap(({ seen }) => seen ?? []);
  const tagged = Map.groupBy(
    scanned.flatMap(({ runs }) => runs),
    ({ runId }) => runId,
  );
  const recorded = new Map(records.map((record) => [record.runId, record]));
  const runs = [...new Set([...recorded.keys(), ...tagged.keys()])].map((runId) =>
    toOrphanCandidate(runId, recorded.get(runId), tagged.get(runId)),
  );
  return { runs, scanned, problems: [...problems, ...results.flatMap((scan) => scan.problems)] };
}

export function toOrphanCandidate(runId: string, record: LaunchRecord | undefined, tagged: readonly TaggedRun[] = []): OrphanCandidate {
  const expiries = tagged.flatMap(({ expiresWallMs }) => expiresWallMs ?? []);
  // Prefer the recorded region, which also has the account.
  const places = new Map(
    [...tagged.map(({ place }) => place), ...(record?.places ?? [])].map((place) => [formatFleetRegion(place), place]),
  );
  return {
    runId,
    places: [...places.values()],
    record: record ?? null,
    seenAt: tagged.map(({ place }) => formatFleetRegion(place)),
    recordedEndMs: record?.expiresWallMs ?? null,
    taggedEndMs: expiries.length === 0 ? null : Math.max(...expiries),
    launcher: launcherStateOf(record),
  };
}

function launcherStateOf(record: LaunchRecord | undefined): RunExpiryInfo['launcher'] {
  if (record?.launcher === undefined) return 'unknown';
  const state = stateOfLauncher(record.launcher);
  return state === 'gone' && record.outlivesLauncher === true ? 'unknown' : state;
}

async function scanRegion(place: FleetRegion, open: CloudOpener): Promise<{ seen: ScannedRegion | null; problems: readonly Problem[] }> {
  try {
    const opened = await open([place.cloud], { places: [place] });
    if (!opened.ok) return { seen: null, problems: opened.problems };
    const cloud = opened.value.cloudOf(place.cloud);
    const listed = await cloud.list({ region: place.region, runId: null });
    if (!listed.ok) return { seen: null, problems: listed.problems };
    const clockProblem = checkClockSkew(place, cloud);
    if (clockProblem !== null) return { seen: null, problems: [clockProblem] };
    const networkResources = (await cloud.listNetworkResources?.(place.region)) ?? { ok: true, value: [] };
    const runs = groupTaggedResources(place, listed.value, networkResources.ok ? networkResources.value : []);
    return { seen: { place, runs }, problems: [...(listed.unreachable ?? []), ...problemsIn([networkResources])] };
  } catch (error) {
    // A bug in one provider module must not hide the resources at the others.
    return {
      seen: null,
      problems: [{ code: 'QUILT_CLOUD_BROKE', message: `${formatRegion(place)}: ${(error as Error).message}` }],
    };
  }
}

/**
 * Terminates a run at each provider independently, so that one failure does not block the rest. Returns the problems
 * with whatever remains, and deletes the run's record if there are none. `emit` receives what became of its results.
 */
export async function reapRun(
  { runId, places, record, seenAt }: OrphanCandidate,
  journals: LaunchJournals,
  open: CloudOpener,
  emit: (event: CollectionEvent) => void,
): Promise<readonly Problem[]> {
  const collection = createReapCollector(runId, record);
  const problemsByCloud = await Promise.all(
    [...Map.groupBy(places, ({ cloud }) => cloud)].map(async ([cloud, cloudRegions]) => {
      const isSeen = (place: FleetRegion): boolean => seenAt.includes(formatFleetRegion(place));
      const { whereabouts, account, launched } = record ?? {};
      // Compare the account variables only if the account itself was not recorded. If the user named the region, or the
      // run was found there, the current account is the intended one.
      const skipsAccountVariableCheck = cloudRegions.every((each) => isSeen(each) || each.account !== undefined);
      const opened = await open([cloud], { places, whereabouts, account: skipsAccountVariableCheck ? undefined : account });
      if (!opened.ok) return opened.problems;
      const { fleet } = opened.value;
      const collector = collection.collectorFor(fleet);
      const results = await Promise.all(
        cloudRegions.map(async (place) => ({ place, accountProblem: await checkAccountMatches(fleet, place) })),
      );
      const regionsToReap = results
        .filter(({ place, accountProblem }) => accountProblem === null || isSeen(place))
        .map(({ place }) => place);
      // A single provider's result does not determine whether the record can be deleted. After a login, `reap` can be repeated.
      const fleetKeepingRecord = { ...fleet, collector, awaitsLogin: false, journal: { ...fleet.journal, remove() {} } };
      const expiresWallMs = record?.expiresWallMs ?? 0;
      const problems = await terminateFleet(fleetKeepingRecord, { runId, expiresWallMs, places: regionsToReap, launched });
      return [...results.flatMap(({ accountProblem }) => accountProblem ?? []), ...problems];
    }),
  );
  for (const event of await collection.finish()) emit(event);
  const problems = problemsByCloud.flat();
  if (problems.length === 0 && record !== null) journals.remove(runId);
  return problems;
}
