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
import { lookUp, parseJson } from '../../../../base/json-path.ts';
import type { Template } from '../../../../plan/template.ts';
import type { IceServer } from '../../../../webrtc/link/types.ts';
import type { Peer } from '../../../../webrtc/types.ts';
import type { Question } from '../../dialogue.ts';
import { described, Fault, generatorFault, targetFault } from '../../fault.ts';
import { kindsOf } from '../../role.ts';
import { Roster } from '../../roster.ts';
import { Trickle } from '../../trickle.ts';
import type { Session, SignallingGroup, Stage } from '../../types.ts';
import { announcementsOf, envelopeOf, type Protocol, participantsIn, type Request, type Response, readResponse } from './messages.ts';

interface Shared extends SignallingGroup {
  readonly protocol: Protocol;
  readonly url: Template;
  readonly tokenOf: (stage: Stage) => string;
}

interface Side {
  readonly peer: Peer;
  readonly trickle: Trickle;
}

/** Later versions require following the server to other regions and rooms, which this client does not do. */
const PROTOCOL_VERSION = 12;
const CHANNELS = ['_reliable', '_lossy'];

export class LivekitSession implements Session {
  readonly #shared: Shared;
  readonly #stage: Stage;
  readonly #publishers = new Roster<Pick<ParticipantInfo, 'identity' | 'tracks'>>();
  readonly #sides = new Map<SignalTarget, Side>();
  /** Pending requests, keyed by the expected response type. */
  readonly #asked = new Map<Response['case'], Question<void>>();
  /** IDs of the subscribed tracks. */
  #subscribed = new Set<string>();
  /** Subscribed tracks that no offer has included yet. */
  #unoffered = new Set<string>();
  /** The m-lines of the server's latest offer. */
  #lines: ReturnType<typeof participantsIn> = [];
  #iceServers: IceServer[] = [];
  #own: ParticipantInfo | undefined;
  #url = '';
  #isLeaving = false;

  constructor(shared: Shared, stage: Stage) {
    this.#shared = shared;
    this.#stage = stage;
  }

  async join(): Promise<void> {
    const { protocol, tokenOf, sends, data } = this.#shared;
    const { dialogue } = this.#stage;
    this.#url = dialogue.render(this.#shared.url);
    const url = URL.parse(this.#url);
    if (url === null) throw generatorFault('cannot-render', `not a URL: ${this.#url}`);
    url.pathname = url.pathname.replace(/(\/rtc)?\/?$/, '/rtc');
    url.searchParams.set('protocol', String(PROTOCOL_VERSION));
    url.searchParams.set('auto_subscribe', '0');
    const headers = ['authorization', `Bearer ${tokenOf(this.#stage)}`];
    await Promise.all([
      dialogue.connect({ url: url.href, headers, onMessage: (bytes) => this.#receive(readResponse(protocol, bytes)) }),
      this.#ask('join', 'join'),
    ]);
    if (kindsOf(sends).length === 0 && data !== 'sends') return;
    const { peer, trickle } = this.#side(protocol.SignalTarget.PUBLISHER);
    const sdp = await described(peer.offer());
    for (const request of announcementsOf(protocol, sends, sdp)) await this.#ask('add track', 'trackPublished', request);
    await this.#ask('publish', 'answer', { case: 'offer', value: { type: 'offer', sdp, id: 1 } });
    trickle.release();
  }

  async leave(): Promise<void> {
    this.#send({ case: 'leave', value: { reason: this.#shared.protocol.DisconnectReason.CLIENT_INITIATED } });
    this.#isLeaving = true;
  }

  #send(message: Request): void {
    if (!this.#isLeaving) this.#stage.dialogue.send(Buffer.from(new this.#shared.protocol.SignalRequest({ message }).toBinary()));
  }

  #ask(name: string, answer: Response['case'], request?: Request): Promise<void> {
    if (this.#isLeaving) throw new Fault(null);
    const question = this.#stage.dialogue.ask(name);
    this.#asked.set(answer, question);
    if (request !== undefined) this.#send(request);
    return question.answer;
  }

  #receive(message: Response): void {
    const { SignalTarget, DisconnectReason, RequestResponse_Reason: Reason } = this.#shared.protocol;
    this.#asked.get(message.case)?.resolve();
    if (this.#isLeaving) return;
    switch (message.case) {
      case 'join':
        return this.#enter(message.value);
      case 'update':
        return this.#update(message.value.participants);
      case 'offer':
        return this.#stage.dialogue.queue(() => this.#answer(message.value));
      case 'answer':
        return this.#sides.get(SignalTarget.PUBLISHER)?.peer.takeAnswer(message.value.sdp);
      case 'trickle':
        return this.#addCandidate(message.value);
      case 'subscribedQualityUpdate':
        return this.#pauseLayers(message.value);
      case 'speakersChanged':
        if (message.value.speakers.some(({ sid, active }) => active && sid === this.#own?.sid)) this.#stage.turns?.named();
        return;
      case 'requestResponse':
        if (message.value.request.case !== 'addTrack' || [Reason.OK, Reason.QUEUED].includes(message.value.reason)) return;
        return this.#asked
          .get('trackPublished')
          ?.reject(targetFault('refused', `add track: ${Reason[message.value.reason]} ${message.value.message}`));
      case 'leave':
        throw targetFault('hung-up', `LiveKit disconnected the participant: ${DisconnectReason[message.value.reason]}`);
    }
  }

  #enter({ participant, otherParticipants, iceServers, pingInterval }: JoinResponse): void {
    if (participant === undefined || this.#own !== undefined)
      throw targetFault('garbage', 'the join response has no participant, or is a duplicate');
    const { dialogue, turns } = this.#stage;
    const { protocol, wallNowMs } = this.#shared;
    this.#own = participant;
    this.#iceServers = iceServers.flatMap(({ urls, username, credential }) => urls.map((url) => ({ url, username, credential })));
    if (pingInterval > 0)
      dialogue.every(pingInterval * 1000, () =>
        this.#ask('keep alive', 'pongResp', { case: 'pingReq', value: { timestamp: BigInt(wallNowMs()) } }),
      );
    if (turns !== null) {
      const isAudio = ({ type }: TrackInfo): boolean => type === protocol.TrackType.AUDIO;
      turns.name = participant.identity;
      turns.talkers = () => this.#publishers.members.filter(({ tracks }) => tracks.some(isAudio)).map(({ identity }) => identity);
    }
    this.#update(otherParticipants);
  }

  #update(participants: readonly ParticipantInfo[]): void {
    const { ParticipantInfo_State: State, TrackType } = this.#shared.protocol;
    const { publishers, kinds, layer } = this.#shared.subscription;
    for (const { sid, state, identity, tracks } of participants) {
      if (state === State.DISCONNECTED || tracks.length === 0) this.#publishers.delete(sid);
      else if (sid !== this.#own?.sid) this.#publishers.set(sid, { identity, tracks });
    }
    this.#namePublishers();
    const isWanted = ({ type }: TrackInfo): boolean => kinds.includes(type === TrackType.AUDIO ? 'audio' : 'video');
    const wanted = this.#publishers
      .choose(publishers, ({ tracks }) => tracks.some(isWanted), this.#stage.rng)
      .flatMap(({ tracks }) => tracks.filter(isWanted));
    const news = wanted.filter(({ sid }) => !this.#subscribed.has(sid));
    this.#subscribed = new Set(wanted.map(({ sid }) => sid));
    const owed = news.filter(({ muted }) => !muted).map(({ sid }) => sid);
    this.#unoffered = new Set([...this.#unoffered, ...owed].filter((sid) => this.#subscribed.has(sid)));
    if (news.length === 0) return;
    if (owed.length > 0) this.#stage.expectMedia();
    this.#stage.expectOffer(() => owed.filter((sid) => this.#unoffered.has(sid)));
    this.#send({ case: 'subscription', value: { trackSids: news.map(({ sid }) => sid), subscribe: true } });
    const trackSids = news.filter(({ type }) => type === TrackType.VIDEO).map(({ sid }) => sid);
    if (layer !== undefined && trackSids.length > 0) this.#send({ case: 'trackSetting', value: { trackSids, quality: layer } });
  }

  #namePublishers(): void {
    const peer = this.#sides.get(this.#shared.protocol.SignalTarget.SUBSCRIBER)?.peer;
    for (const { mid, sid, trackSid } of this.#lines) {
      const publisher = this.#publishers.get(sid);
      const isOwed = publisher !== undefined && !publisher.tracks.some((track) => track.sid === trackSid && track.muted);
      peer?.namePublisher(mid, isOwed ? publisher.identity : null);
    }
  }

  async #answer({ sdp: offer, id }: SessionDescription): Promise<void> {
    const { peer, trickle } = this.#side(this.#shared.protocol.SignalTarget.SUBSCRIBER);
    this.#lines = participantsIn(offer);
    for (const sid of this.#unoffered) if (offer.includes(sid)) this.#unoffered.delete(sid);
    this.#namePublishers();
    this.#send({ case: 'answer', value: { type: 'answer', sdp: await described(peer.answer(offer)), id } });
    trickle.release();
  }

  #addCandidate({ target, candidateInit }: TrickleRequest): void {
    const line = lookUp(parseJson(candidateInit), ['candidate']);
    if (typeof line === 'string' && target in this.#shared.protocol.SignalTarget) this.#side(target).peer.addCandidate(line);
  }

  /** Dynacast: pauses simulcast layers that have no subscribers. */
  #pauseLayers({ subscribedCodecs, subscribedQualities }: SubscribedQualityUpdate): void {
    const { protocol, sends } = this.#shared;
    const peer = this.#sides.get(protocol.SignalTarget.PUBLISHER)?.peer;
    if (sends.video?.layers.length === 1) return;
    for (const { quality, enabled } of subscribedCodecs[0]?.qualities ?? subscribedQualities) peer?.setLayerWanted(quality, enabled);
  }

  #side(target: SignalTarget): Side {
    const known = this.#sides.get(target);
    if (known !== undefined) return known;
    const { protocol, data, isTrickling } = this.#shared;
    const isSending = target === protocol.SignalTarget.PUBLISHER;
    const trickle = new Trickle((candidates) => {
      for (const { line, mid } of candidates) {
        if (line !== null)
          this.#send({
            case: 'trickle',
            value: { target, candidateInit: JSON.stringify({ candidate: line, sdpMid: mid, sdpMLineIndex: 0 }) },
          });
      }
    });
    const own = data === 'sends' ? CHANNELS : null;
    const peer = this.#stage.openPeer({
      isSending,
      url: this.#url,
      iceServers: this.#iceServers,
      onCandidate: isTrickling ? trickle.add : undefined,
      channels: isSending ? own : [],
      envelope: envelopeOf(protocol),
    });
    const side = { peer, trickle };
    this.#sides.set(target, side);
    return side;
  }
}
