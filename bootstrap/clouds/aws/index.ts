// The Amazon EC2 provider. An instance terminates when its operating system shuts down
// (InstanceInitiatedShutdownBehavior=terminate), so it needs no credentials.
//
// run-instances.ts builds requests and client tokens, launch.ts handles capacity fallback, and terminate.ts tears down.
// calls.ts and errors.ts turn API failures into values, permissions.ts defines the least-privilege policy, and sdk.ts
// wraps the AWS SDK.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { type Cloud, type CloudComponents, type CloudType, type LaunchOrder, type LaunchPlan, openPortsOf } from '../../cloud.ts';
import { type CallEc2, createCalls } from './calls.ts';
import { checkRegion } from './doctor.ts';
import { endReasons } from './end-reasons.ts';
import { endRun } from './ending.ts';
import { groupNameOf } from './group.ts';
import { accountOf } from './identity.ts';
import { launchOrder } from './launching.ts';
import { filtersOf, listInstances } from './listing.ts';
import type { Login } from './login.ts';
import { findNetwork, subnetIdsFrom } from './network.ts';
import { extrasFrom, extrasNotes, type OperatorExtras, roleRefusal, templateRefusals, withExtras } from './operator-extras.ts';
import { USER_DATA_BYTES_MAX, validateOrder, wrongIn } from './order-checks.ts';
import { architectureOf, batchesOf, placesOf } from './order-shape.ts';
import { renderPolicy } from './permissions.ts';
import { readPriceList } from './price-list.ts';
import { refusalOf } from './refusals.ts';
import { rootVolumeFor } from './root-volume.ts';
import { loadLibrary, openClient, openLogin } from './sdk.ts';
import type { OnVendorTime, SendToEc2 } from './shapes.ts';
import { spotPricesOf } from './spot-prices.ts';
import { listSurroundings } from './surroundings.ts';

export interface AwsCloudInit extends CloudComponents {
  /** Creates the client for a region, on first use. */
  readonly sendTo: (region: string, onVendorTime: OnVendorTime) => SendToEc2;
  readonly accountIn?: (region: string) => Promise<Result<string>>;
  readonly extras?: OperatorExtras;
  /** Subnets to use instead of the default VPC. */
  readonly subnetIds?: readonly string[];
}

export function createAwsCloud({ sendTo, accountIn, extras = {}, subnetIds = [], ...components }: AwsCloudInit): Cloud {
  const calls = new Map<string, CallEc2>();
  const aheadMs = new Map<string, number>();
  const callsOf = (region: string): CallEc2 => {
    const onVendorTime: OnVendorTime = (wallMs) => aheadMs.set(region, components.wallNowMs() - wallMs);
    const known = calls.get(region) ?? createCalls(withExtras(sendTo(region, onVendorTime), extras), components, region);
    calls.set(region, known);
    return known;
  };
  return {
    async validate(order, earlier = []) {
      const wrong = wrongIn(order);
      if (wrong.length > 0) return wrong;
      const call = callsOf(order.region);
      const template = await templateRefusals(call, extras);
      if (template.length > 0) return template;
      const network = await findNetwork(call, order.region, subnetIds);
      const refusals = network.ok ? await validateOrder(call, order, network.value, earlier) : [network.refusal];
      if (refusals.length > 0) return refusals;
      const volume = await rootVolumeFor(call, order, extras);
      return volume.ok ? [] : [volume.refusal];
    },
    plan: (order) => planOf(order, extras, subnetIds),
    async launch(order, signal) {
      const call = callsOf(order.region);
      const network = await findNetwork(call, order.region, subnetIds);
      if (!network.ok) return { instances: [], refusals: [network.refusal] };
      const volume = await rootVolumeFor(call, order, extras);
      if (!volume.ok) return { instances: [], refusals: [volume.refusal] };
      return launchOrder({ call, order, network: network.value, rootVolume: volume.value, signal, ...components });
    },
    async list({ region, runId }) {
      const listed = await listInstances(callsOf(region), region, filtersOf(runId));
      return listed.ok ? ok(listed.value) : fail(listed.refusal);
    },
    async whyEnded(region, ids) {
      const reasons = await endReasons(callsOf(region), ids);
      return reasons.ok ? ok(reasons.value) : fail(reasons.refusal);
    },
    surroundings: (region) => listSurroundings(callsOf(region)),
    terminate: ({ region, runId }, ids, untilWallMs) =>
      endRun({ call: callsOf(region), region, runId, ids, ...components, ...(untilWallMs === undefined ? {} : { untilWallMs }) }),
    ...(accountIn === undefined ? {} : { account: accountIn }),
    clockAheadMs: (region) => aheadMs.get(region) ?? null,
    check: (region) => checkRegion(callsOf(region), region, subnetIds),
    async checkRole(region) {
      const refusal = await roleRefusal(callsOf(region), extras);
      return refusal === null ? [] : [refusal];
    },
    spotPrices: (region, machineTypes) => spotPricesOf(callsOf(region), machineTypes, components.wallNowMs()),
  };
}

function planOf(order: LaunchOrder, extras: OperatorExtras, subnetIds: readonly string[]): LaunchPlan {
  const { count, region, address } = order;
  const places = placesOf(order).map(({ market, machineType, zone }) => `${machineType} ${market}${zone === null ? '' : ` in ${zone}`}`);
  return {
    batches: batchesOf(count),
    notes: [
      `security group ${groupNameOf(order)} in ${region}, open to TCP ${openPortsOf(order).join(' and ')} from anywhere`,
      ...(address === 'reserved' ? [`${count} Elastic IP addresses, released at teardown`] : []),
      ...extrasNotes(extras),
      ...(subnetIds.length === 0 ? [] : [`subnets ${subnetIds.join(', ')}, if they are in ${region}, in this order`]),
      `tried in this order: ${places.join('; ')}`,
    ],
  };
}

/**
 * Cached by profile. An MFA code is valid only once, so later provider objects in this process (such as at the next
 * poll of `reap`) reuse the login.
 */
const logins = new Map<string, Login>();

async function create(components: CloudComponents): Promise<Result<Cloud>> {
  const library = await loadLibrary();
  if (!library.ok) return library;
  const { environment } = components;
  const extras = extrasFrom(environment);
  if ('code' in extras) return fail(extras);
  const subnetIds = subnetIdsFrom(environment);
  if ('code' in subnetIds) return fail(subnetIds);
  const profile = environment('AWS_ACCESS_KEY_ID') === undefined ? (environment('AWS_PROFILE') ?? 'default') : null;
  // The credential chain works with any region, and no request is sent to EC2.
  const region = environment('AWS_REGION') ?? environment('AWS_DEFAULT_REGION') ?? 'us-east-1';
  const login = logins.get(profile ?? '') ?? openLogin(library.value, { ...components, region });
  try {
    await login.keys();
  } catch (error) {
    return fail(refusalOf('credentials', error, components.wallNowMs()));
  }
  if (profile !== null) logins.set(profile, login);
  const init = { ...components, login };
  const sendTo: AwsCloudInit['sendTo'] = (region, onVendorTime) => openClient(library.value, { ...init, region, onVendorTime }).send;
  const accountIn = (region: string): Promise<Result<string>> =>
    accountOf({ environment, region, sign: openClient(library.value, { ...init, region }).sign });
  return ok(createAwsCloud({ ...components, sendTo, accountIn, extras, subnetIds }));
}

export const cloudType: CloudType = {
  name: 'aws',
  summary: 'Amazon EC2; uses the same credentials as the AWS CLI, and AWS_ENDPOINT_URL_EC2 overrides the endpoint',
  selfEnd: 'shutdown',
  userDataBytesMax: USER_DATA_BYTES_MAX,
  markets: ['on-demand', 'spot'],
  boot: 'cloud-init',
  hasNotice: true,
  architectureOf,
  joinFlags: () => [],
  leastRights: renderPolicy,
  accountVariables: ['AWS_PROFILE'],
  regionVariables: ['AWS_REGION', 'AWS_DEFAULT_REGION'],
  publicPrices: ({ environment }, region) => readPriceList({ environment, region }),
  create,
};
