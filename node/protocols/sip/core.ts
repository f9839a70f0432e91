// State shared by the parts of one SIP stack. stack.ts creates it and passes it to agents, calls and registrations. It
// knows agents and calls only through the interfaces needed to dispatch incoming messages.

import type { Clock, TimerEntry } from '../../base/clock.ts';
import type { TimerWheel, TimerWheelItem } from '../../base/timer-wheel.ts';
import type { SipHeader, SipRequest } from './codec/message.ts';
import type { SipDialog } from './dialog.ts';
import type { SipHistory } from './history.ts';
import type { IdMap } from './id-map.ts';
import type { SipIdGenerator } from './ids.ts';
import type { SipPath, SipPort } from './path.ts';
import type { TimeSource } from './stopwatch.ts';
import type { ClientTransactions } from './transaction/client-transactions.ts';
import type { ServerTransaction, ServerTransactions } from './transaction/server-transactions.ts';
import type { PathCache } from './transport/path-cache.ts';
import type { SipCountKind, SipLimits, SipTimers, SipTransportName } from './types.ts';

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

export interface SipCore extends TimeSource {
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
  readonly calls: IdMap<SipStackCall>;
  /** Keyed by the user part of the Contact. */
  readonly agents: Map<string, StackAgent>;
  /** Agents that have a dedicated socket. */
  readonly agentsByPort: Map<SipPort, StackAgent>;
  /** Cache of recent next hops, by port and URI. */
  readonly paths: Map<SipPort, PathCache>;
  /** Registrations, keyed by the path they were made over. */
  readonly bindings: Map<SipPath, Set<PathBinding>>;
  /** The next shared keep-alive of each UDP path in `bindings`. */
  readonly keepAlives: Map<SipPath, TimerEntry>;
  /** The pending STUN keep-alives, by transaction ID. */
  readonly stunRequests: Map<string, (atMs: number) => void>;
  /** Keys of the active incoming INVITEs. A second INVITE with the same key and another branch is a merged request (8.2.2.2). */
  readonly mergeKeys: Set<string>;
  isClosed: boolean;
}
