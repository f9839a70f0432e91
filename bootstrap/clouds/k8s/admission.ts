// Finds out whether a namespace will admit the pods of a Job. Kubernetes accepts the Job either way, and refuses its pods
// only later. A user who lacks the permission for one of these checks gets a note, and can still launch.

import type { CloudError, CloudLaunchRequest } from '../../cloud.ts';
import { parsePodType } from '../../pod-request.ts';
import type { PrintNote } from '../../validation-notes.ts';
import { type Job, kubernetesError, type Metadata, type NamespaceApi } from './api.ts';

/** A quota may be held by a run that is ending, and a new namespace gets its service account and quota status late. */
const PASSING_REFUSAL = /exceeded quota|status unknown for quota|serviceaccount "default" not found/;

const skippedNote = ({ region }: NamespaceApi, subject: string, permission: string, { cause, message }: CloudError): string =>
  `k8s ${region}: ${subject} were not checked: ${cause === 'permission' ? `that needs the permission to ${permission}` : message}`;

/** `job` is the response to the Job's own dry run. The pod names it as its owner, because some policies forbid bare pods. */
export async function dryRunPod(api: NamespaceApi, job: Job, printNote: PrintNote): Promise<CloudError[]> {
  const { name, uid } = job.metadata;
  const { metadata, spec } = job.spec.template ?? {};
  const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'Job', name, uid, controller: true }];
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { ...metadata, name: `${name}-0`, ownerReferences }, spec };
  const created = await api.call('createPod', '?dryRun=All', pod);
  if (created.ok) return [];
  const [error] = created.problems;
  if (PASSING_REFUSAL.test(error.message)) return [];
  if (error.cause === 'invalid' || error.cause === 'quota') return [error];
  printNote(skippedNote(api, 'the policies for pods', 'create pods', error));
  return [];
}

interface ResourceQuota {
  readonly metadata: Metadata;
  readonly spec: { readonly hard?: Readonly<Record<string, string>>; readonly scopes?: unknown; readonly scopeSelector?: unknown };
}

const GIB = 2 ** 30;
const SUFFIXES: Readonly<Record<string, number>> = { '': 1, m: 1e-3, k: 1e3, M: 1e6, G: 1e9, T: 1e12, Mi: 2 ** 20, Gi: GIB, Ti: 2 ** 40 };

/** Returns NaN for a rare form, which no need then exceeds. */
const parseQuantity = (text: string): number => Number.parseFloat(text) * (SUFFIXES[text.replace(/^[\d.]+/, '')] ?? Number.NaN);

/** Refuses requests that together exceed a quota even in an empty namespace. A quota with scopes may not apply to them. */
export async function checkQuotas(api: NamespaceApi, requests: readonly CloudLaunchRequest[], printNote: PrintNote): Promise<CloudError[]> {
  const quotas = await api.list<ResourceQuota>('listQuotas', {});
  if (!quotas.ok) {
    printNote(skippedNote(api, 'the quotas', 'list resourcequotas', quotas.problems[0]));
    return [];
  }
  const pods = requests.flatMap(({ count, machineTypes: [type = ''], mayBePartial }) =>
    Array.from({ length: mayBePartial ? 0 : count }, () => parsePodType(type)),
  );
  const total = (field: 'cores' | 'memoryGiB'): number => pods.reduce((sum, size) => sum + (size?.[field] ?? 0), 0);
  const needs: Readonly<Record<string, string>> = { pods: `${pods.length}`, cpu: `${total('cores')}`, memory: `${total('memoryGiB')}Gi` };
  const unscoped = quotas.value.filter(({ spec }) => (spec.scopes ?? spec.scopeSelector) === undefined);
  return unscoped.flatMap(({ metadata, spec }) =>
    Object.entries(spec.hard ?? {}).flatMap(([resource, limit]) => {
      const needed = needs[resource.replace(/^(requests\.|limits\.|count\/)/, '')] ?? '0';
      const message = `the launch needs ${resource}=${needed}, but the quota ${metadata.name} allows ${limit}`;
      return parseQuantity(needed) > parseQuantity(limit) ? [kubernetesError(api.region, 'quota', message)] : [];
    }),
  );
}
