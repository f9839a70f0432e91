// Validates a launch request before anything is billed: first offline, then the region, flavors, zones, image, networks
// and quotas, with read-only calls. Every flavor must exist, because an unknown fallback is probably a typo. Quotas are
// checked for the first, preferred flavor.

import type { CloudError, CloudLaunchRequest } from '../../cloud.ts';
import { bootDiskGB } from '../../disk-size.ts';
import { allocatesAddresses } from '../../existing-addresses.ts';
import type { RequestRule } from '../../request-rules.ts';
import { commonRequestRules, errorsOfRules } from '../../request-rules.ts';
import { type PrintNote, refuseUnlessIgnored } from '../../validation-notes.ts';
import { type Flavor, findFlavors, flavorNotFoundError, type OpenStackContext, resolveLaunchResources } from './context.ts';
import { openStackError } from './errors.ts';
import { checkFloatingIps } from './existing-addresses.ts';
import { userDataFor } from './self-delete.ts';
import { NOVA_USER_DATA_BYTES_MAX, SENT_BYTES_MAX } from './server.ts';

export function validateOpenStackRequestOffline(provider: string, isClassic: boolean, request: CloudLaunchRequest): readonly CloudError[] {
  const { machineTypes, zones, markets } = request;
  const rules: RequestRule[] = [
    ...commonRequestRules(request, 'Nova', NOVA_USER_DATA_BYTES_MAX),
    [machineTypes.length === 0, 'no flavor was given', `for example ${provider}:REGION:FLAVOR=5`],
    [!markets.includes('on-demand'), 'spot instances are not available', 'omit @spot'],
    [isClassic && zones.length > 0, "Rackspace's classic cloud has no zones", 'specify only the region'],
  ];
  return errorsOfRules(rules, (message, hint) => openStackError(provider, 'invalid', message, hint));
}

export async function validateOpenStackRequest(
  context: OpenStackContext,
  request: CloudLaunchRequest,
  earlier: readonly CloudLaunchRequest[],
  printNote: PrintNote,
): Promise<readonly CloudError[]> {
  const [flavors, resources, zones, addressErrors] = await Promise.all([
    findFlavors(context),
    resolveLaunchResources(context, request),
    checkZones(context, request),
    checkFloatingIps(context, request),
  ]);
  if (!flavors.ok) return [flavors.error];
  const types = [...new Set(request.machineTypes)];
  const missing = types.filter((type) => !flavors.value.has(type)).map((type) => flavorNotFoundError(context, type));
  const requestsInRegion = [...earlier.filter(({ region }) => region === request.region), request];
  const quotas = flavors.value.has(types[0] ?? '') ? await checkQuotas(context, requestsInRegion, flavors.value) : [];
  const finalUserData = await userDataFor(context, request);
  const userDataErrors =
    finalUserData.ok && Buffer.byteLength(finalUserData.value) > SENT_BYTES_MAX ? [userDataTooLargeError(context, request)] : [];
  const diskErrors = types.flatMap((type) => checkDiskSize(context, request, type, flavors.value.get(type)?.diskGb));
  return [
    ...missing,
    ...refuseUnlessIgnored(request, diskErrors, printNote),
    ...userDataErrors,
    ...(resources.ok || missing.length > 0 ? [] : [resources.error]),
    ...zones,
    ...addressErrors,
    ...refuseUnlessIgnored(request, quotas, printNote),
  ];
}

/** A flavor's disk has a fixed size. A flavor without one boots from a volume, which is created with the required size. */
function checkDiskSize({ provider }: OpenStackContext, { dataGB }: CloudLaunchRequest, type: string, diskGb = 0): CloudError[] {
  const neededGB = bootDiskGB(dataGB, diskGb);
  if (diskGb === 0 || neededGB === diskGb) return [];
  const message = `the flavor ${type} has a disk of ${diskGb} GB, but this run needs ${neededGB} GB`;
  return [
    openStackError(provider, 'invalid', message, 'choose a flavor with a larger disk or one that boots from a volume, or shorten the run'),
  ];
}

/** Non-ASCII text grows by a third when it is encoded next to the self-deletion script. */
const userDataTooLargeError = ({ provider }: OpenStackContext, { userData }: CloudLaunchRequest): CloudError =>
  openStackError(
    provider,
    'invalid',
    `user data of ${Buffer.byteLength(userData)} bytes is too large after encoding`,
    'use fewer labels, seeds or bundle URLs, and only ASCII characters',
  );

interface Zones {
  readonly availabilityZoneInfo?: ReadonlyArray<{ readonly zoneName?: string; readonly zoneState?: { readonly available?: boolean } }>;
}

async function checkZones({ api, provider, region }: OpenStackContext, { zones }: CloudLaunchRequest): Promise<readonly CloudError[]> {
  if (zones.length === 0) return [];
  const result = await api.call<Zones>({ service: 'compute', path: '/os-availability-zone', action: `list zones of ${region}` });
  if (!result.ok) return [result.error];
  const availableZones = (result.value.availabilityZoneInfo ?? [])
    .filter(({ zoneState }) => zoneState?.available === true)
    .map(({ zoneName = '' }) => zoneName);
  const unknownZone = zones.find((zone) => !availableZones.includes(zone));
  return unknownZone === undefined
    ? []
    : [openStackError(provider, 'not-found', `${region} has no zone '${unknownZone}'`, `its zones are ${availableZones.join(', ')}`)];
}

export interface NovaLimits {
  readonly limits?: { readonly absolute?: Readonly<Record<string, number>> };
}

export interface OpenStackQuota {
  readonly resource: string;
  readonly used: number;
  /** Negative means unlimited. */
  readonly limit: number;
}

export const QUOTA_KEYS = [
  ['instances', 'totalInstancesUsed', 'maxTotalInstances'],
  ['cores', 'totalCoresUsed', 'maxTotalCores'],
  ['MB of memory', 'totalRAMUsed', 'maxTotalRAMSize'],
] as const;

export const quotasOf = ({ limits }: NovaLimits): readonly OpenStackQuota[] =>
  QUOTA_KEYS.map(([resource, used, limit]) => ({ resource, used: limits?.absolute?.[used] ?? 0, limit: limits?.absolute?.[limit] ?? -1 }));

/**
 * `requests` holds the launch's requests in this region, which share its quotas. An unknown flavor is reported when its
 * own request is validated.
 */
async function checkQuotas(
  context: OpenStackContext,
  requests: readonly CloudLaunchRequest[],
  flavors: ReadonlyMap<string, Flavor>,
): Promise<readonly CloudError[]> {
  const { api, provider, region, settings } = context;
  const result = await api.call<NovaLimits>({ service: 'compute', path: '/limits', action: `get the quotas of ${region}` });
  if (!result.ok) return [result.error];
  const total = (each: (flavor: Flavor | undefined, request: CloudLaunchRequest) => number): number =>
    requests.reduce((sum, request) => sum + request.count * each(flavors.get(request.machineTypes[0] ?? ''), request), 0);
  const needs = [total(() => 1), total((flavor) => flavor?.vcpus ?? 0), total((flavor) => flavor?.ramMb ?? 0)];
  const quotas = quotasOf(result.value).map((quota, index) => ({ ...quota, needed: needs[index] ?? 0 }));
  const reserved = total((_flavor, request) => Number(allocatesAddresses(request)));
  if (reserved > 0 && !settings.isClassic) {
    const addresses = await addressQuota({ api });
    if (addresses !== null) quotas.push({ ...addresses, needed: reserved });
  }
  const hint = 'request a higher quota from the provider, or launch fewer instances';
  return quotas
    .filter(({ used, limit, needed }) => limit >= 0 && used + needed > limit)
    .map(({ resource, used, limit, needed }) =>
      openStackError(provider, 'quota', `${needed} more ${resource} are needed, but ${used} of ${limit} are in use in ${region}`, hint),
    );
}

interface NetworkQuota {
  readonly quota?: { readonly floatingip?: { readonly limit?: number; readonly used?: number } };
}

/** Returns null if Neutron does not report the quota. A shortage then appears at allocation. */
export async function addressQuota({ api }: Pick<OpenStackContext, 'api'>): Promise<OpenStackQuota | null> {
  const session = await api.session();
  if (!session.ok) return null;
  const path = `/quotas/${session.value.projectId}/details.json`;
  const result = await api.call<NetworkQuota>({ service: 'network', path, action: 'get the floating IP quota' });
  const { limit = -1, used = 0 } = (result.ok ? result.value.quota?.floatingip : undefined) ?? {};
  return result.ok ? { resource: 'floating addresses', used, limit } : null;
}
