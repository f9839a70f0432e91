// The section of `quilt-swarm plan` on persistent connections: the workers needed under the open file limit, and
// whether there are enough ephemeral ports for each target. It is omitted for small runs.

import { hostOf, hostPortOf } from '../../base/host-port.ts';
import type { NodeId } from '../../core/messages.ts';
import { connectionsOf, connectionsPerWorker, type HeldConnectionsByUrl, WORKERS_MAX, workersToHold } from '../../plan/held-connections.ts';
import type { Plan, Shard } from '../../plan/plan-types.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { addressesToward, isLoopback, portsPerAddress } from '../../protocols/tcp/source-addresses.ts';

/** Fewer connections fit into one worker and one address on any system. */
const CONNECTIONS_SHOWN_MIN = 500;

export interface PortDemand {
  readonly target: string;
  /** Ports needed on one machine. */
  readonly needed: number;
  /** Ports available. Infinity (null in JSON) means unlimited. The name is part of the output of `plan --json`. */
  readonly there: number;
  readonly addresses: number;
  /** Whether the connections can use additional source addresses. */
  readonly isSpread: boolean;
}

export interface ConnectionsPlan {
  readonly connections: number;
  readonly openFilesMax: number;
  /** Workers on the node that needs the most. */
  readonly workers: number;
  /** Memory of the WebSocket listeners on the node that has the most, beyond that of its processes. Absent without listeners. */
  readonly listenerMemoryMb?: number;
  readonly ports: readonly PortDemand[];
}

export interface ConnectionsPlanOptions {
  readonly scenario: ValidScenario;
  readonly plan: Plan;
  readonly owners: readonly (NodeId | null)[];
  /** True if all nodes share this machine's ports. Otherwise each has one address, as cloud instances do. */
  readonly isLocal: boolean;
  readonly openFilesMax: number;
}

/** Returns null if there are too few connections to matter. */
export async function planConnections({
  scenario,
  plan,
  owners,
  isLocal,
  openFilesMax,
}: ConnectionsPlanOptions): Promise<ConnectionsPlan | null> {
  const nodes = [...new Set(owners)].filter((node) => node !== null);
  // Unplaced shards are spread over the nodes instead of counting as an extra node.
  const placedShards = plan.shards.map((shard) => ({
    shard,
    node: owners[shard.id] ?? nodes[shard.id % nodes.length],
    count: connectionsOf(scenario, shard),
  }));
  const connections = placedShards.reduce((sum, { count }) => sum + count, 0);
  if (connections < CONNECTIONS_SHOWN_MIN) return null;
  const machines = [...Map.groupBy(placedShards, ({ node }) => node).values()];
  const countsByMachine = machines.map((each) => each.map(({ count }) => count));
  const workers = countsByMachine.map((counts) => workersToHold(counts, connectionsPerWorker(openFilesMax)));
  const needed = new Map<string, TargetConnections>();
  for (const machine of isLocal ? [placedShards] : machines) {
    for (const [key, targetConnections] of connectionsByTarget(scenario, machine))
      if (targetConnections.count > (needed.get(key)?.count ?? 0)) needed.set(key, targetConnections);
  }
  const significant = [...needed.values()].filter(({ count }) => count >= CONNECTIONS_SHOWN_MIN);
  const listenerKb = Math.max(...machines.map((each) => each.reduce((sum, { shard }) => sum + listenerKbOf(scenario, shard), 0)));
  return {
    connections,
    openFilesMax,
    workers: Math.max(...workers),
    ...(listenerKb > 0 && { listenerMemoryMb: Math.ceil(listenerKb / 1000) }),
    ports: await Promise.all(significant.map((each) => portDemandOf(each, isLocal))),
  };
}

const listenerKbOf = ({ groups }: ValidScenario, { groupIndex, activeMax }: Shard): number =>
  (groups[groupIndex]?.connections?.listenerKb ?? 0) * activeMax;

/** Connections of one machine to one target. */
interface TargetConnections {
  readonly target: string;
  readonly isSpread: boolean;
  count: number;
}

function connectionsByTarget(
  { groups }: ValidScenario,
  placedShards: readonly { readonly shard: Shard }[],
): Map<string, TargetConnections> {
  const found = new Map<string, TargetConnections>();
  for (const { shard } of placedShards) {
    const group = groups[shard.groupIndex];
    const connections: HeldConnectionsByUrl | null = group?.connections ?? null;
    if (connections === null) continue;
    const first = group?.targets.find((url) => hostPortOf(url) !== null) ?? '';
    for (const { url, each, areSpread } of connections.places ?? [{ ...connections, url: first }]) {
      const target = hostPortOf(url) ?? hostPortOf(first);
      if (target === null) continue;
      const key = `${target} ${areSpread}`;
      const targetConnections = found.get(key) ?? { target, isSpread: areSpread, count: 0 };
      targetConnections.count += each * shard.activeMax;
      found.set(key, targetConnections);
    }
  }
  // The default address is one of the source addresses, so connections bound to it use up ports of the spread ones.
  for (const targetConnections of found.values())
    if (targetConnections.isSpread) targetConnections.count += found.get(`${targetConnections.target} false`)?.count ?? 0;
  return found;
}

async function portDemandOf({ target, isSpread, count }: TargetConnections, isLocal: boolean): Promise<PortDemand> {
  const host = hostOf(target);
  const each = portsPerAddress();
  // IPv6 has one loopback address only.
  if (isSpread && host !== '::1' && (host === 'localhost' || isLoopback(host)))
    return { target, isSpread, needed: count, there: Number.POSITIVE_INFINITY, addresses: 1 };
  if (!isSpread || !isLocal) return { target, isSpread, needed: count, there: each, addresses: 1 };
  // If there is no route or the name does not resolve, the run reports it.
  const addresses = await addressesToward(host, Number(target.slice(target.lastIndexOf(':') + 1))).then(
    ({ length }) => length,
    () => 1,
  );
  return { target, isSpread, needed: count, there: each * addresses, addresses };
}

const formatCount = (count: number): string => count.toLocaleString('en');

export function connectionsPlanLines({ connections, openFilesMax, workers, listenerMemoryMb, ports }: ConnectionsPlan): string[] {
  const each =
    openFilesMax === Number.POSITIVE_INFINITY
      ? ''
      : `; the limit is ${formatCount(connectionsPerWorker(openFilesMax))} per worker (ulimit -n ${openFilesMax})`;
  const shortageNote = workers <= WORKERS_MAX ? '' : ': NOT ENOUGH, raise ulimit -n or use more nodes';
  const workersText = `${formatCount(Math.min(workers, WORKERS_MAX))} ${workers === 1 ? 'worker' : 'workers'} per node${each}`;
  const lines = [`connections ${formatCount(connections)} in total at the peak, on ${workersText}${shortageNote}`];
  for (const { target, needed, there, addresses, isSpread } of ports) {
    const from = addresses === 1 ? 'one address' : `${addresses} addresses`;
    const hint = isSpread ? 'add addresses to the interface' : 'widen net.ipv4.ip_local_port_range';
    const shortageNote = there >= needed ? '' : `: NOT ENOUGH, ${hint} or use more machines`;
    const availableText = there === Number.POSITIVE_INFINITY ? 'as many as needed' : `${formatCount(there)} on ${from}`;
    lines.push(`ports       ${formatCount(needed)} needed to ${target}, ${availableText}${shortageNote}`);
  }
  if (listenerMemoryMb !== undefined)
    lines.push(`memory      about ${formatCount(listenerMemoryMb)} MB per node for WebSocket listeners, plus about 100 MB per process`);
  return lines;
}
