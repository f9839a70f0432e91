// Stores launch records (fleet-record.ts) before the first provider call: one JSON file per run, in a folder that
// `reap` reads. Files are written atomically (write, sync, rename), so a crash leaves either the old or the new state.
// They hold no secrets.

import { closeSync, fsyncSync, mkdirSync, openSync, readdirSync, readFileSync, renameSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok, type Problem, type Result } from '../node/base/errors.ts';
import type { FleetJournal, FleetRecord, FleetRegion, RecordedLaunch } from './fleet-record.ts';
import { isLauncher, type Launcher } from './launcher.ts';

export interface LaunchRecord extends FleetRecord {
  /** Absent in records of release 0.1. */
  readonly launcher?: Launcher;
  /** The providers' inventory variables (CloudType.inventoryVariables), which override the environment. */
  readonly whereabouts?: Readonly<Record<string, string>>;
  /** The providers' account variables at launch. An empty value means unset. */
  readonly account?: Readonly<Record<string, string>>;
  /** The absolute path of the run folder, into which `reap` fetches the report. Absent in the records of earlier releases. */
  readonly runFolder?: string;
}

export interface LaunchJournal extends FleetJournal {
  write(record: LaunchRecord): void;
  /** Returns the records sorted by run ID. An unreadable file is reported as a Problem, because its instances may still be running. */
  read(): { readonly records: readonly LaunchRecord[]; readonly problems: readonly Problem[] };
}

const RUN_ID = /^[a-z0-9]{1,40}$/;
const SUFFIX = '.json';

export function createLaunchJournal(folder: string): LaunchJournal {
  const pathOf = (runId: string): string => {
    if (!RUN_ID.test(runId)) throw new Error(`'${runId}' is not a valid run ID`);
    return join(folder, runId + SUFFIX);
  };
  return {
    write(record) {
      const path = pathOf(record.runId);
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      const handle = openSync(`${path}.part`, 'w', 0o600);
      try {
        writeSync(handle, `${JSON.stringify(record, null, 2)}\n`);
        fsyncSync(handle);
      } finally {
        closeSync(handle);
      }
      renameSync(`${path}.part`, path);
      syncFolder(folder);
    },
    remove(runId) {
      rmSync(pathOf(runId), { force: true });
    },
    read() {
      const names = listRecordFiles(folder);
      if (!names.ok) return { records: [], problems: names.problems };
      const results = names.value.map((name) => readRecord(join(folder, name)));
      return {
        records: results.flatMap((result) => (result.ok ? [result.value] : [])),
        problems: results.flatMap((result) => (result.ok ? [] : result.problems)),
      };
    },
  };
}

/** A rename is durable only after its folder is synced. */
function syncFolder(folder: string): void {
  const handle = openSync(folder, 'r');
  try {
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
}

function listRecordFiles(folder: string): Result<readonly string[]> {
  try {
    const names = readdirSync(folder).filter((name) => name.endsWith(SUFFIX));
    return ok(names.sort());
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return ok([]);
    const message = `cannot read the launch records in ${folder}: ${(error as Error).message}`;
    return fail({
      code: 'QUILT_LAUNCH_RECORD',
      message,
      hint: 'make the folder readable, because its records may describe running instances',
    });
  }
}

function readRecord(path: string): Result<LaunchRecord> {
  try {
    const record: unknown = JSON.parse(readFileSync(path, 'utf8'));
    if (isLaunchRecord(record)) return ok(dropUnknownFields(record));
    return fail(unreadableRecordProblem(path, 'it is not a launch record'));
  } catch (error) {
    return fail(unreadableRecordProblem(path, (error as Error).message));
  }
}

/** Drops optional fields with an unknown format, so that a record from a later release is still usable. */
function dropUnknownFields({ launcher, whereabouts, account, launched, places, runFolder, ...record }: LaunchRecord): LaunchRecord {
  return {
    ...record,
    places: places.map(normalizeRegion),
    ...(isRecordedLaunch(launched) ? { launched } : {}),
    ...(isLauncher(launcher) ? { launcher } : {}),
    ...(isStringMap(whereabouts) ? { whereabouts } : {}),
    ...(isStringMap(account) ? { account } : {}),
    ...(typeof runFolder === 'string' ? { runFolder } : {}),
  };
}

const normalizeRegion = ({ cloud, region, account }: FleetRegion): FleetRegion => ({
  cloud,
  region,
  ...(typeof account === 'string' ? { account } : {}),
});

function isRecordedLaunch(value: unknown): value is RecordedLaunch {
  const { wallMs, machines } = (value ?? {}) as Record<string, unknown>;
  return (
    typeof wallMs === 'number' && Array.isArray(machines) && machines.every((each) => isFleetRegion(each) && typeof each.id === 'string')
  );
}

const isStringMap = (value: unknown): value is Readonly<Record<string, string>> =>
  typeof value === 'object' && value !== null && Object.values(value).every((text) => typeof text === 'string');

function isLaunchRecord(value: unknown): value is LaunchRecord {
  if (typeof value !== 'object' || value === null) return false;
  const { runId, expiresWallMs, places } = value as Record<string, unknown>;
  return (
    typeof runId === 'string' &&
    RUN_ID.test(runId) &&
    typeof expiresWallMs === 'number' &&
    Array.isArray(places) &&
    places.every(isFleetRegion)
  );
}

const isFleetRegion = (value: unknown): boolean => {
  const { cloud, region } = (value ?? {}) as Record<string, unknown>;
  return typeof cloud === 'string' && typeof region === 'string';
};

const unreadableRecordProblem = (path: string, reason: string): Problem => ({
  code: 'QUILT_LAUNCH_RECORD',
  message: `cannot read the launch record ${path}: ${reason}`,
  hint: 'check for instances of that run with quilt-swarm reap RUN --on CLOUD:REGION, then delete the file',
});
