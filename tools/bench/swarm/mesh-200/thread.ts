// One worker thread of the benchmark. It hosts a subset of the swarm's nodes and sends one response to each request of
// the main thread. The nodes are unaware of threads and all communicate over TCP on loopback, even within a thread.

import { createHash } from 'node:crypto';
import { parentPort, workerData } from 'node:worker_threads';
import type { MeshCounters } from '../../../../node/adapters/mesh.ts';
import type { SignedCommand } from '../../../../node/core/messages.ts';
import { type BenchNode, type BenchSwarmConfig, startBenchNode } from './member.ts';

export type ThreadRequest =
  | { readonly ask: 'start'; readonly indexes: readonly number[]; readonly seeds: readonly string[] }
  | { readonly ask: 'order'; readonly bundle: Uint8Array; readonly order: SignedCommand }
  | { readonly ask: 'counters' }
  | { readonly ask: 'verify' }
  | { readonly ask: 'ending' }
  | { readonly ask: 'stop' };

export interface NodeLogCheck {
  readonly index: number;
  /** SHA-256 of the sorted hashes of all entries that the node has. */
  readonly logHash: string;
  readonly claims: number;
  readonly claimsTwice: number;
}

/**
 * Maximum nodes of this thread that join concurrently. The next starts when one has connected to the seed. Hundreds of
 * simultaneous handshakes on two cores would time out, which does not happen on separate machines.
 */
const JOINING_MAX = 8;
const JOIN_MS_MAX = 60_000;
const POLL_MS = 20;

export class NodeHost {
  readonly #swarm: BenchSwarmConfig;
  readonly #members = new Map<number, BenchNode>();

  constructor(swarm: BenchSwarmConfig) {
    this.#swarm = swarm;
  }

  async handle(request: ThreadRequest): Promise<unknown> {
    switch (request.ask) {
      case 'start':
        return this.#start([...request.indexes], request.seeds);
      case 'order': {
        const seed = this.#members.get(0);
        seed?.node.putBundle(request.bundle);
        seed?.node.submitCommand(request.order);
        return null;
      }
      case 'counters':
        return [...this.#members].map(([index, { mesh }]) => [index, mesh.counters()] satisfies [number, MeshCounters]);
      case 'verify':
        return [...this.#members].map(([index, { tracker }]): NodeLogCheck => {
          const claims = tracker.claims();
          const logHash = createHash('sha256').update(tracker.hashes().join()).digest('hex');
          return { index, logHash, claims: claims.length, claimsTwice: claims.length - new Set(claims).size };
        });
      case 'ending':
        return [...this.#members.values()].map(({ tracker }) => tracker.ending()).join('');
      case 'stop':
        await Promise.all([...this.#members.values()].map(({ mesh }) => mesh.stop()));
        return null;
    }
  }

  /** Returns the addresses of the first node started. */
  async #start(indexes: number[], seeds: readonly string[]): Promise<readonly string[]> {
    const [first] = indexes;
    const startNext = async (): Promise<void> => {
      for (let index = indexes.shift(); index !== undefined; index = indexes.shift()) {
        const member = await startBenchNode(this.#swarm, index, seeds);
        this.#members.set(index, member);
        for (let waitedMs = 0; seeds.length > 0 && member.mesh.peers().length === 0 && waitedMs < JOIN_MS_MAX; waitedMs += POLL_MS) {
          await new Promise((resolve) => setTimeout(resolve, POLL_MS));
        }
      }
    };
    await Promise.all(Array.from({ length: JOINING_MAX }, startNext));
    return first === undefined ? [] : (this.#members.get(first)?.mesh.addresses() ?? []);
  }
}

if (parentPort !== null && workerData !== null) {
  const port = parentPort;
  const host = new NodeHost(workerData as BenchSwarmConfig);
  port.on('message', (request: ThreadRequest) => {
    host.handle(request).then(
      (answer) => port.postMessage({ answer }),
      (error) => port.postMessage({ error: String(error?.stack ?? error) }),
    );
  });
}
