// SIP stacks without sockets, on a manual clock and an in-memory network that can lose, duplicate and delay datagrams.
// Everything is synchronous once the stacks are open, so a minute of retransmissions takes about a millisecond.

import type { TimerEntry } from '../../../node/base/clock.ts';
import { createRng, type Rng } from '../../../node/base/rng.ts';
import type { NetAddress, UdpNetwork, UdpSocketInit } from '../../../node/protocols/media/udp/udp.ts';
import type { SipStack } from '../../../node/protocols/sip/stack.ts';
import { createSipStack } from '../../../node/protocols/sip/stack.ts';
import type { SipAgentInit, SipStackInit } from '../../../node/protocols/sip/types.ts';

export interface SimClock {
  nowMs(): number;
  at(atMs: number, callback: () => void): TimerEntry;
  cancel(entry: TimerEntry): void;
  /** Advances the clock to `atMs` and fires the due timers in order. */
  runTo(atMs: number): void;
  waiting(): number;
}

export function createSimClock(): SimClock {
  let nowMs = 0;
  let sequence = 0;
  const entries: TimerEntry[] = [];
  return {
    nowMs: () => nowMs,
    at(atMs, callback) {
      const entry: TimerEntry = { atMs, order: sequence++, callback };
      let index = entries.length;
      while (index > 0 && (entries[index - 1] as TimerEntry).atMs > atMs) index--;
      entries.splice(index, 0, entry);
      return entry;
    },
    cancel(entry) {
      entry.callback = null;
    },
    runTo(atMs) {
      for (let next = entries[0]; next !== undefined && next.atMs <= atMs; next = entries[0]) {
        entries.shift();
        nowMs = Math.max(nowMs, next.atMs);
        const { callback } = next;
        next.callback = null;
        callback?.();
      }
      nowMs = Math.max(nowMs, atMs);
    },
    waiting: () => entries.filter(({ callback }) => callback !== null).length,
  };
}

/** Returns the delays in ms after which copies of a datagram arrive. An empty array means that it is lost. */
export type DeliveryPolicy = (text: string, from: NetAddress, to: NetAddress) => readonly number[];

export interface SimNetwork extends UdpNetwork {
  /** Called for every sent datagram, with its delivery delays. */
  onSent: (text: string, from: NetAddress, to: NetAddress, delays: readonly number[]) => void;
  deliveryPolicy: DeliveryPolicy;
  openSockets(): number;
}

export function createSimNetwork(clock: SimClock): SimNetwork {
  const addresses = new Map<string, NetAddress>();
  const sockets = new Map<NetAddress, UdpSocketInit>();
  let nextPort = 40_000;
  const address = (host: string, port: number): NetAddress => {
    const key = `${host} ${port}`;
    const known = addresses.get(key) ?? { host, port, family: 4 as const, index: addresses.size };
    addresses.set(key, known);
    return known;
  };
  const network: SimNetwork = {
    kind: 'dgram',
    address,
    onSent: () => {},
    deliveryPolicy: () => [1],
    open(init) {
      const local = address(init.host, init.port === 0 ? nextPort++ : init.port);
      sockets.set(local, init);
      return {
        local,
        send(bytes, to) {
          const copy = Buffer.from(bytes);
          const text = copy.toString();
          const delays = network.deliveryPolicy(text, local, to);
          network.onSent(text, local, to, delays);
          for (const delayMs of delays) {
            clock.at(clock.nowMs() + delayMs, () => {
              const received = Buffer.from(copy);
              sockets.get(to)?.onPacket(received, local, clock.nowMs());
              // A real network reuses its receive buffer.
              received.fill(0);
            });
          }
        },
        flush: () => {},
        close: () => sockets.delete(local),
      };
    },
    counters: () => ({ packetsSent: 0, packetsReceived: 0, sendFailures: new Map(), receiveDrops: 0 }),
    close: () => sockets.clear(),
    openSockets: () => sockets.size,
  };
  return network;
}

/** Loses, duplicates and delays datagrams at random. */
export const lossy =
  (rng: Rng, { loss = 0, duplicate = 0, delayMsMax = 50 }): DeliveryPolicy =>
  () => {
    if (rng.float() < loss) return [];
    const delay = (): number => 1 + rng.below(delayMsMax);
    return rng.float() < duplicate ? [delay(), delay()] : [delay()];
  };

export interface Host {
  readonly stack: SipStack;
  readonly counts: Map<string, number>;
}

export interface SipHarness {
  readonly clock: SimClock;
  readonly network: SimNetwork;
  readonly rng: Rng;
  host(ip: string, overrides?: Partial<SipStackInit>): Promise<Host>;
}

export function createSipHarness(seed = 1): SipHarness {
  const clock = createSimClock();
  const network = createSimNetwork(clock);
  const rng = createRng(seed);
  return {
    clock,
    network,
    rng,
    async host(ip, overrides = {}) {
      const counts = new Map<string, number>();
      const stack = await createSipStack({
        clock,
        random: rng.float,
        network,
        local: { host: ip, port: 5060, transport: 'udp' },
        onCount: (kind, count) => counts.set(kind, (counts.get(kind) ?? 0) + count),
        ...overrides,
      });
      return { stack, counts };
    },
  };
}

export const agentInit = (user: string, ip: string, overrides: Partial<SipAgentInit> = {}): SipAgentInit => ({
  aor: `sip:${user}@${ip}`,
  contactUser: user,
  auth: null,
  outboundProxy: null,
  localSocket: 'shared',
  userAgentName: 'lab',
  ...overrides,
});
