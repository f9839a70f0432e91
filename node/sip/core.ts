// What the parts of one stack share. Made by stack.ts; agents, calls and registrations get it whole. Of agents and calls
// it knows only what a message that comes in asks of them.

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
  /** Null: it has none with this peer. */
  dialogWith(remoteTag: string): Dialog | null;
  serve(dialog: Dialog, request: SipRequest, transaction: ServerTransaction, atMs: number): void;
  /** True: it was waited for. */
  onAck(request: SipRequest, atMs: number): boolean;
  /** The peer took a re-INVITE back. */
  onOfferCancelled(invite: ServerTransaction): void;
  onWake(nowMs: number): void;
}

/** A binding at a registrar that holds as long as the connection does which it was made over (RFC 5626, 4.4). */
export interface Bound {
  onPathLost(): void;
}

export interface StackAgent {
  readonly capabilityHeaders: readonly SipHeader[];
  /** An INVITE outside of any dialog, to be answered. */
  onInvite(request: SipRequest, transaction: ServerTransaction, atMs: number): void;
  /** A MESSAGE, answered already. */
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
  /** Wakes calls: repetitions, session timers, glare. */
  readonly wheel: Wheel<StackCall>;
  /** By local tag: what To says in the peer's requests. */
  readonly calls: Map<string, StackCall>;
  /** By contact user. */
  readonly agents: Map<string, StackAgent>;
  /** Agents with a socket of their own. */
  readonly agentOfPort: Map<Port, StackAgent>;
  /** Next hops of late, by port and URI. */
  readonly paths: Map<Port, Map<string, Path>>;
  /** Registrations by the path that they were made over. */
  readonly bound: Map<Path, Set<Bound>>;
  /** The next keep-alive of each UDP path in `bound`. */
  readonly keepAlives: Map<Path, TimerEntry>;
  /**
   * Dialog identities of INVITEs that came in and are not over: a second one with another branch was forked and merged
   * (8.2.2.2).
   */
  readonly merged: Set<string>;
  isClosed: boolean;
}
