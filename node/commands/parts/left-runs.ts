// Finds and terminates runs that may have leaked resources, for `reap` and `reap --watch`: those recorded on this
// computer, and those with tagged resources in the given regions. A region that cannot be listed is reported as a
// problem, never as empty.

import { foreignAccount } from '../../../bootstrap/fleet-accounts.ts';
import { endFleet } from '../../../bootstrap/fleet-ending.ts';
import type { FleetPlace } from '../../../bootstrap/fleet-record.ts';
import type { LaunchRecord } from '../../../bootstrap/launch-journal.ts';
import type { LaunchJournals } from '../../../bootstrap/launch-journals.ts';
import { stateOfLauncher } from '../../../bootstrap/launcher.ts';
import { type MarkedRun, markedRuns, type RunFacts } from '../../../bootstrap/left-runs.ts';
import { wrongClock } from '../../../bootstrap/vendor-clock.ts';
import type { Problem, Result } from '../../base/errors.ts';
import type { OpenClouds, WhereLaunched } from './clouds.ts';

export type OpenTheClouds = (names: readonly string[], where?: WhereLaunched) => Promise<Result<OpenClouds>>;

export interface LeftRun extends RunFacts {
  readonly runId: string;
  /** Regions from its record, and those where its tags were found. */
  readonly places: readonly FleetPlace[];
  readonly record: LaunchRecord | null;
  /** Regions where its tags were found, or that the user named. */
  readonly seenAt: readonly string[];
}

export interface LookedAt {
  readonly place: FleetPlace;
  readonly runs: readonly MarkedRun[];
}

export interface Look {
  readonly runs: readonly LeftRun[];
  /** Regions whose instances were listed. A failure to list their other resources is in `problems`. */
  readonly lookedAt: readonly LookedAt[];
  readonly problems: readonly Problem[];
}

export const placeWords = ({ cloud, region }: FleetPlace): string => `${cloud} ${region}`;

export async function lookForRuns(places: readonly FleetPlace[], journals: LaunchJournals, open: OpenTheClouds): Promise<Look> {
  const { records, problems } = journals.read();
  const looks = await Promise.all(places.map((place) => lookAt(place, open)));
  const lookedAt = looks.flatMap(({ seen }) => seen ?? []);
  const marked = Map.groupBy(
    lookedAt.flatMap(({ runs }) => runs),
    ({ runId }) => runId,
  );
  const recorded = new Map(records.map((record) => [record.runId, record]));
  const runs = [...new Set([...recorded.keys(), ...marked.keys()])].map((runId) => leftRun(runId, recorded.get(runId), marked.get(runId)));
  return { runs, lookedAt, problems: [...problems, ...looks.flatMap((look) => look.problems)] };
}

export function leftRun(runId: string, record: LaunchRecord | undefined, marked: readonly MarkedRun[] = []): LeftRun {
  const ends = marked.flatMap(({ expiresWallMs }) => expiresWallMs ?? []);
  // Prefer the recorded region, which also has the account.
  const places = new Map([...marked.map(({ place }) => place), ...(record?.places ?? [])].map((place) => [placeWords(place), place]));
  return {
    runId,
    places: [...places.values()],
    record: record ?? null,
    seenAt: marked.map(({ place }) => placeWords(place)),
    recordedEndMs: record?.expiresWallMs ?? null,
    markedEndMs: ends.length === 0 ? null : Math.max(...ends),
    launcher: launcherOf(record),
  };
}

function launcherOf(record: LaunchRecord | undefined): RunFacts['launcher'] {
  if (record?.launcher === undefined) return 'unknown';
  const state = stateOfLauncher(record.launcher);
  return state === 'gone' && record.outlivesLauncher === true ? 'unknown' : state;
}

async function lookAt(place: FleetPlace, open: OpenTheClouds): Promise<{ seen: LookedAt | null; problems: readonly Problem[] }> {
  try {
    const opened = await open([place.cloud]);
    if (!opened.ok) return { seen: null, problems: opened.problems };
    const cloud = opened.value.cloudOf(place.cloud);
    const listed = await cloud.list({ region: place.region, runId: null });
    if (!listed.ok) return { seen: null, problems: listed.problems };
    const clock = wrongClock(place, cloud);
    if (clock !== null) return { seen: null, problems: [clock] };
    const around = (await cloud.surroundings?.(place.region)) ?? { ok: true, value: [] };
    const runs = markedRuns(place, listed.value, around.ok ? around.value : []);
    return { seen: { place, runs }, problems: around.ok ? [] : around.problems };
  } catch (error) {
    // A bug in one provider module must not hide the resources at the others.
    return { seen: null, problems: [{ code: 'QUILT_CLOUD_BROKE', message: `${placeWords(place)}: ${(error as Error).message}` }] };
  }
}

/**
 * Terminates a run at each provider independently, so that one failure does not block the rest. Returns the problems
 * with whatever remains, and deletes the run's record if there are none.
 */
export async function endRun(
  { runId, places, record, seenAt }: LeftRun,
  journals: LaunchJournals,
  open: OpenTheClouds,
): Promise<readonly Problem[]> {
  const left = await Promise.all(
    [...Map.groupBy(places, ({ cloud }) => cloud)].map(async ([cloud, own]) => {
      const isSeen = (place: FleetPlace): boolean => seenAt.includes(placeWords(place));
      const { whereabouts, account, launched } = record ?? {};
      // Compare the account variables only if the account itself was not recorded. If the user named the region, or the
      // run was found there, the current account is the intended one.
      const isOpen = own.every((each) => isSeen(each) || each.account !== undefined);
      const opened = await open([cloud], { ...(whereabouts && { whereabouts }), ...(account && !isOpen && { account }) });
      if (!opened.ok) return opened.problems;
      const { fleet } = opened.value;
      const looks = await Promise.all(own.map(async (place) => ({ place, foreign: await foreignAccount(fleet, place) })));
      const here = looks.filter(({ place, foreign }) => foreign === null || isSeen(place)).map(({ place }) => place);
      // A single provider's result does not determine whether the record can be deleted.
      const alone = { ...fleet, journal: { ...fleet.journal, forget() {} } };
      const expiresWallMs = record?.expiresWallMs ?? 0;
      const problems = await endFleet(alone, { runId, expiresWallMs, places: here, ...(launched && { launched }) });
      return [...looks.flatMap(({ foreign }) => foreign ?? []), ...problems];
    }),
  );
  const problems = left.flat();
  if (problems.length === 0 && record !== null) journals.forget(runId);
  return problems;
}
