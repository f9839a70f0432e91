// The two objects of a launch request: an indexed Job, and a Secret with the boot script, which holds the ticket. The Job
// has a deadline and a time to live, and owns its pods and the Secret, so Kubernetes removes everything without the launcher.

import { findLibatomic } from '../../bundle/libatomic.ts';
import { type Architecture, defaultArchitecture, linuxPlatform } from '../../bundle/platform.ts';
import { type CloudLaunchRequest, runTagsOf, TAG_KEYS } from '../../cloud.ts';
import { DATA_GB_FREE } from '../../disk-size.ts';
import { parsePodType } from '../../pod-request.ts';
import type { Job } from './api.ts';
import { applyPodTemplate, type Fields, fieldAt, isMapping, NODE_CONTAINER } from './pod-template.ts';

/** Debian with python3, which is all that the boot script needs. Only the full image has libatomic, if the bundle lacks it. */
export function defaultImage(arch: Architecture, findLibrary = findLibatomic): string {
  const isLibatomicPacked = findLibrary(linuxPlatform(arch)) !== undefined;
  return `docker.io/library/python:3.13${isLibatomicPacked ? '-slim' : ''}`;
}

export const TYPE_LABEL = 'quilt-type';

const BOOT_MOUNT = '/etc/quilt-swarm';
const WORK_MOUNT = '/var/lib/quilt-swarm';
/** Stock images run as root, so the pod names a user. This is the conventional `nonroot`. */
const USER_ID = 65_532;
/** Time for an evicted node to hand over its shards. */
export const GRACE_S = 30;
/** A finished Job stays this long, so that the launcher can read why its pods failed. */
const TIME_TO_LIVE_S = 60;
/** Time for the controllers to start the Job, and to delete it and what it owns. */
const CONTROLLERS_S = 10;
/** The archive, the extracted program, and the data of a short run. */
const PROGRAM_GB = 1;

export interface JobRequest extends CloudLaunchRequest {
  /** The user's additions to the pod spec, such as `tolerations`. */
  readonly podFields: Fields;
  /** The user's pod template, which can also replace and remove fields. */
  readonly podTemplate?: Fields;
  /** Set if the namespace may refuse a request for local storage. Only a small run can do without one. */
  readonly avoidsStorageRequest?: boolean;
}

/** Merges mappings recursively. Throws if `added` would replace a value, because the launch depends on each of its own. */
function addFields(own: Fields, added: Fields, path = ''): Fields {
  const merged = { ...own };
  for (const [key, value] of Object.entries(added)) {
    const present = own[key];
    if (present !== undefined && !(isMapping(present) && isMapping(value))) throw new Error(`${path}${key} is set by the launch`);
    merged[key] = present === undefined ? value : addFields(present as Fields, value as Fields, `${path}${key}.`);
  }
  return merged;
}

export const jobNameOf = ({ runId, orderId }: CloudLaunchRequest): string => `quilt-${runId}-${orderId}`;

const labelsOf = (request: CloudLaunchRequest): Record<string, string> => ({
  'app.kubernetes.io/name': 'quilt-swarm',
  ...runTagsOf(request),
  [TYPE_LABEL]: request.machineTypes[0] ?? '',
});

const storageOf = ({ dataGB = 0 }: CloudLaunchRequest): string => `${dataGB + PROGRAM_GB}G`;

const workVolumeOf = (template: unknown): unknown => fieldAt(template, ['spec', 'volumes', 'work']);

function containerOf(request: JobRequest): object {
  const { image } = request;
  const [machineType = ''] = request.machineTypes;
  const hasOwnDisk = fieldAt(workVolumeOf(request.podTemplate), ['ephemeral']) !== undefined;
  const omitsStorage = hasOwnDisk || (request.avoidsStorageRequest && (request.dataGB ?? 0) <= DATA_GB_FREE);
  const size = parsePodType(machineType);
  const limits = { cpu: String(size?.cores), memory: `${size?.memoryGiB}Gi` };
  return {
    name: NODE_CONTAINER,
    image: image ?? defaultImage(request.arch ?? defaultArchitecture()),
    command: ['sh', `${BOOT_MOUNT}/boot.sh`],
    workingDir: WORK_MOUNT,
    env: [{ name: 'HOME', value: WORK_MOUNT }],
    resources: { limits, requests: { ...limits, ...(omitsStorage ? {} : { 'ephemeral-storage': storageOf(request) }) } },
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [
      { name: 'boot', mountPath: BOOT_MOUNT, readOnly: true },
      { name: 'work', mountPath: WORK_MOUNT },
      { name: 'tmp', mountPath: '/tmp' },
    ],
  };
}

function podTemplateOf(request: JobRequest): { metadata: object; spec: Fields } {
  const isCommittee = request.bundlePort !== undefined;
  const group = { [TAG_KEYS.run]: request.runId, 'app.kubernetes.io/component': isCommittee ? 'committee' : 'load' };
  const peersIn = (topologyKey: string): object => ({ topologyKey, labelSelector: { matchLabels: group } });
  return {
    metadata: {
      // A sidecar proxy would be measured with the target, and would keep the pod running after its node has left.
      labels: { ...labelsOf(request), ...group, 'sidecar.istio.io/inject': 'false' },
      annotations: {
        'linkerd.io/inject': 'disabled',
        'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
        'karpenter.sh/do-not-disrupt': 'true',
      },
    },
    spec: {
      restartPolicy: 'Never',
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      terminationGracePeriodSeconds: GRACE_S,
      // The program is packed for this architecture.
      nodeSelector: { 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': request.arch ?? defaultArchitecture() },
      topologySpreadConstraints: [{ ...peersIn('kubernetes.io/hostname'), maxSkew: 1, whenUnsatisfiable: 'ScheduleAnyway' }],
      // Zones are not a second constraint, because the scheduler ignores all constraints on nodes that lack the label of one.
      affinity: {
        podAntiAffinity: {
          preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: peersIn('topology.kubernetes.io/zone') }],
        },
      },
      securityContext: {
        runAsNonRoot: true,
        runAsUser: USER_ID,
        runAsGroup: USER_ID,
        fsGroup: USER_ID,
        seccompProfile: { type: 'RuntimeDefault' },
      },
      containers: [containerOf(request)],
      volumes: [
        { name: 'boot', secret: { secretName: jobNameOf(request), defaultMode: 0o440 } },
        { name: 'work', emptyDir: {} },
        { name: 'tmp', emptyDir: {} },
      ],
    },
  };
}

/** The launch finds, sizes, starts and stops its pods through these fields. */
function fixedPathsOf(request: JobRequest): string[][] {
  const inContainer = [
    ['command'],
    ['args'],
    ['workingDir'],
    ['resources', 'limits', 'memory'],
    ['volumeMounts', BOOT_MOUNT],
    ['volumeMounts', WORK_MOUNT],
  ];
  return [
    ...Object.keys(labelsOf(request)).flatMap((label) => (label.startsWith('quilt') ? [['metadata', 'labels', label]] : [])),
    ['spec', 'restartPolicy'],
    ['spec', 'terminationGracePeriodSeconds'],
    ['spec', 'nodeSelector', 'kubernetes.io/arch'],
    ['spec', 'volumes', 'boot'],
    ...inContainer.map((path) => ['spec', 'containers', NODE_CONTAINER, ...path]),
  ];
}

/** Applies the user's template, and gives a generic ephemeral volume the size that the run needs unless it has one. */
function withUserTemplate(own: Fields, request: JobRequest): Fields {
  const template = applyPodTemplate(own, request.podTemplate ?? {}, fixedPathsOf(request));
  const work = workVolumeOf(template);
  if (fieldAt(work, ['emptyDir']) !== undefined) return template;
  const claim = fieldAt(work, ['ephemeral', 'volumeClaimTemplate']);
  if (!isMapping(claim)) throw new Error('the volume work must be an emptyDir or an ephemeral volume, because pods cannot share it');
  const defaults = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: storageOf(request) } } };
  const volumeClaimTemplate = { ...claim, spec: { ...defaults, ...(claim.spec as Fields | undefined) } };
  return applyPodTemplate(template, { spec: { volumes: [{ name: 'work', ephemeral: { volumeClaimTemplate } }] } }, []);
}

/** `ageMs` is the part of the request's lifetime that has passed. Throws if the user's fields conflict with the pod spec. */
export function jobManifest(request: JobRequest, ageMs = 0): object {
  const { metadata, spec } = podTemplateOf(request);
  const lifeS = request.wallMsMax / 1000;
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: jobNameOf(request), labels: labelsOf(request) },
    spec: {
      completionMode: 'Indexed',
      completions: request.count,
      parallelism: request.count,
      // A pod that ends is not replaced, and does not end the others.
      backoffLimitPerIndex: 0,
      // Early enough that the objects are gone when the run expires.
      activeDeadlineSeconds: Math.ceil(Math.max(lifeS / 2, lifeS - ageMs / 1000 - GRACE_S - TIME_TO_LIVE_S - CONTROLLERS_S)),
      ttlSecondsAfterFinished: TIME_TO_LIVE_S,
      template: withUserTemplate({ metadata, spec: addFields(spec, request.podFields) }, request),
    },
  };
}

export const secretManifest = (request: CloudLaunchRequest, { metadata: { name, uid } }: Job): object => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name, labels: labelsOf(request), ownerReferences: [{ apiVersion: 'batch/v1', kind: 'Job', name, uid }] },
  immutable: true,
  stringData: { 'boot.sh': request.userData },
});
