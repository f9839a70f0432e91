// Endpoint type `websocket`: a participant that connects, sends its opening messages, sends at a rate, and measures
// responses and messages from other participants. The scenario options are in options.ts, and one session is in
// participant.ts.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Problem } from '../../base/errors.ts';
import { hostPortOf } from '../../base/host-port.ts';
import { compileAround } from '../../http/around.ts';
import { filesOf } from '../../http/bodies.ts';
import { linkProblems, loadLink, missingFiles } from '../../http/link.ts';
import { createTransport } from '../../http/transport.ts';
import { withoutThinkTimes } from '../../plan/short-waits.ts';
import { MESSAGE_NAMES } from '../../websocket/compile.ts';
import { carrierFor } from '../../websocket/connect.ts';
import { websocketMetrics } from '../../websocket/metrics.ts';
import { sendingBps, sendingMillicores, socketProblems } from '../../websocket/needs.ts';
import { sessionOnce } from '../../websocket/once.ts';
import { createStayingGroup } from '../../websocket/staying-group.ts';
import type { EndpointFactory, EndpointType, GroupContext, MachineFacts } from '../endpoint.ts';
import { optionsShape, type WebsocketOptions } from './options.ts';
import { Participant, type ParticipantGroup } from './participant.ts';

/** Millicores for an idle participant, measured on one core of an AMD EPYC. */
const MILLICORES_IDLE = 0.03;
/**
 * Millicores for a participant on the lightweight client, with one message and one ping every few seconds and joins
 * spread over a minute.
 */
const MILLICORES_HELD = 0.005;
/** Size of a worker's HTTP connection pool. Participants make few requests, so they share it. */
const CONNECTIONS_MAX = 64;

function check(options: WebsocketOptions, facts: MachineFacts): Problem[] {
  const files = (['before', 'after'] as const).flatMap((list) =>
    options[list].flatMap((call, index) => filesOf(call).map(({ key, path }) => ({ key: `${list}[${index}].${key}`, path }))),
  );
  return [...missingFiles(files, facts), ...linkProblems(options, facts), ...socketProblems(options)];
}

function targetsOf(options: WebsocketOptions): string[] {
  const { url, before, after, proxy } = options;
  return [...new Set([url, ...[...before, ...after].map((call) => call.url), ...(proxy === undefined ? [] : [proxy])])];
}

async function prepare({
  options,
  recorder,
  clock,
  admitTarget,
  scenarioFolder,
  trace,
}: GroupContext<WebsocketOptions>): Promise<EndpointFactory> {
  const readFile = (path: string): Buffer => readFileSync(join(scenarioFolder, path));
  const link = loadLink(options, readFile);
  for (const target of targetsOf(options)) if (hostPortOf(target) !== null && !target.includes('${')) admitTarget(target);
  const transport = createTransport({
    clock,
    admitTarget,
    connections: 'shared',
    connectionsMax: CONNECTIONS_MAX,
    keepAlive: true,
    timeoutMs: Math.max(0, ...[...options.before, ...options.after].map(({ timeout }) => timeout)),
    link,
    figures: null,
    trace,
  });
  const staying = createStayingGroup(options, { recorder, clock, link, admitTarget, trace });
  const participants: ParticipantGroup = {
    staying,
    transport,
    before: compileAround(options.before, recorder, 'ws_http_req_duration', readFile),
    after: compileAround(options.after, recorder, 'ws_http_req_duration', readFile),
  };
  return {
    create: (context) => new Participant(participants, context),
    flush: () => staying.audience?.settle(clock.nowMs()),
    close: transport.close,
  };
}

export const endpointType: EndpointType<WebsocketOptions> = {
  type: 'websocket',
  summary: 'a WebSocket client that sends at a rate and measures round-trip time and delivery to other clients',
  options: optionsShape,
  check,
  targets: targetsOf,
  metrics: websocketMetrics,
  names: MESSAGE_NAMES,
  costMillicores: (options) => MILLICORES_IDLE + sendingMillicores(options),
  uplinkBps: sendingBps,
  connections(options) {
    const isThin = carrierFor(options) === 'thin';
    return { each: 1, areSpread: isThin, ...(isThin ? { millicoresOfMany: MILLICORES_HELD } : {}) };
  },
  once: (options, stayMs) =>
    sessionOnce({ ...options, before: withoutThinkTimes(options.before), after: withoutThinkTimes(options.after) }, stayMs),
  prepare,
};
