// The server side of one peer connection: its link, its session descriptions, and the RTCP of its streams. It ignores
// the client's candidates and learns the address from connectivity checks, so no description can make the target send
// to a third party or resolve a name. Media routing is in whip-sessions.ts and room.ts.

import { CongestionFeedback } from '../../../node/webrtc/congestion-feedback.ts';
import type { Link, LinkFailure, LinkListener, LinkParameters, Links } from '../../../node/webrtc/link/types.ts';
import { PROFILES } from '../../../node/webrtc/profiles.ts';
import { RtcpOut } from '../../../node/webrtc/rtcp-out.ts';
import { parseRtcp } from '../../../node/wire/rtcp.ts';
import { type FeedbackListener, readFeedback } from '../../../node/wire/rtcp-feedback.ts';
import { rtpPayloadEnd, rtpPayloadStart } from '../../../node/wire/rtp.ts';
import { type RtcDescription, type RtcSection, writeRtcDescription } from '../../../node/wire/sdp-webrtc.ts';
import { drawAt, STREAMS } from '../chance.ts';
import { begin, end, tick, type WebrtcStats } from '../counters.ts';
import type { Service } from '../service.ts';
import type { Feeds } from './feed.ts';
import { Inbound } from './inbound.ts';
import type { Line } from './lines.ts';
import { Outbound, type WayOut } from './outbound.ts';

/** Timeout for an SDP answer, for ICE and for DTLS. */
export const TIMEOUT_MS = 15_000;
const CHORE_MS = 50;
const REPORT_CHORES = 20;
const FIRST_SSRC = 1_000;

export interface ConnectionOwner {
  secured(): void;
  /** Called once, whichever side closed the connection. */
  closed(why: string): void;
}

export class Connection implements LinkListener, WayOut {
  readonly out: Uint8Array;
  readonly inbound: Inbound[] = [];
  /** Keyed by SSRC. */
  readonly outbound = new Map<number, Outbound>();
  readonly feeds: Feeds = {};
  readonly candidates = new Set<string>();
  isSecured = false;
  readonly #service: Service;
  readonly #stats: WebrtcStats;
  readonly #links: Links;
  readonly #owner: ConnectionOwner;
  readonly #gathered = Promise.withResolvers<void>();
  #link: Link | null = null;
  #congestion: CongestionFeedback | null = null;
  #hasReducedRtcp = true;
  #lastSsrc = FIRST_SSRC;
  #version = 0;
  #stopChores = (): void => {};
  #isClosed = false;

  constructor(service: Service, links: Links, owner: ConnectionOwner) {
    this.out = links.out;
    this.#service = service;
    this.#stats = service.counters.webrtc;
    this.#links = links;
    this.#owner = owner;
    begin(this.#stats.connections);
  }

  /** `client` is the client's signaling address. Resolves to null if the connection was closed. */
  async open(client: string, offered: LinkParameters | null): Promise<Link | null> {
    try {
      this.#link = await this.#links.open({
        offered,
        toward: client.replace(/^::ffff:/, ''),
        iceServers: [],
        isRelayOnly: false,
        ports: 'own',
        channels: null,
        timeoutMs: TIMEOUT_MS,
        admitTarget() {},
        listener: this,
      });
    } catch {
      this.close('no-socket');
    }
    await this.#gathered.promise;
    if (!this.#isClosed) return this.#link;
    this.#link?.close();
    return null;
  }

  setRemote({ transport, hasReducedRtcp }: RtcDescription): void {
    this.#hasReducedRtcp = hasReducedRtcp;
    this.#link?.setRemote(transport);
  }

  describe(transport: LinkParameters, sections: readonly RtcSection[]): string {
    const description = {
      transport,
      sections,
      candidates: [...this.candidates],
      hasAllCandidates: true,
      hasReducedRtcp: this.#hasReducedRtcp,
    };
    return writeRtcDescription(description, FIRST_SSRC, ++this.#version);
  }

  /** Adds an incoming stream. Call it at most once per media kind, before the connection is secured. */
  receive(line: Line): Inbound {
    const inbound = new Inbound(line, this.#service);
    this.inbound.push(inbound);
    this.feeds[line.kind] = inbound.feed;
    return inbound;
  }

  send(line: Line): Outbound {
    this.#lastSsrc += 2;
    const outbound = new Outbound(line, this.#lastSsrc, this);
    this.outbound.set(outbound.ssrc, outbound);
    return outbound;
  }

  stopSending(outbound: Outbound): void {
    outbound.follow(undefined);
    this.outbound.delete(outbound.ssrc);
  }

  sendRtp(length: number): void {
    const { rtp, injected } = this.#stats;
    const { options, settings } = this.#service;
    if (drawAt(options.seed, STREAMS.webrtcLoss, rtp.out + injected.rtpLoss) < settings.rtpLossRate) injected.rtpLoss += 1;
    else {
      rtp.out += 1;
      this.#link?.sendRtp(length);
    }
  }

  close(why: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopChores();
    for (const outbound of this.outbound.values()) this.stopSending(outbound);
    this.#link?.close();
    this.#gathered.resolve();
    end(this.#stats.connections);
    tick(this.#stats.connections.ended, why);
    this.#owner.closed(why);
  }

  candidate(line: string | null): void {
    if (line === null) this.#gathered.resolve();
    else this.candidates.add(line);
  }

  reached(): void {
    this.#stats.paths += 1;
  }

  secured(): void {
    const { clock } = this.#service;
    const rtcp = new RtcpOut(this.#link as Link, this.out, {
      ssrc: FIRST_SSRC,
      name: 'target',
      sends: PROFILES.viewer,
      hasChannels: false,
    });
    rtcp.isReduced = this.#hasReducedRtcp;
    this.#congestion = new CongestionFeedback(rtcp);
    this.#congestion.setLines(this.inbound.map(({ line }) => line));
    let chores = 0;
    this.#stopChores = clock.every(CHORE_MS, () => {
      const nowMs = clock.nowMs();
      this.#congestion?.tell(nowMs, () => []);
      for (const inbound of this.inbound) inbound.ask(rtcp, nowMs);
      if (++chores % REPORT_CHORES !== 0) return;
      const senders = [...this.outbound.values()].flatMap((each) => each.report(nowMs) ?? []);
      const blocks = this.inbound.flatMap((each) => each.report(nowMs) ?? []);
      rtcp.report(senders, blocks, false);
    });
    this.isSecured = true;
    this.#stats.connections.secured += 1;
    this.#owner.secured();
  }

  rtp(bytes: Uint8Array, start: number, stop: number, atMs: number): void {
    const from = rtpPayloadStart(bytes, start, stop);
    const to = from < 0 ? from : rtpPayloadEnd(bytes, start, from, stop);
    if (to < 0) return this.rejected('malformed');
    this.#stats.rtp.in += 1;
    this.#congestion?.take(bytes, start, from, stop, atMs);
    for (const inbound of this.inbound) inbound.take(bytes, start, from, to, atMs);
  }

  rtcp(bytes: Uint8Array, start: number, stop: number, atMs: number): void {
    const parsed = parseRtcp(bytes.subarray(start, stop), 'reduced');
    if (!parsed.ok) return this.rejected('rtcp');
    for (const part of parsed.packets) {
      if (part.type === 'sr') for (const inbound of this.inbound) inbound.takeSenderReport(part, atMs);
      else if (part.type === 'unknown') readFeedback(part, this.#feedback);
    }
  }

  readonly #feedback: FeedbackListener = {
    nack: (ssrc, sequence) => {
      this.#stats.nacks.in += 1;
      this.outbound.get(ssrc)?.resend(sequence);
    },
    keyRequest: (ssrc) => {
      this.#stats.keyRequests.in += 1;
      this.outbound.get(ssrc)?.wantKeyFrame();
    },
    // Bandwidth feedback is ignored, because there is only one layer.
    rateLimit() {},
    arrival() {},
  };

  rejected(kind: string): void {
    tick(this.#stats.rtp.rejected, kind);
  }

  /** The link has no data channels. */
  channel(): void {}

  failed({ cause }: LinkFailure): void {
    this.close(cause === 'dtls-closed' ? 'left' : cause);
  }
}

export const isFull = ({ counters, options }: Service): boolean => counters.webrtc.connections.active >= options.webrtcConnectionsMax;
