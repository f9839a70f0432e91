// One visit to a LiveKit room, with two peer connections. The client offers the publisher connection. The server offers
// the subscriber connection, and offers again whenever tracks change; it considers a participant active only once that
// connection's data channels are open. A lost session is not resumed: `reconnect` joins again.

import type {
  JoinResponse,
  ParticipantInfo,
  SessionDescription,
  SignalTarget,
  SubscribedQualityUpdate,
  TrackInfo,
  TrickleRequest,
} from '@livekit/protocol';
import { getAtJsonPath, parseJson } from '../../../../base/json-path.ts';
import type { Template } from '../../../../plan/template.ts';
import type { IceServer } from '../../../../protocols/webrtc/link/types.ts';
import type { PeerConnection } from '../../../../protocols/webrtc/peer.ts';
import { publishedKindsOf } from '../../publish-subscribe.ts';
import { RoomRoster } from '../../roster.ts';
import type { PendingRequest } from '../../signaling-client.ts';
import { TrickleBuffer } from '../../trickle.ts';
import type { SignalingGroup, SignalingHost, SignalingSession } from '../../types.ts';
import { requireDescription, VisitError, visitGeneratorError, visitTargetError } from '../../visit-error.ts';
import {
  addTrackRequestsOf,
  type LivekitProtocol,
  type LivekitRequest,
  type LivekitResponse,
  livekitEnvelopeOf,
  livekitTraceText,
  parseLivekitResponse,
  parseOfferParticipants,
} from './messages.ts';

interface LivekitGroup extends SignalingGroup {
  readonly protocol: LivekitProtocol;
  readonly url: Template;
  readonly tokenOf: (host: SignalingHost) => string;
  readonly hasDynacast: boolean;
}

interface PeerState {
  readonly peer: PeerConnection;
  readonly trickle: TrickleBuffer;
}

/** Later versions require following the server to other regions and rooms, which this client does not do. */
const PROTOCOL_VERSION = 12;
const CHANNELS = ['_reliable', '_lossy'];
/**
 * The server renews the token of a connected participant, so that it can join again after the original has expired.
 * A renewed token is valid for ten minutes, which may be less than the original, so a rejected one is discarded.
 */
export const REFRESHED_TOKEN = 'livekit token';

export class LivekitSession implements SignalingSession {
  readonly #shared: LivekitGroup;
  readonly #host: SignalingHost;
  /** Keyed by identity, because the server does not announce the end of a session that the same identity replaces. */
  readonly #publishers = new RoomRoster<Pick<ParticipantInfo, 'sid' | 'version' | 'identity' | 'tracks'>>();
  readonly #peerStates = new Map<SignalTarget, PeerState>();
  /** Pending requests, keyed by the expected response type. */
  readonly #pending = new Map<LivekitResponse['case'], PendingRequest<void>>();
  /** IDs of the subscribed tracks. */
  #subscribed = new Set<string>();
  /** Subscribed tracks that no offer has included yet. */
  #unoffered = new Set<string>();
  /** The m-lines of the server's latest offer. */
  #mediaSections: ReturnType<typeof parseOfferParticipants> = [];
  #iceServers: IceServer[] = [];
  #isRelayForced = false;
  #localParticipant: ParticipantInfo | undefined;
  #url = '';
  #isLeaving = false;

  constructor(shared: LivekitGroup, host: SignalingHost) {
    this.#shared = shared;
    this.#host = host;
  }

  async join(): Promise<void> {
    const { protocol, tokenOf, sends, data } = this.#shared;
    const { client } = this.#host;
    this.#url = client.render(this.#shared.url);
    const url = URL.parse(this.#url);
    if (url === null) throw visitGeneratorError('cannot-render', `not a URL: ${this.#url}`);
    url.pathname = url.pathname.replace(/(\/rtc)?\/?$/, '/rtc');
    url.searchParams.set('protocol', String(PROTOCOL_VERSION));
    url.searchParams.set('auto_subscribe', '0');
    const headers = ['authorization', `Bearer ${tokenOf(this.#host)}`];
    const connecting = client.connect({
      url: url.href,
      headers,
      onMessage: (bytes) => this.#receive(parseLivekitResponse(protocol, bytes)),
      decode: (bytes, direction) => livekitTraceText(protocol, bytes, direction),
    });
    connecting.catch((error) => {
      if (error instanceof VisitError && error.failure?.cause.endsWith('-401')) this.#host.kept.delete(REFRESHED_TOKEN);
    });
    await Promise.all([connecting, this.#request('join', 'join')]);
    if (publishedKindsOf(sends).length === 0 && data !== 'sends') return;
    const { peer, trickle } = this.#peerState(protocol.SignalTarget.PUBLISHER);
    const sdp = await requireDescription(peer.offer());
    for (const request of addTrackRequestsOf(protocol, sends, sdp)) await this.#request('add track', 'trackPublished', request);
    await this.#request('publish', 'answer', { case: 'offer', value: { type: 'offer', sdp, id: 1 } });
    trickle.release();
  }

  async leave(): Promise<void> {
    this.#send({ case: 'leave', value: { reason: this.#shared.protocol.DisconnectReason.CLIENT_INITIATED } });
    this.#isLeaving = true;
  }

  #send(message: LivekitRequest): void {
    if (!this.#isLeaving) this.#host.client.send(Buffer.from(new this.#shared.protocol.SignalRequest({ message }).toBinary()));
  }

  #request(name: string, responseType: LivekitResponse['case'], request?: LivekitRequest): Promise<void> {
    if (this.#isLeaving) throw new VisitError(null);
    const pending = this.#host.client.expectResponse(name);
    this.#pending.set(responseType, pending);
    if (request !== undefined) this.#send(request);
    return pending.response;
  }

  #receive(message: LivekitResponse): void {
    const { SignalTarget, DisconnectReason, RequestResponse_Reason: Reason } = this.#shared.protocol;
    this.#pending.get(message.case)?.resolve();
    if (this.#isLeaving) return;
    switch (message.case) {
      case 'join':
        return this.#onJoin(message.value);
      case 'update':
        return this.#updateParticipants(message.value.participants);
      case 'offer':
        return this.#host.client.queue(() => this.#answer(message.value));
      case 'answer':
        return this.#peerStates.get(SignalTarget.PUBLISHER)?.peer.applyAnswer(message.value.sdp);
      case 'trickle':
        return this.#addCandidate(message.value);
      case 'subscribedQualityUpdate':
        return this.#pauseLayers(message.value);
      case 'refreshToken':
        this.#host.kept.set(REFRESHED_TOKEN, message.value);
        return;
      case 'speakersChanged':
        if (message.value.speakers.some(({ sid, active }) => active && sid === this.#localParticipant?.sid))
          this.#host.turns?.onActiveSpeaker();
        return;
      case 'requestResponse':
        if (message.value.request.case !== 'addTrack' || [Reason.OK, Reason.QUEUED].includes(message.value.reason)) return;
        return this.#pending
          .get('trackPublished')
          ?.reject(visitTargetError('refused', `add track: ${Reason[message.value.reason]} ${message.value.message}`));
      case 'leave':
        throw visitTargetError('hung-up', `LiveKit disconnected the participant: ${DisconnectReason[message.value.reason]}`);
    }
  }

  #onJoin({ participant, otherParticipants, iceServers, clientConfiguration, pingInterval }: JoinResponse): void {
    if (participant === undefined || this.#localParticipant !== undefined)
      throw visitTargetError('garbage', 'the join response has no participant, or is a duplicate');
    const { client, turns } = this.#host;
    const { protocol, wallNowMs } = this.#shared;
    this.#localParticipant = participant;
    this.#host.client.history?.identify('sessionId', participant?.sid);
    this.#iceServers = iceServers.flatMap(({ urls, username, credential }) => urls.map((url) => ({ url, username, credential })));
    // After ICE failures, the server moves an identity to TCP candidates, and then to TURN over TLS.
    this.#isRelayForced = clientConfiguration?.forceRelay === protocol.ClientConfigSetting.ENABLED;
    if (pingInterval > 0)
      client.every(pingInterval * 1000, () =>
        this.#request('keep alive', 'pongResp', { case: 'pingReq', value: { timestamp: BigInt(wallNowMs()) } }),
      );
    if (turns !== null) {
      const isAudio = ({ type }: TrackInfo): boolean => type === protocol.TrackType.AUDIO;
      turns.name = participant.identity;
      turns.talkers = () => this.#publishers.members.filter(({ tracks }) => tracks.some(isAudio)).map(({ identity }) => identity);
    }
    this.#host.roster = this.#publishers;
    this.#updateParticipants(otherParticipants);
  }

  #updateParticipants(participants: readonly ParticipantInfo[]): void {
    const { ParticipantInfo_State: State, TrackType } = this.#shared.protocol;
    const { publishers, kinds, layer } = this.#shared.subscription;
    for (const { sid, version, state, identity, tracks } of participants) {
      const known = this.#publishers.get(identity);
      const hasLeft = state === State.DISCONNECTED;
      const isOutdated = known !== undefined && (known.sid === sid ? version < known.version : hasLeft);
      if (isOutdated || identity === this.#localParticipant?.identity) continue;
      if (hasLeft || tracks.length === 0) this.#publishers.delete(identity);
      else this.#publishers.set(identity, { sid, version, identity, tracks });
    }
    this.#assignPublishers();
    const isWanted = ({ type }: TrackInfo): boolean => kinds.includes(type === TrackType.AUDIO ? 'audio' : 'video');
    const wanted = this.#publishers
      .choose(publishers, ({ tracks }) => tracks.some(isWanted), this.#host.rng)
      .flatMap(({ tracks }) => tracks.filter(isWanted));
    const added = wanted.filter(({ sid }) => !this.#subscribed.has(sid));
    this.#subscribed = new Set(wanted.map(({ sid }) => sid));
    const expected = added.filter(({ muted }) => !muted);
    this.#unoffered = new Set([...this.#unoffered, ...expected.map(({ sid }) => sid)].filter((sid) => this.#subscribed.has(sid)));
    if (added.length === 0) return;
    if (expected.length > 0) this.#host.expectMedia();
    for (const { sid, type } of expected)
      this.#host.expectOffer(type === TrackType.AUDIO ? 'audio' : 'video', sid, () => this.#unoffered.has(sid));
    this.#send({ case: 'subscription', value: { trackSids: added.map(({ sid }) => sid), subscribe: true } });
    const trackSids = added.filter(({ type }) => type === TrackType.VIDEO).map(({ sid }) => sid);
    if (layer !== undefined && trackSids.length > 0) this.#send({ case: 'trackSetting', value: { trackSids, quality: layer } });
  }

  #assignPublishers(): void {
    const peer = this.#peerStates.get(this.#shared.protocol.SignalTarget.SUBSCRIBER)?.peer;
    if (peer === undefined) return;
    const bySid = new Map(this.#publishers.chosen.map((publisher) => [publisher.sid, publisher]));
    for (const { mid, sid, trackSid } of this.#mediaSections) {
      const publisher = bySid.get(sid);
      const isExpected = publisher?.tracks.some((track) => (trackSid === undefined || track.sid === trackSid) && !track.muted) === true;
      peer.setPublisher(mid, isExpected ? publisher.identity : null);
    }
  }

  async #answer({ sdp: offer, id }: SessionDescription): Promise<void> {
    const { peer, trickle } = this.#peerState(this.#shared.protocol.SignalTarget.SUBSCRIBER);
    this.#mediaSections = parseOfferParticipants(offer);
    for (const sid of this.#unoffered) if (offer.includes(sid)) this.#unoffered.delete(sid);
    this.#assignPublishers();
    this.#send({ case: 'answer', value: { type: 'answer', sdp: await requireDescription(peer.answer(offer)), id } });
    trickle.release();
  }

  #addCandidate({ target, candidateInit }: TrickleRequest): void {
    const line = getAtJsonPath(parseJson(candidateInit), ['candidate']);
    if (typeof line === 'string' && target in this.#shared.protocol.SignalTarget) this.#peerState(target).peer.addCandidate(line);
  }

  /** Dynacast: pauses the layers that have no subscribers. The lowest quality is enabled whenever any is, so it covers a single layer. */
  #pauseLayers({ subscribedCodecs, subscribedQualities }: SubscribedQualityUpdate): void {
    const { protocol, hasDynacast } = this.#shared;
    if (!hasDynacast) return;
    const peer = this.#peerStates.get(protocol.SignalTarget.PUBLISHER)?.peer;
    for (const { quality, enabled } of subscribedCodecs[0]?.qualities ?? subscribedQualities) peer?.setLayerWanted(quality, enabled);
  }

  #peerState(target: SignalTarget): PeerState {
    const existing = this.#peerStates.get(target);
    if (existing !== undefined) return existing;
    const { protocol, data, isTrickling } = this.#shared;
    const isSending = target === protocol.SignalTarget.PUBLISHER;
    const trickle = new TrickleBuffer((candidates) => {
      for (const { line, mid } of candidates) {
        if (line !== null)
          this.#send({
            case: 'trickle',
            value: { target, candidateInit: JSON.stringify({ candidate: line, sdpMid: mid, sdpMLineIndex: 0 }) },
          });
      }
    });
    const localChannels = data === 'sends' ? CHANNELS : null;
    const peer = this.#host.openPeer({
      isSending,
      url: this.#url,
      iceServers: this.#iceServers,
      isRelayForced: this.#isRelayForced,
      onCandidate: isTrickling ? trickle.add : undefined,
      channels: isSending ? localChannels : [],
      envelope: livekitEnvelopeOf(protocol),
    });
    const peerState = { peer, trickle };
    this.#peerStates.set(target, peerState);
    return peerState;
  }
}
