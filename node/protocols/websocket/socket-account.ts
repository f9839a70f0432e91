// Reports to the delivery account what an endpoint expects from its WebSocket, across reconnections: responses to its
// messages, pongs, and the messages of other endpoints. A listener knows that messages are due from the schedule that
// each sender puts into its message IDs, so a quiet room is told from a server that has stopped forwarding.

import type { EndpointContext } from '../../api/endpoint.ts';
import { DELIVERY_LIMITS, type Expectation } from '../../stats/delivery-account.ts';
import type { MessageId } from './gap-detector.ts';
import type { UnsentMessages } from './unsent-messages.ts';

/** A response, pong or message is not overdue before it is this late. */
export const LATE_MS = 2000;
/** How long listeners wait for the first message if they know no sender's schedule. */
const FIRST_MESSAGE_MS = 15_000;

/** State shared by the accounts of a group in one worker. */
export interface SocketAccountGroup {
  readonly accounts: Set<SocketAccount>;
  /** Starts counting the messages that a lost connection leaves unsent. Null if the endpoints expect no responses. */
  readonly countUnsent: ((lostMs: number) => UnsentMessages) | null;
  /** Null if the endpoints do not listen for the messages of others. */
  readonly listening: {
    readonly isBroadcast: boolean;
    /** Longest pause between two messages of the group's own endpoints, or null if they send none. */
    readonly ownPauseMs: number | null;
    /** Sequence number of the first message that any listener received. It is negative if the message had none. */
    firstNumber: number | null;
    /** With `isBroadcast`: a message of the sender that stays longest, among those that any listener has received. */
    longestSender: MessageId | null;
  } | null;
}

export type SocketAccountContext = Pick<EndpointContext, 'expect' | 'runStartMs' | 'stopAtMs' | 'partition'>;

/** Turns the messages that arrived and those that did not into one report per second. */
class MessageTally {
  arrived = 0;
  missed = 0;
  /** The last report. */
  isDelivered = false;
  readonly expectation: Expectation;
  /** Rounding error of the earlier reports, so that a partial loss adds up to its true fraction of the time. */
  #carry = 0;

  constructor(expectation: Expectation) {
    this.expectation = expectation;
  }

  set(isDelivered: boolean): void {
    this.isDelivered = isDelivered;
    this.expectation.set(isDelivered);
  }

  report(): void {
    const { arrived, missed } = this;
    if (arrived + missed === 0) return;
    this.#carry += arrived / (arrived + missed);
    this.isDelivered = this.#carry >= 0.5;
    if (this.isDelivered) this.#carry -= 1;
    const attempts = arrived > 0 ? 1 : Math.min(missed, DELIVERY_LIMITS.stoppedAfterFailures);
    for (let attempt = 0; attempt < attempts; attempt++) this.expectation.attempt(this.isDelivered);
    this.arrived = 0;
    this.missed = 0;
  }
}

/** The open connection of an endpoint. */
export interface AccountedSession {
  readonly isJoined: boolean;
  /** Returns how many sent messages have become overdue since the last call. */
  takeOverdue(nowMs: number): number;
}

/** Each expectation is declared when something is first due, because an endpoint that has sent nothing expects nothing. */
export class SocketAccount {
  readonly #group: SocketAccountGroup;
  readonly #context: SocketAccountContext;
  #session: AccountedSession | null = null;
  /** The start of the endpoint's message IDs. */
  #idPrefix: string | null = null;
  /** Set from the loss of a joined connection until the next join. */
  #unsent: UnsentMessages | null = null;
  #hasGivenUp = false;
  #responses: MessageTally | null = null;
  #pongs: MessageTally | null = null;
  #messages: MessageTally | null = null;
  /** The wait for a first message. It is not counted until it is known whether a sender had started. */
  #wait: Expectation | null = null;
  /** Time of the oldest ping since the last pong. */
  #pingedMs = Number.POSITIVE_INFINITY;
  /** Time of the last message from another endpoint, or of the first join. */
  #receivedMs = Number.POSITIVE_INFINITY;
  #longestSender: MessageId | null = null;

  constructor(group: SocketAccountGroup, context: SocketAccountContext) {
    this.#group = group;
    this.#context = context;
    group.accounts.add(this);
  }

  /** A connection has opened. The endpoint's expectations continue where the last connection left them. */
  connected(session: AccountedSession, idPrefix: string | null): void {
    this.#session = session;
    this.#idPrefix = idPrefix;
    for (const tally of this.#tallies) tally.expectation.set(tally.isDelivered);
  }

  joined(nowMs: number): void {
    this.#unsent?.countUntil(nowMs, nowMs);
    this.#unsent = null;
    // After a reconnection, a listener that was up to date starts waiting again.
    if (this.#messages?.isDelivered === true || nowMs < this.#receivedMs) this.#receivedMs = nowMs;
  }

  disconnected(nowMs: number): void {
    if (this.#session?.isJoined === true) this.#unsent = this.#group.countUnsent?.(nowMs) ?? null;
    this.#session = null;
    this.#pingedMs = Number.POSITIVE_INFINITY;
    for (const tally of this.#tallies) {
      tally.report();
      tally.expectation.set(false);
    }
  }

  /** `isIntended` is false if the endpoint has given up, so that the rest of its stay counts as undelivered. */
  end(isIntended: boolean, nowMs: number): void {
    if (isIntended) this.#unsent?.countUntil(nowMs, nowMs);
    this.#hasGivenUp = !isIntended;
    this.#settleWait();
    if (isIntended || this.#unsent === null) this.#group.accounts.delete(this);
    for (const tally of this.#tallies) {
      tally.report();
      if (isIntended) tally.expectation.close();
    }
  }

  countResponses(arrived: number, missed: number): void {
    if (arrived + missed === 0) return;
    this.#responses ??= this.#expect('response');
    this.#responses.arrived += arrived;
    this.#responses.missed += missed;
  }

  pinged(nowMs: number): void {
    this.#pongs ??= this.#expect('response');
    this.#pingedMs = Math.min(this.#pingedMs, nowMs);
  }

  ponged(): void {
    this.#pingedMs = Number.POSITIVE_INFINITY;
    this.#pongs?.set(true);
  }

  /** Counts a message of another endpoint. `missed` is the number of that sender's messages that it skipped. */
  received(id: MessageId | null, missed: number, nowMs: number): void {
    const { listening } = this.#group;
    if (listening === null) return;
    listening.firstNumber ??= id?.number ?? -1;
    this.#settleWait();
    this.#receivedMs = nowMs;
    this.#messages ??= this.#expect('messages');
    this.#messages.arrived++;
    this.#messages.missed += missed;
    if (id === null) return;
    if (id.untilMs > (this.#longestSender?.untilMs ?? 0)) this.#longestSender = id;
    if (listening.isBroadcast && id.untilMs > (listening.longestSender?.untilMs ?? 0)) listening.longestSender = id;
  }

  /** Called once per second. */
  report(nowMs: number): void {
    if (this.#hasGivenUp) {
      const { stopAtMs } = this.#context;
      this.#unsent?.countUntil(Math.min(nowMs, stopAtMs), Number.POSITIVE_INFINITY);
      if (nowMs >= stopAtMs) this.#group.accounts.delete(this);
    } else this.#unsent?.countExpired(nowMs);
    if (this.#session === null) return;
    this.countResponses(0, this.#session.takeOverdue(nowMs));
    this.#responses?.report();
    if (nowMs - this.#pingedMs > LATE_MS) this.#pongs?.set(false);
    if (this.#messages !== null && this.#messages.arrived > 0) this.#messages.report();
    else this.#reportSilence(nowMs);
  }

  #reportSilence(nowMs: number): void {
    const { listening } = this.#group;
    if (listening === null) return;
    if (listening.firstNumber !== null) this.#settleWait();
    const { runStartMs, partition } = this.#context;
    const shared = listening.longestSender;
    const isOwn = this.#idPrefix !== null && shared?.text.startsWith(this.#idPrefix) === true;
    const sender = shared === null || isOwn ? this.#longestSender : shared;
    const dueMs = this.#receivedMs + LATE_MS + (sender?.pauseMs ?? listening.ownPauseMs ?? FIRST_MESSAGE_MS - LATE_MS);
    if (nowMs <= dueMs) return;
    const isExpected =
      sender === null
        ? listening.firstNumber === null && (listening.ownPauseMs === null || partition.stripes * partition.endpointsMax > 1)
        : nowMs < runStartMs + sender.untilMs;
    if (!isExpected) return this.#messages?.expectation.suspend();
    if (sender === null) {
      this.#wait ??= this.#context.expect('messages', { withinMs: Number.POSITIVE_INFINITY });
      return;
    }
    this.#messages ??= this.#expect('messages');
    this.#messages.set(false);
  }

  /** Counts the wait as undelivered, unless it ended with a sender's very first message. */
  #settleWait(): void {
    const wait = this.#wait;
    if (wait === null) return;
    this.#wait = null;
    if (this.#group.listening?.firstNumber === 0) return wait.suspend();
    // Unlike a state, a failed attempt ends the start-up time.
    wait.attempt(false);
    this.#messages = new MessageTally(wait);
    this.#messages.set(false);
  }

  #expect(stream: 'response' | 'messages'): MessageTally {
    // A listener declares its expectation when the start-up time is already over.
    return new MessageTally(this.#context.expect(stream, stream === 'messages' ? { withinMs: LATE_MS } : undefined));
  }

  get #tallies(): MessageTally[] {
    return [this.#responses, this.#pongs, this.#messages].filter((tally) => tally !== null);
  }
}
