// Checks the routes of a request's network, and reads the existing firewall rules that it names ("Routes" and "VPC firewall
// rules", cloud.google.com). With a Shared VPC both are in the host project, which the operator may be unable to read.

import type { CloudResult } from '../../cloud.ts';
import { type CloudError, type CloudLaunchRequest, NO_FIREWALL, parseTagDescription } from '../../cloud.ts';
import {
  ALL_ADDRESSES,
  ALL_PORTS,
  checkExistingFirewalls,
  checkRoutes,
  type ExistingFirewall,
  type NetworkRoute,
  needsRoute,
  networkError,
  refuseOrWarnOfRoutes,
} from '../../network-checks.ts';
import type { PrintNote } from '../../validation-notes.ts';
import { listItems } from './compute-api.ts';
import { findGceNetwork, type GceContext } from './context.ts';
import { lastPathSegment } from './instance.ts';

interface NetworkMember {
  readonly network?: string;
}
interface FirewallRule extends NetworkMember {
  readonly name?: string;
  readonly description?: string;
  readonly direction?: string;
  readonly disabled?: boolean;
  readonly targetTags?: readonly string[];
  readonly allowed?: readonly { readonly IPProtocol?: string; readonly ports?: readonly string[] }[];
}
interface Route extends NetworkMember {
  readonly destRange?: string;
  readonly nextHopGateway?: string;
  readonly nextHopPeering?: string;
  readonly nextHopHub?: string;
}
interface Router extends NetworkMember {
  readonly region?: string;
  readonly nats?: readonly unknown[];
  readonly bgpPeers?: readonly unknown[];
}

const RULE_HINT = `name a rule of the instances' network that you may read, or use firewall=${NO_FIREWALL} with its target tag in network-tag=TAG`;

export async function fetchExistingRules(
  { api, networkProjectPath }: GceContext,
  { firewalls = [] }: CloudLaunchRequest,
): Promise<CloudResult<readonly FirewallRule[]>> {
  const rules: FirewallRule[] = [];
  for (const name of firewalls.filter((each) => each !== NO_FIREWALL)) {
    const rule = await api.call<FirewallRule>({
      path: `${networkProjectPath}/global/firewalls/${name}`,
      action: `get firewall rule ${name}`,
    });
    if (!rule.ok)
      return ['permission', 'not-found'].includes(rule.error.cause) ? { ok: false, error: { ...rule.error, hint: RULE_HINT } } : rule;
    rules.push(rule.value);
  }
  return { ok: true, value: rules };
}

export async function validateGceNetwork(
  context: GceContext,
  request: CloudLaunchRequest,
  printNote: PrintNote,
): Promise<readonly CloudError[]> {
  const rules = await fetchExistingRules(context, request);
  if (!rules.ok) return [rules.error];
  if (rules.value.length === 0 && !needsRoute(request)) return [];
  const found = context.network === null ? await findGceNetwork(context, request.region) : null;
  if (found?.ok === false) return [found.error];
  const network = lastPathSegment(context.network ?? found?.value);
  const foreignRule = rules.value.find((rule) => lastPathSegment(rule.network) !== network);
  if (foreignRule !== undefined) return [networkError(`gce: firewall rule ${foreignRule.name} is not in network ${network}`, RULE_HINT)];
  const ruleErrors = rules.value.length === 0 ? [] : checkExistingFirewalls(request, 'gce', rules.value.map(toExistingFirewall), printNote);
  if (ruleErrors.length > 0 || !needsRoute(request)) return ruleErrors;
  const routes = await fetchRoutes(context, network, request.region);
  if (routes.ok)
    return refuseOrWarnOfRoutes(request, checkRoutes(request, `gce ${request.region}: network ${network}`, routes.value), printNote);
  if (routes.error.cause !== 'permission') return [routes.error];
  printNote(`gce ${request.region}: the routes were not checked, because compute.routes.list or compute.routers.list is not allowed`);
  return [];
}

function toExistingFirewall({ name = '', description, direction, disabled, allowed = [] }: FirewallRule): ExistingFirewall {
  const inbound =
    disabled || direction === 'EGRESS' ? [] : allowed.filter(({ IPProtocol = '' }) => ['tcp', '6', 'all'].includes(IPProtocol));
  const parseRange = (text: string): readonly [number, number] => [Number.parseInt(text, 10), Number(text.split('-').at(-1))];
  const portRanges = inbound.flatMap(({ ports }) => ports?.map(parseRange) ?? [ALL_PORTS]);
  return { name, runId: parseTagDescription(description)?.runId, portRanges };
}

async function fetchRoutes({ api, networkProjectPath }: GceContext, network: string, region: string): Promise<CloudResult<NetworkRoute[]>> {
  const [allRoutes, routerPages] = await Promise.all([
    listItems<Route>(api, { path: `${networkProjectPath}/global/routes`, action: 'list routes' }),
    api.pages<{ readonly nextPageToken?: string; readonly items?: Record<string, { readonly routers?: readonly Router[] }> }>({
      path: `${networkProjectPath}/aggregated/routers`,
      query: { returnPartialSuccess: 'true' },
      action: 'list routers',
    }),
  ]);
  if (!allRoutes.ok) return allRoutes;
  if (!routerPages.ok) return routerPages;
  const isInNetwork = (member: NetworkMember): boolean => lastPathSegment(member.network) === network;
  const routes = allRoutes.value.filter(isInNetwork);
  const routers = routerPages.value
    .flatMap(({ items = {} }) => Object.values(items).flatMap((scope) => scope.routers ?? []))
    .filter(isInNetwork);
  // Cloud NAT lets instances without a public address use the internet gateway.
  const hasNat = routers.some((router) => router.nats !== undefined && lastPathSegment(router.region) === region);
  const gateway = hasNat ? 'appliance' : 'internet-gateway';
  const listed = routes.flatMap(({ destRange, nextHopGateway }): NetworkRoute[] =>
    destRange?.includes('.') ? [{ destination: destRange, via: nextHopGateway === undefined ? 'private' : gateway }] : [],
  );
  // Routes that are learned over BGP or from another network are not listed, and may lead anywhere.
  const hasLearnedRoutes = routers.some(({ bgpPeers }) => bgpPeers) || routes.some((route) => route.nextHopPeering ?? route.nextHopHub);
  return { ok: true, value: hasLearnedRoutes ? [...listed, { destination: ALL_ADDRESSES, via: 'private' }] : listed };
}
