// The messaging on one open WebSocket connection. It sends messages on schedule and processes incoming ones: the join
// message, responses, messages from other endpoints, and pongs. Sending is open-loop, so the schedule does not depend
// on responses. The session ends when its connection closes or its endpoint leaves, and any waiting loops then exit.

import type { EndpointContext, UserNetwork } from '../../api/endpoint.ts';
import type { Clock, TimerEntry } from '../../base/clock.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import type { JsonPath } from '../../base/json-path.ts';
import { getAtJsonPath, jsonText } from '../../base/json-path.ts';
import type { SecretKeeper } from '../../base/redactor.ts';
import type { TargetTimeout } from '../../base/target-timeout.ts';
import type { SessionHistory } from '../../base/trace/session-history.ts';
import type { Trace } from '../../base/trace/trace.ts';
import { drawThinkMs } from '../../plan/option-schemas.ts';
import { missingNames, type TemplateValues } from '../../plan/template.ts';
import { EXCERPT_SOURCE_BYTES, excerpt } from '../http/excerpt.ts';
import { missingCookieText } from '../http/render.ts';
import type { ResponseAccount } from '../http/response-account.ts';
import { ackFor } from './codec/socket-io.ts';
import type { CompiledMessage, CompiledWebsocket } from './compile.ts';
import { BUFFERED_BYTES_MAX, sendBlockedText, type WebSocketConnection } from './connection.ts';
import type { DeliveryTracker } from './delivery-tracker.ts';
import { GapDetector, type MessageIdParser, type MissingMessages, type Reordering } from './gap-detector.ts';
import type { IncomingWebSocketMessage, MessageReader } from './incoming.ts';
import type { WebsocketSeries } from './metrics.ts';
import type { WebSocketSessionOptions } from './options.ts';
import { RoundTrips } from './round-trips.ts';
import type { SocketAccount, SocketAccountContext } from './socket-account.ts';
import type { SocketHistory } from './socket-history.ts';
import { SocketSteps } from './steps.ts';
import { type ArrivalTiming, arrivalUncertaintyMs, Stopwatch } from './stopwatch.ts';

/** State shared by all sessions of a group. */
export interface WebSocketSessionGroup {
  readonly options: WebSocketSessionOptions;
  readonly compiled: CompiledWebsocket;
  readonly series: WebsocketSeries;
  readonly clock: Clock;
  readonly reader: MessageReader;
  readonly idParser: MessageIdParser;
  readonly reordering: Reordering;
  /** Null unless `delivery.broadcast` is set. */
  readonly deliveries: DeliveryTracker | null;
  readonly trace?: Trace | undefined;
}

/** The part of an endpoint's context that a WebSocket session needs. */
export type WebSocketSessionContext = Pick<
  EndpointContext,
  | 'endpointIndex'
  | 'values'
  | 'rng'
  | 'signal'
  | 'leaving'
  | 'graceMs'
  | 'runStartMs'
  | 'fail'
  | 'reportGeneratorError'
  | 'joined'
  | 'joinedAt'
  | 'countAttempt'
  | 'session'
  | keyof UserNetwork
  | 'streamPolicy'
> &
  SecretKeeper &
  SessionHistory &
  SocketAccountContext;

export interface WebSocketSessionInit {
  readonly context: WebSocketSessionContext;
  /** Template values in addition to those of the context. */
  readonly captured: TemplateValues;
  /** Scheduled start of the connection. */
  readonly dueMs: number;
  /** Prefix of this session's message IDs, unique within the run. Null if no message needs an ID. */
  readonly idPrefix: string | null;
  /** The endpoint's slot in the delivery tracker and its account, which persist across reconnections. */
  readonly listener: { slot: number; readonly account: SocketAccount | null; readonly stepAccount: ResponseAccount | null };
}

/** A ping carries the time of its sending, which the pong echoes (RFC 6455, 5.5.3), because a pong may arrive after the next ping. */
const STAMP_BYTES = 8;
/** Node clocks never differ by this much, so a timestamp further ahead is not relative to T0. */
const AHEAD_MS_MAX = 60_000;
/** The slot of an endpoint that is not registered with the delivery tracker. */
export const NO_SLOT = -1;
const NO_VALUES: TemplateValues = {};

interface SessionOwner {
  readonly history?: SocketHistory | undefined;
  onJoined(atMs: number): void;
  onStepsEnd(hasFailed: boolean): void;
}

export class WebSocketSession {
  readonly #group: WebSocketSessionGroup;
  readonly #init: WebSocketSessionInit;
  readonly #connection: WebSocketConnection;
  readonly #owner: SessionOwner;
  /** Null without `steps`. */
  readonly #steps: SocketSteps | null;
  /** Created with the first message that awaits a response. */
  #roundTrips: RoundTrips | null = null;
  /** Created with the first message from another endpoint. */
  #gaps: GapDetector | null = null;
  /** Values captured by the `before` requests and by replies. */
  captured: TemplateValues;
  readonly #openMs: number;
  isJoined = false;
  /** `failWhen` no longer applies then, because a server may confirm the end with an error, as Spring's STOMP broker does. */
  #hasSentOnClose = false;
  /** The messages that did not match `joinedWhen`. */
  #beforeJoin: { readonly count: number; readonly last: string } | null = null;
  #hasReportedMissingTimestamp = false;
  /** A response had the endpoint's message ID, but not where `roundTrip.id` points. */
  #hasWrongIdPath = false;
  #sequence = 0;
  /** Unscheduled messages have their own counter, so that they leave no gaps in the sequence numbers. */
  #unscheduledCount = 0;
  /** The latest ping, until its pong arrives. */
  #ping: Stopwatch | null = null;
  #nextPing: TimerEntry | null = null;
  #pongTimeout: TargetTimeout | null = null;

  /** The connection opened at `openMs`. */
  constructor(
    group: WebSocketSessionGroup,
    init: WebSocketSessionInit,
    connection: WebSocketConnection,
    openMs: number,
    owner: SessionOwner,
  ) {
    const { stepAccount } = init.listener;
    this.#owner = owner;
    this.#group = group;
    this.#init = init;
    this.#connection = connection;
    this.captured = init.captured;
    this.#openMs = openMs;
    this.#steps = stepAccount === null ? null : new SocketSteps(group, init.context, this, stepAccount);
  }

  /** The series of the connection's current transport. */
  get series(): WebsocketSeries {
    return this.#group.series.over(this.#connection.transport);
  }

  get timing(): ArrivalTiming {
    return this.#connection.timing;
  }

  get isOpen(): boolean {
    return this.#connection.isOpen && this.#init.context.leaving === null;
  }

  /** Records the connection and sends the opening messages. */
  begin(): void {
    const { compiled, options } = this.#group;
    const { series } = this;
    series.sessions.add(1);
    this.#init.listener.account?.connected(this, this.#init.idPrefix);
    for (const message of compiled.onOpen) this.send(message);
    if (compiled.joinedWhen === null) this.#join(this.#openMs);
    if (options.ping !== undefined) this.#pingAt(this.#group.clock.nowMs() + options.ping, options.ping);
  }

  /** Sets or removes a captured value. */
  capture(key: string, value: string | undefined): void {
    if (value === undefined) {
      const { [key]: _, ...others } = this.captured;
      this.captured = others;
      return;
    }
    this.captured = { ...this.captured, [key]: value };
    this.#init.context.noteValue?.(key, value);
  }

  /** The endpoint is leaving, and must close the connection at `byMs`. */
  leave(byMs: number): void {
    this.#steps?.waits.leave(byMs);
  }

  /** The time by which everything in flight has its outcome, or null if nothing is. A step reports its own end. */
  get settledByMs(): number | null {
    return this.#steps?.waits.isWaiting ? Number.POSITIVE_INFINITY : (this.#roundTrips?.deadlineMs(this.#group.clock.nowMs()) ?? null);
  }

  /** Ends the session and whatever is in flight. `isIntended`: the endpoint left, or the target ended the session as expected. */
  close(isIntended: boolean): void {
    if (isIntended) this.#steps?.waits.interrupt();
    else this.#steps?.waits.close();
    const { clock } = this.#group;
    const { series } = this;
    const nowMs = clock.nowMs();
    if (this.#nextPing !== null) clock.cancel(this.#nextPing);
    this.#pongTimeout?.cancel();
    series.sessionDuration.record(nowMs - this.#openMs);
    this.#roundTrips?.close(isIntended, nowMs);
    this.#countMissing(this.#gaps?.close(nowMs) ?? null);
    this.#gaps = null;
  }

  expireGaps(nowMs: number): void {
    this.#countMissing(this.#gaps?.expire(nowMs) ?? null);
  }

  #countMissing(missing: MissingMessages | null): void {
    if (missing === null) return;
    const { lost, overdue, untracked } = missing;
    if (lost > 0) this.series.deliveryRatio.add(false, lost);
    if (untracked > 0) this.series.untracked.add(untracked);
    this.#init.listener.account?.countOverdue(overdue);
  }

  takeOverdue(nowMs: number): number {
    return this.#roundTrips?.takeOverdue(nowMs) ?? 0;
  }

  send(message: CompiledMessage): void {
    const text = this.render(message, this.valuesFor(message));
    if (text !== undefined) this.transmit(text, message.isBinary);
  }

  sendOnClose(): void {
    const { onClose } = this.#group.compiled;
    for (const message of onClose) this.send(message);
    this.#hasSentOnClose = onClose.length > 0;
  }

  /** Returns the values for an unscheduled message, besides those of the context. */
  valuesFor(message: CompiledMessage | null, items?: TemplateValues): TemplateValues {
    const sequence = message?.isNumbered === true ? this.#unscheduledCount++ : null;
    const values = sequence === null ? this.captured : this.#messageValuesOf(`a${sequence}`, sequence);
    return items === undefined ? values : { ...values, ...items };
  }

  #messageValuesOf(id: string, sequence: number): Record<string, string> {
    const { idPrefix } = this.#init;
    return {
      ...this.captured,
      'message.id': `${idPrefix}${id}`,
      'message.seq': String(sequence),
      'message.sentAtMs': this.#timestamp(),
      'message.padding': '',
    };
  }

  #timestamp(): string {
    return (this.#group.clock.nowMs() - this.#init.context.runStartMs).toFixed(3);
  }

  /** Reports an error and returns undefined if a variable has no value. */
  render({ template }: CompiledMessage, messageValues: TemplateValues): string | undefined {
    if (template.constant !== undefined) return template.constant;
    const { context } = this.#init;
    const text = template.render(context.values, messageValues);
    if (text !== undefined) return text;
    const noCookie = missingCookieText(missingNames(template, context.values, messageValues));
    if (noCookie !== undefined) this.fail('missing-cookie', noCookie);
    else context.reportGeneratorError('cannot-render', `a variable has no value in ${template.source.slice(0, 100)}`);
    return undefined;
  }

  /** Returns the time of the write. */
  transmit(text: string, isBinary: boolean, sent = this.series.sent): number {
    const { series } = this;
    const data = isBinary ? Buffer.from(text, 'base64') : text;
    const sentMs = this.#group.clock.nowMs();
    this.#connection.send(data);
    this.#owner.history?.addMessage('sent', data, sentMs);
    sent.add(1);
    series.dataSent.add(Buffer.byteLength(data));
    return sentMs;
  }

  #join(atMs: number, uncertaintyMs = 0): void {
    if (this.isJoined) return;
    this.isJoined = true;
    const { compiled, deliveries, clock } = this.#group;
    const { listener, idPrefix } = this.#init;
    const isLeaving = this.#init.context.leaving !== null;
    if (deliveries !== null && listener.slot === NO_SLOT && !isLeaving) listener.slot = deliveries.enter(clock.nowMs());
    if (idPrefix !== null && !isLeaving) deliveries?.registerSender(listener.slot, idPrefix.slice(0, -1));
    listener.account?.joined(clock.nowMs());
    this.#owner.onJoined(atMs);
    this.#init.context.session?.('up');
    for (const message of compiled.onJoin) this.send(message);
    if (compiled.send !== null) void this.#sendLoop(compiled.send);
    const hasJustSent = (compiled.joinedWhen === null ? compiled.onOpen : compiled.onJoin).length > 0;
    const completion = hasJustSent ? this.#steps?.run(clock.nowMs()) : this.#steps?.run(atMs, uncertaintyMs);
    void completion?.then((isComplete) => this.#owner.onStepsEnd(!isComplete && this.isOpen));
  }

  async #sendLoop(send: NonNullable<CompiledWebsocket['send']>): Promise<void> {
    const { clock, options } = this.#group;
    const { context } = this.#init;
    const isPoisson = options.send?.arrivals === 'poisson';
    const { float } = context.rng;
    // Start at a random offset in the interval, so that endpoints that joined together do not send together.
    let dueMs = clock.nowMs() + float() * send.intervalMs;
    while ((await clock.until(dueMs, context.signal, 'load')) === 'due' && this.isOpen) {
      this.#sendDue(send, dueMs);
      dueMs += isPoisson ? -send.intervalMs * Math.log(1 - float()) : send.intervalMs;
    }
  }

  #sendDue(send: NonNullable<CompiledWebsocket['send']>, dueMs: number): void {
    const { clock, options, compiled } = this.#group;
    const { series } = this;
    const isLate = clock.nowMs() - dueMs > (options.send?.maxLag ?? 0);
    if (this.reportIfBlocked() || isLate) return series.skipped.add(1);
    const sequence = this.#sequence++;
    const messageValues = this.#messageValuesOf(String(sequence), sequence);
    let text = this.render(send.message, messageValues);
    if (text !== undefined && send.size > 0) {
      messageValues['message.padding'] = paddingOf(send.size - Buffer.byteLength(text));
      text = this.render(send.message, messageValues);
    }
    if (text === undefined) return;
    const sentMs = this.transmit(text, send.message.isBinary);
    if (compiled.roundTrip === null) series.delays.record(sentMs - dueMs, 0);
    else this.#expectResponse(compiled.roundTrip, sequence, new Stopwatch(clock, dueMs, sentMs, { timing: this.timing }));
  }

  reportIfBlocked(): boolean {
    const isBlocked = this.#connection.bufferedBytes > BUFFERED_BYTES_MAX;
    if (isBlocked) this.fail('send-blocked', sendBlockedText(this.#init.context.tcpLink));
    return isBlocked;
  }

  #expectResponse({ longest }: NonNullable<CompiledWebsocket['roundTrip']>, sequence: number, stopwatch: Stopwatch): void {
    const { options } = this.#group;
    this.#roundTrips ??= new RoundTrips({
      session: this,
      longest,
      timeoutMs: options.roundTrip?.timeout ?? 0,
      account: this.#init.listener.account,
      fail: this.#failUnanswered.bind(this),
    });
    this.#roundTrips.add(sequence, stopwatch);
  }

  #pingAt(dueMs: number, periodMs: number): void {
    this.#nextPing = this.#group.clock.at(dueMs, this.#onPingDue.bind(this, dueMs, periodMs), 'load');
  }

  /** The previous ping may have been sent late, and its pong may be unread. */
  #onPingDue(dueMs: number, periodMs: number): void {
    if (this.#ping === null) this.#sendPing(dueMs, periodMs);
    else this.#pongTimeout = this.#ping.startTimeout(periodMs, () => this.#sendPing(this.#group.clock.nowMs(), periodMs));
  }

  #sendPing(dueMs: number, periodMs: number): void {
    if (!this.isOpen) return;
    if (this.#ping !== null) this.fail('no-pong', `no pong within ${periodMs} ms`);
    const stamp = Buffer.allocUnsafe(STAMP_BYTES);
    const sentMs = this.#group.clock.nowMs();
    stamp.writeDoubleBE(sentMs);
    this.#connection.ping(stamp);
    this.#ping = new Stopwatch(this.#group.clock, dueMs, sentMs, { timing: this.timing });
    this.#init.listener.account?.pinged(sentMs);
    const missedCount = Math.floor(this.#ping.delayMs / periodMs);
    this.#pingAt(dueMs + (missedCount + 1) * periodMs, periodMs);
  }

  /** Here and below, `atMs` is the arrival time. */
  pong(data: Buffer, atMs: number): void {
    const latest = this.#ping;
    if (latest === null) return;
    const sentMs = data.length === STAMP_BYTES ? data.readDoubleBE() : latest.startMs;
    if (!(sentMs >= this.#openMs && sentMs <= latest.startMs)) return;
    const stopwatch = sentMs === latest.startMs ? latest : new Stopwatch(this.#group.clock, sentMs, sentMs);
    this.series.ping.record(stopwatch.sample(atMs, this.#connection.timing));
    this.#init.listener.account?.ponged();
    if (stopwatch === latest) this.#ping = null;
  }

  receive(data: Buffer, atMs: number): void {
    const { compiled, reader } = this.#group;
    const { series } = this;
    series.received.add(1);
    series.dataReceived.add(data.length);
    const { joinedWhen, failWhen, roundTrip, delivery, replies } = compiled;
    const isWaiting = joinedWhen !== null && !this.isJoined;
    if (roundTrip === null && delivery === null && failWhen === null && replies.length === 0 && !isWaiting && this.#steps === null) return;
    for (const message of reader.read(data)) this.#onMessage(message, atMs);
  }

  #onMessage(message: IncomingWebSocketMessage, atMs: number): void {
    const { compiled } = this.#group;
    const { context } = this.#init;
    const { joinedWhen, failWhen, roundTrip, delivery, replies } = compiled;
    const isWaiting = joinedWhen !== null && !this.isJoined;
    this.#steps?.receive(message, atMs, this.#connection.timing);
    const values = compiled.needsValues ? context.values : NO_VALUES;
    if (replies.length > 0) this.#reply(message, values, atMs);
    if (!this.isJoined && joinedWhen?.(message, values, this.captured)) this.#join(atMs, this.#uncertaintyMsOf(atMs));
    if (isWaiting)
      this.#beforeJoin = this.isJoined
        ? null
        : { count: (this.#beforeJoin?.count ?? 0) + 1, last: message.text.slice(0, EXCERPT_SOURCE_BYTES) };
    if (!this.#hasSentOnClose && failWhen?.(message, values, this.captured)) this.fail('message', this.#excerpt(message.text));
    if (roundTrip?.when(message, values, this.captured)) this.#onResponse(message, roundTrip, atMs);
    if (delivery?.when(message, values, this.captured)) this.#onDelivery(message, atMs);
  }

  /** Returns how long before `atMs` the current message can have arrived. */
  #uncertaintyMsOf(atMs: number): number {
    return arrivalUncertaintyMs(this.#group.clock, this.timing, this.#openMs, atMs);
  }

  /** Describes what arrived instead of the message that `joinedWhen` waits for. */
  describeReceived(): string {
    if (this.#beforeJoin === null) return 'no message arrived';
    const { count, last } = this.#beforeJoin;
    return `${count === 1 ? 'the only message was' : `the last of ${count} messages was`}: ${this.#excerpt(last)}`;
  }

  #excerpt(text: string): string {
    return excerpt(text, [], this.#init.context.redactor);
  }

  #reply(message: IncomingWebSocketMessage, values: TemplateValues, atMs: number): void {
    const { compiled, clock } = this.#group;
    const { context } = this.#init;
    for (const { when, message: reply, captures, after, ack } of compiled.replies) {
      if (!when(message, values, this.captured)) continue;
      for (const [key, path] of captures) this.#captureFrom(message, key, path);
      if (reply === null) continue;
      const thinkMs = after === null ? 0 : drawThinkMs(after, context.rng.float);
      const earliestDueMs = atMs - this.#uncertaintyMsOf(atMs) + thinkMs;
      const replyValues = this.valuesFor(reply);
      const send = (): void => {
        const rendered = this.render(reply, reply.isNumbered ? { ...replyValues, 'message.sentAtMs': this.#timestamp() } : replyValues);
        const text = ack && rendered !== undefined ? ackFor(message.text, rendered) : rendered;
        if (text === undefined || !this.#connection.isOpen) return;
        const sentMs = this.transmit(text, reply.isBinary);
        this.#steps?.noteReply(earliestDueMs, sentMs);
      };
      if (after === null) send();
      else clock.until(clock.nowMs() + thinkMs, context.signal, 'load').then((outcome) => outcome === 'due' && send());
    }
  }

  /** A value that the message lacks keeps its earlier capture. */
  #captureFrom(message: IncomingWebSocketMessage, key: string, path: JsonPath): void {
    const value = getAtJsonPath(message.json(), path);
    const found = value === undefined ? null : jsonText(value);
    this.#group.trace?.({ kind: 'capture', name: key.replace(/^captured\./, ''), source: ['$', ...path].join('.'), found });
    if (found !== null) this.capture(key, found);
  }

  #onResponse(message: IncomingWebSocketMessage, roundTrip: NonNullable<CompiledWebsocket['roundTrip']>, nowMs: number): void {
    const { id } = roundTrip;
    const pending = this.#roundTrips;
    if (pending === null) return;
    const sequence = id === null ? pending.oldestSequence : this.#parseOwnSequence(getAtJsonPath(message.json(), id));
    if (sequence === undefined && id !== null && !roundTrip.hasMatched) this.#checkIdPath(message);
    if (sequence !== undefined && pending.answer(sequence, nowMs, this.#connection.timing)) roundTrip.hasMatched = true;
  }

  /** If the ID came back elsewhere in the message, the target has responded and the scenario is at fault. */
  #checkIdPath({ text }: IncomingWebSocketMessage): void {
    const { context, idPrefix } = this.#init;
    if (this.#hasWrongIdPath || idPrefix === null || !text.includes(`"${idPrefix}`)) return;
    this.#hasWrongIdPath = true;
    const path = this.#group.options.roundTrip?.id;
    context.reportGeneratorError(
      'wrong-id-path',
      `roundTrip.id: the message ID is not at ${path}; correct the path for this response: ${this.#excerpt(text)}`,
    );
  }

  #failUnanswered(cause: string, example: string): void {
    if (!this.#hasWrongIdPath) this.fail(cause, example);
  }

  /** Returns the sequence number if the ID belongs to a message of this session. */
  #parseOwnSequence(id: unknown): number | undefined {
    const { idPrefix } = this.#init;
    const text = id === undefined ? '' : jsonText(id);
    return idPrefix !== null && text.startsWith(idPrefix) ? Number(text.slice(idPrefix.length)) : undefined;
  }

  #onDelivery(message: IncomingWebSocketMessage, nowMs: number): void {
    const { compiled, deliveries } = this.#group;
    const { context, idPrefix, listener } = this.#init;
    const { delivery } = compiled;
    if (delivery === null) return;
    const id = delivery.id === null ? undefined : getAtJsonPath(message.json(), delivery.id);
    const idText = id === undefined ? '' : jsonText(id);
    if (idPrefix !== null && idText.startsWith(idPrefix)) return listener.account?.receivedOwn();
    const sentMs = context.runStartMs + Number(getAtJsonPath(message.json(), delivery.sentAt) ?? Number.NaN);
    // Without `broadcast`, `when` may be a loose condition that also matches messages without a timestamp.
    if (!Number.isFinite(sentMs) && deliveries === null) return;
    if (!Number.isFinite(sentMs) || sentMs > nowMs + AHEAD_MS_MAX) return this.#reportMissingTimestamp(message);
    if (deliveries !== null && (listener.slot === NO_SLOT || !deliveries.isExpected(listener.slot, sentMs))) return;
    this.#recordDelivery(idText, sentMs, nowMs);
  }

  #recordDelivery(idText: string, sentMs: number, nowMs: number): void {
    const { idParser, deliveries, reordering } = this.#group;
    const { series } = this;
    const { slot, account } = this.#init.listener;
    if (idText === '') {
      this.#recordDeliveryTime(series, sentMs, nowMs);
      return account?.received(null, 0, nowMs);
    }
    deliveries?.recordDelivery(slot, idText, sentMs, nowMs);
    const id = idParser.read(idText);
    this.#gaps ??= new GapDetector(reordering);
    const arrival = this.#gaps.record(id, sentMs, nowMs);
    account?.received(id, this.#gaps.skipped, nowMs);
    if (arrival === 'duplicate') return;
    this.#recordDeliveryTime(series, sentMs, nowMs);
    if (arrival === 'expired') return;
    series.deliveryRatio.add(true);
    if (arrival !== 'reordered') return;
    series.reordered.add(1);
    account?.receivedReordered();
  }

  #recordDeliveryTime(series: WebsocketSeries, sentMs: number, atMs: number): void {
    // Clocks on different machines differ by the error of the swarm time estimate, so a fast delivery can appear negative.
    series.delivery.record(Math.max(0, atMs - sentMs));
    series.recordDeliveryUncertainty(arrivalUncertaintyMs(this.#group.clock, this.#connection.timing, sentMs, atMs));
  }

  #reportMissingTimestamp({ text }: IncomingWebSocketMessage): void {
    if (this.#hasReportedMissingTimestamp) return;
    this.#hasReportedMissingTimestamp = true;
    this.fail('no-time', `delivery.sentAt did not find a \${message.sentAtMs} of this run in ${this.#excerpt(text)}`);
  }

  fail(cause: string, example: string, fields?: ErrorFields): void {
    this.series.error(cause);
    this.#selectInHistory();
    this.#init.context.fail(cause, example, fields);
  }

  reportDuration(step: string, durationMs: number): void {
    this.#selectInHistory();
    this.#init.context.reportDuration?.(step, durationMs);
  }

  /** The endpoint may have made HTTP requests since the connection opened. */
  #selectInHistory(): void {
    if (this.#owner.history !== undefined) this.#init.context.addHistory?.(this.#owner.history);
  }
}

const paddings = new Map<number, string>();
function paddingOf(length: number): string {
  if (length <= 0) return '';
  let padding = paddings.get(length);
  if (padding === undefined) {
    padding = 'x'.repeat(length);
    // Lengths vary only with the length of numbers and names, so a small cache is enough.
    if (paddings.size < 256) paddings.set(length, padding);
  }
  return padding;
}
