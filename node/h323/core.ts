// What the parts of a stack share and know of each other, so that none imports the one that made it.

import type { Wheel, WheelItem } from '../base/deadlines.ts';
import type { EndpointType } from '../wire/h323/h225-common.ts';
import type { Ras } from './ras/types.ts';
import type { Address, Alias, H323Limits, H323StackInit, H323Timers, Tcp, TerminalInit } from './types.ts';

export interface Sleeper extends WheelItem {
  onWake(nowMs: number): void;
}

export interface StackCall {
  /** Tells and sends what has gathered. */
  settle(): void;
  cut(): void;
  /** Ends it without a word to peer or listener. */
  abandon(): void;
}

export interface Core {
  readonly init: H323StackInit;
  readonly timers: H323Timers;
  readonly limits: H323Limits;
  readonly tcp: Tcp;
  readonly wheel: Wheel<Sleeper>;
  readonly terminals: Set<{ close(): void }>;
  readonly connections: Set<{ destroy(): void }>;
  callCount: number;
  nowMs(): number;
  count(kind: string): void;
  /** Once the work at hand is done. */
  settleSoon(call: StackCall): void;
}

/** A terminal, as its calls see it. */
export interface Home {
  readonly core: Core;
  readonly init: TerminalInit;
  readonly endpointType: EndpointType;
  readonly address: Address | null;
  readonly ras: Ras | null;
  readonly calls: Set<StackCall>;
}

export interface CallIdentity {
  readonly direction: 'out' | 'in';
  readonly callReference: number;
  /** Anew when it is forwarded. */
  callId: Uint8Array;
  /** An MC may name another. */
  conferenceId: Uint8Array;
}

/** Whom a call is for. */
export interface Destination {
  readonly aliases: readonly Alias[];
  readonly address: Address | null;
}
