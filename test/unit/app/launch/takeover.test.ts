// Tests when a launch is recorded as independent of its launcher, after which `reap` spares it until it expires.

import { expect, it } from 'vitest';
import type { FleetRecord } from '../../../../bootstrap/fleet-record.ts';
import { createTakeover } from '../../../../node/app/launch/takeover.ts';
import type { Phase } from '../../../../node/core/messages.ts';

it.each<[Phase, boolean, boolean[]]>([
  ['claiming', false, [false, true, true]],
  ['sealed', false, [false, false]],
  ['forming', true, [false, false]],
])('after the phase %s (canceled: %s), the records outlive the launcher: %j', async (phase, isCanceled, flags) => {
  const record: FleetRecord = { runId: 'r1', expiresWallMs: 0, places: [] };
  const written: FleetRecord[] = [];
  let polls = 0;
  const { journal, watch } = createTakeover({
    journal: { write: (each) => void written.push(each), remove() {} },
    sleep: async () => void polls++,
  });
  journal.write(record);
  const hasTakenOver = await watch(
    () => (polls < 2 ? 'forming' : phase),
    () => isCanceled,
  );
  journal.write(record);
  expect([hasTakenOver, written.map(({ outlivesLauncher = false }) => outlivesLauncher)]).toEqual([flags.at(-1), flags]);
});
