// Endpoint type `websocket`: a participant that connects, sends its opening messages, sends at a rate, and measures
// responses and messages from other participants. The scenario options are in options.ts, and one session is in
// participant.ts.

import type { EndpointFactory, EndpointType, GroupContext, ValidationEnvironment } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { hostPortOf } from '../../base/host-port.ts';
import { withoutThinkTimes } from '../../plan/short-waits.ts';
import { sessionRequests, totalTraffic } from '../../plan/traffic.ts';
import { requestNameOf } from '../../protocols/http/compile-request.ts';
import { compileSetupRequests } from '../../protocols/http/setup-requests.ts';
import { connectionSettingsOf, connectionSettingsProblems, fileReaderOf } from '../../protocols/http/transport/connection-settings.ts';
import { createHttpTransport } from '../../protocols/http/transport/transport.ts';
import { MESSAGE_NAMES } from '../../protocols/websocket/compile.ts';
import { websocketMetrics } from '../../protocols/websocket/metrics.ts';
import { sessionOnce } from '../../protocols/websocket/once.ts';
import { listSocketSteps } from '../../protocols/websocket/options.ts';
import { sendingMillicores, socketConnections, socketProblems, socketTraffic } from '../../protocols/websocket/preflight.ts';
import { createSocketGroup, flushSocketGroup } from '../../protocols/websocket/socket-group.ts';
import { optionsSchema, type WebsocketOptions } from './options.ts';
import { WebSocketEndpoint, type WebSocketEndpointGroup } from './participant.ts';

/** Millicores for an idle participant, measured on one core of an AMD EPYC. */
const MILLICORES_IDLE = 0.03;
/**
 * Millicores for a participant on the lightweight client, with one message and one ping every few seconds and joins
 * spread over a minute.
 */
const MILLICORES_LIGHTWEIGHT = 0.005;
/** Size of a worker's HTTP connection pool. Participants make few requests, so they share it. */
const CONNECTIONS_MAX = 64;

function check(options: WebsocketOptions, environment: ValidationEnvironment): Problem[] {
  return [...connectionSettingsProblems(options, environment), ...socketProblems(options)];
}

function targetsOf(options: WebsocketOptions): string[] {
  const { url, before, after, proxy } = options;
  return [...new Set([url, ...[...before, ...after].map((request) => request.url), ...(proxy === undefined ? [] : [proxy])])];
}

async function prepare(groupContext: GroupContext<WebsocketOptions>): Promise<EndpointFactory> {
  const { options, recorder, clock, admitTarget, trace, scenarioFolder } = groupContext;
  const readFile = fileReaderOf(scenarioFolder);
  const link = connectionSettingsOf(groupContext, options);
  for (const target of targetsOf(options)) if (hostPortOf(target) !== null && !target.includes('${')) admitTarget(target);
  const transport = createHttpTransport({
    clock,
    admitTarget,
    connections: 'shared',
    connectionsMax: CONNECTIONS_MAX,
    keepAlive: true,
    timeoutMs: Math.max(0, ...[...options.before, ...options.after].map(({ timeout }) => timeout)),
    link,
    metrics: null,
    trace,
  });
  const socketGroup = createSocketGroup(options, { ...groupContext, link });
  const group: WebSocketEndpointGroup = {
    socketGroup,
    transport,
    before: compileSetupRequests(options.before, recorder, 'ws_http_req_duration', readFile),
    after: compileSetupRequests(options.after, recorder, 'ws_http_req_duration', readFile),
  };
  return {
    create: (context) => new WebSocketEndpoint(group, context),
    flush: () => flushSocketGroup(socketGroup),
    async close() {
      await Promise.all([transport.close(), socketGroup.close?.()]);
    },
  };
}

export const endpointType: EndpointType<WebsocketOptions> = {
  type: 'websocket',
  summary: 'a WebSocket client that sends at a rate and measures round-trip time and delivery to other clients',
  clientFaults: ['cut', 'tcp-impairment'],
  options: optionsSchema,
  check,
  targets: targetsOf,
  metrics: websocketMetrics,
  tagValues: ({ steps, before, after }): Record<string, string[]> =>
    steps === undefined
      ? {}
      : {
          name: [
            ...listSocketSteps(steps).flatMap(({ step }) => step.name ?? []),
            ...[...before, ...after].map((call) => requestNameOf(call)),
          ],
        },
  names: MESSAGE_NAMES,
  costMillicores: (options) => MILLICORES_IDLE + sendingMillicores(options),
  traffic: (options, context) =>
    totalTraffic(socketTraffic(options, context), sessionRequests([...options.before, ...options.after], context)),
  connections(options) {
    const held = socketConnections(options);
    return held.listenerKb !== undefined ? { ...held, millicoresOfMany: MILLICORES_LIGHTWEIGHT } : held;
  },
  once: (options, stayMs) =>
    sessionOnce({ ...options, before: withoutThinkTimes(options.before), after: withoutThinkTimes(options.after) }, stayMs),
  sendsTraceContext: true,
  prepare,
};
