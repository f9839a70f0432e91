// Compares the pods of a launch with the resource quotas of their namespace ("Resource Quotas", kubernetes.io). The needs are
// read from the manifests, because the user's template can change them.

import type { Metadata } from './api.ts';
import { type JobRequest, jobManifest } from './manifests.ts';
import { fieldAt, NODE_CONTAINER } from './pod-template.ts';

type Quantities = Readonly<Record<string, string>>;

export interface ResourceQuota {
  readonly metadata: Metadata;
  readonly spec: { readonly hard?: Quantities; readonly scopes?: unknown; readonly scopeSelector?: unknown };
  readonly status?: { readonly used?: Quantities };
}

export const LOCAL_STORAGE = 'ephemeral-storage';

const DECIMAL_SUFFIXES = { '': 1, m: 1e-3, k: 1e3, M: 1e6, G: 1e9, T: 1e12 };
const SUFFIXES: Readonly<Record<string, number>> = { ...DECIMAL_SUFFIXES, Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30, Ti: 2 ** 40 };

const suffixOf = (quantity: string): string => quantity.replace(/^[\d.]+/, '');

/** Returns NaN for a rare form, which no comparison then refuses. */
const parseQuantity = (text: string): number => Number.parseFloat(text) * (SUFFIXES[suffixOf(text)] ?? Number.NaN);

/** Returns how much one pod takes of a resource, which is named as in a quota. */
function needOfPod(job: JobRequest, resource: string): unknown {
  const spec = fieldAt(jobManifest(job), ['spec', 'template', 'spec']);
  const claim = fieldAt(spec, ['volumes', 'work', 'ephemeral', 'volumeClaimTemplate', 'spec']);
  const classPrefix = `${fieldAt(claim, ['storageClassName'])}.storageclass.storage.k8s.io/`;
  const name = resource.startsWith(classPrefix) ? resource.slice(classPrefix.length) : resource.replace(/^count\//, '');
  if (name === 'pods') return 1;
  if (name === 'persistentvolumeclaims') return claim === undefined ? 0 : 1;
  if (name === 'requests.storage') return fieldAt(claim, ['resources', 'requests', 'storage']);
  const [, kind = 'requests', key = ''] = /^(?:(requests|limits)\.)?(.*)$/.exec(name) ?? [];
  return fieldAt(spec, ['containers', NODE_CONTAINER, 'resources', kind, key]);
}

/** Returns each limit with the need of the Jobs. A quota with scopes may not apply to them. */
function limitsOf(quotas: readonly ResourceQuota[], jobs: readonly JobRequest[]) {
  const unscoped = quotas.filter(({ spec }) => (spec.scopes ?? spec.scopeSelector) === undefined);
  return unscoped.flatMap(({ metadata: { name }, spec, status }) =>
    Object.entries(spec.hard ?? {}).map(([resource, limit]) => {
      const needed = jobs.reduce((sum, job) => sum + job.count * parseQuantity(String(needOfPod(job, resource) ?? 0)), 0);
      return { name, resource, limit, needed, used: parseQuantity(status?.used?.[resource] ?? '0') };
    }),
  );
}

/** Describes each limit that the Jobs exceed even in an empty namespace. */
export function exceededQuotas(quotas: readonly ResourceQuota[], jobs: readonly JobRequest[]): string[] {
  return limitsOf(quotas, jobs).flatMap(({ name, resource, limit, needed }) => {
    const suffix = suffixOf(limit);
    const neededUnits = Number((needed / parseQuantity(`1${suffix}`)).toFixed(3));
    const message = `the launch needs ${resource}=${neededUnits}${suffix}, but the quota ${name} allows ${limit}`;
    return neededUnits > Number.parseFloat(limit) ? [message] : [];
  });
}

/** Whether the Jobs request more local storage than is free now. */
export const lacksLocalStorage = (quotas: readonly ResourceQuota[], jobs: readonly JobRequest[]): boolean =>
  limitsOf(quotas, jobs).some(
    ({ resource, limit, needed, used }) => resource.endsWith(LOCAL_STORAGE) && needed + used > parseQuantity(limit),
  );
