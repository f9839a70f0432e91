// The user object that a script receives. Its methods are on the prototype and only delegate, and its members are
// created on first use, so that an idle user costs little memory.

import { COLUMNS_OF, type TemplateValues } from '../../plan/template.ts';
import { check } from './checks.ts';
import { fetchResponse, openStream } from './http/fetch.ts';
import { measure } from './measure.ts';
import type { Duration, MeasureOptions, Random, RequestOptions, Response, StreamedResponse, StreamOptions, User } from './public.ts';
import type { ScriptSession } from './session.ts';
import { startH323Call, startPlayer, startSipCall, startWebrtcCall } from './sessions/calls.ts';
import type { ClientParams, PhoneCall, Player, SipCall, WebrtcCall } from './sessions/types.ts';
import { sleep } from './sleep.ts';
import { openSocket } from './sockets/open.ts';
import type { Socket, SocketOptions } from './sockets/types.ts';

type Values = Readonly<Record<string, string>>;

const CLEANUPS_MAX = 1000;

/** Returns the column with this name, in another letter case if only one matches. */
function columnNamed(name: string, columns: readonly string[] = []): string | undefined {
  const matches = columns.filter((column) => column.toLowerCase() === name.toLowerCase());
  return matches.length === 1 ? matches[0] : matches.find((column) => column === name);
}

/** The prototype of a data row. It finds a column in another letter case or as TABLE.COLUMN, and costs an exact name nothing. */
const OTHER_SPELLINGS: object = new Proxy(
  {},
  {
    get(plain, name, row: TemplateValues) {
      if (typeof name !== 'string' || name in plain) return Reflect.get(plain, name, row);
      const [, table = '', columnName = ''] = /^([^.]+)\.(.+)$/.exec(name) ?? [];
      const column = columnNamed(name, Object.keys(row)) ?? columnNamed(columnName, row[COLUMNS_OF]?.(table));
      return column !== undefined && Object.hasOwn(row, column) ? row[column] : undefined;
    },
  },
);

function valuesUnder(prefix: string, values: Values, found: Record<string, string> = {}, prototype: object = Object.prototype): Values {
  for (const name in values) if (name.startsWith(prefix)) found[name.slice(prefix.length)] = values[name] as string;
  return Object.freeze(Object.setPrototypeOf(found, prototype));
}

/** The values that are the same for all users of a group. */
const createSharedValues = (): { vars?: Values; targets?: Values } => ({});

class UserRandom implements Random {
  readonly #session: ScriptSession;

  constructor(session: ScriptSession) {
    this.#session = session;
  }

  float(): number {
    return this.#session.context.iterations.rng.float();
  }

  int(min: number, max: number): number {
    if (!Number.isInteger(min) || !Number.isInteger(max) || max < min)
      throw new RangeError(`there is no integer range from ${min} to ${max}`);
    return min + Math.floor(this.float() * (max - min + 1));
  }

  pick<Item>(items: readonly Item[]): Item {
    if (!(items?.length > 0)) throw new RangeError('pick needs a list with at least one item');
    return items[this.int(0, items.length - 1)] as Item;
  }
}

export class ScriptUser implements User {
  readonly #session: ScriptSession;
  #state: User['state'] | null = null;

  constructor(session: ScriptSession) {
    this.#session = session;
  }

  get index(): number {
    return this.#session.context.endpointIndex;
  }

  get iteration(): number {
    return this.#session.context.iterations.number;
  }

  get state(): User['state'] {
    this.#state ??= {};
    return this.#state;
  }

  get vars(): Values {
    const shared = this.#session.group.service(createSharedValues);
    shared.vars ??= valuesUnder('vars.', this.#session.context.values);
    return shared.vars;
  }

  get targets(): Values {
    const shared = this.#session.group.service(createSharedValues);
    shared.targets ??= valuesUnder('targets.', this.#session.context.values);
    return shared.targets;
  }

  get data(): Values {
    const values: TemplateValues = this.#session.context.values;
    const row = Object.defineProperty({}, COLUMNS_OF, { value: values[COLUMNS_OF] });
    return valuesUnder('data.', values, row, OTHER_SPELLINGS);
  }

  get meeting(): Values {
    return valuesUnder('meeting.', this.#session.context.values);
  }

  get random(): Random {
    return new UserRandom(this.#session);
  }

  get signal(): AbortSignal {
    return this.#session.signal;
  }

  fetch(url: string | URL, options?: RequestOptions): Promise<Response> {
    return fetchResponse(this.#session, url, options);
  }

  stream(url: string | URL, options?: StreamOptions): Promise<StreamedResponse> {
    return openStream(this.#session, url, options);
  }

  measure<Result>(
    name: string,
    options: MeasureOptions,
    operation: (signal: AbortSignal) => Result | PromiseLike<Result>,
  ): Promise<Result> {
    return measure(this.#session, name, options, operation);
  }

  admit(address: string): string {
    this.#session.admit(address);
    return address;
  }

  check<Value>(
    value: Value,
    conditions: Readonly<Record<string, boolean | ((value: Value) => unknown)>>,
    tags?: RequestOptions['tags'],
  ): boolean {
    return check(this.#session, value, conditions, tags);
  }

  sleep(duration: Duration, max?: Duration): Promise<void> {
    return sleep(this.#session, duration, max);
  }

  background(task: () => Promise<unknown>): void {
    if (typeof task !== 'function') throw new TypeError('background needs a function: user.background(async () => { ... })');
    const session = this.#session;
    session.hasTasks = true;
    (async () => task())().catch((error) => {
      session.reportException(error);
      if (session.leaveByMs === Number.POSITIVE_INFINITY) session.group.context.recorder.counter('script_tasks_aborted').add(1);
    });
  }

  onLeave(cleanup: () => unknown): void {
    if (typeof cleanup !== 'function') throw new TypeError('onLeave needs a function: user.onLeave(() => client.close())');
    this.#session.cleanups ??= [];
    if (this.#session.cleanups.length >= CLEANUPS_MAX)
      throw new RangeError(`a user has ${CLEANUPS_MAX} cleanup functions; add each one once, not in every iteration`);
    this.#session.cleanups.push(cleanup);
  }

  secret(value: string): string {
    if (typeof value !== 'string') throw new TypeError(`secret needs a string, not ${typeof value}`);
    this.#session.holdSecret(value, 'marked');
    return value;
  }

  // Sockets

  websocket(url: string | URL, options?: SocketOptions): Promise<Socket> {
    return openSocket(this.#session, url, options);
  }

  // Calls and players

  sip(client: string, params?: ClientParams): SipCall {
    return startSipCall(this.#session, client, params);
  }

  h323(client: string, params?: ClientParams): PhoneCall {
    return startH323Call(this.#session, client, params);
  }

  webrtc(client: string, params?: ClientParams): WebrtcCall {
    return startWebrtcCall(this.#session, client, params);
  }

  hls(client: string, params?: ClientParams): Player {
    return startPlayer(this.#session, client, params);
  }
}
