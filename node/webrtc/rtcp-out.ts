// How a peer connection's RTCP leaves: feedback by itself where the peer has agreed to that (RFC 5506), else behind an empty
// report; and reports in as many packets as they need.

import { write32 } from '../wire/big-endian.ts';
import { type ReportBlock, type RtcpPacket, SDES_CNAME, type SenderReport, writeRtcp } from '../wire/rtcp.ts';
import type { Link } from './link/types.ts';
import type { Party } from './negotiation.ts';

const BLOCKS_MAX = 31;
const EMPTY_REPORT = 0x80c9_0001;

export class RtcpOut {
  readonly out: Uint8Array;
  readonly ssrc: number;
  isReduced = false;
  readonly #link: Link;
  readonly #cname: string;

  constructor(link: Link, out: Uint8Array, { ssrc, name }: Party) {
    this.#link = link;
    this.out = out;
    this.ssrc = ssrc;
    this.#cname = name;
  }

  /** Where in `out` one part of feedback is written. */
  begin(): number {
    return this.isReduced ? 0 : write32(this.out, write32(this.out, 0, EMPTY_REPORT), this.ssrc);
  }

  send(end: number): void {
    this.#link.sendRtcp(end);
  }

  /** A packet for each sender, as browsers do: servers take a whole packet for the stream that its first part names. */
  report(senders: readonly SenderReport[], blocks: readonly ReportBlock[], isLast: boolean): void {
    for (const sender of senders) this.#compound(sender, isLast ? [{ type: 'bye', ssrcs: [sender.ssrc], reason: null }] : []);
    for (let at = 0; at < blocks.length; at += BLOCKS_MAX)
      this.#compound({ type: 'rr', ssrc: this.ssrc, reports: blocks.slice(at, at + BLOCKS_MAX) }, []);
  }

  #compound(report: Extract<RtcpPacket, { type: 'sr' | 'rr' }>, rest: readonly RtcpPacket[]): void {
    const bytes = writeRtcp([
      report,
      { type: 'sdes', chunks: [{ ssrc: report.ssrc, items: [{ type: SDES_CNAME, text: this.#cname }] }] },
      ...rest,
    ]);
    this.out.set(bytes);
    this.send(bytes.length);
  }
}
