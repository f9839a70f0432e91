// A UDP proxy that drops, duplicates and reorders datagrams. It is seeded, so the faults are the same in every run. It
// forwards to one server and uses a dedicated socket per client to route the responses back.

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { createRng } from '../../../node/base/rng.ts';

export interface LossyProxy {
  readonly port: number;
  readonly counts: { readonly passed: number; readonly lost: number; readonly repeated: number; readonly swapped: number };
  readonly close: () => Promise<void>;
}

export interface LossyProxyFaults {
  readonly seed: number;
  /** Fractions of all datagrams, in both directions. */
  readonly loss?: number;
  readonly repeat?: number;
  /** A swapped datagram is delayed until the next one in its direction has passed, or for 30 ms. */
  readonly swap?: number;
}

const HOLD_MS_MAX = 30;

export async function startLossyProxy(serverPort: number, { seed, loss = 0, repeat = 0, swap = 0 }: LossyProxyFaults): Promise<LossyProxy> {
  const rng = createRng(seed);
  const counts = { passed: 0, lost: 0, repeated: 0, swapped: 0 };
  const front = createSocket('udp4');
  front.bind(0, '127.0.0.1');
  await once(front, 'listening');
  const upstreamSockets = new Map<number, Socket>();
  const held = new Map<string, () => void>();
  const forward = (direction: string, send: () => void): void => {
    if (rng.float() < loss) {
      counts.lost++;
      return;
    }
    const waiting = held.get(direction);
    if (waiting === undefined && rng.float() < swap) {
      counts.swapped++;
      held.set(direction, send);
      setTimeout(() => {
        if (held.get(direction) === send) {
          held.delete(direction);
          send();
        }
      }, HOLD_MS_MAX);
      return;
    }
    counts.passed++;
    send();
    if (rng.float() < repeat) {
      counts.repeated++;
      send();
    }
    held.delete(direction);
    waiting?.();
  };
  front.on('message', (bytes, from) => {
    let upstream = upstreamSockets.get(from.port);
    if (upstream === undefined) {
      upstream = createSocket('udp4');
      upstream.bind(0, '127.0.0.1');
      upstream.on('message', (response) => forward(`in ${from.port}`, () => front.send(response, from.port, '127.0.0.1', () => {})));
      upstreamSockets.set(from.port, upstream);
    }
    const to = upstream;
    forward(`out ${from.port}`, () => to.send(bytes, serverPort, '127.0.0.1', () => {}));
  });
  return {
    port: front.address().port,
    counts,
    async close() {
      // Sending a held packet on a closed socket would throw.
      held.clear();
      for (const socket of [front, ...upstreamSockets.values()]) await new Promise<void>((resolve) => socket.close(() => resolve()));
    },
  };
}
