// Determines from the peer's receiver reports how much of a published track arrives. A report's fraction lost is 0 when
// nothing arrives at all, so each SSRC also has the two circuit breakers of RFC 8083: reports that stop (4.1), and a
// highest sequence number that stalls while packets are sent (4.2). TCP loses nothing, so there a peer that reads too
// slowly shows as a growing backlog of packets that it has not reported.

import { unwrap16 } from '../../base/binary/big-endian.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import type { ReportBlock } from '../media/codec/rtcp.ts';
import type { LocalSource } from './rtp-sender.ts';
import type { PeerInit, RtcMediaKind } from './types.ts';

/** A shorter stall is no outage: MediaMTX reports no progress while it waits for one missing audio packet. */
const STALL_MS = 2_500;
/** A source that has sent nothing for this long is paused. The lowest frame rate is one per second. */
const PAUSED_MS = 1_500;
/** Reports have stopped after three of their intervals, within these limits. */
const REPORT_TIMEOUT = { intervals: 3, msMin: 3_000, msMax: 15_000 };
/**
 * Applies until the interval is known. Receivers report at least every five seconds, randomized by up to 50%, so a
 * session that ends sooner without a report says nothing about its tracks.
 */
const FIRST_REPORTS_MS = 8_000;
/** A shorter outage shows only in the metrics. */
const PROBLEM_MS = 5_000;
/** A backlog counts once it holds a packet of this age, which a keyframe or a retransmission does not cause. */
const BACKLOG_MS = 1_500;
/** The growth of a backlog is measured over this time, because a slow peer reads in bursts. */
const BACKLOG_WINDOW_MS = 5_000;
const BACKLOGS_MAX = 100;

/** What the peer has reported about one SSRC. */
class ReportedSource {
  readonly source: LocalSource;
  reports = 0;
  lossRatio = 0;
  /** The fraction of the recently sent packets by which the backlog has grown. */
  backlogRatio = 0;
  /** When the highest sequence number last advanced, or when the source started or resumed. */
  progressMs = 0;
  #reportMs = 0;
  #highest = 0;
  #longestIntervalMs = 0;
  #missedReports = 0;
  /** Reports without progress that have no value yet, because the next progress may cover them. */
  #stalledReports = 0;
  /** The source's next sequence number at the last recorded value, and the distinct packets requested since. */
  #recordedSequence: number;
  #requested = 0;
  #highestRequested = 0;
  /** Packets after `#highest` that have already been recorded as lost. */
  #presumedLost = 0;
  #packets = 0;
  #isSending = false;
  #sentMs = Number.NEGATIVE_INFINITY;
  /** The source's next sequence number and the backlog at the reports of the last window, oldest first. */
  readonly #backlogs: { readonly atMs: number; readonly sequence: number; readonly packets: number }[] = [];

  constructor(source: LocalSource) {
    this.source = source;
    this.#recordedSequence = source.sequence;
  }

  /** Returns whether the source is sending. */
  observe(nowMs: number): boolean {
    if (!this.#isSending) this.restartTimeouts(nowMs);
    if (this.source.packets !== this.#packets) this.#sentMs = nowMs;
    this.#packets = this.source.packets;
    this.#isSending = nowMs - this.#sentMs <= PAUSED_MS;
    return this.#isSending;
  }

  restartTimeouts(nowMs: number): void {
    this.progressMs = nowMs;
    this.#reportMs = nowMs;
    this.#missedReports = 0;
  }

  onReport({ highestSequence, fractionLost }: ReportBlock, atMs: number): void {
    const progress = this.reports === 0 ? 1 : (highestSequence - this.#highest) & 0xffff;
    if (this.reports++ > 0) this.#longestIntervalMs = Math.max(this.#longestIntervalMs, atMs - this.#reportMs);
    this.#reportMs = atMs;
    this.#missedReports = 0;
    this.#highest = highestSequence;
    if (progress === 0) {
      if (this.#unacknowledged > 0 && this.#isSending) this.#stalledReports++;
      if (atMs - this.progressMs >= STALL_MS) for (; this.#stalledReports > 0; this.#stalledReports--) this.#recordTotalLoss();
      return;
    }
    const presumed = Math.min(this.#presumedLost, progress - 1);
    this.lossRatio = Math.max(0, (fractionLost / 256) * progress - presumed) / (progress - presumed);
    // Some servers report the loss that remains after retransmission, so their requests count too.
    const requestedRatio = Math.min(1, this.#requested / Math.max(1, this.source.sequence - this.#recordedSequence));
    for (let count = 0; count <= this.#stalledReports; count++) this.#record(Math.max(this.lossRatio, requestedRatio));
    this.#stalledReports = 0;
    this.progressMs = atMs;
    this.#presumedLost = 0;
  }

  /** Called after `onReport`. A constant backlog is a long route, and does not count. */
  measureBacklog(atMs: number): void {
    const backlogs = this.#backlogs;
    const latest = { atMs, sequence: this.source.sequence, packets: this.#unacknowledged };
    backlogs.push(latest);
    while (backlogs.length > BACKLOGS_MAX || atMs - (backlogs[1]?.atMs ?? atMs) >= BACKLOG_WINDOW_MS) backlogs.shift();
    const [oldest = latest] = backlogs;
    const isLate = backlogs.some((each) => atMs - each.atMs >= BACKLOG_MS && latest.packets > latest.sequence - each.sequence);
    const growth = (latest.packets - oldest.packets) / Math.max(1, latest.sequence - oldest.sequence);
    this.backlogRatio = isLate ? Math.max(0, Math.min(1, growth)) : 0;
  }

  onNack(low16: number): void {
    const sequence = unwrap16(low16, this.source.sequence);
    if (sequence <= this.#highestRequested || sequence >= this.source.sequence) return;
    this.#highestRequested = sequence;
    this.#requested++;
  }

  /** Returns whether reports have stopped, and then records a total loss in place of each missing one. */
  checkTimeout(nowMs: number): boolean {
    const { intervals, msMin, msMax } = REPORT_TIMEOUT;
    const timeoutMs = this.reports < 2 ? FIRST_REPORTS_MS : Math.min(msMax, Math.max(msMin, intervals * this.#longestIntervalMs));
    if (nowMs - this.#reportMs < timeoutMs) return false;
    const due = Math.floor((nowMs - this.#reportMs) / Math.max(1_000, this.#longestIntervalMs));
    for (; this.#missedReports < due; this.#missedReports++) this.#recordTotalLoss();
    return true;
  }

  get #unacknowledged(): number {
    return (this.source.sequence - 1 - this.#highest) & 0xffff;
  }

  #recordTotalLoss(): void {
    this.lossRatio = 1;
    this.#presumedLost = this.reports === 0 ? 0 : this.#unacknowledged;
    this.#highestRequested = this.source.sequence - 1;
    this.#record(1);
  }

  #record(lossRatio: number): void {
    this.source.series.sentLossRatio.record(lossRatio);
    this.#recordedSequence = this.source.sequence;
    this.#requested = 0;
  }
}

export class SentTrack {
  /** The peer has accepted the track at some time. Until then, it counts as undelivered rather than paused. */
  wasAccepted = false;
  /** Nothing arrives, according to the last `measure`. */
  isLost = false;
  readonly #kind: RtcMediaKind;
  readonly #layers: readonly ReportedSource[];
  readonly #peer: PeerInit;
  #sinceMs: number;
  #expectation: Expectation | undefined;
  #hasProblem = false;
  #isNegotiated = false;

  constructor(kind: RtcMediaKind, sources: readonly LocalSource[], peer: PeerInit, nowMs: number) {
    this.#kind = kind;
    this.#layers = sources.map((source) => new ReportedSource(source));
    this.#peer = peer;
    this.#sinceMs = nowMs;
  }

  /** Returns the source that the block is about, if it belongs to this track. */
  onReportBlock(block: ReportBlock, atMs: number, isOverTcp: boolean): LocalSource | undefined {
    const layer = this.#layers.find(({ source }) => source.ssrc === block.ssrc);
    layer?.onReport(block, atMs);
    if (isOverTcp) layer?.measureBacklog(atMs);
    return layer?.source;
  }

  /** A peer may stop its report timer during a hold, so the timeouts start again after it. */
  setNegotiated(isNegotiated: boolean, nowMs: number): void {
    const hasResumed = isNegotiated && !this.#isNegotiated;
    this.#isNegotiated = isNegotiated;
    if (!hasResumed) return;
    this.wasAccepted = true;
    this.#sinceMs = nowMs;
    for (const layer of this.#layers) layer.restartTimeouts(nowMs);
  }

  /** The track has ended as intended. */
  close(): void {
    if (this.#expectation !== undefined) this.#peer.expectations?.close(this.#expectation);
  }

  onNack(ssrc: number, sequence: number): void {
    this.#layers.find(({ source }) => source.ssrc === ssrc)?.onNack(sequence);
  }

  /**
   * Called once a second. `isAcknowledged` means that packets arrive, by the only evidence from a peer that sends no
   * receiver reports. The worst layer counts. A peer may ignore all layers but one, but if it reports on two, it uses all.
   * `hasArrivals` means that packets of any track arrive.
   */
  measure(nowMs: number, isAcknowledged: boolean, hasArrivals: boolean): void {
    const sending = this.#layers.filter((layer) => layer.observe(nowMs) && this.#isNegotiated);
    if (this.wasAccepted && !this.#isNegotiated) return this.#expectation?.suspend();
    const reported = sending.filter(({ reports }) => reports > 0);
    if (reported.length === 0 && !isAcknowledged && this.wasAccepted && this.#peer.expectsReports === false)
      return this.#expectation?.suspend();
    if (reported.length > 0 || isAcknowledged || !this.wasAccepted || nowMs - this.#sinceMs >= FIRST_REPORTS_MS)
      this.#expectation ??= this.#peer.expectations?.open(`${this.#kind}-out`, this.#sinceMs + this.#peer.timeoutMs - nowMs);
    if (sending.length === 0) return this.wasAccepted ? this.#expectation?.suspend() : undefined;
    if (reported.length === 0 && isAcknowledged) {
      for (const layer of sending) {
        layer.restartTimeouts(nowMs);
        layer.lossRatio = 0;
      }
      this.isLost = false;
      return this.#expectation?.measure(1);
    }
    // The first report about audio can come seconds after that about video.
    if (reported.length === 0 && hasArrivals && nowMs - this.#sinceMs < FIRST_REPORTS_MS) return this.#expectation?.suspend();
    const judged = reported.length > 1 ? sending : [...reported, ...sending].slice(0, 1);
    const hasTimedOut = judged.filter((layer) => layer.checkTimeout(nowMs)).length > 0;
    const arrivedRatios = judged.map(({ lossRatio, backlogRatio }) => (1 - lossRatio) * (1 - backlogRatio));
    this.#expectation?.measure(reported.length === 0 ? 0 : Math.min(...arrivedRatios));
    this.isLost = judged.every(({ lossRatio }) => lossRatio === 1);
    const hadProblem = this.#hasProblem;
    this.#hasProblem = judged.some(({ lossRatio, progressMs }) => lossRatio === 1 && nowMs - progressMs >= PROBLEM_MS);
    if (!this.#hasProblem || hadProblem) return;
    const hint = reported.length === 0 ? '; if the server never sends any, set expectReports: false' : '';
    const subject = `${this.isLost ? '' : 'a layer of '}the published ${this.#kind}`;
    if (hasTimedOut) this.#peer.onProblem('no-feedback', `no receiver reports about ${subject}: it may not be arriving${hint}`);
    else this.#peer.onProblem('media-timeout', `the server reports no new packet of ${subject} for ${PROBLEM_MS / 1000} s`);
  }
}
