// Lists, deletes and evicts pods through the Kubernetes API. Failures are thrown with Kubernetes' own message and a
// remedy.

import type { KubernetesClient, KubernetesStatus } from '../../../api/kubernetes.ts';
import type { Result } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { labelSelectorOf, type PodSelector } from './selectors.ts';

/** The part of the client that a scout uses. */
export type Cluster = Omit<KubernetesClient, 'portForward'>;

/** How this process reaches the container runtime and Kubernetes. */
export interface ContainerAccess {
  /** The value of DOCKER_HOST. */
  readonly dockerHost: string | undefined;
  /** Without a context, opens the current one or the pod's service account. */
  openCluster(context: string | undefined): Promise<Result<Cluster>>;
}

export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
    readonly ownerReferences?: readonly { readonly kind: string; readonly controller?: boolean }[];
  };
  readonly spec: {
    readonly terminationGracePeriodSeconds?: number;
    readonly initContainers?: readonly { readonly name: string; readonly restartPolicy?: string }[];
  };
  readonly status: {
    readonly phase?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly ContainerStatus[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
  };
}

interface ContainerStatus {
  readonly name: string;
  /** Such as containerd://ID. */
  readonly containerID?: string;
}

export interface PodRemoval {
  readonly by: 'delete' | 'evict';
  readonly gracePeriodSeconds?: number | undefined;
}

const REMEDIES: Readonly<Record<number, string>> = {
  0: 'check the connection with kubectl get pods',
  401: 'renew the credentials in the kubeconfig',
  403: "grant the scout's user the Role in docs/faults/containers.md",
  429: 'see kubectl get poddisruptionbudgets, or use delete-pod, which ignores them',
};

function errorOf({ code, message }: KubernetesStatus, { server }: Cluster): Error {
  const remedy = REMEDIES[code];
  const source = code === 0 ? `Kubernetes at ${server} cannot be reached` : 'Kubernetes refused';
  return new Error(`${source}: ${sanitizeLine(message)}${remedy === undefined ? '' : ` (${remedy})`}`);
}

export async function openCluster(access: ContainerAccess | undefined, context: string | undefined): Promise<Cluster> {
  if (access === undefined) throw new Error('this process has no access to Kubernetes');
  const cluster = await access.openCluster(context);
  if (!cluster.ok) throw new Error(cluster.problems.map(({ message, hint }) => `${message}: ${hint}`).join('; '));
  return cluster.value;
}

export const isReady = ({ status }: Pod): boolean =>
  status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true;

/** Leaves out pods that are terminating or have finished. */
export async function listPods(cluster: Cluster, { namespace = cluster.namespace, name, labels }: PodSelector): Promise<Pod[]> {
  const query = new URLSearchParams(
    name === undefined ? { labelSelector: labelSelectorOf(labels) } : { fieldSelector: `metadata.name=${name}` },
  );
  const response = await cluster.request<{ items: Pod[] }>('GET', `/api/v1/namespaces/${namespace}/pods?${query}`);
  if (!response.ok) throw errorOf(response.status, cluster);
  return response.value.items.filter(
    ({ metadata, status }) => metadata.deletionTimestamp === undefined && status.phase !== 'Succeeded' && status.phase !== 'Failed',
  );
}

/** The UID keeps a later pod with the same name from being hit. A dry run checks permissions and disruption budgets. */
export async function removePod(
  cluster: Cluster,
  { name, namespace, uid }: Pod['metadata'],
  { by, gracePeriodSeconds }: PodRemoval,
  isDryRun = false,
): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
  const deleteOptions = { gracePeriodSeconds, preconditions: { uid }, ...(isDryRun ? { dryRun: ['All'] } : {}) };
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace }, deleteOptions };
  const response = await (by === 'delete'
    ? cluster.request('DELETE', path, deleteOptions)
    : cluster.request('POST', `${path}/eviction${isDryRun ? '?dryRun=All' : ''}`, eviction));
  if (!response.ok) throw errorOf(response.status, cluster);
}
