// The signaling I/O of one visit: HTTP requests, a WebSocket, pending requests on it, and timers. Every request has a
// timeout and is measured by name, and failures throw a `VisitError`. close() cancels everything, so signaling
// implementations need no cleanup.

import type { Clock, TimerEntry } from '../../base/clock.ts';
import type { ReportError } from '../../base/error-fields.ts';
import type { Call } from '../../http/call.ts';
import { Caller, type CallerContext } from '../../http/caller.ts';
import { HttpClient } from '../../http/client.ts';
import { complaintOf, describeResponse } from '../../http/complaint.ts';
import { type CookieJar, withCookies } from '../../http/cookies.ts';
import { cookieSecrets } from '../../http/excerpt.ts';
import type { Link } from '../../http/link.ts';
import { retryAfterMs } from '../../http/retry-after.ts';
import type { Transport } from '../../http/transport.ts';
import type { HttpAnswer, HttpRequest } from '../../http/types.ts';
import { splitUrl } from '../../http/url.ts';
import { missingNames, type Template, type Values } from '../../plan/template.ts';
import { connectBy } from '../../websocket/connect.ts';
import type { Connection, ConnectionListener } from '../../websocket/connection.ts';
import { type Failure, Fault, generatorFault, targetFault } from './fault.ts';
import type { Series } from './metrics.ts';

export interface DialogueGroup {
  readonly clock: Clock;
  readonly transport: Transport;
  readonly link: Link;
  readonly series: Series;
  readonly timeoutMs: number;
  readonly admitTarget: (url: string) => void;
}

export interface DialogueInit {
  readonly context: CallerContext;
  /** Values captured by the `before` calls. */
  readonly captured: Values;
  readonly cookies: CookieJar;
  /** Receives any error thrown inside `attempt`. */
  readonly onError: (error: unknown) => void;
}

export interface SocketWish {
  readonly url: string;
  /** Alternating names and values. */
  readonly headers?: readonly string[];
  readonly subprotocols?: readonly string[];
  /** May throw a `VisitError`. `data` is valid only during the call. */
  readonly onMessage: (data: Buffer) => void;
}

/** A request that awaits its response. Only the first call of `resolve` or `reject` takes effect. */
export interface Question<Answer> {
  readonly answer: Promise<Answer>;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (fault: Fault) => void;
}

/** Large enough for the participant list of a room of thousands, which arrives in one message. */
const MESSAGE_BYTES_MAX = 4 * 1024 * 1024;
/** Limits memory if the server sends requests faster than they can be handled. */
const QUEUED_MAX = 256;

export class Dialogue {
  readonly #group: DialogueGroup;
  readonly #init: DialogueInit;
  readonly #timers = new Set<TimerEntry>();
  /** Names of pending requests, keyed by their cancel function. */
  readonly #pending = new Map<() => void, string>();
  #socket: Connection | null = null;
  #queue: Promise<void> = Promise.resolve();
  #queued = 0;
  #isEnding = false;
  #isClosed = false;

  constructor(group: DialogueGroup, init: DialogueInit) {
    this.#group = group;
    this.#init = init;
  }

  /** Name of the oldest pending request. */
  get unanswered(): string | undefined {
    return this.#pending.values().next().value;
  }

  get isConnected(): boolean {
    return this.#socket?.isOpen === true;
  }

  get values(): Values {
    return { ...this.#init.context.values, ...this.#init.captured };
  }

  isTarget(origin: string): boolean {
    return this.#group.transport.isAdmitted(origin);
  }

  render(template: Template, own?: Values): string {
    const text = template.constant ?? template.render(this.values, own);
    if (text === undefined) throw generatorFault('cannot-render', `no value for ${missingNames(template, this.values, own).join(', ')}`);
    return text;
  }

  /** Runs an action and passes any error to `onError`. Never rejects. */
  async attempt(act: () => unknown): Promise<void> {
    try {
      if (!this.#isClosed) await act();
    } catch (error) {
      this.#init.onError(error);
    }
  }

  /** Like `attempt`, but waits for previously queued actions, so that negotiations never overlap. */
  queue(act: () => unknown): void {
    if (++this.#queued > QUEUED_MAX)
      return this.#init.onError(targetFault('signalling-flood', `more than ${QUEUED_MAX} signaling messages are queued`));
    this.#queue = this.#queue.then(() => {
      this.#queued--;
      return this.#isEnding ? undefined : this.attempt(act);
    });
  }

  at(atMs: number, act: () => unknown): void {
    if (this.#isClosed || this.#isEnding) return;
    const entry = this.#group.clock.at(atMs, () => {
      this.#timers.delete(entry);
      void this.attempt(act);
    });
    this.#timers.add(entry);
  }

  /** Repeats an action, pausing before each run. */
  every(pauseMs: number, act: () => unknown): void {
    this.at(this.#group.clock.nowMs() + pauseMs, async () => {
      await act();
      this.every(pauseMs, act);
    });
  }

  /** Schedules a final action. It cancels all scheduled actions and blocks new ones. */
  lastAt(atMs: number, act: () => unknown): void {
    this.#stopTimers();
    this.at(atMs, act);
    this.#isEnding = true;
  }

  #stopTimers(): void {
    for (const entry of this.#timers) this.#group.clock.cancel(entry);
    this.#timers.clear();
  }

  /** Tracks a request that was just sent and whose response will arrive as a message. */
  ask<Answer = void>(name: string): Question<Answer> {
    const { clock, series, timeoutMs } = this.#group;
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    const askedMs = clock.nowMs();
    const settle = (hasFailed: boolean): void => {
      clock.cancel(limit);
      if (this.#pending.delete(giveUp) && !this.#isClosed) series.request(name, hasFailed ? null : clock.nowMs() - askedMs, hasFailed);
    };
    const refuse = (fault: Fault): void => {
      settle(true);
      reject(fault);
    };
    const giveUp = (): void => refuse(new Fault(null));
    this.#note(name, giveUp);
    const limit = clock.at(askedMs + timeoutMs, () => refuse(targetFault('timeout', `${name}: no response within ${timeoutMs} ms`)));
    // The caller may fail for another reason before it awaits the promise.
    promise.catch(() => {});
    return {
      answer: promise,
      reject: refuse,
      resolve(answer) {
        settle(false);
        resolve(answer);
      },
    };
  }

  async request(name: string, request: HttpRequest, isExpected: (answer: HttpAnswer) => boolean): Promise<HttpAnswer> {
    const { transport, clock, series, timeoutMs } = this.#group;
    const client = new HttpClient({ transport, cookies: this.#init.cookies, observer: null });
    const answer = await this.#carry(name, client, () => client.send(request, clock.nowMs(), { timeoutMs, redirectsMax: 0, body: 'text' }));
    if (answer.ended === 'refused') throw generatorFault('target-refused', `${name}: ${request.origin} is not among the run's targets`);
    const isAnswered = answer.ended === 'answered';
    const hasFailed = !isAnswered || !isExpected(answer);
    series.request(name, isAnswered ? answer.endMs - answer.dueMs : null, hasFailed);
    if (!hasFailed) return answer;
    const complaint = complaintOf(name, answer, () => describeResponse(answer, () => cookieSecrets(this.#init.cookies, answer)));
    const fields = isAnswered ? { ...complaint.fields, stage: 'signaling' as const } : complaint.fields;
    throw new Fault({ ...complaint, fields, retryAfterMs: retryAfterMs(answer.headers) });
  }

  /** Performs an HTTP call from the scenario. Resolves to the captured values. */
  async call(call: Call, own: Values): Promise<Values> {
    const { transport, clock } = this.#group;
    const { context, cookies } = this.#init;
    const failures: Failure[] = [];
    const noting =
      (side: Failure['side']): ReportError =>
      (cause, example, fields) =>
        void failures.push({ side, cause, example, fields });
    const values = { ...this.values, ...own };
    const caller = new Caller(
      transport,
      { values, rng: context.rng, signal: context.signal, fail: noting('target'), broken: noting('generator') },
      cookies,
    );
    const outcome = await this.#carry(call.name, caller, () => caller.perform(call, clock.nowMs()));
    const [first] = failures;
    if (outcome !== 'ok') throw new Fault(first === undefined ? null : { ...first, retryAfterMs: caller.retryAfterMs });
    for (const { cause, example, fields } of failures) context.fail(cause, example, fields);
    return caller.captured;
  }

  /** Opens the visit's single WebSocket. Its closing is reported as an error. */
  connect({ url, headers = [], subprotocols = [], onMessage }: SocketWish): Promise<void> {
    const { clock, link, timeoutMs, admitTarget, transport } = this.#group;
    const { cookies, onError } = this.#init;
    const opening = this.ask('connect');
    const listener: ConnectionListener = {
      onOpen: () => opening.resolve(),
      onRefused: (refusal) => opening.reject(new Fault(refusal)),
      onMessage: (data) => void this.attempt(() => onMessage(data)),
      onPong() {},
      onClosed: ({ code, example, fields }) => onError(targetFault(`closed-${code}`, `signaling connection ${example}`, fields)),
    };
    const options = { connectTimeout: timeoutMs, messageBytesMax: MESSAGE_BYTES_MAX };
    const connect = connectBy(link.proxy === null ? 'prompt' : 'ws', { options, link, subprotocols, clock, trace: transport.trace });
    try {
      admitTarget(url);
      const place = splitUrl(url.replace(/^ws/i, 'http')) ?? { origin: url, path: '/' };
      this.#socket = connect({ url, headers: withCookies(headers, place, cookies, clock.nowMs()) }, listener);
    } catch (error) {
      const { name, message } = error as Error;
      opening.reject(generatorFault(name === 'TargetRefused' ? 'target-refused' : 'invalid-request', message));
    }
    return opening.answer;
  }

  send(data: string | Buffer): void {
    const socket = this.#socket;
    if (!socket?.isOpen) return;
    if (socket.bufferedBytes > MESSAGE_BYTES_MAX)
      this.#init.onError(targetFault('signalling-blocked', 'the server has stopped reading from the signaling connection'));
    else socket.send(data);
  }

  /** Closes the WebSocket gracefully. `onError` is called when the server confirms. */
  disconnect(): void {
    this.#socket?.close(1000);
  }

  close(): void {
    this.#isClosed = true;
    this.#stopTimers();
    for (const giveUp of this.#pending.keys()) giveUp();
    this.#socket?.destroy();
    this.#socket = null;
  }

  #note(name: string, giveUp: () => void): void {
    if (this.#isClosed) throw new Fault(null);
    this.#pending.set(giveUp, name);
  }

  async #carry<Outcome>(name: string, client: HttpClient | Caller, send: () => Promise<Outcome>): Promise<Outcome> {
    const giveUp = (): void => client.leaveBy(this.#group.clock.nowMs());
    this.#note(name, giveUp);
    const outcome = await send();
    this.#pending.delete(giveUp);
    client.release();
    if (this.#isClosed) throw new Fault(null);
    return outcome;
  }
}
