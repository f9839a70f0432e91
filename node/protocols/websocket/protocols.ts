// Presets for well-known protocols on top of WebSocket: the handshake messages, and the keep-alive replies without
// which the server disconnects. Each preset is expressed in the ordinary options, and the scenario's own settings take
// precedence.

import type { MessagePayload, SocketOptions } from './options.ts';

type ProtocolPreset = Pick<SocketOptions, 'joinedWhen' | 'failWhen' | 'jsonPrefix'> & {
  readonly subprotocols?: SocketOptions['subprotocols'];
  readonly replies: NonNullable<SocketOptions['replies']>;
  /** The default handshake message. One from the scenario, for example with a token, replaces it. */
  readonly opening: MessagePayload;
  readonly isOpening: (message: MessagePayload) => boolean;
  readonly disconnectMessage?: string;
};

/** Engine.IO requires its version and the transport in the query, and a final slash in the path, which its own client also adds. */
export function socketIoUrl(url: string): string {
  if (/[?&]EIO=/.test(url)) return url;
  const [base = '', query] = url.split('?');
  const path = /\/\/[^/]+\/[^/]/.test(base) ? base.replace(/[^/}]$/, '$&/') : `${base.replace(/\/$/, '')}/socket.io/`;
  return `${path}?${query === undefined ? '' : `${query}&`}EIO=4&transport=websocket`;
}

/** Whether a refusal is what a Socket.IO server does outside its path. socket.io-client reads the path of a URL as a namespace. */
export const suggestsNamespace = (url: string, cause: string): boolean =>
  (cause === 'reset' || cause === 'status-404') && !url.includes('/socket.io/');

/** Every packet of a namespace names it after the packet type, as in the handshake `40/live,`. */
function socketIo({ onOpen }: SocketOptions): ProtocolPreset {
  const isOpening = ({ text = '' }: MessagePayload): boolean => text.startsWith('40');
  const name = /^40(\/[^,]+)/.exec(onOpen.find(isOpening)?.text ?? '')?.[1];
  // A namespace that varies by endpoint must be written into the scenario's messages.
  const namespace = name === undefined || name.includes('${') ? '' : `${name},`;
  return {
    jsonPrefix: `42${namespace}`,
    opening: { text: '40' },
    isOpening,
    joinedWhen: { startsWith: `40${namespace}` },
    failWhen: { startsWith: '44' },
    disconnectMessage: `41${namespace}`,
    replies: [{ when: { equals: '2' }, text: '3' }],
  };
}

const protocols: Readonly<Record<Exclude<SocketOptions['protocol'], 'sockjs' | undefined>, (options: SocketOptions) => ProtocolPreset>> = {
  'socket.io': socketIo,
  'graphql-ws': () => ({
    subprotocols: ['graphql-transport-ws'],
    opening: { json: { type: 'connection_init' } },
    isOpening: ({ json }) => (json as { type?: unknown } | undefined)?.type === 'connection_init',
    joinedWhen: { json: '$.type', equals: 'connection_ack' },
    failWhen: { json: '$.type', equals: 'error' },
    replies: [{ when: { json: '$.type', equals: 'ping' }, json: { type: 'pong' } }],
  }),
};

/** Returns the options merged with the protocol's preset. SockJS has none, because its connection hides all of its frames. */
export function withProtocol(
  options: SocketOptions,
): SocketOptions & { readonly onJoin: SocketOptions['onOpen']; readonly disconnectMessage: string | null } {
  if (options.protocol === undefined || options.protocol === 'sockjs') return { ...options, onJoin: [], disconnectMessage: null };
  const preset = protocols[options.protocol](options);
  const { opening, isOpening, subprotocols = [], replies, joinedWhen, failWhen, jsonPrefix, disconnectMessage = null } = preset;
  const customOpenings = options.onOpen.filter(isOpening);
  return {
    ...options,
    disconnectMessage,
    joinedWhen: options.joinedWhen ?? joinedWhen,
    failWhen: options.failWhen ?? failWhen,
    jsonPrefix: options.jsonPrefix ?? jsonPrefix,
    url: options.protocol === 'socket.io' ? socketIoUrl(options.url) : options.url,
    onOpen: customOpenings.length > 0 ? customOpenings : [opening],
    onJoin: options.onOpen.filter((message) => !isOpening(message)),
    subprotocols: options.subprotocols.length > 0 ? options.subprotocols : subprotocols,
    replies: [...(options.replies ?? []), ...replies],
  };
}
