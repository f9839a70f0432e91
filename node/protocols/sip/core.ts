// State shared by the parts of one SIP stack, and its default limits. stack.ts creates it and passes it to agents, calls and
// registrations. It knows agents and calls only through the interfaces needed to dispatch incoming messages.

import type { Clock, TimerEntry } from '../../base/clock.ts';
import { TimerWheel, type TimerWheelItem } from '../../base/timer-wheel.ts';
import type { SipHeader, SipRequest } from './codec/message.ts';
import type { SipDialog } from './dialog.ts';
import type { SipHistory } from './history.ts';
import { IdMap } from './id-map.ts';
import { createSipIdGenerator, type SipIdGenerator } from './ids.ts';
import type { SipPath, SipPort } from './path.ts';
import type { TimeSource } from './stopwatch.ts';
import { ClientTransactions } from './transaction/client-transactions.ts';
import { defaultTimers } from './transaction/machine.ts';
import { type ServerTransaction, ServerTransactions } from './transaction/server-transactions.ts';
import type { PathCache } from './transport/path-cache.ts';
import type { SipCountKind, SipLimits, SipStackInit, SipTimers, SipTransportName } from './types.ts';

export interface SipStackCall extends TimerWheelItem {
  readonly callId: string;
  readonly identity?: { readonly history: SipHistory | undefined };
  /** Returns null if the call has no dialog with this peer. */
  dialogWith(remoteTag: string): SipDialog | null;
  serve(dialog: SipDialog, request: SipRequest, transaction: ServerTransaction, atMs: number): void;
  /** Returns true if the ACK was expected. */
  onAck(request: SipRequest, atMs: number): boolean;
  /** The peer canceled a re-INVITE. */
  onOfferCanceled(invite: ServerTransaction): void;
  onWake(nowMs: number): void;
}

/** A registration that is valid only as long as the connection it was made over (RFC 5626, 4.4). */
export interface PathBinding {
  onPathLost(): void;
}

export interface StackAgent {
  readonly capabilityHeaders: readonly SipHeader[];
  /** Handles an out-of-dialog INVITE, which still needs a response. */
  onInvite(request: SipRequest, transaction: ServerTransaction, atMs: number): void;
  close(): void;
}

export type SipCoreInit = Omit<SipStackInit, 'network' | 'local' | 'tls'>;

const defaultLimits: SipLimits = {
  // A transaction lingers for 32 s after it ends and then uses about 520 bytes. At 10,000 calls per second, 640,000 linger.
  transactions: 1_000_000,
  calls: 100_000,
  connections: 20_000,
  connectionQueueBytes: 1_000_000,
  messageBytes: 256 * 1024,
  connectTimeoutMs: 5000,
  partialMessageMs: 32_000,
};

export class SipCore implements TimeSource {
  readonly clock: Pick<Clock, 'nowMs' | 'at' | 'cancel' | 'stalls'>;
  readonly random: () => number;
  readonly timers: SipTimers;
  readonly limits: SipLimits;
  readonly transport: SipTransportName;
  readonly ids: SipIdGenerator;
  readonly count: (kind: SipCountKind, count: number) => void;
  readonly onReply: ((latenessMs: number) => void) | undefined;
  readonly admit: (host: string, port: number) => void;
  readonly clients: ClientTransactions;
  readonly servers: ServerTransactions;
  /** Call timers: retransmissions, session timers and glare backoff. */
  readonly wheel: TimerWheel<SipStackCall>;
  /** Keyed by local tag, which is the To tag in the peer's requests. */
  readonly calls = new IdMap<SipStackCall>();
  /** Keyed by the user part of the Contact. */
  readonly agents = new Map<string, StackAgent>();
  /** Agents that have a dedicated socket. */
  readonly agentsByPort = new Map<SipPort, StackAgent>();
  /** Cache of recent next hops, by port and URI. */
  readonly paths = new Map<SipPort, PathCache>();
  /** Registrations, keyed by the path they were made over. */
  readonly bindings = new Map<SipPath, Set<PathBinding>>();
  /** The next shared keep-alive of each UDP path in `bindings`. */
  readonly keepAlives = new Map<SipPath, TimerEntry>();
  /** The pending STUN keep-alives, by transaction ID. */
  readonly stunRequests = new Map<string, (atMs: number) => void>();
  /** Keys of the active incoming INVITEs. A second INVITE with the same key and another branch is a merged request (8.2.2.2). */
  readonly mergeKeys = new Set<string>();
  isArrivalExact = false;
  isClosed = false;

  constructor(init: SipCoreInit, transport: SipTransportName, network?: SipStackInit['network']) {
    this.clock = init.clock;
    this.random = init.random;
    this.timers = { ...defaultTimers, ...init.timers };
    this.limits = { ...defaultLimits, ...init.limits };
    this.transport = transport;
    this.ids = createSipIdGenerator(init.random);
    this.count = init.onCount;
    this.onReply = init.onReply;
    this.admit = init.admit ?? (() => {});
    const deadlines = deadlineClock(init.clock, network);
    const transactions = { clock: deadlines, timers: this.timers, countMax: this.limits.transactions, count: init.onCount };
    this.clients = new ClientTransactions(transactions);
    this.servers = new ServerTransactions(transactions);
    this.wheel = new TimerWheel(deadlines, (call, nowMs) => call.onWake(nowMs));
  }

  close(): void {
    this.isClosed = true;
    for (const agent of [...this.agents.values()]) agent.close();
    this.clients.close();
    this.servers.close();
    this.wheel.close();
  }
}

/** Returns a clock for retransmissions and timeouts, which must not overtake a message that has arrived in time. */
function deadlineClock(clock: SipCore['clock'], network: SipStackInit['network'] | undefined): SipCore['clock'] {
  const readThen = (callback: () => void) => (): void => {
    network?.runPass?.();
    callback();
  };
  return {
    nowMs: () => clock.nowMs(),
    at: (atMs, callback) => clock.at(atMs, readThen(callback), 'timeout'),
    cancel: (entry) => clock.cancel(entry),
  };
}
