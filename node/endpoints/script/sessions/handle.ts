// A script's hold on one client session. It starts the session, and turns its events into promises that follow the rules
// of a script: a wait rejects with a `TargetError` for the target's failures, and unwinds the script when the user leaves.

import { suggestion } from '../../../base/suggest.ts';
import { paramsIn } from '../../../protocols/clients/params.ts';
import type { ClientError, ClientHost, ClientSession } from '../../../protocols/clients/types.ts';
import { createCookieJar } from '../../../protocols/http/cookies.ts';
import { type Resource, type ScriptSession, userLeft } from '../session.ts';
import type { ClientOptions, ClientParams } from './types.ts';

/** A script that forgets to hang up would otherwise multiply the planned load with every iteration. */
const OPEN_SESSIONS_MAX = 8;
/** The interval at which an overdue join is checked for an error. */
const RECHECK_MS = 250;

function checkedParams(session: ScriptSession, type: ClientOptions['type'], name: string, params: ClientParams): Record<string, string> {
  const { clients = {} } = session.group.context.options;
  const client = Object.hasOwn(clients, name) ? clients[name] : undefined;
  if (client === undefined) {
    const names = Object.keys(clients);
    throw new TypeError(
      `there is no client named ${name}: ${names.length === 0 ? 'declare it under clients' : suggestion(String(name), names)}`,
    );
  }
  if (client.type !== type) throw new TypeError(`client ${name} has the type ${client.type}: start it with user.${client.type}()`);
  return Object.fromEntries(
    paramsIn(client).map((key) => {
      const value = params[key];
      if (typeof value === 'string' || Number.isFinite(value)) return [key, String(value)];
      throw new TypeError(
        `client ${name} needs a string or a number as the parameter ${key}, but got ${value === null ? value : typeof value}`,
      );
    }),
  );
}

export class ClientHandle<Controls> implements Resource {
  readonly name: string;
  readonly session: ScriptSession;
  /** Null if the user was already leaving. */
  readonly client: ClientSession<Controls> | null = null;
  /** The rejections of the pending waits. */
  readonly #waits = new Set<(error: Error) => void>();
  readonly #iteration: number;
  #isStopped = false;

  constructor(session: ScriptSession, type: ClientOptions['type'], name: string, params: ClientParams = {}) {
    this.name = name;
    this.session = session;
    this.#iteration = session.context.iterations.count;
    const start = {
      params: checkedParams(session, type, name, params),
      cookies: session.cookies ?? createCookieJar(),
      dueMs: session.dueMs(),
    };
    if (!session.isActive || session.context.leaving !== null) return;
    if (session.resources.filter((each) => each instanceof ClientHandle).length >= OPEN_SESSIONS_MAX)
      throw new RangeError(`a user can have at most ${OPEN_SESSIONS_MAX} calls and players at once: hang up or stop the earlier ones`);
    this.client = (session.context as ClientHost).startClient(name, start) as ClientSession<Controls>;
    session.hold(this);
    void this.client.joined.then((hasJoined) => hasJoined && session.join());
    void this.client.ended.then((error) => {
      session.release(this);
      // The script may notice only a consequence, such as statistics that are missing.
      if (error?.side === 'target') session.failed(error.cause, error.example);
    });
  }

  get controls(): Controls {
    if (this.client === null) throw userLeft();
    return this.client.controls;
  }

  leave(): void {
    for (const reject of this.#waits) reject(userLeft());
  }

  /** The exception has skipped the script's own hang-up, which must not multiply the load. */
  abortIteration(): void {
    if (this.session.context.iterations.count === this.#iteration) this.close();
  }

  close(): unknown {
    this.#isStopped = true;
    this.client?.leave();
    return this.client?.ended;
  }

  /** Runs one wait of the script. */
  wait<Result>(operation: (client: ClientSession<Controls>) => Promise<Result>): Promise<Result> {
    const client = this.client;
    if (client === null || !this.session.isActive) return this.session.refuse();
    const start = this.session.path.point();
    return new Promise((resolve, reject) => {
      this.#waits.add(reject);
      operation(client)
        .finally(() => {
          this.#waits.delete(reject);
          this.session.resume(start);
        })
        .then(resolve, reject);
    });
  }

  /** Like `wait`, for something that the target owes. The operation resolves to false if the session ends first. */
  expect<Result>(awaited: string, operation: (client: ClientSession<Controls>) => Promise<Result | false>): Promise<Result> {
    const wasStopped = this.#isStopped;
    return this.wait(async (client) => {
      const result = await operation(client);
      if (result !== false) return result;
      const error = await client.ended;
      if (error !== null) throw this.#rejection(error);
      if (wasStopped) throw new TypeError(`the script has ended this session of client ${this.name}`);
      if (this.#isStopped || this.session.context.leaving !== null) throw userLeft();
      throw this.session.fail('ended-early', `the session of client ${this.name} ended before ${awaited}`);
    });
  }

  async joined(): Promise<void> {
    await this.expect('it had joined', (client) => this.#untilJoined(client));
  }

  /** Players and registrations retry for as long as the user stays, so the script's timeout ends a wait that has had an error. */
  #untilJoined(client: ClientSession<Controls>): Promise<boolean> {
    const { clock, options } = this.session.group.context;
    return new Promise((resolve, reject) => {
      const check = (): void => {
        const error = client.latestError();
        if (error === null) timer = clock.at(clock.nowMs() + RECHECK_MS, check);
        else reject(this.#rejection(error));
      };
      let timer = clock.at(clock.nowMs() + options.timeout, check, 'timeout');
      void client.joined.then((hasJoined) => {
        clock.cancel(timer);
        resolve(hasJoined);
      });
    });
  }

  ended(): Promise<void> {
    return this.wait(async (client) => {
      const error = await client.ended;
      if (error !== null) throw this.#rejection(error);
    });
  }

  stop(): Promise<void> {
    return this.wait(async () => void (await this.close()));
  }

  /** Runs a request within the session. It has no effect on a session that has ended as intended. */
  request(perform: (controls: Controls) => Promise<boolean>): Promise<void> {
    return this.wait(async (client) => {
      const earlier = client.latestError();
      const isPerformed = await perform(client.controls);
      const latest = client.latestError();
      const error = latest !== earlier ? latest : isPerformed ? null : await client.ended;
      if (error !== null) throw this.#rejection(error);
    });
  }

  #rejection({ side, cause, example }: ClientError): Error {
    return side === 'target' ? this.session.failed(cause, example) : this.session.counted(new Error(`${cause}: ${example}`));
  }
}
