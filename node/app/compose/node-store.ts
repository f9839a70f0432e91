// Opens the store in a node's data folder. Restored entries are verified against their authors' signatures. Stored
// windows are not verified again, so data that another swarm left in the folder is moved aside to keep it from being
// counted.

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { wallNowMs } from '../../adapters/clock.ts';
import { verifyByNode } from '../../adapters/identity.ts';
import { openStore, type Store } from '../../adapters/store.ts';
import { DISK_FULL, fail, isDiskFull, type Problem, type Result } from '../../base/errors.ts';
import type { EntryCodec } from '../../core/codec/entry-codec.ts';
import { removeBundles } from '../../runtime/remove-bundles.ts';
import { BATCH_LOG_FILE } from '../../runtime/statistics/replica-runner.ts';

/** The parts of a data folder that belong to one swarm. */
const SWARM_PARTS = ['store', BATCH_LOG_FILE, 'report'];

export function tryInFolder(folder: string, prepare: () => void): Problem | null {
  try {
    prepare();
    return null;
  } catch (error) {
    return {
      code: isDiskFull(error) ? DISK_FULL : 'QUILT_DATA_FOLDER',
      message: `cannot write to the data folder ${folder}: ${(error as Error).message}`,
      hint: 'use another folder with --data, or free some space',
    };
  }
}

function moveAside(dataFolder: string): void {
  const target = join(dataFolder, 'earlier', new Date(wallNowMs()).toISOString().replaceAll(':', '-'));
  mkdirSync(target, { recursive: true, mode: 0o700 });
  for (const part of SWARM_PARTS) if (existsSync(join(dataFolder, part))) renameSync(join(dataFolder, part), join(target, part));
}

export async function openNodeStore(dataFolder: string, swarmId: string, codec: EntryCodec, hasReserve = false): Promise<Result<Store>> {
  const open = (): Promise<Result<Store>> =>
    openStore({ folder: join(dataFolder, 'store'), codec, hasReserve, verifyEntry: (entry) => codec.isSigned(entry, verifyByNode) });
  // The store's lock shows that no other process uses the folder.
  const store = await open();
  if (!store.ok) return store;
  const idPath = join(dataFolder, 'swarm-id');
  // A folder without an ID is new, unless its incarnation file shows that a node has run in it.
  const isSameSwarm = existsSync(idPath) ? readFileSync(idPath, 'utf8') === swarmId : !existsSync(join(dataFolder, 'incarnation'));
  if (!isSameSwarm) {
    // A node that was killed left its bundle.
    removeBundles(dataFolder);
    await store.value.close();
  }
  const problem = tryInFolder(dataFolder, () => {
    if (!isSameSwarm) moveAside(dataFolder);
    writeFileSync(idPath, swarmId, { flush: true });
  });
  if (problem === null) return isSameSwarm ? store : open();
  await store.value.close();
  return fail(problem);
}
