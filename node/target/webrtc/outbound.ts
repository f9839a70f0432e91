// One outgoing audio or video stream to a client, which forwards a feed's payloads under an SSRC of the server.
// Sequence numbers and timestamps stay continuous when it switches to another feed, which it does at a key frame. Gaps
// in the feed are preserved.

import { unwrap16, write16, write32 } from '../../base/binary/big-endian.ts';
import type { SenderReport } from '../../protocols/media/codec/rtcp.ts';
import { senderReport } from '../../protocols/media/rtcp-session.ts';
import { type FeedPacket, type FeedSubscriber, type MediaFeed, PACKET_HISTORY_SIZE, TICKS_PER_MS } from './feed.ts';
import type { MediaLine } from './media-sections.ts';

export interface RtpOutput {
  readonly out: Uint8Array;
  sendRtp(length: number): void;
}

export class OutboundStream implements FeedSubscriber {
  /** Retransmissions use the next SSRC. */
  readonly ssrc: number;
  readonly line: MediaLine;
  readonly #output: RtpOutput;
  #feed: MediaFeed | undefined;
  /** The feed's sequence number at which forwarding started, or null before that. */
  #entrySequence: number | null = null;
  #sequenceOffset = 0;
  #timestampOffset = 0;
  /** Sequence number of the newest packet, as sent. */
  #sequence = 0;
  #timestamp = 0;
  #sentMs = 0;
  #repairSequence = 0;
  /** Limits retransmissions to the number of packets sent, whatever the client requests. */
  #repairsLeft = 0;
  #packets = 0;
  #octets = 0;

  constructor(line: MediaLine, ssrc: number, output: RtpOutput) {
    this.ssrc = ssrc;
    this.line = { ...line, source: { ssrc, repairSsrc: line.codecs[0].repairType === null ? null : ssrc + 1 } };
    this.#output = output;
  }

  follow(feed: MediaFeed | undefined): void {
    if (feed === this.#feed) return;
    this.#feed?.subscribers.delete(this);
    this.#feed = feed;
    this.#entrySequence = null;
    feed?.subscribers.add(this);
    feed?.wantKeyFrame();
  }

  wantKeyFrame(): void {
    this.#feed?.wantKeyFrame();
  }

  pass(packet: FeedPacket, atMs: number): void {
    if (this.#entrySequence === null || packet.sequence + this.#sequenceOffset > this.#sequence + PACKET_HISTORY_SIZE) {
      if (!packet.isEntry) return this.wantKeyFrame();
      this.#entrySequence = packet.sequence;
      this.#sequenceOffset = this.#sequence + 1 - packet.sequence;
      this.#timestampOffset = this.#timestampAt(Math.max(atMs, this.#sentMs + 1)) - packet.timestamp;
    }
    if (packet.sequence < this.#entrySequence) return;
    if (packet.sequence + this.#sequenceOffset > this.#sequence) {
      this.#sequence = packet.sequence + this.#sequenceOffset;
      this.#timestamp = packet.timestamp + this.#timestampOffset;
      this.#sentMs = atMs;
    }
    this.#packets += 1;
    this.#octets += packet.end - packet.start;
    this.#repairsLeft = Math.min(PACKET_HISTORY_SIZE, this.#repairsLeft + 1);
    this.#send(packet, null);
  }

  resend(low16: number): void {
    const packet = this.#feed?.find(unwrap16(low16, this.#sequence) - this.#sequenceOffset);
    if (packet === undefined || this.#entrySequence === null || packet.sequence < this.#entrySequence || this.#repairsLeft === 0) return;
    this.#repairsLeft -= 1;
    this.#send(packet, this.line.codecs[0].repairType);
  }

  report(nowMs: number): SenderReport | null {
    const reportInputs = {
      ssrc: this.ssrc,
      nowMs,
      rtpTimestamp: this.#timestampAt(nowMs),
      packetsSent: this.#packets,
      octetsSent: this.#octets,
    };
    return this.#packets === 0 ? null : senderReport(reportInputs, []);
  }

  #timestampAt(ms: number): number {
    return (this.#timestamp + (ms - this.#sentMs) * TICKS_PER_MS[this.line.kind]) | 0;
  }

  /** With a `repairType`, sends the packet as an RTX retransmission (RFC 4588). */
  #send(packet: FeedPacket, repairType: number | null): void {
    const { out } = this.#output;
    const isRepair = repairType !== null;
    const sequence = packet.sequence + this.#sequenceOffset;
    out[0] = 0x80;
    out[1] = (packet.hasMarker ? 0x80 : 0) | (repairType ?? this.line.codecs[0].payloadType);
    let at = write16(out, 2, isRepair ? ++this.#repairSequence : sequence);
    at = write32(out, at, packet.timestamp + this.#timestampOffset);
    at = write32(out, at, isRepair ? this.ssrc + 1 : this.ssrc);
    if (isRepair) at = write16(out, at, sequence);
    this.#output.sendRtp(at + packet.bytes.copy(out, at, packet.start, packet.end));
  }
}
