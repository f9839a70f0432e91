// How scouts, `plan` and `doctor` reach this machine's container runtime and the user's Kubernetes cluster.

import { environmentVariable } from '../adapters/environment.ts';
import type { ContainerAccess } from '../faults/scout/containers/kubernetes-api.ts';

/** Keeps each client, so that a credential plug-in does not run for every request. */
export function localContainerAccess(): ContainerAccess {
  const clusters = new Map<string | undefined, Awaited<ReturnType<ContainerAccess['openCluster']>>>();
  return {
    dockerHost: environmentVariable('DOCKER_HOST'),
    async openCluster(context) {
      const { openKubernetesClient } = await import('../adapters/kubernetes-client.ts');
      const cluster = clusters.get(context) ?? openKubernetesClient({ environment: environmentVariable, context });
      if (cluster.ok) clusters.set(context, cluster);
      return cluster;
    },
  };
}
