// Public interface of the H.323 stack. A stack holds one group's signaling in one worker (sockets, timers, limits), a
// terminal is one participant, and a call is one H.225.0 connection with its H.245 session. Events are delivered
// through callbacks, never synchronously from a method call. Peer behavior never causes an exception.

import type { Clock } from '../../base/clock.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import type { SessionHistory } from '../../base/trace/session-history.ts';
import type { Trace } from '../../base/trace/trace.ts';
import type { Failover } from '../dns/failover.ts';
import type { UdpNetwork } from '../media/udp/udp.ts';
import type { ByteStream, StreamListener } from '../tcp/stream.ts';
import type { H323Address, H323Alias } from './addresses.ts';
import type { H245Event, H323LocalMedia, LogicalChannel } from './control/types.ts';

export type { H323Address, H323Alias };

export interface H323Timers {
  /** Timeout for a TCP connection, and for completing a partial packet. */
  readonly connectMs: number;
  /** T303: from Setup to the first response. */
  readonly setupMs: number;
  /** T301: from the first response to Connect. */
  readonly ringMs: number;
  /** H.245 timers T101 to T109: the response to any request. */
  readonly controlMs: number;
  /** Timeout for each of the three transmissions of a RAS request. */
  readonly rasMs: number;
}

/** Anything beyond a limit is rejected and counted. */
export interface H323Limits {
  readonly calls: number;
  /** Connections per terminal that have not sent a Setup yet. */
  readonly unidentifiedConnections: number;
  /** Queued bytes at which a connection counts as stuck. */
  readonly connectionQueueBytes: number;
}

/** TCP connections from and to the stack's address. */
export interface Tcp {
  connect(to: H323Address, reader: StreamListener): TcpStream;
  /** Port 0 picks any free port. A connection that gets no reader is closed. */
  listen(port: number, onConnection: (stream: TcpStream, from: H323Address) => StreamListener | null): Promise<TcpListener>;
}

export interface TcpListener {
  readonly port: number;
  /** Accepted connections stay open. */
  close(): void;
}

export type TcpStream = Pick<ByteStream, 'local' | 'bufferedBytes' | 'write' | 'destroy'>;

export interface H323StackInit {
  readonly trace?: Trace | undefined;
  readonly clock: Pick<Clock, 'nowMs' | 'at' | 'cancel'>;
  /** Wall clock for H.235 timestamps. */
  readonly wallMs: () => number;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  readonly network: UdpNetwork;
  /** Defaults to Node's sockets. */
  readonly tcp?: Tcp;
  /** IP literal to bind to. It may be a wildcard if the terminals do not register. */
  readonly host: string;
  readonly product: string;
  readonly timers?: Partial<H323Timers>;
  readonly limits?: Partial<H323Limits>;
  /** Called before anything is sent to an address, including one supplied by a peer. Throws if it is not an allowed target. */
  readonly admit?: (host: string, port: number) => void;
  /** Counts malformed, unmatched, forged and retransmitted ('retransmission-sent') messages. `kind` comes from a small fixed set. */
  readonly onCount: (kind: string, count: number) => void;
}

/** The procedures to offer or accept. The stack falls back if a peer declines them. */
export interface H323Procedures {
  readonly isFastConnect: boolean;
  readonly isTunnelling: boolean;
  /** Starts H.245 before Connect, in the Setup if tunneling. */
  readonly isEarlyH245: boolean;
}

export interface H323TerminalInit {
  /** The session that may ask for the terminal's recent messages. */
  readonly session?: SessionHistory;
  readonly role: 'terminal' | 'mcu';
  readonly aliases: readonly H323Alias[];
  readonly displayName: string;
  readonly procedures: H323Procedures;
  /** Port for incoming calls, or 0 for any. The terminal listens only if this or `onCall` is set, and must listen in order to register. */
  readonly listenPort?: number;
  /** If absent, calls are rejected. */
  readonly onCall?: (call: H323IncomingCall) => void;
}

export interface H323Failure {
  /**
   * Stable identifier, shared with `sip` where possible: busy, declined, not-found, unavailable, timeout, cancelled,
   * auth-rejected, rejected, protocol, overload, or a cause from network-cause.ts.
   */
  readonly cause: string;
  /** Includes the peer's reason and Q.850 cause. */
  readonly detail: string;
  readonly fields?: ErrorFields;
  readonly side: 'target' | 'generator';
}

export interface H323RegisterInit {
  readonly gatekeeper: H323Address;
  /** For a gatekeeper with a host name: returns the addresses for a full registration, given the one in use. */
  readonly nextFailover?: (current: string | undefined) => Failover | undefined;
  readonly gatekeeperId: string | null;
  /** Sends a GRQ first. */
  readonly isDiscovering: boolean;
  readonly timeToLiveS: number;
  /** H.235.1. */
  readonly auth: { readonly user: string; readonly password: string } | null;
  readonly dueMs: number;
  readonly onEvent: (event: H323RegistrationEvent) => void;
}

export type H323RegistrationEvent =
  | { readonly kind: 'registered'; readonly atMs: number; readonly responseMs: number }
  /** The terminal is unregistered until `refresh`. `isTransient` means that a retry may succeed. */
  | ({ readonly kind: 'failed'; readonly isTransient: boolean; readonly atMs: number; readonly responseMs: number } & H323Failure)
  /** The gatekeeper no longer has the registration, and the terminal is registering again. */
  | ({ readonly kind: 'lost'; readonly sinceMs: number } & H323Failure)
  | { readonly kind: 'unregistered' }
  /** A RAS request other than RRQ completed. `responseMs` is null if it was rejected or timed out. */
  | {
      readonly kind: 'response';
      readonly request: 'GRQ' | 'ARQ' | 'BRQ' | 'DRQ' | 'URQ';
      readonly responseMs: number | null;
      readonly failure?: H323Failure;
    };

export interface CallIdentity {
  readonly direction: 'out' | 'in';
  /** Without the Q.931 call reference flag. */
  readonly callReference: number;
  /** Regenerated when the call is forwarded. */
  callId: Uint8Array;
  /** An MC may assign a different one. */
  conferenceId: Uint8Array;
}

export interface H323CallInit {
  readonly to: readonly H323Alias[];
  /** Null lets the gatekeeper resolve the destination. */
  readonly address: H323Address | null;
  /** Set if `address` is one of a host name's. The others are tried if no connection can be opened. */
  readonly failover?: Failover | undefined;
  readonly media: H323LocalMedia;
  /** Call rate in one direction, excluding content. The ARQ requests twice this. */
  readonly bitsPerSecond: number;
  readonly onEvent: H323EventListener;
}

export type H323EventListener = (event: H323CallEvent, atMs: number) => void;

/**
 * The last event is always 'failed' (never connected) or 'ended', unless the terminal or stack is closed. 'channels'
 * may precede 'connected' (early media), but 'opened' never does.
 */
export type H323CallEvent =
  | { readonly kind: 'proceeding' | 'alerting' | 'connected' }
  | H245Event
  | ({ readonly kind: 'failed' } & H323Failure)
  /** `by` is local, remote, gatekeeper, transport, protocol, cut, or the cause of an H.245 failure. */
  | { readonly kind: 'ended'; readonly by: string; readonly detail: string };

export interface H323Call {
  /** The address that an outgoing call's latest Setup was for. */
  readonly dialed?: H323Address | undefined;
  readonly direction: 'out' | 'in';
  /** Returns the open logical channels. */
  channels(): readonly LogicalChannel[];
  /** Whether the peer has put the call on hold with an empty capability set. */
  isPaused(): boolean;
  /** Sends DTMF digits as userInputIndication. */
  sendInput(digits: string): void;
  /** Asks for a keyframe on the incoming video channel. */
  requestFastUpdate(): void;
  /** Acquires the H.239 token and opens the content channel, or releases both. A 'response' event follows. */
  setContent(isPresenting: boolean): void;
  /** Holds or resumes with an empty capability set (H.323, 8.4.6). A 'response' event follows. */
  setHeld(isHeld: boolean): void;
  /** Sends a round-trip delay request. A 'response' event follows. */
  roundTrip(): void;
  /** Safe at any time. */
  hangUp(): void;
}

export type H323RejectReason = 'busy' | 'not-found' | 'declined' | 'unavailable' | 'overload';

export interface H323IncomingCall extends H323Call {
  readonly from: readonly H323Alias[];
  readonly to: readonly H323Alias[];
  /** The call identifier, in hex. */
  readonly id: string;
  /** The local address that the caller connected to. */
  readonly localHost: string;
  /** Must be called within `onCall`, unless the call is rejected there. */
  listen(onEvent: H323EventListener): void;
  /** Must precede `ring` and `answer`, but may be called after `onCall` returns. H.245 waits for it. */
  accept(media: H323LocalMedia): void;
  ring(): void;
  answer(): void;
  reject(reason: H323RejectReason): void;
}
