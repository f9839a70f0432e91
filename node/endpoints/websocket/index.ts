// Endpoint type `websocket`: a participant that connects, introduces itself, sends at a rate and measures what comes
// back and what others send. options.ts is what a scenario may say, participant.ts the life, node/websocket/ one
// connection of it.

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

/** Measured on one core of an AMD EPYC: thousandths of a core for a participant that is silent. */
const MILLICORES_IDLE = 0.03;
/** Of one that the thin client holds: a message and a ping every few seconds, and its joining spread over a minute. */
const MILLICORES_HELD = 0.005;
/** To the web service, of a whole worker; many participants share them, as the calls are few. */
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
  summary: 'a participant on a WebSocket that sends at a rate and measures round trips and delivery to others',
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
