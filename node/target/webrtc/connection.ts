// The server side of one peer connection: its link, its session descriptions, and the RTCP of its streams. It ignores
// the client's candidates and learns the address from connectivity checks, so no description can make the target send
// to a third party or resolve a name. Media routing is in whip-sessions.ts and room.ts.

import { parseRtcp } from '../../protocols/media/codec/rtcp.ts';
import { type FeedbackListener, readFeedback } from '../../protocols/media/codec/rtcp-feedback.ts';
import { rtpPayloadEnd, rtpPayloadStart } from '../../protocols/media/codec/rtp.ts';
import {
  type RtcDescription,
  type RtcSdpRejection,
  type RtcSection,
  readRtcDescription,
  writeRtcDescription,
} from '../../protocols/media/sdp/sdp-webrtc.ts';
import { CongestionFeedback } from '../../protocols/webrtc/congestion-feedback.ts';
import { checkLinkParameters } from '../../protocols/webrtc/link/parameters.ts';
import type { LinkFailure, LinkListener, LinkParameters, WebrtcLink, WebrtcLinks } from '../../protocols/webrtc/link/types.ts';
import { PUBLISH_PROFILES } from '../../protocols/webrtc/profiles.ts';
import { RtcpSender } from '../../protocols/webrtc/rtcp-sender.ts';
import { unmapIpv4 } from '../calls/local-host.ts';
import { countEnd, countStart, incrementCount, type WebrtcStats } from '../counters.ts';
import { drawAt, RANDOM_STREAMS } from '../random.ts';
import type { TargetService } from '../service.ts';
import type { MediaFeeds } from './feed.ts';
import { InboundStream } from './inbound.ts';
import type { MediaLine } from './media-sections.ts';
import { OutboundStream, type RtpOutput } from './outbound.ts';

/** The target has one transport for each connection. */
export function readBundledDescription(text: string): RtcDescription | RtcSdpRejection {
  const description = readRtcDescription(text);
  if ('cause' in description || description.bundles === undefined) return description;
  return { cause: 'sdp-refused', detail: 'an m-line is outside a=group:BUNDLE: all media must share one transport' };
}

/** Returns a client's offer, or why it is not acceptable. */
export function readOffer(text: string): RtcDescription | string {
  const offer = readBundledDescription(text);
  return 'cause' in offer ? offer.detail : (checkLinkParameters(offer.transport)?.detail ?? offer);
}

/** Timeout for an SDP answer, for ICE and for DTLS. */
export const NEGOTIATION_TIMEOUT_MS = 15_000;
const TICK_MS = 50;
const TICKS_PER_REPORT = 20;
const FIRST_SSRC = 1_000;

export interface PeerConnectionOwner {
  secured(): void;
  /** Called once, whichever side closed the connection. */
  closed(reason: string): void;
}

export class ServerPeerConnection implements LinkListener, RtpOutput {
  readonly out: Uint8Array;
  readonly inbound: InboundStream[] = [];
  /** Keyed by SSRC. */
  readonly outbound = new Map<number, OutboundStream>();
  readonly feeds: MediaFeeds = {};
  readonly candidates = new Set<string>();
  isSecured = false;
  readonly #service: TargetService;
  readonly #stats: WebrtcStats;
  readonly #links: WebrtcLinks;
  readonly #owner: PeerConnectionOwner;
  readonly #gathered = Promise.withResolvers<void>();
  #link: WebrtcLink | null = null;
  #congestion: CongestionFeedback | null = null;
  #hasReducedRtcp = true;
  #lastSsrc = FIRST_SSRC;
  #version = 0;
  #stopTicks = (): void => {};
  #isClosed = false;

  constructor(service: TargetService, links: WebrtcLinks, owner: PeerConnectionOwner) {
    this.out = links.out;
    this.#service = service;
    this.#stats = service.counters.webrtc;
    this.#links = links;
    this.#owner = owner;
    countStart(this.#stats.connections);
  }

  /** `client` is the client's signaling address. Resolves to null if the connection was closed. */
  async open(client: string, offered: LinkParameters | null): Promise<WebrtcLink | null> {
    try {
      this.#link = await this.#links.open({
        offered,
        toward: unmapIpv4(client),
        iceServers: [],
        isRelayOnly: false,
        ports: 'own',
        channels: null,
        timeoutMs: NEGOTIATION_TIMEOUT_MS,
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
  receive(line: MediaLine): InboundStream {
    const inbound = new InboundStream(line, this.#service);
    this.inbound.push(inbound);
    this.feeds[line.kind] = inbound.feed;
    return inbound;
  }

  send(line: MediaLine): OutboundStream {
    this.#lastSsrc += 2;
    const outbound = new OutboundStream(line, this.#lastSsrc, this);
    this.outbound.set(outbound.ssrc, outbound);
    return outbound;
  }

  stopSending(outbound: OutboundStream): void {
    outbound.follow(undefined);
    this.outbound.delete(outbound.ssrc);
  }

  sendRtp(length: number): void {
    const { rtp, injected } = this.#stats;
    const { options, settings } = this.#service;
    if (drawAt(options.seed, RANDOM_STREAMS.webrtcLoss, rtp.out + injected.rtpLoss) < settings.rtpLossRate) injected.rtpLoss += 1;
    else {
      rtp.out += 1;
      this.#link?.sendRtp(length);
    }
  }

  close(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopTicks();
    for (const outbound of this.outbound.values()) this.stopSending(outbound);
    this.#link?.close();
    this.#gathered.resolve();
    countEnd(this.#stats.connections);
    incrementCount(this.#stats.connections.ended, reason);
    this.#owner.closed(reason);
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
    const rtcp = new RtcpSender(this.#link as WebrtcLink, this.out, {
      ssrc: FIRST_SSRC,
      name: 'target',
      sends: PUBLISH_PROFILES.viewer,
      hasChannels: false,
    });
    rtcp.isReduced = this.#hasReducedRtcp;
    this.#congestion = new CongestionFeedback(rtcp);
    this.#congestion.setLines(this.inbound.map(({ line }) => line));
    let ticks = 0;
    this.#stopTicks = clock.every(TICK_MS, () => {
      const nowMs = clock.nowMs();
      this.#congestion?.sendFeedback(nowMs, () => []);
      for (const inbound of this.inbound) inbound.sendFeedback(rtcp, nowMs);
      if (++ticks % TICKS_PER_REPORT !== 0) return;
      const senders = [...this.outbound.values()].flatMap((each) => each.report(nowMs) ?? []);
      const blocks = this.inbound.flatMap((each) => each.report(nowMs) ?? []);
      rtcp.report(senders, blocks, false);
    });
    this.isSecured = true;
    this.#stats.connections.secured += 1;
    this.#owner.secured();
  }

  rtp(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    const from = rtpPayloadStart(bytes, start, end);
    const to = from < 0 ? from : rtpPayloadEnd(bytes, start, from, end);
    if (to < 0) return this.rejected('malformed');
    this.#stats.rtp.in += 1;
    this.#congestion?.onPacket(bytes, start, from, end, atMs);
    for (const inbound of this.inbound) inbound.onPacket(bytes, start, from, to, atMs);
  }

  rtcp(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    const parsed = parseRtcp(bytes.subarray(start, end), 'reduced');
    if (!parsed.ok) return this.rejected('rtcp');
    for (const part of parsed.packets) {
      if (part.type === 'sr') for (const inbound of this.inbound) inbound.onSenderReport(part, atMs);
      else if (part.type === 'unknown') readFeedback(part, this.#feedback);
    }
  }

  readonly #feedback: FeedbackListener = {
    nack: (ssrc, sequence) => {
      this.#stats.nacks.in += 1;
      this.outbound.get(ssrc)?.resend(sequence);
    },
    keyframeRequest: (ssrc) => {
      this.#stats.keyRequests.in += 1;
      this.outbound.get(ssrc)?.wantKeyFrame();
    },
    // Bandwidth feedback is ignored, because there is only one layer.
    rateLimit() {},
    arrival() {},
  };

  rejected(kind: string): void {
    incrementCount(this.#stats.rtp.rejected, kind);
  }

  /** The link has no data channels. */
  channel(): void {}

  failed({ cause }: LinkFailure): void {
    this.close(cause === 'dtls-closed' ? 'left' : cause);
  }
}

export const isFull = ({ counters, options }: TargetService): boolean => counters.webrtc.connections.active >= options.webrtcConnectionsMax;
