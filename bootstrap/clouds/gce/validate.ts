// Validates a launch request before anything is billed: first offline, then the region, zones, machine types, image and
// quotas, with read-only calls. A machine type needs to exist in only one zone, because fallback covers the others.
// `checkRegion` runs the corresponding checks for `doctor`.

import type { CloudFinding, LaunchOrder, Refusal } from '../../cloud.ts';
import type { Answer } from './compute-api.ts';
import { DEFAULT_IMAGE, imageOf, isAiZone } from './machine.ts';
import { findNetwork, type Listing, listMachines, type Place } from './place.ts';
import { type Quotas, quotaRefusals, type SizedOrder } from './quotas.ts';

export const USER_DATA_BYTES_MAX = 256 * 1024;
const INSTANCES_MAX = 1000;
/** Google's limits for maxRunDuration. */
const RUN_S_MIN = 30;
const RUN_S_MAX = 120 * 24 * 3600;
const IMAGE = /^projects\/[a-z][a-z0-9.:-]+\/global\/images\/(family\/)?[a-z][a-z0-9-]*$/;
const WORD = /^[a-z][a-z0-9-]{0,62}$/;

export interface GoogleRegion {
  readonly status?: string;
  readonly zones?: readonly string[];
  readonly quotas?: Quotas;
}

export const regionFacts = ({ api, projectPath }: Place, region: string): Promise<Answer<GoogleRegion>> =>
  api.call<GoogleRegion>({ path: `${projectPath}/regions/${region}`, doing: `get region ${region}` });

const namesOf = ({ zones }: GoogleRegion): readonly string[] => (zones ?? []).map((url) => url.split('/').at(-1) ?? '').sort();

/** Returns the requested zones, or else all zones of the region except AI zones. */
export const zonesOf = (order: Pick<LaunchOrder, 'zones'>, facts: GoogleRegion): readonly string[] =>
  order.zones.length > 0 ? order.zones : namesOf(facts).filter((zone) => !isAiZone(zone));

export function wrongForm(order: LaunchOrder): readonly Refusal[] {
  const { runId, orderId, region, machineTypes, zones, count, userData, wallMsMax, meshPort, image, markets } = order;
  const found: Refusal[] = [];
  const wrong = (isWrong: boolean, message: string, hint: string): void => {
    if (isWrong) found.push({ code: 'QUILT_GCE_ORDER', message: `gce: ${message}`, hint, cause: 'invalid' });
  };
  wrong(!/^[a-z0-9]{1,40}$/.test(runId), `'${runId}' is not a valid run ID`, 'use at most 40 lowercase letters and digits');
  wrong(!/^[a-z0-9-]{1,20}$/.test(orderId), `'${orderId}' is not a valid request ID`, 'use at most 20 lowercase letters, digits and -');
  const strange = [region, ...machineTypes, ...zones].find((word) => !WORD.test(word));
  wrong(strange !== undefined, `'${strange}' is not a valid region, zone or type name`, 'for example gce:europe-west1:e2-standard-4=5');
  wrong(
    machineTypes.length === 0 || markets.length === 0,
    'a machine type and a market are required',
    'for example gce:europe-west1:e2-standard-4=5',
  );
  wrong(
    !Number.isInteger(count) || count < 1 || count > INSTANCES_MAX,
    `cannot launch ${count} instances`,
    `use a count from 1 to ${INSTANCES_MAX} per request`,
  );
  const sizeBytes = Buffer.byteLength(userData);
  wrong(
    sizeBytes > USER_DATA_BYTES_MAX,
    `the user data is too large: ${sizeBytes} bytes`,
    `GCE allows ${USER_DATA_BYTES_MAX}: use fewer labels, seeds or bundle URLs`,
  );
  const runS = Math.ceil(wallMsMax / 1000);
  wrong(
    !(runS >= RUN_S_MIN && runS <= RUN_S_MAX),
    `invalid instance lifetime of ${runS} s`,
    `set --max-run-time between ${RUN_S_MIN} s and 120 days`,
  );
  wrong(!Number.isInteger(meshPort) || meshPort < 0 || meshPort > 65_535, `invalid mesh port ${meshPort}`, 'use 1 to 65535, or 0 for none');
  wrong(image !== null && !IMAGE.test(image), `'${image}' is not a valid image`, `for example ${DEFAULT_IMAGE}; it must have cloud-init`);
  return found;
}

export async function wrongForVendor(place: Place, order: LaunchOrder, earlier: readonly LaunchOrder[]): Promise<readonly Refusal[]> {
  const facts = await regionFacts(place, order.region);
  if (!facts.ok) return [facts.refusal];
  const known = namesOf(facts.value);
  const strange = order.zones.find((zone) => !known.includes(zone));
  if (strange !== undefined) return [noZone(strange, order.region, known)];
  const neighbors = earlier.filter((other) => other.region === order.region && wrongForm(other).length === 0);
  const [network, sized, ...others] = await Promise.all([
    findNetwork(place, order.region),
    lookUpSizes(place, order, facts.value),
    ...neighbors.map((other) => lookUpSizes(place, other, facts.value)),
  ]);
  return [...sized.refusals, ...noNetwork(place, network), ...quotaRefusals(sized, others, facts.value.quotas ?? [])];
}

interface GoogleMachineType {
  readonly guestCpus?: number;
  readonly isSharedCpu?: boolean;
}

/** Fetches the machine types and the image of a request. `errors` names those that do not exist. */
async function lookUpSizes(
  { api, projectPath }: Place,
  order: LaunchOrder,
  region: GoogleRegion,
): Promise<SizedOrder & { readonly refusals: readonly Refusal[] }> {
  const wanted = imageOf(order.image, order.machineTypes[0] ?? '');
  const lookUp = (type: string, zone: string): Promise<Answer<GoogleMachineType>> =>
    api.call({ path: `${projectPath}/zones/${zone}/machineTypes/${type}`, doing: `find ${type} in ${zone}` });
  const [image, ...types] = await Promise.all([
    api.call<{ readonly diskSizeGb?: string }>({ path: wanted, doing: `get image ${wanted}` }),
    ...order.machineTypes.map(async (type) => {
      const answers = await Promise.all(zonesOf(order, region).map((zone) => lookUp(type, zone)));
      return { type, answer: answers.find(({ ok }) => ok) ?? answers[0] };
    }),
  ]);
  const refusals = [...types.map(({ answer }) => answer), image].flatMap((answer) => (answer?.ok === false ? [answer.refusal] : []));
  // A shared-core type has only a fraction of its vCPUs, so GCE is left to check its CPU quota.
  const vcpus = new Map(
    types.map(({ type, answer }) => [type, answer?.ok && !answer.value.isSharedCpu ? (answer.value.guestCpus ?? 0) : 0]),
  );
  return { order, vcpus, imageGb: image.ok ? Number(image.value.diskSizeGb ?? 0) : 0, refusals };
}

/**
 * Organizations may forbid the default network, and a new project gets it only after its first call. A permission error
 * is ignored for a named network, because a user may use a shared network without being allowed to read it.
 */
function noNetwork({ network }: Place, answer: Answer<unknown>): readonly Refusal[] {
  if (answer.ok) return [];
  if (network === null) return [answer.refusal];
  return answer.refusal.cause === 'not-found' ? [{ ...answer.refusal, hint: NETWORK_HINT }] : [];
}

const NETWORK_HINT =
  'in a new project, try again in a minute; otherwise set QUILT_GCE_NETWORK, and QUILT_GCE_SUBNETWORK unless the network is in auto mode';

const noZone = (zone: string, region: string, known: readonly string[]): Refusal => ({
  code: 'QUILT_GCE_NOT_FOUND',
  message: `gce: ${region} has no zone '${zone}'`,
  cause: 'not-found',
  hint: `its zones are ${known.join(', ')}`,
});

/** The quotas that a load test reaches first. Per-family quotas (N2_CPUS, C2_CPUS and so on) are reported when a launch exceeds them. */
const QUOTAS = ['CPUS', 'PREEMPTIBLE_CPUS', 'INSTANCES', 'IN_USE_ADDRESSES', 'STATIC_ADDRESSES', 'SSD_TOTAL_GB'];
/** A project-wide quota, which is low in new projects. */
const PROJECT_QUOTA = 'CPUS_ALL_REGIONS';

export async function checkRegion(place: Place, region: string): Promise<readonly CloudFinding[]> {
  const { api, project, projectPath } = place;
  const facts = await regionFacts(place, region);
  // All further checks would fail with the same error.
  if (!facts.ok) return [failed('credentials and region', facts.refusal)];
  const { status, quotas = [] } = facts.value;
  const machines = await listMachines(place, region, null);
  const net = await findNetwork(place, region);
  const whole = await api.call<Pick<GoogleRegion, 'quotas'>>({ path: projectPath, doing: `get the quotas of ${project}` });
  return [
    { name: 'credentials', isOk: true, detail: `valid for project ${project}` },
    {
      name: 'region',
      isOk: status === 'UP',
      detail: `${region} is ${status}`,
      ...(status === 'UP' ? {} : { remedy: 'choose another region' }),
    },
    machinesFinding(machines, region),
    net.ok ? { name: 'network', isOk: true, detail: net.value } : failed('network', net.refusal),
    ...QUOTAS.map((metric) => quotaFinding(metric, quotas)),
    // A launch does not need permission to read this quota.
    whole.ok
      ? quotaFinding(PROJECT_QUOTA, whole.value.quotas ?? [])
      : { name: `quota ${PROJECT_QUOTA}`, isOk: true, detail: `not readable: ${whole.refusal.message}` },
    { name: 'launch permissions', isOk: true, detail: 'not checked, because GCE has no dry run; read access works' },
  ];
}

function machinesFinding(listed: Answer<Listing>, region: string): CloudFinding {
  const refusal = listed.ok ? listed.value.unseen : listed.refusal;
  if (refusal !== null) return failed('machines', refusal);
  return { name: 'machines', isOk: true, detail: `${listed.ok ? listed.value.machines.length : 0} launched by quilt-swarm in ${region}` };
}

function quotaFinding(metric: string, quotas: Quotas): CloudFinding {
  const name = `quota ${metric}`;
  const quota = quotas.find((each) => each.metric === metric);
  if (quota === undefined) return { name, isOk: true, detail: 'not listed by Google here' };
  const { limit = 0, usage = 0 } = quota;
  // Spot instances use the standard CPU quota if they have no separate one.
  const isOk = usage < limit || metric === 'PREEMPTIBLE_CPUS';
  const elsewhere = metric === PROJECT_QUOTA ? '' : ', or choose another region';
  const remedy = `request a higher quota (console: IAM & Admin, Quotas)${elsewhere}`;
  return { name, isOk, detail: `${usage} of ${limit} are in use`, ...(isOk ? {} : { remedy }) };
}

const failed = (name: string, { message, hint }: Refusal): CloudFinding => ({ name, isOk: false, detail: message, remedy: hint ?? '' });
