// Runs the `steps` of an endpoint on one connection, after it has joined. A step sends a message, waits for one, or
// both. Unlike `send`, the steps are a closed loop: each is due when the one before it and its think time have ended.

import type { EndpointContext } from '../../api/endpoint.ts';
import { type Clock, TIMER_GRANULARITY_MS } from '../../base/clock.ts';
import type { ReportError } from '../../base/error-fields.ts';
import type { SecretKeeper } from '../../base/redactor.ts';
import type { Trace } from '../../base/trace/trace.ts';
import { itemValues } from '../../plan/for-each.ts';
import { drawThinkMs } from '../../plan/option-schemas.ts';
import type { TemplateValues } from '../../plan/template.ts';
import { noteCandidates } from '../http/capture-candidates.ts';
import type { CheckedResponse } from '../http/checks.ts';
import { EXCERPT_SOURCE_BYTES, excerpt } from '../http/excerpt.ts';
import type { ResponseAccount } from '../http/response-account.ts';
import { formatPacket, isAckOf, PACKET, parsePacket } from './codec/socket-io.ts';
import { type CompiledMessage, type CompiledWebsocket, MESSAGE_NAMES, type SocketStep } from './compile.ts';
import type { IncomingWebSocketMessage } from './incoming.ts';
import type { WebsocketSeries } from './metrics.ts';
import { type ArrivalTiming, Stopwatch } from './stopwatch.ts';
import { MessageWaits } from './waits.ts';

interface StepsGroup {
  readonly compiled: CompiledWebsocket;
  readonly clock: Clock;
  readonly trace?: Trace | undefined;
}

type StepsContext = Pick<EndpointContext, 'values' | 'rng' | 'signal' | 'fail' | 'reportGeneratorError'> & SecretKeeper;

/** The part of a WebSocketSession that the steps use. */
interface StepsSession {
  readonly isOpen: boolean;
  readonly timing: ArrivalTiming;
  readonly series: WebsocketSeries;
  readonly captured: TemplateValues;
  readonly fail: ReportError;
  reportDuration(step: string, durationMs: number): void;
  capture(key: string, value: string | undefined): void;
  valuesFor(message: CompiledMessage | null, items: TemplateValues): TemplateValues;
  render(message: CompiledMessage, values: TemplateValues): string | undefined;
  reportIfBlocked(): boolean;
  transmit(text: string, isBinary: boolean, sent: WebsocketSeries['sent']): number;
}

/** Beyond the IDs that a scenario makes from ${message.seq}. */
const FIRST_ACK_ID = 1_000_000_000;
/** A loop that does not wait yields to the event loop after this many rounds. */
const ROUNDS_PER_YIELD = 100;
/** The pause after a step that could not begin, so that a loop does not spin. */
const RETRY_PAUSE_MS = 1000;
const NO_HEADERS = (): Record<string, string> => ({});

/** Whether a step may take a message that arrived before it began. */
const needsInbox = (steps: readonly SocketStep[]): boolean =>
  steps.some((step) => (step.until !== null && step.message === null) || needsInbox(step.steps));

export class SocketSteps {
  readonly #group: StepsGroup;
  readonly #context: StepsContext;
  readonly #session: StepsSession;
  readonly waits: MessageWaits<IncomingWebSocketMessage>;
  readonly #keepsMessages: boolean;
  #dueMs = 0;
  /** How much earlier the next step may have been due, because the arrival time of the previous message is not exact. */
  #dueUncertaintyMs = 0;
  /** The latest period in which a message of `replies` was overdue. */
  #lateReply: { readonly dueMs: number; readonly sentMs: number } | null = null;
  #stopwatch: Stopwatch | null = null;
  /** When the latest message was sent. A step that only waits may be waiting for the reply to it. */
  #sentMs = Number.NEGATIVE_INFINITY;
  #ackId = FIRST_ACK_ID;
  #roundsWithoutWait = 0;
  /** The values of the latest numbered message, such as its ID, which a later step can wait for. */
  #lastMessage: TemplateValues = {};

  constructor(group: StepsGroup, context: StepsContext, session: StepsSession, responses: ResponseAccount) {
    this.#group = group;
    this.#context = context;
    this.#session = session;
    const { clock, compiled } = group;
    this.waits = new MessageWaits({
      clock,
      get series() {
        return session.series;
      },
      responses,
      redactor: context.redactor,
      fail: session.fail.bind(session),
      reportDuration: session.reportDuration.bind(session),
    });
    this.#keepsMessages = needsInbox(compiled.steps);
  }

  /** Returns false if a step outside any loop failed. */
  run(dueMs: number, uncertaintyMs = 0): Promise<boolean> {
    this.#dueMs = dueMs;
    this.#dueUncertaintyMs = uncertaintyMs;
    return this.#runList(this.#group.compiled.steps, {});
  }

  receive(message: IncomingWebSocketMessage, atMs: number, timing: ArrivalTiming): void {
    if (!this.waits.offer(message, atMs, timing) && this.#keepsMessages) this.waits.keep(message, message.text.length, atMs, timing);
  }

  /** Notes a message of `replies`, which the target may need before it can send what a step waits for. */
  noteReply(dueMs: number, sentMs: number): void {
    if (sentMs - dueMs <= TIMER_GRANULARITY_MS) return;
    const previous = this.#lateReply;
    const overlaps = previous !== null && dueMs <= previous.sentMs;
    this.#lateReply = { dueMs: overlaps ? Math.min(previous.dueMs, dueMs) : dueMs, sentMs };
    this.#stopwatch?.markUncertain(dueMs, sentMs);
  }

  async #runList(steps: readonly SocketStep[], items: TemplateValues): Promise<boolean> {
    for (const step of steps)
      if (!(await (step.repeat === null && step.list === null ? this.#runRound(step, items) : this.#runLoop(step, items)))) return false;
    return true;
  }

  /** A failure ends only its round. */
  async #runLoop(step: SocketStep, items: TemplateValues): Promise<boolean> {
    const { list, name = 'forEach' } = step;
    for (let round = 0; round < (step.repeat ?? 1) && this.#session.isOpen; round++) {
      const listed = list === null ? [null] : list.render(this.#context, { ...this.#session.captured, ...items });
      if (listed === null) this.#session.fail('not-a-list', `${name}: the value of ${list?.source} is not a JSON array`);
      if (!listed || (listed.length === 0 && step.repeat !== null)) await this.#pause(RETRY_PAUSE_MS);
      if (!listed) return false;
      for (const item of listed) {
        if (!this.#session.isOpen) return false;
        await this.#runRound(step, list === null ? items : { ...items, ...itemValues(list.name, item, this.#context) });
        if (++this.#roundsWithoutWait > ROUNDS_PER_YIELD) await this.#pause(1);
      }
    }
    return true;
  }

  async #runRound(step: SocketStep, items: TemplateValues): Promise<boolean> {
    if (!this.#session.isOpen) return false;
    const isOk = (await this.#exchange(step, items)) && (await this.#runList(step.steps, items));
    const isInLoop = step.repeat !== null || step.list !== null;
    const thinkMs = step.think === undefined || !(isOk || isInLoop) ? 0 : drawThinkMs(step.think, this.#context.rng.float);
    if (thinkMs > 0 && this.#session.isOpen) await this.#sleepUntil(this.#dueMs + thinkMs);
    return isOk;
  }

  #pause(ms: number): Promise<unknown> {
    this.#dueUncertaintyMs = 0;
    return this.#sleepUntil(this.#group.clock.nowMs() + ms);
  }

  #sleepUntil(dueMs: number): Promise<unknown> {
    const { clock } = this.#group;
    if (dueMs > clock.nowMs()) this.#roundsWithoutWait = 0;
    this.#dueMs = dueMs;
    return clock.until(dueMs, this.#context.signal, 'load');
  }

  /** Sends the step's message and waits for its match. Returns false if later steps cannot rely on it. */
  async #exchange(step: SocketStep, items: TemplateValues): Promise<boolean> {
    const { name, message, until, ack, timeoutMs } = step;
    const local = { ...this.#lastMessage, ...this.#session.valuesFor(message, items) };
    if (message?.isNumbered === true) this.#lastMessage = Object.fromEntries(MESSAGE_NAMES.map((key) => [key, local[key] ?? '']));
    const ackId = ack ? String(this.#ackId++) : null;
    if (message !== null && !this.#send(message, local, ackId)) {
      await this.#pause(RETRY_PAUSE_MS);
      return false;
    }
    if (until === null && ackId === null) return true;
    const { clock } = this.#group;
    const startMs = Math.max(this.#dueMs - this.#dueUncertaintyMs, this.#sentMs);
    const latestStartMs = Math.max(this.#dueMs, this.#sentMs);
    const stopwatch = new Stopwatch(clock, this.#dueMs, startMs, { isReply: message !== null, timing: this.#session.timing });
    stopwatch.markUncertain(startMs, latestStartMs);
    if (this.#lateReply !== null) stopwatch.markUncertain(this.#lateReply.dueMs, this.#lateReply.sentMs);
    this.#stopwatch = stopwatch;
    let hasCaptures = true;
    const result = await this.waits.wait({
      name,
      stopwatch,
      timeoutMs,
      isReply: message !== null,
      matches: (incoming) => (ackId === null ? until?.(incoming, this.#context.values, local) === true : isAckOf(incoming.text, ackId)),
      judge: ({ text, json }, durationMs) => {
        const render: CheckedResponse['render'] = (template) => template.constant ?? template.render(this.#context.values, local);
        const checked = { status: 0, headers: NO_HEADERS, text, json, durationMs, render, random: this.#context.rng.float };
        const isRight = this.#check(step, checked);
        hasCaptures = this.#capture(step, checked);
        return isRight && hasCaptures;
      },
    });
    if (message !== null) this.#roundsWithoutWait = 0;
    this.#dueMs = result.end === 'matched' ? Math.max(latestStartMs, result.atMs) : clock.nowMs();
    this.#dueUncertaintyMs = result.end === 'matched' ? this.#dueMs - result.earliestMs : 0;
    return result.end === 'matched' && hasCaptures;
  }

  #send(message: CompiledMessage, local: TemplateValues, ackId: string | null): boolean {
    const text = this.#session.render(message, local);
    if (text === undefined || this.#session.reportIfBlocked()) return false;
    const packet = ackId === null ? null : parsePacket(text);
    if (ackId !== null && packet?.type !== PACKET.event) {
      this.#context.reportGeneratorError('invalid-request', `ack needs a Socket.IO event, not ${message.template.source.slice(0, 100)}`);
      return false;
    }
    this.#sentMs = this.#session.transmit(
      packet === null ? text : formatPacket({ ...packet, id: ackId ?? '' }),
      message.isBinary,
      this.#session.series.sentBy('step'),
    );
    return true;
  }

  #check({ name, checks, captures }: SocketStep, checked: CheckedResponse): boolean {
    let isRight = true;
    for (const check of checks) {
      const passed = check.passes(checked);
      isRight &&= passed || check.isTiming;
      check.series?.add(passed, 1, checked.durationMs);
      this.#group.trace?.({ kind: 'check', name: check.name, passed, source: check.source, found: check.find(checked) ?? null });
      if (passed) continue;
      const received = check.lacksJson(checked) ? 'received a message that is not JSON' : 'received';
      this.#context.fail(`check-failed:${check.name}`, `${name} ${received}: ${this.#excerpt(checked, captures)}`, { request: name });
    }
    return isRight;
  }

  #capture({ name, captures }: SocketStep, checked: CheckedResponse): boolean {
    let foundAll = true;
    for (const capture of captures) {
      const value = capture.extract(checked);
      this.#group.trace?.({ kind: 'capture', name: capture.name, source: capture.description, found: value ?? null });
      this.#session.capture(capture.key, value);
      if (value !== undefined || capture.isOptional) continue;
      foundAll = false;
      const example = `${name}: no value at ${capture.description} for '${capture.name}' in: ${this.#excerpt(checked, captures)}`;
      this.#context.fail(`capture-failed:${capture.name}`, example, { request: name });
    }
    return foundAll;
  }

  #excerpt(message: CheckedResponse, captures: SocketStep['captures']): string {
    noteCandidates(captures, message, this.#context);
    return excerpt(message.text.slice(0, EXCERPT_SOURCE_BYTES), [], this.#context.redactor);
  }
}
