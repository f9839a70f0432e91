// The media of a SIP call over WebSocket: one peer connection with an audio and a video line. The caller hears the mix of a
// mixed meeting, and otherwise its own echo. A later offer can hold and resume these lines, and restart ICE.

import { createDtmfDetector } from '../../protocols/media/codec/dtmf.ts';
import type { RtcSection } from '../../protocols/media/sdp/sdp-webrtc.ts';
import type { WebrtcLink, WebrtcLinks } from '../../protocols/webrtc/link/types.ts';
import { receiveEventDigit, type StreamOwner } from '../calls/media-stream.ts';
import { isMixed, type TargetService } from '../service.ts';
import { readOffer, ServerPeerConnection } from './connection.ts';
import type { InboundStream } from './inbound.ts';
import { negotiateLine } from './media-sections.ts';
import { connectToMixer } from './mixed-audio.ts';
import type { OutboundStream } from './outbound.ts';

interface CallStreams {
  readonly inbound: InboundStream;
  readonly outbound: OutboundStream;
}

export class WebrtcCall {
  readonly #service: TargetService;
  readonly #owner: StreamOwner;
  readonly #connection: ServerPeerConnection;
  /** By MID. */
  readonly #streams = new Map<string, CallStreams>();
  #link: WebrtcLink | null = null;
  #offered: readonly RtcSection[] = [];
  #isAdmitted = false;
  #leaveMixer: (() => void) | null = null;

  constructor(service: TargetService, links: WebrtcLinks, owner: StreamOwner, onClosed: () => void) {
    this.#service = service;
    this.#owner = owner;
    this.#connection = new ServerPeerConnection(service, links, {
      secured: () => this.#route(),
      closed: () => {
        this.#isAdmitted = false;
        this.#route();
        onClosed();
      },
    });
  }

  /** Takes the first offer from the address `client`. Returns why it is not acceptable, or null. */
  async open(sdp: string, client: string): Promise<string | null> {
    const offer = readOffer(sdp);
    if (typeof offer === 'string') return offer;
    for (const section of offer.sections) this.#addStreams(section);
    if (this.#streams.size === 0) return `the offer has neither Opus nor ${this.#service.options.webrtcCodec}`;
    this.#offered = offer.sections;
    this.#link = await this.#connection.open(client, offer.transport);
    if (this.#link === null) return 'no UDP socket could be opened';
    this.#connection.setRemote(offer);
    return null;
  }

  /** Returns false if the offer is not acceptable. */
  applyLaterOffer(sdp: string): boolean {
    const offer = readOffer(sdp);
    if (typeof offer === 'string') return false;
    this.#offered = offer.sections;
    this.#connection.setRemote(offer);
    this.#route();
    return true;
  }

  /** Returns the answer to the last offer. */
  describe(): string {
    const sections = this.#offered.map((theirs): RtcSection => {
      const streams = this.#streams.get(theirs.mid);
      if (streams === undefined || theirs.isRejected) return { ...theirs, isRejected: true };
      return { ...streams.outbound.line, sends: theirs.receives, receives: theirs.sends };
    });
    return this.#connection.describe((this.#link as WebrtcLink).local, sections);
  }

  join(): void {
    this.#isAdmitted = true;
    this.#route();
  }

  close(): void {
    this.#connection.close('left');
  }

  #addStreams(section: RtcSection): void {
    const connection = this.#connection;
    // Both directions are prepared, because a later offer can enable either.
    const negotiated = negotiateLine({ ...section, sends: !section.isRejected }, 'in', this.#service.options.webrtcCodec);
    if (negotiated === null || negotiated.kind in connection.feeds) return;
    const events = section.dtmf?.[0];
    const line = { ...negotiated, stream: 'target', dtmf: events && [events] };
    const inbound = connection.receive(line);
    if (events !== undefined) inbound.dtmf = createDtmfDetector(events.clockRateHz, (digit) => receiveEventDigit(this.#owner, digit));
    this.#streams.set(line.mid, { inbound, outbound: connection.send(line) });
  }

  #route(): void {
    const service = this.#service;
    const { meetingId } = this.#owner;
    const isPlaying = this.#isAdmitted && this.#connection.isSecured && service.settings.sipMedia !== 'none';
    for (const [mid, { inbound, outbound }] of this.#streams) {
      const isWanted = isPlaying && this.#offered.some((section) => section.mid === mid && section.receives);
      const isAudio = inbound.line.kind === 'audio';
      if (isAudio && isWanted && isMixed(service, meetingId)) {
        this.#leaveMixer ??= connectToMixer(service, meetingId, inbound.feed, outbound);
        continue;
      }
      outbound.follow(isWanted ? inbound.feed : undefined);
      if (!isAudio) continue;
      this.#leaveMixer?.();
      this.#leaveMixer = null;
    }
  }
}
