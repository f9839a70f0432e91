// The public types of a script's WebSockets. They are part of `quilt-swarm/script`, so this file imports nothing.

// biome-ignore lint/suspicious/noExplicitAny: as in fetch, so that a script need not declare the shape of every message
type Json = any;

type Transport = 'websocket' | 'xhr-streaming' | 'xhr-polling' | 'polling';

export interface SocketOptions {
  readonly headers?: Readonly<Record<string, string>>;
  readonly subprotocols?: readonly string[];
  /** Speaks Socket.IO: performs its handshake, answers its pings, and passes only its events to the script. */
  readonly socketIo?: boolean | { readonly namespace?: string; readonly auth?: object };
  /** Speaks SockJS. The URL is the base address of the service, and all messages are text. */
  readonly sockjs?: boolean;
  /** The transports to try in order, or weights that start a share of the users on each. */
  readonly transports?: readonly Transport[] | Readonly<Partial<Record<Transport, number>>>;
  /** The minimum time that each SockJS transport has to open, like the option `timeout` of sockjs-client. */
  readonly transportTimeout?: number | string;
  /** A SockJS session is lost after this time without a heartbeat or a message. Default: 60 s. With 0, it never is. */
  readonly heartbeatTimeout?: number | string;
  /** Offers permessage-deflate. */
  readonly compression?: boolean;
  /** The limit for connecting, and the default for each wait. Default: the group's `timeout`. */
  readonly timeout?: number | string;
  /** With `ok`, a close by the server with code 1000 or 1001 is an error only if the script still waits or sends. */
  readonly peerClose?: 'ok' | 'fail';
}

export interface SocketMessage {
  readonly text: string;
  /** Returns undefined if the message is not JSON. For Socket.IO, it is the array of the event's name and arguments. */
  json<Value = Json>(): Value;
  bytes(): Uint8Array;
  /** Acknowledges a Socket.IO event with these arguments, if the server asked for that. */
  ack(...args: unknown[]): void;
}

/**
 * Selects messages. A string is the whole text, or the name of a Socket.IO event. An object or array is a part of the
 * JSON, such as `{ type: 'joined' }`.
 */
export type MessageMatch = string | Readonly<Record<string, unknown>> | readonly unknown[] | ((message: SocketMessage) => unknown);

/** A string is sent as text, bytes as a binary message, and any other object as JSON. */
export type MessageData = string | Uint8Array | ArrayBuffer | object;

export interface WaitOptions {
  /** Times the wait, as a row in the table of requests. */
  readonly name?: string;
  readonly timeout?: number | string;
}

/** An open WebSocket. A timeout or a lost connection rejects a wait with a `TargetError`. */
export interface Socket {
  readonly isOpen: boolean;
  send(data: MessageData): void;
  /** Takes the oldest matching message that no other wait has taken, even if it arrived before this call. */
  next(match?: MessageMatch, options?: WaitOptions): Promise<SocketMessage>;
  /** Sends a message, and times the first matching one that arrives afterward. The default name is `message`. */
  request(data: MessageData, match?: MessageMatch, options?: WaitOptions): Promise<SocketMessage>;
  /** Calls `handler` for every matching message, beginning with those that no wait has taken. Returns a function that removes it. */
  on(match: MessageMatch, handler: (message: SocketMessage) => unknown): () => void;
  /** Sends a Socket.IO event. */
  emit(event: string, ...args: unknown[]): void;
  /** Sends a Socket.IO event, and times its acknowledgment under the event's name. Resolves with the acknowledgment's first argument. */
  emitWithAck<Value = Json>(event: string, ...args: unknown[]): Promise<Value>;
  /** Resolves when the closing handshake has ended. A socket also closes when its user leaves. */
  close(code?: number): Promise<void>;
}
