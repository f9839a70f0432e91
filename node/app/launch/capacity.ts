// Decides whether a load clearly cannot fit on the instances of a launch, or on a part of them: before the launch, and
// during it when a provider delivers fewer instances or some fail to boot. Only instances that cost money are refused.

import type { LaunchRequest } from '../../../bootstrap/launch-request.ts';
import { vcpusOf } from '../../../bootstrap/prices.ts';
import { canonicalJson } from '../../base/canonical-json.ts';
import type { Problem } from '../../base/errors.ts';
import type { Plan } from '../../plan/plan-types.ts';
import { plural } from '../../stats/units.ts';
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

export interface CapacityFlags {
  readonly allowOverload?: boolean;
}

/** The estimate can be wrong by this factor, because CPUs and targets differ. */
const ESTIMATE_TOLERANCE = 2;
const OVERRIDE_HINT = 'pass --allow-overload to launch anyway';

/** The user's own machines and instances of unknown size count as large enough, so that nothing is refused on a guess. */
function suppliesOf(load: readonly LaunchRequest[], { allowOverload = false }: CapacityFlags): Supply[] {
  return load.flatMap(({ cloud, region, count, machineTypes }) => {
    const prices = currentPrices().get(cloud);
    const cores = allowOverload || prices?.isOwn ? null : vcpusOf(prices, machineTypes);
    const millicores = (cores ?? Number.POSITIVE_INFINITY) * 1000 * ESTIMATE_TOLERANCE;
    return Array<Supply>(count).fill({ labels: { vendor: cloud, region }, millicores });
  });
}

const satisfies = (labels: Demand['constraints'], { constraints }: Demand): boolean =>
  Object.entries(constraints).every(([label, value]) => labels[label] === value);

/** Returns one demand per set of constraints and one for the whole plan, narrowest first. Each includes the narrower ones within it. */
function demandsOf({ shards }: Plan): Demand[] {
  const sets = new Map([{}, ...shards.map(({ constraints }) => constraints)].map((each) => [canonicalJson(each), each]));
  return [...sets.values()]
    .sort((one, other) => Object.keys(other).length - Object.keys(one).length)
    .map((constraints) => {
      const within = shards.filter((shard) => satisfies(shard.constraints, { constraints, millicores: 0 }));
      return { constraints, millicores: within.reduce((sum, { costMillicores }) => sum + costMillicores, 0) };
    });
}

/** Returns the fewest instances that meet all demands if the largest ones join, or the first demand that even all of them cannot meet. */
function instancesNeeded(plan: Plan, available: readonly Supply[]): number | Demand {
  const supplies = available.map((supply) => ({ ...supply, isTaken: false }));
  supplies.sort((one, other) => other.millicores - one.millicores || 0);
  for (const demand of demandsOf(plan)) {
    const eligible = supplies.filter(({ labels }) => satisfies(labels, demand));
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
export function capacityShortfall(plan: Plan, load: readonly LaunchRequest[], flags: CapacityFlags): string | null {
  const needed = instancesNeeded(plan, suppliesOf(load, flags));
  return typeof needed === 'number' ? null : describe(needed);
}

/** Returns QUILT_TOO_SMALL if not even all instances together have enough cores. */
export function tooSmallProblem(plan: Plan, load: readonly LaunchRequest[], flags: CapacityFlags): Problem | null {
  const shortfall = capacityShortfall(plan, load, flags);
  // Nodes have more labels than their provider and region, so only the swarm can tell that a constraint is not met.
  const hasUnknownLabel = capacityShortfall(plan, load, { allowOverload: true }) !== null;
  if (shortfall === null || hasUnknownLabel) return null;
  return {
    code: 'QUILT_TOO_SMALL',
    message: `the instances are too small: ${shortfall}, which is more than ${ESTIMATE_TOLERANCE} times what they have`,
    hint: `add instances with --on, or ${OVERRIDE_HINT}`,
  };
}

/** Returns QUILT_MIN_NODES if no set of `minNodes` instances can generate the load. */
export function minNodesProblem(plan: Plan, load: readonly LaunchRequest[], minNodes: number, flags: CapacityFlags): Problem | null {
  const needed = instancesNeeded(plan, suppliesOf(load, flags));
  const allowed = `--min-nodes allows a start with ${plural(minNodes, 'instance')}`;
  if (typeof needed !== 'number') {
    const message = `${allowed}, but not even all of them suffice: ${describe(needed)}`;
    return { code: 'QUILT_MIN_NODES', message, hint: `add instances with --on, or ${OVERRIDE_HINT}` };
  }
  if (needed <= minNodes) return null;
  const demands = demandsOf(plan).map(describe).reverse().join('; ');
  return {
    code: 'QUILT_MIN_NODES',
    message: `${allowed}, but at least ${needed} are required: ${demands}`,
    hint: `set --min-nodes to ${needed} or more, use larger instances, or ${OVERRIDE_HINT}`,
  };
}
