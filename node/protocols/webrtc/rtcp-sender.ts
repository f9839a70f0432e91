// Sends a peer connection's RTCP. Feedback is sent alone if reduced-size RTCP was negotiated (RFC 5506), and after a
// report otherwise. As in browsers, each packet concerns one stream, because Janus attributes a whole packet to the
// stream in its first report.

import { write32 } from '../../base/binary/big-endian.ts';
import { type ReportBlock, type RtcpPacket, SDES_CNAME, type SenderReport, writeRtcp } from '../media/codec/rtcp.ts';
import type { WebrtcLink } from './link/types.ts';
import type { LocalParty } from './negotiation.ts';

const EMPTY_REPORT = 0x80c9_0001;

export class RtcpSender {
  readonly out: Uint8Array;
  readonly ssrc: number;
  isReduced = false;
  readonly #link: WebrtcLink;
  readonly #cname: string;

  constructor(link: WebrtcLink, out: Uint8Array, { ssrc, name }: LocalParty) {
    this.#link = link;
    this.out = out;
    this.ssrc = ssrc;
    this.#cname = name;
  }

  /**
   * Starts a packet and returns the offset in `out` for one feedback message. `blockOf` supplies the report block of
   * the stream concerned, if any.
   */
  begin(blockOf?: () => ReportBlock | null): number {
    if (this.isReduced) return 0;
    const block = blockOf?.() ?? null;
    if (block === null) return write32(this.out, write32(this.out, 0, EMPTY_REPORT), this.ssrc);
    return this.#compound({ type: 'rr', ssrc: this.ssrc, reports: [block] }, []);
  }

  send(end: number): void {
    this.#link.sendRtcp(end);
  }

  report(senders: readonly SenderReport[], blocks: readonly ReportBlock[], isLast: boolean): void {
    for (const sender of senders) this.send(this.#compound(sender, isLast ? [{ type: 'bye', ssrcs: [sender.ssrc], reason: null }] : []));
    for (const block of blocks) this.send(this.#compound({ type: 'rr', ssrc: this.ssrc, reports: [block] }, []));
  }

  #compound(report: Extract<RtcpPacket, { type: 'sr' | 'rr' }>, rest: readonly RtcpPacket[]): number {
    const bytes = writeRtcp([
      report,
      { type: 'sdes', chunks: [{ ssrc: report.ssrc, items: [{ type: SDES_CNAME, text: this.#cname }] }] },
      ...rest,
    ]);
    this.out.set(bytes);
    return bytes.length;
  }
}
