// The record of a fleet: the regions that may hold its instances, the billed accounts, and the result of the launch. It
// is written to disk before the first provider call (launch-journal.ts), so that another process can terminate
// everything. fleet.ts launches a fleet and fleet-teardown.ts terminates it.

import type { Problem, Result } from '../node/base/errors.ts';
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

/** The disk of an instance that has ended, which may hold a report. */
export interface ReportSource {
  /** The provider and the instance's ID. */
  readonly name: string;
  /** See `StoredReports`. */
  fetch(to: string, file?: string): Promise<Result<null>>;
  /** Absent if the report stays for good. */
  readonly remove?: (() => Promise<Result<null>>) | undefined;
}

/** Saves a run's results on this computer before the teardown destroys them (fleet-reports.ts). No function rejects. */
export interface ReportCollector {
  /** Fetches the report from nodes that are still running. Absent for the launcher, which is a member of the swarm itself. */
  readonly fromSwarm?: () => Promise<void>;
  /** Called when running instances have been terminated whose disks do not outlast them. */
  readonly onDisksLost?: () => void;
  /** Returns the sources whose results could not be saved, with the reasons. */
  fromDisks(sources: readonly ReportSource[]): Promise<ReadonlyMap<ReportSource, readonly Problem[]>>;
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
  /** Without a collector, the reports stay on the disks that outlast their instances. */
  readonly collector?: ReportCollector;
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
