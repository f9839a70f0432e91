// Dry-runs the calls with which a launch creates resources. EC2 then evaluates their parameters, the user's policies and
// those of the organization, but neither capacity nor the vCPU quota.

import type { CloudError, CloudLaunchRequest } from '../../cloud.ts';
import { allocatesAddresses } from '../../existing-addresses.ts';
import type { PrintNote } from '../../validation-notes.ts';
import { type CallEc2, type Ec2Result, mapEc2Calls } from './calls.ts';
import { ec2TagsOf } from './listing.ts';
import { buildRunInstancesInput, type Ec2LaunchOptions, type Ec2Placement, ec2PlacementsOf } from './run-instances.ts';
import { groupInputOf } from './security-group.ts';

type DryRunOptions = Pick<Ec2LaunchOptions, 'call' | 'request' | 'network' | 'rootVolume'>;

/** EC2 reports success as the error DryRunOperation. */
const refusalOf = (result: Ec2Result<unknown>): CloudError | null =>
  result.ok || result.error.providerCode === 'DryRunOperation' ? null : result.error;

export const dryRunGroup = (call: CallEc2, request: CloudLaunchRequest, vpcId: string | null): Promise<Ec2Result<unknown>> =>
  call('CreateSecurityGroup', { ...groupInputOf(request, vpcId, 'a dry run'), DryRun: true });

export const dryRunAddress = (call: CallEc2, request: CloudLaunchRequest): Promise<Ec2Result<unknown>> =>
  call('AllocateAddress', { Domain: 'vpc', DryRun: true, TagSpecifications: [{ ResourceType: 'elastic-ip', Tags: ec2TagsOf(request) }] });

async function dryRunInstance({ call, request, rootVolume }: DryRunOptions, placement: Ec2Placement): Promise<CloudError | null> {
  const input = buildRunInstancesInput(request, placement, null, `dry-run-${request.runId.slice(0, 40)}`, 1);
  const volumes = rootVolume === null ? {} : { BlockDeviceMappings: [rootVolume] };
  const refusal = refusalOf(await call('RunInstances', { ...input, ...volumes, DryRun: true }));
  return refusal && { ...refusal, message: `${refusal.message} (dry run of one ${placement.machineType} with ${input.ImageId})` };
}

/** A denial does not name the condition that failed, so further dry runs look for a change that the policies accept. */
async function withRemedy(options: DryRunOptions, placement: Ec2Placement, refusal: CloudError): Promise<CloudError> {
  const { request } = options;
  if (refusal.cause !== 'permission') return refusal;
  const withoutAddress: DryRunOptions = { ...options, request: { ...request, address: 'none' } };
  if (request.address === 'ephemeral' && (await dryRunInstance(withoutAddress, placement)) === null)
    return { ...refusal, hint: 'a policy forbids public addresses: add ,address=none to --on' };
  if (placement.market === 'spot' && (await dryRunInstance(options, { ...placement, market: 'on-demand' })) === null)
    return { ...refusal, hint: `only on-demand instances are allowed: omit @spot; otherwise, ${refusal.hint}` };
  return refusal;
}

async function denialsOf(dryRun: Promise<Ec2Result<unknown>>, alternative: string): Promise<CloudError[]> {
  const refusal = refusalOf(await dryRun);
  return refusal?.cause === 'permission' ? [{ ...refusal, hint: `${alternative}; otherwise, ${refusal.hint}` }] : [];
}

/** A forbidden fallback only gets a note, because the launch may never need it. */
export async function dryRunLaunch(options: DryRunOptions, printNote: PrintNote): Promise<readonly CloudError[]> {
  const { call, request, network } = options;
  const byKind = Map.groupBy(ec2PlacementsOf(request, network.subnets), ({ market, machineType }) => `${market} ${machineType}`);
  const [preferred, ...fallbacks] = [...byKind.values()].flatMap((placements) => placements.slice(0, 1));
  if (preferred === undefined) return [];
  const refusal = await dryRunInstance(options, preferred);
  // A type that the account's plan excludes counts as a quota, so the launch would go on to the fallbacks.
  if (refusal !== null && refusal.cause !== 'quota') return [await withRemedy(options, preferred, refusal)];
  const fallbackRefusals = await mapEc2Calls(fallbacks, async (fallback) => {
    const fallbackRefusal = await dryRunInstance(options, fallback);
    if (fallbackRefusal?.cause === 'permission')
      printNote(`aws ${request.region}: a policy forbids the fallback to ${fallback.machineType} ${fallback.market}; remove it from --on`);
    return fallbackRefusal;
  });
  if (refusal !== null && !fallbackRefusals.includes(null)) return [refusal];
  const createsGroup = (request.firewalls ?? []).length === 0;
  const denials = await Promise.all([
    createsGroup ? denialsOf(dryRunGroup(call, request, network.vpcId), 'add an existing group to --on, as in ,firewall=sg-...') : [],
    allocatesAddresses(request)
      ? denialsOf(dryRunAddress(call, request), 'name existing addresses in --on, as in ,address=IP, or launch without reserved addresses')
      : [],
  ]);
  return denials.flat();
}
