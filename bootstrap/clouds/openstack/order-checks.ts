// Validates a launch request before anything is billed: first offline, then the region, flavors, zones, image, networks
// and quotas, with read-only calls. Every flavor must exist, because an unknown fallback is probably a typo. Quotas are
// checked for the first, preferred flavor.

import type { LaunchOrder, Refusal } from '../../cloud.ts';
import { bootDiskGB } from '../../disk-size.ts';
import { type Flavor, findFacts, findFlavors, noType, type Place } from './place.ts';
import { codeOf, refusal } from './refusals.ts';
import { userDataFor } from './self-end.ts';
import { SENT_BYTES_MAX, USER_DATA_BYTES_MAX } from './server.ts';

const INSTANCES_MAX = 1000;

export function wrongForm(vendor: string, isClassic: boolean, order: LaunchOrder): readonly Refusal[] {
  const { runId, orderId, machineTypes, zones, count, userData, meshPort, markets } = order;
  const found: Refusal[] = [];
  const wrong = (isWrong: boolean, message: string, hint: string): void => {
    if (isWrong) found.push({ code: codeOf('invalid'), message: `${vendor}: ${message}`, hint, cause: 'invalid' });
  };
  wrong(!/^[a-z0-9]{1,40}$/.test(runId), `'${runId}' is not a valid run ID`, 'use at most 40 lowercase letters and digits');
  wrong(!/^[a-z0-9-]{1,20}$/.test(orderId), `'${orderId}' is not a valid request ID`, 'use at most 20 lowercase letters, digits and -');
  wrong(machineTypes.length === 0, 'no flavor was given', `for example ${vendor}:REGION:FLAVOR=5`);
  wrong(!markets.includes('on-demand'), 'spot instances are not available', 'omit @spot');
  wrong(isClassic && zones.length > 0, "Rackspace's classic cloud has no zones", 'specify only the region');
  wrong(
    !Number.isInteger(count) || count < 1 || count > INSTANCES_MAX,
    `cannot launch ${count} instances`,
    `use a count from 1 to ${INSTANCES_MAX} per request`,
  );
  const sizeBytes = Buffer.byteLength(userData);
  wrong(
    sizeBytes > USER_DATA_BYTES_MAX,
    `the user data is too large: ${sizeBytes} bytes`,
    `Nova allows ${USER_DATA_BYTES_MAX}: use fewer labels, seeds or bundle URLs`,
  );
  wrong(!Number.isInteger(meshPort) || meshPort < 0 || meshPort > 65_535, `invalid mesh port ${meshPort}`, 'use 1 to 65535, or 0 for none');
  return found;
}

export async function wrongForVendor(place: Place, order: LaunchOrder, earlier: readonly LaunchOrder[]): Promise<readonly Refusal[]> {
  const [flavors, facts, zones] = await Promise.all([
    findFlavors(place, order.machineTypes),
    findFacts(place, order),
    wrongZones(place, order),
  ]);
  if (!flavors.ok) return [flavors.refusal];
  const missing = [...flavors.value].flatMap(([type, flavor]) => (flavor === null ? [noType(place, type)] : []));
  const first = flavors.value.get(order.machineTypes[0] ?? '') ?? null;
  const quotas = first === null ? [] : await overQuota(place, [...earlier.filter(({ region }) => region === order.region), order]);
  const sent = await userDataFor(place, order);
  const tooLong = sent.ok && Buffer.byteLength(sent.value) > SENT_BYTES_MAX ? [longUserData(place, order)] : [];
  const small = [...flavors.value].flatMap(([type, flavor]) => (flavor === null ? [] : smallDisk(place, order, type, flavor)));
  return [...missing, ...small, ...tooLong, ...(facts.ok || missing.length > 0 ? [] : [facts.refusal]), ...zones, ...quotas];
}

/** A flavor's disk has a fixed size. A flavor without one boots from a volume, which is created with the required size. */
function smallDisk({ vendor }: Place, { dataGB }: LaunchOrder, type: string, { diskGb }: Flavor): Refusal[] {
  const neededGB = bootDiskGB(dataGB, diskGb);
  if (diskGb === 0 || neededGB === diskGb) return [];
  const message = `the flavor ${type} has a disk of ${diskGb} GB, but this run needs ${neededGB} GB`;
  return [refusal(vendor, 'invalid', message, 'choose a flavor with a larger disk or one that boots from a volume, or shorten the run')];
}

/** Non-ASCII text grows by a third when it is encoded next to the self-deletion script. */
const longUserData = ({ vendor }: Place, { userData }: LaunchOrder): Refusal =>
  refusal(
    vendor,
    'invalid',
    `user data of ${Buffer.byteLength(userData)} bytes is too large after encoding`,
    'use fewer labels, seeds or bundle URLs, and only ASCII characters',
  );

interface Zones {
  readonly availabilityZoneInfo?: ReadonlyArray<{ readonly zoneName?: string; readonly zoneState?: { readonly available?: boolean } }>;
}

async function wrongZones({ api, vendor, region }: Place, { zones }: LaunchOrder): Promise<readonly Refusal[]> {
  if (zones.length === 0) return [];
  const answer = await api.call<Zones>({ service: 'compute', path: '/os-availability-zone', doing: `list zones of ${region}` });
  if (!answer.ok) return [answer.refusal];
  const open = (answer.value.availabilityZoneInfo ?? [])
    .filter(({ zoneState }) => zoneState?.available === true)
    .map(({ zoneName = '' }) => zoneName);
  const strange = zones.find((zone) => !open.includes(zone));
  return strange === undefined
    ? []
    : [refusal(vendor, 'not-found', `${region} has no zone '${strange}'`, `its zones are ${open.join(', ')}`)];
}

export interface Limits {
  readonly limits?: { readonly absolute?: Readonly<Record<string, number>> };
}

export interface Quota {
  readonly what: string;
  readonly used: number;
  /** Negative means unlimited. */
  readonly limit: number;
}

export const QUOTA_KEYS = [
  ['instances', 'totalInstancesUsed', 'maxTotalInstances'],
  ['cores', 'totalCoresUsed', 'maxTotalCores'],
  ['MB of memory', 'totalRAMUsed', 'maxTotalRAMSize'],
] as const;

export const quotasOf = ({ limits }: Limits): readonly Quota[] =>
  QUOTA_KEYS.map(([what, used, limit]) => ({ what, used: limits?.absolute?.[used] ?? 0, limit: limits?.absolute?.[limit] ?? -1 }));

/**
 * `requests` holds the launch's requests in this region, which share its quotas. An unknown flavor is reported when its
 * own request is validated.
 */
async function overQuota(place: Place, orders: readonly LaunchOrder[]): Promise<readonly Refusal[]> {
  const { api, vendor, region, settings } = place;
  const answer = await api.call<Limits>({ service: 'compute', path: '/limits', doing: `get the quotas of ${region}` });
  if (!answer.ok) return [answer.refusal];
  const flavors = await findFlavors(place, [...new Set(orders.flatMap(({ machineTypes }) => machineTypes.slice(0, 1)))]);
  if (!flavors.ok) return [flavors.refusal];
  const total = (each: (flavor: Flavor | null | undefined, order: LaunchOrder) => number): number =>
    orders.reduce((sum, order) => sum + order.count * each(flavors.value.get(order.machineTypes[0] ?? ''), order), 0);
  const needs = [total(() => 1), total((flavor) => flavor?.vcpus ?? 0), total((flavor) => flavor?.ramMb ?? 0)];
  const quotas = quotasOf(answer.value).map((quota, index) => ({ ...quota, needed: needs[index] ?? 0 }));
  const reserved = total((_flavor, { address }) => Number(address === 'reserved'));
  if (reserved > 0 && !settings.isClassic) {
    const addresses = await addressQuota({ api });
    if (addresses !== null) quotas.push({ ...addresses, needed: reserved });
  }
  const hint = 'request a higher quota from the provider, or launch fewer instances';
  return quotas
    .filter(({ used, limit, needed }) => limit >= 0 && used + needed > limit)
    .map(({ what, used, limit, needed }) =>
      refusal(vendor, 'quota', `${needed} more ${what} are needed, but ${used} of ${limit} are in use in ${region}`, hint),
    );
}

interface NetworkQuota {
  readonly quota?: { readonly floatingip?: { readonly limit?: number; readonly used?: number } };
}

/** Returns null if Neutron does not report the quota. A shortage then appears at allocation. */
export async function addressQuota({ api }: Pick<Place, 'api'>): Promise<Quota | null> {
  const session = await api.session();
  if (!session.ok) return null;
  const path = `/quotas/${session.value.projectId}/details.json`;
  const answer = await api.call<NetworkQuota>({ service: 'network', path, doing: 'get the floating IP quota' });
  const { limit = -1, used = 0 } = (answer.ok ? answer.value.quota?.floatingip : undefined) ?? {};
  return answer.ok ? { what: 'floating IPs', used, limit } : null;
}
