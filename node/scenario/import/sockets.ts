// Converts the WebSocket connections of a recording to separate groups. Each endpoint makes the requests that provide
// what the connection needs (socket-setup.ts), connects, and repeats the recorded conversation (socket-messages.ts).

import { cookiesOf } from './har-cookies.ts';
import { headerValueOf, meaningfulHeaders, pageCookieText } from './headers.ts';
import type { RecordedSocket } from './recording.ts';
import { messageKeys } from './socket-messages.ts';
import type { ImportedStep } from './steps.ts';
import { splitRecordedUrl, urlText, withoutParameters } from './urls.ts';
import type { ValueCorrelator } from './value-correlator.ts';
import { flowNode } from './yaml-text.ts';

/** Headers that the handshake does not need. */
const IGNORED_HEADERS = /^(accept-(encoding|language)|sec-websocket-.*|cookie)$/;
/** A longer conversation would fill the scenario. */
const SENT_MESSAGES_MAX = 200;

export interface ImportedSocket {
  readonly socket: RecordedSocket;
  /** Null if the socket cannot be imported. */
  readonly behavior: ImportedStep | null;
  readonly notes: readonly string[];
}

/** `targets` holds the target names by origin. The behavior still lacks its `before` requests. */
export function importSocket(socket: RecordedSocket, values: ValueCorrelator, targets: ReadonlyMap<string, string>): ImportedSocket {
  values.begin({ route: '', action: 'socket' });
  const protocols = headerValueOf(socket.headers, 'sec-websocket-protocol')
    .split(/\s*,\s*/)
    .filter((name) => name !== '');
  const protocol = socket.protocol ?? protocolOf(socket.url, protocols);
  const headers = meaningfulHeaders({ ...socket, method: 'POST' }, undefined)
    .filter(([name]) => !IGNORED_HEADERS.test(name))
    .map(([name, value]) => {
      const target = targets.get(splitRecordedUrl(value).origin);
      return [name, name === 'origin' && target !== undefined ? `\${targets.${target}}` : values.writeHeader(name, value)];
    });
  if (socket.pageCookies?.length) headers.push(['cookie', pageCookieText(socket.pageCookies, values)]);
  const firstOmitted = socket.messages.filter(({ isSent }) => isSent)[SENT_MESSAGES_MAX];
  const messages = socket.messages.slice(0, firstOmitted && socket.messages.indexOf(firstOmitted));
  const behavior: ImportedStep = {
    url: addressOf(socket, protocol, values, targets),
    ...(protocol === undefined ? {} : { protocol }),
    ...(socket.transports === undefined ? {} : { transports: flowNode(socket.transports) }),
    ...(protocols.length === 0 || protocol !== undefined ? {} : { subprotocols: protocols }),
    ...(headers.length === 0 ? {} : { headers: Object.fromEntries(headers) }),
    ...messageKeys(messages, protocol, values),
  };
  const notes = [...(socket.notes ?? [])];
  if (firstOmitted !== undefined) notes.push(`not imported: what a WebSocket sent after its first ${SENT_MESSAGES_MAX} messages`);
  if (messages.some(({ isSent, isBinary }) => isSent && isBinary))
    notes.push(
      protocol !== 'socket.io'
        ? 'binary WebSocket messages are sent as recorded, with any IDs and credentials in them'
        : 'not imported: the binary messages of Socket.IO',
    );
  return { socket, behavior, notes };
}

export function socketNotes(sockets: readonly ImportedSocket[]): string[] {
  const general = 'each WebSocket is a separate group that sends the recorded messages once: add lasting traffic with send and replies';
  return [...(sockets.some(({ behavior }) => behavior !== null) ? [general] : []), ...new Set(sockets.flatMap(({ notes }) => notes))];
}

/** Whether the socket can be imported from a recording that has no other requests. */
export const isSelfContained = (socket: RecordedSocket): boolean => cookiesOf(socket).length === 0;

function protocolOf(url: string, subprotocols: readonly string[]): string | undefined {
  if (/[?&]EIO=\d/.test(url)) return 'socket.io';
  return subprotocols.includes('graphql-transport-ws') ? 'graphql-ws' : undefined;
}

function addressOf(
  socket: RecordedSocket,
  protocol: string | undefined,
  values: ValueCorrelator,
  targets: ReadonlyMap<string, string>,
): string {
  const { url } = socket;
  const link = values.capturedLink(url);
  if (link !== undefined) return link;
  // Remove Socket.IO's own query parameters: the client adds them again, and a session ID cannot be reused.
  const own = protocol === 'socket.io' ? withoutParameters(url, /^(EIO|transport|sid|t|b64)=/) : url;
  return urlText(own.replace(/^ws/i, 'http'), values, ({ origin }) => {
    if (socket.protocol === undefined) return values.literal(origin.replace(/^http/, 'ws'));
    return targets.has(origin) ? `\${targets.${targets.get(origin)}}` : values.literal(origin);
  });
}
