// Fault `clock`: shifts the wall clock of one process and restores it afterwards, without touching the host's clock.
// The process must run under libfaketime, which reads the offset from a file. `scout.yaml` names that file, because
// taking it from the process's environment would let the process make root write to any path.

import { lstatSync } from 'node:fs';
import * as z from 'zod';
import { formatDuration, parseDuration } from '../../base/duration.ts';
import { ok } from '../../base/errors.ts';
import type { HostFaultType } from '../fault.ts';
import { readPlainFile } from '../scout/actions.ts';
import { targetProcessesOf } from '../scout/fault-targets.ts';
import { processNameSchema } from '../scout/process-options.ts';
import { faultRejection } from '../scout/process-selection.ts';
import { readTextOrEmpty } from '../scout/processes.ts';

const parseOffsetMs = (text: string): number => (text.startsWith('-') ? -1 : 1) * (parseDuration(text.replace(/^[+-]/, '')) ?? 0);

const options = z.strictObject({
  process: processNameSchema,
  by: z
    .string()
    .refine((text) => Math.abs(parseOffsetMs(text)) >= 1, 'expected an offset such as +1h or -30s, of at most one week')
    .transform(parseOffsetMs)
    .describe('Offset of the wall clock, such as `+1h` or `-30s`.'),
});

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'clock',
  actor: 'scout',
  summary: 'shifts the clock of a process that runs under libfaketime',
  details:
    'Start the process with libfaketime in `LD_PRELOAD`, `FAKETIME_NO_CACHE=1`, ' +
    '`FAKETIME_DONT_FAKE_MONOTONIC=1`, and a file that contains `+0` as both `FAKETIME_TIMESTAMP_FILE` and ' +
    'its `clockFile`. Programs that bypass the C library, such as Go programs, are not affected.',
  options,
  example: { process: 'mixer', by: '+1h' },
  hitUnit: 'processes',
  describe: ({ process, by }) => `the clock of ${process} is ${formatDuration(Math.abs(by))} ${by < 0 ? 'behind' : 'ahead'}`,
  scope: ({ process }) => ({ processes: [process] }),
  async changes({ process, by }, context) {
    const target = targetProcessesOf(process, context);
    if (!target.ok) return target;
    const file = target.value.definition.clockFile;
    if (file === undefined)
      return faultRejection(`${process} has no clockFile in scout.yaml`, 'set clockFile to the FAKETIME_TIMESTAMP_FILE of the process');
    const processes = target.value.all.filter(({ pid }) => readTextOrEmpty(`/proc/${pid}/maps`).includes('libfaketime'));
    if (processes.length === 0)
      return faultRejection(
        `${process} does not run under libfaketime`,
        `start it with libfaketime in LD_PRELOAD, FAKETIME_TIMESTAMP_FILE=${file} and FAKETIME_NO_CACHE=1`,
      );
    const originalText = lstatSync(file, { throwIfNoEntry: false })?.isFile() ? readPlainFile(file) : '';
    if (!/^[+-]\d+(\.\d+)?\s*$/.test(originalText))
      return faultRejection(`${file} is not a file with an offset in seconds`, 'write +0 into it');
    const offsetS = Number(originalText) + by / 1000;
    const newOffset = `${offsetS < 0 ? '' : '+'}${offsetS}`;
    const what = `the offset in ${file}`;
    const isGone = { file, lacksLine: newOffset };
    return ok([
      {
        what,
        holds: what,
        make: [{ write: file, text: `${newOffset}\n` }],
        undo: [{ write: file, text: originalText }],
        isGone,
        hits: { processes },
        isRemoved: isGone,
        outlivesBoot: true,
      },
    ]);
  },
};
