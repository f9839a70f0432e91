// Tests the messages between overlapping faults when their receiver ends at the same moment.

import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { TargetService } from '../../../../node/faults/fault.ts';
import { FaultJournal } from '../../../../node/faults/scout/journal.ts';
import { processOf } from '../../../../node/faults/scout/processes.ts';
import { Overlaps } from '../../../../node/faults/scout/recovery/overlaps.ts';
import { procfsOnLinux } from '../../../support/prerequisites.ts';

const [SENDER, RECEIVER] = ['quilt_a', 'quilt_b'];

// The sender lists the journal several times, and the receiver can end after any of them.
it.skipIf(procfsOnLinux.isMissing).each([1, 2, 3])(procfsOnLinux.title('leaves no inbox if its fault ends after listing %i'), (last) => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-overlaps-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const journal = new FaultJournal(folder);
  journal.write(RECEIVER, processOf(process.pid), { runId: 'run', name: 'pause', changes: [] });
  const listRecords = journal.records.bind(journal);
  let listings = 0;
  journal.records = () => {
    const records = listRecords();
    if (++listings === last) journal.remove(RECEIVER);
    return records;
  };
  const heir = new Overlaps(journal, SENDER).handOver({ name: 'store' } as TargetService);
  expect([heir, readdirSync(folder)]).toEqual([undefined, []]);
});
