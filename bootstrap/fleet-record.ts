// The record of a fleet: the regions that may hold its instances, the billed accounts, and the result of the launch. It
// is written to disk before the first provider call (launch-journal.ts), so that another process can terminate
// everything. fleet.ts launches a fleet and fleet-teardown.ts terminates it.

import type { Cloud, CloudLaunchRequest } from './cloud.ts';

export interface FleetPart {
  /** Provider name, as in `--on`. */
  readonly cloud: string;
  readonly request: CloudLaunchRequest;
}

/** A provider region that may hold instances of a run. */
export interface FleetRegion {
  readonly cloud: string;
  readonly region: string;
  /** The billed account (Cloud.account). Absent if nothing is billed or the provider did not report it. */
  readonly account?: string;
}

export interface RecordedInstance extends Pick<FleetRegion, 'cloud' | 'region'> {
  readonly id: string;
}

export interface RecordedLaunch {
  /** Time of the last provider's response. */
  readonly wallMs: number;
  readonly machines: readonly RecordedInstance[];
  /** True if a response was lost, so unrecorded instances may exist. */
  readonly isUnclear?: boolean;
}

/** Enough information to find and terminate everything. It must be on disk before the first provider call. */
export interface FleetRecord {
  readonly runId: string;
  readonly expiresWallMs: number;
  readonly places: readonly FleetRegion[];
  /** True if the swarm elects another coordinator and continues when its launcher dies. */
  readonly outlivesLauncher?: boolean;
  /** Absent if the launcher died before all providers responded, or if an older release wrote the record. */
  readonly launched?: RecordedLaunch;
}

export interface FleetJournal {
  /** Returns once the record is on disk. Throws if it cannot be written, in which case nothing is launched. */
  write(record: FleetRecord): void;
  /** Deletes the record, once no provider has any resource of the run. */
  remove(runId: string): void;
}

export interface FleetComponents {
  /** Providers by the name in FleetPart. */
  readonly clouds: ReadonlyMap<string, Cloud>;
  readonly journal: FleetJournal;
  readonly sleep: (ms: number) => Promise<void>;
  readonly wallNowMs: () => number;
  /** Receives occasional progress messages for the user during long operations. */
  readonly onProgress?: (sentence: string) => void;
  /** Whether a teardown whose credentials are rejected waits for the user to log in again. */
  readonly awaitsLogin?: boolean;
}

export function fleetRecordOf(parts: readonly FleetPart[]): FleetRecord {
  const [first] = parts;
  if (first === undefined) throw new Error('a fleet has at least one part');
  const regions = new Map(parts.map(({ cloud, request: { region } }) => [`${cloud}:${region}`, { cloud, region }]));
  const expiresWallMs = Math.max(...parts.map(({ request }) => request.expiresWallMs));
  return { runId: first.request.runId, expiresWallMs, places: [...regions.values()] };
}

export function cloudOf({ clouds }: Pick<FleetComponents, 'clouds'>, name: string): Cloud {
  const cloud = clouds.get(name);
  if (cloud === undefined) throw new Error(`the fleet has no cloud '${name}'`);
  return cloud;
}
