// Checks for `doctor --scout` that the container runtime and the Kubernetes API answer, what each selector matches, and
// that the user may delete or evict pods if the file allows that.

import { type ContainerAccess, openCluster } from '../../faults/scout/containers/kubernetes-api.ts';
import { findWorkloads, namesText, selectsWorkloads } from '../../faults/scout/containers/workloads.ts';
import { messageOf } from '../../faults/scout/host-runtime.ts';
import type { NamedProcess, ScoutFile } from '../../faults/scout/scout-file.ts';
import { plural } from '../../stats/units.ts';
import { localContainerAccess } from '../container-access.ts';

export interface WorkloadFinding {
  readonly name: string;
  readonly found: string;
  readonly lacks: string | null;
}

const PERMISSIONS = [
  { fault: 'delete-pod', verb: 'delete', resource: 'pods' },
  { fault: 'evict-pod', verb: 'create', resource: 'pods/eviction' },
];

async function describeMatches(name: string, definition: NamedProcess, file: ScoutFile, access: ContainerAccess): Promise<string> {
  const { socket, all } = await findWorkloads(definition, file, access);
  const matchesText = (noun: string): string => `${plural(all.length, noun)}${all.length === 0 ? '' : ` (${namesText(all)})`}`;
  if (socket !== null) return `${matchesText('container')} at ${socket}`;
  const cluster = await openCluster(access, file.kubernetes?.context);
  const namespace = definition.pod?.namespace ?? cluster.namespace;
  const allows = (list: 'all' | readonly string[], item: string): boolean => list === 'all' || list.includes(item);
  for (const { fault, verb, resource } of PERMISSIONS) {
    if (!allows(file.allow.faults, fault) || !allows(file.allow.processes, name)) continue;
    const [, subresource] = resource.split('/');
    const review = await cluster.request<{ status: { allowed: boolean } }>(
      'POST',
      '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
      {
        spec: { resourceAttributes: { namespace, verb, resource: 'pods', subresource } },
      },
    );
    if (!review.ok) throw new Error(review.status.message);
    if (!review.value.status.allowed)
      throw new Error(
        `${fault} needs the permission to ${verb} ${resource} in the namespace ${namespace}: grant the Role in docs/faults/containers.md`,
      );
  }
  return `${matchesText('pod')} in the namespace ${namespace} at ${cluster.server}`;
}

export function checkWorkloads(file: ScoutFile, access = localContainerAccess()): Promise<WorkloadFinding[]> {
  return Promise.all(
    Object.entries(file.processes)
      .filter(([, definition]) => selectsWorkloads(definition))
      .map(([name, definition]) =>
        describeMatches(name, definition, file, access).then(
          (found) => ({ name, found, lacks: null }),
          (error) => ({ name, found: '', lacks: messageOf(error) }),
        ),
      ),
  );
}
