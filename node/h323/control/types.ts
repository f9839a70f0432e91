// The face of a call's H.245 session, fast connect included: PDUs and time in, PDUs and events out. It has no socket
// and no timer, and does not know whether it is tunnelled.

import type { Address } from '../addresses.ts';

export type ChannelKind = 'audio' | 'video' | 'content';

export interface LocalStream {
  /** By preference, as SDP names them: PCMU, PCMA, G722, G7221, opus, H263, H264. */
  readonly codecs: readonly string[];
  readonly bitsPerSecond: number;
  /** Of the audio that we send. */
  readonly ptimeMs?: number;
  readonly rtp: Address;
  readonly rtcp: Address;
}

/** Calls that are given the same object share what is encoded from it. */
export interface LocalMedia extends Readonly<Record<ChannelKind, LocalStream | null>> {
  /** RFC 4733. */
  readonly hasTelephoneEvents: boolean;
}

/** A logical channel: one direction of one kind. */
export interface Channel {
  readonly kind: ChannelKind;
  readonly direction: 'send' | 'receive';
  readonly codec: { readonly name: string; readonly clockRateHz: number };
  readonly payloadType: number;
  /** Of audio: the longest packets that its receiver takes. */
  readonly ptimeMs: number | null;
  /** Of audio: as its receiver takes telephone events; null: it does not, or has not said yet. */
  readonly dtmfPayloadType: number | null;
  /** Of one that we send, where its receiver has set a limit: by its capabilities, or by flow control. 0: send nothing. */
  readonly bitsPerSecondMax?: number;
  /** The peer's. Of a channel that we receive, RTP is the port below its RTCP. */
  readonly rtp: Address;
  readonly rtcp: Address;
}

export type ControlRequest = 'TCS' | 'MSD' | 'OLC' | 'round-trip' | 'content' | 'hold';

export type ControlEvent =
  /** One was opened, changed or closed; or a pause began or ended. */
  | { readonly kind: 'channels' }
  /** Once: our channels are answered, so media can flow. `declined`: what we wished to send and cannot. */
  | { readonly kind: 'opened'; readonly declined: readonly ChannelKind[] }
  /** The end of a request of ours. `refusal`: one word; null: it went well. */
  | { readonly kind: 'response'; readonly request: ControlRequest; readonly responseMs: number; readonly refusal: string | null }
  | { readonly kind: 'input'; readonly digits: string }
  /** The peer wants a whole picture. */
  | { readonly kind: 'fast-update'; readonly of: ChannelKind };

/** The call that a session belongs to. */
export interface ControlOwner {
  nowMs(): number;
  random(): number;
  sendControl(pdu: Uint8Array): void;
  onControl(event: ControlEvent): void;
  /** The session is over. `cause`: 'remote' for the peer's endSessionCommand, else e.g. msd-timeout, no-common-codec. */
  onControlEnd(cause: string, detail: string): void;
  count(kind: string): void;
}

export interface ControlInit {
  readonly media: LocalMedia;
  readonly role: 'terminal' | 'mcu';
  /** For any answer. It runs from `openChannels` at the earliest: a callee may leave early H.245 lying while it rings. */
  readonly timeoutMs: number;
  /** What an MCU is told that asks who we are. */
  readonly name?: string;
}

/** Made by `createControl(owner, init)` of session.ts. Events are told at the end of a method, and may call the next. */
export interface Control {
  /** Caller: the fastStart of its Setup. */
  offerFast(): Uint8Array[];
  /** Callee: the fastStart of its answer; empty: refused. */
  answerFast(offers: readonly Uint8Array[]): Uint8Array[];
  /** Caller: the callee's fastStart. */
  takeFast(accepted: readonly Uint8Array[]): void;
  /** PDUs can be sent: capabilities and master-slave determination begin. Again: its first ones were ignored, and go anew. */
  start(): void;
  /** Fast connect is settled either way: what it has not opened is opened as soon as the session is ready. */
  openChannels(): void;
  /** One PDU or several in a row. Starts the session, if need be. */
  receive(bytes: Uint8Array): void;
  /** When `expire` is due; Infinity: never. */
  dueMs(): number;
  expire(): void;
  channels(): readonly Channel[];
  isPaused(): boolean;
  sendInput(digits: string): void;
  setContent(isPresenting: boolean): void;
  setHeld(isHeld: boolean): void;
  roundTrip(): void;
  /** Sends endSessionCommand, if it was started; also after `onControlEnd`. */
  end(): void;
}
