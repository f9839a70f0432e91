// Interfaces shared by the parts of the H.323 stack, so that no part imports the one that created it.

import type { TimerWheel, TimerWheelItem } from '../../base/timer-wheel.ts';
import type { EndpointType } from './codec/h225-common.ts';
import type { H323History } from './history.ts';
import type { RasClient } from './ras/client.ts';
import type { H323Address, H323Alias, H323Limits, H323StackInit, H323TerminalInit, H323Timers, Tcp } from './types.ts';

export interface TimerTarget extends TimerWheelItem {
  onWake(nowMs: number): void;
}

export interface StackCall {
  /** Emits the queued events and sends the queued messages. */
  flush(): void;
  cut(): void;
  /** Ends the call without notifying the peer or the listener. */
  abandon(): void;
}

export interface H323Core {
  readonly init: H323StackInit;
  readonly timers: H323Timers;
  readonly limits: H323Limits;
  readonly tcp: Tcp;
  readonly wheel: TimerWheel<TimerTarget>;
  readonly terminals: Set<{ close(): void }>;
  readonly connections: Set<{ destroy(): void }>;
  callCount: number;
  nowMs(): number;
  random(): number;
  count(kind: string): void;
  /** Schedules `flush` for the end of the current processing. */
  flushSoon(call: StackCall): void;
}

/** The view of a terminal that its calls get. */
export interface TerminalContext {
  readonly core: H323Core;
  readonly init: H323TerminalInit;
  readonly endpointType: EndpointType;
  readonly address: H323Address | null;
  readonly ras: RasClient | null;
  /** Absent if no examples are kept. */
  readonly history: H323History | undefined;
  readonly calls: Set<StackCall>;
}

/** The destination of a call. */
export interface H323Destination {
  readonly aliases: readonly H323Alias[];
  readonly address: H323Address | null;
}
