// State shared by the parts of one SIP stack. stack.ts creates it and passes it to agents, calls and registrations. It
// knows agents and calls only through the interfaces needed to dispatch incoming messages.

import type { Clock, TimerEntry } from '../base/clock.ts';
import type { Wheel, WheelItem } from '../base/deadlines.ts';
import type { SipHeader, SipRequest } from '../wire/sip/message.ts';
import type { ClientTransactions } from './client-transactions.ts';
import type { Destinations } from './destinations.ts';
import type { Dialog } from './dialog.ts';
import type { Ids } from './ids.ts';
import type { Path, Port } from './path.ts';
import type { ServerTransaction, ServerTransactions } from './server-transactions.ts';
import type { SipCountKind, SipLimits, SipTimers, SipTransportName } from './types.ts';

export interface StackCall extends WheelItem {
  readonly callId: string;
  /** Returns null if the call has no dialog with this peer. */
  dialogWith(remoteTag: string): Dialog | null;
  serve(dialog: Dialog, request: SipRequest, transaction: ServerTransaction, atMs: number): void;
  /** Returns true if the ACK was expected. */
  onAck(request: SipRequest, atMs: number): boolean;
  /** The peer canceled a re-INVITE. */
  onOfferCancelled(invite: ServerTransaction): void;
  onWake(nowMs: number): void;
}

/** A registration that is valid only as long as the connection it was made over (RFC 5626, 4.4). */
export interface Bound {
  onPathLost(): void;
}

export interface StackAgent {
  readonly capabilityHeaders: readonly SipHeader[];
  /** Handles an out-of-dialog INVITE, which still needs a response. */
  onInvite(request: SipRequest, transaction: ServerTransaction, atMs: number): void;
  /** Handles a MESSAGE, which already has its response. */
  onMessage(request: SipRequest): void;
  close(): void;
}

export interface Core {
  readonly clock: Pick<Clock, 'nowMs' | 'at' | 'cancel'>;
  readonly random: () => number;
  readonly timers: SipTimers;
  readonly limits: SipLimits;
  readonly transport: SipTransportName;
  readonly largeByTcp: boolean;
  readonly ids: Ids;
  readonly count: (kind: SipCountKind, count: number) => void;
  readonly destinations: Destinations;
  readonly admit: (host: string, port: number) => void;
  readonly clients: ClientTransactions;
  readonly servers: ServerTransactions;
  /** Call timers: retransmissions, session timers and glare backoff. */
  readonly wheel: Wheel<StackCall>;
  /** Keyed by local tag, which is the To tag in the peer's requests. */
  readonly calls: Map<string, StackCall>;
  /** Keyed by the user part of the Contact. */
  readonly agents: Map<string, StackAgent>;
  /** Agents that have a dedicated socket. */
  readonly agentOfPort: Map<Port, StackAgent>;
  /** Cache of recent next hops, by port and URI. */
  readonly paths: Map<Port, Map<string, Path>>;
  /** Registrations, keyed by the path they were made over. */
  readonly bound: Map<Path, Set<Bound>>;
  /** The next keep-alive of each UDP path in `bindings`. */
  readonly keepAlives: Map<Path, TimerEntry>;
  /** Keys of the active incoming INVITEs. A second INVITE with the same key and another branch is a merged request (8.2.2.2). */
  readonly merged: Set<string>;
  isClosed: boolean;
}
