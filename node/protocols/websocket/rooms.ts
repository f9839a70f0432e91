// Infers which listeners of a group share a room, which a scenario without `broadcast` does not say. Endpoints with the
// same meeting and URL path share one, unless something else that they send on joining differs between them.

import { compileTemplate, type TemplateValues } from '../../plan/template.ts';
import type { MessageId } from './gap-detector.ts';
import type { SocketOptions } from './options.ts';
import type { TransportName } from './transports/selection.ts';

/** The variables that cannot put the endpoints of one meeting into different rooms. */
const SHARED_VARIABLE = /^(vars|targets|group|run|scenario|setup|meeting|message)\./;

function variablesIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return compileTemplate(value).names;
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(variablesIn) : [];
}

const differsByEndpoint = (value: unknown): boolean => variablesIn(value).some((name) => !SHARED_VARIABLE.test(name));

const ROOM_KEY = /room|channel|topic/i;

/** Returns whether a field that is named like a room differs between endpoints. */
function namesOwnRoom(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(value).some(([key, field]) => (ROOM_KEY.test(key) && differsByEndpoint(field)) || namesOwnRoom(field));
}

/** The listeners of one room in this worker. */
export class Room {
  readonly key: string;
  size = 0;
  /** The latest message that reached most listeners, which shows that the server broadcasts its sender's messages. */
  broadcast: MessageId | null = null;
  #latestId = '';
  #receivers = 0;
  /** By transport: its listeners while none has had a message, and null afterwards. */
  #unserved: Map<TransportName, number | null> | null = null;
  /** Their sum. They do not count against a majority, which would hide a transport that delivers nothing. */
  #unservedSize = 0;

  constructor(key: string) {
    this.key = key;
  }

  resize(change: 1 | -1, transport: TransportName | undefined): void {
    this.size += change;
    if (transport === undefined) return;
    this.#unserved ??= new Map();
    const listeners = this.#unserved.get(transport);
    if (listeners === null) return;
    this.#unserved.set(transport, (listeners ?? 0) + change);
    this.#unservedSize += change;
  }

  #markServed(transport: TransportName): void {
    const listeners = this.#unserved?.get(transport);
    if (typeof listeners !== 'number') return;
    this.#unserved?.set(transport, null);
    this.#unservedSize -= listeners;
    // An earlier majority did not include these listeners.
    this.broadcast = null;
  }

  recordDelivery(id: MessageId, transport?: TransportName): void {
    if (transport !== undefined) this.#markServed(transport);
    this.#receivers = id.text === this.#latestId ? this.#receivers + 1 : 1;
    this.#latestId = id.text;
    if (this.#receivers > Math.max(1, (this.size - this.#unservedSize) / 2)) this.broadcast = id;
  }
}

export class Rooms {
  /** The URL's path differs between endpoints. */
  readonly hasOwnPaths: boolean;
  /** The query, a header or an opening message differs between endpoints. It may name the user or the room. */
  readonly isAmbiguous: boolean;
  /** What differs is called a room, unlike a token or a user name. */
  readonly hasOwnNames: boolean;
  readonly #usesMeeting: boolean;
  readonly #byKey = new Map<string, Room>();

  constructor({ url, headers, onOpen, replies, steps }: SocketOptions) {
    const [path, ...query] = url.split('?');
    this.hasOwnPaths = differsByEndpoint(path);
    this.isAmbiguous = differsByEndpoint([query, headers, onOpen, replies, steps]);
    this.#usesMeeting = variablesIn([url, headers, onOpen, replies, steps]).some((name) => name.startsWith('meeting.'));
    const parameters = Object.fromEntries(new URLSearchParams(query.join('?')));
    this.hasOwnNames = !this.#usesMeeting && namesOwnRoom([parameters, headers, onOpen, replies, steps]);
  }

  /** `url` is the rendered URL. An endpoint's values cost memory from their first use, so they are read only if needed. */
  enter(url: string, endpoint: { readonly values: TemplateValues }, transport?: TransportName): Room {
    const meeting = this.#usesMeeting ? endpoint.values['meeting.index'] : '';
    const key = `${meeting} ${url.split('?', 1)[0]}`;
    const room = this.#byKey.get(key) ?? new Room(key);
    if (room.size === 0) this.#byKey.set(key, room);
    room.resize(1, transport);
    return room;
  }

  leave(room: Room, transport?: TransportName): void {
    room.resize(-1, transport);
    if (room.size === 0) this.#byKey.delete(room.key);
  }
}
