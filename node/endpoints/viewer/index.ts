// Endpoint type `viewer`: a webcast attendee that logs in, watches the stream, and at the same time keeps a WebSocket
// open for events, chat and polls. It combines the components of the `hls` and `websocket` types.

import type { EndpointFactory, EndpointType, GroupContext, OncePlan, ValidationEnvironment } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { hostPortOf } from '../../base/host-port.ts';
import type { HeldConnectionsByUrl } from '../../plan/held-connections.ts';
import { withoutThinkTimes } from '../../plan/short-waits.ts';
import { NO_TRAFFIC, sessionRequests, totalTraffic } from '../../plan/traffic.ts';
import { createHlsSeries, hlsMetrics } from '../../protocols/hls/metrics.ts';
import { HlsViewerGroup } from '../../protocols/hls/playback-session.ts';
import { PLAYER_CONNECTIONS, playerTraffic } from '../../protocols/hls/traffic.ts';
import { streamProblems } from '../../protocols/hls/viewer.ts';
import { compileSetupRequests } from '../../protocols/http/setup-requests.ts';
import { connectionSettingsOf, connectionSettingsProblems, fileReaderOf } from '../../protocols/http/transport/connection-settings.ts';
import { MESSAGE_NAMES } from '../../protocols/websocket/compile.ts';
import { websocketMetrics } from '../../protocols/websocket/metrics.ts';
import { sessionOnce } from '../../protocols/websocket/once.ts';
import { sendingMillicores, socketConnections, socketProblems, socketTraffic } from '../../protocols/websocket/preflight.ts';
import { createSocketGroup, flushSocketGroup } from '../../protocols/websocket/socket-group.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import { optionsSchema, type ViewerOptions } from './options.ts';
import { ViewerEndpoint, type ViewerGroup } from './viewer.ts';

/** Millicores for a 1 Mbit/s stream, and for a socket that mostly receives. */
const MILLICORES_STREAM = 0.2;
const MILLICORES_SOCKET = 0.01;

const prefixKeys = (key: string, problems: readonly Problem[]): Problem[] =>
  problems.map((problem) => ({ ...problem, key: problem.key === undefined ? key : `${key}.${problem.key}` }));

function check({ stream, socket }: ViewerOptions, environment: ValidationEnvironment): Problem[] {
  const problems = prefixKeys('stream', streamProblems(stream, environment));
  if (socket === undefined) return problems;
  return [...problems, ...prefixKeys('socket', [...socketProblems(socket), ...connectionSettingsProblems(socket, environment)])];
}

function targetsOf({ before, after, stream, socket }: ViewerOptions): string[] {
  const urls = [stream.url, socket?.url, ...[...before, ...after].map((request) => request.url), stream.proxy, socket?.proxy];
  return [...new Set(urls.filter((url) => url !== undefined))];
}

function connections({ stream, socket }: ViewerOptions): HeldConnectionsByUrl {
  const places = [{ url: stream.proxy ?? stream.url, each: PLAYER_CONNECTIONS, areSpread: true }];
  if (socket !== undefined) places.push({ url: socket.proxy ?? socket.url, ...socketConnections(socket) });
  return { each: places.reduce((sum, { each }) => sum + each, 0), areSpread: true, places };
}

/** Metrics that both types declare are listed only once. */
const metrics: readonly MetricDeclaration[] = [
  ...hlsMetrics,
  ...websocketMetrics.filter(({ name }) => !hlsMetrics.some((hlsMetric) => hlsMetric.name === name) && name !== 'ws_http_req_duration'),
];

function once({ before, after, stream, socket }: ViewerOptions, stayMs: number): OncePlan<ViewerOptions> {
  const session = socket && sessionOnce(socket, stayMs);
  return {
    options: {
      before: withoutThinkTimes(before),
      after: withoutThinkTimes(after),
      stream: { ...stream, repeat: false },
      socket: session?.options,
    },
    headStartMs: session?.headStartMs,
    requires: session?.requires,
    notJoined: 'playback did not start',
  };
}

async function prepare(groupContext: GroupContext<ViewerOptions>): Promise<EndpointFactory> {
  const { options, recorder, admitTarget, scenarioFolder } = groupContext;
  const readFile = fileReaderOf(scenarioFolder);
  for (const target of targetsOf(options)) if (hostPortOf(target) !== null && !target.includes('${')) admitTarget(target);
  const { stream, socket } = options;
  const link = connectionSettingsOf(groupContext, stream);
  const hlsGroup = new HlsViewerGroup({ ...groupContext, options: stream, series: createHlsSeries(recorder), link });
  const group: ViewerGroup = {
    hlsGroup,
    socketGroup:
      socket === undefined ? null : createSocketGroup(socket, { ...groupContext, link: connectionSettingsOf(groupContext, socket) }),
    before: compileSetupRequests(options.before, recorder, 'hls_http_req_duration', readFile),
    after: compileSetupRequests(options.after, recorder, 'hls_http_req_duration', readFile),
  };
  return {
    create: (context) => new ViewerEndpoint(group, context),
    flush() {
      hlsGroup.recordMetrics();
      if (group.socketGroup !== null) flushSocketGroup(group.socketGroup);
    },
    async close() {
      await Promise.all([hlsGroup.transport.close(), group.socketGroup?.close?.()]);
    },
  };
}

export const endpointType: EndpointType<ViewerOptions> = {
  type: 'viewer',
  summary: 'a webcast attendee: logs in, watches an HLS stream, and keeps a WebSocket open for events and polls',
  clientFaults: ['cut', 'tcp-impairment'],
  options: optionsSchema,
  check,
  targets: targetsOf,
  metrics,
  names: MESSAGE_NAMES,
  costMillicores: ({ socket }) => MILLICORES_STREAM + (socket === undefined ? 0 : MILLICORES_SOCKET + sendingMillicores(socket)),
  traffic: ({ before, after, stream, socket }, context) =>
    totalTraffic(
      playerTraffic(stream, context),
      socket === undefined ? NO_TRAFFIC : socketTraffic(socket, context),
      sessionRequests([...before, ...after], context),
    ),
  connections,
  once,
  sendsTraceContext: true,
  prepare,
};
