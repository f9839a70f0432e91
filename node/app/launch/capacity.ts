// Decides whether a plan fits on a part of a launch's load instances: before the launch for `--min-nodes`, and during it
// when a provider delivers fewer instances or some fail to boot. The swarm checks the same with the nodes that joined.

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

/** An instance of unknown size is assumed to be large enough, so that nothing is refused on a guess. */
function suppliesOf(load: readonly LaunchRequest[]): Supply[] {
  return load.flatMap(({ cloud, region, count, machineTypes }) => {
    const cores = vcpusOf(currentPrices().get(cloud), machineTypes) ?? Number.POSITIVE_INFINITY;
    return Array<Supply>(count).fill({ labels: { vendor: cloud, region }, millicores: cores * 1000 });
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
export function capacityShortfall(plan: Plan, load: readonly LaunchRequest[]): string | null {
  const needed = instancesNeeded(plan, suppliesOf(load));
  return typeof needed === 'number' ? null : describe(needed);
}

/** Returns QUILT_MIN_NODES if no set of `minNodes` instances can generate the load. */
export function minNodesProblem(plan: Plan, load: readonly LaunchRequest[], minNodes: number): Problem | null {
  const needed = instancesNeeded(plan, suppliesOf(load));
  if (typeof needed !== 'number') {
    const message = `--min-nodes allows a start with ${plural(minNodes, 'instance')}, but not even all of them suffice: ${describe(needed)}`;
    return { code: 'QUILT_MIN_NODES', message, hint: 'add instances with --on; quilt-swarm plan shows what each group needs' };
  }
  return tooFewProblem(plan, { needed, minNodes, noun: 'instance' });
}

/** The same check for identical nodes. If not even all of them suffice, the plan itself reports it. */
export function minEqualNodesProblem(plan: Plan, node: Supply, count: number, minNodes: number): Problem | null {
  const needed = instancesNeeded(plan, Array<Supply>(count).fill(node));
  return typeof needed === 'number' ? tooFewProblem(plan, { needed, minNodes, noun: 'node' }) : null;
}

function tooFewProblem(plan: Plan, { needed, minNodes, noun }: { needed: number; minNodes: number; noun: string }): Problem | null {
  if (needed <= minNodes) return null;
  const demands = demandsOf(plan).map(describe).reverse().join('; ');
  return {
    code: 'QUILT_MIN_NODES',
    message: `--min-nodes allows a start with ${plural(minNodes, noun)}, but at least ${needed} are required: ${demands}`,
    hint: `set --min-nodes to ${needed} or more, or use larger ${noun}s`,
  };
}
