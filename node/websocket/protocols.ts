// What a client of a well-known protocol has to say, by the protocol's name: the words that get it in, and the answers
// without which the server drops it. Each is written in the options that everybody has, and what a scenario says itself
// wins.

import type { ConnectionOptions, Payload, SessionOptions } from './options.ts';

type Options = ConnectionOptions & SessionOptions;
type Known = Pick<Options, 'joinedWhen' | 'failWhen' | 'jsonAfter'> & {
  readonly subprotocols?: Options['subprotocols'];
  readonly replies: NonNullable<Options['replies']>;
  /** Gets a client in; one of the scenario's own, with a token in it, takes its place. */
  readonly opening: Payload;
  readonly isOpening: (message: Payload) => boolean;
  readonly dismissal?: string;
};

/** Engine.IO wants to be told which of its transports this is. */
function socketIoUrl(url: string): string {
  if (/[?&]EIO=/.test(url)) return url;
  const [place = '', query] = url.split('?');
  const path = /\/\/[^/]+\/[^/]/.test(place) ? place : `${place.replace(/\/$/, '')}/socket.io/`;
  return `${path}?${query === undefined ? '' : `${query}&`}EIO=4&transport=websocket`;
}

/** Every packet of a namespace names it after its kind, as the opening does: `40/live,`. */
function socketIo({ hello }: Options): Known {
  const isOpening = ({ text = '' }: Payload): boolean => text.startsWith('40');
  const name = /^40(\/[^,]+)/.exec(hello.find(isOpening)?.text ?? '')?.[1];
  // One that differs between endpoints is the scenario's to write into its messages.
  const namespace = name === undefined || name.includes('${') ? '' : `${name},`;
  return {
    jsonAfter: `42${namespace}`,
    opening: { text: '40' },
    isOpening,
    joinedWhen: { startsWith: `40${namespace}` },
    failWhen: { startsWith: '44' },
    dismissal: `41${namespace}`,
    replies: [{ when: { equals: '2' }, text: '3' }],
  };
}

const protocols: Readonly<Record<NonNullable<Options['protocol']>, (options: Options) => Known>> = {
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

export type WithProtocol<T> = T & {
  /** Said when the endpoint is in. */
  readonly helloInside: Options['hello'];
  readonly dismissal: string | null;
};

/** The options with what the protocol adds to them. */
export function withProtocol<T extends Options>(options: T): WithProtocol<T> {
  if (options.protocol === undefined) return { ...options, helloInside: [], dismissal: null };
  const known = protocols[options.protocol](options);
  const { opening, isOpening, subprotocols = [], replies, joinedWhen, failWhen, jsonAfter, dismissal = null } = known;
  const own = options.hello.filter(isOpening);
  return {
    ...options,
    dismissal,
    joinedWhen: options.joinedWhen ?? joinedWhen,
    failWhen: options.failWhen ?? failWhen,
    jsonAfter: options.jsonAfter ?? jsonAfter,
    url: options.protocol === 'socket.io' ? socketIoUrl(options.url) : options.url,
    hello: own.length > 0 ? own : [opening],
    helloInside: options.hello.filter((message) => !isOpening(message)),
    subprotocols: options.subprotocols.length > 0 ? options.subprotocols : subprotocols,
    replies: [...(options.replies ?? []), ...replies],
  };
}
