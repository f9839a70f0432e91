// The Amazon EC2 provider. An instance terminates when its operating system shuts down
// (InstanceInitiatedShutdownBehavior=terminate), so it needs no credentials.
//
// run-instances.ts builds requests and client tokens, launch.ts handles capacity fallback, and terminate.ts tears down.
// calls.ts and errors.ts turn API failures into values, permissions.ts defines the least-privilege policy, and sdk.ts
// wraps the AWS SDK.

import type { AwsLogin } from '../../../node/api/aws-login.ts';
import { fail, ok, type Result } from '../../../node/base/errors.ts';
import type { Cloud, CloudComponents, CloudType } from '../../cloud.ts';
import { createNotePrinter } from '../../validation-notes.ts';
import type { OnProviderTime, SendToEc2 } from './api-types.ts';
import { type CallEc2, createEc2Caller } from './calls.ts';
import { checkEc2Region } from './doctor.ts';
import { dryRunLaunch } from './dry-run.ts';
import { toEc2Error } from './errors.ts';
import { fetchAwsAccountId, type SignedCallInit } from './identity.ts';
import { launchEc2Instances } from './launch.ts';
import {
  type AwsLaunchSettings,
  checkInstanceRole,
  readLaunchSettings,
  validateLaunchTemplate,
  withLaunchSettings,
} from './launch-settings.ts';
import { fetchConsoleOutput, listInstances, runTagFilters, terminationReasons } from './listing.ts';
import { findEc2Network, subnetIdsFrom } from './network.ts';
import { listAwsNetworkResources } from './network-resources.ts';
import { renderPolicy } from './permissions.ts';
import { readPriceList } from './price-list.ts';
import { rootVolumeFor } from './root-volume.ts';
import { ec2ArchitectureOf } from './run-instances.ts';
import { loadAwsSdk, openAwsClient, openLogin } from './sdk.ts';
import { fetchSpotPrices } from './spot-prices.ts';
import { terminateRun } from './terminate.ts';
import { EC2_USER_DATA_BYTES_MAX, validateEc2Request, validateEc2RequestOffline } from './validate.ts';
import { validateEc2Network, withRoutedSubnets } from './validate-network.ts';
import { checkVcpuQuota, fetchVcpuQuota, type ReadVcpuQuota } from './vcpu-quota.ts';

export interface AwsCloudInit extends CloudComponents {
  /** Creates the client for a region, on first use. */
  readonly sendTo: (region: string, onProviderTime: OnProviderTime) => SendToEc2;
  readonly fetchAccountId?: (region: string) => Promise<Result<string>>;
  readonly readVcpuQuota?: ReadVcpuQuota;
  readonly settings?: AwsLaunchSettings;
  /** Subnets to use instead of the default VPC. */
  readonly subnetIds?: readonly string[];
}

export function createAwsCloud(init: AwsCloudInit): Cloud {
  const { sendTo, fetchAccountId, readVcpuQuota, settings = {}, subnetIds = [], ...components } = init;
  const printNote = createNotePrinter(components);
  const callers = new Map<string, CallEc2>();
  const aheadMs = new Map<string, number>();
  const callerFor = (region: string): CallEc2 => {
    const onProviderTime: OnProviderTime = (wallMs) => aheadMs.set(region, components.wallNowMs() - wallMs);
    return callers.getOrInsertComputed(region, () =>
      createEc2Caller(withLaunchSettings(sendTo(region, onProviderTime), settings), components, region),
    );
  };
  return {
    async validate(request, earlier = []) {
      const offlineErrors = validateEc2RequestOffline(request);
      if (offlineErrors.length > 0) return offlineErrors;
      const call = callerFor(request.region);
      const templateErrors = await validateLaunchTemplate(call, settings);
      if (templateErrors.length > 0) return templateErrors;
      const network = await findEc2Network(call, request.region, subnetIds);
      if (!network.ok) return [network.error];
      const networkErrors = await validateEc2Network(call, request, network.value, printNote);
      if (networkErrors.length > 0) return networkErrors;
      const errors = await validateEc2Request(call, request, network.value, earlier, printNote);
      if (errors.length > 0) return errors;
      const volume = await rootVolumeFor(call, request, settings, printNote);
      if (!volume.ok) return [volume.error];
      const refusals = await Promise.all([
        dryRunLaunch({ call, request, network: network.value, rootVolume: volume.value }, printNote),
        readVcpuQuota === undefined ? [] : checkVcpuQuota({ call, readVcpuQuota, printNote }, request, earlier),
      ]);
      return refusals.flat();
    },
    async launch(request, signal) {
      const call = callerFor(request.region);
      const network = await findEc2Network(call, request.region, subnetIds);
      if (!network.ok) return { instances: [], errors: [network.error] };
      const volume = await rootVolumeFor(call, request, settings, printNote);
      if (!volume.ok) return { instances: [], errors: [volume.error] };
      const routed = await withRoutedSubnets(call, request, network.value);
      return launchEc2Instances({ call, request, network: routed, rootVolume: volume.value, signal, ...components });
    },
    async list({ region, runId }) {
      const listed = await listInstances(callerFor(region), region, runTagFilters(runId));
      return listed.ok ? ok(listed.value) : fail(listed.error);
    },
    async terminationReasons(region, ids) {
      const reasons = await terminationReasons(callerFor(region), ids);
      return reasons.ok ? ok(reasons.value) : fail(reasons.error);
    },
    bootLog: ({ id, region }) => fetchConsoleOutput(callerFor(region), id),
    listNetworkResources: (region) => listAwsNetworkResources(callerFor(region)),
    terminate: ({ region, runId }, ids, untilWallMs) =>
      terminateRun({ call: callerFor(region), region, runId, ids, untilWallMs, ...components }),
    account: fetchAccountId,
    clockAheadMs: (region) => aheadMs.get(region) ?? null,
    check: (region) => checkEc2Region(callerFor(region), region, subnetIds),
    async checkRole(region) {
      const error = await checkInstanceRole(callerFor(region), settings);
      return error === null ? [] : [error];
    },
    spotPrices: (region, machineTypes) => fetchSpotPrices(callerFor(region), machineTypes, components.wallNowMs()),
  };
}

/**
 * Cached by profile. An MFA code is valid only once, so later provider objects in this process (such as at the next
 * poll of `reap`) reuse the login.
 */
const logins = new Map<string, AwsLogin>();

async function create(components: CloudComponents): Promise<Result<Cloud>> {
  const sdk = await loadAwsSdk();
  if (!sdk.ok) return sdk;
  const { environment } = components;
  const settings = readLaunchSettings(environment);
  if ('code' in settings) return fail(settings);
  const subnetIds = subnetIdsFrom(environment);
  if ('code' in subnetIds) return fail(subnetIds);
  const profile = environment('AWS_ACCESS_KEY_ID') === undefined ? (environment('AWS_PROFILE') ?? 'default') : null;
  // The credential chain works with any region, and no request is sent to EC2.
  const region = environment('AWS_REGION') ?? environment('AWS_DEFAULT_REGION') ?? 'us-east-1';
  const login = logins.get(profile ?? '') ?? openLogin(sdk.value, { ...components, region });
  try {
    await login.keys();
  } catch (error) {
    return fail(toEc2Error('credentials', error, components.wallNowMs()));
  }
  if (profile !== null) logins.set(profile, login);
  const init = { ...components, login };
  const sendTo: AwsCloudInit['sendTo'] = (region, onProviderTime) => openAwsClient(sdk.value, { ...init, region, onProviderTime }).send;
  const signedCallTo = async (region: string): Promise<SignedCallInit> => {
    const { sign, configuredEndpoint } = openAwsClient(sdk.value, { ...init, region });
    // An endpoint in the profile redirects the other services just as the variable does.
    const ec2Url = environment('AWS_ENDPOINT_URL_EC2') ?? (await configuredEndpoint());
    return { region, sign, environment: (name) => (name === 'AWS_ENDPOINT_URL_EC2' ? ec2Url : environment(name)) };
  };
  const fetchAccountId = async (region: string): Promise<Result<string>> => fetchAwsAccountId(await signedCallTo(region));
  const readVcpuQuota: ReadVcpuQuota = async (region, market) => fetchVcpuQuota(await signedCallTo(region), market);
  return ok(createAwsCloud({ ...components, sendTo, fetchAccountId, readVcpuQuota, settings, subnetIds }));
}

export const cloudType: CloudType = {
  name: 'aws',
  summary: 'Amazon EC2; uses the same credentials as the AWS CLI, and AWS_ENDPOINT_URL_EC2 overrides the endpoint',
  selfTermination: 'shutdown',
  userDataBytesMax: EC2_USER_DATA_BYTES_MAX,
  markets: ['on-demand', 'spot'],
  boot: 'cloud-init',
  hasInterruptionNotice: true,
  architectureOf: ec2ArchitectureOf,
  joinFlags: () => [],
  minimumPermissions: renderPolicy,
  accountVariables: ['AWS_PROFILE'],
  regionVariables: ['AWS_REGION', 'AWS_DEFAULT_REGION'],
  publicPrices: ({ environment }, region) => readPriceList({ environment, region }),
  create,
};
