// Creates the state that all WebSocket endpoints with the same options share in one worker.

import type { Clock } from '../../base/clock.ts';
import type { Trace } from '../../base/trace.ts';
import type { LivePlan } from '../../plan/live-plan.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import type { ConnectionSettings } from '../http/transport/connection-settings.ts';
import { compileWebsocket } from './compile.ts';
import { clientKindFor, connectorFor } from './connect.ts';
import { DeliveryTracker } from './delivery-tracker.ts';
import { MessageIdParser } from './gap-detector.ts';
import { MessageReader } from './incoming.ts';
import { createWebsocketSeries } from './metrics.ts';
import type { ReconnectOptions, WebSocketConnectionOptions, WebSocketSessionOptions } from './options.ts';
import type { SocketGroup } from './reconnecting-socket.ts';
import { Rooms } from './rooms.ts';
import { UnsentMessages } from './unsent-messages.ts';

export type ReconnectingSocketOptions = WebSocketConnectionOptions &
  WebSocketSessionOptions & { readonly reconnect?: ReconnectOptions | undefined };

export interface SocketGroupInit {
  readonly recorder: Recorder;
  readonly clock: Clock;
  readonly link: ConnectionSettings;
  readonly trace?: Trace | undefined;
  readonly plan?: LivePlan | undefined;
  readonly admitTarget: (url: string) => void;
}

export function createSocketGroup(
  options: ReconnectingSocketOptions,
  { recorder, clock, link, admitTarget, trace, plan }: SocketGroupInit,
): SocketGroup {
  const compiled = compileWebsocket(options, recorder);
  const series = createWebsocketSeries(recorder);
  const { send, roundTrip } = options;
  return {
    options,
    reconnect: options.reconnect,
    compiled,
    series,
    deliveries: options.delivery?.broadcast === true ? new DeliveryTracker(series) : null,
    accounts: new Set(),
    countUnsent: send && roundTrip ? (lostMs) => new UnsentMessages(series, 1000 / send.rate, roundTrip.timeout, lostMs) : null,
    listening: options.delivery === undefined ? null : createListening(options, compiled.pauseMs, plan),
    link,
    clock,
    reader: new MessageReader(compiled.jsonPrefix),
    idParser: new MessageIdParser(),
    connect: connectorFor(clientKindFor(options), { options, link, subprotocols: compiled.subprotocols, clock, trace }),
    admitTarget,
    trace,
  };
}

function createListening(options: ReconnectingSocketOptions, ownPauseMs: number | null, plan?: LivePlan): SocketGroup['listening'] {
  return {
    rooms: options.delivery?.broadcast === true ? null : new Rooms(options),
    firstSenderMs: plan?.firstStartMs((behavior) => JSON.stringify(behavior).includes('message.sentAtMs')) ?? 0,
    stopMsOf: (id) => (id === null ? 0 : Math.min(id.untilMs, plan?.scaledStopMs(id.sender) ?? Infinity)),
    ownPauseMs,
    firstNumber: null,
    longestSender: null,
  };
}

/** Records what has become overdue. Call it once per second. */
export function flushSocketGroup({ clock, deliveries, accounts }: SocketGroup): void {
  const nowMs = clock.nowMs();
  deliveries?.evaluateExpired(nowMs);
  for (const account of accounts) account.report(nowMs);
}
