// The face of the H.323 stack: what an endpoint type asks of it and what it is told. A stack is one group's signalling
// in one worker (sockets, timers, bounds); a terminal is one participant; a call is one H.225.0 connection with its H.245
// session. Everything is told through plain callbacks, never within a call of ours. Nothing throws for what a peer does.

import type { Clock } from '../base/clock.ts';
import type { ErrorFields } from '../base/error-fields.ts';
import type { Trace } from '../base/trace.ts';
import type { UdpNetwork } from '../media/udp.ts';
import type { Address, Alias } from './addresses.ts';
import type { Channel, ControlEvent, LocalMedia } from './control/types.ts';

export type { Address, Alias };

export interface H323Timers {
  /** For a TCP connection, and for the rest of a packet that has begun. */
  readonly connectMs: number;
  /** T303: from Setup to the first answer. */
  readonly setupMs: number;
  /** T301: from the first answer to Connect. */
  readonly ringMs: number;
  /** T101 to T109 of H.245: for the answer to any request. */
  readonly controlMs: number;
  /** For the answer to a RAS request, which is sent three times. */
  readonly rasMs: number;
}

/** Overflow is counted, and the newcomer refused. */
export interface H323Limits {
  readonly calls: number;
  /** Connections to one terminal that have sent no Setup yet. */
  readonly strangers: number;
  /** Bytes waiting in one connection before it counts as stuck. */
  readonly connectionQueueBytes: number;
}

/** TCP from and at the stack's address. */
export interface Tcp {
  connect(to: Address, reader: PipeReader): Pipe;
  /** Port 0: any. A connection that gets no reader is closed. */
  listen(port: number, onPipe: (pipe: Pipe, from: Address) => PipeReader | null): Promise<TcpListener>;
}

export interface TcpListener {
  readonly port: number;
  /** Its connections stay. */
  close(): void;
}

export interface Pipe {
  localHost(): string;
  /** Written, and not taken by the kernel yet. */
  queuedBytes(): number;
  write(bytes: Uint8Array): void;
  destroy(): void;
}

/** Hears nothing within a call of its own. */
export interface PipeReader {
  /** Of an outgoing connection. */
  onOpen(): void;
  /** Valid during the call only. */
  onBytes(bytes: Uint8Array): void;
  /** The system's error code; null: the peer has closed. */
  onEnd(code: string | null): void;
}

export interface H323StackInit {
  readonly trace?: Trace | undefined;
  readonly clock: Pick<Clock, 'nowMs' | 'at' | 'cancel'>;
  /** For the time stamps of H.235. */
  readonly wallMs: () => number;
  /** 0 <= x < 1. */
  readonly random: () => number;
  readonly network: UdpNetwork;
  /** Absent: Node's sockets. */
  readonly tcp?: Tcp;
  /** IP literal to bind to; a wildcard for terminals that do not register. */
  readonly host: string;
  /** What peers are told in its place, behind a NAT. */
  readonly advertisedHost?: string;
  readonly product: string;
  readonly timers?: Partial<H323Timers>;
  readonly limits?: Partial<H323Limits>;
  /** Asked before anything goes to an address, also one that a peer named; throws for where nobody invited us. */
  readonly admit?: (host: string, port: number) => void;
  /** What was malformed, for nobody, forged or sent again ('retransmission-sent'), as one word of a small set. */
  readonly onCount: (kind: string, count: number) => void;
}

/** Made by `createH323Stack` of stack.ts. */
export interface H323Stack {
  /** Rejects with the error of a socket. */
  createTerminal(init: TerminalInit): Promise<Terminal>;
  gauges(): { readonly terminals: number; readonly calls: number; readonly connections: number };
  /** Nothing is sent or told any more. */
  close(): Promise<void>;
}

/** What we offer or accept; a peer that will not gets the next best. */
export interface Procedures {
  readonly isFastConnect: boolean;
  readonly isTunnelling: boolean;
  /** H.245 begins before Connect: in the Setup where it is tunnelled. */
  readonly isEarlyH245: boolean;
}

export interface TerminalInit {
  readonly role: 'terminal' | 'mcu';
  readonly aliases: readonly Alias[];
  readonly displayName: string;
  readonly procedures: Procedures;
  /** Where calls come in; 0: any. One that registers needs it or `onCall`: without both it does not listen. */
  readonly listenPort?: number;
  /** Absent: calls are refused. */
  readonly onCall?: (call: IncomingCall) => void;
}

export interface Terminal {
  /** Null: it does not listen. */
  readonly address: Address | null;
  /** From then on its calls ask for admission. */
  register(init: RegisterInit): Registration;
  call(init: CallInit): H323Call;
  /** Its network was gone for a moment: calls end without a word, and it registers anew. */
  cut(): void;
  /** Drops calls and registration without a word to anybody. */
  close(): void;
}

export interface H323Failure {
  /**
   * One word of a small set, that of `sip` where it has one: busy, declined, not-found, unavailable, timeout, cancelled,
   * auth-rejected, rejected, protocol, overload, and those of base/network-cause.ts.
   */
  readonly cause: string;
  /** With the peer's own reason and Q.850 cause. */
  readonly detail: string;
  readonly fields?: ErrorFields;
  readonly side: 'target' | 'generator';
}

export interface RegisterInit {
  readonly gatekeeper: Address;
  readonly gatekeeperId: string | null;
  /** GRQ comes first. */
  readonly isDiscovering: boolean;
  readonly timeToLiveS: number;
  /** H.235.1. */
  readonly auth: { readonly user: string; readonly password: string } | null;
  readonly dueMs: number;
  readonly onEvent: (event: RegistrationEvent) => void;
}

export type RegistrationEvent =
  | { readonly kind: 'registered'; readonly atMs: number; readonly responseMs: number }
  /** Not registered (any more) until `refresh`. `isPassing`: another attempt may go well. */
  | ({ readonly kind: 'failed'; readonly isPassing: boolean; readonly atMs: number; readonly responseMs: number } & H323Failure)
  | { readonly kind: 'unregistered' }
  /** The end of a RAS request other than RRQ. `responseMs` is null where it was refused or not answered. */
  | { readonly kind: 'response'; readonly request: 'GRQ' | 'ARQ' | 'BRQ' | 'DRQ' | 'URQ'; readonly responseMs: number | null };

export interface Registration {
  state(): 'registering' | 'registered' | 'failed' | 'unregistering' | 'unregistered';
  refresh(): void;
  unregister(): void;
}

export interface CallInit {
  readonly to: readonly Alias[];
  /** Null: where the gatekeeper says. */
  readonly address: Address | null;
  readonly media: LocalMedia;
  /** The call's rate in one direction, without content; the gatekeeper is asked for twice that. */
  readonly bitsPerSecond: number;
  readonly onEvent: CallListener;
}

export type CallListener = (event: CallEvent, atMs: number) => void;

/**
 * The last is 'failed' (it was never connected) or 'ended', and one of them always comes unless terminal or stack is
 * closed. 'channels' may come before 'connected' (early media); 'opened' never does.
 */
export type CallEvent =
  | { readonly kind: 'proceeding' | 'alerting' | 'connected' }
  | ControlEvent
  | ({ readonly kind: 'failed' } & H323Failure)
  /** `by`: local, remote, gatekeeper, transport, protocol, cut, or the cause of a failure of H.245. */
  | { readonly kind: 'ended'; readonly by: string; readonly detail: string };

export interface H323Call {
  readonly direction: 'out' | 'in';
  /** Those that are open now. */
  channels(): readonly Channel[];
  /** The peer holds us, by an empty capability set. */
  isPaused(): boolean;
  /** By userInputIndication. */
  sendInput(digits: string): void;
  /** H.239: takes the token and opens the channel, or gives both up; a 'response' follows. */
  setContent(isPresenting: boolean): void;
  /** By an empty capability set (H.323, 8.4.6); a 'response' follows. */
  setHeld(isHeld: boolean): void;
  /** A 'response' follows. */
  roundTrip(): void;
  /** Safe at any time. */
  hangUp(): void;
}

export type Refusal = 'busy' | 'not-found' | 'declined' | 'unavailable' | 'overload';

export interface IncomingCall extends H323Call {
  readonly from: readonly Alias[];
  readonly to: readonly Alias[];
  /** The call's identifier, in hex. */
  readonly id: string;
  /** Ours, as the caller reached it. */
  readonly localHost: string;
  /** Within `onCall`, unless it is rejected there. */
  listen(onEvent: CallListener): void;
  /** Before `ring` and `answer`, at once or later; H.245 waits for it. */
  accept(media: LocalMedia): void;
  ring(): void;
  answer(): void;
  reject(why: Refusal): void;
}
