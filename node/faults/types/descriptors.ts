// Fault `descriptors`: prevents a process from opening more files or connections (EMFILE). The soft limit is lowered to
// the first free descriptor number rather than to zero, where poll(2) would fail in a way that no real shortage causes.
// Child processes started during the fault inherit the limit and are also healed.

import { readdirSync } from 'node:fs';
import { z } from 'zod';
import { ok } from '../../base/errors.ts';
import { nameSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { limitFiles } from '../scout/actions.ts';
import { faultRejection, missingUtility, targetProcessesOf } from '../scout/fault-targets.ts';
import { withShortForm } from '../scout/network/options.ts';
import { softFileLimitOf } from '../scout/processes.ts';

const options = withShortForm(
  'process',
  z.string(),
  z.strictObject({ process: nameSchema, leave: z.int().min(0).max(100_000).default(0) }),
);

/** Returns the limit below which `leave` descriptor numbers are free. */
function limitLeaving(pid: number, leave: number): number {
  const open = new Set(readdirSync(`/proc/${pid}/fd`).map(Number));
  let limit = 0;
  for (let free = 0; open.has(limit) || free < leave; limit++) if (!open.has(limit)) free += 1;
  return limit;
}

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'descriptors',
  actor: 'scout',
  summary: 'makes a process or unit run out of file descriptors',
  options,
  example: 'mixer',
  describe: ({ process, leave }) => `${process} can open ${leave === 0 ? 'no' : `only ${leave}`} more files or connections`,
  scope: ({ process }) => ({ processes: [process] }),
  missingPrerequisite: (host) => missingUtility(host, 'prlimit'),
  async changes({ process, leave }, context) {
    const victim = targetProcessesOf(process, context);
    if (!victim.ok) return victim;
    const { named, all } = victim.value;
    const sinceTicks = Number(all.at(-1)?.startTicks);
    const changes = all.flatMap((on) => {
      const before = softFileLimitOf(on.pid);
      const limit = { of: on, kin: named, sinceTicks, soft: limitLeaving(on.pid, leave) };
      if (!(limit.soft < before)) return [];
      return {
        what: `the limit of open files of ${process} (process ${on.pid})`,
        on,
        holds: `the limits of process ${on.pid}`,
        make: [limitFiles(on.pid, limit.soft)],
        undo: [{ lift: limit, toSoft: before }],
        isGone: { noneUnder: limit },
      };
    });
    return changes.length > 0
      ? ok(changes)
      : faultRejection(`${process} already has no more than ${leave} descriptors left`, 'use a smaller value for leave, or wait');
  },
};
