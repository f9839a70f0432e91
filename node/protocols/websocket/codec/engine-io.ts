// The packets and addresses of Engine.IO (protocol revision 4), which carries Socket.IO over long polling or WebSocket.

import { parseJson } from '../../../base/json-path.ts';

export const ENGINE_PACKET = { close: '1', probe: '2probe', probeResponse: '3probe', upgrade: '5', noop: '6' } as const;
export const PACKET_SEPARATOR = '\x1e';
/** Over long polling, this letter precedes a binary message in Base64. */
const BINARY_PREFIX = 'b';

export interface EngineHandshake {
  readonly sid: string;
  readonly offersWebSocket: boolean;
  /** The longest time between two pings of the server. */
  readonly silenceMsMax: number;
  readonly payloadBytesMax: number;
}

/** Returns null unless the text is an open packet. */
export function parseHandshake(text: string): EngineHandshake | null {
  if (!text.startsWith('0')) return null;
  const { sid, upgrades, pingInterval, pingTimeout, maxPayload } = (parseJson(text.slice(1)) ?? {}) as Record<string, unknown>;
  if (typeof sid !== 'string' || !sid.isWellFormed() || typeof pingInterval !== 'number' || typeof pingTimeout !== 'number') return null;
  return {
    sid,
    offersWebSocket: Array.isArray(upgrades) && upgrades.includes('websocket'),
    silenceMsMax: pingInterval + pingTimeout,
    payloadBytesMax: typeof maxPayload === 'number' ? maxPayload : Number.POSITIVE_INFINITY,
  };
}

/** Replaces the transport in a URL that already has `EIO` in its query. `stamp` keeps caches from answering a poll. */
export function engineUrl(url: string, transport: 'polling' | 'websocket', sid: string | undefined, stamp?: string): string {
  const base = url.replace(/(?<=\?)transport=\w*&|&transport=\w*/, '');
  const parameters = new URLSearchParams({ transport, ...(stamp && { t: stamp }), ...(sid && { sid }) });
  return `${transport === 'websocket' ? base.replace(/^http/i, 'ws') : base}&${parameters}`;
}

export const encodePolled = (data: string | Buffer): string => (typeof data === 'string' ? data : BINARY_PREFIX + data.toString('base64'));

export function decodePolled<Packet extends string | Buffer>(packet: Packet): Packet | Buffer {
  const isBinary = packet[0] === (typeof packet === 'string' ? BINARY_PREFIX : BINARY_PREFIX.charCodeAt(0));
  return isBinary ? Buffer.from(packet.toString().slice(1), 'base64') : packet;
}
