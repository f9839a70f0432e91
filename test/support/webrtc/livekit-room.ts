// A mock LiveKit server with one room. It verifies tokens, handles the signaling for two peer connections, and forwards
// audio, VP8, VP9 and data. It follows the source of livekit-server 1.13 in these points:
// - Tracks must be announced before they are sent, and a participant is announced only after the data channels of its
//   subscriber connection are open.
// - A session outlives its signaling connection. When the same identity joins again, the others get no update about the
//   end of the old session.
// - VP9 without a layer mode is one SVC stream, so only the first simulcast stream to arrive is kept.
// - After an ICE failure, an identity gets only TCP candidates or is told to use a relay. Tests set `fallbacks` for that.
// - A participant gets a fresh token when it joins, and is told which qualities have subscribers, whether or not it uses dynacast.
// test/long/webrtc/webrtc-livekit.test.ts validates the mock against LiveKit's official client.

import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import {
  ClientConfigSetting,
  DataPacket,
  DisconnectReason,
  ParticipantInfo,
  ParticipantInfo_State,
  SignalRequest,
  SignalResponse,
  SignalTarget,
  TrackInfo,
  TrackType,
  VideoLayer_Mode,
  VideoQuality,
} from '@livekit/protocol';
import { type WebSocket, WebSocketServer } from 'ws';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { createAccessToken } from '../../../node/endpoints/webrtc/signalling/livekit/token.ts';
import { rtpPayloadStart } from '../../../node/protocols/media/codec/rtp.ts';
import { extensionText, NO_EXTENSIONS } from '../../../node/protocols/media/codec/rtp-extensions.ts';
import {
  type RtcDescription,
  type RtcSection,
  readRtcDescription,
  writeRtcDescription,
} from '../../../node/protocols/media/sdp/sdp-webrtc.ts';
import type { DataChannel, LinkInit, WebrtcLink } from '../../../node/protocols/webrtc/link/types.ts';
import { answerSections, offerSections, RIDS } from '../../../node/protocols/webrtc/negotiation.ts';
import { PUBLISH_PROFILES } from '../../../node/protocols/webrtc/profiles.ts';
import { createAdmission } from '../../../node/runtime/worker/target-allowlist.ts';
import { LinkHarness } from './link-harness.ts';
import type { TcpBridge } from './tcp-bridge.ts';

export const API = { apiKey: 'key', apiSecret: 'a secret of thirty-two characters' };

type SignalMessage = NonNullable<NonNullable<ConstructorParameters<typeof SignalResponse>[0]>['message']>;

interface Track {
  readonly owner: MockParticipant;
  readonly info: TrackInfo;
  readonly cid: string;
  readonly isSvc: boolean;
  section?: RtcSection | undefined;
  /** Simulcast layer index by SSRC. */
  readonly layers: Map<number, number>;
}

const PARTY = { name: 'room', sends: PUBLISH_PROFILES.viewer, ssrc: 1, hasChannels: true };
const isForwarded = ({ name }: { name: string }): boolean => /^(opus|vp8|vp9)$/i.test(name);
const [AUDIO, VIDEO, DATA] = offerSections(PARTY, { audio: 1, video: 1 }) as [RtcSection, RtcSection, RtcSection];
const noop = (): void => {};

const tokenOf = ({ url = '', headers }: IncomingMessage): string =>
  headers.authorization?.replace('Bearer ', '') ?? new URL(url, 'ws://room').searchParams.get('access_token') ?? '';

function identityOf(token: string): string | null {
  const [head, body = '', signature] = token.split('.');
  if (createHmac('sha256', API.apiSecret).update(`${head}.${body}`).digest('base64url') !== signature) return null;
  const { iss, sub, exp, video } = JSON.parse(Buffer.from(body, 'base64url').toString());
  return iss === API.apiKey && exp * 1000 > wallNowMs() && video.roomJoin && video.room ? sub : null;
}

export class LivekitRoom {
  readonly harness = new LinkHarness();
  /** Participants by identity, including those that have left. */
  readonly participants = new Map<string, MockParticipant>();
  readonly hosts: readonly string[];
  /** Tokens that count as expired. */
  readonly expiredTokens = new Set<string>();
  /** By identity: the bridges that replace the UDP candidates of its two connections, or the relay that it must use. */
  readonly fallbacks = new Map<string, { bridges?: TcpBridge[]; relayUrl?: string }>();
  url = '';
  sessions = 0;
  readonly #server = createServer((_, response) => response.writeHead(404).end());
  readonly #sockets = new WebSocketServer({ noServer: true });

  /** Takes the server's address, followed by the addresses of its participants. */
  constructor(...hosts: string[]) {
    this.hosts = hosts;
    this.#server.on('upgrade', (request, socket, head) => {
      // A client that leaves before it has read a refusal resets the connection.
      socket.on('error', noop);
      const identity = this.expiredTokens.has(tokenOf(request)) ? null : identityOf(tokenOf(request));
      if (!request.url?.startsWith('/rtc?')) socket.end('HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n');
      else if (identity === null) socket.end('HTTP/1.1 401 Unauthorized\r\ncontent-length: 0\r\n\r\n');
      else
        this.#sockets.handleUpgrade(request, socket, head, (opened) => {
          this.participants.get(identity)?.replace();
          this.participants.set(identity, new MockParticipant(this, opened, identity));
        });
    });
  }

  get active(): MockParticipant[] {
    return [...this.participants.values()].filter(({ info }) => info.state === ParticipantInfo_State.ACTIVE);
  }

  async listen(): Promise<void> {
    await once(this.#server.listen(0, this.hosts[0]), 'listening');
    this.url = `ws://${this.hosts[0]}:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    for (const socket of this.#sockets.clients) socket.terminate();
    this.#server.close();
    this.harness.close();
  }
}

class MockParticipant {
  readonly info: ParticipantInfo;
  readonly refreshedToken: string;
  /** All requests received from this participant. */
  readonly requests: SignalRequest['message'][] = [];
  readonly packetsByLayer: Record<number | 'audio', number> = { audio: 0, 0: 0, 1: 0, 2: 0 };
  readonly #room: LivekitRoom;
  readonly #socket: WebSocket;
  readonly #links = new Map<SignalTarget, WebrtcLink>();
  readonly #earlyCandidates: string[] = [];
  readonly #tracks: Track[] = [];
  /** Subscribed tracks. The 1-based index of a track is its mid and its SSRC. */
  readonly #subscriptions: { readonly track: Track; quality: number }[] = [];
  readonly #channels: DataChannel[] = [];
  #offers = 0;
  #hasLeft = false;
  /** Number of subscribed tracks in the last offer and in the last answer. */
  #offered = 0;
  #answered = -1;

  constructor(room: LivekitRoom, socket: WebSocket, identity: string) {
    this.#room = room;
    this.#socket = socket;
    const permission = { canPublish: true, canSubscribe: true, canPublishData: true };
    this.info = new ParticipantInfo({ sid: `PA_${room.sessions++}`, identity, state: ParticipantInfo_State.JOINED, permission });
    const relayUrl = room.fallbacks.get(identity)?.relayUrl;
    const otherParticipants = room.active.map(({ info }) => info);
    this.send({
      case: 'join',
      value: {
        room: { sid: 'RM_1', name: 'room' },
        participant: this.info,
        otherParticipants,
        subscriberPrimary: true,
        ...(relayUrl !== undefined && {
          iceServers: [{ urls: [relayUrl], username: 'user', credential: 'password' }],
          clientConfiguration: { forceRelay: ClientConfigSetting.ENABLED },
        }),
        pingInterval: 1,
        pingTimeout: 30,
      },
    });
    this.refreshedToken = createAccessToken({ ...API, identity, room: 'room', canSubscribe: true }, wallNowMs());
    this.send({ case: 'refreshToken', value: this.refreshedToken });
    let queue = this.#open(SignalTarget.SUBSCRIBER, null, ['_reliable', '_lossy']).then(() => this.#offer());
    socket.on('message', (data: Buffer) => {
      queue = queue.then(() => this.#handleRequest(SignalRequest.fromBinary(data).message));
    });
    socket.on('close', () => {
      for (const link of this.#links.values()) link.close();
      if (this.#hasLeft) this.#announce(ParticipantInfo_State.DISCONNECTED);
    });
  }

  /** Ends the session because its identity has joined again. */
  replace(): void {
    this.info.state = ParticipantInfo_State.DISCONNECTED;
    this.send({ case: 'leave', value: { reason: DisconnectReason.DUPLICATE_IDENTITY } });
    this.#socket.close();
  }

  /** Returns the layers of the video that the server accepted. */
  get videoLayers(): number[] {
    return this.#tracks.flatMap(({ info, layers }) => (info.type === TrackType.VIDEO ? [...layers.values()] : [])).sort();
  }

  /** Tells the participant which qualities of its video have subscribers. The server does this 10 s after a decrease. */
  sendSubscribedQualities(): void {
    const isOwnVideo = ({ track }: { track: Track }): boolean => track.owner === this && track.info.type === TrackType.VIDEO;
    const highest = Math.max(...this.#room.active.flatMap((each) => each.#subscriptions.filter(isOwnVideo).map(({ quality }) => quality)));
    const qualities = [VideoQuality.LOW, VideoQuality.MEDIUM, VideoQuality.HIGH].map((quality) => ({
      quality,
      enabled: quality <= highest,
    }));
    this.send({ case: 'subscribedQualityUpdate', value: { subscribedCodecs: [{ qualities }] } });
  }

  send(message: SignalMessage): void {
    this.#socket.send(new SignalResponse({ message }).toBinary());
  }

  #announce(state = this.info.state): void {
    this.info.state = state;
    this.info.version++;
    if (state === ParticipantInfo_State.JOINED) return;
    for (const participant of this.#room.participants.values()) participant.send({ case: 'update', value: { participants: [this.info] } });
  }

  async #handleRequest(request: SignalRequest['message']): Promise<void> {
    this.requests.push(request);
    const { case: kind, value } = request;
    if (kind === 'pingReq') this.send({ case: 'pongResp', value: { lastPingTimestamp: value.timestamp } });
    else if (kind === 'leave') {
      this.#hasLeft = true;
      this.#socket.close();
    } else if (kind === 'offer') this.send({ case: 'answer', value: { type: 'answer', id: value.id, sdp: await this.#answer(value.sdp) } });
    else if (kind === 'answer') {
      this.#apply(SignalTarget.SUBSCRIBER, readRtcDescription(value.sdp) as RtcDescription);
      this.#answered = this.#offered;
    } else if (kind === 'trickle' && !this.#room.fallbacks.has(this.info.identity)) {
      const { candidate } = JSON.parse(value.candidateInit);
      if (this.#links.has(value.target)) this.#links.get(value.target)?.addCandidate(candidate);
      else this.#earlyCandidates.push(candidate);
    } else if (kind === 'addTrack') {
      const { cid, type, name, source, width, height, layers, simulcastCodecs } = value;
      const isSvc =
        simulcastCodecs[0]?.codec === 'vp9' && simulcastCodecs[0].videoLayerMode !== VideoLayer_Mode.ONE_SPATIAL_LAYER_PER_STREAM;
      const info = new TrackInfo({ sid: `TR_${this.info.sid}_${type}`, type, name, source, width, height, layers });
      this.#tracks.push({ owner: this, info, cid, isSvc, layers: new Map() });
      this.send({ case: 'trackPublished', value: { cid, track: info } });
    } else if (kind === 'subscription') {
      const tracks = this.#room.active
        .flatMap((participant) => participant.#tracks)
        .filter(({ info }) => value.trackSids.includes(info.sid));
      this.#subscriptions.push(...tracks.map((track) => ({ track, quality: VideoQuality.HIGH })));
    } else if (kind === 'trackSetting') {
      for (const subscription of this.#subscriptions)
        if (value.trackSids.includes(subscription.track.info.sid)) subscription.quality = value.quality;
    }
    if (this.#answered === this.#offered && this.#offered < this.#subscriptions.length) this.#offer();
  }

  #offer(): void {
    this.#offered = this.#subscriptions.length;
    const sections = this.#subscriptions.map(({ track: { info, owner } }, index): RtcSection => {
      const line = info.type === TrackType.AUDIO ? AUDIO : VIDEO;
      return {
        ...line,
        mid: String(index + 1),
        sends: true,
        receives: false,
        codecs: line.codecs.filter(isForwarded),
        extensions: NO_EXTENSIONS,
        source: { ssrc: index + 1, repairSsrc: null },
        stream: `${owner.info.sid}|${info.sid}`,
      };
    });
    const sdp = this.#describe(SignalTarget.SUBSCRIBER, [{ ...DATA, mid: '0' }, ...sections])
      .replace(/(msid:\w+\|(\w+)) \S+/g, '$1 $2')
      .replace(/setup:\w+/g, 'setup:actpass');
    this.send({ case: 'offer', value: { type: 'offer', sdp, id: ++this.#offers } });
  }

  async #answer(sdp: string): Promise<string> {
    const offer = readRtcDescription(sdp) as RtcDescription;
    if (!this.#links.has(SignalTarget.PUBLISHER))
      await this.#open(SignalTarget.PUBLISHER, offer.transport, sdp.includes('m=application') ? [] : null);
    this.#apply(SignalTarget.PUBLISHER, { ...offer, candidates: [...offer.candidates, ...this.#earlyCandidates.splice(0)] });
    const sections = answerSections(PARTY, offer.sections).map((section, index): RtcSection => {
      const rids = offer.sections[index]?.simulcast?.rids;
      const codecs = section.codecs
        .filter(isForwarded)
        .map((codec) => ({ ...codec, feedback: codec.feedback.filter((each) => each === 'nack pli') }));
      return { ...section, codecs, simulcast: rids === undefined ? null : { direction: 'recv', rids } };
    });
    const texts = sdp.split(/^m=/m).slice(1);
    for (const track of this.#tracks) track.section = sections[texts.findIndex((text) => text.includes(` ${track.cid}\r\n`))];
    return this.#describe(SignalTarget.PUBLISHER, sections);
  }

  #describe(target: SignalTarget, sections: readonly RtcSection[]): string {
    const transport = (this.#links.get(target) as WebrtcLink).local;
    return writeRtcDescription(
      { transport, sections, candidates: [], hasAllCandidates: false, hasReducedRtcp: true },
      1,
      this.requests.length,
    );
  }

  #apply(target: SignalTarget, { transport, candidates }: RtcDescription): void {
    const link = this.#links.get(target) as WebrtcLink;
    link.setRemote(transport);
    if (!this.#room.fallbacks.has(this.info.identity)) for (const line of candidates) link.addCandidate(line);
  }

  async #open(target: SignalTarget, offered: LinkInit['offered'], channels: LinkInit['channels']): Promise<void> {
    const { harness, hosts } = this.#room;
    const link = await harness.links.open({
      offered,
      channels,
      toward: hosts[0] as string,
      iceServers: [],
      isRelayOnly: false,
      ports: 'own',
      timeoutMs: 20_000,
      admitTarget: createAdmission(hosts.map((host) => `${host}:*`)),
      listener: {
        candidate: (line) => {
          const bridge = this.#room.fallbacks.get(this.info.identity)?.bridges?.[target];
          if (line !== null && bridge !== undefined) bridge.udpPort = Number(line.split(' ')[5]);
          const candidate = bridge?.line ?? line;
          if (line !== null)
            this.send({ case: 'trickle', value: { target, candidateInit: JSON.stringify({ candidate, sdpMid: '0', sdpMLineIndex: 0 }) } });
        },
        rtp: (bytes, start, end) => this.#forward(Buffer.from(bytes.subarray(start, end))),
        rtcp: (bytes, start, end) => {
          if (Buffer.from(bytes.subarray(start, end)).includes('81ce0002', 0, 'hex')) this.#requestKeyFrames();
        },
        channel: (channel) => {
          if (target === SignalTarget.PUBLISHER) channel.onMessage = (message) => this.#relay(message as Uint8Array);
          else if (this.#channels.push(channel) === 2) this.#announce(ParticipantInfo_State.ACTIVE);
        },
        reached: noop,
        secured: noop,
        rejected: noop,
        failed: noop,
      },
    });
    this.#links.set(target, link);
  }

  #relay(message: Uint8Array): void {
    const packet = DataPacket.fromBinary(message);
    packet.participantIdentity = this.info.identity;
    for (const participant of this.#room.active) if (participant !== this) participant.#channels[0]?.send(packet.toBinary());
  }

  #requestKeyFrames(): void {
    for (const { track } of this.#subscriptions) {
      for (const ssrc of track.layers.keys()) {
        this.#room.harness.links.out.set(Buffer.from(`81ce000200000001${ssrc.toString(16).padStart(8, '0')}`, 'hex'));
        track.owner.#links.get(SignalTarget.PUBLISHER)?.sendRtcp(12);
      }
    }
  }

  #forward(packet: Buffer): void {
    const track = this.#tracks.find(({ section }) => section?.codecs[0]?.payloadType === (packet.readUInt8(1) & 127));
    if (track?.section === undefined) return;
    const { info, layers, section } = track;
    const ssrc = packet.readUInt32BE(8);
    const payloadAt = rtpPayloadStart(packet, 0, packet.length);
    if (track.isSvc && layers.size > 0 && !layers.has(ssrc)) return;
    if (!layers.has(ssrc))
      layers.set(ssrc, track.isSvc ? 0 : RIDS.indexOf(extensionText(packet, 0, payloadAt, section.extensions.rid) ?? 'q'));
    this.packetsByLayer[info.type === TrackType.VIDEO ? (layers.get(ssrc) as number) : 'audio']++;
    if (!this.info.tracks.includes(info)) {
      this.info.tracks.push(info);
      this.#announce();
    }
    const stripped = Buffer.concat([packet.subarray(0, 12), packet.subarray(payloadAt)]);
    stripped[0] = packet.readUInt8(0) & 0xe0;
    const codec = (info.type === TrackType.AUDIO ? AUDIO : VIDEO).codecs.find(({ name }) => name === section.codecs[0]?.name);
    stripped[1] = (packet.readUInt8(1) & 128) | (codec?.payloadType ?? 0);
    const isOfLayer = (quality: number): boolean => section.simulcast === null || layers.get(ssrc) === quality;
    for (const participant of this.#room.active) {
      const index = participant.#subscriptions.findIndex((subscription) => subscription.track === track && isOfLayer(subscription.quality));
      if (index < 0 || index >= participant.#answered) continue;
      stripped.writeUInt32BE(index + 1, 8);
      this.#room.harness.links.out.set(stripped);
      participant.#links.get(SignalTarget.SUBSCRIBER)?.sendRtp(stripped.length);
    }
  }
}
