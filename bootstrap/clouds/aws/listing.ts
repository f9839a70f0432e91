// Lists the EC2 instances that carry quilt-swarm's tags and converts them to `Instance`. A stopped instance counts as
// running, because it keeps its volume and address and can be restarted, so it must be terminated. New instances may be
// missing from the list for a few seconds.

import type { CloudLaunchRequest, Instance, InstanceState } from '../../cloud.ts';
import { TAG_KEYS } from '../../cloud.ts';
import { type Ec2Filter, type Ec2Instance, type Ec2Tag, tagOf } from './api-types.ts';
import type { CallEc2, Ec2CallOptions, Ec2Result } from './calls.ts';

const PAGE_SIZE = 1000;
/** Guards against a server that paginates forever. */
const PAGES_MAX = 1000;
const IDS_PER_CALL_MAX = 100;

/** Returns the tag filters for one run, or for all runs if `runId` is null. */
export function runTagFilters(runId: string | null): readonly Ec2Filter[] {
  return runId === null ? [{ Name: 'tag-key', Values: [TAG_KEYS.run] }] : [{ Name: `tag:${TAG_KEYS.run}`, Values: [runId] }];
}

/** Returns the run's tags and the operator's labels, plus a Name tag for the AWS console. */
export function ec2TagsOf({ runId, orderId, expiresWallMs, labels }: CloudLaunchRequest): readonly Ec2Tag[] {
  return [
    ...Object.entries({ Name: `quilt ${runId} ${orderId}`, ...labels }).map(([Key, Value]) => ({ Key, Value })),
    { Key: TAG_KEYS.run, Value: runId },
    { Key: TAG_KEYS.order, Value: orderId },
    { Key: TAG_KEYS.expires, Value: String(expiresWallMs) },
  ];
}

export async function listInstances(
  call: CallEc2,
  region: string,
  filters: readonly Ec2Filter[],
  options: Ec2CallOptions = {},
): Promise<Ec2Result<readonly Instance[]>> {
  const found: Instance[] = [];
  let token: string | undefined;
  for (let page = 0; page < PAGES_MAX; page++) {
    const input = { Filters: filters, MaxResults: PAGE_SIZE, ...(token === undefined ? {} : { NextToken: token }) };
    const result = await call('DescribeInstances', input, options);
    if (!result.ok) return result;
    const instances = (result.value.Reservations ?? []).flatMap(({ Instances }) => Instances ?? []);
    found.push(...instances.flatMap((instance) => instanceOf(instance, region)));
    token = result.value.NextToken;
    if (token === undefined || token === '') return { ok: true, value: found };
  }
  throw new Error(`EC2 returned more than ${PAGES_MAX} pages of instances`);
}

/** Returns the run ID of each instance that EC2 shows. The ID is empty if the instance has no run tag. */
export async function runIdsOfInstances(call: CallEc2, ids: readonly string[]): Promise<Ec2Result<ReadonlyMap<string, string>>> {
  const runs = new Map<string, string>();
  for (let from = 0; from < ids.length; from += IDS_PER_CALL_MAX) {
    const Filters = [{ Name: 'instance-id', Values: ids.slice(from, from + IDS_PER_CALL_MAX) }];
    const result = await call('DescribeInstances', { Filters, MaxResults: PAGE_SIZE });
    if (!result.ok) return result;
    for (const { InstanceId = '', Tags } of (result.value.Reservations ?? []).flatMap(({ Instances }) => Instances ?? []))
      runs.set(InstanceId, tagOf(Tags, TAG_KEYS.run) ?? '');
  }
  return { ok: true, value: runs };
}

/** Describes new instances. Retries until EC2 shows all of them, which can take a few seconds. */
export async function describeNewInstances(call: CallEc2, ids: readonly string[], signal: AbortSignal): Promise<readonly Ec2Instance[]> {
  const found: Ec2Instance[] = [];
  for (let from = 0; from < ids.length; from += IDS_PER_CALL_MAX) {
    const retryCodes = ['InvalidInstanceID.NotFound'];
    const result = await call('DescribeInstances', { InstanceIds: ids.slice(from, from + IDS_PER_CALL_MAX) }, { signal, retryCodes });
    if (result.ok) found.push(...(result.value.Reservations ?? []).flatMap(({ Instances }) => Instances ?? []));
  }
  return found;
}

/** Returns an empty array if the instance has no ID or no run tag. */
export function instanceOf(instance: Ec2Instance, region: string): Instance[] {
  const { InstanceId: id, Tags, InstanceType = '', InstanceLifecycle, State, Placement } = instance;
  const runId = tagOf(Tags, TAG_KEYS.run);
  if (id === undefined || runId === undefined) return [];
  const expires = Number(tagOf(Tags, TAG_KEYS.expires) ?? Number.NaN);
  return [
    {
      id,
      runId,
      orderId: tagOf(Tags, TAG_KEYS.order) ?? '',
      expiresWallMs: Number.isFinite(expires) ? expires : null,
      region,
      zone: Placement?.AvailabilityZone ?? null,
      machineType: InstanceType,
      market: InstanceLifecycle === 'spot' ? 'spot' : 'on-demand',
      state: stateOf(State?.Name),
      publicAddress: textOrNull(instance.PublicIpAddress),
      privateAddress: textOrNull(instance.PrivateIpAddress),
    },
  ];
}

const textOrNull = (text: string | undefined): string | null => (text === undefined || text === '' ? null : text);

export function stateOf(name: string | undefined): InstanceState {
  if (name === 'pending') return 'pending';
  if (name === 'shutting-down') return 'stopping';
  return name === 'terminated' ? 'gone' : 'running';
}
