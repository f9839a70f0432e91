// A machine of a run as Google's API writes it: names, labels, request ids, the body of instances.insert, and an
// instance as it is listed; pure. Names and request ids follow from the order alone, so the same order asks for the
// same machine. Google ends each by itself after maxRunDuration; power off only stops one, and its disk goes on
// costing, so a stopped machine counts as one that is ending, until it is deleted. No service account is given unless
// the operator names one: there is no credential on a machine.

import { createHash } from 'node:crypto';
import { firewallSuffixOf, type Instance, type InstanceState, type LaunchOrder, MARKS, type Market } from '../../cloud.ts';
import { bootDiskGB } from '../../disk-size.ts';

/** What is read of Google's answer; everything may be missing. */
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

export interface Candidate {
  readonly zone: string;
  readonly machineType: string;
  readonly market: Market;
}

/** The operator's, of all machines. */
export interface MachineSettings {
  /** Null: that of the subnetwork. */
  readonly network: string | null;
  readonly subnetwork: string | null;
  /** Email address; null = none. */
  readonly serviceAccount: string | null;
}

/**
 * What an account may do is said by its roles, which is Google's own advice; scopes are from before there were roles
 * (cloud.google.com, "Service accounts", access scopes).
 */
const MACHINE_SCOPES = ['https://www.googleapis.com/auth/cloud-platform'];

/** Google's own images with cloud-init are Ubuntu's; its Debian has none. */
export const DEFAULT_IMAGE = 'projects/ubuntu-os-cloud/global/images/family/ubuntu-2404-lts-amd64';
const DEFAULT_IMAGE_ARM = 'projects/ubuntu-os-cloud/global/images/family/ubuntu-2404-lts-arm64';

/** T2A, and families like C4A and N4A (cloud.google.com, "Arm VMs on Compute"). */
export const architectureOf = (machineType: string): 'arm64' | 'amd64' => (/^(t2a|[a-z]+[4-9]a)-/.test(machineType) ? 'arm64' : 'amd64');

export const imageOf = (image: string | null, machineType: string): string =>
  image ?? (architectureOf(machineType) === 'arm64' ? DEFAULT_IMAGE_ARM : DEFAULT_IMAGE);

/**
 * The API's default, pd-standard, is refused by C3 and all that is newer; from the fourth generation on there is
 * Hyperdisk only (cloud.google.com, "Machine series", disk types). Everything older takes pd-balanced.
 */
export const diskTypeOf = (machineType: string): string => (/^[a-z]+[4-9][a-z]*-/.test(machineType) ? 'hyperdisk-balanced' : 'pd-balanced');
/** For the system, the program and its evidence; a disk that is smaller than its image is refused. */
const DISK_GB_MIN = 20;

/** The boot disk that is ordered for each instance. `imageGb`: 0 for the default image. */
export const diskGbOf = ({ dataGB }: LaunchOrder, imageGb: number): number => bootDiskGB(dataGB, Math.max(DISK_GB_MIN, imageGb));

/**
 * GPUs, TPUs, bare metal and families for HPC cannot move to another host, and are refused with MIGRATE. Of the families
 * for storage the large ones cannot, and the small ones must (cloud.google.com, "About host events"), by sizes that
 * Google changes: where this is wrong, its refusal says so, and the other word is right. Spot machines never move.
 */
const staysOnHost = (machineType: string): boolean => /^(a\d|g\d|ct|h\d)|-metal$/.test(machineType);
const NAME_CHARS_MAX = 63;

const digestOf = (...parts: readonly unknown[]): string => createHash('sha256').update(JSON.stringify(parts)).digest('hex');

/** RFC 1035 label; readable unless the order's names are long. */
export function machineName({ runId, orderId }: Pick<LaunchOrder, 'runId' | 'orderId'>, index: number): string {
  const name = `quilt-${runId}-${orderId}-${index}`;
  return name.length <= NAME_CHARS_MAX ? name : `quilt-${digestOf(runId, orderId).slice(0, 24)}-${index}`;
}

/** Firewall rule and network tag: a run has its own in each region, so that a region's end gives back what is its own. */
export const ruleName = (runId: string, region: string, suffix = ''): string => {
  const name = `quilt-${runId}-${region}${suffix}`;
  return name.length <= NAME_CHARS_MAX ? name : `quilt-${digestOf(runId, region).slice(0, 24)}${suffix}`;
};

/** UUID (RFC 9562, version 8: made by our own rule) that is the same for the same words. */
export function requestIdOf(...words: readonly string[]): string {
  const hex = digestOf(...words);
  const variant = ((Number.parseInt(hex[16] ?? '0', 16) & 3) | 8).toString(16);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(13, 16)}-${variant}${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

/** A name alone is the region's subnetwork of that name, so that one setting serves a launch in several regions. */
export const pathOfSubnetwork = (subnetwork: string, region: string): string =>
  subnetwork.includes('/') ? subnetwork : `regions/${region}/subnetworks/${subnetwork}`;

export interface MachineNeeds {
  /** A reserved one; null = any. */
  readonly address: string | null;
  /** 0 = smaller than all disks here. */
  readonly imageGb: number;
  /** Google has refused the usual word for what happens when the host is repaired. */
  readonly isTurned: boolean;
}

export function insertBody(
  order: LaunchOrder,
  index: number,
  { zone, machineType, market }: Candidate,
  { network, subnetwork, serviceAccount }: MachineSettings,
  { address, imageGb, isTurned }: MachineNeeds,
): Readonly<Record<string, unknown>> {
  const accessConfig = { type: 'ONE_TO_ONE_NAT', name: 'External NAT', ...(address === null ? {} : { natIP: address }) };
  return {
    name: machineName(order, index),
    machineType: `zones/${zone}/machineTypes/${machineType}`,
    labels: { [MARKS.run]: order.runId, [MARKS.order]: order.orderId, [MARKS.expires]: String(order.expiresWallMs) },
    tags: { items: [ruleName(order.runId, order.region, firewallSuffixOf(order))] },
    disks: [
      {
        boot: true,
        autoDelete: true,
        initializeParams: {
          sourceImage: imageOf(order.image, machineType),
          diskSizeGb: String(diskGbOf(order, imageGb)),
          diskType: `zones/${zone}/diskTypes/${diskTypeOf(machineType)}`,
        },
      },
    ],
    networkInterfaces: [
      {
        ...(network === null ? {} : { network }),
        ...(subnetwork === null ? {} : { subnetwork: pathOfSubnetwork(subnetwork, order.region) }),
        ...(order.address === 'none' ? {} : { accessConfigs: [accessConfig] }),
      },
    ],
    metadata: { items: [{ key: 'user-data', value: order.userData }] },
    ...(serviceAccount === null ? {} : { serviceAccounts: [{ email: serviceAccount, scopes: MACHINE_SCOPES }] }),
    scheduling: {
      provisioningModel: market === 'spot' ? 'SPOT' : 'STANDARD',
      onHostMaintenance: market === 'spot' || staysOnHost(machineType) !== isTurned ? 'TERMINATE' : 'MIGRATE',
      // A machine that came back would not be the node that left.
      automaticRestart: false,
      instanceTerminationAction: 'DELETE',
      maxRunDuration: { seconds: String(Math.ceil(order.wallMsMax / 1000)) },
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

export const isStopped = ({ status }: GoogleInstance): boolean => ['TERMINATED', 'STOPPED', 'SUSPENDED'].includes(status ?? '');

const lastPart = (url: string | undefined): string => (url ?? '').split('/').at(-1) ?? '';

/** Zones are named after their region: us-central1-a, us-central1-ai1a. */
export const regionOfZone = (zone: string): string => zone.replace(/-[a-z0-9]+$/, '');

/** For GPUs and TPUs, and far from the others of its region (cloud.google.com, "AI zones"). */
export const isAiZone = (zone: string): boolean => /-ai\d[a-z0-9]*$/.test(zone);

/** Null when it does not carry all of our marks. */
export function instanceFrom(listed: GoogleInstance): Instance | null {
  const { [MARKS.run]: runId, [MARKS.order]: orderId, [MARKS.expires]: expires } = listed.labels ?? {};
  const zone = lastPart(listed.zone);
  if (runId === undefined || orderId === undefined || listed.name === undefined || zone === '') return null;
  const [networkInterface] = listed.networkInterfaces ?? [];
  const expiresWallMs = Number(expires);
  return {
    id: `${zone}/${listed.name}`,
    runId,
    orderId,
    region: regionOfZone(zone),
    zone,
    machineType: lastPart(listed.machineType),
    expiresWallMs: expires !== undefined && Number.isSafeInteger(expiresWallMs) ? expiresWallMs : null,
    market: listed.scheduling?.provisioningModel === 'SPOT' ? 'spot' : 'on-demand',
    // A word that is new to us is not taken for a machine that is gone.
    state: STATES[listed.status ?? ''] ?? 'running',
    publicAddress: networkInterface?.accessConfigs?.[0]?.natIP ?? null,
    privateAddress: networkInterface?.networkIP ?? null,
  };
}
