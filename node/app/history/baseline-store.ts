// Stores named baselines: as NAME.json in a folder (by default `baselines` next to the scenario), or as
// baseline.NAME.json at the root of an artifact store, where it cannot be mistaken for a run.

import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { noteInput } from '../../adapters/whole-file.ts';
import { DISK_FULL, fail, isDiskFull, ok, type Result } from '../../base/errors.ts';
import { suggestion } from '../../base/suggest.ts';
import { withTempFolder } from '../../results/storage/artifacts/files.ts';
import type { ArtifactStore } from '../../results/storage/artifacts/store.ts';
import { makeFolder } from '../../runtime/make-folder.ts';
import { openConfiguredStore } from '../options/artifact-store.ts';
import type { OpenFlags } from '../report/open-run.ts';
import { isStoreAddress } from '../report/stored-report.ts';

export interface BaselineStoreFlags extends OpenFlags {
  readonly baselines?: string;
}

export interface BaselineStore {
  readonly location: string;
  readonly names: readonly string[];
  /** The file of a baseline, in a store that is a plain folder. */
  readonly pathOf?: (name: string) => string;
  read(name: string): Promise<Result<Uint8Array>>;
  write(name: string, text: string): Promise<Result<unknown>>;
  remove(name: string): Promise<Result<unknown>>;
}

const KEY_PREFIX = 'baseline.';
const STORE_MS_MAX = 60_000;

export const baselinesOption = (): Option =>
  new Option('--baselines <location>', 'folder or artifact store that holds baselines (default: baselines/ next to the scenario)').env(
    'QUILT_BASELINES',
  );

export function baselineName(text: string): string {
  if (/^\w[\w.-]{0,79}$/.test(text)) return text;
  throw new InvalidArgumentError('Expected a name made of letters, digits and . _ - such as main or v1.2, at most 80 characters long.');
}

const namesOf = (files: readonly string[]): string[] => files.flatMap((file) => /^(\w[\w.-]*)\.json$/.exec(file)?.[1] ?? []).sort();

function folderBaselineStore(location: string): BaselineStore {
  const pathOf = (name: string): string => join(location, `${name}.json`);
  return {
    location,
    pathOf,
    names: existsSync(location) ? namesOf(readdirSync(location)) : [],
    read: async (name) => ok(readFileSync(noteInput(pathOf(name)))),
    async write(name, text) {
      makeFolder(location);
      writeFileSync(`${pathOf(name)}.part`, text);
      return ok(renameSync(`${pathOf(name)}.part`, pathOf(name)));
    },
    remove: async (name) => ok(rmSync(pathOf(name))),
  };
}

/** `folder` holds a baseline during its transfer. */
async function artifactBaselineStore(store: ArtifactStore, folder: string): Promise<Result<BaselineStore>> {
  const signal = (): AbortSignal => AbortSignal.timeout(STORE_MS_MAX);
  const keyOf = (name: string): string => `${KEY_PREFIX}${name}.json`;
  const path = join(folder, 'baseline.json');
  const listed = await store.list(KEY_PREFIX, '', signal());
  if (!listed.ok) return listed;
  return ok({
    location: store.address,
    names: namesOf(listed.value.items.map(({ key }) => key.slice(KEY_PREFIX.length))),
    async read(name) {
      const downloaded = await store.getFile(keyOf(name), path, signal());
      return downloaded.ok ? ok(readFileSync(path)) : downloaded;
    },
    write(name, text) {
      writeFileSync(path, text);
      return store.putFile(keyOf(name), path, { signal: signal() });
    },
    remove: (name) => store.delete(keyOf(name), signal()),
  });
}

/** `scenario` is the path of the scenario file. If it is unknown or missing, the working folder is used in place of its folder. */
export async function withBaselineStore<T>(
  flags: BaselineStoreFlags,
  scenario: string | undefined,
  use: (baselines: BaselineStore) => Promise<Result<T>>,
): Promise<Result<T>> {
  const location = flags.baselines ?? join(scenario !== undefined && existsSync(scenario) ? dirname(scenario) : '.', 'baselines');
  const opened = await openConfiguredStore({ ...flags, artifacts: isStoreAddress(location) ? location : undefined, artifactsEvery: 0 });
  if (!opened.ok) return opened;
  const store = opened.value?.store;
  try {
    if (store === undefined) return await use(folderBaselineStore(location));
    return await withTempFolder(async (folder) => {
      const baselines = await artifactBaselineStore(store, folder);
      return baselines.ok ? use(baselines.value) : baselines;
    }).finally(() => store.close());
  } catch (error) {
    if (!(error instanceof Error && 'code' in error)) throw error;
    return fail({
      code: isDiskFull(error) ? DISK_FULL : 'QUILT_BASELINE',
      message: `baselines in ${location}: ${error.message}`,
      hint: 'use another location with --baselines',
    });
  }
}

export function noSuchBaseline({ location, names }: BaselineStore, name: string): Result<never> {
  const creation = `create it from the latest run with quilt-swarm baseline save ${name}`;
  const hint = names.length > 0 ? `${creation} (${suggestion(name, names)})` : creation;
  return fail({ code: 'QUILT_BASELINE', message: `there is no baseline ${name} in ${location}`, hint });
}
