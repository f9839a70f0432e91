// Keeps a few of the ticket's seeds connected. Each node ranks the seeds by rendezvous hashing, so that a large swarm
// spreads across them, and tries the next one immediately when a dial fails. Redialing on every sweep reconnects
// partitions that have no addresses for each other.

import type { Problem, Result } from '../../base/errors.ts';
import { hashString } from '../../base/rng.ts';
import type { NodeId } from '../../core/messages.ts';
import { NO_ADDRESS, peerOf } from './dial.ts';

/** A relayed node needs a second relay, and nodes that each keep only one seed can form disconnected groups. */
const SEED_CONNECTIONS = 3;
/** A seed often starts at the same time as this node. These retries last until the first sweep. */
const FIRST_RETRIES = { count: 12, pauseMs: 400 };

export interface SeedConnectorInit {
  readonly self: NodeId;
  /** Multiaddrs with /p2p/ID. A seed may have several. */
  readonly seeds: readonly string[];
  readonly isConnected: (peer: NodeId) => boolean;
  readonly dial: (peer: NodeId, addresses: readonly string[]) => Promise<Result<null>>;
}

export function createSeedConnector({ self, seeds, isConnected, dial }: SeedConnectorInit) {
  const addresses = Map.groupBy(seeds, peerOf);
  const rankOf = (peer: NodeId): number => hashString(peer, hashString(self));
  const rankedSeeds = [...addresses.keys()]
    .filter((peer): peer is NodeId => peer !== null && peer !== self)
    .sort((a, b) => rankOf(a) - rankOf(b));
  let isDialing = false;
  let problem: Problem | null = rankedSeeds.length > 0 || seeds.length === 0 ? null : NO_ADDRESS;

  const connector = {
    async ensureConnected(): Promise<void> {
      const disconnectedSeeds = rankedSeeds.filter((peer) => !isConnected(peer));
      const dialCount = Math.min(SEED_CONNECTIONS, rankedSeeds.length) - (rankedSeeds.length - disconnectedSeeds.length);
      if (isDialing || dialCount <= 0) return;
      isDialing = true;
      let failure: Problem | null = null;
      const dialOne = async (): Promise<void> => {
        for (let peer = disconnectedSeeds.shift(); peer !== undefined; peer = disconnectedSeeds.shift()) {
          const dialResult = await dial(peer, addresses.get(peer) ?? []);
          if (dialResult.ok) return;
          failure = dialResult.problems[0] ?? null;
        }
      };
      await Promise.all(Array.from({ length: dialCount }, dialOne));
      problem = failure;
      isDialing = false;
    },
    /** Repeats the first round after short pauses until a seed is connected, or `pause` resolves to false. */
    async connectFirst(pause: (ms: number) => Promise<boolean>): Promise<void> {
      await connector.ensureConnected();
      for (let retry = 0; retry < FIRST_RETRIES.count; retry++) {
        if (rankedSeeds.length === 0 || rankedSeeds.some(isConnected) || !(await pause(FIRST_RETRIES.pauseMs))) return;
        await connector.ensureConnected();
      }
    },
    /** Returns the problem of the last failed dial in the most recent round. */
    problem: () => problem,
  };
  return connector;
}
