// Checks a launch against the region's vCPU quotas for standard instances, which a dry run does not evaluate ("Instance type
// quotas" in the Amazon EC2 guide). Every unknown counts in the launch's favor. Zonal Reserved Instances may run beyond the
// On-Demand quota and are not visible here, so only a request for spot instances alone is refused.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { plural } from '../../../node/stats/units.ts';
import { type CloudError, type CloudLaunchRequest, fetchFailureOf, type Market, TAG_KEYS } from '../../cloud.ts';
import { type PrintNote, refuseUnlessIgnored, warnOf } from '../../validation-notes.ts';
import { type Ec2Instance, tagOf } from './api-types.ts';
import type { CallEc2 } from './calls.ts';
import type { SignedCallInit } from './identity.ts';
import { instancesIn } from './listing.ts';
import { domainOf } from './partitions.ts';

const QUOTA_CODES: Readonly<Record<Market, string>> = { 'on-demand': 'L-1216C47A', spot: 'L-34B43A08' };
const HEADERS = { 'content-type': 'application/x-amz-json-1.1', 'x-amz-target': 'ServiceQuotasV20190624.GetServiceQuota' };
const RESPONSE_MS_MAX = 5_000;

export type ReadVcpuQuota = (region: string, market: Market) => Promise<Result<number>>;

/** If the endpoint of EC2 is overridden, the call goes there too, so that the keys of an emulator are never sent to AWS. */
export const quotasUrlOf = (environment: SignedCallInit['environment'], region: string): string =>
  environment('AWS_ENDPOINT_URL_SERVICE_QUOTAS') ??
  environment('AWS_ENDPOINT_URL') ??
  environment('AWS_ENDPOINT_URL_EC2') ??
  `https://servicequotas.${region}.${domainOf(region)}`;

/** Fails with QUILT_AWS_QUOTA. */
export async function fetchVcpuQuota({ environment, region, sign }: SignedCallInit, market: Market): Promise<Result<number>> {
  const failure = (outcome: string) => fail({ code: 'QUILT_AWS_QUOTA', message: `servicequotas:GetServiceQuota ${outcome}` });
  try {
    const url = new URL(quotasUrlOf(environment, region));
    const body = JSON.stringify({ ServiceCode: 'ec2', QuotaCode: QUOTA_CODES[market] });
    const headers = await sign('servicequotas', url, body, HEADERS);
    const response = await fetch(url, { method: 'POST', redirect: 'error', signal: AbortSignal.timeout(RESPONSE_MS_MAX), headers, body });
    const text = await response.text();
    if (!response.ok) return failure(text.includes('AccessDenied') ? 'is not allowed' : `returned status ${response.status}`);
    const limit: unknown = JSON.parse(text).Quota?.Value;
    return typeof limit === 'number' ? ok(limit) : failure('returned no value');
  } catch (error) {
    return failure(`failed: ${fetchFailureOf(error as Error)}`);
  }
}

/** Returns the fewest vCPUs that a type of this size has. Returns 0 for bare metal, for M2 and for families with other quotas. */
function standardVcpusOf(machineType: string): number {
  const [family = '', size = ''] = machineType.split('.');
  if (!/^([acdhimrtz]|im|is)\d/.test(family) || family === 'm2' || size.startsWith('metal')) return 0;
  if (size.endsWith('xlarge')) return 4 * (Number.parseInt(size, 10) || 1);
  return size === 'large' || /^t[34]/.test(family) ? 2 : 1;
}

const vcpusPerInstance = ({ machineTypes }: CloudLaunchRequest): number => Math.min(...machineTypes.map(standardVcpusOf));

/** Reads only the first page, which gives a lower bound. Instances on Dedicated Hosts have a quota of their own. */
async function listOtherInstances(call: CallEc2, runId: string): Promise<Ec2Instance[]> {
  const listed = await call('DescribeInstances', { MaxResults: 1000 });
  const instances = listed.ok ? instancesIn(listed.value) : [];
  return instances.filter(
    ({ State, Placement, Tags }) => State?.Name === 'running' && Placement?.Tenancy !== 'host' && tagOf(Tags, TAG_KEYS.run) !== runId,
  );
}

/** An earlier request that may use either market is not counted. */
function vcpusTaken(market: Market, running: readonly Ec2Instance[], earlier: readonly CloudLaunchRequest[]) {
  const instances = running.filter(({ InstanceLifecycle = 'on-demand' }) => InstanceLifecycle === market);
  const requests = earlier.filter(({ markets }) => markets.every((each) => each === market));
  return {
    used: instances.reduce((sum, { InstanceType = '' }) => sum + standardVcpusOf(InstanceType), 0),
    planned: requests.reduce((sum, request) => sum + request.count * vcpusPerInstance(request), 0),
  };
}

export async function checkVcpuQuota(
  { call, readVcpuQuota, printNote }: { readonly call: CallEc2; readonly readVcpuQuota: ReadVcpuQuota; readonly printNote: PrintNote },
  request: CloudLaunchRequest,
  earlier: readonly CloudLaunchRequest[],
): Promise<CloudError[]> {
  const { region, markets, count, runId, mayBePartial } = request;
  const vcpus = vcpusPerInstance(request);
  if (vcpus === 0) return [];
  const limits = new Map<Market, number>();
  for (const market of markets) {
    const limit = await readVcpuQuota(region, market);
    if (!limit.ok) {
      printNote(`aws ${region}: the vCPU quota was not checked, because ${limit.problems[0]?.message}`);
      return [];
    }
    limits.set(market, limit.value);
  }
  const running = await listOtherInstances(call, runId);
  const earlierHere = earlier.filter((other) => other.region === region);
  const quotas = [...limits].map(([market, limit]) => ({ market, limit, ...vcpusTaken(market, running, earlierHere) }));
  const room = quotas.reduce((sum, { limit, used, planned }) => sum + Math.max(0, Math.floor((limit - used - planned) / vcpus)), 0);
  if (room >= count) return [];
  const details = quotas.map(
    ({ market, limit, used, planned }) => `${market}: ${limit} allowed, ${used} in use, ${planned + count * vcpus} needed by the launch`,
  );
  const message = `aws ${region}: the vCPU quota has room for ${room} of ${plural(count, 'instance')} (${details.join('; ')})`;
  const codes = markets.map((market) => QUOTA_CODES[market]).join(' or ');
  const hint = `raise the EC2 quota ${codes} in the Service Quotas console, launch fewer instances, or add a region`;
  const shortfall: CloudError = { code: 'QUILT_AWS_QUOTA', message, hint, cause: 'quota' };
  const mayStillFit = mayBePartial || markets.includes('on-demand');
  return mayStillFit ? warnOf([shortfall], printNote) : refuseUnlessIgnored(request, [shortfall], printNote);
}
