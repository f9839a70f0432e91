// One stream's RTCP (RFC 3550, section 6): the content and timing of its reports, and the round-trip time from the
// peer's reports. NTP timestamps use the monotonic clock, which 6.4.1 permits, because round-trip times only compare
// the clock with itself.

import { type ReportBlock, type RtcpPacket, SDES_CNAME, type SenderReport, writeRtcp } from './codec/rtcp.ts';

/** Minimum mean interval between reports (6.2). */
export const RTCP_INTERVAL_MS = 5_000;
/**
 * RTCP's fraction of the session bandwidth (6.2), the approximate report size with IP and UDP headers, and the number
 * of session members.
 */
const BANDWIDTH_FRACTION = 0.05;
const REPORT_BYTES = 130;
const MEMBERS = 2;
/** The compact NTP unit is 1/65536 s. */
const UNITS_PER_MS = 65.536;
/** A longer round-trip time indicates a broken peer. */
const ROUND_TRIP_MS_MAX = 60_000;

/**
 * Returns the delay until the next report: the deterministic interval times 0.5 to 1.5 (6.3.1). The minimum is halved
 * for the first report.
 */
export function rtcpDelayMs(minMs: number, bitsPerSecond: number, isFirst: boolean, random: number): number {
  const byBandwidthMs = bitsPerSecond > 0 ? (MEMBERS * REPORT_BYTES * 8 * 1000) / (bitsPerSecond * BANDWIDTH_FRACTION) : 0;
  const effectiveMinMs = isFirst ? minMs / 2 : minMs;
  return Math.max(effectiveMinMs, byBandwidthMs) * (0.5 + random);
}

/** Middle 32 bits of an NTP time: 16 bits of seconds, 16 of fraction. */
export const compactNtp = (ms: number): number => Math.floor(ms * UNITS_PER_MS) % 0x1_0000_0000;

/** The stream state needed to build a report. */
export interface RtcpReportInputs {
  readonly nowMs: number;
  readonly ssrc: number;
  readonly cname: string;
  readonly rtpTimestamp: number;
  readonly packetsSent: number;
  readonly octetsSent: number;
  /** Null if no valid packet has arrived. Duplicates count as received here (A.3). */
  readonly received: {
    readonly ssrc: number;
    readonly expected: number;
    readonly received: number;
    readonly highestSequence: number;
    readonly jitterTicks: number;
  } | null;
}

export function senderReport(inputs: Omit<RtcpReportInputs, 'cname' | 'received'>, reports: readonly ReportBlock[]): SenderReport {
  return {
    type: 'sr',
    ssrc: inputs.ssrc,
    ntpSeconds: Math.floor(inputs.nowMs / 1000) % 0x1_0000_0000,
    ntpFraction: Math.floor((inputs.nowMs % 1000) * (0x1_0000_0000 / 1000)),
    rtpTimestamp: inputs.rtpTimestamp,
    packetCount: inputs.packetsSent,
    octetCount: inputs.octetsSent,
    reports,
  };
}

export class RtcpSession {
  #lastSenderReport = 0;
  #lastSenderReportMs = 0;
  #expectedPrior = 0;
  #receivedPrior = 0;
  #packetsSentPrior = 0;
  /** Null until measured. */
  roundTripMs: number | null = null;

  /** Builds a sender report if anything was sent since the last one, or else a receiver report, followed by the CNAME. */
  report(inputs: RtcpReportInputs): Uint8Array {
    return writeRtcp(this.#buildPackets(inputs));
  }

  /** Builds the final report, with a BYE. */
  bye(inputs: RtcpReportInputs): Uint8Array {
    return writeRtcp([...this.#buildPackets(inputs), { type: 'bye', ssrcs: [inputs.ssrc], reason: null }]);
  }

  #buildPackets(inputs: RtcpReportInputs): RtcpPacket[] {
    const { ssrc, nowMs, packetsSent } = inputs;
    const reports = inputs.received === null ? [] : [this.block(inputs.received, nowMs)];
    const isSender = packetsSent > this.#packetsSentPrior;
    this.#packetsSentPrior = packetsSent;
    const report: RtcpPacket = isSender ? senderReport(inputs, reports) : { type: 'rr', ssrc, reports };
    return [report, { type: 'sdes', chunks: [{ ssrc, items: [{ type: SDES_CNAME, text: inputs.cname }] }] }];
  }

  /** Builds the report block for an incoming stream. The fraction lost covers the time since the previous block. */
  block({ ssrc, expected, received, highestSequence, jitterTicks }: NonNullable<RtcpReportInputs['received']>, nowMs: number): ReportBlock {
    const expectedInterval = expected - this.#expectedPrior;
    const lostInterval = expectedInterval - (received - this.#receivedPrior);
    this.#expectedPrior = expected;
    this.#receivedPrior = received;
    return {
      ssrc,
      fractionLost: expectedInterval <= 0 || lostInterval <= 0 ? 0 : Math.min(255, Math.floor((lostInterval * 256) / expectedInterval)),
      cumulativeLost: Math.max(-0x80_0000, Math.min(0x7f_ffff, expected - received)),
      highestSequence,
      jitter: Math.floor(jitterTicks),
      lastSenderReport: this.#lastSenderReport,
      delaySinceLastSenderReport: this.#lastSenderReport === 0 ? 0 : Math.floor((nowMs - this.#lastSenderReportMs) * UNITS_PER_MS),
    };
  }

  /** Handles a sender report from the peer. */
  onSenderReport({ ntpSeconds, ntpFraction }: SenderReport, atMs: number): void {
    this.#lastSenderReport = (((ntpSeconds & 0xffff) << 16) | (ntpFraction >>> 16)) >>> 0;
    this.#lastSenderReportMs = atMs;
  }

  /** Handles a report block about the local stream. Returns the round-trip time in ms (6.4.1), or null if it has none. */
  onReportBlock({ lastSenderReport, delaySinceLastSenderReport }: ReportBlock, atMs: number): number | null {
    if (lastSenderReport === 0) return null;
    return this.#updateRoundTrip((compactNtp(atMs) - lastSenderReport - delaySinceLastSenderReport) | 0);
  }

  /** Handles a local sender report that the peer echoed. The time since it was sent is the round-trip time. */
  onEchoedReport({ ntpSeconds, ntpFraction }: SenderReport, atMs: number): number | null {
    const sent = ((ntpSeconds & 0xffff) << 16) | (ntpFraction >>> 16);
    return this.#updateRoundTrip((compactNtp(atMs) - sent) | 0);
  }

  /** `units` is in compact NTP units. Clock granularity can make it slightly negative. */
  #updateRoundTrip(units: number): number | null {
    const ms = units / UNITS_PER_MS;
    if (ms < -1 || ms > ROUND_TRIP_MS_MAX) return null;
    this.roundTripMs = Math.max(0, ms);
    return this.roundTripMs;
  }
}
