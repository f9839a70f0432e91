// Fault `descriptors`: prevents a process from opening more files or connections (EMFILE). The soft limit is lowered to
// the first free descriptor number rather than to zero, where poll(2) would fail in a way that no real shortage causes.
// Child processes started during the fault inherit the limit and are also healed.

import { z } from 'zod';
import { ok } from '../../base/errors.ts';
import { nameSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { fileLimitCommand } from '../scout/actions.ts';
import { faultRejection, missingUtility, targetProcessesOf } from '../scout/fault-targets.ts';
import { withShortForm } from '../scout/network/options.ts';
import { describeProcesses } from '../scout/process-selection.ts';
import { openDescriptorsOf, softFileLimitOf } from '../scout/processes.ts';

const options = withShortForm(
  'process',
  z.string(),
  z.strictObject({
    process: nameSchema.describe('An entry of `processes` in scout.yaml.'),
    leave: z.int().min(0).max(100_000).default(0).describe('Number of further files and connections that the process can open.'),
  }),
);

/** Returns the limit below which `leave` descriptor numbers are free. */
function limitWithFreeDescriptors(pid: number, leave: number): number {
  const openDescriptors = new Set(openDescriptorsOf(pid));
  let limit = 0;
  for (let free = 0; openDescriptors.has(limit) || free < leave; limit++) if (!openDescriptors.has(limit)) free += 1;
  return limit;
}

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'descriptors',
  actor: 'scout',
  summary: 'makes a process or unit run out of file descriptors',
  details: 'It lowers the limit on open files, and requires `prlimit`.',
  options,
  example: 'mixer',
  hitUnit: 'processes',
  describe: ({ process, leave }) => `${process} can open ${leave === 0 ? 'no' : `only ${leave}`} more files or connections`,
  scope: ({ process }) => ({ processes: [process] }),
  missingPrerequisite: (host) => missingUtility(host, 'prlimit'),
  async changes({ process, leave }, context) {
    const target = targetProcessesOf(process, context);
    if (!target.ok) return target;
    const { definition, all } = target.value;
    const sinceTicks = Number(all.at(-1)?.startTicks);
    const changes = all.flatMap((targetProcess) => {
      const limit = { of: targetProcess, kin: definition, sinceTicks, soft: limitWithFreeDescriptors(targetProcess.pid, leave) };
      // This is NaN for a worker that has exited in the meantime, which leaves it out.
      const originalLimit = softFileLimitOf(targetProcess.pid);
      if (!(limit.soft < originalLimit)) return [];
      return {
        what: `the limit of open files of ${process} (${describeProcesses([targetProcess])})`,
        on: targetProcess,
        holds: `the limits of process ${targetProcess.pid}`,
        make: [fileLimitCommand(targetProcess.pid, limit.soft)],
        undo: [{ lift: limit, toSoft: originalLimit }],
        isGone: { noneUnder: limit },
        hits: { processes: [targetProcess] },
        isRemoved: { noneUnder: limit },
      };
    });
    return changes.length > 0
      ? ok(changes)
      : faultRejection(`${process} already has no more than ${leave} descriptors left`, 'use a smaller value for leave, or wait');
  },
};
