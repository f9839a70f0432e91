// What a scout needs to know when an agent has started it. The swarm's traffic then passes through the agent's port,
// so network faults must spare that port as they spare the swarm's own.

import { createInterface } from 'node:readline';
import type { PeerContext } from '../../core/fault-injection.ts';
import type { FaultExecutor } from '../../faults/scheduler/fault-executor.ts';
import { type HostProxies, meterOf, type ProxyCounts } from '../faults/host-proxies.ts';
import { hostAddresses } from '../faults/scout-host.ts';

export interface AgentLink {
  /** The port on which the agent listens for operators. */
  readonly port: number;
  /** The loopback port that leads to the seed, and the seed's node ID. Absent if the scout dials the ticket's seeds. */
  readonly tunnel?: { readonly port: number; readonly seed: string };
}

export const LOOPBACK = '127.0.0.1';

export const seedsThrough = (link: AgentLink | undefined, seeds: readonly string[]): readonly string[] =>
  link?.tunnel === undefined ? seeds : [`/ip4/${LOOPBACK}/tcp/${link.tunnel.port}/p2p/${link.tunnel.seed}`];

/** The agent runs the proxies, so that they forward between runs, and writes their counts to the scout's standard input. */
export function proxiesOfAgent(): HostProxies {
  let latest: ProxyCounts[] = [];
  createInterface({ input: process.stdin }).on('line', (line) => {
    // The start of a line may have been read together with the ticket.
    if (line.startsWith('[{')) latest = JSON.parse(line);
  });
  const counts = (): ProxyCounts[] => latest;
  return { counts, meter: meterOf(counts), close: () => {} };
}

export function sparingAgent(link: AgentLink | undefined, executor: FaultExecutor): FaultExecutor {
  if (link === undefined) return executor;
  const withAgent = (peers: PeerContext): PeerContext => ({
    ...peers,
    swarmListeners: [
      ...peers.swarmListeners,
      ...[LOOPBACK, ...hostAddresses()].map((address) => ({ address, port: link.port })),
      ...(link.tunnel === undefined ? [] : [{ address: LOOPBACK, port: link.tunnel.port }]),
    ],
  });
  return {
    ...(executor.healCommand && { healCommand: executor.healCommand }),
    preflight: (fault, peers) => executor.preflight(fault, withAgent(peers)),
    apply: (task, onOutcome) => executor.apply({ ...task, peerContext: withAgent(task.peerContext) }, onOutcome),
    heal: (id, reason) => executor.heal(id, reason),
    renew: (untilMs) => executor.renew(untilMs),
    close: () => executor.close(),
  };
}
