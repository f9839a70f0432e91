// Public interface of the SIP stack. A stack holds one group's signaling in one worker (sockets, transactions, timers),
// an agent is one participant, and a call is one dialog with its INVITE. Events are delivered through callbacks, with
// the clock time of the packet that caused them. Peer behavior never causes an exception.

import type { Clock } from '../../base/clock.ts';
import type { SessionHistory } from '../../base/trace/session-history.ts';
import type { Trace } from '../../base/trace/trace.ts';
import type { AttemptRoute } from '../../stats/attempt-rows.ts';
import type { GeneratorShare } from '../calls/types.ts';
import type { UdpNetwork } from '../media/udp/udp.ts';
import type { TlsSettings } from '../tcp/dial-init.ts';
import type { SipRequest } from './codec/message.ts';

export type SipTransportName = 'udp' | 'tcp' | 'tls';
export type HeaderPair = readonly [name: string, value: string];

/** RFC 3261, 17: the round-trip estimate, the maximum retransmission interval, and the maximum lifetime of a message in the network. */
export interface SipTimers {
  readonly t1Ms: number;
  readonly t2Ms: number;
  readonly t4Ms: number;
  /** How long a transaction waits for its response. Defaults to 64 * T1. */
  readonly timeoutMs?: number;
}

/** Anything beyond a limit is counted, and is rejected (503) or fails ('overload'). */
export interface SipLimits {
  /** Client and server transactions, including lingering ones. */
  readonly transactions: number;
  readonly calls: number;
  readonly connections: number;
  /** Queued bytes at which a connection counts as stuck. */
  readonly connectionQueueBytes: number;
  /** Maximum size of a message over TCP or TLS. */
  readonly messageBytes: number;
  readonly connectTimeoutMs: number;
  /** A connection whose message stays incomplete for this long is closed. */
  readonly partialMessageMs: number;
}

/** The inherited settings apply to outgoing connections. */
export interface SipTls extends Partial<TlsSettings> {
  /** PEM. Without a certificate and key the stack cannot listen, and receives requests only over connections that it opened. */
  readonly cert?: string;
  readonly key?: string;
}

/** Counted events that belong to no call. For 'malformed-KIND', see SipParseFailure. */
export type SipCountKind =
  | 'stray-response'
  | 'stray-request'
  | 'stray-ack'
  | 'forged'
  | 'late-response'
  | 'retransmission-sent'
  | 'retransmission-received'
  | 'forked-answer'
  | 'large-request'
  | 'keep-alive'
  | 'half-open'
  | 'connect-failed'
  | 'local-port-taken'
  | 'connection-lost'
  | 'connection-stuck'
  | 'oversized'
  | 'overload'
  | 'send-failed'
  | `malformed-${string}`;

export interface SipStackInit {
  readonly trace?: Trace | undefined;
  readonly clock: Pick<Clock, 'nowMs' | 'at' | 'cancel' | 'stalls'>;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  readonly network: UdpNetwork;
  readonly local: {
    /** IP literal to bind to. Also used in Via and Contact, unless `advertisedHost` is set. */
    readonly host: string;
    /** 0 or absent picks any free port. */
    readonly port?: number;
    /** Default transport for URIs that do not specify one. */
    readonly transport: SipTransportName;
    readonly advertisedHost?: string;
  };
  readonly tls?: SipTls;
  readonly timers?: Partial<SipTimers>;
  readonly limits?: Partial<SipLimits>;
  /**
   * Called once for each next hop (target, redirect, route, a peer's Contact) before anything is sent to it. It throws
   * if the hop is not an allowed target, and the request then fails with 'not-admitted'. Responses are not checked. If
   * absent, all hops are allowed.
   */
  readonly admit?: (host: string, port: number) => void;
  readonly onCount: (kind: SipCountKind, count: number) => void;
  /** Gets the time for which each incoming request of a call has waited for the generator. */
  readonly onReply?: (latenessMs: number) => void;
}

export interface SipAgentInit {
  /** The session that may ask for the agent's recent messages. */
  readonly session?: SessionHistory | undefined;
  /** Address of record, a URI: sip:alice@example.test. */
  readonly aor: string;
  /** User part of the Contact, which routes requests to this agent on a shared socket. Must be unique in the stack. */
  readonly contactUser: string;
  readonly displayName?: string;
  readonly auth: { readonly user: string; readonly password: string } | null;
  /** If false, only the retry after a challenge has credentials. By default, later requests reuse its nonce. */
  readonly reusesNonces?: boolean;
  /** URI of the proxy for all out-of-dialog requests, e.g. sip:10.0.0.1:5060;lr. */
  readonly outboundProxy: string | null;
  readonly localSocket: 'shared' | 'own';
  readonly userAgentName: string;
  /** The session interval to request (RFC 4028). Without it, a timer is used only when the peer requires it. */
  readonly sessionExpiresMs?: number | undefined;
  /** Use of RFC 3262 as the caller: 'supported' offers it, 'required' requires it, and 'off' (the default) omits it. */
  readonly reliableProvisionals?: 'off' | 'supported' | 'required';
  /** If absent, calls are rejected with 480. */
  readonly onInvite?: ((call: SipIncomingCall) => void) | undefined;
}

/** The cause of a failure, as it appears in the report. */
export type SipFailureCause =
  /** Timer B, F or H: no response, or no final response after a provisional one. */
  | 'timeout'
  /** The request could not be sent: connection refused or unknown host. */
  | 'transport'
  /** The request was not sent, because `admit` rejected the destination. */
  | 'not-admitted'
  /** The credentials were challenged again or got a 403, or there were none to send. */
  | 'auth-rejected'
  | 'cancelled'
  | 'busy'
  | 'declined'
  | 'not-found'
  | 'unavailable'
  | 'redirect-limit'
  /** Any other 4xx, 5xx or 6xx. */
  | 'rejected'
  | 'server-error'
  /** A 420, 421 or 422 that could not be resolved, a 2xx without SDP, or similar. */
  | 'protocol'
  /** A local limit was reached. */
  | 'overload';

export type NoResponseCause = Extract<SipFailureCause, 'timeout' | 'transport' | 'not-admitted' | 'overload'>;

/** A limit of the generator that has kept a request from being sent. `cause` is that of the report. */
export interface SipLimitReached {
  readonly cause: string;
  readonly detail: string;
}

/** The timing of an operation, up to the message that arrived at `atMs`. */
export interface SipTiming extends Required<GeneratorShare> {
  readonly atMs: number;
  /** The time spent waiting for the target. */
  readonly responseMs: number;
}

export interface SipFailure {
  readonly cause: SipFailureCause;
  /** Null if there was no response. */
  readonly status: number | null;
  /** The reason phrase, or the transport error. */
  readonly reason: string;
  /** From the Retry-After header. */
  readonly retryAfterMs: number | null;
  readonly atMs: number;
  /** Measured from the start, or from `dueMs` if given. */
  readonly responseMs: number;
}

export interface SipRegisterInit {
  /** Request-URI: sip:registrar.test. */
  readonly registrar: string;
  readonly expiresS: number;
  /** The scheduled start, from which the generator delay counts. Defaults to now. */
  readonly dueMs?: number;
  /** Fraction of the granted time after which the registration is refreshed. Defaults to 0.8. */
  readonly refreshFraction?: number;
  /** If absent, the registrations that share a UDP flow share one CRLF keep-alive. */
  readonly keepAlive?: SipKeepAlive | undefined;
  readonly onState: (event: SipRegistrationEvent) => void;
}

export interface SipKeepAlive {
  readonly method: 'crlf' | 'options' | 'stun';
  readonly intervalMs: number;
  /** Called when an OPTIONS or STUN request is sent. */
  readonly onRequest?: () => void;
  /** Called for OPTIONS and STUN, with null if there was no response. The agent then registers again. */
  readonly onResult: (responseMs: number | null, share?: GeneratorShare) => void;
}

export type SipRegistrationEvent =
  | (SipTiming & {
      readonly kind: 'registered';
      readonly expiresS: number;
      readonly isRefresh: boolean;
      /** Number of challenges that were answered. */
      readonly challenges: number;
    })
  /** The agent is unregistered, and does not retry unless `refresh` is called. */
  | ({ readonly kind: 'failed'; readonly isRefresh: boolean } & SipFailure)
  /** The flow of the binding has failed. The agent cannot be called until it has registered again, which it does itself. */
  | { readonly kind: 'lost'; readonly atMs: number }
  /** The last event: the response to `unregister`, or its failure, in which case the binding expires later. */
  | { readonly kind: 'unregistered'; readonly atMs: number; readonly status: number | null };

export interface InviteInit {
  /** Request-URI. */
  readonly target: string;
  /** If empty, the 'answered' event has the peer's offer, and the ACK waits for `answerOffer` or `hangUp`. */
  readonly sdp: string;
  readonly headers?: readonly HeaderPair[];
  readonly dueMs?: number;
  readonly onEvent: SipEventListener;
  /** If absent, a re-INVITE without an offer gets the last local SDP. */
  readonly offerSource?: OfferSource;
}

/** Serves re-INVITEs without an offer (RFC 3261, 14.2). */
export interface OfferSource {
  /** `respond` sends the offer in the 200 response, now or later. */
  readonly onRequest: (respond: (sdp: string) => void) => void;
  /** Receives the body of the ACK. */
  readonly onAnswer: (sdp: string | null) => void;
}

export type SipEventListener = (event: SipCallEvent, call: SipCall) => void;

/** A call's last event is always 'failed' (never established) or 'ended', unless the agent or stack is closed. */
export type SipCallEvent =
  | { readonly kind: 'trying'; readonly atMs: number }
  /** A 180, 183 or similar. Forks may cause several. One that arrives after its 200 is only counted, as 'late-response'. */
  | ({
      readonly kind: 'ringing';
      readonly status: number;
      readonly isReliable: boolean;
      readonly sdp: string | null;
    } & SipTiming)
  /** The local INVITE got its 2xx (the ACK is already sent), or the local 2xx got its ACK. `sdp` is the peer's answer or offer. */
  | ({ readonly kind: 'answered'; readonly status: number; readonly sdp: string } & SipTiming)
  | ({ readonly kind: 'failed' } & SipFailure)
  /** `responseMs` is the time from a local BYE to its final response, or null if there was no such response. */
  | (GeneratorShare & {
      readonly kind: 'ended';
      readonly by: 'local' | 'remote' | 'timeout' | 'session-timer' | 'transport' | 'protocol' | 'cut';
      readonly reason: string;
      readonly atMs: number;
      readonly responseMs: number | null;
      /** The status with which the peer rejected the BYE. The call ends regardless. */
      readonly rejectedWith?: number;
      readonly limit?: SipLimitReached | undefined;
    })
  /** A re-INVITE or UPDATE with an offer, which must be answered now or later. Without a listener, the last local SDP is resent. */
  | { readonly kind: 'offer'; readonly method: 'INVITE' | 'UPDATE'; readonly sdp: string; readonly atMs: number; readonly offer: PeerOffer }
  /** The final response to a local in-call request other than BYE. `status` is null if none arrived. */
  | ({
      readonly kind: 'response';
      readonly method: 'INVITE' | 'UPDATE' | 'INFO' | 'OPTIONS' | 'REFER';
      readonly status: number | null;
      readonly cause: SipFailureCause | null;
      readonly limit?: SipLimitReached | undefined;
      readonly sdp: string | null;
    } & SipTiming)
  /**
   * The peer asks for a transfer. It is declined unless the listener calls `accept` at once. That returns a function that reports
   * the status of the new call, until a final one.
   */
  | { readonly kind: 'refer'; readonly target: ReferTarget; readonly atMs: number; readonly accept: () => (status: number) => void }
  /** A NOTIFY for a local REFER, which can follow the peer's BYE. `status` is that of the transferee's call to the target, if stated. */
  | ({ readonly kind: 'refer-progress'; readonly status: number | null; readonly isTerminated: boolean } & SipTiming)
  /** An incoming call is to replace this one (RFC 3891). The listener must answer or reject it. */
  | { readonly kind: 'replace'; readonly call: SipIncomingCall }
  | { readonly kind: 'info'; readonly contentType: string; readonly body: string; readonly atMs: number };

export interface ReferTarget {
  readonly uri: string;
  /** Null for a tel URI. */
  readonly address: { readonly host: string; readonly port: number } | null;
  /** For the INVITE: Referred-By and Replaces. */
  readonly headers: readonly HeaderPair[];
}

export interface PeerOffer {
  readonly answer: (sdp: string) => void;
  /** Rejects the offer with 488. The session is unchanged. */
  readonly reject: () => void;
}

export interface SipCall {
  readonly direction: 'out' | 'in';
  readonly callId: string;
  readonly state: () => 'early' | 'established' | 'ending' | 'over';
  /** Clock time at which the INVITE was sent or scheduled (outgoing), or received (incoming). */
  readonly startedAtMs: number;
  /** Sends a BYE if established, a CANCEL if outgoing (the call fails with 'cancelled'), or a 480 if incoming. Safe at any time. */
  readonly hangUp: () => void;
  /** Sends a new offer, and retries automatically after glare (491, or 500 with a short Retry-After). The result is a 'response' event. */
  readonly reinvite: (sdp: string) => void;
  /** Returns when the offer that awaits its response was sent. Null while there is none, as during the wait after glare. */
  pendingOfferSentMs(): number | null;
  readonly update: (sdp?: string) => void;
  readonly info: (contentType: string, body: string) => void;
  /** Asks for a keyframe (RFC 5168). Support is optional, so no 'response' event follows. */
  readonly requestFastUpdate: () => void;
  readonly options: () => void;
  /** Asks the peer to call `target`, and with `replaces` to take over that call. A 'response' and 'refer-progress' events follow. */
  readonly refer: (target: string, replaces?: SipCall) => void;
}

export interface SipOutgoingCall extends SipCall {
  readonly direction: 'out';
  /** The servers that have handled the latest INVITE. */
  readonly route: AttemptRoute | undefined;
  /** Sends the answer to a delayed offer in the ACK (RFC 3261, 13.2.1). */
  answerOffer(sdp: string): void;
}

export interface SipIncomingCall extends SipCall {
  readonly direction: 'in';
  readonly request: SipRequest;
  /** The offer, or null if the INVITE had none. The local 2xx then carries the offer, and the ACK the answer. */
  readonly sdp: string | null;
  /** Sets the listener for later events. Must be called within `onInvite`. */
  readonly listen: (onEvent: SipEventListener) => void;
  /**
   * Sends a provisional response, by default 180. It is reliable only if the caller supports 100rel, and is then
   * retransmitted until its PRACK.
   */
  readonly ring: (status?: number, options?: { readonly isReliable?: boolean; readonly sdp?: string }) => void;
  readonly answer: (sdp: string) => void;
  readonly reject: (status: number, reason?: string, headers?: readonly HeaderPair[]) => void;
}

export interface SipRequestInit {
  readonly method: 'OPTIONS';
  readonly target: string;
  readonly onResult: (result: SipRequestResult) => void;
}

/** A final response with any status, or the lack of one. */
export type SipRequestResult =
  | ({ readonly status: number; readonly reason: string; readonly cause: null } & SipTiming)
  | ({ readonly status: null } & Omit<SipFailure, 'status'>);
