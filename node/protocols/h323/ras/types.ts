// The types of the RAS client in client.ts (H.225.0, section 7), which serves one terminal. Events
// are never emitted synchronously from a method call. Rates are per direction, whereas the wire format has the sum of
// both.

import type { H323History } from '../history.ts';
import type { CallIdentity, H323Address, H323Alias, H323Failure, H323StackInit, H323TerminalInit } from '../types.ts';

export interface RasComponents
  extends Pick<H323StackInit, 'clock' | 'wallMs' | 'random' | 'network' | 'host' | 'product' | 'admit' | 'onCount' | 'trace'> {
  readonly rasMs: number;
  readonly history?: H323History | undefined;
}

export interface RasTerminal extends Pick<H323TerminalInit, 'role' | 'aliases'> {
  /** The call signaling address advertised to peers. It must be unique, because gatekeepers identify terminals by it. */
  readonly address: H323Address;
}

export interface AdmissionInit extends Readonly<CallIdentity> {
  /** The callee of an outgoing call, or the caller of an incoming one. */
  readonly peerAliases: readonly H323Alias[];
  readonly peerAddress: H323Address | null;
  readonly bitsPerSecond: number;
}

export interface Grant {
  /** Destination of the Setup, already checked by `admit`. For an incoming call, the local address. */
  readonly address: H323Address;
  /** Destination aliases for the Setup, which the gatekeeper may have rewritten. */
  readonly peerAliases: readonly H323Alias[];
  /** May be less than requested. */
  readonly bitsPerSecond: number;
  /** For the Setup's endpointIdentifier. Null unless the gatekeeper routes the call. */
  readonly endpointId: string | null;
  /** The ACF's tokens, unchanged. They prove the admission in the Setup. */
  readonly tokens?: Uint8Array;
}

/** The first event is `onAdmitted` or `onRejected`. No event follows `onRejected`, `onDropped` or `disengage`. */
export interface AdmissionListener {
  onAdmitted(grant: Grant): void;
  onRejected(failure: H323Failure): void;
  /** Reports the permitted rate, after `requestBandwidth` (the previous rate if rejected) or a BRQ from the gatekeeper. */
  onBandwidth(bitsPerSecond: number): void;
  /** The gatekeeper has ended the call. */
  onDropped(detail: string): void;
}
