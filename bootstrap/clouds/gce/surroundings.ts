// Creates and deletes a run's firewall rules and static IP addresses in a region. Their names are derived from the
// launch request, so creation is idempotent. The run's tags are stored in their descriptions (rules have no labels, and
// addresses get labels only later), so teardown deletes only the run's own resources.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import {
  FIREWALL_SUFFIXES,
  firewallSuffixOf,
  type LaunchOrder,
  marksIn,
  marksText,
  openPortsOf,
  type Refusal,
  type Surrounding,
} from '../../cloud.ts';
import type { Answer, Finished, FinishInit, Operation } from './compute-api.ts';
import { machineName, requestIdOf, ruleName } from './machine.ts';
import { findNetwork, type Place } from './place.ts';

/** Creates no rule for port 0, where nodes only make outbound connections. */
export async function openMeshPort(place: Place, order: LaunchOrder): Promise<Refusal | null> {
  const { api, networkProjectPath } = place;
  const { runId, region, meshPort } = order;
  if (meshPort === 0) return null;
  const found = place.network === null ? await findNetwork(place, region) : null;
  if (found?.ok === false) return found.refusal;
  const network = found?.value ?? place.network;
  const name = ruleName(runId, region, firewallSuffixOf(order));
  const doing = `create firewall rule ${name}`;
  const body = {
    name,
    description: marksText(order),
    network,
    direction: 'INGRESS',
    sourceRanges: ['0.0.0.0/0'],
    targetTags: [name],
    allowed: [{ IPProtocol: 'tcp', ports: openPortsOf(order).map(String) }],
  };
  // No request ID is sent, because GCE would return the operation of a rule that has since been deleted. The name makes
  // the call idempotent.
  const made = await api.call<Operation>({ method: 'POST', path: `${networkProjectPath}/global/firewalls`, body, doing });
  const done = made.ok ? await api.finish(made.value, { scopePath: `${networkProjectPath}/global`, doing }) : made;
  if (done.ok) return null;
  const there = await api.call<Marked>({ path: `${networkProjectPath}/global/firewalls/${name}`, doing });
  return there.ok && isOf(runId, there.value) ? null : done.refusal;
}

/** Returns the reserved IP address. */
export async function reserveAddress({ api, projectPath }: Place, order: LaunchOrder, index: number): Promise<Answer<string>> {
  const { runId, region } = order;
  const name = machineName(order, index);
  const doing = `reserve address ${name} in ${region}`;
  const path = `${projectPath}/regions/${region}/addresses`;
  const query = { requestId: requestIdOf('address', runId, order.orderId, String(index), region) };
  const body = { name, description: marksText(order), addressType: 'EXTERNAL' };
  const made = await api.call<Operation>({ method: 'POST', path, query, body, doing });
  const done = made.ok ? await api.finish(made.value, { scopePath: `${projectPath}/regions/${region}`, doing }) : made;
  const there = await api.call<Marked>({ path: `${path}/${name}`, doing });
  if (!there.ok) return done.ok ? there : done;
  const { address } = there.value;
  if (isOf(runId, there.value) && address !== undefined) return { ok: true, value: address };
  return done.ok ? { ok: false, refusal: foreign(name) } : done;
}

export async function releaseAddress({ api, projectPath }: Place, region: string, name: string): Promise<Refusal | null> {
  const doing = `release address ${name} in ${region}`;
  return deleted(api, `addresses/${name}`, { scopePath: `${projectPath}/regions/${region}`, doing });
}

/** Deletes the run's addresses and firewall rules in this region. */
export async function giveBack(place: Place, region: string, runId: string): Promise<readonly Refusal[]> {
  const addresses = await markedIn(place, `regions/${region}/addresses`);
  if (!addresses.ok) return [addresses.refusal];
  const ours = addresses.value.filter((address) => isOf(runId, address));
  const released = await Promise.all(ours.map(({ name }) => releaseAddress(place, region, name ?? '')));
  const closed = await Promise.all(ruleNamesOf(runId, region).map((name) => deleteRule(place, runId, name)));
  return [...released, ...closed].filter((refusal) => refusal !== null);
}

const ruleNamesOf = (runId: string, region: string): string[] => FIREWALL_SUFFIXES.map((suffix) => ruleName(runId, region, suffix));

/** A rule with that name but without the run's tags is not touched. */
async function deleteRule({ api, networkProjectPath }: Place, runId: string, name: string): Promise<Refusal | null> {
  const doing = `delete firewall rule ${name}`;
  const rule = await api.call<Marked>({ path: `${networkProjectPath}/global/firewalls/${name}`, doing });
  if (!rule.ok) return rule.refusal.cause === 'not-found' ? null : rule.refusal;
  return isOf(runId, rule.value) ? deleted(api, `firewalls/${name}`, { scopePath: `${networkProjectPath}/global`, doing }) : null;
}

/** Lists the resources of all runs. Firewall rules are global, so their region is taken from their name. */
export async function listSurroundings(place: Place, region: string): Promise<Result<readonly Surrounding[]>> {
  const addresses = await markedIn(place, `regions/${region}/addresses`);
  const rules = await markedIn(place, 'global/firewalls');
  if (!addresses.ok) return fail(addresses.refusal);
  if (!rules.ok) return fail(rules.refusal);
  const surrounding = (kind: Surrounding['kind'], { name: id = '', description }: Marked): Surrounding[] => {
    const marks = marksIn(description);
    return marks === null ? [] : [{ kind, id, ...marks }];
  };
  return ok([
    ...addresses.value.flatMap((address) => surrounding('address', address)),
    ...rules.value.flatMap((rule) => surrounding('group', rule)).filter(({ id, runId }) => ruleNamesOf(runId, region).includes(id)),
  ]);
}

async function markedIn({ api, projectPath, networkProjectPath }: Place, what: string): Promise<Answer<readonly Marked[]>> {
  const query = { filter: 'name eq "quilt-.*"' };
  const owner = what.startsWith('global/') ? networkProjectPath : projectPath;
  const pages = await api.pages<MarkedPage>({ path: `${owner}/${what}`, query, doing: `list ${what}` });
  return pages.ok ? { ok: true, value: pages.value.flatMap(({ items }) => items ?? []) } : pages;
}

const isOf = (runId: string, { description }: Marked): boolean => marksIn(description)?.runId === runId;

interface Marked {
  readonly name?: string;
  readonly description?: string;
  readonly address?: string;
}
interface MarkedPage {
  readonly nextPageToken?: string;
  readonly items?: readonly Marked[];
}

/** Returns null once the resource is gone, also if it did not exist. */
export async function deleted(api: Place['api'], what: string, init: FinishInit): Promise<Refusal | null> {
  const { scopePath, doing, untilWallMs } = init;
  const asked = await api.call<Operation>({ method: 'DELETE', path: `${scopePath}/${what}`, doing, untilWallMs });
  const done: Finished = asked.ok ? await api.finish(asked.value, init) : asked;
  return done.ok || (done.refusal.cause === 'not-found' && done.isUnknown !== true) ? null : done.refusal;
}

const foreign = (name: string): Refusal => ({
  code: 'QUILT_GCE_TAKEN',
  message: `gce: ${name} already exists and does not belong to this run`,
  cause: 'invalid',
  hint: 'inspect it in the console, or use another run ID to get a different name',
});
