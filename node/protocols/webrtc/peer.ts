// One peer connection, from its first description to its close. It opens the link, creates and applies offers and
// answers, times the phases of the join, and starts a media session once the link is secured.

import type { Clock } from '../../base/clock.ts';
import { networkCause } from '../../base/network-cause.ts';
import type { SessionAddress } from '../../base/trace/session-history.ts';
import type { Trace, TraceEvent } from '../../base/trace/trace.ts';
import { NOTHING_RECEIVED, type ReceivedTotals } from '../clients/call-stats.ts';
import { type RtcDescription, type RtcSection, readRtcDescription, writeRtcDescription } from '../media/sdp/sdp-webrtc.ts';
import { callAnswer, callOffer, withDtmf, withSpareVideo } from './call-sections.ts';
import { type IceTransport, isTcpTransport, parseCandidate } from './link/candidate.ts';
import type {
  DataChannel,
  LinkFailure,
  LinkListener,
  LinkParameters,
  NegotiatedChannel,
  NegotiatedChannelInit,
  WebrtcLink,
  WebrtcLinks,
} from './link/types.ts';
import { MediaSession } from './media-session.ts';
import {
  answerSections,
  type LocalParty,
  type NegotiatedMedia,
  negotiateMedia,
  offerSections,
  type ReceiveParameters,
  videoSource,
} from './negotiation.ts';
import type { PublishPreferences } from './publisher.ts';
import type { PublisherSet } from './publisher-set.ts';
import { refusalsOf } from './refusals.ts';
import type { PeerScheduler } from './scheduler.ts';
import type { PeerSeries } from './series.ts';
import type { PairQuality, Peer, PeerInit, PeerTransport } from './types.ts';

const EARLY_CANDIDATES_MAX = 100;
const REFUSALS_MAX = 4;
const PUBLISHERS_MAX = 1_024;

export interface PeerComponents {
  readonly clock: Clock;
  readonly links: WebrtcLinks;
  readonly schedule: PeerScheduler;
  readonly seriesOf: (transport: IceTransport | undefined) => PeerSeries;
  readonly admitTarget: (hostPort: string) => void;
  readonly onPair: ((quality: PairQuality) => void) | undefined;
  readonly onClosed: (peer: Peer) => void;
  readonly trace?: Trace | undefined;
}

const NOTHING_NEGOTIATED: NegotiatedMedia = { sending: { audio: null, video: null }, receiving: [] };

export class PeerConnection implements Peer, LinkListener {
  readonly party: LocalParty;
  isRestartingIce = false;
  serverHost: string | undefined;
  readonly #init: PeerInit;
  readonly #components: PeerComponents;
  readonly #sent: PublisherSet | undefined;
  readonly #preferences: PublishPreferences = { isTalking: true, unwantedLayers: 0 };
  readonly #publishers = new Map<string, string | null>();
  /** The transport that the connection's series are tagged with: the required one, or else that of its first path. */
  #transport: IceTransport | undefined;
  #link: WebrtcLink | null = null;
  #session: MediaSession | null = null;
  /** Serializes the creation of descriptions. */
  #descriptionQueue: Promise<unknown> = Promise.resolve();
  #sections: readonly RtcSection[] | null = null;
  #version = 0;
  #remote: LinkParameters | null = null;
  #negotiated: NegotiatedMedia | null = null;
  #hasReducedRtcp = true;
  /** Remote candidates received before the link exists. */
  readonly #earlyCandidates: (string | null)[] = [];
  /** Local candidates, with null after the last. `#signaledCount` is the number sent to the peer, or -1 before their description. */
  #candidates: (string | null)[] = [];
  #signaledCount = -1;
  #onGathered: (() => void) | null = null;
  #signaledMs: number | null = null;
  #iceConnectedMs: number | null = null;
  #finalTotals = NOTHING_RECEIVED;
  #isTalking = true;
  #isClosed = false;

  constructor(init: PeerInit, components: PeerComponents, sent?: PublisherSet) {
    this.#sent = sent;
    this.#init = init;
    this.#components = components;
    this.#transport = init.transport;
    const name = init.name.replace(/[^\w-]/g, '-').slice(-58);
    this.party = { name, sends: init.sends, ssrc: 0x1_0000 + init.rng.below(0x7ff0_0000), hasChannels: init.channels !== null };
  }

  offer({ restartsIce } = { restartsIce: false }): Promise<string | null> {
    return this.#enqueue(async () => {
      const link = await this.#offeringLink(restartsIce);
      this.#sections = this.#sectionsToOffer();
      return link && this.#describe({ ...link.local, setup: 'actpass' }, this.#sections);
    });
  }

  #sectionsToOffer(): readonly RtcSection[] {
    const { isCall, receives } = this.#init;
    if (this.#sections !== null) return isCall ? callOffer(this.party, this.#sections, this.#wanted) : this.#sections;
    const sections = offerSections(this.party, receives);
    return isCall ? withDtmf(sections) : sections;
  }

  get #wanted(): PeerInit['receives'] {
    return this.#preferences.isHeld ? { audio: 0, video: 0 } : this.#init.receives;
  }

  async #offeringLink(restartsIce: boolean): Promise<WebrtcLink | null> {
    if (restartsIce && this.#link !== null) {
      this.#onIceRestart();
      this.#link.restart();
    }
    return this.#link ?? this.#open(null);
  }

  localTransport(restartsIce: boolean): Promise<PeerTransport | null> {
    return this.#enqueue(async () => {
      const link = await this.#offeringLink(restartsIce);
      await this.#gathered();
      if (link === null || this.#isClosed) return null;
      return { parameters: link.local, candidates: this.#candidates.filter((line) => line !== null) };
    });
  }

  async setRemoteTransport({ parameters, candidates }: PeerTransport): Promise<boolean> {
    const link = await this.#enqueue(() => this.#offeringLink(false));
    if (link === null || this.#isClosed) return false;
    const { ufrag } = link.local;
    this.#negotiated ??= NOTHING_NEGOTIATED;
    this.traceState(`remote parameters applied, ICE candidates in them: ${candidates.length}`);
    link.setRemote(parameters);
    if (link.local.ufrag !== ufrag) this.#onIceRestart();
    for (const line of [...candidates, null]) this.addCandidate(line);
    this.#init.history?.identify('iceUsername', link.local.ufrag);
    this.#markSignaled();
    return true;
  }

  setReceiving(receiving: readonly ReceiveParameters[]): void {
    this.#negotiated = { ...NOTHING_NEGOTIATED, receiving };
    this.#session?.setNegotiated(this.#negotiated, this.#hasReducedRtcp, this.#components.clock.nowMs());
    for (const mid of this.#publishers.keys()) if (!receiving.some((line) => line.mid === mid)) this.#publishers.delete(mid);
  }

  createChannel(init: NegotiatedChannelInit): NegotiatedChannel | null {
    return this.#link?.createChannel?.(init) ?? null;
  }

  applyAnswer(sdp: string): void {
    const answer = this.#parseDescription(sdp, 'answer');
    if (answer === null) return;
    if (this.#link === null || this.#sections === null)
      return this.failed({ side: 'target', cause: 'sdp-garbage', detail: 'received an answer without an offer' });
    this.#apply(this.#link, this.#sections, answer);
    this.#markSignaled();
  }

  answer(sdp: string): Promise<string | null> {
    return this.#enqueue(async () => {
      const offer = this.#parseDescription(sdp, 'offer');
      if (offer === null) return null;
      const link = this.#link ?? (await this.#open(offer.transport));
      if (link === null) return null;
      if (this.#remote !== null && this.#remote.ufrag !== offer.transport.ufrag) this.#onIceRestart();
      const accepted = answerSections(this.party, offer.sections);
      const sections = this.#init.isCall ? callAnswer(accepted, offer.sections, this.#wanted) : accepted;
      // The DTLS roles never change, whichever side offers later.
      const localSetup = this.#remote?.setup === 'active' ? 'passive' : 'active';
      this.#sections = sections;
      this.#apply(link, sections, offer);
      const text = await this.#describe(link.local.setup === 'actpass' ? { ...link.local, setup: localSetup } : link.local, sections);
      this.#markSignaled();
      return text;
    });
  }

  applyIceCredentials(ufrag: string, password: string): void {
    if (this.#remote === null) return;
    this.#remote = { ...this.#remote, ufrag, password };
    this.#link?.setRemote(this.#remote);
  }

  addCandidate(line: string | null): void {
    if (line !== null) this.serverHost ??= parseCandidate(line)?.host;
    if (this.#link !== null) this.#link.addCandidate(line);
    else if (this.#earlyCandidates.length < EARLY_CANDIDATES_MAX) this.#earlyCandidates.push(line);
  }

  setPublisher(mid: string, publisher: string | null): void {
    const previous = this.#publishers.get(mid);
    if (previous === publisher || (previous === undefined && this.#publishers.size >= PUBLISHERS_MAX)) return;
    if (previous !== undefined || publisher === null)
      this.#session?.subscriber.resetTrack(mid, this.#components.clock.nowMs(), publisher !== null);
    this.#publishers.set(mid, publisher);
  }

  get receivesAudio(): boolean {
    return this.#negotiated?.receiving.some(({ kind }) => kind === 'audio') === true;
  }

  get sendsVideo(): boolean {
    return this.#session !== null && this.#negotiated?.sending.video != null;
  }

  countForwardedVideos(): number | null {
    const isForwarding = (this.#sections ?? []).filter(({ kind }) => kind === 'video').length > 1;
    return isForwarding && this.#wanted.video > 0 ? (this.#session?.subscriber.countVideoTracks() ?? null) : null;
  }

  setHeld(isHeld: boolean): void {
    this.#preferences.isHeld = isHeld;
    this.setTalking(this.#isTalking);
  }

  sendDtmf(digits: string): number | null {
    const endMs = this.#session?.describedPublisher?.sendDtmf(digits, this.#components.clock.nowMs()) ?? null;
    if (endMs !== null) this.traceState(`sending DTMF as telephone-events, digits: ${digits.length}`);
    return endMs;
  }

  sendKeyframe(): void {
    this.#session?.describedPublisher?.sendKeyframe();
  }

  setTalking(isTalking: boolean): void {
    this.#isTalking = isTalking;
    this.#preferences.isTalking = isTalking && !this.#preferences.isHeld;
  }

  setLayerWanted(layer: number, isWanted: boolean): void {
    if (isWanted) this.#preferences.unwantedLayers &= ~(1 << layer);
    else this.#preferences.unwantedLayers |= 1 << layer;
  }

  countAudioTracks(): number {
    return this.#session?.subscriber.countAudioTracks() ?? 0;
  }

  totals(mid?: string): ReceivedTotals {
    if (mid !== undefined) return this.#session?.subscriber.totalsOf(mid) ?? NOTHING_RECEIVED;
    return this.#session?.totals() ?? this.#finalTotals;
  }

  close({ endsTracks } = { endsTracks: false }): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.isRestartingIce = false;
    this.traceState('peer connection closed');
    this.#finalTotals = this.totals();
    this.#session?.close(this.#components.clock.nowMs());
    if (endsTracks) this.setReceiving([]);
    this.#link?.close();
    this.#session = null;
    this.#link = null;
    this.#onGathered?.();
    this.#components.schedule.setPromptReading(this, false);
    this.#components.onClosed(this);
  }

  traceState(text: string): void {
    const event: TraceEvent = { kind: 'state', protocol: 'webrtc', text };
    this.#components.trace?.(event);
    this.#init.history?.add(event);
  }

  get pendingFailure(): LinkFailure | null {
    return this.#link?.pendingFailure ?? null;
  }

  get #series(): PeerSeries {
    return this.#components.seriesOf(this.#transport);
  }

  #enqueue<Result>(describe: () => Promise<Result | null>): Promise<Result | null> {
    const text = this.#descriptionQueue.then(() => (this.#isClosed ? null : describe()));
    // The result is dropped, because it would otherwise be retained for the lifetime of the connection.
    this.#descriptionQueue = text.then(() => {});
    return text;
  }

  async #open(offered: LinkParameters | null): Promise<WebrtcLink | null> {
    const { toward, iceServers, isRelayOnly, transport, tls, ports, channels, timeoutMs, impairedLink } = this.#init;
    const { links, schedule, admitTarget } = this.#components;
    // Each round trip of ICE and DTLS counts toward the join time.
    schedule.setPromptReading(this, true);
    try {
      const link = await links.open({
        offered,
        toward,
        iceServers,
        isRelayOnly,
        transport,
        tls,
        ports,
        channels,
        timeoutMs,
        impairedLink,
        admitTarget,
        listener: this,
      });
      if (this.#isClosed) link.close();
      else this.#link = link;
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      this.failed({ ...networkCause(error), detail: error.message });
    }
    for (const line of this.#earlyCandidates.splice(0)) this.#link?.addCandidate(line);
    return this.#link;
  }

  #parseDescription(sdp: string, type: 'offer' | 'answer'): RtcDescription | null {
    if (this.#isClosed) return null;
    // A call's descriptions are in its SIP messages.
    if (!this.#init.isCall) this.#init.history?.addDescription('received', sdp);
    const result = readRtcDescription(sdp);
    if (!('cause' in result)) return result;
    this.failed({ side: 'target', cause: result.cause, detail: `the ${type}: ${result.detail}` });
    return null;
  }

  #apply(link: WebrtcLink, ours: readonly RtcSection[], theirs: RtcDescription): void {
    const agreed = negotiateMedia(this.party, ours, theirs.sections);
    const negotiated = this.#init.isCall ? withSpareVideo(agreed, ours) : agreed;
    if (this.#negotiated === null) this.#checkNegotiated(negotiated, theirs.sections);
    if (this.#isClosed) return;
    if (negotiated.sending.audio !== null) this.#init.history?.identify('ssrc', this.party.ssrc);
    if (negotiated.sending.video !== null) this.#init.history?.identify('ssrc', videoSource(this.party, 0).ssrc);
    this.#negotiated = negotiated;
    this.#hasReducedRtcp = theirs.hasReducedRtcp;
    this.#remote = { ...theirs.transport, setup: this.#remote?.setup ?? theirs.transport.setup };
    this.#session?.setNegotiated(negotiated, theirs.hasReducedRtcp, this.#components.clock.nowMs());
    this.traceState(`remote description applied, ICE candidates in it: ${theirs.candidates.length}`);
    link.setRemote(this.#remote);
    for (const line of theirs.candidates) this.addCandidate(line);
    if (theirs.hasAllCandidates) link.addCandidate(null);
  }

  /** Reports any planned media that will not flow, so that missing load is never silent. */
  #checkNegotiated(negotiated: NegotiatedMedia, theirs: readonly RtcSection[]): void {
    const { sends } = this.party;
    const { sending, receiving } = negotiated;
    const refusals = refusalsOf(sends, negotiated, theirs, this.#init.requiredKinds);
    for (const { stream } of refusals) if (stream !== undefined) this.#init.expectations?.open(stream, 0);
    const shown = refusals.slice(0, REFUSALS_MAX);
    if (sending.audio === null && sending.video === null && receiving.length === 0 && shown.length > 0) {
      const side = refusals.every((refusal) => refusal.side === 'generator') ? 'generator' : 'target';
      this.failed({ side, cause: 'sdp-refused', detail: shown.map(({ detail }) => detail).join('; ') });
    } else for (const { detail, side } of shown) this.#init.onProblem('sdp-refused', detail, side);
    if (sending.video?.rids.length === 0 && (sends.video?.layers.length ?? 0) > 1)
      this.#init.onProblem('sdp-refused', 'the server does not accept simulcast, so only the largest layer is sent');
  }

  async #describe(transport: LinkParameters, sections: readonly RtcSection[]): Promise<string | null> {
    const { clock } = this.#components;
    const isTrickling = this.#init.onCandidate !== undefined;
    if (!isTrickling) await this.#gathered();
    if (this.#isClosed) return null;
    const included = isTrickling ? this.#candidates.slice(0, Math.max(0, this.#signaledCount)) : this.#candidates;
    if (isTrickling) clock.at(clock.nowMs(), () => this.#trickle());
    const candidates = included.filter((line) => line !== null);
    const description = {
      transport,
      sections,
      candidates,
      hasAllCandidates: included.includes(null),
      hasReducedRtcp: this.#hasReducedRtcp,
    };
    const sdp = writeRtcDescription(description, this.party.ssrc, ++this.#version);
    this.#init.history?.identify('iceUsername', transport.ufrag);
    if (!this.#init.isCall) this.#init.history?.addDescription('sent', sdp);
    return sdp;
  }

  async #gathered(): Promise<void> {
    if (this.#isClosed || this.#candidates.includes(null)) return;
    await new Promise<void>((resolve) => {
      this.#onGathered = resolve;
    });
  }

  #trickle(): void {
    const mid = this.#sections?.find(({ isRejected }) => !isRejected)?.mid ?? '0';
    this.#signaledCount = Math.max(0, this.#signaledCount);
    while (!this.#isClosed && this.#signaledCount < this.#candidates.length)
      this.#init.onCandidate?.(this.#candidates[this.#signaledCount++] ?? null, mid);
  }

  #onIceRestart(): void {
    this.isRestartingIce = true;
    this.#candidates = [];
    this.#signaledCount = -1;
  }

  /** Returns when the first offer/answer exchange completed, and records the signaling time once. */
  #markSignaled(): number {
    if (this.#signaledMs !== null) return this.#signaledMs;
    this.#signaledMs = this.#components.clock.nowMs();
    if (!this.#isClosed) this.#series.signalingMs.record(this.#signaledMs - this.#init.dueMs);
    return this.#signaledMs;
  }

  candidate(line: string | null): void {
    this.traceState(line === null ? 'ICE gathering complete' : `local ICE ${line}`);
    this.#candidates.push(line);
    if (this.#signaledCount >= 0) this.#trickle();
    if (line === null) this.#onGathered?.();
  }

  reached(atMs: number, kind: string, transport: IceTransport, address?: SessionAddress): void {
    if (address !== undefined) this.#init.history?.addAddress(address);
    const tag = this.#init.transport ?? (transport === 'udp' ? undefined : transport);
    if (this.#iceConnectedMs === null) this.#transport = tag;
    const series = this.#components.seriesOf(tag);
    this.traceState(`ICE connected through a ${kind} candidate${transport === 'udp' ? '' : ` over ${transport}`}`);
    series.countPath(kind);
    this.isRestartingIce = false;
    if (this.#iceConnectedMs === null) series.iceMs.record(Math.max(0, atMs - this.#markSignaled()));
    this.#iceConnectedMs ??= atMs;
  }

  secured(atMs: number): void {
    const { clock, links, schedule, onPair } = this.#components;
    const series = this.#series;
    const peer = this.#init;
    const link = this.#link;
    if (link === null || this.#negotiated === null) return;
    this.traceState('DTLS handshake complete');
    // What passes through node-datachannel has no kernel receive time.
    schedule.setPromptReading(this, peer.channels !== null || links.fallback !== null);
    series.dtlsMs.record(Math.max(0, atMs - (this.#iceConnectedMs ?? atMs)));
    series.joinMs.record(Math.max(0, atMs - peer.dueMs));
    this.#session = new MediaSession(
      {
        party: this.party,
        preferences: this.#preferences,
        publishers: this.#publishers,
        sent: this.#sent,
        rng: peer.rng,
        out: links.out,
        peer,
        link,
        isOverTcp: isTcpTransport(this.#transport),
        clock,
        schedule,
        series,
        onPair,
      },
      atMs,
    );
    this.#session.setNegotiated(this.#negotiated, this.#hasReducedRtcp, atMs);
    peer.onConnected(this.#transport);
  }

  rtp(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    this.#session?.onRtp(bytes, start, end, atMs);
  }

  rtcp(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    this.#session?.onRtcp(bytes.subarray(start, end), atMs);
  }

  rejected(kind: string): void {
    this.#series.reject(kind);
  }

  unsent(): void {
    this.#series.countUnsent();
  }

  channel(channel: DataChannel): void {
    this.#init.onChannel?.(channel);
  }

  failed(failure: LinkFailure): void {
    if (this.#isClosed) return;
    this.close();
    this.#init.onFailed(failure);
  }
}
