// What a terminal and its calls need of a gatekeeper (H.225.0, section 7): `new RasClient(components, terminal, init)` of
// client.ts is one terminal's registration. Nothing is told within a call of ours. Rates are those of one direction;
// the wire has both together.

import type { Signer } from '../../wire/h323/h235-auth.ts';
import type { Address, Alias, H323Failure, H323StackInit, Registration, TerminalInit } from '../types.ts';

/** One for all terminals of a stack. */
export interface RasComponents
  extends Pick<H323StackInit, 'clock' | 'wallMs' | 'random' | 'network' | 'host' | 'product' | 'admit' | 'onCount' | 'trace'> {
  readonly rasMs: number;
}

export interface RasTerminal extends Pick<TerminalInit, 'role' | 'aliases'> {
  /** Where it takes calls, as peers are told. Its own: gatekeepers tell terminals apart by it. */
  readonly address: Address;
}

export interface Ras extends Registration {
  /** Waits for a registration that is under way; is refused when there is none. */
  admit(init: AdmissionInit, listener: AdmissionListener): Admission;
  /** For Q.931: `tokens()` go into cryptoTokens, then `seal` takes the message without TPKT. Null without a password. */
  readonly signer: Signer | null;
  /** Forgets its admissions without a word, and registers anew. */
  cut(): void;
  /** Tells of goodbyes that are overdue; after that nothing is sent or told. */
  close(): void;
}

export interface AdmissionInit {
  readonly direction: 'out' | 'in';
  /** Without the flag of Q.931. */
  readonly callReference: number;
  readonly callId: Uint8Array;
  readonly conferenceId: Uint8Array;
  /** Whom we call, or who calls us. */
  readonly peerAliases: readonly Alias[];
  readonly peerAddress: Address | null;
  readonly bitsPerSecond: number;
}

export interface Grant {
  /** Where the Setup goes; `admit` has let it pass. For an incoming call our own. */
  readonly address: Address;
  /** Whom the Setup names: the gatekeeper may have rewritten it. */
  readonly peerAliases: readonly Alias[];
  /** May be less than was asked for. */
  readonly bitsPerSecond: number;
  /** For the Setup's endpointIdentifier; null unless the call goes through the gatekeeper. */
  readonly endpointId: string | null;
  /** The ACF's, as they came: the Setup shows with them that it was admitted. */
  readonly tokens?: Uint8Array;
}

/** `onAdmitted` or `onRefused` comes first. Nothing follows `onRefused`, `onDropped` or `disengage`. */
export interface AdmissionListener {
  onAdmitted(grant: Grant): void;
  onRefused(failure: H323Failure): void;
  /** What the call may use from now on: after `requestBandwidth` (the old rate if refused), or by the gatekeeper's order. */
  onBandwidth(bitsPerSecond: number): void;
  /** The gatekeeper has ended the call. */
  onDropped(detail: string): void;
}

export interface Admission {
  /** BRQ, for a call that is admitted. One `onBandwidth` follows; a later request replaces one that is under way. */
  requestBandwidth(bitsPerSecond: number): void;
  /** DRQ. Safe at any time, also twice and before the gatekeeper has answered. */
  disengage(): void;
}
