// One participant of an SFU room: a WebSocket and a peer connection that end together. Only the server makes offers,
// one at a time, with two m-lines for what the member publishes and two for each slot on which it receives another
// member. A vacated slot is reused with new SSRCs, and media flows on it once the offer that announces them has been
// answered.

import type { WebSocket } from 'ws';
import { parseJson } from '../../../node/base/json-path.ts';
import type { Link, Links } from '../../../node/webrtc/link/types.ts';
import { MEDIA_KINDS } from '../../../node/webrtc/negotiation.ts';
import type { MediaKind } from '../../../node/webrtc/types.ts';
import { type RtcDescription, readRtcDescription } from '../../../node/wire/sdp-webrtc.ts';
import type { Service } from '../service.ts';
import { Connection, type ConnectionOwner, TIMEOUT_MS } from './connection.ts';
import { agreedLine, type Line, offerLine } from './lines.ts';
import type { Outbound } from './outbound.ts';

export interface Visitor {
  readonly socket: WebSocket;
  readonly address: string;
  readonly name: string;
  /** Maximum number of other members that it receives. */
  readonly others: number;
}

export interface MemberRoom {
  /** Members whose media is available, in order of arrival. */
  readonly publishers: ReadonlySet<Member>;
  entered(member: Member): void;
  left(member: Member): void;
}

interface Seat {
  readonly publisher: Member;
  readonly streams: readonly Outbound[];
}

const CLOSE_CODES: Readonly<Record<string, number>> = { left: 1000, stopped: 1001 };

export function refuse(socket: WebSocket, reason: string): void {
  socket.send(JSON.stringify({ type: 'error', reason }));
  socket.close(1008);
}

export class Member implements ConnectionOwner {
  readonly name: string;
  readonly connection: Connection;
  readonly #service: Service;
  readonly #visitor: Visitor;
  readonly #room: MemberRoom;
  readonly #seats: (Seat | null)[] = [];
  #link: Link | null = null;
  #answer: RtcDescription | null = null;
  /** Set while an offer is awaiting its answer. */
  #stopWaiting: (() => void) | null = null;

  constructor(service: Service, links: Links, room: MemberRoom, visitor: Visitor) {
    this.name = visitor.name;
    this.connection = new Connection(service, links, this);
    this.#service = service;
    this.#visitor = visitor;
    this.#room = room;
  }

  async open(): Promise<void> {
    const { socket, address } = this.#visitor;
    socket.on('close', () => this.connection.close('left'));
    socket.on('message', (data) => {
      const complaint = this.#takeAnswer(String(data));
      if (complaint === null) return;
      refuse(socket, complaint);
      this.connection.close('refused');
    });
    this.#link = await this.connection.open(address, null);
    this.update();
  }

  tell(message: object): void {
    const { socket } = this.#visitor;
    if (socket.bufferedAmount > this.#service.options.bufferedBytesMax) socket.terminate();
    else socket.send(JSON.stringify(message));
  }

  /** Forwards the negotiated streams, and sends a new offer if the slots have changed. */
  update(): void {
    if (this.#link === null || this.#stopWaiting !== null) return;
    if (this.connection.isSecured) this.#play();
    if (!this.#maybeReseat() && this.#answer !== null) return;
    const { options, clock } = this.#service;
    const own = MEDIA_KINDS.map((kind) => offerLine(kind, kind, 'in', options.webrtcCodec));
    const seats = this.#seats.flatMap((seat, index) =>
      MEDIA_KINDS.map((kind) => seat?.streams.find(({ line }) => line.kind === kind)?.line ?? this.#seatLine(index, kind, null)),
    );
    this.#stopWaiting = clock.after(TIMEOUT_MS, () => this.connection.close('no-answer'));
    this.tell({ type: 'offer', sdp: this.connection.describe({ ...this.#link.local, setup: 'actpass' }, [...own, ...seats]) });
  }

  secured(): void {
    this.#room.entered(this);
  }

  closed(why: string): void {
    this.#stopWaiting?.();
    this.#stopWaiting = null;
    this.#link = null;
    this.#visitor.socket.close(CLOSE_CODES[why] ?? 1008, why);
    this.#room.left(this);
  }

  #seatLine(index: number, kind: MediaKind, stream: string | null): Line {
    return { ...offerLine(kind, `${kind}${index}`, 'out', this.#service.options.webrtcCodec), sends: stream !== null, stream };
  }

  #maybeReseat(): boolean {
    const { publishers } = this.#room;
    const waiting = [...publishers].filter((each) => each !== this && !this.#seats.some((seat) => seat?.publisher === each));
    let hasChanged = false;
    for (let index = 0; index < this.#visitor.others; index++) {
      const seat = this.#seats[index];
      if (seat ? publishers.has(seat.publisher) : waiting.length === 0) continue;
      for (const stream of seat?.streams ?? []) this.connection.stopSending(stream);
      const publisher = waiting.shift();
      this.#seats[index] = publisher === undefined ? null : this.#seat(index, publisher);
      hasChanged = true;
    }
    return hasChanged;
  }

  #seat(index: number, publisher: Member): Seat {
    const token = publisher.name.replace(/[^\w-]/g, '-').slice(-58);
    return {
      publisher,
      streams: publisher.connection.inbound.map(({ line }) => this.connection.send(this.#seatLine(index, line.kind, token))),
    };
  }

  #play(): void {
    const taken = new Set(this.#answer?.sections.filter(({ receives }) => receives).map(({ mid }) => mid));
    for (const { publisher, streams } of this.#seats.filter((seat) => seat !== null))
      for (const stream of streams) stream.follow(taken.has(stream.line.mid) ? publisher.connection.feeds[stream.line.kind] : undefined);
  }

  /** Returns an error message, or null. The first answer determines what the member publishes. */
  #takeAnswer(text: string): string | null {
    const { type, sdp } = Object(parseJson(text)) as Record<string, unknown>;
    if (type !== 'answer' || typeof sdp !== 'string') return 'expected {"type":"answer","sdp":"..."}';
    if (this.#stopWaiting === null) return 'received an answer without a pending offer';
    const answer = readRtcDescription(sdp);
    if ('cause' in answer) return `invalid answer: ${answer.detail}`;
    if (this.#answer === null) {
      for (const section of answer.sections) {
        const line = agreedLine(section, 'in', this.#service.options.webrtcCodec);
        if (line !== null && !(line.kind in this.connection.feeds)) this.connection.receive(line);
      }
      this.connection.setRemote(answer);
    }
    this.#answer = answer;
    this.#stopWaiting();
    this.#stopWaiting = null;
    this.update();
    return null;
  }
}
