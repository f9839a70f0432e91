// Pure mappings between launch requests and Nova servers: names, tags, the body of POST /servers, and listed servers.
// Nova has no client token, so a repeated request finds its instances by their derived names. No microversion is
// requested, so the oldest Nova works.
//
// A powered-off server (SHUTOFF) is still billed, and it and a failed one (ERROR) hold quota. Both count as 'stopping'
// until they are deleted.

import { type CloudLaunchRequest, type Instance, type InstanceState, parseExpiryTag, runTagsOf, TAG_KEYS } from '../../cloud.ts';
import { bootDiskGB } from '../../disk-size.ts';
import { isPrivateIpv4 } from '../../network-checks.ts';

interface Address {
  readonly addr?: string;
  readonly version?: number;
  readonly 'OS-EXT-IPS:type'?: string;
}

/** The fields that are read from a Nova server. Any of them may be missing. */
export interface NovaServer {
  readonly id?: string;
  readonly name?: string;
  readonly status?: string;
  readonly metadata?: Readonly<Record<string, string>>;
  readonly addresses?: Readonly<Record<string, readonly Address[]>>;
  readonly accessIPv4?: string;
  readonly 'OS-EXT-AZ:availability_zone'?: string;
  readonly 'OS-EXT-STS:task_state'?: string | null;
  readonly fault?: { readonly message?: string };
}

/** Nova's limit applies to the Base64-encoded text. */
const USER_DATA_CHARS_MAX = 65_535;
/** Maximum size that self-delete.ts adds. */
export const SELF_DELETE_BYTES_MAX = 3_000;
export const SENT_BYTES_MAX = Math.floor(USER_DATA_CHARS_MAX / 4) * 3;
export const NOVA_USER_DATA_BYTES_MAX = SENT_BYTES_MAX - SELF_DELETE_BYTES_MAX;

/** Extra tags, because Nova shows a flavor only by its ID, and an instance cannot look up its region. */
export const TYPE_TAG = 'quilt-type';
const REGION_TAG = 'quilt-region';

/** Minimum boot volume for flavors without a root disk. */
const VOLUME_GB_MIN = 20;

export interface NovaPlacement {
  /** Null lets the scheduler choose. */
  readonly zone: string | null;
  readonly machineType: string;
}

/** The IDs that the names in a launch request resolve to. */
export interface LaunchResources {
  readonly flavors: ReadonlyMap<string, { readonly id: string; readonly diskGb: number }>;
  readonly image: { readonly id: string; readonly minDiskGb: number };
  readonly networks: readonly string[];
}

export const serverName = ({ runId, orderId }: Pick<CloudLaunchRequest, 'runId' | 'orderId'>, index: number): string =>
  `quilt-${runId}-${orderId}-${index}`;

export function serverBody(
  request: CloudLaunchRequest,
  index: number,
  { zone, machineType }: NovaPlacement,
  resources: LaunchResources,
  group: string | null,
) {
  const flavor = resources.flavors.get(machineType);
  if (flavor === undefined) throw new Error(`the flavor ${machineType} was not resolved`);
  const groups = group === null ? request.firewalls : [group];
  const volume = {
    uuid: resources.image.id,
    source_type: 'image',
    destination_type: 'volume',
    boot_index: 0,
    delete_on_termination: true,
    volume_size: bootDiskGB(request.dataGB, Math.max(VOLUME_GB_MIN, resources.image.minDiskGb)),
  };
  return {
    server: {
      name: serverName(request, index),
      flavorRef: flavor.id,
      ...(flavor.diskGb > 0 ? { imageRef: resources.image.id } : { block_device_mapping_v2: [volume] }),
      metadata: {
        ...request.labels,
        ...runTagsOf(request),
        [TYPE_TAG]: machineType,
        [REGION_TAG]: request.region,
      },
      user_data: Buffer.from(request.userData).toString('base64'),
      // The metadata service may be missing or slow, whereas the config drive is available at boot.
      config_drive: true,
      ...(zone === null ? {} : { availability_zone: zone }),
      networks: resources.networks.map((uuid) => ({ uuid })),
      ...(groups === undefined ? {} : { security_groups: groups.map((name) => ({ name })) }),
    },
  };
}

const STATES: Readonly<Record<string, InstanceState>> = {
  BUILD: 'pending',
  REBUILD: 'pending',
  ACTIVE: 'running',
  REBOOT: 'running',
  HARD_REBOOT: 'running',
  MIGRATING: 'running',
  SHUTOFF: 'stopping',
  SUSPENDED: 'stopping',
  PAUSED: 'stopping',
  SHELVED: 'stopping',
  SHELVED_OFFLOADED: 'stopping',
  ERROR: 'stopping',
  DELETED: 'gone',
  SOFT_DELETED: 'gone',
};

export const isDeleting = (server: NovaServer): boolean => (server['OS-EXT-STS:task_state'] ?? '').endsWith('deleting');

/** Returns null if the server lacks quilt-swarm's tags. */
export function instanceFromNova(server: NovaServer, region: string): Instance | null {
  const {
    [TAG_KEYS.run]: runId,
    [TAG_KEYS.order]: orderId,
    [TAG_KEYS.expires]: expires,
    [TYPE_TAG]: machineType = '',
  } = server.metadata ?? {};
  if (runId === undefined || orderId === undefined || server.id === undefined) return null;
  const mappedState = STATES[server.status ?? ''] ?? 'running';
  const zone = server['OS-EXT-AZ:availability_zone'] ?? '';
  return {
    id: server.id,
    runId,
    orderId,
    region,
    zone: zone === '' ? null : zone,
    machineType,
    market: 'on-demand',
    expiresWallMs: parseExpiryTag(expires),
    // An unknown status must not be mistaken for a deleted instance.
    state: isDeleting(server) && mappedState !== 'gone' ? 'stopping' : mappedState,
    ...addressesOf(server),
  };
}

function addressesOf({ addresses, accessIPv4 }: NovaServer): Pick<Instance, 'publicAddress' | 'privateAddress'> {
  const all = Object.values(addresses ?? {})
    .flat()
    .filter(({ version }) => version === 4);
  const floating = all.find((each) => each['OS-EXT-IPS:type'] === 'floating');
  const fixed = all.filter((each) => each !== floating).map(({ addr = '' }) => addr);
  const publicIp = fixed.find((addr) => !isPrivateIpv4(addr));
  const privateIp = fixed.find((addr) => isPrivateIpv4(addr));
  return { publicAddress: floating?.addr ?? (accessIPv4 || publicIp) ?? null, privateAddress: privateIp ?? null };
}
