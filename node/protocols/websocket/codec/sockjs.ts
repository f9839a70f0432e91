// The frames, addresses and timeouts of SockJS (sockjs-protocol 0.3.3), without I/O. What the protocol leaves open
// follows sockjs-client.

import { parseJson } from '../../../base/json-path.ts';

export type SockJsFrame =
  | { readonly type: 'open' | 'heartbeat' | 'invalid' }
  | { readonly type: 'messages'; readonly messages: readonly Buffer[] }
  | { readonly type: 'close'; readonly code: number; readonly reason: string };

const INVALID: SockJsFrame = { type: 'invalid' };

/** Some servers put JSON values into a frame instead of strings, which sockjs-client accepts. */
const messageOf = (value: unknown): Buffer => Buffer.from(typeof value === 'string' ? value : JSON.stringify(value));

export function parseFrame(text: string): SockJsFrame {
  if (text === 'o') return { type: 'open' };
  // A streaming response starts with 2,048 of these letters.
  if (/^h*$/.test(text)) return { type: 'heartbeat' };
  const payload = parseJson(text.slice(1));
  if (text[0] === 'm' && payload !== undefined) return { type: 'messages', messages: [messageOf(payload)] };
  if (!Array.isArray(payload)) return INVALID;
  if (text[0] === 'a') return { type: 'messages', messages: payload.map(messageOf) };
  const [status, reason] = payload;
  // The server's typings declare the code as a string, so some applications send one.
  const code = typeof status === 'string' ? Number(status) : status;
  if (text[0] !== 'c' || !Number.isInteger(code)) return INVALID;
  return { type: 'close', code, reason: typeof reason === 'string' ? reason : '' };
}

/** Longer frames are not cached, so that the cache stays small. */
const CACHED_BYTES_MAX = 16_384;

/** Thousands of listeners often receive the same frame in a row, so the last one is parsed only once. */
export class SockJsFrameReader {
  #text: string | null = null;
  #frame = INVALID;

  read(data: Buffer): SockJsFrame {
    const text = data.toString();
    if (data.length > CACHED_BYTES_MAX) return parseFrame(text);
    if (text !== this.#text) {
      this.#text = text;
      this.#frame = parseFrame(text);
    }
    return this.#frame;
  }
}

/** Like sockjs-client, this escapes surrogates and noncharacters, which some browsers would replace. */
export const formatMessages = (messages: readonly string[]): string =>
  JSON.stringify(messages).replace(/[\ud800-\udfff\ufff0-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16)}`);

/** Appends to the path of a URL and keeps its query, which often holds a token. */
export function withPath(url: string, path: string): string {
  const [, base = '', query = ''] = /^([^?#]*)(\?[^#]*)?/.exec(url) ?? [];
  return `${base.replace(/\/+$/, '')}${path}${query}`;
}

/** In a browser, sockjs-client adds the time to each HTTP request, so that no cache answers it. */
export const withTimestamp = (url: string, epochMs: number): string => `${url}${url.includes('?') ? '&' : '?'}t=${Math.floor(epochMs)}`;

const SESSION_ALPHABET = 'abcdefghijklmnopqrstuvwxyz012345';
const SESSION_ID_LENGTH = 8;

/** Returns a random integer from 0 up to, but not including, `limit`. */
type RandomInt = (limit: number) => number;

/** A load balancer can route by this part of a session's address. */
export const createServerId = (randomInt: RandomInt): string => String(randomInt(1000)).padStart(3, '0');

export const createSessionId = (randomInt: RandomInt): string =>
  Array.from({ length: SESSION_ID_LENGTH }, () => SESSION_ALPHABET[randomInt(SESSION_ALPHABET.length)]).join('');

/** The time that sockjs-client gives a transport to open: two retransmission timeouts, estimated from the request for /info. */
export const transportTimeoutMs = (infoMs: number): number => 2 * (infoMs > 100 ? 4 * infoMs : 300 + infoMs);

/** Before a session is open, these codes end it. After any other code, the client tries its next transport. */
export const isApplicationCode = (code: number): boolean => code === 1000 || (code >= 3000 && code <= 4999);

/** Spring closes normally with this frame. The reason matters, because the server for Node.js also uses the code for errors. */
export const isGoAway = (code: number, reason: string): boolean => code === 3000 && reason === 'Go away!';
