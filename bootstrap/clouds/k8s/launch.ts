// Creates the Job and the Secret of a request, and waits until its pods run. Kubernetes accepts a Job whose pods can never
// start and retries forever, so the reasons are read from pod statuses and events, and each has a limited time to clear.

import type { CloudComponents, CloudError, CloudErrorCause, CloudLaunchRequest, LaunchOutcome } from '../../cloud.ts';
import { causeOfRefusal, type Job, type KubernetesEvent, kubernetesError, type NamespaceApi, REMEDIES } from './api.ts';
import { endOf, explain, type JobIndex, listIndexes, nodeContainerStateOf, selectorOf } from './listing.ts';
import { type JobRequest, jobManifest, jobNameOf, secretManifest } from './manifests.ts';

/** Polls slow down as the wait grows, because each one lists all pods of the Job. */
const POLL_MS = { first: 250, last: 5000 };
/** The Job controller retries within this time, which clears a conflict or the quota that an ending run still holds. */
const CREATE_PATIENCE_MS = 5000;
/** The kubelet retries a pull after 10 seconds, which clears a registry's rate limit. */
const PULL_PATIENCE_MS = 20_000;
/** The share of the time to join that pods may spend pending. The rest is for the download and for reporting the reason. */
const PENDING_SHARE = 0.75;
const JOIN_MS_DEFAULT = 600_000;
const IMAGE_REMEDY = "check the name in --image; for a private registry, add imagePullSecrets to the namespace's default service account";

/** Why a pod does not run yet. */
interface Obstacle {
  /** Completes the sentence "N of M pods ...". */
  readonly outcome: string;
  readonly message: string;
  readonly cause: CloudErrorCause;
  readonly hint?: string;
  /** If absent, the obstacle may last for as long as pods may be pending. */
  readonly patienceMs?: number;
}

const NOT_STARTED = 'did not start in time';

/** Returns null if the pod has started. `warnings` holds the latest warning event of each object. */
function obstacleOf(index: JobIndex, warnings: ReadonlyMap<string | undefined, KubernetesEvent>): Obstacle | null {
  const { instance, job, pod } = index;
  if (instance.state === 'running' || pod?.status?.phase === 'Succeeded') return null;
  if (instance.state !== 'pending') return { outcome: 'ended while booting', ...endOf(index), cause: 'vendor', patienceMs: 0 };
  const warning = warnings.get((pod ?? job).metadata.uid);
  if (warning?.reason === 'FailedCreate') {
    const message = explain(warning);
    return { outcome: 'cannot be created', message, cause: causeOfRefusal(message), patienceMs: CREATE_PATIENCE_MS };
  }
  const waiting = nodeContainerStateOf(pod)?.waiting;
  if (waiting?.reason?.includes('Image'))
    return {
      outcome: 'cannot pull their image',
      message: explain(waiting),
      cause: 'not-found',
      hint: IMAGE_REMEDY,
      patienceMs: PULL_PATIENCE_MS,
    };
  const unscheduled = pod?.status?.conditions?.find(({ type, status }) => type === 'PodScheduled' && status === 'False');
  if (unscheduled !== undefined) return { outcome: 'cannot be scheduled', message: explain(unscheduled), cause: 'capacity' };
  const message = explain(waiting?.message === undefined ? (warning ?? waiting ?? {}) : waiting) || 'Pending';
  return { outcome: NOT_STARTED, message, cause: 'vendor', hint: `allow more time with --join-within, or ${REMEDIES.vendor}` };
}

/** Events only explain a wait, so a failure to list them is not an error of the launch. */
async function latestWarnings(api: NamespaceApi): Promise<Map<string | undefined, KubernetesEvent>> {
  const events = await api.list<KubernetesEvent>('listEvents', { fieldSelector: 'type=Warning' });
  const sorted = (events.ok ? events.value : []).toSorted((one, other) =>
    (one.lastTimestamp ?? '').localeCompare(other.lastTimestamp ?? ''),
  );
  return new Map(sorted.map((event) => [event.involvedObject.uid, event]));
}

async function awaitPods(
  api: NamespaceApi,
  request: CloudLaunchRequest,
  components: CloudComponents,
  signal: AbortSignal,
): Promise<LaunchOutcome> {
  const { wallNowMs, sleep, onProgress } = components;
  const { runId, orderId, count, joinMsMax = JOIN_MS_DEFAULT } = request;
  const startedMs = wallNowMs();
  const untilMs = startedMs + joinMsMax * PENDING_SHARE;
  const firstSeenMs = new Map<string, number>();
  const announced = new Set([NOT_STARTED]);
  for (;;) {
    const [listed, warnings] = await Promise.all([listIndexes(api, runId, orderId), latestWarnings(api)]);
    if (!listed.ok) return { instances: [], errors: listed.problems, isAmbiguous: true };
    if (listed.value.length === 0)
      return { instances: [], errors: [kubernetesError(api.region, 'vendor', `the Job ${jobNameOf(request)} was deleted`)] };
    const obstacles = listed.value.map((index) => obstacleOf(index, warnings));
    const groups = Map.groupBy(
      obstacles.filter((each) => each !== null),
      ({ outcome }) => outcome,
    );
    const errors: CloudError[] = [];
    let isWaiting = false;
    for (const [outcome, group] of groups) {
      const { message, cause, hint, patienceMs = Number.POSITIVE_INFINITY } = group[0] as Obstacle;
      const error = kubernetesError(api.region, cause, `${group.length} of ${count} pods ${outcome}: ${message}`, hint);
      errors.push(error);
      // The wait restarts whenever pods get past the obstacle: a large Job creates its pods long after one refusal.
      const state = `${group.length} ${outcome}`;
      const sinceMs = firstSeenMs.get(state) ?? wallNowMs();
      const leftMs = Math.min(untilMs, sinceMs + patienceMs) - wallNowMs();
      isWaiting ||= leftMs > 0;
      if (leftMs > 0 && !announced.has(outcome))
        onProgress?.(`${error.message} (waiting up to ${Math.ceil(leftMs / 1000)} s for this to change)`);
      announced.add(outcome);
      firstSeenMs.set(state, sinceMs);
    }
    if (!isWaiting || signal.aborted) {
      const instances = listed.value.filter((_, index) => obstacles[index] === null).map(({ instance }) => instance);
      return { instances, errors: isWaiting ? errors.filter(({ cause }) => cause !== 'vendor') : errors };
    }
    await sleep(Math.min(POLL_MS.last, POLL_MS.first + (wallNowMs() - startedMs) / 10), signal).catch(() => {});
  }
}

/**
 * The Job comes first, so that the Secret has an owner from its creation, and the kubelet holds each pod until the Secret
 * exists. The Job is not suspended in between, because the deadline of a suspended Job does not run.
 */
export async function launchPods(
  api: NamespaceApi,
  request: JobRequest,
  components: CloudComponents,
  signal: AbortSignal,
): Promise<LaunchOutcome> {
  if (signal.aborted) return { instances: [], errors: [] };
  const ageMs = Math.max(0, request.wallMsMax - (request.expiresWallMs - components.wallNowMs()));
  const created = await api.call<Job>('createJob', '', jobManifest(request, ageMs));
  if (!created.ok) return { instances: [], errors: created.problems };
  const jobs = created.value === null ? await api.list<Job>('listJobs', selectorOf(request.runId, request.orderId)) : null;
  if (jobs?.ok === false) return { instances: [], errors: jobs.problems };
  const job = created.value ?? jobs?.value[0];
  if (job === undefined)
    return { instances: [], errors: [kubernetesError(api.region, 'vendor', `another Job is named ${jobNameOf(request)}`)] };
  const secret = await api.call('createSecret', '', secretManifest(request, job));
  return secret.ok ? awaitPods(api, request, components, signal) : { instances: [], errors: secret.problems };
}
