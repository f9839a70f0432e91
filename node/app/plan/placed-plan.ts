// Places a plan on nodes with the same assign() that a swarm uses: the shards of each node, whether the cores suffice,
// and the cost on cloud instances. `quilt-swarm plan` and the console both show this result. No provider is contacted.

import type { LaunchRequest } from '../../../bootstrap/launch-request.ts';
import { ok, type Result } from '../../base/errors.ts';
import { type Assignment, assign } from '../../core/assign.ts';
import type { RosterMember } from '../../core/messages.ts';
import type { Plan, Shard } from '../../plan/plan-types.ts';
import { runnerTypeOf, type ValidScenario } from '../../plan/scenario-types.ts';
import { shardForNodes } from '../../plan/shard-for-nodes.ts';
import { machineCores } from '../../runtime/telemetry/machine-limits.ts';
import { tooSmallProblem } from '../launch/capacity.ts';
import { type CostFlags, costOfLaunch, type LaunchCost } from '../launch/cost.ts';
import type { LaunchedPlan } from '../launch/demand.ts';
import { type InstanceFlags, selectInstances } from '../launch/instance-mix.ts';
import { type LaunchLayout, type LayoutFlags, planLayout } from '../launch/layout.ts';
import { plannedMembersOf } from '../launch/utilization.ts';
import { type MinNodes, resolveMinNodes } from '../options/swarm-options.ts';
import type { NodeAllocation, TerminalPlanView } from './plan-view.ts';

export interface PlacedPlan extends Pick<TerminalPlanView, 'plan' | 'nodes' | 'unplaceable'> {
  readonly owners: Assignment['owners'];
  /** Empty unless cloud instances are used. */
  readonly machines: readonly LaunchRequest[];
  readonly layout: LaunchLayout | null;
  readonly cost: LaunchCost | null;
}

const typesOf = ({ groups }: ValidScenario): string[] => [...new Set(['http', ...groups.map(runnerTypeOf)])];

export interface EqualNodes {
  readonly nodes: number;
  /** Cores per node. If undefined, the nodes share this machine's cores. */
  readonly cores?: number | undefined;
  readonly labels?: Readonly<Record<string, string>>;
}

/** Places the plan on identical nodes that can run every type of the scenario. */
export function placeOnNodes(planned: LaunchedPlan, { nodes, cores: coresPerNode, labels = {} }: EqualNodes): PlacedPlan {
  const { scenario, plan } = shardForNodes(planned, nodes);
  const cores = coresPerNode ?? machineCores() / nodes;
  const capabilities = { types: typesOf(scenario), cores, memoryMb: 0, capacityMillicores: Math.floor(cores * 1000), labels };
  const members = Array.from({ length: nodes }, (_, index) => ({
    node: `node-${index + 1}`,
    voter: true,
    role: 'load' as const,
    capabilities,
  }));
  return { ...placeOnMembers(plan, members), machines: [], layout: null, cost: null };
}

/** Like `placeOnNodes`, for a swarm that may start with fewer nodes. Fails with QUILT_MIN_NODES. */
export function placeWithMinNodes(planned: LaunchedPlan, equalNodes: EqualNodes, requestedMin: MinNodes | undefined): Result<PlacedPlan> {
  const minNodes = resolveMinNodes(requestedMin, equalNodes.nodes);
  return minNodes.ok ? ok(placeOnNodes(planned, equalNodes)) : minNodes;
}

/**
 * Places the plan on the instances of a launch. Fails with QUILT_MIX_*
 * or the problems of `planLayout`.
 */
export async function placeOnInstances(planned: LaunchedPlan, flags: InstanceFlags & LayoutFlags & CostFlags): Promise<Result<PlacedPlan>> {
  const requests = await selectInstances(planned, flags);
  if (!requests.ok) return requests;
  const members = plannedMembersOf(requests.value, typesOf(planned.scenario), flags.cores ?? machineCores());
  const layout = planLayout(planned, requests.value, flags);
  if (!layout.ok) return layout;
  const cost = costOfLaunch(planned, layout.value.requests, flags);
  const placement = placeOnMembers(shardForNodes(planned, members.length).plan, members);
  const tooSmall = placement.unplaceable.length === 0 ? tooSmallProblem(planned, requests.value, flags) : null;
  return ok({
    ...placement,
    ...(tooSmall && { unplaceable: [{ reason: `${tooSmall.message}; ${tooSmall.hint}`, shards: placement.plan.shards.length }] }),
    machines: requests.value,
    layout: layout.value,
    cost,
  });
}

function placeOnMembers(plan: Plan, members: readonly RosterMember[]): Omit<PlacedPlan, 'machines' | 'layout' | 'cost'> {
  const { owners, unplaceable } = assign(plan, members);
  const reasons = [...Map.groupBy(unplaceable, ({ reason }) => reason)].map(([reason, { length }]) => ({ reason, shards: length }));
  const shardsOf = Map.groupBy(plan.shards, (shard) => owners[shard.id]);
  return { plan, owners, unplaceable: reasons, nodes: members.map((member) => allocationOf(member, shardsOf.get(member.node) ?? [])) };
}

function allocationOf({ node, capabilities }: RosterMember, shards: readonly Shard[]): NodeAllocation {
  return {
    node,
    shards: shards.length,
    endpointsMax: shards.reduce((sum, shard) => sum + (shard.kind === 'endpoints' ? shard.activeMax : 0), 0),
    millicores: shards.reduce((sum, shard) => sum + shard.costMillicores, 0),
    capacityMillicores: capabilities.capacityMillicores,
  };
}
