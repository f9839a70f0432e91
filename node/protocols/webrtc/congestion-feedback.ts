// Sends a subscriber's congestion feedback, from which servers choose layers. If packets have transport-wide sequence
// numbers, it reports their arrival times (TWCC). Otherwise it reports a local bandwidth estimate (REMB).

import { read16, read24, read32, unwrap16 } from '../../base/binary/big-endian.ts';
import { type TransportFeedback, writeRemb, writeTransportFeedback } from '../media/codec/rtcp-feedback.ts';
import { extensionAt, SEND_TIME_UNITS_PER_MS } from '../media/codec/rtp-extensions.ts';
import { GccEstimator } from './bandwidth-estimator.ts';
import type { ReceiveParameters } from './negotiation.ts';
import type { RtcpSender } from './rtcp-sender.ts';

/** Feedback is sent immediately at this many arrivals. */
const ARRIVALS_MAX = 128;
/** A longer gap is not reported packet by packet. */
const GAP_MAX = 1_024;
/** Assumed capacity of the subscriber's link until it measures less. */
const LINK_BPS = 50_000_000;
const REMB_INTERVAL_MS = 1_000;

export class CongestionFeedback {
  readonly #rtcp: RtcpSender;
  readonly #arrivals = { number: 0, first: -1, count: 0, timesMs: [] as number[] };
  readonly #latePacket = { number: 0, first: 0, count: 1, timesMs: [Number.NaN] };
  #transportId = 0;
  #sendTimeId = 0;
  #mediaSsrc = 0;
  /** Null if the peer does not support REMB, or uses transport-wide sequence numbers. */
  #estimator: GccEstimator | null = null;
  #sendTime = 0;
  #sentRembBps = 0;
  #sentRembMs = Number.NEGATIVE_INFINITY;

  constructor(rtcp: RtcpSender) {
    this.#rtcp = rtcp;
  }

  /** Bundled m-lines use the same extension IDs (RFC 8843, 9.1). */
  setLines(lines: readonly ReceiveParameters[]): void {
    this.#transportId = Math.max(0, ...lines.map(({ extensions }) => extensions.transport));
    this.#sendTimeId = Math.max(0, ...lines.map(({ extensions }) => extensions.sendTime));
    if (this.#arrivals.first < 0 && lines.some(({ codecs }) => codecs[0]?.feedback.includes('goog-remb')))
      this.#estimator ??= new GccEstimator(LINK_BPS);
  }

  onPacket(bytes: Uint8Array, start: number, payloadAt: number, end: number, atMs: number): void {
    const numberAt = extensionAt(bytes, start, payloadAt, this.#transportId, 2);
    if (numberAt >= 0) {
      this.#estimator = null;
      this.#mediaSsrc = read32(bytes, start + 8);
      this.#recordArrival(read16(bytes, numberAt), atMs);
    }
    if (this.#estimator === null) return;
    const timeAt = extensionAt(bytes, start, payloadAt, this.#sendTimeId, 3);
    if (timeAt >= 0) this.#sendTime += ((read24(bytes, timeAt) - this.#sendTime) << 8) >> 8;
    // A packet without a send time counts toward the bytes, but never has the minimum delay.
    this.#estimator.arrived(timeAt < 0 ? Number.NEGATIVE_INFINITY : this.#sendTime / SEND_TIME_UNITS_PER_MS, atMs, end - payloadAt);
  }

  missed(count: number): void {
    this.#estimator?.missed(count);
  }

  #recordArrival(low16: number, atMs: number): void {
    const arrivals = this.#arrivals;
    if (arrivals.count >= ARRIVALS_MAX) this.#sendArrivals();
    let index = unwrap16(low16, arrivals.first) - arrivals.first;
    if (arrivals.first < 0 || Math.abs(index) > GAP_MAX) {
      this.#sendArrivals();
      arrivals.first = low16;
      index = 0;
    }
    if (index < 0) return this.#sendLatePacket(low16, atMs);
    while (arrivals.count <= index) arrivals.timesMs[arrivals.count++] = Number.NaN;
    arrivals.timesMs[index] = atMs;
  }

  /** Reports a packet that was already reported as lost. */
  #sendLatePacket(low16: number, atMs: number): void {
    const latePacket = this.#latePacket;
    latePacket.number = this.#arrivals.number++;
    latePacket.first = low16;
    latePacket.timesMs[0] = atMs;
    this.#send(latePacket);
  }

  #send(arrivals: TransportFeedback): void {
    const rtcp = this.#rtcp;
    rtcp.send(writeTransportFeedback(rtcp.out, rtcp.begin(), { from: rtcp.ssrc, about: this.#mediaSsrc }, arrivals));
  }

  #sendArrivals(): void {
    const arrivals = this.#arrivals;
    if (arrivals.count === 0) return;
    this.#send(arrivals);
    arrivals.number++;
    arrivals.first = (arrivals.first + arrivals.count) & 0xffff;
    arrivals.count = 0;
  }

  sendFeedback(nowMs: number, videoSsrcs: () => readonly number[]): void {
    this.#sendArrivals();
    const rateBps = this.#estimator?.rateBps;
    if (rateBps === undefined || (nowMs - this.#sentRembMs < REMB_INTERVAL_MS && rateBps >= this.#sentRembBps)) return;
    const ssrcs = videoSsrcs().slice(0, 255);
    if (ssrcs.length === 0) return;
    const rtcp = this.#rtcp;
    this.#sentRembMs = nowMs;
    this.#sentRembBps = rateBps;
    rtcp.send(writeRemb(rtcp.out, rtcp.begin(), rtcp.ssrc, ssrcs, rateBps));
  }
}
