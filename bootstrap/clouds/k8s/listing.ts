// Presents Jobs and pods as instances. An instance is one index of a Job, so it has an ID before its pod is created and
// after the pod is deleted.

import { type Instance, type InstanceState, newInstance, TAG_KEYS } from '../../cloud.ts';
import type { Job, NamespaceApi, Outcome, Pod } from './api.ts';
import { TYPE_LABEL } from './manifests.ts';
import { NODE_CONTAINER } from './pod-template.ts';

export interface JobIndex {
  readonly instance: Instance;
  readonly job: Job;
  readonly pod: Pod | undefined;
}

/** Null selects all runs. */
export function selectorOf(runId: string | null, orderId?: string): { labelSelector: string } {
  const run = runId === null ? TAG_KEYS.run : `${TAG_KEYS.run}=${runId}`;
  return { labelSelector: orderId === undefined ? run : `${run},${TAG_KEYS.order}=${orderId}` };
}

/** `ranges` has the form "1,3-5". */
const includesIndex = (ranges: string | undefined, index: number): boolean =>
  (ranges?.match(/[\d-]+/g) ?? []).some((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return index >= first && index <= last;
  });

const failureOf = ({ status }: Job) => status?.conditions?.find(({ type, status }) => type === 'Failed' && status === 'True');

/** A service mesh can inject containers, and their statuses are sorted by name. */
export const nodeContainerStateOf = (pod: Pod | undefined) =>
  pod?.status?.containerStatuses?.find(({ name = NODE_CONTAINER }) => name === NODE_CONTAINER)?.state;

function stateOf(job: Job, index: number, pod: Pod | undefined): InstanceState {
  const isJobOver = job.metadata.deletionTimestamp !== undefined || failureOf(job) !== undefined;
  if (pod === undefined)
    return isJobOver || includesIndex(job.status?.completedIndexes, index) || includesIndex(job.status?.failedIndexes, index)
      ? 'gone'
      : 'pending';
  const phase = pod.status?.phase;
  if (phase === 'Succeeded' || phase === 'Failed' || nodeContainerStateOf(pod)?.terminated !== undefined) return 'gone';
  if (isJobOver || pod.metadata.deletionTimestamp !== undefined) return 'stopping';
  return phase === 'Running' ? 'running' : 'pending';
}

export async function listIndexes(api: NamespaceApi, runId: string | null, orderId?: string): Promise<Outcome<JobIndex[]>> {
  const selector = selectorOf(runId, orderId);
  const [jobs, pods] = await Promise.all([api.list<Job>('listJobs', selector), api.list<Pod>('listPods', selector)]);
  if (!jobs.ok) return jobs;
  if (!pods.ok) return pods;
  const podOf = new Map(
    pods.value.map((pod) => {
      const { labels = {}, annotations = {} } = pod.metadata;
      return [`${labels['job-name']}-${annotations['batch.kubernetes.io/job-completion-index']}`, pod];
    }),
  );
  const value = jobs.value.flatMap((job) =>
    Array.from({ length: job.spec.completions }, (_, index): JobIndex => {
      const { name, labels = {} } = job.metadata;
      const id = `${name}-${index}`;
      const pod = podOf.get(id);
      const expiresWallMs = Number(labels[TAG_KEYS.expires]) || null;
      const instance = newInstance(
        { runId: labels[TAG_KEYS.run] ?? '', orderId: labels[TAG_KEYS.order] ?? '', expiresWallMs, region: api.region },
        { id, machineType: labels[TYPE_LABEL] ?? '', state: stateOf(job, index, pod), privateAddress: pod?.status?.podIP ?? null },
      );
      return { instance, job, pod };
    }),
  );
  return { ok: true, value };
}

export const explain = ({ reason, message }: { readonly reason?: string | undefined; readonly message?: string | undefined }): string =>
  [reason, message?.trim()].filter(Boolean).join(': ');

const LOG_TAIL_LINES = 4;
const BOOT_REMEDY =
  'the image needs glibc, libstdc++, libatomic, sh, GNU coreutils and python3, and network policies must let the pods reach the swarm';

/** Returns Kubernetes' account of why an instance has ended, and the remedy. */
export function endOf({ job, pod }: JobIndex): { readonly message: string; readonly hint: string } {
  const { status = {} } = pod ?? {};
  const disruption =
    status.conditions?.find(({ type }) => type === 'DisruptionTarget') ?? (status.reason === undefined ? undefined : status);
  const exit = nodeContainerStateOf(pod)?.terminated;
  if (disruption !== undefined || exit === undefined) {
    const message = explain(disruption ?? failureOf(job) ?? {}) || 'the pod was deleted';
    return { message, hint: 'see kubectl get events, and launch again' };
  }
  const log = exit.message?.trim().split('\n').slice(-LOG_TAIL_LINES).join(' | ');
  const hint = exit.reason === 'OOMKilled' ? 'give the pods more memory, for example with :c2m8=N' : BOOT_REMEDY;
  return { message: explain({ reason: `${exit.reason ?? 'Error'} (exit code ${exit.exitCode})`, message: log }), hint };
}
