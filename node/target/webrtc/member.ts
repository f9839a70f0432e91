// One participant of an SFU room: a WebSocket and a peer connection that end together. Only the server makes offers,
// one at a time, with two m-lines for what the member publishes and two for each slot on which it receives another
// member. A vacated slot is reused with new SSRCs, and media flows on it once the offer that announces them has been
// answered. In a mixed meeting, the slots have only video, and one further m-line carries the mix.

import type { WebSocket } from 'ws';
import { parseJson } from '../../base/json-path.ts';
import type { RtcDescription } from '../../protocols/media/sdp/sdp-webrtc.ts';
import type { WebrtcLink, WebrtcLinks } from '../../protocols/webrtc/link/types.ts';
import { RTC_MEDIA_KINDS } from '../../protocols/webrtc/negotiation.ts';
import type { RtcMediaKind } from '../../protocols/webrtc/types.ts';
import { sendOrDrop } from '../rooms.ts';
import type { TargetService } from '../service.ts';
import { NEGOTIATION_TIMEOUT_MS, type PeerConnectionOwner, readBundledDescription, ServerPeerConnection } from './connection.ts';
import { type MediaLine, negotiateLine, offerSection } from './media-sections.ts';
import { connectToMixer } from './mixed-audio.ts';
import type { OutboundStream } from './outbound.ts';
import type { SfuRoom } from './room.ts';

export interface SfuClient {
  readonly socket: WebSocket;
  readonly address: string;
  readonly name: string;
  /** Maximum number of other members that it receives. */
  readonly others: number;
  /** The meeting whose mix it joins, or null if audio is forwarded. */
  readonly mixedMeetingId: string | null;
  /** It receives itself while there is no other publisher. */
  readonly hasSelfView: boolean;
}

interface SubscriptionSlot {
  readonly publisher: SfuMember;
  readonly streams: readonly OutboundStream[];
}

const CLOSE_CODES: Readonly<Record<string, number>> = { left: 1000, stopped: 1001 };

export function rejectSocket(socket: WebSocket, reason: string): void {
  socket.send(JSON.stringify({ type: 'error', reason }));
  socket.close(1008);
}

export class SfuMember implements PeerConnectionOwner {
  readonly name: string;
  readonly connection: ServerPeerConnection;
  readonly #service: TargetService;
  readonly #client: SfuClient;
  readonly #room: SfuRoom;
  readonly #slots: (SubscriptionSlot | null)[] = [];
  readonly #forwardedKinds: readonly RtcMediaKind[];
  readonly #mix: OutboundStream | null;
  #leaveMixer: (() => void) | null = null;
  #link: WebrtcLink | null = null;
  #answer: RtcDescription | null = null;
  /** Set while an offer is awaiting its answer. */
  #cancelAnswerTimeout: (() => void) | null = null;

  constructor(service: TargetService, links: WebrtcLinks, room: SfuRoom, client: SfuClient) {
    this.name = client.name;
    this.connection = new ServerPeerConnection(service, links, this);
    this.#service = service;
    this.#client = client;
    this.#room = room;
    const isMixed = client.mixedMeetingId !== null;
    this.#forwardedKinds = isMixed ? ['video'] : RTC_MEDIA_KINDS;
    this.#mix = isMixed && client.others > 0 ? this.connection.send(this.#slotLine(0, 'audio', 'mix')) : null;
  }

  async open(): Promise<void> {
    const { socket, address } = this.#client;
    socket.on('close', () => this.connection.close('left'));
    socket.on('message', (data) => {
      const error = this.#applyAnswer(String(data));
      if (error === null) return;
      rejectSocket(socket, error);
      this.connection.close('refused');
    });
    this.#link = await this.connection.open(address, null);
    this.update();
  }

  notify(message: object): void {
    sendOrDrop(this.#service, this.#client.socket, JSON.stringify(message));
  }

  /** Forwards the negotiated streams, and sends a new offer if the slots have changed. */
  update(): void {
    if (this.#link === null || this.#cancelAnswerTimeout !== null) return;
    if (this.connection.isSecured) this.#forwardStreams();
    if (!this.#reassignSlots() && this.#answer !== null) return;
    const { options, clock } = this.#service;
    const publishLines = RTC_MEDIA_KINDS.map((kind) => offerSection(kind, kind, 'in', options.webrtcCodec));
    const slots = this.#slots.flatMap((slot, index) =>
      this.#forwardedKinds.map((kind) => slot?.streams.find(({ line }) => line.kind === kind)?.line ?? this.#slotLine(index, kind, null)),
    );
    const lines = [...publishLines, ...(this.#mix === null ? [] : [this.#mix.line]), ...slots];
    this.#cancelAnswerTimeout = clock.after(NEGOTIATION_TIMEOUT_MS, () => this.connection.close('no-answer'));
    this.notify({ type: 'offer', sdp: this.connection.describe({ ...this.#link.local, setup: 'actpass' }, lines) });
  }

  secured(): void {
    this.#room.entered(this);
  }

  closed(reason: string): void {
    this.#cancelAnswerTimeout?.();
    this.#cancelAnswerTimeout = null;
    this.#link = null;
    this.#leaveMixer?.();
    this.#client.socket.close(CLOSE_CODES[reason] ?? 1008, reason);
    this.#room.left(this);
  }

  #slotLine(index: number, kind: RtcMediaKind, stream: string | null): MediaLine {
    return { ...offerSection(kind, `${kind}${index}`, 'out', this.#service.options.webrtcCodec), sends: stream !== null, stream };
  }

  #reassignSlots(): boolean {
    const { publishers } = this.#room;
    const isShown = (each: SfuMember): boolean =>
      publishers.has(each) && (each !== this || (this.#client.hasSelfView && publishers.size === 1));
    const unassigned = [...publishers].filter((each) => isShown(each) && !this.#slots.some((slot) => slot?.publisher === each));
    let hasChanged = false;
    for (let index = 0; index < this.#client.others; index++) {
      const slot = this.#slots[index];
      if (slot ? isShown(slot.publisher) : unassigned.length === 0) continue;
      for (const stream of slot?.streams ?? []) this.connection.stopSending(stream);
      const publisher = unassigned.shift();
      this.#slots[index] = publisher === undefined ? null : this.#fillSlot(index, publisher);
      hasChanged = true;
    }
    return hasChanged;
  }

  #fillSlot(index: number, publisher: SfuMember): SubscriptionSlot {
    const token = publisher.name.replace(/[^\w-]/g, '-').slice(-58);
    return {
      publisher,
      streams: publisher.connection.inbound
        .filter(({ line }) => this.#forwardedKinds.includes(line.kind))
        .map(({ line }) => this.connection.send(this.#slotLine(index, line.kind, token))),
    };
  }

  #forwardStreams(): void {
    const acceptedMids = new Set(this.#answer?.sections.filter(({ receives }) => receives).map(({ mid }) => mid));
    for (const { publisher, streams } of this.#slots.filter((slot) => slot !== null))
      for (const stream of streams)
        stream.follow(acceptedMids.has(stream.line.mid) ? publisher.connection.feeds[stream.line.kind] : undefined);
    const { mixedMeetingId } = this.#client;
    if (mixedMeetingId === null) return;
    const playback = this.#mix !== null && acceptedMids.has(this.#mix.line.mid) ? this.#mix : null;
    this.#leaveMixer ??= connectToMixer(this.#service, mixedMeetingId, this.connection.feeds.audio, playback);
  }

  /** Returns an error message, or null. The first answer determines what the member publishes. */
  #applyAnswer(text: string): string | null {
    const { type, sdp } = Object(parseJson(text)) as Record<string, unknown>;
    if (type !== 'answer' || typeof sdp !== 'string') return 'expected {"type":"answer","sdp":"..."}';
    if (this.#cancelAnswerTimeout === null) return 'received an answer without a pending offer';
    const answer = readBundledDescription(sdp);
    if ('cause' in answer) return `invalid answer: ${answer.detail}`;
    if (this.#answer === null) {
      for (const section of answer.sections) {
        const line = negotiateLine(section, 'in', this.#service.options.webrtcCodec);
        if (line !== null && !(line.kind in this.connection.feeds)) this.connection.receive(line);
      }
      this.connection.setRemote(answer);
    }
    this.#answer = answer;
    this.#cancelAnswerTimeout();
    this.#cancelAnswerTimeout = null;
    this.update();
    return null;
  }
}
