// Finds out whether a namespace will admit the pods of a Job. Kubernetes accepts the Job either way, and refuses its pods
// only later. A user who lacks the permission for one of these checks gets a note, and can still launch.

import type { CloudError } from '../../cloud.ts';
import { type PrintNote, refuseUnlessIgnored } from '../../validation-notes.ts';
import { type Job, kubernetesError, type NamespaceApi } from './api.ts';
import { type JobRequest, jobManifest } from './manifests.ts';
import { exceededQuotas, LOCAL_STORAGE, lacksLocalStorage, type ResourceQuota } from './quotas.ts';

/** A quota may be held by a run that is ending, and a new namespace gets its service account and quota status late. */
const PASSING_REFUSAL = /exceeded quota|status unknown for quota|serviceaccount "default" not found/;
const STORAGE_REMEDY = 'raise the quota or limit range, or make the volume work an ephemeral volume in QUILT_K8S_POD_TEMPLATE';

const withRemedy = (error: CloudError): CloudError => (error.message.includes(LOCAL_STORAGE) ? { ...error, hint: STORAGE_REMEDY } : error);

const skippedNote = ({ region }: NamespaceApi, subject: string, permission: string, { cause, message }: CloudError): string =>
  `k8s ${region}: ${subject} were not checked: ${cause === 'permission' ? `that needs the permission to ${permission}` : message}`;

/** `job` is the response to the Job's own dry run. The pod names it as its owner, because some policies forbid bare pods. */
async function dryRunPod(api: NamespaceApi, job: Job, printNote: PrintNote): Promise<CloudError[]> {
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

/** Finds a missing namespace, unknown fields, and policies that forbid the Job or its pods. */
async function dryRunJob(api: NamespaceApi, job: JobRequest, printNote: PrintNote): Promise<readonly CloudError[]> {
  const created = await api.call<Job>('createJob', '?dryRun=All&fieldValidation=Strict', jobManifest(job));
  if (!created.ok) return created.problems;
  return created.value === null ? [] : dryRunPod(api, created.value, printNote);
}

export interface Admission extends Pick<JobRequest, 'avoidsStorageRequest'> {
  readonly errors: readonly CloudError[];
}

/**
 * `earlier` holds the launch's preceding Jobs in this namespace. A small run requests local storage only where the checks
 * show that it is admitted, because it usually succeeds without.
 */
export async function checkAdmission(
  api: NamespaceApi,
  job: JobRequest,
  earlier: readonly JobRequest[],
  printNote: PrintNote,
): Promise<Admission> {
  const skipped: string[] = [];
  const [refusals, listed] = await Promise.all([
    dryRunJob(api, job, (note) => skipped.push(note)),
    api.list<ResourceQuota>('listQuotas', {}),
  ]);
  if (!listed.ok) skipped.push(skippedNote(api, 'the quotas', 'list resourcequotas', listed.problems[0]));
  for (const note of skipped) printNote(note);
  const quotas = listed.ok ? listed.value : [];
  const jobs = [...earlier, job];
  const isStorageRefused = refusals.some(({ message }) => message.includes(LOCAL_STORAGE)) || lacksLocalStorage(quotas, jobs);
  const avoidsStorageRequest = isStorageRefused || skipped.length > 0;
  const requiredJobs = jobs.filter(({ mayBePartial }) => !mayBePartial).map((each) => ({ ...each, avoidsStorageRequest }));
  const quotaErrors = exceededQuotas(quotas, requiredJobs).map((message) => kubernetesError(api.region, 'quota', message));
  const errors = [
    ...(isStorageRefused ? await dryRunJob(api, { ...job, avoidsStorageRequest }, printNote) : refusals).map(withRemedy),
    ...refuseUnlessIgnored(job, quotaErrors.map(withRemedy), printNote),
  ];
  if (isStorageRefused && errors.length === 0)
    printNote(`k8s ${api.region}: the namespace has less local storage than the run may need, so pods could be evicted; ${STORAGE_REMEDY}`);
  return { errors, avoidsStorageRequest };
}
