// Faults on this host, put together for the verbs scout, heal and doctor. The journal is in one place for all of a user's
// scouts and outlasts a reboot, so that `quilt-swarm heal` finds it without being told. Fault types are loaded when the
// first fault is asked about.

import { join, resolve } from 'node:path';
import { environmentVariable } from '../../adapters/environment.ts';
import type { Result } from '../../base/errors.ts';
import type { Host } from '../../faults/fault.ts';
import type { Hands } from '../../goblin/hands.ts';
import { loadFaultTypes } from '../../runtime/fault-registry.ts';
import type { ScoutFile } from '../../scout/allow-file.ts';
import { openHands } from '../../scout/hands.ts';
import { Journal } from '../../scout/journal.ts';
import { healLeftovers, type Leftover } from '../../scout/leftovers.ts';
import { hostOf } from '../../scout/machine.ts';
import { stateFolder } from './state-folder.ts';
import { thisMachine } from './this-machine.ts';

/** Root's does not depend on a home: a service has none, and sudo may keep another's. */
export function journalFolder(): string {
  const state = process.geteuid?.() === 0 ? null : stateFolder();
  return environmentVariable('QUILT_JOURNAL') ?? join(state ?? '/var/lib/quilt-swarm', 'faults');
}

export const openHostHands = (file: ScoutFile, folder = journalFolder()): Hands =>
  openHands({ file, journal: new Journal(resolve(folder)), machine: thisMachine(), loadTypes: loadFaultTypes });

/** Also ends the faults that are being played. */
export const healHost = (folder = journalFolder()): Promise<Result<Leftover[]>> =>
  healLeftovers(new Journal(resolve(folder)), thisMachine(), 'all');

/** Only what has lost its watchdog or its scout. */
export const healHostLeftovers = (folder = journalFolder()): Promise<Result<Leftover[]>> =>
  healLeftovers(new Journal(resolve(folder)), thisMachine(), 'orphans');

export const lookAtHost = (): Host => hostOf(thisMachine());
