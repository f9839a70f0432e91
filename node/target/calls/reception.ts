// Reception statistics of one RTP source for RTCP reports: sequence numbers and loss (RFC 3550, A.1 and A.3), jitter
// (A.8) and the last sender report. The code is deliberately independent of the load generator's, so that the two
// cannot share a bug.

import type { ReportBlock } from '../../protocols/media/codec/rtcp.ts';

/** `base` is the first sequence number, and `highest` the extended highest one. */
export const createReception = (ssrc = -1, sequence = 0) => ({
  ssrc,
  base: sequence,
  highest: sequence,
  received: 0,
  expectedBefore: 0,
  receivedBefore: 0,
  transit: Number.NaN,
  jitter: 0,
  /** Middle 32 bits of the last sender report's NTP time, 0 before the first. */
  lastReport: 0,
  lastReportAtMs: 0,
});
type Reception = ReturnType<typeof createReception>;

/** A larger jump means that the source has restarted (RFC 3550, A.1). */
const MAX_DROPOUT = 3000;

/** Records a packet. `arrivalTicks` is its arrival time in RTP timestamp units. */
export function recordPacket(reception: Reception, ssrc: number, sequence: number, timestamp: number, arrivalTicks: number): void {
  const delta = ((sequence - reception.highest) << 16) >> 16;
  if (ssrc !== reception.ssrc || Math.abs(delta) > MAX_DROPOUT) Object.assign(reception, createReception(ssrc, sequence));
  else if (delta > 0) reception.highest += delta;
  reception.received += 1;
  // Both clocks are 32 bits wide, so the difference wraps too.
  const transit = (arrivalTicks - timestamp) | 0;
  if (!Number.isNaN(reception.transit)) reception.jitter += (Math.abs((transit - reception.transit) | 0) - reception.jitter) / 16;
  reception.transit = transit;
}

/** Returns a report block, or null before the first packet. The loss fraction covers the time since the last call. */
export function takeReport(reception: Reception, nowMs: number): ReportBlock | null {
  if (reception.ssrc < 0) return null;
  const expected = reception.highest - reception.base + 1;
  const lost = expected - reception.expectedBefore - (reception.received - reception.receivedBefore);
  const fractionLost = lost > 0 ? Math.floor((256 * lost) / (expected - reception.expectedBefore)) : 0;
  reception.expectedBefore = expected;
  reception.receivedBefore = reception.received;
  return {
    ssrc: reception.ssrc,
    fractionLost: Math.min(255, fractionLost),
    cumulativeLost: Math.max(-0x80_0000, Math.min(0x7f_ffff, expected - reception.received)),
    highestSequence: reception.highest >>> 0,
    jitter: Math.round(reception.jitter),
    lastSenderReport: reception.lastReport,
    delaySinceLastSenderReport: reception.lastReport === 0 ? 0 : Math.round((nowMs - reception.lastReportAtMs) * 65.536),
  };
}
