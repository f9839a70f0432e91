// Fault `descriptors`: prevents a process from opening more files or connections (EMFILE). The soft limit is lowered to
// the first free descriptor number rather than to zero, where poll(2) would fail in a way that no real shortage causes.
// Child processes started during the fault inherit the limit and are also healed.

import * as z from 'zod';
import { ok } from '../../base/errors.ts';
import type { HostFaultType } from '../fault.ts';
import { missingUtility, targetProcessesOf } from '../scout/fault-targets.ts';
import { loweredLimitsOf } from '../scout/file-limits.ts';
import { processOptions } from '../scout/process-options.ts';
import { faultRejection } from '../scout/process-selection.ts';

const options = processOptions({
  leave: z.int().min(0).max(100_000).default(0).describe('Number of further files and connections that the process can open.'),
});

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'descriptors',
  actor: 'scout',
  exhausts: 'file descriptors',
  summary: 'makes a process or unit run out of file descriptors',
  details: 'It lowers the limit on open files, and requires `prlimit`.',
  options,
  example: 'mixer',
  hitUnit: 'processes',
  describe: ({ process, leave }) => `${process} can open ${leave === 0 ? 'no' : `only ${leave}`} more files or connections`,
  scope: ({ process }) => ({ processes: [process] }),
  missingPrerequisite: (host) => missingUtility(host, 'prlimit'),
  async changes({ process, leave }, context) {
    const selected = targetProcessesOf(process, context);
    if (!selected.ok) return selected;
    const { target, all, what } = selected.value;
    if (loweredLimitsOf(all, target.finder, leave).length === 0)
      return faultRejection(`${process} already has no more than ${leave} descriptors left`, 'use a smaller value for leave, or wait');
    return ok([
      {
        what: `the limit of open files of ${what}`,
        holds: [...all.map(({ pid }) => `the limits of process ${pid}`), `the limits of ${process}`],
        make: [{ leaveDescriptors: leave, target }],
        undo: [{ lift: 'logged' }],
        isGone: { noneUnder: 'logged' },
        hits: { processes: 'signaled' },
        isRemoved: { anyLifted: 'logged' },
      },
    ]);
  },
};
