// What a socket needs before a run, whichever endpoint type holds it: options that fit together, and so much of a core and
// of the line.

import type { Problem } from '../base/errors.ts';
import type { ConnectionOptions, SessionOptions } from './options.ts';

/** Measured on one core of an AMD EPYC: thousandths of a core for one message a second sent or received. */
const MILLICORES_PER_MESSAGE = 0.03;
/** How many others are taken to hear a message when nobody says: a room of ten. */
const LISTENERS_ASSUMED = 10;
/** For what traffic costs: a message without a size of its own, and the headers of TCP/IP, TLS and the frame. */
const MESSAGE_BYTES = 500;
const HEADER_BYTES = 100;

export const sendingMillicores = ({ send, delivery }: SessionOptions): number =>
  (send?.rate ?? 0) * MILLICORES_PER_MESSAGE * (delivery === undefined ? 2 : 1 + LISTENERS_ASSUMED);

export const sendingBps = ({ send }: SessionOptions): number => (send?.rate ?? 0) * ((send?.size ?? MESSAGE_BYTES) + HEADER_BYTES) * 8;

export function socketProblems({ url, send }: ConnectionOptions & SessionOptions): Problem[] {
  const problems: Problem[] = [];
  if (!url.includes('${') && !/^wss?:\/\//.test(url)) {
    problems.push({ code: 'QUILT_WEBSOCKET_URL', message: `not a ws:// or wss:// URL: ${url}`, key: 'url' });
  }
  if (send?.size !== undefined && !JSON.stringify(send.json ?? send.text ?? '').includes('${message.padding}')) {
    const hint = 'put ${message.padding} into the message, or leave size out';
    problems.push({ code: 'QUILT_WEBSOCKET_SIZE', message: 'size needs a place for the padding', hint, key: 'send.size' });
  }
  return problems;
}
