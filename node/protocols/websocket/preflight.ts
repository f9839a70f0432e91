// Validates WebSocket options and estimates their CPU and bandwidth cost, for every endpoint type that holds a socket.

import type { Problem } from '../../base/errors.ts';
import type { WebSocketConnectionOptions, WebSocketSessionOptions } from './options.ts';

/** Millicores per message per second, sent or received. Measured on one core of an AMD EPYC. */
const MILLICORES_PER_MESSAGE = 0.03;
/** Assumed number of receivers of each message: a room of ten. */
const LISTENERS_ASSUMED = 10;
/** For the traffic cost estimate: the assumed size of a message without `size`, and the TCP/IP, TLS and frame headers. */
const MESSAGE_BYTES = 500;
const HEADER_BYTES = 100;

export const sendingMillicores = ({ send, delivery }: WebSocketSessionOptions): number =>
  (send?.rate ?? 0) * MILLICORES_PER_MESSAGE * (delivery === undefined ? 2 : 1 + LISTENERS_ASSUMED);

export const sendingBps = ({ send }: WebSocketSessionOptions): number =>
  (send?.rate ?? 0) * ((send?.size ?? MESSAGE_BYTES) + HEADER_BYTES) * 8;

export function socketProblems({ url, send }: WebSocketConnectionOptions & WebSocketSessionOptions): Problem[] {
  const problems: Problem[] = [];
  if (!url.includes('${') && !/^wss?:\/\//.test(url)) {
    problems.push({ code: 'QUILT_WEBSOCKET_URL', message: `not a ws:// or wss:// URL: ${url}`, key: 'url' });
  }
  if (send?.size !== undefined && !JSON.stringify(send.json ?? send.text ?? '').includes('${message.padding}')) {
    const hint = 'add ${message.padding} to the message, or remove size';
    problems.push({ code: 'QUILT_WEBSOCKET_SIZE', message: 'size needs a padding placeholder in the message', hint, key: 'send.size' });
  }
  return problems;
}
