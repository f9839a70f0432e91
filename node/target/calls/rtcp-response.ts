// Minimal RTCP for the bridge (RFC 3550, section 6). Each compound packet gets an immediate report in response, so that
// the caller can measure the round-trip time (6.4.1, LSR and DLSR). It is a sender report for the tone, the mix and switched video.
// Responding one for one needs no randomized timer (6.2) and cannot cause a flood.

import { type RtcpPacket, SDES_CNAME, writeRtcp } from '../../protocols/media/codec/rtcp.ts';
import { pliOf } from '../../protocols/media/codec/rtcp-feedback.ts';
import { senderReport } from '../../protocols/media/rtcp-session.ts';
import type { TargetMediaStream } from './media-stream.ts';
import { takeReport } from './reception.ts';

const SENDER_REPORT = 200;
const RECEIVER_REPORT = 201;
const BYE = 203;
const PAYLOAD_FEEDBACK = 206;
const PLI = 1;
const FIR = 4;
const NO_RESPONSE = new Uint8Array(0);

interface Compound {
  /** The middle 32 bits of the sender report's NTP time, or null if there is no sender report. */
  readonly reportTime: number | null;
  readonly hasBye: boolean;
  /** The SSRC for which a PLI (RFC 4585, 6.3.1) or FIR (RFC 5104, 4.3.1) requests a keyframe. */
  readonly keyframeSsrc?: number;
}

/** Validates a compound packet as in RFC 3550, A.2: version, a leading report, and consistent lengths. Returns null if it is invalid. */
export function readCompound(bytes: Uint8Array): Compound | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let reportTime: number | null = null;
  let hasBye = false;
  let keyframeSsrc: number | undefined;
  let at = 0;
  while (at + 4 <= bytes.length) {
    const type = view.getUint8(at + 1);
    const end = at + 4 + 4 * view.getUint16(at + 2);
    const isReport = type === SENDER_REPORT || type === RECEIVER_REPORT;
    if (view.getUint8(at) >> 6 !== 2 || end > bytes.length || (at === 0 && !isReport)) return null;
    if (type === SENDER_REPORT) {
      if (end - at < 28) return null;
      reportTime = view.getUint32(at + 10);
    }
    const feedback = type === PAYLOAD_FEEDBACK ? view.getUint8(at) & 0x1f : null;
    if (feedback === PLI && end - at >= 12) keyframeSsrc = view.getUint32(at + 8);
    if (feedback === FIR && end - at >= 20) keyframeSsrc = view.getUint32(at + 12);
    hasBye ||= type === BYE;
    at = end;
  }
  return at === bytes.length && at > 0 ? { reportTime, hasBye, keyframeSsrc } : null;
}

/** Writes a report and the CNAME that every compound packet must have (6.1). */
function writeCompound({ ssrc, ownRtp, reception }: TargetMediaStream, nowMs: number): Uint8Array {
  const block = takeReport(reception, nowMs);
  const reports = block === null ? [] : [block];
  const description: RtcpPacket = { type: 'sdes', chunks: [{ ssrc, items: [{ type: SDES_CNAME, text: `bridge-${ssrc.toString(16)}` }] }] };
  if (ownRtp === null) return writeRtcp([{ type: 'rr', ssrc, reports }, description]);
  const rtpTimestamp = Math.floor((nowMs - ownRtp.sinceMs) * ownRtp.ticksPerMs) >>> 0;
  const sent = { ssrc, nowMs, rtpTimestamp, packetsSent: ownRtp.packets, octetsSent: ownRtp.octets };
  return writeRtcp([senderReport(sent, reports), description]);
}

/** Returns a compound packet that asks the stream's caller for a keyframe. */
export function keyframeRequestTo(stream: TargetMediaStream, nowMs: number): Uint8Array {
  const { ssrc, reception } = stream;
  return Buffer.concat([writeCompound(stream, nowMs), pliOf({ from: ssrc, about: reception.ssrc })]);
}

/** Returns the response, which is empty after a BYE. */
export function respondToRtcp(stream: TargetMediaStream, compound: Compound, nowMs: number): Uint8Array {
  if (compound.hasBye) return NO_RESPONSE;
  const { reception } = stream;
  if (compound.reportTime !== null) {
    reception.lastReport = compound.reportTime;
    reception.lastReportAtMs = nowMs;
  }
  return writeCompound(stream, nowMs);
}
