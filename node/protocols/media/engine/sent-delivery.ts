// Tells the owner of a stream how much of what it sends arrives, according to the peer's RTCP reports (RFC 8083).

import type { ReportBlock } from '../codec/rtcp.ts';
import { PeerReports } from '../peer-reports.ts';
import type { MediaStreamInit } from './engine-types.ts';

/** A shorter media timeout counts as loss, but not as an error. */
const MEDIA_TIMEOUT_MS = 5_000;

export class SentDelivery extends PeerReports {
  readonly #init: MediaStreamInit;
  #hasReportedTimeout = false;

  constructor(init: MediaStreamInit) {
    super();
    this.#init = init;
  }

  receiveBlock(block: ReportBlock | null, atMs: number, packetsSent: number): void {
    const lossRatio = this.lossRatioOf(block, atMs, packetsSent);
    if (lossRatio !== null) this.#recordSentLoss(lossRatio, atMs, "the peer's RTCP reports confirm no packet");
  }

  #recordSentLoss(lossRatio: number, atMs: number, evidence: string): void {
    this.#init.series.sentLossRatio.record(lossRatio);
    this.#init.onUsable?.('out', 1 - lossRatio);
    const unconfirmedMs = this.unconfirmedMs(atMs);
    if (unconfirmedMs < MEDIA_TIMEOUT_MS || this.#hasReportedTimeout) return;
    this.#hasReportedTimeout = true;
    const hint = this.hasConfirmed ? '' : '; if its reports never confirm any, set expectReports: false';
    this.#init.onMediaTimeout?.(`${evidence} in ${Math.round(unconfirmedMs)} ms of sending${hint}`);
  }

  checkTimeout(nowMs: number): void {
    if (this.hasTimedOut(nowMs)) this.#recordSentLoss(1, nowMs, 'the peer has sent no RTCP report');
  }
}
