// Creates and deletes a run's firewall rules and static IP addresses in a region. Their names are derived from the
// launch request, so creation is idempotent. The run's tags are stored in their descriptions (rules have no labels, and
// addresses get labels only later), so teardown deletes only the run's own resources.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import type { CloudResult } from '../../cloud.ts';
import {
  type CloudError,
  type CloudLaunchRequest,
  describedResource,
  FIREWALL_SUFFIXES,
  firewallSuffixOf,
  formatTagDescription,
  type NetworkResource,
  openPortsOf,
  parseTagDescription,
} from '../../cloud.ts';
import type { Operation, OperationResult, OperationWaitOptions } from './compute-api.ts';
import { listItems } from './compute-api.ts';
import { findGceNetwork, type GceContext } from './context.ts';
import { firewallRuleName, gceInstanceName, requestIdOf } from './instance.ts';

const SHARED_VPC_HINT = 'ask the owner of the Shared VPC for a firewall rule, and add ,firewall=RULE to --on';

/** Users of a Shared VPC often have no access to its firewall rules. */
const isDeniedByHostProject = ({ projectPath, networkProjectPath }: GceContext, { cause }: CloudError): boolean =>
  cause === 'permission' && networkProjectPath !== projectPath;

/** Creates no rule for port 0, where nodes only make outbound connections, or if the request relies on existing rules. */
export async function openMeshPort(context: GceContext, request: CloudLaunchRequest): Promise<CloudError | null> {
  const { api, networkProjectPath } = context;
  const { runId, region, meshPort } = request;
  if (meshPort === 0 || request.firewalls !== undefined) return null;
  const found = context.network === null ? await findGceNetwork(context, region) : null;
  if (found?.ok === false) return found.error;
  const network = found?.value ?? context.network;
  const name = firewallRuleName(runId, region, firewallSuffixOf(request));
  const action = `create firewall rule ${name}`;
  const body = {
    name,
    description: formatTagDescription(request),
    network,
    direction: 'INGRESS',
    sourceRanges: request.allowFrom ?? ['0.0.0.0/0'],
    targetTags: [name],
    allowed: [{ IPProtocol: 'tcp', ports: openPortsOf(request).map(String) }],
  };
  // No request ID is sent, because GCE would return the operation of a rule that has since been deleted. The name makes
  // the call idempotent.
  const created = await api.call<Operation>({ method: 'POST', path: `${networkProjectPath}/global/firewalls`, body, action });
  if (!created.ok && isDeniedByHostProject(context, created.error)) return { ...created.error, hint: SHARED_VPC_HINT };
  context.createdRules.add(name);
  const result = created.ok ? await api.waitForOperation(created.value, { scopePath: `${networkProjectPath}/global`, action }) : created;
  if (result.ok) return null;
  const existing = await api.call<TaggedResource>({ path: `${networkProjectPath}/global/firewalls/${name}`, action });
  return existing.ok && belongsToRun(runId, existing.value) ? null : result.error;
}

/** Returns the reserved IP address. */
export async function reserveAddress(
  { api, projectPath }: GceContext,
  request: CloudLaunchRequest,
  index: number,
): Promise<CloudResult<string>> {
  const { runId, region } = request;
  const name = gceInstanceName(request, index);
  const action = `reserve address ${name} in ${region}`;
  const path = `${projectPath}/regions/${region}/addresses`;
  const query = { requestId: requestIdOf('address', runId, request.orderId, String(index), region) };
  const body = { name, description: formatTagDescription(request), addressType: 'EXTERNAL' };
  const created = await api.call<Operation>({ method: 'POST', path, query, body, action });
  const result = created.ok
    ? await api.waitForOperation(created.value, { scopePath: `${projectPath}/regions/${region}`, action })
    : created;
  const existing = await api.call<TaggedResource>({ path: `${path}/${name}`, action });
  if (!existing.ok) return result.ok ? existing : result;
  const { address } = existing.value;
  if (belongsToRun(runId, existing.value) && address !== undefined) return { ok: true, value: address };
  return result.ok ? { ok: false, error: nameTakenError(name) } : result;
}

export async function releaseAddress({ api, projectPath }: GceContext, region: string, name: string): Promise<CloudError | null> {
  const action = `release address ${name} in ${region}`;
  return deleteGceResource(api, `addresses/${name}`, { scopePath: `${projectPath}/regions/${region}`, action });
}

/** Deletes the run's addresses and firewall rules in this region. */
export async function releaseGceNetworkResources(context: GceContext, region: string, runId: string): Promise<readonly CloudError[]> {
  const addresses = await listNamedResources(context, `regions/${region}/addresses`);
  if (!addresses.ok) return [addresses.error];
  const runAddresses = addresses.value.filter((address) => belongsToRun(runId, address));
  const addressErrors = await Promise.all(runAddresses.map(({ name }) => releaseAddress(context, region, name ?? '')));
  const ruleErrors = await Promise.all(ruleNamesOf(runId, region).map((name) => deleteRule(context, runId, name)));
  return [...addressErrors, ...ruleErrors].filter((error) => error !== null);
}

const ruleNamesOf = (runId: string, region: string): string[] => FIREWALL_SUFFIXES.map((suffix) => firewallRuleName(runId, region, suffix));

/** A rule with that name but without the run's tags is not touched. */
async function deleteRule(context: GceContext, runId: string, name: string): Promise<CloudError | null> {
  const { api, networkProjectPath, createdRules } = context;
  const action = `delete firewall rule ${name}`;
  const rule = await api.call<TaggedResource>({ path: `${networkProjectPath}/global/firewalls/${name}`, action });
  if (!rule.ok && isDeniedByHostProject(context, rule.error) && !createdRules.has(name)) return null;
  if (!rule.ok) return rule.error.cause === 'not-found' ? null : rule.error;
  return belongsToRun(runId, rule.value)
    ? deleteGceResource(api, `firewalls/${name}`, { scopePath: `${networkProjectPath}/global`, action })
    : null;
}

/** Lists the resources of all runs. Firewall rules are global, so their region is taken from their name. */
export async function listGceNetworkResources(context: GceContext, region: string): Promise<Result<readonly NetworkResource[]>> {
  const addresses = await listNamedResources(context, `regions/${region}/addresses`);
  const rules = await listNamedResources(context, 'global/firewalls');
  if (!addresses.ok) return fail(addresses.error);
  if (!rules.ok && !isDeniedByHostProject(context, rules.error)) return fail(rules.error);
  if (!rules.ok) context.onProgress?.(`gce: the firewall rules of ${context.networkProjectPath} cannot be read, so they were not searched`);
  return ok([
    ...addresses.value.flatMap(({ name, description }) => describedResource('address', name, description)),
    ...(rules.ok ? rules.value : [])
      .flatMap(({ name, description }) => describedResource('group', name, description))
      .filter(({ id, runId }) => ruleNamesOf(runId, region).includes(id)),
  ]);
}

async function listNamedResources(
  { api, projectPath, networkProjectPath }: GceContext,
  relativePath: string,
): Promise<CloudResult<readonly TaggedResource[]>> {
  const query = { filter: 'name eq "quilt-.*"' };
  const ownerPath = relativePath.startsWith('global/') ? networkProjectPath : projectPath;
  return listItems(api, { path: `${ownerPath}/${relativePath}`, query, action: `list ${relativePath}` });
}

const belongsToRun = (runId: string, { description }: TaggedResource): boolean => parseTagDescription(description)?.runId === runId;

interface TaggedResource {
  readonly name?: string;
  readonly description?: string;
  readonly address?: string;
}

/** Returns null once the resource is gone, also if it did not exist. */
export async function deleteGceResource(
  api: GceContext['api'],
  relativePath: string,
  options: OperationWaitOptions,
): Promise<CloudError | null> {
  const { scopePath, action, untilWallMs } = options;
  const requested = await api.call<Operation>({ method: 'DELETE', path: `${scopePath}/${relativePath}`, action, untilWallMs });
  const result: OperationResult = requested.ok ? await api.waitForOperation(requested.value, options) : requested;
  return result.ok || (result.error.cause === 'not-found' && result.isUnknown !== true) ? null : result.error;
}

const nameTakenError = (name: string): CloudError => ({
  code: 'QUILT_GCE_TAKEN',
  message: `gce: ${name} already exists and does not belong to this run`,
  cause: 'invalid',
  hint: 'inspect it in the console, or use another run ID to get a different name',
});
