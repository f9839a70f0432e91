// Interprets the peer's RTCP reports: whether they have stopped, which distinguishes an outage from a pause, and whether
// the peer receives what is sent (RFC 8083, 4.1 and 4.2). Most peers report every five seconds but some far less often,
// so no report is expected until two have shown the interval.

import type { ReportBlock } from '../codec/rtcp.ts';
import { RTCP_INTERVAL_MS } from '../rtcp-session.ts';
import type { MediaStreamInit } from './engine-types.ts';

/** Multiple of the mean report interval, which is randomized by up to 50% (RFC 3550, 6.3.1). */
const OVERDUE_FACTOR = 1.6;
/** The RTCP timeout of RFC 8083, 4.1, in report intervals. It allows for lost reports. */
const TIMEOUT_FACTOR = 3;
/** The highest sequence number must advance within this time and this many packets, which covers any round trip. */
const PROGRESS_MS_MAX = 2_000;
const PROGRESS_PACKETS_MAX = 10;
/** Feedback messages begin with an empty report, so empty ones count only when a regular report is overdue. */
const EMPTY_MS_MAX = OVERDUE_FACTOR * RTCP_INTERVAL_MS;
/** A shorter media timeout counts as loss, but not as an error. */
const MEDIA_TIMEOUT_MS = 5_000;

export class PeerReports {
  readonly #init: MediaStreamInit;
  #count = 0;
  #firstMs = 0;
  #lastMs = 0;
  /** The last block that showed progress, with its arrival time and the packets sent by then. */
  #progress: ReportBlock | null = null;
  #progressMs = 0;
  #progressPackets = 0;
  /** The packets sent by the last report that showed a media timeout, or null if there is no timeout. */
  #timeoutPackets: number | null = null;
  #hasReportedTimeout = false;

  constructor(init: MediaStreamInit) {
    this.#init = init;
  }

  record(atMs: number): void {
    if (this.#count === 0) this.#firstMs = atMs;
    // One datagram may contain several reports.
    else if (atMs === this.#lastMs) return;
    this.#count += 1;
    this.#lastMs = atMs;
  }

  /** Forgets the reports so far, because sending begins or the peer changes. */
  reset(nowMs: number, packetsSent: number): void {
    this.#count = 0;
    this.#progress = null;
    this.#markProgress(nowMs, packetsSent);
  }

  /** Returns the time since the last report if the next one is overdue, and 0 otherwise. */
  overdueMs(nowMs: number, factor = OVERDUE_FACTOR): number {
    if (this.#count < 2) return 0;
    const intervalMs = Math.max(RTCP_INTERVAL_MS, (this.#lastMs - this.#firstMs) / (this.#count - 1));
    return nowMs - this.#lastMs > factor * intervalMs ? nowMs - this.#lastMs : 0;
  }

  /** Records a total loss if a peer that had confirmed reception has stopped reporting. */
  checkTimeout(nowMs: number): void {
    if (this.#progress !== null && this.overdueMs(nowMs, TIMEOUT_FACTOR) > 0)
      this.#recordSentLoss(1, nowMs, 'the peer has sent no RTCP report');
  }

  receiveBlock(block: ReportBlock | null, atMs: number, packetsSent: number): void {
    if (block === null && atMs - this.#progressMs >= PROGRESS_MS_MAX) this.#init.onEmptyReport?.();
    const lossRatio = this.#lossRatioOf(block, atMs, packetsSent);
    if (lossRatio !== null) this.#recordSentLoss(lossRatio, atMs, "the peer's RTCP reports confirm no packet");
  }

  #recordSentLoss(lossRatio: number, atMs: number, evidence: string): void {
    this.#init.series.sentLossRatio.record(lossRatio);
    this.#init.onUsable?.('out', 1 - lossRatio);
    const unconfirmedMs = atMs - this.#progressMs;
    if (unconfirmedMs < MEDIA_TIMEOUT_MS || this.#hasReportedTimeout) return;
    this.#hasReportedTimeout = true;
    const hint = this.#progress === null ? '; if its reports never confirm any, set expectReports: false' : '';
    this.#init.onMediaTimeout?.(`${evidence} in ${Math.round(unconfirmedMs)} ms of sending${hint}`);
  }

  /**
   * Returns the fraction of the packets since the previous report that the peer lost, or null if the report does not
   * tell. `block` is null for a report without blocks, which a peer sends when it receives nothing (RFC 3550, 6.4).
   */
  #lossRatioOf(block: ReportBlock | null, atMs: number, packetsSent: number): number | null {
    const previous = this.#progress;
    if (block === null || block.highestSequence === previous?.highestSequence) {
      const isLate = atMs - this.#progressMs >= (block === null ? EMPTY_MS_MAX : PROGRESS_MS_MAX);
      if (!isLate || packetsSent - this.#progressPackets < PROGRESS_PACKETS_MAX) return null;
      this.#timeoutPackets = packetsSent;
      return 1;
    }
    const sentSinceTimeout = packetsSent - (this.#timeoutPackets ?? packetsSent);
    this.#progress = block;
    this.#markProgress(atMs, packetsSent);
    if (previous === null || sentSinceTimeout <= 0) return block.fractionLost / 256;
    // The peer's fraction includes the timeout, which has been counted already.
    const received = block.highestSequence - previous.highestSequence - (block.cumulativeLost - previous.cumulativeLost);
    return Math.max(0, Math.min(block.fractionLost / 256, 1 - received / sentSinceTimeout));
  }

  #markProgress(atMs: number, packetsSent: number): void {
    this.#progressMs = atMs;
    this.#progressPackets = packetsSent;
    this.#timeoutPackets = null;
  }
}
