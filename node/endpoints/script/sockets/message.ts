// An incoming message as a script sees it, and the matching of messages.

import type { SocketIoPacket } from '../../../protocols/websocket/codec/socket-io.ts';
import { parseRecord } from '../../../protocols/websocket/incoming.ts';
import type { MessageMatch, SocketMessage } from './types.ts';

export class ScriptMessage implements SocketMessage {
  /** Null unless the socket speaks Socket.IO. */
  readonly packet: SocketIoPacket | null;
  readonly text: string;
  /** Null if the bytes are the text in UTF-8. */
  readonly #bytes: Uint8Array | null;
  readonly #acknowledge: (packet: SocketIoPacket | null, args: unknown[]) => void;
  #json: { readonly value: unknown } | null = null;

  constructor(
    text: string,
    bytes: Uint8Array | null,
    packet: SocketIoPacket | null,
    acknowledge: (packet: SocketIoPacket | null, args: unknown[]) => void,
  ) {
    this.text = text;
    this.#bytes = bytes;
    this.packet = packet;
    this.#acknowledge = acknowledge;
  }

  json<Value>(): Value {
    this.#json ??= { value: parseRecord(this.packet?.json ?? this.text) };
    return this.#json.value as Value;
  }

  bytes(): Uint8Array {
    return this.#bytes ?? new TextEncoder().encode(this.text);
  }

  ack(...args: unknown[]): void {
    this.#acknowledge(this.packet, args);
  }
}

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

const contains = (value: unknown, part: unknown): boolean =>
  isObject(part) ? isObject(value) && Object.keys(part).every((key) => contains(value[key], part[key])) : value === part;

export function matcherOf(match: MessageMatch | undefined): (message: ScriptMessage) => boolean {
  if (match === undefined) return () => true;
  if (typeof match === 'function') return (message) => Boolean(match(message));
  if (typeof match === 'string') return (message) => (message.packet === null ? message.text === match : contains(message.json(), [match]));
  // Any other object, such as a regular expression, has no keys and would match every message.
  if (Array.isArray(match) || (isObject(match) && Object.getPrototypeOf(match) === Object.prototype))
    return (message) => contains(message.json(), match);
  throw new TypeError(`a message is selected by a string, a plain object, an array or a function, not by ${String(match)}`);
}
