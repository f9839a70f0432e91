// Pure mappings between launch requests and GCE instances: names, labels, request IDs, the body of instances.insert,
// and listed instances. Names and request IDs are derived from the launch request, which makes a launch idempotent.
//
// GCE deletes each instance after maxRunDuration. Powering off only stops it and its disk is still billed, so a stopped
// instance counts as 'stopping' until it is deleted. Instances have no service account, and so no credentials, unless
// the operator names one.

import { createHash } from 'node:crypto';
import {
  type CloudLaunchRequest,
  firewallSuffixOf,
  type Instance,
  type InstanceState,
  type Market,
  parseExpiryTag,
  runTagsOf,
  TAG_KEYS,
} from '../../cloud.ts';
import { bootDiskGB } from '../../disk-size.ts';

/** The fields that are read from an instance resource. Any of them may be missing. */
export interface GoogleInstance {
  readonly name?: string;
  readonly zone?: string;
  readonly status?: string;
  readonly machineType?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly scheduling?: { readonly provisioningModel?: string };
  readonly networkInterfaces?: ReadonlyArray<{
    readonly networkIP?: string;
    readonly accessConfigs?: ReadonlyArray<{ readonly natIP?: string }>;
  }>;
}

export interface GcePlacement {
  readonly zone: string;
  readonly machineType: string;
  readonly market: Market;
}

/** Operator settings that apply to all instances. */
export interface GceInstanceSettings {
  /** Null selects the network of the subnetwork. */
  readonly network: string | null;
  readonly subnetwork: string | null;
  /** Email address, or null for no service account. */
  readonly serviceAccount: string | null;
}

/**
 * Grants the broad scope and leaves access control to IAM roles, as Google recommends. Access scopes are a legacy
 * mechanism ("Service accounts", cloud.google.com).
 */
const INSTANCE_SCOPES = ['https://www.googleapis.com/auth/cloud-platform'];

/** Ubuntu, because Google's Debian images lack cloud-init. */
export const DEFAULT_IMAGE = 'projects/ubuntu-os-cloud/global/images/family/ubuntu-2404-lts-amd64';
const DEFAULT_IMAGE_ARM = 'projects/ubuntu-os-cloud/global/images/family/ubuntu-2404-lts-arm64';

/** T2A, and families like C4A and N4A (cloud.google.com, "Arm VMs on Compute"). */
export const gceArchitectureOf = (machineType: string): 'arm64' | 'amd64' => (/^(t2a|[a-z]+[4-9]a)-/.test(machineType) ? 'arm64' : 'amd64');

export const gceImageOf = (image: string | null, machineType: string): string =>
  image ?? (gceArchitectureOf(machineType) === 'arm64' ? DEFAULT_IMAGE_ARM : DEFAULT_IMAGE);

/**
 * C3 and newer reject the API's default, pd-standard, and the fourth generation and later support only Hyperdisk
 * ("Machine series", cloud.google.com). All earlier series accept pd-balanced.
 */
export const diskTypeOf = (machineType: string): string => (/^[a-z]+[4-9][a-z]*-/.test(machineType) ? 'hyperdisk-balanced' : 'pd-balanced');
/** Space for the operating system, the program and its artifacts. GCE rejects a disk that is smaller than its image. */
const DISK_GB_MIN = 20;

/** Returns the size of each instance's boot disk. `imageGb` is 0 for the default image. */
export const diskGbOf = ({ dataGB }: CloudLaunchRequest, imageGb: number): number => bootDiskGB(dataGB, Math.max(DISK_GB_MIN, imageGb));

/**
 * GPU, TPU, bare-metal and HPC types cannot live-migrate and reject MIGRATE, as do spot instances. Among
 * storage-optimized types, large ones cannot migrate and small ones must, at sizes that Google changes ("About host
 * events", cloud.google.com). If this guess is wrong, the launch retries with the other policy.
 */
const cannotMigrate = (machineType: string): boolean => /^(a\d|g\d|ct|h\d)|-metal$/.test(machineType);

/**
 * The policy compute.requireShieldedVm demands Secure Boot. Other images, and bare-metal and TPU types, may not support it.
 * On Arm it depends on the image, and Google tests it with Ubuntu (GoogleCloudPlatform/cloud-image-tests, imageboot).
 */
export const hasSecureBoot = (request: CloudLaunchRequest, machineType: string): boolean =>
  request.hasSecureBoot ?? (request.image === null && !/^ct|-metal$/.test(machineType));
const SHIELDED_VM = { enableSecureBoot: true, enableVtpm: true, enableIntegrityMonitoring: true };

const NAME_CHARS_MAX = 63;

const digestOf = (...parts: readonly unknown[]): string => createHash('sha256').update(JSON.stringify(parts)).digest('hex');

/** Returns an RFC 1035 label. Long IDs are replaced by a hash. */
export function gceInstanceName({ runId, orderId }: Pick<CloudLaunchRequest, 'runId' | 'orderId'>, index: number): string {
  const name = `quilt-${runId}-${orderId}-${index}`;
  return name.length <= NAME_CHARS_MAX ? name : `quilt-${digestOf(runId, orderId).slice(0, 24)}-${index}`;
}

/** Returns the name of the firewall rule and network tag. A run has one per region, so that each region is torn down independently. */
export const firewallRuleName = (runId: string, region: string, suffix = ''): string => {
  const name = `quilt-${runId}-${region}${suffix}`;
  return name.length <= NAME_CHARS_MAX ? name : `quilt-${digestOf(runId, region).slice(0, 24)}${suffix}`;
};

/** Returns a deterministic UUID for the inputs (RFC 9562, version 8). */
export function requestIdOf(...parts: readonly string[]): string {
  const hex = digestOf(...parts);
  const variant = ((Number.parseInt(hex[16] ?? '0', 16) & 3) | 8).toString(16);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(13, 16)}-${variant}${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

/** Resolves a bare name within the region, so that one setting works for a launch in several regions. */
export const pathOfSubnetwork = (subnetwork: string, region: string): string =>
  subnetwork.includes('/') ? subnetwork : `regions/${region}/subnetworks/${subnetwork}`;

export interface StaticAddress {
  readonly natIP: string;
  /** An access config must have the tier of its address. If absent, both have the project's default tier. */
  readonly networkTier?: string | undefined;
}

export interface InsertOptions {
  /** A reserved address, or null for an ephemeral one. */
  readonly address: StaticAddress | null;
  /** 0 for the default image, which fits every disk. */
  readonly imageGb: number;
  /** True if GCE rejected the default onHostMaintenance policy, so the other one is used. */
  readonly isMaintenanceFlipped: boolean;
}

export function insertBody(
  request: CloudLaunchRequest,
  index: number,
  { zone, machineType, market }: GcePlacement,
  { network, subnetwork, serviceAccount }: GceInstanceSettings,
  { address, imageGb, isMaintenanceFlipped }: InsertOptions,
): Readonly<Record<string, unknown>> {
  const accessConfig = { type: 'ONE_TO_ONE_NAT', name: 'External NAT', ...address };
  return {
    name: gceInstanceName(request, index),
    machineType: `zones/${zone}/machineTypes/${machineType}`,
    labels: { ...request.labels, ...runTagsOf(request) },
    tags: { items: [firewallRuleName(request.runId, request.region, firewallSuffixOf(request)), ...(request.networkTags ?? [])] },
    ...(hasSecureBoot(request, machineType) ? { shieldedInstanceConfig: SHIELDED_VM } : {}),
    disks: [
      {
        boot: true,
        autoDelete: true,
        initializeParams: {
          sourceImage: gceImageOf(request.image, machineType),
          diskSizeGb: String(diskGbOf(request, imageGb)),
          diskType: `zones/${zone}/diskTypes/${diskTypeOf(machineType)}`,
        },
      },
    ],
    networkInterfaces: [
      {
        ...(network === null ? {} : { network }),
        ...(subnetwork === null ? {} : { subnetwork: pathOfSubnetwork(subnetwork, request.region) }),
        ...(request.address === 'none' ? {} : { accessConfigs: [accessConfig] }),
      },
    ],
    metadata: { items: [{ key: 'user-data', value: request.userData }] },
    ...(serviceAccount === null ? {} : { serviceAccounts: [{ email: serviceAccount, scopes: INSTANCE_SCOPES }] }),
    scheduling: {
      provisioningModel: market === 'spot' ? 'SPOT' : 'STANDARD',
      onHostMaintenance: market === 'spot' || cannotMigrate(machineType) !== isMaintenanceFlipped ? 'TERMINATE' : 'MIGRATE',
      // A restarted instance would not be the same node.
      automaticRestart: false,
      instanceTerminationAction: 'DELETE',
      maxRunDuration: { seconds: String(Math.ceil(request.wallMsMax / 1000)) },
    },
  };
}

const STATES: Readonly<Record<string, InstanceState>> = {
  PENDING: 'pending',
  PROVISIONING: 'pending',
  STAGING: 'pending',
  RUNNING: 'running',
  REPAIRING: 'running',
  PENDING_STOP: 'stopping',
  STOPPING: 'stopping',
  SUSPENDING: 'stopping',
  DEPROVISIONING: 'stopping',
  STOPPED: 'stopping',
  SUSPENDED: 'stopping',
  TERMINATED: 'stopping',
};

export const isGceInstanceStopped = ({ status }: GoogleInstance): boolean => ['TERMINATED', 'STOPPED', 'SUSPENDED'].includes(status ?? '');

export const lastPathSegment = (url: string | undefined): string => (url ?? '').split('/').at(-1) ?? '';

/** Zones are named after their region: us-central1-a, us-central1-ai1a. */
export const regionOfZone = (zone: string): string => zone.replace(/-[a-z0-9]+$/, '');

/** AI zones are for GPUs and TPUs, and are far from the other zones of their region ("AI zones", cloud.google.com). */
export const isAiZone = (zone: string): boolean => /-ai\d[a-z0-9]*$/.test(zone);

/** Returns null if the instance lacks the run or request label. */
export function instanceFromGce(listed: GoogleInstance): Instance | null {
  const { [TAG_KEYS.run]: runId, [TAG_KEYS.order]: orderId, [TAG_KEYS.expires]: expires } = listed.labels ?? {};
  const zone = lastPathSegment(listed.zone);
  if (runId === undefined || orderId === undefined || listed.name === undefined || zone === '') return null;
  const [networkInterface] = listed.networkInterfaces ?? [];
  return {
    id: `${zone}/${listed.name}`,
    runId,
    orderId,
    region: regionOfZone(zone),
    zone,
    machineType: lastPathSegment(listed.machineType),
    expiresWallMs: parseExpiryTag(expires),
    market: listed.scheduling?.provisioningModel === 'SPOT' ? 'spot' : 'on-demand',
    // An unknown status must not be mistaken for a deleted instance.
    state: STATES[listed.status ?? ''] ?? 'running',
    publicAddress: networkInterface?.accessConfigs?.[0]?.natIP ?? null,
    privateAddress: networkInterface?.networkIP ?? null,
  };
}
