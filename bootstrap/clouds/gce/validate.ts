// Validates a launch request before anything is billed: first offline, then the region, zones, machine types, image and
// quotas, with read-only calls. A machine type needs to exist in only one zone, because fallback covers the others.
// `checkRegion` runs the corresponding checks for `doctor`.

import type { CloudError, CloudFinding, CloudLaunchRequest, CloudResult } from '../../cloud.ts';
import { failedFinding } from '../../cloud.ts';
import type { RequestRule } from '../../request-rules.ts';
import { commonRequestRules, errorsOfRules } from '../../request-rules.ts';
import { type PrintNote, refuseUnlessIgnored } from '../../validation-notes.ts';
import { findGceNetwork, type GceContext, type GceListing, listGceInstances } from './context.ts';
import { checkStaticAddresses } from './existing-addresses.ts';
import { DEFAULT_IMAGE, gceImageOf, isAiZone, lastPathSegment } from './instance.ts';
import { checkGceQuotas, type Quotas, type SizedRequest } from './quotas.ts';

export const GCE_USER_DATA_BYTES_MAX = 256 * 1024;
/** Google's limits for maxRunDuration. */
const RUN_S_MIN = 30;
const RUN_S_MAX = 120 * 24 * 3600;
const IMAGE = /^projects\/[a-z][a-z0-9.:-]+\/global\/images\/(family\/)?[a-z][a-z0-9-]*$/;
const RESOURCE_NAME = /^[a-z][a-z0-9-]{0,62}$/;

export interface GoogleRegion {
  readonly status?: string;
  readonly zones?: readonly string[];
  readonly quotas?: Quotas;
}

export const getGceRegion = ({ api, projectPath }: GceContext, region: string): Promise<CloudResult<GoogleRegion>> =>
  api.call<GoogleRegion>({ path: `${projectPath}/regions/${region}`, action: `get region ${region}` });

const zoneNamesOf = ({ zones }: GoogleRegion): readonly string[] => (zones ?? []).map(lastPathSegment).sort();

/** Returns the requested zones, or else all zones of the region except AI zones. */
export const zonesOf = (request: Pick<CloudLaunchRequest, 'zones'>, regionInfo: GoogleRegion): readonly string[] =>
  request.zones.length > 0 ? request.zones : zoneNamesOf(regionInfo).filter((zone) => !isAiZone(zone));

export function validateGceRequestOffline(request: CloudLaunchRequest): readonly CloudError[] {
  const { region, machineTypes, zones, wallMsMax, image, markets } = request;
  const invalidName = [region, ...machineTypes, ...zones].find((name) => !RESOURCE_NAME.test(name));
  const runS = Math.ceil(wallMsMax / 1000);
  const isLifetimeValid = runS >= RUN_S_MIN && runS <= RUN_S_MAX;
  const example = 'for example gce:europe-west1:e2-standard-4=5';
  const rules: RequestRule[] = [
    ...commonRequestRules(request, 'GCE', GCE_USER_DATA_BYTES_MAX),
    [invalidName !== undefined, `'${invalidName}' is not a valid region, zone or type name`, example],
    [machineTypes.length === 0 || markets.length === 0, 'a machine type and a market are required', example],
    [!isLifetimeValid, `invalid instance lifetime of ${runS} s`, `set --max-run-time between ${RUN_S_MIN} s and 120 days`],
    [image !== null && !IMAGE.test(image), `'${image}' is not a valid image`, `for example ${DEFAULT_IMAGE}; it must have cloud-init`],
  ];
  return errorsOfRules(rules, (message, hint) => ({ code: 'QUILT_GCE_ORDER', message: `gce: ${message}`, hint, cause: 'invalid' }));
}

export async function validateGceRequest(
  context: GceContext,
  request: CloudLaunchRequest,
  earlier: readonly CloudLaunchRequest[],
  printNote: PrintNote,
): Promise<readonly CloudError[]> {
  const regionInfo = await getGceRegion(context, request.region);
  if (!regionInfo.ok) return [regionInfo.error];
  const knownZones = zoneNamesOf(regionInfo.value);
  const invalid = request.zones.find((zone) => !knownZones.includes(zone));
  if (invalid !== undefined) return [unknownZoneError(invalid, request.region, knownZones)];
  const earlierInRegion = earlier.filter((other) => other.region === request.region && validateGceRequestOffline(other).length === 0);
  const [network, addressErrors, sized, ...others] = await Promise.all([
    findGceNetwork(context, request.region),
    checkStaticAddresses(context, request),
    lookUpSizes(context, request, regionInfo.value),
    ...earlierInRegion.map((other) => lookUpSizes(context, other, regionInfo.value)),
  ]);
  const quotaErrors = refuseUnlessIgnored(request, checkGceQuotas(sized, others, regionInfo.value.quotas ?? []), printNote);
  return [...sized.errors, ...networkErrors(context, network), ...addressErrors, ...quotaErrors];
}

interface GoogleMachineType {
  readonly guestCpus?: number;
  readonly isSharedCpu?: boolean;
}

/** Fetches the machine types and the image of a request. `errors` names those that do not exist. */
async function lookUpSizes(
  { api, projectPath }: GceContext,
  request: CloudLaunchRequest,
  region: GoogleRegion,
): Promise<SizedRequest & { readonly errors: readonly CloudError[] }> {
  const imagePath = gceImageOf(request.image, request.machineTypes[0] ?? '');
  const lookUp = (type: string, zone: string): Promise<CloudResult<GoogleMachineType>> =>
    api.call({ path: `${projectPath}/zones/${zone}/machineTypes/${type}`, action: `find ${type} in ${zone}` });
  const [image, ...types] = await Promise.all([
    api.call<{ readonly diskSizeGb?: string }>({ path: imagePath, action: `get image ${imagePath}` }),
    ...request.machineTypes.map(async (type) => {
      const results = await Promise.all(zonesOf(request, region).map((zone) => lookUp(type, zone)));
      return { type, result: results.find(({ ok }) => ok) ?? results[0] };
    }),
  ]);
  const errors = [...types.map(({ result }) => result), image].flatMap((result) => (result?.ok === false ? [result.error] : []));
  // A shared-core type has only a fraction of its vCPUs, so GCE is left to check its CPU quota.
  const vcpus = new Map(
    types.map(({ type, result }) => [type, result?.ok && !result.value.isSharedCpu ? (result.value.guestCpus ?? 0) : 0]),
  );
  return { request, vcpus, imageGb: image.ok ? Number(image.value.diskSizeGb ?? 0) : 0, errors };
}

/**
 * Organizations may forbid the default network, and a new project gets it only after its first call. A permission error
 * is ignored for a named network, because a user may use a shared network without being allowed to read it.
 */
function networkErrors({ network }: GceContext, result: CloudResult<unknown>): readonly CloudError[] {
  if (result.ok) return [];
  if (network === null) return [result.error];
  return result.error.cause === 'not-found' ? [{ ...result.error, hint: NETWORK_HINT }] : [];
}

const NETWORK_HINT =
  'in a new project, try again in a minute; otherwise set QUILT_GCE_NETWORK, and QUILT_GCE_SUBNETWORK unless the network is in auto mode';

const unknownZoneError = (zone: string, region: string, knownZones: readonly string[]): CloudError => ({
  code: 'QUILT_GCE_NOT_FOUND',
  message: `gce: ${region} has no zone '${zone}'`,
  cause: 'not-found',
  hint: `its zones are ${knownZones.join(', ')}`,
});

/** The quotas that a load test reaches first. Per-family quotas (N2_CPUS, C2_CPUS and so on) are reported when a launch exceeds them. */
const QUOTAS = ['CPUS', 'PREEMPTIBLE_CPUS', 'INSTANCES', 'IN_USE_ADDRESSES', 'STATIC_ADDRESSES', 'SSD_TOTAL_GB'];
/** A project-wide quota, which is low in new projects. */
const PROJECT_QUOTA = 'CPUS_ALL_REGIONS';

export async function checkGceRegion(context: GceContext, region: string): Promise<readonly CloudFinding[]> {
  const { api, project, projectPath } = context;
  const regionInfo = await getGceRegion(context, region);
  // All further checks would fail with the same error.
  if (!regionInfo.ok) return [failedFinding('credentials and region', regionInfo.error)];
  const { status, quotas = [] } = regionInfo.value;
  const instances = await listGceInstances(context, region, null);
  const network = await findGceNetwork(context, region);
  const projectInfo = await api.call<Pick<GoogleRegion, 'quotas'>>({ path: projectPath, action: `get the quotas of ${project}` });
  return [
    { name: 'credentials', isOk: true, detail: `valid for project ${project}` },
    {
      name: 'region',
      isOk: status === 'UP',
      detail: `${region} is ${status}`,
      ...(status === 'UP' ? {} : { remedy: 'choose another region' }),
    },
    instancesFinding(instances, region),
    network.ok ? { name: 'network', isOk: true, detail: network.value } : failedFinding('network', network.error),
    ...QUOTAS.map((metric) => quotaFinding(metric, quotas)),
    // A launch does not need permission to read this quota.
    projectInfo.ok
      ? quotaFinding(PROJECT_QUOTA, projectInfo.value.quotas ?? [])
      : { name: `quota ${PROJECT_QUOTA}`, isOk: true, detail: `not readable: ${projectInfo.error.message}` },
    { name: 'rights to launch', isOk: true, detail: 'not checked, because GCE has no dry run; read access works' },
  ];
}

function instancesFinding(listed: CloudResult<GceListing>, region: string): CloudFinding {
  const error = listed.ok ? listed.value.incompleteError : listed.error;
  if (error !== null) return failedFinding('machines', error);
  return {
    name: 'machines',
    isOk: true,
    detail: `${listed.ok ? listed.value.listedInstances.length : 0} launched by quilt-swarm in ${region}`,
  };
}

function quotaFinding(metric: string, quotas: Quotas): CloudFinding {
  const name = `quota ${metric}`;
  const quota = quotas.find((each) => each.metric === metric);
  if (quota === undefined) return { name, isOk: true, detail: 'not listed by Google here' };
  const { limit = 0, usage = 0 } = quota;
  // Spot instances use the standard CPU quota if they have no separate one.
  const isOk = usage < limit || metric === 'PREEMPTIBLE_CPUS';
  const regionHint = metric === PROJECT_QUOTA ? '' : ', or choose another region';
  const remedy = `request a higher quota (console: IAM & Admin, Quotas)${regionHint}`;
  return { name, isOk, detail: `${usage} of ${limit} are in use`, ...(isOk ? {} : { remedy }) };
}
