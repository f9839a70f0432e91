// The media session of a secured transport: its publisher and subscriber, their RTCP exchange with the peer, and
// the periodic tasks. All work happens when the scheduler runs it or when a packet arrives.

import type { Clock } from '../../base/clock.ts';
import type { ReceivedTotals } from '../clients/call-stats.ts';
import { parseRtcp, type ReportBlock } from '../media/codec/rtcp.ts';
import { readFeedback } from '../media/codec/rtcp-feedback.ts';
import { RtcpSession } from '../media/rtcp-session.ts';
import type { SendStamps } from '../media/send-stamp.ts';
import { AUDIO_FRAME_MS } from './microphone.ts';
import { NACK_DELAY_MS } from './nack-tracker.ts';
import { type NegotiatedMedia, RTC_MEDIA_KINDS } from './negotiation.ts';
import { MediaPublisher, type MediaPublisherInit } from './publisher.ts';
import type { PublisherSet, SendingSide } from './publisher-set.ts';
import { RtcpSender } from './rtcp-sender.ts';
import { alignToGrid, type PeerScheduler, type ScheduledPeer } from './scheduler.ts';
import { MediaSubscriber, type MediaSubscriberInit } from './subscriber.ts';
import type { PeerInit } from './types.ts';

const NEVER = Number.POSITIVE_INFINITY;
/** Congestion feedback is sent on every tick. Report and interval lengths are counted in ticks. */
const TICK_MS = 100;
const REPORT_TICKS = 10;
const INTERVAL_TICKS = 50;
/** A locally dropped packet can affect the measurements for this many ticks, possibly into the next interval. */
const DROP_EFFECT_TICKS = 20;
const NACK_POLL_MS = 20;
/** Assumed until a round-trip time is measured. */
const DEFAULT_ROUND_TRIP_MS = 100;

export interface MediaSessionInit extends MediaPublisherInit, Pick<MediaSubscriberInit, 'publishers' | 'reception' | 'onPair'> {
  readonly clock: Clock;
  readonly sent?: PublisherSet | undefined;
  /** The SSRC that receiver reports and feedback come from. */
  readonly rtcpSsrc: number;
}

export class MediaSession implements ScheduledPeer {
  readonly subscriber: MediaSubscriber;
  readonly stamps: SendStamps | undefined;
  readonly peer: PeerInit;
  readonly #init: MediaSessionInit;
  readonly #publisher: SendingSide;
  readonly #rtcp: RtcpSender;
  readonly #rtcpSession = new RtcpSession();
  /** Copied from `#init`, which would cost each run a cache miss. */
  readonly #schedule: PeerScheduler;
  readonly #id: number;
  #dueMs = NEVER;
  #nackDueMs = NEVER;
  #tickDueMs: number;
  #ticks = 0;
  /** The socket's drop counts at the points after which drops affect this interval and the next. */
  #dropsBaseline: number;
  #nextDropsBaseline = 0;
  /** The round-trip time that a report gave in this interval, and the one that ICE had when the interval began. */
  #reportedRoundTripMs: number | null = null;
  #earlierIceRoundTripMs: number | null = null;
  #isClosed = false;

  constructor(init: MediaSessionInit, nowMs: number) {
    const { link, peer, publishers, reception, series, onPair } = init;
    this.#init = init;
    this.stamps = peer.stamps;
    this.peer = peer;
    this.#rtcp = new RtcpSender(link, init.out, { ...init.party, ssrc: init.rtcpSsrc });
    this.subscriber = new MediaSubscriber({ peer, publishers, reception, series, onPair, rtcp: this.#rtcp, path: this });
    this.#schedule = init.schedule;
    this.#id = init.schedule.join(this);
    this.#tickDueMs = alignToGrid(nowMs + TICK_MS);
    this.#dropsBaseline = link.drops();
    const wake = (): void => this.#scheduleBy(alignToGrid(init.clock.nowMs()));
    this.#publisher = init.sent?.start(init, init.clock.nowMs, wake) ?? new MediaPublisher(init, nowMs);
  }

  /** Null if the tracks are added by code rather than by descriptions. */
  get describedPublisher(): MediaPublisher | null {
    return this.#publisher instanceof MediaPublisher ? this.#publisher : null;
  }

  setNegotiated({ sending, receiving }: NegotiatedMedia, hasReducedRtcp: boolean, sinceMs: number): void {
    this.#rtcp.isReduced = hasReducedRtcp;
    if (this.#publisher instanceof MediaPublisher) {
      const startMs = this.#publisher.setSending(sending, this.#init.clock.nowMs());
      // Ticks coincide with audio frames, because a run of their own would fetch the session from memory once more.
      if (this.#ticks === 0 && sending.audio !== null) this.#tickDueMs = startMs + TICK_MS - AUDIO_FRAME_MS;
    }
    this.subscriber.setLines(receiving, sinceMs);
    this.#scheduleBy(sinceMs);
  }

  /** A receive-only session gets no reports, and uses the round-trip time from ICE. */
  roundTripMs(): number {
    return this.#rtcpSession.roundTripMs ?? this.#init.link.roundTripMs ?? DEFAULT_ROUND_TRIP_MS;
  }

  totals(): ReceivedTotals {
    return { ...this.subscriber.totals(), roundTripMs: this.#rtcpSession.roundTripMs ?? this.#init.link.roundTripMs };
  }

  hasDropped(): boolean {
    return this.#init.link.drops() !== this.#dropsBaseline;
  }

  onRtp(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    if (!this.subscriber.onPacket(bytes, start, end, atMs) || this.#nackDueMs !== NEVER) return;
    this.#nackDueMs = alignToGrid(atMs + NACK_DELAY_MS);
    // A reordered packet that is still unread must not be requested as lost.
    this.#schedule.setPromptReading(this, true);
    this.#scheduleBy(this.#nackDueMs);
  }

  onRtcp(bytes: Uint8Array, atMs: number): void {
    const parsed = parseRtcp(bytes, 'reduced');
    if (!parsed.ok) return this.#init.series.reject('rtcp');
    this.#publisher.setNow(this.#init.clock.nowMs());
    for (const part of parsed.packets) {
      if (part.type === 'sr') this.subscriber.onSenderReport(part, atMs);
      if (part.type === 'sr' || part.type === 'rr') for (const block of part.reports) this.#onReportBlock(block, atMs);
      else if (part.type === 'bye') for (const ssrc of part.ssrcs) this.subscriber.onBye(ssrc, atMs);
      else if (part.type === 'unknown') readFeedback(part, this.#publisher);
    }
  }

  #onReportBlock(block: ReportBlock, atMs: number): void {
    if (this.#publisher.onReportBlock(block, atMs))
      this.#reportedRoundTripMs = this.#rtcpSession.onReportBlock(block, atMs) ?? this.#reportedRoundTripMs;
  }

  runDue(nowMs: number): void {
    this.#dueMs = NEVER;
    const sendMs = this.#publisher.sendDue(nowMs);
    if (this.#nackDueMs <= nowMs) this.#requestRepairs(nowMs);
    if (this.#tickDueMs <= nowMs) this.#tick(nowMs);
    this.#scheduleBy(Math.min(sendMs, this.#nackDueMs, this.#tickDueMs));
  }

  #requestRepairs(nowMs: number): void {
    const isMissing = this.subscriber.requestRepairs(nowMs);
    this.#nackDueMs = isMissing ? alignToGrid(nowMs + NACK_POLL_MS) : NEVER;
    this.#schedule.setPromptReading(this, isMissing);
  }

  #scheduleBy(dueMs: number): void {
    if (this.#isClosed || dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    this.#schedule.setDue(this.#id, dueMs);
  }

  #tick(nowMs: number): void {
    const missedTicks = Math.floor((nowMs - this.#tickDueMs) / TICK_MS);
    this.#tickDueMs += (missedTicks + 1) * TICK_MS;
    // After a local stall, packets that arrived meanwhile are unread, not missing.
    if (missedTicks >= REPORT_TICKS / 2) return;
    this.#ticks++;
    this.subscriber.sendCongestionFeedback(nowMs);
    if ((this.#ticks + DROP_EFFECT_TICKS) % INTERVAL_TICKS === 0) this.#nextDropsBaseline = this.#init.link.drops();
    if (this.#ticks % INTERVAL_TICKS === 0) this.#endInterval(nowMs, false);
    if (this.#ticks % REPORT_TICKS !== REPORT_TICKS / 2) return;
    // As in browsers: every second for video, and every five seconds for audio.
    const kinds = this.#ticks % INTERVAL_TICKS < REPORT_TICKS ? RTC_MEDIA_KINDS : (['video'] as const);
    for (const kind of kinds) this.#rtcp.report(this.#publisher.reports(kind, nowMs), this.subscriber.blocks(kind, nowMs), false);
    this.subscriber.checkMedia(nowMs, false);
    this.#publisher.measureDelivery(nowMs);
  }

  #endInterval(nowMs: number, isEnd: boolean): void {
    const iceMs = this.#init.link.roundTripMs;
    const roundTripMs = this.#reportedRoundTripMs ?? (iceMs === this.#earlierIceRoundTripMs ? null : iceMs);
    this.#reportedRoundTripMs = null;
    this.#earlierIceRoundTripMs = iceMs;
    if (roundTripMs !== null) this.#init.series.roundTripMs.record(roundTripMs);
    this.#publisher.endInterval();
    this.subscriber.endInterval(nowMs, isEnd);
    this.#dropsBaseline = this.#nextDropsBaseline;
  }

  /** Sends an RTCP BYE and records the last interval. */
  close(nowMs: number): void {
    this.#isClosed = true;
    this.#publisher.stopAudio();
    this.#schedule.leave(this.#id);
    this.#schedule.setPromptReading(this, false);
    for (const kind of RTC_MEDIA_KINDS) this.#rtcp.report(this.#publisher.reports(kind, nowMs), [], true);
    this.subscriber.checkMedia(nowMs, true);
    this.#endInterval(nowMs, true);
  }
}
