// Decides which groups open their HTTP and WebSocket connections over impaired links. Such a connection costs more even
// while its link is clear, and an open connection cannot be moved, so the scenario decides it for the whole run.

import { affectedGroups, groupsSchema } from '../../plan/client-fault.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';

/** Removes `tcp-impairment` from the groups that the scenario never impairs. Workers load no fault types, so it reads the faults as written. */
export function withoutUnusedTcpLinks(
  groups: readonly ValidGroup[],
  faults: readonly { readonly written: Readonly<Record<string, unknown>> }[],
): ValidGroup[] {
  const faulted = faults.flatMap(({ written: { impairment } }) => {
    if (impairment === undefined) return [];
    const named = groupsSchema.safeParse((impairment as { groups?: unknown } | null)?.groups).data ?? [];
    const affected = affectedGroups({ groups: named, what: { up: null, down: null } }, groups);
    return affected.ok ? affected.value : [];
  });
  return groups.map((group) =>
    group.impairment !== undefined || faulted.includes(group.name)
      ? group
      : { ...group, clientFaults: group.clientFaults.filter((kind) => kind !== 'tcp-impairment') },
  );
}
