// WHIP (RFC 9725) and WHEP sessions, by room. All viewers of a room receive its latest publisher, or the target's test
// stream while there is none. A room exists as long as it has a connection. The HTTP layer is in routes.ts.

import { randomUUID } from 'node:crypto';
import type { RtcSection } from '../../protocols/media/sdp/sdp-webrtc.ts';
import { checkLinkParameters } from '../../protocols/webrtc/link/parameters.ts';
import type { LinkParameters, WebrtcLink, WebrtcLinks } from '../../protocols/webrtc/link/types.ts';
import type { TargetService } from '../service.ts';
import { isFull, readOffer, ServerPeerConnection } from './connection.ts';
import { type MediaLineDirection, negotiateLine } from './media-sections.ts';
import type { TestStream } from './test-stream.ts';

export type WhipOutcome =
  | { readonly status: 204 }
  | { readonly status: 200 | 201; readonly id: string; readonly entityTag: string; readonly sdp: string }
  | { readonly status: 400 | 404 | 412 | 422 | 503; readonly error: string; readonly message: string };

interface Session {
  readonly connection: ServerPeerConnection;
  readonly link: WebrtcLink;
  /** The lines of the SDP answer that identify its BUNDLE group. */
  readonly bundle: readonly string[];
  remote: LinkParameters;
}

/** The publishers and viewers of a room, in order of arrival. */
type WhipRoom = Record<MediaLineDirection, Set<ServerPeerConnection>>;

const UNKNOWN_SESSION: WhipOutcome = { status: 404, error: 'unknown_session', message: 'there is no such session, or it has ended' };
const entityTagOf = ({ local }: WebrtcLink): string => `"${local.ufrag}"`;

export class WhipSessions {
  readonly #service: TargetService;
  readonly #links: WebrtcLinks;
  readonly #testStream: TestStream;
  readonly #rooms = new Map<string, WhipRoom>();
  readonly #sessions = new Map<string, Session>();

  constructor(service: TargetService, links: WebrtcLinks, testStream: TestStream) {
    this.#service = service;
    this.#links = links;
    this.#testStream = testStream;
  }

  /** Starts a session with the first supported audio and video section of the offer. */
  async begin(room: string, direction: MediaLineDirection, client: string, text: string): Promise<WhipOutcome> {
    const { webrtcCodec } = this.#service.options;
    const offer = readOffer(text);
    if (typeof offer === 'string') return { status: 400, error: 'bad_offer', message: offer };
    const lines = offer.sections.map((section) => negotiateLine(section, direction, webrtcCodec));
    if (lines.every((line) => line === null)) {
      const message = `the offer ${direction === 'in' ? 'sends' : 'receives'} neither Opus nor ${webrtcCodec} (--webrtc-codec)`;
      return { status: 422, error: 'no_media', message };
    }
    if (isFull(this.#service)) return { status: 503, error: 'too_many_connections', message: 'the limit of peer connections is reached' };
    const id = randomUUID();
    const connection: ServerPeerConnection = new ServerPeerConnection(this.#service, this.#links, {
      secured: () => this.#enter(room, direction, connection),
      closed: () => {
        this.#sessions.delete(id);
        this.#leave(room, direction, connection);
      },
    });
    const link = await connection.open(client, offer.transport);
    if (link === null) return { status: 503, error: 'no_socket', message: 'no UDP socket could be opened (ulimit -n)' };
    connection.setRemote(offer);
    const sections = offer.sections.map((theirs, index): RtcSection => {
      const line = lines.find((each) => each?.kind === theirs.kind);
      if (!line || line !== lines[index]) return { ...theirs, isRejected: true };
      return (direction === 'in' ? connection.receive(line) : connection.send(line)).line;
    });
    const sdp = connection.describe(link.local, sections);
    const bundle = [/^a=group:.*/m, /^m=.*/m, /^a=mid:.*/m].flatMap((line) => line.exec(sdp)?.[0] ?? []);
    this.#sessions.set(id, { connection, link, bundle, remote: offer.transport });
    return { status: 201, id, entityTag: entityTagOf(link), sdp };
  }

  /** Handles an SDP fragment (RFC 8840). Candidates are ignored, and new credentials restart ICE. */
  patch(id: string, fragment: string, ifMatch = '*'): WhipOutcome {
    const session = this.#sessions.get(id);
    if (session === undefined) return UNKNOWN_SESSION;
    const { connection, link, bundle } = session;
    if (!['*', '"*"', entityTagOf(link)].includes(ifMatch))
      return { status: 412, error: 'stale', message: 'the entity tag is from before an ICE restart' };
    const ufrag = /^a=ice-ufrag:(.*)/m.exec(fragment)?.[1];
    if (ufrag === undefined || ufrag === session.remote.ufrag) return { status: 204 };
    const remote = { ...session.remote, ufrag, password: /^a=ice-pwd:(.*)/m.exec(fragment)?.[1] ?? '' };
    const problem = checkLinkParameters(remote);
    if (problem !== null) return { status: 400, error: 'bad_fragment', message: problem.detail };
    session.remote = remote;
    link.setRemote(remote);
    const attributes = [`ice-ufrag:${link.local.ufrag}`, `ice-pwd:${link.local.password}`, ...connection.candidates, 'end-of-candidates'];
    return { status: 200, id, entityTag: entityTagOf(link), sdp: [...bundle, ...attributes.map((each) => `a=${each}`), ''].join('\r\n') };
  }

  end(id: string): WhipOutcome {
    const session = this.#sessions.get(id);
    session?.connection.close('left');
    return session === undefined ? UNKNOWN_SESSION : { status: 204 };
  }

  stop(): void {
    this.#rooms.clear();
    for (const { connection } of this.#sessions.values()) connection.close('stopped');
  }

  #enter(room: string, direction: MediaLineDirection, connection: ServerPeerConnection): void {
    const whipRoom = this.#rooms.getOrInsertComputed(room, () => ({ in: new Set(), out: new Set() }));
    whipRoom[direction].add(connection);
    this.#connectViewers(whipRoom, direction === 'in' ? whipRoom.out : [connection]);
  }

  #leave(room: string, direction: MediaLineDirection, connection: ServerPeerConnection): void {
    const whipRoom = this.#rooms.get(room);
    if (!whipRoom?.[direction].delete(connection)) return;
    if (whipRoom.in.size + whipRoom.out.size === 0) this.#rooms.delete(room);
    else if (direction === 'in') this.#connectViewers(whipRoom, whipRoom.out);
  }

  #connectViewers(whipRoom: WhipRoom, viewers: Iterable<ServerPeerConnection>): void {
    const feeds = { ...this.#testStream.ensureStarted(), ...[...whipRoom.in].at(-1)?.feeds };
    for (const viewer of viewers) for (const outbound of viewer.outbound.values()) outbound.follow(feeds[outbound.line.kind]);
  }
}
