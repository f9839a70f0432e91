// The media session of a secured peer connection: its publisher and subscriber, their RTCP exchange with the peer, and
// the periodic tasks. All work happens when the scheduler runs it or when a packet arrives.

import type { Clock } from '../base/clock.ts';
import { RtcpSession } from '../media/rtcp-session.ts';
import { parseRtcp, type ReportBlock } from '../wire/rtcp.ts';
import { readFeedback } from '../wire/rtcp-feedback.ts';
import { ASK_AFTER_MS } from './gaps.ts';
import { type Agreement, MEDIA_KINDS } from './negotiation.ts';
import { Publisher, type PublisherInit } from './publisher.ts';
import { RtcpOut } from './rtcp-out.ts';
import { onGrid, type Scheduled } from './schedule.ts';
import { Subscriber, type SubscriberInit } from './subscriber.ts';

const NEVER = Number.POSITIVE_INFINITY;
/** Congestion feedback is sent on every tick. Report and interval lengths are counted in ticks. */
const CHORE_MS = 100;
const REPORT_CHORES = 10;
const INTERVAL_CHORES = 50;
/** A locally dropped packet can affect the measurements for this many ticks, possibly into the next interval. */
const AFTERMATH_CHORES = 20;
const ASK_AGAIN_MS = 20;
/** Receivers report at least every five seconds, randomized by up to 50%. */
const UNHEARD_MS = 15_000;
/** Assumed until a round-trip time is measured. */
const ROUND_TRIP_MS = 100;

export interface SessionInit extends PublisherInit, Pick<SubscriberInit, 'peer' | 'publishers' | 'onPair'> {
  readonly clock: Clock;
}

export class Session implements Scheduled {
  readonly subscriber: Subscriber;
  readonly #init: SessionInit;
  readonly #publisher: Publisher;
  readonly #rtcp: RtcpOut;
  readonly #roundTrips = new RtcpSession();
  readonly #id: number;
  #dueMs = NEVER;
  #askMs = NEVER;
  #choreMs: number;
  #chores = 0;
  /** The socket's drop counts at the points after which drops affect this interval and the next. */
  #drops: number;
  #nextDrops = 0;
  /** Time of the peer's last RTCP, or of the start of sending. NEVER once the silence has been reported. */
  #heardMs: number;
  #isClosed = false;

  constructor(init: SessionInit, nowMs: number) {
    const { link, peer, publishers, series, onPair } = init;
    this.#init = init;
    this.#heardMs = nowMs;
    this.#rtcp = new RtcpOut(link, init.out, init.party);
    this.#publisher = new Publisher(init, nowMs);
    this.subscriber = new Subscriber({ peer, publishers, series, onPair, rtcp: this.#rtcp, path: this });
    this.#id = init.schedule.join(this);
    this.#choreMs = onGrid(nowMs + CHORE_MS);
    this.#drops = link.drops();
  }

  setAgreement({ sending, receiving }: Agreement, hasReducedRtcp: boolean, sinceMs: number): void {
    this.#rtcp.isReduced = hasReducedRtcp;
    this.#publisher.setSending(sending, this.#init.clock.nowMs());
    this.subscriber.setLines(receiving, sinceMs);
    this.#dueBy(sinceMs);
  }

  roundTripMs(): number {
    return this.#measuredMs() ?? ROUND_TRIP_MS;
  }

  /** A receive-only session gets no reports, and uses the round-trip time from ICE. */
  #measuredMs(): number | null {
    return this.#roundTrips.roundTripMs ?? this.#init.link.roundTripMs;
  }

  hasDropped(): boolean {
    return this.#init.link.drops() !== this.#drops;
  }

  takeRtp(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    if (!this.subscriber.take(bytes, start, end, atMs) || this.#askMs !== NEVER) return;
    this.#askMs = onGrid(atMs + ASK_AFTER_MS);
    this.#dueBy(this.#askMs);
  }

  takeRtcp(bytes: Uint8Array, atMs: number): void {
    const parsed = parseRtcp(bytes, 'reduced');
    if (!parsed.ok) return this.#init.series.reject('rtcp');
    this.#heardMs = atMs;
    this.#publisher.setNow(this.#init.clock.nowMs());
    for (const part of parsed.packets) {
      if (part.type === 'sr') this.subscriber.takeSenderReport(part, atMs);
      if (part.type === 'sr' || part.type === 'rr') for (const block of part.reports) this.#takeReport(block, atMs);
      else if (part.type === 'bye') for (const ssrc of part.ssrcs) this.subscriber.takeBye(ssrc, atMs);
      else if (part.type === 'unknown') readFeedback(part, this.#publisher);
    }
  }

  #takeReport(block: ReportBlock, atMs: number): void {
    if (this.#publisher.takeReport(block, atMs)) this.#roundTrips.takeReport(block, atMs);
  }

  turn(nowMs: number): void {
    this.#dueMs = NEVER;
    const sendMs = this.#publisher.turn(nowMs);
    if (this.#askMs <= nowMs) this.#askMs = this.subscriber.ask(nowMs) ? onGrid(nowMs + ASK_AGAIN_MS) : NEVER;
    if (this.#choreMs <= nowMs) this.#doChores(nowMs);
    this.#dueBy(Math.min(sendMs, this.#askMs, this.#choreMs));
  }

  #dueBy(dueMs: number): void {
    if (this.#isClosed || dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    this.#init.schedule.setDue(this.#id, dueMs);
  }

  #doChores(nowMs: number): void {
    const missed = Math.floor((nowMs - this.#choreMs) / CHORE_MS);
    this.#choreMs += (missed + 1) * CHORE_MS;
    // After a local stall, packets that arrived meanwhile are unread, not missing.
    if (missed >= REPORT_CHORES / 2) return;
    this.#chores++;
    this.subscriber.tellCongestion(nowMs);
    if ((this.#chores + AFTERMATH_CHORES) % INTERVAL_CHORES === 0) this.#nextDrops = this.#init.link.drops();
    if (this.#chores % INTERVAL_CHORES === 0) this.#endInterval(nowMs, false);
    if (this.#chores % REPORT_CHORES !== REPORT_CHORES / 2) return;
    // As in browsers: every second for video, and every five seconds for audio.
    const kinds = this.#chores % INTERVAL_CHORES < REPORT_CHORES ? MEDIA_KINDS : (['video'] as const);
    for (const kind of kinds) this.#rtcp.report(this.#publisher.reports(kind, nowMs), this.subscriber.blocks(kind, nowMs), false);
    this.subscriber.watch(nowMs, false);
    if (!this.#publisher.isSending) this.#heardMs = nowMs;
    if (nowMs - this.#heardMs < UNHEARD_MS) return;
    this.#heardMs = NEVER;
    this.#init.peer.onTrouble('no-feedback', `no RTCP for ${UNHEARD_MS / 1000} s: the published media may not be arriving`);
  }

  #endInterval(nowMs: number, isEnd: boolean): void {
    const roundTripMs = this.#measuredMs();
    if (roundTripMs !== null) this.#init.series.roundTripMs.record(roundTripMs);
    this.#publisher.endInterval();
    this.subscriber.endInterval(nowMs, isEnd);
    this.#drops = this.#nextDrops;
  }

  /** Sends an RTCP BYE and records the last interval. */
  close(nowMs: number): void {
    this.#isClosed = true;
    this.#init.schedule.leave(this.#id);
    for (const kind of MEDIA_KINDS) this.#rtcp.report(this.#publisher.reports(kind, nowMs), [], true);
    this.subscriber.watch(nowMs, true);
    this.#endInterval(nowMs, true);
  }
}
