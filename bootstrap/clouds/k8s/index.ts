// The Kubernetes provider: a region is a namespace of a kubeconfig context, a launch request is an indexed Job, and an
// instance is one of its pods. It needs no operator and no custom resources, only the Role in api.ts.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import type {
  Cloud,
  CloudComponents,
  CloudError,
  CloudFinding,
  CloudLaunchRequest,
  CloudType,
  LaunchOutcome,
  TerminateOutcome,
} from '../../cloud.ts';
import { BOOT_LOG_LINES_MAX, failedFinding, isAlive } from '../../cloud.ts';
import { CURRENT_NAMESPACE, KUBERNETES, POD_TYPE_DEFAULT, parsePodLocation, parsePodType } from '../../pod-request.ts';
import { createNotePrinter, type PrintNote } from '../../validation-notes.ts';
import { type Admission, checkAdmission } from './admission.ts';
import { CALLS, createNamespaceApi, type Job, kubernetesError, minimumRole, type NamespaceApi, type Outcome, PERMISSIONS } from './api.ts';
import { launchPods } from './launch.ts';
import { endOf, listIndexes, selectorOf } from './listing.ts';
import { GRACE_S, type JobRequest, jobManifest } from './manifests.ts';
import { isMapping } from './pod-template.ts';
import { openTunnel } from './tunnel.ts';

/** A Secret holds at most 1 MiB. */
const USER_DATA_BYTES_MAX = 1_000_000;
const DELETE_POLL_MS = 500;
const POD_SPEC_REMEDY = 'give a JSON object with fields to add to the pod spec, such as {"nodeSelector":{"pool":"load"}}';
const POD_TEMPLATE_REMEDY = "name a YAML file with a pod's metadata and spec, and set the size and architecture with --on";

/** Adds the settings of the environment, one at a time, so that an error names the one that is invalid. */
function toJobRequest(request: CloudLaunchRequest, { environment, readPodTemplate }: CloudComponents): Outcome<JobRequest> {
  let [variable, remedy] = ['QUILT_K8S_POD_SPEC', POD_SPEC_REMEDY];
  try {
    const podFields: unknown = JSON.parse(environment(variable) || '{}');
    if (!isMapping(podFields)) throw new Error('it is not an object');
    const withFields = { ...request, podFields, image: request.image ?? (environment('QUILT_K8S_IMAGE') || null) };
    jobManifest(withFields);
    [variable, remedy] = ['QUILT_K8S_POD_TEMPLATE', POD_TEMPLATE_REMEDY];
    const path = environment(variable);
    if (!path) return { ok: true, value: withFields };
    if (readPodTemplate === undefined) throw new Error('the k8s provider was created without readPodTemplate');
    const value = { ...withFields, podTemplate: readPodTemplate(path) };
    jobManifest(value);
    return { ok: true, value };
  } catch (error) {
    const message = `invalid ${variable}: ${(error as Error).message}`;
    return { ok: false, problems: [kubernetesError(request.region, 'invalid', message, remedy)] };
  }
}

function validateRequest({ region, machineTypes, markets, address, count, userData }: CloudLaunchRequest): CloudError[] {
  const [machineType = ''] = machineTypes;
  const rules: readonly (readonly [boolean, string, string])[] = [
    [parsePodType(machineType) !== null, `'${machineType}' is not a pod size`, 'use c4 for 4 cores, or c4m16 for 4 cores and 16 GiB'],
    [markets.includes('on-demand'), 'pods have no spot market', 'omit @spot'],
    [address !== 'reserved', 'pods cannot reserve addresses', "omit --reserve-addresses, and allow the cluster's egress addresses"],
    [count >= 1, `cannot run ${count} pods`, 'use a count of at least 1'],
    [Buffer.byteLength(userData) <= USER_DATA_BYTES_MAX, 'the boot script is too long', `at most ${USER_DATA_BYTES_MAX} bytes`],
  ];
  return rules.filter(([holds]) => !holds).map(([, message, hint]) => kubernetesError(region, 'invalid', message, hint));
}

/** `earlier` holds the launch's preceding requests in this namespace. */
async function validateInNamespace(
  api: NamespaceApi,
  request: CloudLaunchRequest,
  earlier: readonly CloudLaunchRequest[],
  components: CloudComponents,
  printNote: PrintNote,
): Promise<Admission> {
  const needsTunnel = request.bundlePort !== undefined && api.client.context !== null;
  const denied = await api.review(needsTunnel ? PERMISSIONS : Object.values(CALLS));
  if (denied.length > 0) {
    // The first request reports the permissions that all of them need.
    const isReported = earlier.length > 0 && (await api.review(Object.values(CALLS))).length > 0;
    return { errors: isReported ? [] : denied };
  }
  const job = toJobRequest(request, components);
  if (!job.ok) return { errors: job.problems };
  const earlierJobs = earlier.map((other) => toJobRequest(other, components)).flatMap((other) => (other.ok ? [other.value] : []));
  return checkAdmission(api, job.value, earlierJobs, printNote);
}

async function readPodLog(api: NamespaceApi, runId: string, id: string): Promise<Result<string>> {
  const listed = await listIndexes(api, runId);
  if (!listed.ok) return listed;
  const pod = listed.value.find(({ instance }) => instance.id === id)?.pod;
  if (pod === undefined) return fail(kubernetesError(api.region, 'vendor', `${id} has no pod`));
  const log = await api.call<string>('readLog', `/${pod.metadata.name}/log?container=node&tailLines=${BOOT_LOG_LINES_MAX}`);
  return log.ok ? ok(log.value ?? '') : log;
}

/** Deletes each Job of the run that has no other live pods, and otherwise only the named pods. */
async function terminate(
  api: NamespaceApi,
  runId: string,
  ids: readonly string[],
): Promise<TerminateOutcome & { jobs: readonly string[] }> {
  const listed = await listIndexes(api, runId);
  if (!listed.ok) return { terminated: [], errors: listed.problems, jobs: [] };
  const named = new Set(ids);
  const outcome = { terminated: [] as string[], errors: [] as CloudError[], jobs: [] as string[] };
  const remove = async (call: 'deleteJob' | 'deletePod', name: string, covered: readonly string[]): Promise<void> => {
    // In the foreground, a Job stays listed until its pods are gone.
    const deleted = await api.call(call, `/${name}`, call === 'deleteJob' ? { propagationPolicy: 'Foreground' } : {});
    if (deleted.ok) outcome.terminated.push(...covered.filter((id) => named.has(id)));
    else outcome.errors.push(...deleted.problems);
  };
  for (const [{ metadata }, indexes] of Map.groupBy(listed.value, ({ job }) => job)) {
    if (indexes.every(({ instance }) => named.has(instance.id) || !isAlive(instance))) {
      outcome.jobs.push(metadata.name);
      if (metadata.deletionTimestamp === undefined)
        await remove(
          'deleteJob',
          metadata.name,
          indexes.map(({ instance }) => instance.id),
        );
      continue;
    }
    for (const { instance, pod } of indexes.filter(({ instance }) => named.has(instance.id) && isAlive(instance))) {
      if (pod === undefined) outcome.errors.push(kubernetesError(api.region, 'vendor', `${instance.id} has no pod to delete yet`));
      else await remove('deletePod', pod.metadata.name, [instance.id]);
    }
  }
  return outcome;
}

async function awaitDeletion(
  api: NamespaceApi,
  { sleep, wallNowMs }: CloudComponents,
  { runId, jobs, untilWallMs }: { readonly runId: string; readonly jobs: readonly string[]; readonly untilWallMs: number },
): Promise<readonly CloudError[]> {
  for (;;) {
    const listed = await api.list<Job>('listJobs', selectorOf(runId));
    if (!listed.ok) return listed.problems;
    const left = listed.value.map(({ metadata }) => metadata.name).filter((name) => jobs.includes(name));
    if (left.length === 0) return [];
    if (wallNowMs() >= untilWallMs) return [kubernetesError(api.region, 'vendor', `the pods of ${left.join(', ')} are still terminating`)];
    await sleep(DELETE_POLL_MS);
  }
}

const findingOf = (name: string, detail: string, [error]: readonly CloudError[]): CloudFinding =>
  error === undefined ? { name, isOk: true, detail } : failedFinding(name, error);

const accountOf = ({ client, namespace }: NamespaceApi): string => `${client.server} (namespace ${namespace})`;

async function check(api: NamespaceApi, components: CloudComponents): Promise<CloudFinding[]> {
  const denied = await api.review(PERMISSIONS);
  const findings = [
    findingOf('context', `${api.client.context ?? 'the service account of this pod'} at ${accountOf(api)}`, []),
    findingOf('permissions', `all ${PERMISSIONS.length} are granted`, denied),
  ];
  if (denied.length > 0) return findings;
  const ids = { runId: 'check', orderId: 'doctor', expiresWallMs: 0, region: api.region, zones: [], image: null, userData: '' };
  const size = { machineTypes: [POD_TYPE_DEFAULT], count: 1, markets: [], address: 'none', meshPort: 0, wallMsMax: 600_000 } as const;
  // The sample's size says nothing about a real launch, so it is not held against the quotas.
  const job = toJobRequest({ ...ids, ...size, mayBePartial: true }, components);
  const errors = job.ok ? (await checkAdmission(api, job.value, [], createNotePrinter(components))).errors : job.problems;
  return [...findings, findingOf('job', 'a dry run of the Job was accepted', errors)];
}

async function openNamespace(components: CloudComponents, region: string): Promise<Outcome<NamespaceApi>> {
  const location = parsePodLocation(region);
  if (location === null)
    return { ok: false, problems: [kubernetesError(region, 'invalid', 'invalid namespace', 'use k8s:CONTEXT/NAMESPACE')] };
  if (components.openKubernetes === undefined) throw new Error('the k8s provider was created without openKubernetes');
  const client = await components.openKubernetes(location.context);
  if (client.ok)
    return { ok: true, value: createNamespaceApi(client.value, region, location.namespace ?? client.value.namespace, components) };
  const [{ message = '', hint = undefined } = {}] = client.problems;
  return { ok: false, problems: [kubernetesError(region, 'credentials', message, hint)] };
}

function createNamespaceAccess(components: CloudComponents) {
  // A namespace is opened once, so that a change of the current context does not redirect a running launch.
  const opened = new Map<string, NamespaceApi>();
  async function inNamespace<T>(
    region: string,
    onFailure: (errors: readonly CloudError[]) => T,
    work: (api: NamespaceApi) => Promise<T>,
  ): Promise<T> {
    if (!opened.has(region)) {
      const api = await openNamespace(components, region);
      if (!api.ok) return onFailure(api.problems);
      opened.set(region, api.value);
    }
    return work(opened.get(region) as NamespaceApi);
  }
  const query = <T>(region: string, work: (api: NamespaceApi) => Promise<Result<T>>): Promise<Result<T>> =>
    inNamespace<Result<T>>(region, (errors) => fail(...errors), work);
  return { inNamespace, query };
}

function createKubernetesCloud(components: CloudComponents): Cloud {
  const printNote = createNotePrinter(components);
  const { inNamespace, query } = createNamespaceAccess(components);
  const regionsShortOfStorage = new Set<string>();
  return {
    hasConsistentList: true,
    async validate(request, earlier = []) {
      const invalid = validateRequest(request);
      if (invalid.length > 0) return invalid;
      const earlierHere = earlier.filter(({ region }) => region === request.region);
      const { errors, avoidsStorageRequest } = await inNamespace<Admission>(
        request.region,
        (errors) => ({ errors }),
        (api) => validateInNamespace(api, request, earlierHere, components, printNote),
      );
      if (avoidsStorageRequest) regionsShortOfStorage.add(request.region);
      return errors;
    },
    bootLog: ({ id, region, runId }) => query(region, (api) => readPodLog(api, runId, id)),
    launch: (request, signal) =>
      inNamespace(
        request.region,
        (errors): LaunchOutcome => ({ instances: [], errors }),
        async (api) => {
          const job = toJobRequest(request, components);
          if (!job.ok) return { instances: [], errors: job.problems };
          return launchPods(api, { ...job.value, avoidsStorageRequest: regionsShortOfStorage.has(request.region) }, components, signal);
        },
      ),
    list: ({ region, runId }) =>
      query(region, async (api) => {
        const listed = await listIndexes(api, runId);
        return listed.ok ? ok(listed.value.map(({ instance }) => instance)) : listed;
      }),
    terminationReasons: (region, ids) =>
      query(region, async (api) => {
        const listed = await listIndexes(api, null);
        if (!listed.ok) return listed;
        const ended = listed.value.filter(({ instance }) => ids.includes(instance.id) && !isAlive(instance));
        return ok(new Map(ended.map((index) => [index.instance.id, `${endOf(index).message} (${endOf(index).hint})`])));
      }),
    terminate: ({ region, runId }, ids, untilWallMs) =>
      inNamespace<TerminateOutcome>(
        region,
        (errors) => ({ terminated: [], errors }),
        async (api) => {
          const { jobs, terminated, errors } = await terminate(api, runId, ids);
          if (errors.length > 0 || jobs.length === 0 || untilWallMs === undefined) return { terminated, errors };
          return { terminated, errors: await awaitDeletion(api, components, { runId, jobs, untilWallMs }) };
        },
      ),
    tunnel: ({ id, region, runId, orderId }, port) =>
      query(region, async (api) => {
        if (api.client.context === null) return ok(null);
        const listed = await listIndexes(api, runId, orderId);
        if (!listed.ok) return listed;
        const pod = listed.value.find(({ instance }) => instance.id === id)?.pod;
        return pod === undefined
          ? fail(kubernetesError(region, 'vendor', `${id} has no pod`))
          : ok(await openTunnel(api, pod.metadata.name, port));
      }),
    account: (region) => query(region, async (api) => ok(accountOf(api))),
    check: (region) =>
      inNamespace(
        region,
        (errors) => [findingOf('context', '', errors)],
        (api) => check(api, components),
      ),
  };
}

export const cloudType: CloudType = {
  name: KUBERNETES,
  summary: 'pods of an indexed Job in a Kubernetes namespace, created with your kubeconfig or the service account of a pod',
  selfTermination: 'max-run-duration',
  userDataBytesMax: USER_DATA_BYTES_MAX,
  markets: ['on-demand'],
  boot: 'container',
  defaultRegion: CURRENT_NAMESPACE,
  minimumPermissions: minimumRole,
  joinFlags: (machineType) => ['--cores', String(parsePodType(machineType)?.cores), '--grace-period', `${GRACE_S}s`],
  create: async (components) => ok(createKubernetesCloud(components)),
};
