// Assembles fault execution on this host for `scout`, `heal` and `doctor`. All of a user's scouts share one journal,
// which survives a reboot, so `quilt-swarm heal` finds it without configuration. Fault types are loaded on first use.

import { join, resolve } from 'node:path';
import { environmentVariable } from '../../adapters/environment.ts';
import type { Result } from '../../base/errors.ts';
import type { HostProbe } from '../../faults/fault.ts';
import type { CommandLabels, FaultExecutor } from '../../faults/scheduler/fault-executor.ts';
import { commandLabelsOf } from '../../faults/scout/command-labels.ts';
import { hostProbeOf } from '../../faults/scout/host-runtime.ts';
import { FaultJournal } from '../../faults/scout/journal.ts';
import { healLeftovers, type LeftoverFault, type OnShutdownWait } from '../../faults/scout/leftovers.ts';
import { createScoutExecutor } from '../../faults/scout/scout-executor.ts';
import type { ScoutFile } from '../../faults/scout/scout-file.ts';
import { loadFaultTypes } from '../../runtime/registry/fault-registry.ts';
import { hostStateFolder } from '../state-folder.ts';
import { localHostRuntime } from './host-environment.ts';

export const journalFolder = (): string => environmentVariable('QUILT_JOURNAL') ?? join(hostStateFolder(), 'faults');

export const openHostFaultExecutor = (file: ScoutFile, folder = journalFolder(), loadTypes = loadFaultTypes): FaultExecutor =>
  createScoutExecutor({ file, journal: new FaultJournal(resolve(folder)), runtime: localHostRuntime(), loadTypes });

export const openCommandLabels = ({ labelCommands }: ScoutFile, reportError: (message: string) => void): CommandLabels | undefined =>
  commandLabelsOf(labelCommands, localHostRuntime(), reportError);

/** Also reverts faults that are still active. */
export const healHost = (folder = journalFolder(), onWait?: OnShutdownWait): Promise<Result<LeftoverFault[]>> =>
  healLeftovers(new FaultJournal(resolve(folder)), localHostRuntime(), 'all', onWait);

/** Reverts only faults that have lost their watchdog or scout. */
export const healHostLeftovers = (folder = journalFolder(), onWait?: OnShutdownWait): Promise<Result<LeftoverFault[]>> =>
  healLeftovers(new FaultJournal(resolve(folder)), localHostRuntime(), 'orphans', onWait);

export const inspectHost = (): HostProbe => hostProbeOf(localHostRuntime());
