// Creates an H.323 stack, which holds the state shared by its terminals, and defines the default timers and limits.

import { TimerWheel } from '../../base/timer-wheel.ts';
import { endpointTypeOf } from './addresses.ts';
import { EndpointType } from './codec/h225-common.ts';
import { constantPer } from './codec/per/codec.ts';
import type { H323Core, StackCall, TimerTarget } from './core.ts';
import { createNodeTcp } from './tcp.ts';
import { H323Terminal } from './terminal.ts';
import type { H323Limits, H323StackInit, H323TerminalInit, H323Timers } from './types.ts';

const defaultTimers: H323Timers = {
  connectMs: 5000,
  // H.225.0 requires at least 4 s. A loaded bridge that takes longer is slow, not down.
  setupMs: 10_000,
  ringMs: 180_000,
  controlMs: 10_000,
  rasMs: 3000,
};

const defaultLimits: H323Limits = {
  calls: 100_000,
  // Each may hold an unfinished packet of 64 KiB.
  unidentifiedConnections: 4096,
  connectionQueueBytes: 256 * 1024,
};

export type H323Stack = ReturnType<typeof createH323Stack>;

export function createH323Stack(init: H323StackInit) {
  const core = createCore(init);
  const endpointTypes = {
    terminal: constantPer(EndpointType, endpointTypeOf('terminal', init.product)),
    mcu: constantPer(EndpointType, endpointTypeOf('mcu', init.product)),
  };
  let isClosed = false;
  return {
    /** Rejects with a socket error. */
    async createTerminal(terminalInit: H323TerminalInit): Promise<H323Terminal> {
      const { role, listenPort, onCall } = terminalInit;
      const terminal = new H323Terminal(core, endpointTypes[role], terminalInit);
      if (listenPort !== undefined || onCall !== undefined) await terminal.listen(listenPort ?? 0);
      if (isClosed) {
        terminal.close();
        throw new Error('the stack is closed');
      }
      core.terminals.add(terminal);
      return terminal;
    },
    gauges: () => ({ terminals: core.terminals.size, calls: core.callCount, connections: core.connections.size }),
    /** Stops all further messages and events. */
    async close() {
      isClosed = true;
      for (const terminal of core.terminals) terminal.close();
      for (const connection of core.connections) connection.destroy();
      core.wheel.close();
    },
  };
}

function createCore(init: H323StackInit): H323Core {
  const callsToFlush: StackCall[] = [];
  const flushCalls = (): void => {
    for (const call of callsToFlush.splice(0)) call.flush();
  };
  return {
    init,
    timers: { ...defaultTimers, ...init.timers },
    limits: { ...defaultLimits, ...init.limits },
    tcp: init.tcp ?? createNodeTcp(init.host, init.clock),
    wheel: new TimerWheel<TimerTarget>(init.clock, (target, nowMs) => target.onWake(nowMs)),
    terminals: new Set(),
    connections: new Set(),
    callCount: 0,
    nowMs: () => init.clock.nowMs(),
    random: init.random,
    count: (kind) => init.onCount(kind, 1),
    flushSoon(call) {
      if (callsToFlush.push(call) === 1) queueMicrotask(flushCalls);
    },
  };
}
