// Receives one audio or video stream that a client publishes, and passes its packets to a feed. With simulcast, it uses
// the first listed layer. It sends NACKs and key frame requests, keeps the statistics for receiver reports, and
// accumulates the audio level.

import { read16, read32 } from '../../base/binary/big-endian.ts';
import type { DtmfDetector } from '../../protocols/media/codec/dtmf.ts';
import type { ReportBlock, SenderReport } from '../../protocols/media/codec/rtcp.ts';
import { writeNacks, writePli } from '../../protocols/media/codec/rtcp-feedback.ts';
import { extensionAt, extensionText } from '../../protocols/media/codec/rtp-extensions.ts';
import { RtcpSession } from '../../protocols/media/rtcp-session.ts';
import { NackTracker, NOT_NEW } from '../../protocols/webrtc/nack-tracker.ts';
import type { RtcpSender } from '../../protocols/webrtc/rtcp-sender.ts';
import { createReception, recordPacket } from '../calls/reception.ts';
import type { TargetService } from '../service.ts';
import { FEED_PAYLOAD_BYTES_MAX, MediaFeed, TICKS_PER_MS } from './feed.ts';
import type { MediaLine } from './media-sections.ts';

const NACK_INTERVAL_MS = 80;
const REPAIR_MS = 1_000;
/** Speech threshold in -dBov (RFC 6464). Quieter audio does not count as speech. */
const SPEECH_LEVEL = 60;

export class InboundStream {
  readonly feed: MediaFeed;
  readonly line: MediaLine;
  /** Receives the telephone-events that the line has negotiated. */
  dtmf: DtmfDetector | null = null;
  readonly #service: TargetService;
  readonly #nackTracker = new NackTracker();
  readonly #reception = createReception();
  readonly #rtcpSession = new RtcpSession();
  /** Learned from the first packets. */
  readonly #ssrcs: Record<'rid' | 'repairedRid', number | null> = { rid: null, repairedRid: null };
  #loudness = 0;
  /** Events are not forwarded, and their sequence numbers must not look like loss. */
  #eventPackets = 0;

  constructor(line: MediaLine, service: TargetService) {
    this.feed = new MediaFeed(line.kind, service.options);
    this.line = line;
    this.#service = service;
  }

  /** Handles any RTP packet of the connection. The packet starts at `start`, and its payload is bytes[from, to). */
  onPacket(bytes: Uint8Array, start: number, from: number, to: number, atMs: number): void {
    const { codecs, extensions, kind } = this.line;
    const markerAndType = bytes[start + 1] as number;
    const isRepair = (markerAndType & 0x7f) === codecs[0].repairType;
    const isEvent = (markerAndType & 0x7f) === this.line.dtmf?.[0]?.payloadType;
    if (!isRepair && !isEvent && (markerAndType & 0x7f) !== codecs[0].payloadType) return;
    const payloadAt = isRepair ? from + 2 : from;
    if (
      !this.#isSelectedLayer(bytes, start, from, isRepair ? 'repairedRid' : 'rid') ||
      payloadAt > to ||
      to - payloadAt > FEED_PAYLOAD_BYTES_MAX
    )
      return;
    const sequence = this.#nackTracker.receive(read16(bytes, isRepair ? from : start + 2), isRepair, atMs);
    if (sequence === NOT_NEW) return;
    const timestamp = read32(bytes, start + 4);
    if (isEvent) {
      this.#eventPackets += 1;
      return void this.dtmf?.packet(bytes.subarray(from, to), timestamp);
    }
    if (!isRepair) recordPacket(this.#reception, read32(bytes, start + 8), sequence, timestamp, atMs * TICKS_PER_MS[kind]);
    const levelAt = extensionAt(bytes, start, from, extensions.level, 1);
    if (levelAt >= 0) this.#loudness += Math.max(0, SPEECH_LEVEL - ((bytes[levelAt] as number) & 0x7f));
    const packet = this.feed.claim(sequence - this.#eventPackets, timestamp, markerAndType >= 0x80);
    this.feed.publish(packet, Buffer.prototype.copy.call(bytes, packet.bytes, 0, payloadAt, to), atMs);
  }

  #isSelectedLayer(bytes: Uint8Array, start: number, payloadAt: number, name: 'rid' | 'repairedRid'): boolean {
    const ssrc = read32(bytes, start + 8);
    if (this.#ssrcs[name] === null) {
      const { extensions, simulcast } = this.line;
      const rid = extensionText(bytes, start, payloadAt, extensions[name]);
      if (rid === null || simulcast === null || rid === simulcast.rids[0]) this.#ssrcs[name] = ssrc;
    }
    return ssrc === this.#ssrcs[name];
  }

  /** Returns the loudness accumulated since the last call. */
  takeLoudness(): number {
    const loudness = this.#loudness;
    this.#loudness = 0;
    return loudness;
  }

  sendFeedback(rtcp: RtcpSender, nowMs: number): void {
    if (this.#ssrcs.rid === null) return;
    const { nacks, keyRequests } = this.#service.counters.webrtc;
    const feedbackSsrcs = { from: rtcp.ssrc, about: this.#ssrcs.rid };
    this.#nackTracker.giveUp(nowMs - REPAIR_MS);
    const missing = this.line.codecs[0].feedback.includes('nack') ? this.#nackTracker.dueNacks(nowMs, NACK_INTERVAL_MS) : [];
    nacks.out += missing.length;
    if (missing.length > 0) rtcp.send(writeNacks(rtcp.out, rtcp.begin(), feedbackSsrcs, missing));
    if (!this.feed.takeKeyFrameRequest(nowMs)) return;
    keyRequests.out += 1;
    rtcp.send(writePli(rtcp.out, rtcp.begin(), feedbackSsrcs));
  }

  onSenderReport(report: SenderReport, atMs: number): void {
    if ((report.ssrc | 0) === this.#ssrcs.rid) this.#rtcpSession.onSenderReport(report, atMs);
  }

  report(nowMs: number): ReportBlock | null {
    const { expected, received, highest: highestSequence } = this.#nackTracker;
    const { ssrc, jitter: jitterTicks } = this.#reception;
    return received === 0 ? null : this.#rtcpSession.block({ ssrc, expected, received, highestSequence, jitterTicks }, nowMs);
  }
}
