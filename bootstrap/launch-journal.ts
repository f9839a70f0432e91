// Stores launch records (fleet-record.ts) before the first provider call: one JSON file per run, in a folder that
// `reap` reads. Files are written atomically (write, sync, rename), so a crash leaves either the old or the new state.
// They hold no secrets.

import { closeSync, fsyncSync, mkdirSync, openSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { fail, ok, type Problem, type Result } from '../node/base/errors.ts';
import { problemsIn } from '../node/base/results.ts';
import type { FleetJournal, FleetRecord } from './fleet-record.ts';
import type { Launcher } from './launcher.ts';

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

/** An optional field with an unknown format is dropped, so that a record from a later release is still usable. */
const ifValid = <Schema extends z.ZodType>(schema: Schema) => schema.optional().catch(undefined);

const text = z.string();
const regionSchema = z.looseObject({ cloud: text, region: text });
const identitySchema = z.looseObject({ host: text, machine: text, boot: text, processSpace: text });
const recordSchema = z.looseObject({
  runId: text.regex(RUN_ID),
  expiresWallMs: z.number(),
  places: z.array(z.object({ ...regionSchema.shape, account: ifValid(text) })),
  launched: ifValid(z.looseObject({ wallMs: z.number(), machines: z.array(regionSchema.extend({ id: text })) })),
  launcher: ifValid(identitySchema.extend({ pid: z.int(), startTicks: text, folder: text })),
  whereabouts: ifValid(z.record(text, text)),
  account: ifValid(z.record(text, text)),
  runFolder: ifValid(text),
});

export function createLaunchJournal(folder: string): LaunchJournal {
  const pathOf = (runId: string): string => {
    if (!RUN_ID.test(runId)) throw new Error(`'${runId}' is not a valid run ID`);
    return join(folder, runId + SUFFIX);
  };
  return {
    write(record) {
      const path = pathOf(record.runId);
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      writeFileSync(`${path}.part`, `${JSON.stringify(record, null, 2)}\n`, { mode: 0o600, flush: true });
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
        problems: problemsIn(results),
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
    const { data } = recordSchema.safeParse(JSON.parse(readFileSync(path, 'utf8')));
    return data === undefined ? fail(unreadableRecordProblem(path, 'it is not a launch record')) : ok(data);
  } catch (error) {
    return fail(unreadableRecordProblem(path, (error as Error).message));
  }
}

const unreadableRecordProblem = (path: string, reason: string): Problem => ({
  code: 'QUILT_LAUNCH_RECORD',
  message: `cannot read the launch record ${path}: ${reason}`,
  hint: 'check for instances of that run with quilt-swarm reap RUN --on CLOUD:REGION, then delete the file',
});
