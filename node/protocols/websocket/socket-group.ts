// Creates the state that all WebSocket endpoints with the same options share in one worker.

import type { GroupContext } from '../../api/endpoint.ts';
import type { LivePlan } from '../../plan/live-plan.ts';
import type { ConnectionSettings } from '../http/transport/connection-settings.ts';
import { CloseQueue } from './close-queue.ts';
import { compileWebsocket } from './compile.ts';
import { clientKindFor, connectorFor } from './connect.ts';
import { DeliveryTracker } from './delivery-tracker.ts';
import { MessageIdParser } from './gap-detector.ts';
import { MessageReader } from './incoming.ts';
import { createWebsocketSeries, type WebsocketSeries } from './metrics.ts';
import type { ReconnectOptions, SocketOptions } from './options.ts';
import type { SocketGroup } from './reconnecting-socket.ts';
import { Rooms } from './rooms.ts';
import { LATE_MS } from './socket-account.ts';
import { transportConnectorFor } from './transports/connector.ts';
import { createTransportHttp } from './transports/group.ts';
import { selectTransports } from './transports/selection.ts';
import { UnsentMessages } from './unsent-messages.ts';

export type ReconnectingSocketOptions = SocketOptions & { readonly reconnect?: ReconnectOptions | undefined };

interface SocketGroupInit extends Pick<GroupContext<unknown>, 'recorder' | 'clock' | 'wallNowMs' | 'trace' | 'plan' | 'admitTarget'> {
  readonly link: ConnectionSettings;
}

export function createSocketGroup(options: ReconnectingSocketOptions, init: SocketGroupInit): SocketGroup {
  const { recorder, clock, link, admitTarget, trace, plan } = init;
  const compiled = compileWebsocket(options, recorder);
  const series = createWebsocketSeries(recorder);
  const { send, roundTrip } = options;
  return {
    options,
    reconnect: options.reconnect,
    compiled,
    series,
    deliveries: options.delivery?.broadcast === true ? new DeliveryTracker(series) : null,
    closeQueue: new CloseQueue(clock),
    accounts: new Set(),
    countUnsent:
      send && roundTrip ? (lostMs, lostSeries) => new UnsentMessages(lostSeries, 1000 / send.rate, roundTrip.timeout, lostMs) : null,
    listening: options.delivery === undefined ? null : createListening(options, compiled.pauseMs, plan),
    link,
    clock,
    reader: new MessageReader(compiled.jsonPrefix),
    idParser: new MessageIdParser(),
    reordering: { windowMs: options.delivery?.reorderWindow ?? LATE_MS, overdueAfterMs: LATE_MS, longestDelayMs: null },
    ...createConnector(options, compiled.subprotocols, series, init),
    admitTarget,
    trace,
  };
}

function createConnector(
  options: ReconnectingSocketOptions,
  subprotocols: readonly string[],
  series: WebsocketSeries,
  { clock, wallNowMs, link, admitTarget, trace }: SocketGroupInit,
): Pick<SocketGroup, 'connect' | 'selection' | 'close'> {
  const kind = clientKindFor(options);
  const settings = { options, link, subprotocols, clock, trace };
  const selection = selectTransports(options);
  if (selection === null) return { selection, connect: connectorFor(kind, settings) };
  const http = createTransportHttp({ clock, link, admitTarget });
  const connect = transportConnectorFor(selection.protocol, kind, { ...settings, http, wallNowMs, series });
  return { selection, connect, close: http.close };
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
