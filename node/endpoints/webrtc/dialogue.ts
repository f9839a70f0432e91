// All that one visit says to its server and waits for: HTTP requests, a WebSocket, questions on it, timers. Every request
// has a limit and a row in the table by request; what fails throws a Fault. close() ends it all at once, so that no
// signalling has anything to tidy up.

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
  /** Of the calls before. */
  readonly captured: Values;
  readonly cookies: CookieJar;
  /** Whatever an attempt threw. */
  readonly onError: (error: unknown) => void;
}

export interface SocketWish {
  readonly url: string;
  /** Names and values alternately. */
  readonly headers?: readonly string[];
  readonly subprotocols?: readonly string[];
  /** May throw a Fault. `data` lasts until it returns. */
  readonly onMessage: (data: Buffer) => void;
}

/** Only the first of `resolve` and `reject` counts. */
export interface Question<Answer> {
  readonly answer: Promise<Answer>;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (fault: Fault) => void;
}

/** Who is in a room of thousands is said in one message. */
const MESSAGE_BYTES_MAX = 4 * 1024 * 1024;
/** A server that asks faster than it can be answered would fill the memory. */
const QUEUED_MAX = 256;

export class Dialogue {
  readonly #group: DialogueGroup;
  readonly #init: DialogueInit;
  readonly #timers = new Set<TimerEntry>();
  /** What is waited for, by what gives it up. */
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

  /** Name of the oldest request without an answer. */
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

  /** Begins something that may throw. Never rejects. */
  async attempt(act: () => unknown): Promise<void> {
    try {
      if (!this.#isClosed) await act();
    } catch (error) {
      this.#init.onError(error);
    }
  }

  /** The same, after all that were queued before: one negotiation at a time. */
  queue(act: () => unknown): void {
    if (++this.#queued > QUEUED_MAX)
      return this.#init.onError(targetFault('signalling-flood', `${QUEUED_MAX} messages wait for their turn`));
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

  /** With this pause before each time. */
  every(pauseMs: number, act: () => unknown): void {
    this.at(this.#group.clock.nowMs() + pauseMs, async () => {
      await act();
      this.every(pauseMs, act);
    });
  }

  /** In place of all that is planned, and of all that would be. */
  lastAt(atMs: number, act: () => unknown): void {
    this.#stopTimers();
    this.at(atMs, act);
    this.#isEnding = true;
  }

  #stopTimers(): void {
    for (const entry of this.#timers) this.#group.clock.cancel(entry);
    this.#timers.clear();
  }

  /** Something was asked just now, whose answer comes as a message. */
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
    // Who asked may have failed of something else before it came to wait.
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

  /** A call as scenarios write it; resolves with what it captured. */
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

  /** Opens the one WebSocket. That it closes is a fault. */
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
    if (socket.bufferedBytes > MESSAGE_BYTES_MAX) this.#init.onError(targetFault('signalling-blocked', 'the server reads no more'));
    else socket.send(data);
  }

  /** Politely; `onError` hears when the server has agreed. */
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
