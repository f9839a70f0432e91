// Decides whether a load clearly cannot fit on the instances of a launch, or on a part of them: before the launch, and
// during it when a provider delivers fewer instances or some fail to boot. Only instances that cost money are refused,
// and only if the most favorable estimate says so too. Otherwise the launch gets a warning (utilization.ts).

import type { LaunchRequest } from '../../../bootstrap/launch-request.ts';
import type { PriceTable } from '../../../bootstrap/prices/table.ts';
import { vcpusOf } from '../../../bootstrap/prices.ts';
import { canonicalJson } from '../../base/canonical-json.ts';
import type { Problem } from '../../base/errors.ts';
import { hasLabels } from '../../plan/fault-types.ts';
import type { Plan } from '../../plan/plan-types.ts';
import { plural } from '../../stats/units.ts';
import type { LaunchedPlan } from './demand.ts';
import { currentPrices } from './price-tables.ts';

/** The CPU that the shards with the same constraints need. */
interface Demand {
  readonly constraints: Readonly<Record<string, string>>;
  readonly millicores: number;
}

interface Supply {
  readonly labels: Readonly<Record<string, string>>;
  readonly millicores: number;
}

interface Estimate {
  readonly plan: Plan;
  readonly supplies: readonly Supply[];
}

export interface CapacityFlags {
  readonly allowOverload?: boolean;
  readonly ignoreChecks?: boolean;
}

/** The estimate can be wrong by this factor, because CPUs and targets differ. */
const ESTIMATE_TOLERANCE = 2;
const OVERRIDE_HINT = 'pass --allow-overload to launch anyway';

const allowsOverload = ({ allowOverload, ignoreChecks }: CapacityFlags): boolean => allowOverload === true || ignoreChecks === true;

/**
 * The user's own machines and instances of unknown size count as large enough, so that nothing is refused on a guess.
 * `knownSizes` returns the part of a price table whose sizes count.
 */
function suppliesOf(load: readonly LaunchRequest[], knownSizes: (prices: PriceTable) => PriceTable | undefined): Supply[] {
  return load.flatMap(({ cloud, region, count, machineTypes }) => {
    const prices = currentPrices().get(cloud);
    const cores = prices === undefined || prices.isOwn ? null : vcpusOf(knownSizes(prices), machineTypes);
    const millicores = (cores ?? Number.POSITIVE_INFINITY) * 1000 * ESTIMATE_TOLERANCE;
    return Array<Supply>(count).fill({ labels: { vendor: cloud, region }, millicores });
  });
}

/**
 * Returns the estimate on which a launch may be refused. A shard costs no more than its endpoint type declares, which leaves out
 * such costs as TLS handshakes. Only the types that --mix offers have a size, because others, such as Arm types, have other CPUs.
 */
function favorableEstimate({ plan, scenario }: LaunchedPlan, load: readonly LaunchRequest[], flags: CapacityFlags): Estimate {
  const shards = plan.shards.map((shard) => {
    const group = scenario.groups[shard.groupIndex];
    if (group === undefined) return shard;
    const endpointMillicores = Math.min(group.costMillicores, group.connections?.millicoresOfMany ?? group.costMillicores);
    return { ...shard, costMillicores: Math.min(shard.costMillicores, endpointMillicores * shard.activeMax) };
  });
  const offeredTypes = (prices: PriceTable): PriceTable => ({ ...prices, machines: prices.machines.filter((each) => !each.isNamedOnly) });
  return { plan: { ...plan, shards }, supplies: suppliesOf(load, allowsOverload(flags) ? () => undefined : offeredTypes) };
}

/** Returns one demand per set of constraints and one for the whole plan, narrowest first. Each includes the narrower ones within it. */
function demandsOf({ shards }: Plan): Demand[] {
  const sets = new Map([{}, ...shards.map(({ constraints }) => constraints)].map((each) => [canonicalJson(each), each]));
  return [...sets.values()]
    .sort((one, other) => Object.keys(other).length - Object.keys(one).length)
    .map((constraints) => {
      const within = shards.filter((shard) => hasLabels(shard.constraints, constraints));
      return { constraints, millicores: within.reduce((sum, { costMillicores }) => sum + costMillicores, 0) };
    });
}

/** Returns the fewest instances that meet all demands if the largest ones join, or the first demand that even all of them cannot meet. */
function instancesNeeded({ plan, supplies: available }: Estimate): number | Demand {
  const supplies = available.map((supply) => ({ ...supply, isTaken: false }));
  supplies.sort((one, other) => other.millicores - one.millicores || 0);
  for (const demand of demandsOf(plan)) {
    const eligible = supplies.filter(({ labels }) => hasLabels(labels, demand.constraints));
    let millicores = eligible.reduce((sum, each) => sum + (each.isTaken ? each.millicores : 0), 0);
    const isMet = (): boolean => millicores > 0 && millicores >= demand.millicores;
    for (const supply of eligible.filter(({ isTaken }) => !isTaken)) {
      if (isMet()) break;
      supply.isTaken = true;
      millicores += supply.millicores;
    }
    if (!isMet()) return demand;
  }
  return supplies.filter(({ isTaken }) => isTaken).length;
}

function describe({ constraints, millicores }: Demand): string {
  const labels = Object.entries(constraints).map(([label, value]) => `${label}=${value}`);
  return `the load needs ${(millicores / 1000).toFixed(2)} cores${labels.length === 0 ? '' : ` on instances with ${labels.join(', ')}`}`;
}

/** Returns the reason why the plan cannot fit on these instances, or null if it may fit. */
export function capacityShortfall(planned: LaunchedPlan, load: readonly LaunchRequest[], flags: CapacityFlags): string | null {
  const needed = instancesNeeded(favorableEstimate(planned, load, flags));
  return typeof needed === 'number' ? null : describe(needed);
}

/** Returns QUILT_TOO_SMALL if not even all instances together have enough cores. */
export function tooSmallProblem(planned: LaunchedPlan, load: readonly LaunchRequest[], flags: CapacityFlags): Problem | null {
  const { plan, supplies } = favorableEstimate(planned, load, flags);
  const needed = instancesNeeded({ plan, supplies });
  // Nodes have more labels than their provider and region, so only the swarm can tell that a constraint is not met.
  const unlimited = supplies.map(({ labels }) => ({ labels, millicores: Number.POSITIVE_INFINITY }));
  const hasUnknownLabel = typeof instancesNeeded({ plan, supplies: unlimited }) !== 'number';
  if (typeof needed === 'number' || hasUnknownLabel) return null;
  const message = `the instances are too small: ${describe(needed)}, which is more than ${ESTIMATE_TOLERANCE} times what they have`;
  return { code: 'QUILT_TOO_SMALL', message, hint: `add instances with --on, or ${OVERRIDE_HINT}` };
}

function tooFewMessage(plan: Plan, minNodes: number, needed: number): string {
  const demands = demandsOf(plan).map(describe).reverse().join('; ');
  return `${allowedStart(minNodes)}, but at least ${needed} are required: ${demands}`;
}

const allowedStart = (minNodes: number): string => `--min-nodes allows a start with ${plural(minNodes, 'instance')}`;

/** Returns QUILT_MIN_NODES if no set of `minNodes` instances can generate the load. */
export function minNodesProblem(
  planned: LaunchedPlan,
  load: readonly LaunchRequest[],
  minNodes: number,
  flags: CapacityFlags,
): Problem | null {
  if (allowsOverload(flags)) return null;
  const estimate = favorableEstimate(planned, load, flags);
  const needed = instancesNeeded(estimate);
  if (typeof needed !== 'number') {
    const message = `${allowedStart(minNodes)}, but not even all of them suffice: ${describe(needed)}`;
    return { code: 'QUILT_MIN_NODES', message, hint: `add instances with --on, or ${OVERRIDE_HINT}` };
  }
  if (needed <= minNodes) return null;
  const hint = `set --min-nodes to ${needed} or more, use larger instances, or ${OVERRIDE_HINT}`;
  return { code: 'QUILT_MIN_NODES', message: tooFewMessage(estimate.plan, minNodes, needed), hint };
}

/** Returns a warning if the expected load needs more than `minNodes` of the instances. */
export function minNodesWarning({ plan }: LaunchedPlan, load: readonly LaunchRequest[], minNodes: number): string | null {
  const needed = instancesNeeded({ plan, supplies: suppliesOf(load, (prices) => prices) });
  if (typeof needed !== 'number' || needed <= minNodes) return null;
  return `warning: ${tooFewMessage(plan, minNodes, needed)}; if this estimate is right, the run will be tainted`;
}
