// Records in the launch journal when a run no longer depends on its launcher. Until then, `reap` terminates the
// instances of a dead launcher, because their run can never start.

import { updateFleetRecord } from '../../../bootstrap/fleet.ts';
import type { FleetComponents, FleetJournal, FleetRecord } from '../../../bootstrap/fleet-record.ts';
import type { Phase } from '../../core/messages.ts';

const POLL_MS = 250;

export type Takeover = ReturnType<typeof createTakeover>;

export function createTakeover({ journal: base, sleep, onProgress }: Pick<FleetComponents, 'journal' | 'sleep' | 'onProgress'>) {
  let latest: FleetRecord | null = null;
  let hasTakenOver = false;
  const journal: FleetJournal = {
    write(record) {
      latest = record;
      base.write(hasTakenOver ? { ...record, outlivesLauncher: true } : record);
    },
    remove: (runId) => base.remove(runId),
  };
  return {
    /** The launch must write through this journal, so that a late provider response does not erase the flag. */
    journal,
    /** Resolves to true once the swarm has its roster and the flag is written, or to false if the run ends first. */
    async watch(phase: () => Phase, isCancelled: () => boolean): Promise<boolean> {
      // An observer leaves the roster to its successor, so a roster proves that the committee leads and has the scenario.
      while (!isCancelled() && phase() === 'forming') await sleep(POLL_MS);
      hasTakenOver = !isCancelled() && phase() !== 'sealed';
      if (hasTakenOver && latest !== null) updateFleetRecord({ journal, onProgress }, latest);
      return hasTakenOver;
    },
  };
}
