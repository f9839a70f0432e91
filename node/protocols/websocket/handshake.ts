// The client side of the WebSocket opening handshake (RFC 6455, 4.1), without I/O: builds the request and validates the
// response.

import { hash, randomBytes } from 'node:crypto';
import { networkDetail } from '../../base/network-cause.ts';
import { fieldsOf, requestHead, type UpgradeResponse } from '../http/codec/http1.ts';
import { addressOf } from '../http/transport/connection-route.ts';
import { splitUrl, withUrlCredentials } from '../http/url.ts';
import type { DialInit } from '../tcp/dial-init.ts';
import type { ConnectFailure, RejectedHandshake, WebSocketConnectionGroup, WebSocketConnectionInit } from './connection.ts';

const GUID = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const KEY_BYTES = 16;

export function dialInitOf(group: WebSocketConnectionGroup, init: WebSocketConnectionInit, origin: string): DialInit {
  const { host, port } = addressOf(origin);
  const { link = group.link, network } = init;
  const tls = origin.startsWith('https:') ? { settings: link, protocols: ['http/1.1'], isHeld: true } : undefined;
  return { host, port, clock: group.clock, tls, proxy: link.proxy ?? undefined, user: network };
}

/** Throws for an invalid WebSocket URL or invalid headers. */
export function upgradeRequestFor(group: WebSocketConnectionGroup, init: WebSocketConnectionInit) {
  const { url, headers, link = group.link } = init;
  const { subprotocols } = group;
  const httpUrl = url.replace(/^ws/i, 'http');
  const target = /^wss?:/i.test(url) ? splitUrl(httpUrl) : undefined;
  if (target === undefined) throw new SyntaxError(`Invalid URL: ${url}`);
  const { origin, host } = new URL(target.origin);
  const key = randomBytes(KEY_BYTES).toString('base64');
  const upgradeFields = ['sec-websocket-version', '13', 'sec-websocket-key', key, 'connection', 'Upgrade', 'upgrade', 'websocket'];
  const protocolFields = subprotocols.length === 0 ? [] : ['sec-websocket-protocol', subprotocols.join(',')];
  const fields = [...upgradeFields, ...(withUrlCredentials(headers, httpUrl) ?? []), ...protocolFields];
  const head = requestHead({ method: 'GET', path: target.path, host, fields, spellings: link.spellings, bodyBytes: null });
  if (head === null) throw new TypeError(`invalid character in a header or in the path of ${url}`);
  return {
    /** With the scheme http or https. */
    origin,
    /** host[:port], as shown in messages. */
    host,
    head: Buffer.from(head, 'latin1'),
    /** The expected value of Sec-WebSocket-Accept. */
    accept: hash('sha1', key + GUID, 'base64'),
  };
}

const malformedResponse = (host: string, detail: string): ConnectFailure => ({
  side: 'target',
  cause: 'garbage',
  example: `at ${host}: ${networkDetail({ message: detail }, host)}`,
  fields: { stage: 'upgrade', address: host },
});

/** Parses a response whose status is not 101. `bytes` is everything received so far; of a chunked body, only the first chunk is used. */
export function parseRejectedHandshake(
  { status, fields, length }: UpgradeResponse,
  bytes: Buffer,
): RejectedHandshake & { readonly isBodyDue: boolean } {
  const headers = Object.fromEntries(Object.entries(fieldsOf(fields.text)).filter(([, value]) => typeof value === 'string'));
  const rest = bytes.subarray(length);
  if (headers['transfer-encoding'] === undefined)
    return { status, headers, body: rest, isBodyDue: rest.length === 0 && Number(headers['content-length']) > 0 };
  const start = rest.indexOf('\n') + 1;
  const size = start === 0 ? 0 : Number.parseInt(rest.toString('latin1', 0, start), 16) || 0;
  return { status, headers, body: rest.subarray(start, start + size), isBodyDue: start === 0 || (size > 0 && start === rest.length) };
}

/** Validates a 101 response, or converts a parse error. Returns null if the connection is open. */
export function validateUpgradeResponse(
  response: UpgradeResponse | string,
  host: string,
  accept: string,
  subprotocols: readonly string[],
): ConnectFailure | null {
  if (typeof response === 'string') return malformedResponse(host, response);
  const fields = fieldsOf(response.fields.text);
  const field = (name: string): string | undefined => (typeof fields[name] === 'string' ? fields[name] : undefined);
  if (field('upgrade')?.toLowerCase() !== 'websocket') return malformedResponse(host, 'Invalid Upgrade header');
  if (!/\bupgrade\b/i.test(String(fields.connection))) return malformedResponse(host, 'Invalid Connection header');
  if (field('sec-websocket-accept') !== accept) return malformedResponse(host, 'Invalid Sec-WebSocket-Accept header');
  if (field('sec-websocket-extensions') !== undefined) return malformedResponse(host, 'Server sent an extension that was not requested');
  const chosen = field('sec-websocket-protocol');
  if (chosen === undefined) return subprotocols.length === 0 ? null : malformedResponse(host, 'Server sent no subprotocol');
  return subprotocols.includes(chosen) ? null : malformedResponse(host, 'Server sent an invalid subprotocol');
}
