// The lab's cases in the order in which they run, and their selection by name.

import { dockerGroup } from './cases/docker.ts';
import { hostGroup } from './cases/host.ts';
import { imageGroup, kubernetesGroup, sshGroup } from './cases/launches.ts';
import { podsGroup } from './cases/pods.ts';
import { recoveryGroup } from './cases/recovery.ts';
import type { Group } from './lab.ts';

const GROUPS = [hostGroup, recoveryGroup, sshGroup, dockerGroup, imageGroup, podsGroup, kubernetesGroup];

/** Each name is `GROUP` or `GROUP/CASE`. Without names, every case is selected. */
export function selectGroups(names: readonly string[]): Group[] {
  const narrowed = GROUPS.map((group) => {
    if (names.length === 0 || names.includes(group.name)) return group;
    return { ...group, cases: group.cases.filter(({ name }) => names.includes(`${group.name}/${name}`)) };
  });
  return narrowed.filter(({ cases }) => cases.length > 0);
}
