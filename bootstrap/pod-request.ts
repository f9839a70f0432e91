// The names by which a launch refers to Kubernetes. The region of a request is `[CONTEXT/]NAMESPACE`, and its instance
// type is the size of a pod. They are parsed here, outside the provider, because `plan` needs them without a cluster.

export const KUBERNETES = 'k8s';
/** The region that stands for the current context and its namespace. */
export const CURRENT_NAMESPACE = '.';
export const POD_TYPE_DEFAULT = 'c2';
const MEMORY_GIB_PER_CORE = 2;

export const isPodRequest = ({ cloud }: { readonly cloud: string }): boolean => cloud === KUBERNETES;

/** An absent part is taken from the kubeconfig or the service account. */
export interface PodLocation {
  readonly context: string | undefined;
  readonly namespace: string | undefined;
}

/** A context may contain any character, so the last slash separates it. Returns null unless the namespace is a DNS label (RFC 1123). */
export function parsePodLocation(region: string): PodLocation | null {
  const parts = /^(?:(.*)\/)?(?:([a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?)|\.?)$/.exec(region);
  return parts === null ? null : { context: parts[1] || undefined, namespace: parts[2] };
}

/** Parses `c4` (4 cores) or `c4m16` (4 cores and 16 GiB). */
export function parsePodType(machineType: string): { readonly cores: number; readonly memoryGiB: number } | null {
  const [, cores, memory] = /^c([1-9]\d{0,2})(?:m([1-9]\d{0,3}))?$/.exec(machineType) ?? [];
  return cores === undefined ? null : { cores: Number(cores), memoryGiB: Number(memory ?? Number(cores) * MEMORY_GIB_PER_CORE) };
}

/** Whether all instances are pods of one cluster, and can therefore reach each other's addresses. */
export const isOneCluster = (requests: readonly { readonly cloud: string; readonly region: string }[]): boolean =>
  requests.every(isPodRequest) && new Set(requests.map(({ region }) => parsePodLocation(region)?.context)).size === 1;
