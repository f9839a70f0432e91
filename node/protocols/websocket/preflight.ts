// Validates WebSocket options and estimates their CPU and bandwidth cost, for every endpoint type that holds a socket.

import type { Problem } from '../../base/errors.ts';
import { drawThinkMs } from '../../plan/option-schemas.ts';
import type { HeldConnections } from '../../plan/scenario-types.ts';
import { isSecureUrl, LISTENER_KB } from '../../plan/tls-cost.ts';
import {
  type PeakGroup,
  type Traffic,
  type TrafficContext,
  tcpConnections,
  tcpExchanges,
  templateBytes,
  totalTraffic,
} from '../../plan/traffic.ts';
import { sum } from '../../stats/numbers.ts';
import { clientKindFor } from './connect.ts';
import { listSocketSteps, type MessagePayload, type SocketOptions } from './options.ts';
import { httpShareOf, selectTransports, transportsProblem } from './transports/selection.ts';

/** Millicores per message per second, sent or received. Measured on one core of an AMD EPYC. */
const MILLICORES_PER_MESSAGE = 0.03;
/** Assumed number of receivers of each message: a room of ten. */
const LISTENERS_ASSUMED = 10;
const MESSAGE_BYTES_DEFAULT = 500;
/** The header of a short frame, and the masking key that a client adds (RFC 6455, section 5.2). */
const FRAME_BYTES = { sent: 6, received: 2 };
/** The opening handshake in each direction. */
const UPGRADE_BYTES = 250;

/** Assumed rate of steps that repeat without think times. */
const STEPS_PER_S_UNPACED = 100;

const repeatedSteps = (steps: SocketOptions['steps']): ReturnType<typeof listSocketSteps> =>
  listSocketSteps(listSocketSteps(steps).flatMap(({ step }) => (step.repeat === undefined ? [] : [step])));

/** Estimates the messages per second of repeated steps. */
export function stepRate(steps: SocketOptions['steps']): number {
  const repeated = repeatedSteps(steps);
  const thinkMs = repeated.reduce((sum, { step: { think } }) => sum + (think === undefined ? 0 : drawThinkMs(think, () => 0.5)), 0);
  return repeated.length === 0 ? 0 : Math.min(STEPS_PER_S_UNPACED, (repeated.length * 1000) / thinkMs);
}

/** Assumed additional cost of a message that needs an HTTP request, as a multiple of one over WebSocket. */
const HTTP_OVERHEAD = 2;

export function sendingMillicores(options: SocketOptions): number {
  const { send, steps, delivery } = options;
  const overWebSocket =
    ((send?.rate ?? 0) + stepRate(steps)) * MILLICORES_PER_MESSAGE * (delivery === undefined ? 2 : 1 + LISTENERS_ASSUMED);
  return overWebSocket * (1 + HTTP_OVERHEAD * httpShareOf(options));
}

const payloadBytesOf = ({ json, text, base64 }: Partial<MessagePayload>): number => templateBytes(json ?? text ?? base64);
const stepSizesOf = (steps: SocketOptions['steps']): number[] => repeatedSteps(steps).map(({ step }) => payloadBytesOf(step));

function stepMessagesPerS(steps: SocketOptions['steps']): number {
  const sizes = stepSizesOf(steps);
  return stepRate(steps) * (sizes.filter((bytes) => bytes > 0).length / (sizes.length || 1));
}

/** Returns what the groups send to this URL, whatever its query. If none does, they are taken to reach its listeners by another URL. */
function broadcastTo(url: string, groups: readonly PeakGroup[]): { perS: number; messageBytes: number } {
  const all = groups.flatMap(({ type, behavior, endpoints }) => {
    const socket = type === 'websocket' ? (behavior as SocketOptions) : undefined;
    const options = type === 'viewer' ? (behavior as { socket?: SocketOptions }).socket : socket;
    if (options === undefined) return [];
    const perS = endpoints * ((options.send?.rate ?? 0) + stepMessagesPerS(options.steps));
    return perS === 0 ? [] : [{ url: options.url, perS, bytes: options.send?.size ?? MESSAGE_BYTES_DEFAULT }];
  });
  const atUrl = all.filter((sender) => sender.url.split('?')[0] === url.split('?')[0]);
  const senders = atUrl.length > 0 ? atUrl : all;
  const perS = sum(senders.map((sender) => sender.perS));
  return { perS, messageBytes: perS === 0 ? MESSAGE_BYTES_DEFAULT : sum(senders.map((sender) => sender.perS * sender.bytes)) / perS };
}

/** The server is assumed to respond to each step, and to relay each message to all receivers. A meeting also learns who joins and leaves. */
export function socketTraffic(options: SocketOptions, { assume, meetingSize, sessionS, endpoints, groups }: TrafficContext): Traffic {
  const { url, send, steps, delivery, ping } = options;
  const stepsPerS = stepMessagesPerS(steps);
  const sendPerS = send?.rate ?? 0;
  const announcementsPerS = meetingSize === null ? 0 : 2 / sessionS;
  const broadcast = delivery?.broadcast === true ? broadcastTo(url, groups) : null;
  const audience = Math.max(1, endpoints);
  const roomSize = meetingSize ?? (delivery === undefined ? 1 : LISTENERS_ASSUMED);
  const receivers = assume('receivers', broadcast === null ? roomSize : audience);
  const ownPerS = sendPerS + stepsPerS;
  const relayedPerS =
    broadcast === null ? (receivers - 1) * (ownPerS + announcementsPerS) : Math.max(0, (broadcast.perS * receivers) / audience - ownPerS);
  const receivedBytes = FRAME_BYTES.received + assume('message', broadcast?.messageBytes ?? send?.size ?? MESSAGE_BYTES_DEFAULT);
  return totalTraffic(
    tcpConnections(1 / sessionS, url),
    tcpExchanges(1 / sessionS, UPGRADE_BYTES, UPGRADE_BYTES + receivedBytes, url),
    tcpExchanges(sendPerS, FRAME_BYTES.sent + (send?.size ?? payloadBytesOf(send ?? {})), receivedBytes, url),
    tcpExchanges(stepsPerS, FRAME_BYTES.sent + Math.max(0, ...stepSizesOf(steps)), receivedBytes, url),
    tcpExchanges(relayedPerS, 0, receivedBytes, url),
    tcpExchanges(ping === undefined ? 0 : 1000 / ping, FRAME_BYTES.sent, FRAME_BYTES.received, url),
  );
}

/** The server is assumed to choose the highest version. */
function listenerKbOf({ url, tls: { maxVersion = 'TLSv1.3', cert, pfx } = {} }: SocketOptions): number {
  if (!isSecureUrl(url)) return LISTENER_KB.plain;
  return maxVersion === 'TLSv1.3' && (cert ?? pfx) === undefined ? LISTENER_KB.secure : LISTENER_KB.openSsl;
}

/** Over HTTP, a user has one connection for each direction. */
export function socketConnections(options: SocketOptions): HeldConnections {
  if (httpShareOf(options) > 0) return { each: 2, areSpread: true };
  const isListener = clientKindFor(options) === 'thin' && options.proxy === undefined;
  return { each: 1, areSpread: true, ...(isListener && { listenerKb: listenerKbOf(options) }) };
}

function urlProblems({ url, protocol, transports }: SocketOptions): Problem[] {
  const problem = { code: 'QUILT_WEBSOCKET_URL', key: 'url' } as const;
  if (url.includes('${')) return [];
  if (protocol === 'socket.io' && /^https?:\/\//.test(url)) {
    const hint = 'add transports: [polling, websocket] to connect as socket.io-client does, or use ws:// or wss:// for WebSocket only';
    return transports === undefined ? [{ ...problem, message: `not a ws:// or wss:// URL: ${url}`, hint }] : [];
  }
  if (protocol !== 'sockjs') return /^wss?:\/\//.test(url) ? [] : [{ ...problem, message: `not a ws:// or wss:// URL: ${url}` }];
  const hint = 'use the address that the page passes to new SockJS(...), such as https://example.com/events';
  return /^https?:\/\//.test(url) ? [] : [{ ...problem, message: `SockJS needs an http:// or https:// URL: ${url}`, hint }];
}

function transportProblems(options: SocketOptions): Problem[] {
  const { protocol, ping, subprotocols, send, steps } = options;
  const problems: Problem[] = [];
  const refuse = (key: string, message: string): void => void problems.push({ code: 'QUILT_WEBSOCKET_TRANSPORT', message, key });
  const listProblem = transportsProblem(options);
  if (listProblem !== null) refuse('transports', listProblem);
  const mayUseHttp = selectTransports(options)?.cycle.some((names) => names.some((name) => name !== 'websocket'));
  if (ping !== undefined && mayUseHttp) refuse('ping', 'HTTP transports have no pings; remove ping, or set transports: [websocket]');
  if (protocol !== 'sockjs') {
    for (const key of ['transportTimeout', 'heartbeatTimeout'] as const)
      if (options[key] !== undefined) refuse(key, `${key} needs protocol: sockjs`);
    return problems;
  }
  if (subprotocols.length > 0) refuse('subprotocols', 'SockJS clients offer no subprotocols; remove them');
  const listed = (['onOpen', 'replies', 'onClose'] as const).flatMap((list) =>
    (options[list] ?? []).map((step, index) => ({ step, key: `${list}[${index}]` })),
  );
  for (const { step, key } of [...listed, ...listSocketSteps(steps), { step: send, key: 'send' }])
    if (step?.base64 !== undefined) refuse(`${key}.base64`, 'SockJS has no binary messages; use text or json');
  return problems;
}

export function socketProblems(options: SocketOptions): Problem[] {
  const { send, protocol, steps, replies = [] } = options;
  const problems = [...urlProblems(options), ...transportProblems(options)];
  if (options.tls?.resumption === true) {
    const message = 'WebSocket connections always make a full handshake';
    problems.push({ code: 'QUILT_TLS_OPTIONS', message, hint: 'remove it', key: 'tls.resumption' });
  }
  if (send?.size !== undefined && !JSON.stringify(send.json ?? send.text ?? '').includes('${message.padding}')) {
    const hint = 'add ${message.padding} to the message, or remove size';
    problems.push({ code: 'QUILT_WEBSOCKET_SIZE', message: 'size needs a padding placeholder in the message', hint, key: 'send.size' });
  }
  const replyEntries = replies.map((step, index) => ({ step, key: `replies[${index}]` }));
  const refuseAck = (key: string, message: string, hint: string): void =>
    void problems.push({ code: 'QUILT_WEBSOCKET_ACK', message, hint, key: `${key}.ack` });
  for (const { step, key } of [...listSocketSteps(steps), ...replyEntries])
    if (step.ack && protocol !== 'socket.io')
      refuseAck(key, 'only Socket.IO has acknowledgments', 'add protocol: socket.io, or remove ack');
  for (const { step, key } of replyEntries)
    if (step.ack && !Array.isArray(step.json))
      refuseAck(key, 'an acknowledgment is a list of arguments', 'write json: [VALUE], or json: []');
  return problems;
}
