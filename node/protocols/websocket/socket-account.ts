// Reports to the delivery account what an endpoint expects from its WebSocket, across reconnections: responses to its
// messages, pongs, and the messages of other endpoints. A listener knows that messages are due from the schedule that
// each sender puts into its message IDs, so a quiet room is told from a server that has stopped forwarding.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import { EVIDENCE } from '../../stats/outage-evidence.ts';
import type { RecentMaxLatency } from '../http/recent-max-latency.ts';
import type { MessageId } from './gap-detector.ts';
import type { WebsocketSeries } from './metrics.ts';
import type { Room, Rooms } from './rooms.ts';
import type { TransportName } from './transports/selection.ts';
import type { UnsentMessages } from './unsent-messages.ts';

/** A response, pong or message is not overdue before it is this late. */
export const LATE_MS = 2000;

/** Returns how long a response may take before it counts as undelivered. Until the first one, only the timeout tells. */
export const overdueAfterMs = (longest: RecentMaxLatency, timeoutMs: number): number =>
  longest.ms === 0 ? timeoutMs : Math.min(timeoutMs, longest.overdueAfterMs(LATE_MS));

/** How long listeners wait for the first message if they know no sender's schedule. */
const FIRST_MESSAGE_MS = 15_000;

/** State shared by the accounts of a group in one worker. */
export interface SocketAccountGroup {
  readonly accounts: Set<SocketAccount>;
  /** Starts counting the messages that a lost connection leaves unsent. Null if the endpoints expect no responses. */
  readonly countUnsent: ((lostMs: number, series: WebsocketSeries) => UnsentMessages) | null;
  /** Null if the endpoints do not listen for the messages of others. */
  readonly listening: {
    /** Null with `broadcast`, which declares that all listeners get the same messages. */
    readonly rooms: Rooms | null;
    /** When the first sender of the scenario starts, from T0. */
    readonly firstSenderMs: number;
    /** Returns when a message's sender stops, from T0. An operator can have stopped it earlier than its ID says. */
    readonly stopMsOf: (id: MessageId | null) => number;
    /** Longest pause between two messages of the group's own endpoints, or null if they send none. */
    readonly ownPauseMs: number | null;
    /** Sequence number of the first message that any listener received. It is negative if the message had none. */
    firstNumber: number | null;
    /** With `broadcast`: a message of the sender that stays longest, among those that any listener has received. */
    longestSender: MessageId | null;
  } | null;
}

export type SocketAccountContext = Pick<EndpointContext, 'expect' | 'runStartMs' | 'stopAtMs' | 'partition' | 'values'>;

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
    this.isDelivered = this.decide();
    const attempts = arrived > 0 ? 1 : Math.min(missed, EVIDENCE.seriesMin);
    for (let attempt = 0; attempt < attempts; attempt++) this.expectation.attempt(this.isDelivered);
    this.arrived = 0;
    this.missed = 0;
  }

  /** Returns whether the current second counts as delivered. */
  protected decide(): boolean {
    this.#carry += this.arrived / (this.arrived + this.missed);
    if (this.#carry < 0.5) return false;
    this.#carry -= 1;
    return true;
  }
}

/**
 * The tally of other endpoints' messages, in which `missed` counts the skipped ones. They decide which seconds can be
 * undelivered, because a loss is confirmed too late to be booked then: the server may have recovered. Such a second is
 * undelivered only if earlier messages have stayed missing, so reordering alone costs nothing.
 */
class ListenerTally extends MessageTally {
  overdue = 0;
  hasReordered = false;
  #hasLost = false;
  /** The loss that overdue messages have confirmed, less the undelivered time that was reported for it. */
  #unreportedLossS = 0;

  protected override decide(): boolean {
    this.#unreportedLossS += this.overdue / (this.arrived + this.overdue);
    this.#hasLost ||= this.overdue > 0;
    this.overdue = 0;
    if (super.decide()) return true;
    // If a server that keeps the order has lost messages, its latest gaps are losses too.
    const isConfirmed = this.hasReordered ? this.#unreportedLossS > 0.5 : this.#hasLost;
    if (!isConfirmed) return true;
    this.#unreportedLossS--;
    return false;
  }
}

/** The open connection of an endpoint. */
export interface AccountedSession {
  readonly isJoined: boolean;
  readonly series: WebsocketSeries;
  /** Returns how many sent messages have become overdue since the last call. */
  takeOverdue(nowMs: number): number;
  /** Counts the skipped messages that can no longer arrive as lost. */
  expireGaps(nowMs: number): void;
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
  #messages: ListenerTally | null = null;
  /** The wait for a first message. It is not counted until it is known whether a sender had started. */
  #wait: Expectation | null = null;
  /** Time of the oldest ping since the last pong. */
  #pingedMs = Number.POSITIVE_INFINITY;
  /** Time of the last message from another endpoint, or of the first join. */
  #receivedMs = Number.POSITIVE_INFINITY;
  #longestSender: MessageId | null = null;
  #room: Room | null = null;
  /** The transport with which the endpoint entered its room. */
  #transport: TransportName | undefined;
  #hasOwnEcho = false;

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

  enterRoom(url: string, transport?: TransportName): void {
    this.#transport = transport;
    this.#room = this.#group.listening?.rooms?.enter(url, this.#context, transport) ?? null;
  }

  #leaveRoom(): void {
    if (this.#room !== null) this.#group.listening?.rooms?.leave(this.#room, this.#transport);
    this.#room = null;
  }

  joined(nowMs: number): void {
    this.#unsent?.countUntil(nowMs, nowMs);
    this.#unsent = null;
    // After a reconnection, a listener that was up to date starts waiting again.
    if (this.#messages?.isDelivered === true || nowMs < this.#receivedMs) this.#receivedMs = nowMs;
  }

  disconnected(nowMs: number): void {
    if (this.#session?.isJoined === true) this.#unsent = this.#group.countUnsent?.(nowMs, this.#session.series) ?? null;
    this.#session = null;
    this.#leaveRoom();
    this.#pingedMs = Number.POSITIVE_INFINITY;
    for (const tally of this.#tallies) {
      tally.report();
      tally.expectation.set(false);
    }
  }

  /** `isIntended` is false if the endpoint has given up, so that the rest of its stay counts as undelivered. */
  end(isIntended: boolean, nowMs: number): void {
    if (isIntended) this.#unsent?.countUntil(nowMs, nowMs);
    this.#leaveRoom();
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
    this.#responses ??= new MessageTally(this.#context.expect('response'));
    this.#responses.arrived += arrived;
    this.#responses.missed += missed;
  }

  pinged(nowMs: number): void {
    this.#pongs ??= new MessageTally(this.#context.expect('response'));
    this.#pingedMs = Math.min(this.#pingedMs, nowMs);
  }

  ponged(): void {
    this.#pingedMs = Number.POSITIVE_INFINITY;
    this.#pongs?.set(true);
  }

  receivedOwn(): void {
    this.#hasOwnEcho = true;
  }

  /** Counts messages of other endpoints that were skipped and have not arrived in time. */
  countOverdue(count: number): void {
    if (this.#messages !== null) this.#messages.overdue += count;
  }

  receivedReordered(): void {
    if (this.#messages !== null) this.#messages.hasReordered = true;
  }

  /** Counts a message of another endpoint. `skipped` is the number of that sender's messages that it skipped. */
  received(id: MessageId | null, skipped: number, nowMs: number): void {
    const { listening } = this.#group;
    if (listening === null) return;
    listening.firstNumber ??= id?.number ?? -1;
    this.#settleWait();
    this.#receivedMs = nowMs;
    this.#messages ??= this.#expectMessages();
    this.#messages.arrived++;
    this.#messages.missed += skipped;
    if (id === null) return;
    const { rooms, stopMsOf } = listening;
    const stopMs = stopMsOf(id);
    if (stopMs > stopMsOf(this.#longestSender)) this.#longestSender = id;
    if (rooms === null && stopMs > stopMsOf(listening.longestSender)) listening.longestSender = id;
    if (rooms?.isAmbiguous === false) this.#room?.recordDelivery(id, this.#transport);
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
    this.#session.expireGaps(nowMs);
    if (nowMs - this.#pingedMs > LATE_MS) this.#pongs?.set(false);
    if (this.#messages !== null && this.#messages.arrived > 0) this.#messages.report();
    else this.#reportSilence(nowMs);
  }

  #reportSilence(nowMs: number): void {
    const { listening } = this.#group;
    if (listening === null) return;
    if (listening.firstNumber !== null) this.#settleWait();
    const { runStartMs } = this.#context;
    const shared = listening.longestSender ?? this.#longestSender ?? this.#room?.broadcast ?? null;
    const isOwn = this.#idPrefix !== null && shared?.text.startsWith(this.#idPrefix) === true;
    const sender = shared === null || isOwn ? this.#longestSender : shared;
    const dueMs = this.#receivedMs + LATE_MS + (sender?.pauseMs ?? listening.ownPauseMs ?? FIRST_MESSAGE_MS - LATE_MS);
    if (nowMs <= dueMs) return;
    const isExpected = sender === null ? this.#expectsFirstMessage(listening, nowMs) : nowMs < runStartMs + listening.stopMsOf(sender);
    if (!isExpected) return this.#messages?.expectation.suspend();
    if (sender === null) {
      this.#wait ??= this.#context.expect('messages', { withinMs: Number.POSITIVE_INFINITY });
      return;
    }
    this.#messages ??= this.#expectMessages();
    this.#messages.set(false);
  }

  /** Returns whether someone must be sending to this endpoint, although no listener of the worker has had a message. */
  #expectsFirstMessage(
    { firstNumber, firstSenderMs, ownPauseMs, rooms }: NonNullable<SocketAccountGroup['listening']>,
    nowMs: number,
  ): boolean {
    const { runStartMs, partition } = this.#context;
    if (firstNumber !== null) return false;
    if (ownPauseMs === null) return nowMs > runStartMs + firstSenderMs + LATE_MS;
    // Where the rooms are unknown, a sender's own messages are the only evidence that the server forwards any.
    const mayBeAlone = (rooms?.hasOwnPaths && this.#room?.size === 1) || (rooms?.hasOwnNames && this.#hasOwnEcho);
    return !mayBeAlone && partition.stripes * partition.endpointsMax > 1;
  }

  /** Counts the wait as undelivered, unless it ended with a sender's very first message. */
  #settleWait(): void {
    const wait = this.#wait;
    if (wait === null) return;
    this.#wait = null;
    if (this.#group.listening?.firstNumber === 0) return wait.suspend();
    // Unlike a state, a failed attempt ends the start-up time.
    wait.attempt(false);
    this.#messages = new ListenerTally(wait);
    this.#messages.set(false);
  }

  #expectMessages(): ListenerTally {
    // A listener declares its expectation when the start-up time is already over.
    return new ListenerTally(this.#context.expect('messages', { withinMs: LATE_MS }));
  }

  get #tallies(): MessageTally[] {
    return [this.#responses, this.#pongs, this.#messages].filter((tally) => tally !== null);
  }
}
