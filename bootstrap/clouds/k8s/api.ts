// The provider's calls to the Kubernetes API in one namespace. Every call goes through the table below, from which the
// Role on the permissions page and the access reviews of `launch` and `doctor` are derived.

import type { KubernetesClient, KubernetesResponse, KubernetesStatus } from '../../../node/api/kubernetes.ts';
import type { CloudComponents, CloudError, CloudErrorCause } from '../../cloud.ts';

export const CALLS = {
  createJob: { verb: 'create', group: 'batch', resource: 'jobs' },
  listJobs: { verb: 'list', group: 'batch', resource: 'jobs' },
  deleteJob: { verb: 'delete', group: 'batch', resource: 'jobs' },
  createSecret: { verb: 'create', group: '', resource: 'secrets' },
  listPods: { verb: 'list', group: '', resource: 'pods' },
  deletePod: { verb: 'delete', group: '', resource: 'pods' },
  listEvents: { verb: 'list', group: '', resource: 'events' },
} as const;

/** Calls that only check or explain a launch, which works without their permissions. Pods are created only as dry runs. */
const OPTIONAL_CALLS = {
  createPod: { verb: 'create', group: '', resource: 'pods' },
  readLog: { verb: 'get', group: '', resource: 'pods/log' },
  listQuotas: { verb: 'list', group: '', resource: 'resourcequotas' },
} as const;
const ALL_CALLS = { ...CALLS, ...OPTIONAL_CALLS };

export interface Permission {
  readonly verb: string;
  readonly group: string;
  readonly resource: string;
}

/** A WebSocket upgrade is a GET request, for which newer API servers also require `create`. */
export const PORT_FORWARDING: readonly Permission[] = ['get', 'create'].map((verb) => ({ verb, group: '', resource: 'pods/portforward' }));
export const PERMISSIONS: readonly Permission[] = [...Object.values(CALLS), ...PORT_FORWARDING];
export const ROLE_PERMISSIONS: readonly Permission[] = [...PERMISSIONS, ...Object.values(OPTIONAL_CALLS)];

export function minimumRole(): string {
  const rules = [...Map.groupBy(ROLE_PERMISSIONS, ({ resource }) => resource)].map(
    ([resource, calls]) =>
      `  - apiGroups: ["${calls[0]?.group}"]\n    resources: [${resource}]\n    verbs: [${calls.map(({ verb }) => verb).join(', ')}]`,
  );
  return ['apiVersion: rbac.authorization.k8s.io/v1', 'kind: Role', 'metadata:', '  name: quilt-swarm', 'rules:', ...rules].join('\n');
}

export interface Metadata {
  readonly name: string;
  readonly uid: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly deletionTimestamp?: string;
}

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
}

export interface Job {
  readonly metadata: Metadata;
  readonly spec: { readonly completions: number; readonly template?: { readonly metadata?: object; readonly spec?: object } };
  readonly status?: { readonly conditions?: readonly Condition[]; readonly completedIndexes?: string; readonly failedIndexes?: string };
}

type Explanation = Pick<Condition, 'reason' | 'message'>;

export interface Pod {
  readonly metadata: Metadata;
  readonly status?: Explanation & {
    readonly phase?: string;
    readonly podIP?: string;
    readonly conditions?: readonly Condition[];
    readonly containerStatuses?: readonly {
      readonly name?: string;
      readonly state?: { readonly waiting?: Explanation; readonly terminated?: Explanation & { readonly exitCode: number } };
    }[];
  };
}

export interface KubernetesEvent extends Explanation {
  readonly involvedObject: { readonly uid?: string };
  readonly lastTimestamp?: string | null;
}

export const REMEDIES = {
  credentials: 'log in to the cluster again, and check that kubectl works with this context',
  permission: 'ask an administrator to bind the Role from quilt-swarm doctor --cloud k8s --permissions to you in this namespace',
  quota: 'launch fewer or smaller pods (for example :c1m1=N), or raise the quota that kubectl describe resourcequota shows',
  'not-found': 'create the namespace, or name another one in --on k8s:CONTEXT/NAMESPACE',
  invalid: 'use a pod size, --image, QUILT_K8S_POD_TEMPLATE or namespace that the cluster admits, or ask an administrator for an exception',
  unreachable: 'check the network, and that kubectl reaches the cluster with this context',
  throttled: 'the API server is overloaded: try again later',
  capacity:
    'launch fewer or smaller pods (for example :c1m1=N), add nodes, give an autoscaler a longer --join-within, or set tolerations in QUILT_K8S_POD_TEMPLATE',
  vendor: 'see kubectl get events in this namespace',
} as const satisfies Record<CloudErrorCause, string>;

export const kubernetesError = (region: string, cause: CloudErrorCause, message: string, hint: string = REMEDIES[cause]): CloudError => ({
  code: `QUILT_K8S_${cause.toUpperCase().replace('-', '_')}`,
  message: `k8s ${region}: ${message}`,
  hint,
  cause,
});

/** RBAC, quotas and admission policies all answer 403 Forbidden, and an event has no status at all, so only the text tells them apart. */
export function causeOfRefusal(message: string): CloudErrorCause {
  if (/(exceeded|failed) quota/.test(message)) return 'quota';
  return /cannot \w+ resource/.test(message) ? 'permission' : 'invalid';
}

function causeOf({ code, reason, message }: KubernetesStatus): CloudErrorCause {
  if (code === 401 || reason === 'Unauthorized' || message.includes('"system:anonymous"')) return 'credentials';
  if (code === 0) return 'unreachable';
  if (code === 404) return 'not-found';
  if (code === 429) return 'throttled';
  return code >= 500 || code === 409 ? 'vendor' : causeOfRefusal(message);
}

export type Outcome<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly problems: readonly [CloudError] };

const ATTEMPTS_MAX = 3;
const RETRY_MS = 500;
const METHODS = { create: 'POST', get: 'GET', list: 'GET', delete: 'DELETE' } as const;

export interface NamespaceApi {
  readonly client: KubernetesClient;
  readonly region: string;
  readonly namespace: string;
  /** `suffix` follows the path of the collection. Creating what exists and deleting what is gone succeed with null. */
  call<T>(name: keyof typeof ALL_CALLS, suffix: string, body?: unknown): Promise<Outcome<T | null>>;
  list<T>(name: `list${string}` & keyof typeof ALL_CALLS, query: Record<string, string>): Promise<Outcome<readonly T[]>>;
  /** Asks the API server which of the permissions the user lacks, and returns an error that names them. */
  review(permissions: readonly Permission[]): Promise<readonly CloudError[]>;
}

export function createNamespaceApi(
  client: KubernetesClient,
  region: string,
  namespace: string,
  { sleep, random }: CloudComponents,
): NamespaceApi {
  async function send<T>(method: (typeof METHODS)[keyof typeof METHODS], path: string, body: unknown): Promise<Outcome<T | null>> {
    for (let attempt = 1; ; attempt++) {
      const response: KubernetesResponse<T> = await client.request<T>(method, path, body);
      if (response.ok) return response;
      const { code, reason, message } = response.status;
      if (reason === 'AlreadyExists' || (method === 'DELETE' && code === 404)) return { ok: true, value: null };
      const cause = causeOf(response.status);
      if (attempt === ATTEMPTS_MAX || !['unreachable', 'throttled', 'vendor'].includes(cause))
        return { ok: false, problems: [kubernetesError(region, cause, code === 0 ? `${client.server}: ${message}` : message)] };
      await sleep(RETRY_MS * attempt * (1 + random()));
    }
  }
  function call<T>(name: keyof typeof ALL_CALLS, suffix: string, body?: unknown): Promise<Outcome<T | null>> {
    const { verb, group, resource } = ALL_CALLS[name];
    const [collection] = resource.split('/');
    return send<T>(METHODS[verb], `${group === '' ? '/api' : `/apis/${group}`}/v1/namespaces/${namespace}/${collection}${suffix}`, body);
  }
  function reviewOne({ verb, group, resource: path }: Permission): Promise<Outcome<{ status: { allowed: boolean } } | null>> {
    const [resource, subresource] = path.split('/');
    const spec = { resourceAttributes: { namespace, verb, group, resource, subresource } };
    const review = { apiVersion: 'authorization.k8s.io/v1', kind: 'SelfSubjectAccessReview', spec };
    return send('POST', '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', review);
  }
  return {
    client,
    region,
    namespace,
    call,
    async list<T>(name: keyof typeof ALL_CALLS, query: Record<string, string>): Promise<Outcome<readonly T[]>> {
      const listed = await call<{ items?: T[] }>(name, `?${new URLSearchParams(query)}`);
      if (!listed.ok) return listed;
      if (Array.isArray(listed.value?.items)) return { ok: true, value: listed.value.items };
      return { ok: false, problems: [kubernetesError(region, 'unreachable', `${client.server} does not answer like an API server`)] };
    },
    async review(permissions) {
      const reviews = await Promise.all(permissions.map(reviewOne));
      const denied: string[] = [];
      for (const [index, { verb, group, resource }] of permissions.entries()) {
        const review = reviews[index];
        if (review?.ok === false) return review.problems;
        if (review?.value?.status?.allowed !== true) denied.push(`cannot ${verb} resource "${resource}" in API group "${group}"`);
      }
      return denied.length === 0
        ? []
        : [kubernetesError(region, 'permission', `the user ${denied.join(', ')} in the namespace "${namespace}"`)];
    },
  };
}
