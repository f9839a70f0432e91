// Minimal RTCP for the bridge (RFC 3550, section 6). Each compound packet gets an immediate report in response, so that
// the caller can measure the round-trip time (6.4.1, LSR and DLSR). It is a sender report for the tone, the mix and switched video.
// Responding one for one needs no randomized timer (6.2) and cannot cause a flood.

import { pliOf } from '../../protocols/media/codec/rtcp-feedback.ts';
import type { TargetMediaStream } from './media-stream.ts';
import { type TargetReportBlock, takeReport } from './reception.ts';

const SENDER_REPORT = 200;
const RECEIVER_REPORT = 201;
const SOURCE_DESCRIPTION = 202;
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

function writeBlock(view: DataView, at: number, block: TargetReportBlock): void {
  view.setUint32(at, block.ssrc);
  view.setUint32(at + 4, ((block.fractionLost << 24) | (block.cumulativeLost & 0xff_ffff)) >>> 0);
  view.setUint32(at + 8, block.highestSequence);
  view.setUint32(at + 12, block.jitter);
  view.setUint32(at + 16, block.lastReport);
  view.setUint32(at + 20, block.sinceLastReport);
}

/** Writes a report and the CNAME that every compound packet must have (6.1). */
function writeCompound(stream: TargetMediaStream, block: TargetReportBlock | null, nowMs: number): Uint8Array {
  const { ssrc, ownRtp } = stream;
  const isSender = ownRtp !== null;
  const cname = Buffer.from(`bridge-${ssrc.toString(16)}`);
  const reportBytes = (isSender ? 28 : 8) + (block === null ? 0 : 24);
  const sdesBytes = 8 + 4 * Math.ceil((2 + cname.length + 1) / 4);
  const bytes = new Uint8Array(reportBytes + sdesBytes);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, 0x80 | (block === null ? 0 : 1));
  view.setUint8(1, isSender ? SENDER_REPORT : RECEIVER_REPORT);
  view.setUint16(2, reportBytes / 4 - 1);
  view.setUint32(4, ssrc);
  if (isSender) {
    // Section 6.4.1 allows an arbitrary epoch.
    view.setUint32(8, Math.floor(nowMs / 1000));
    view.setUint32(12, Math.floor((nowMs % 1000) * 4_294_967.296));
    view.setUint32(16, Math.floor((nowMs - ownRtp.sinceMs) * ownRtp.ticksPerMs) >>> 0);
    view.setUint32(20, ownRtp.packets >>> 0);
    view.setUint32(24, ownRtp.octets >>> 0);
  }
  if (block !== null) writeBlock(view, reportBytes - 24, block);
  view.setUint8(reportBytes, 0x81);
  view.setUint8(reportBytes + 1, SOURCE_DESCRIPTION);
  view.setUint16(reportBytes + 2, sdesBytes / 4 - 1);
  view.setUint32(reportBytes + 4, ssrc);
  view.setUint8(reportBytes + 8, 1);
  view.setUint8(reportBytes + 9, cname.length);
  bytes.set(cname, reportBytes + 10);
  return bytes;
}

/** Returns a compound packet that asks the stream's caller for a keyframe. */
export function keyframeRequestTo(stream: TargetMediaStream, nowMs: number): Uint8Array {
  const { ssrc, reception } = stream;
  return Buffer.concat([writeCompound(stream, takeReport(reception, nowMs), nowMs), pliOf({ from: ssrc, about: reception.ssrc })]);
}

/** Returns the response, which is empty after a BYE. */
export function respondToRtcp(stream: TargetMediaStream, compound: Compound, nowMs: number): Uint8Array {
  if (compound.hasBye) return NO_RESPONSE;
  const { reception } = stream;
  if (compound.reportTime !== null) {
    reception.lastReport = compound.reportTime;
    reception.lastReportAtMs = nowMs;
  }
  return writeCompound(stream, takeReport(reception, nowMs), nowMs);
}
