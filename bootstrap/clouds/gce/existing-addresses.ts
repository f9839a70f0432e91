// Finds the static external IP addresses that a request names ("Configure static external IP addresses", cloud.google.com).
// An instance is created with its address, and GCE refuses one that is in use.

import type { CloudResult } from '../../cloud.ts';
import { type CloudError, type CloudLaunchRequest, parseTagDescription } from '../../cloud.ts';
import { checkExistingAddresses } from '../../existing-addresses.ts';
import { listItems } from './compute-api.ts';
import type { GceContext } from './context.ts';
import type { StaticAddress } from './instance.ts';

interface GoogleAddress {
  readonly address?: string;
  readonly addressType?: string;
  readonly description?: string;
  readonly networkTier?: string;
  readonly status?: string;
  readonly users?: readonly string[];
}

async function listExternalAddresses({ api, projectPath }: GceContext, region: string): Promise<CloudResult<GoogleAddress[]>> {
  const call = { path: `${projectPath}/regions/${region}/addresses`, action: `list the addresses of ${region}` };
  const all = await listItems<GoogleAddress>(api, call);
  return all.ok ? { ok: true, value: all.value.filter(({ addressType }) => addressType !== 'INTERNAL') } : all;
}

export async function checkStaticAddresses(context: GceContext, { existingAddresses, region }: CloudLaunchRequest): Promise<CloudError[]> {
  if (existingAddresses === undefined) return [];
  const all = await listExternalAddresses(context, region);
  if (!all.ok) return [all.error];
  const listed = all.value.map(({ address = '', description, status, users = [] }) => ({
    address,
    runId: parseTagDescription(description)?.runId,
    usedBy: status === 'IN_USE' ? (users[0]?.split('/').at(-1) ?? 'another resource') : null,
  }));
  const listCommand = `gcloud compute addresses list --project ${context.project} --regions ${region}`;
  return checkExistingAddresses(existingAddresses, listed, { place: `gce ${region}`, noun: 'static external IP address', listCommand });
}

/** Returns the addresses in the order of the instances, or none if the request names none. */
export async function findStaticAddresses(context: GceContext, request: CloudLaunchRequest): Promise<CloudResult<StaticAddress[]>> {
  const { existingAddresses, region } = request;
  if (existingAddresses === undefined) return { ok: true, value: [] };
  const all = await listExternalAddresses(context, region);
  if (!all.ok) return all;
  const tiers = new Map(all.value.map(({ address, networkTier }) => [address, networkTier]));
  return { ok: true, value: existingAddresses.map((natIP) => ({ natIP, networkTier: tiers.get(natIP) })) };
}
