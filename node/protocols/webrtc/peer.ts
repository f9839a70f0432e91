// One peer connection, from its first description to its close. It opens its transports, creates and applies offers and
// answers, times the phases of the join, and starts a media session on each transport once that is secured.

import type { Clock } from '../../base/clock.ts';
import { networkCause } from '../../base/network-cause.ts';
import type { SessionAddress } from '../../base/trace/session-history.ts';
import type { Trace, TraceEvent } from '../../base/trace/trace.ts';
import { mergeTotals, NOTHING_RECEIVED, type ReceivedTotals } from '../clients/call-stats.ts';
import {
  type RtcBundle,
  type RtcDescription,
  type RtcIce,
  type RtcSection,
  readRtcDescription,
  writeRtcDescription,
} from '../media/sdp/sdp-webrtc.ts';
import { callAnswer, callOffer, withDtmf, withSpareVideo } from './call-sections.ts';
import { type IceTransport, isTcpTransport, parseCandidate } from './link/candidate.ts';
import type {
  DataChannel,
  LinkFailure,
  LinkParameters,
  NegotiatedChannel,
  NegotiatedChannelInit,
  WebrtcLink,
  WebrtcLinks,
} from './link/types.ts';
import { MediaSession } from './media-session.ts';
import { MediaTransport, negotiatedOn, remoteTransportsOf, type TransportOwner } from './media-transport.ts';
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
import type { PairQuality, PeerInit, PeerTransport } from './types.ts';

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
  readonly onClosed: (peer: PeerConnection) => void;
  readonly trace?: Trace | undefined;
}

const NOTHING_NEGOTIATED: NegotiatedMedia = { sending: { audio: null, video: null }, receiving: [] };

/** No method throws or rejects. Errors go to `onFailed`, and descriptions are null from then on. */
export class PeerConnection implements TransportOwner {
  readonly party: LocalParty;
  /** The address of the server's first candidate. Unlike the selected one, it is also known if ICE fails. */
  serverHost: string | undefined;
  readonly #init: PeerInit;
  readonly #components: PeerComponents;
  readonly #sent: PublisherSet | undefined;
  readonly #preferences: PublishPreferences = { isTalking: true, unwantedLayers: 0 };
  readonly #reception = { hasMedia: false };
  readonly #publishers = new Map<string, string | null>();
  /** The transport that the connection's series are tagged with: the required one, or else that of its first path. */
  #transport: IceTransport | undefined;
  /** Gathers the candidates of the connection. Any further transport is a fork of it. */
  readonly #first = new MediaTransport(this, [0]);
  #transports: readonly MediaTransport[] = [this.#first];
  /** Serializes the creation of descriptions. */
  #descriptionQueue: Promise<unknown> = Promise.resolve();
  #sections: readonly RtcSection[] | null = null;
  #version = 0;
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
  #hasConnected = false;
  /** What the closed transports have received. */
  #closedTotals = NOTHING_RECEIVED;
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

  /** Creates the initial offer or a later one. The sent tracks have the IDs `NAME-audio` and `NAME-video`. */
  offer({ restartsIce } = { restartsIce: false }): Promise<string | null> {
    return this.#enqueue(async () => {
      const link = await this.#offeringLink(restartsIce);
      this.#sections = this.#sectionsToOffer();
      return link && this.#describe('offer', this.#sections);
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
    for (const transport of restartsIce ? this.#transports : []) {
      if (transport.link === null) continue;
      this.#onIceRestart(transport);
      transport.link.restart();
    }
    return this.#first.link ?? this.#open(null);
  }

  /** In place of an offer. Resolves when the candidates have been gathered. */
  localTransport(restartsIce: boolean): Promise<PeerTransport | null> {
    return this.#enqueue(async () => {
      const link = await this.#offeringLink(restartsIce);
      await this.#gathered();
      if (link === null || this.#isClosed) return null;
      return { parameters: link.local, candidates: this.#candidates.filter((line) => line !== null) };
    });
  }

  /** In place of an answer. Resolves to false if the connection is closed. */
  async setRemoteTransport({ parameters, candidates }: PeerTransport): Promise<boolean> {
    const link = await this.#enqueue(() => this.#offeringLink(false));
    if (link === null || this.#isClosed) return false;
    const { ufrag } = link.local;
    this.#negotiated ??= NOTHING_NEGOTIATED;
    this.traceState(`remote parameters applied, ICE candidates in them: ${candidates.length}`);
    link.setRemote(parameters);
    if (link.local.ufrag !== ufrag) this.#onIceRestart(this.#first);
    for (const line of [...candidates, null]) this.addCandidate(line);
    this.#init.history?.identify('iceUsername', link.local.ufrag);
    this.#markSignaled();
    return true;
  }

  /** Sets the received tracks of a connection without descriptions. */
  setReceiving(receiving: readonly ReceiveParameters[]): void {
    this.#negotiated = { ...NOTHING_NEGOTIATED, receiving };
    for (const transport of this.#transports) this.#updateSession(transport, this.#components.clock.nowMs());
    for (const mid of this.#publishers.keys()) if (!receiving.some((line) => line.mid === mid)) this.#publishers.delete(mid);
  }

  /** Returns null before `localTransport` has resolved, or without `channels`. */
  createChannel(init: NegotiatedChannelInit): NegotiatedChannel | null {
    return this.#first.link?.createChannel?.(init) ?? null;
  }

  applyAnswer(sdp: string): void {
    const answer = this.#parseDescription(sdp, 'answer');
    if (answer === null) return;
    if (this.#first.link === null || this.#sections === null)
      return this.failed({ side: 'target', cause: 'sdp-garbage', detail: 'received an answer without an offer' });
    this.#apply(this.#sections, answer, 'answer');
    this.#markSignaled();
  }

  /** Answers the initial offer or a later one, which may add and remove streams. */
  answer(sdp: string): Promise<string | null> {
    return this.#enqueue(async () => {
      const offer = this.#parseDescription(sdp, 'offer');
      if (offer === null) return null;
      const accepted = answerSections(this.party, offer.sections);
      const [first = offer, second] = remoteTransportsOf(accepted, offer);
      if ((this.#first.link ?? (await this.#open(first.transport))) === null) return null;
      // A fork borrows only the relays that exist by then.
      if (second !== undefined) await this.#gathered();
      const sections = this.#init.isCall ? callAnswer(accepted, offer.sections, this.#wanted) : accepted;
      this.#sections = sections;
      this.#apply(sections, offer, 'offer');
      const text = await this.#describe('answer', sections);
      this.#markSignaled();
      return text;
    });
  }

  /** Applies the answer to an ICE restart that is only an SDP fragment (RFC 8840). */
  applyIceCredentials(ufrag: string, password: string): void {
    const { remote } = this.#first;
    if (this.#transports.length > 1) this.#failUnbundled('restart ICE with an SDP fragment: remove `ice.restartEvery`');
    else if (remote !== null) this.#first.setRemote({ ...remote, ufrag, password });
  }

  /** May be called at any time. Null marks the end of candidates. */
  addCandidate(line: string | null): void {
    // A trickled candidate does not say which m-line it is for, so only a single transport can use it.
    if (this.#transports.length === 1) this.#addCandidate(this.#first, line);
  }

  #addCandidate({ link }: MediaTransport, line: string | null): void {
    if (line !== null) this.serverHost ??= parseCandidate(line)?.host;
    if (link !== null) link.addCandidate(line);
    else if (this.#earlyCandidates.length < EARLY_CANDIDATES_MAX) this.#earlyCandidates.push(line);
  }

  /** Sets the publisher of an m-line at any time, overriding the description. Null means that it has none, so no media is expected. */
  setPublisher(mid: string, publisher: string | null): void {
    const previous = this.#publishers.get(mid);
    if (previous === publisher || (previous === undefined && this.#publishers.size >= PUBLISHERS_MAX)) return;
    if (previous !== undefined || publisher === null)
      this.#sessionOf(mid)?.subscriber.resetTrack(mid, this.#components.clock.nowMs(), publisher !== null);
    this.#publishers.set(mid, publisher);
  }

  /** Whether the last exchange lets the other side send audio. */
  get receivesAudio(): boolean {
    return this.#negotiated?.receiving.some(({ kind }) => kind === 'audio') === true;
  }

  get sendsVideo(): boolean {
    const video = this.#negotiated?.sending.video;
    return video != null && this.#sessionOf(video.mid) !== null;
  }

  /** An ICE restart has begun, and has not found a path yet. */
  get isRestartingIce(): boolean {
    return this.#transports.some(({ isRestartingIce }) => isRestartingIce);
  }

  /** Returns the number of videos that a call is offered, or null if it wants none or the bridge has never added an m-line for one. */
  countForwardedVideos(): number | null {
    const isForwarding = (this.#sections ?? []).filter(({ kind }) => kind === 'video').length > 1;
    if (!isForwarding || this.#wanted.video === 0 || this.#transports.some(({ session }) => session === null)) return null;
    return this.countVideoTracks();
  }

  /** Includes the tracks that have yet to start. */
  countVideoTracks(): number {
    return this.#sessions.reduce((sum, { subscriber }) => sum + subscriber.countVideoTracks(), 0);
  }

  /** Holds or resumes a call, from the next exchange on. As with JsSIP, a holding caller sends silence and video. */
  setHeld(isHeld: boolean): void {
    this.#preferences.isHeld = isHeld;
    this.setTalking(this.#isTalking);
  }

  /** Sends valid digits as telephone-events. Returns when they will have ended, or null if such events cannot be sent. */
  sendDtmf(digits: string): number | null {
    const session = this.#sessionOf(this.#negotiated?.sending.audio?.mid);
    const endMs = session?.describedPublisher?.sendDtmf(digits, this.#components.clock.nowMs()) ?? null;
    if (endMs !== null) this.traceState(`sending DTMF as telephone-events, digits: ${digits.length}`);
    return endMs;
  }

  sendKeyframe(): void {
    this.#sessionOf(this.#negotiated?.sending.video?.mid)?.describedPublisher?.sendKeyframe();
  }

  /** A participant starts out talking. */
  setTalking(isTalking: boolean): void {
    this.#isTalking = isTalking;
    this.#preferences.isTalking = isTalking && !this.#preferences.isHeld;
  }

  /** Sets whether the server wants a video layer, where 0 is the smallest. */
  setLayerWanted(layer: number, isWanted: boolean): void {
    if (isWanted) this.#preferences.unwantedLayers &= ~(1 << layer);
    else this.#preferences.unwantedLayers |= 1 << layer;
  }

  /** Returns the number of received audio tracks that have delivered a packet. */
  countAudioTracks(): number {
    return this.#sessions.reduce((sum, { subscriber }) => sum + subscriber.countAudioTracks(), 0);
  }

  /** Of all received tracks, or of one. After `close`, returns the final values of all. */
  totals(mid?: string): ReceivedTotals {
    if (mid !== undefined) return this.#sessionOf(mid)?.subscriber.totalsOf(mid) ?? NOTHING_RECEIVED;
    return mergeTotals([this.#closedTotals, ...this.#sessions.map((session) => session.totals())]);
  }

  /** With `endsTracks`, the received tracks are no longer expected, although the participant stays. */
  close({ endsTracks } = { endsTracks: false }): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.traceState('peer connection closed');
    this.#closedTotals = this.totals();
    for (const session of this.#sessions) session.close(this.#components.clock.nowMs());
    if (endsTracks) this.setReceiving([]);
    for (const transport of this.#transports) transport.close();
    this.#onGathered?.();
    this.#components.schedule.setPromptReading(this, false);
    this.#components.onClosed(this);
  }

  /** Reports a phase to `run --once` and to the history. */
  traceState(text: string): void {
    const event: TraceEvent = { kind: 'state', protocol: 'webrtc', text };
    this.#components.trace?.(event);
    this.#init.history?.add(event);
  }

  /** The error that has kept ICE from connecting so far. `onFailed` reports it only after the timeout. */
  get pendingFailure(): LinkFailure | null {
    return this.#transports.map(({ link }) => link?.pendingFailure).find((failure) => failure != null) ?? null;
  }

  get #sessions(): MediaSession[] {
    return this.#transports.flatMap(({ session }) => session ?? []);
  }

  #sessionOf(mid: string | undefined): MediaSession | null {
    const carriesIt = ({ indexes }: MediaTransport): boolean => indexes.some((index) => this.#sections?.[index]?.mid === mid);
    return (this.#transports.find((each) => each !== this.#first && carriesIt(each)) ?? this.#first).session;
  }

  #sectionsOn({ indexes }: MediaTransport): RtcSection[] {
    return indexes.flatMap((index) => this.#sections?.[index] ?? []);
  }

  get series(): PeerSeries {
    return this.#components.seriesOf(this.#transport);
  }

  #enqueue<Result>(describe: () => Promise<Result | null>): Promise<Result | null> {
    const text = this.#descriptionQueue.then(() => (this.#isClosed ? null : describe()));
    // The result is dropped, because it would otherwise be retained for the lifetime of the connection.
    this.#descriptionQueue = text.then(() => {});
    return text;
  }

  async #open(offered: LinkParameters | null): Promise<WebrtcLink | null> {
    const { links, schedule, admitTarget } = this.#components;
    // Each round trip of ICE and DTLS counts toward the join time.
    schedule.setPromptReading(this, true);
    try {
      const link = await links.open({ ...this.#init, offered, admitTarget, listener: this.#first });
      if (this.#isClosed) link.close();
      else this.#first.link = link;
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      this.failed({ ...networkCause(error), detail: error.message });
    }
    for (const line of this.#earlyCandidates.splice(0)) this.#first.link?.addCandidate(line);
    return this.#first.link;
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

  #apply(ours: readonly RtcSection[], theirs: RtcDescription, type: 'offer' | 'answer'): void {
    const remotes = remoteTransportsOf(ours, theirs);
    this.#arrangeTransports(remotes, ours, type);
    if (this.#isClosed) return;
    const agreed = negotiateMedia(this.party, ours, theirs.sections);
    const negotiated = this.#init.isCall ? withSpareVideo(agreed, ours) : agreed;
    if (this.#negotiated === null) this.#checkNegotiated(negotiated, theirs.sections);
    if (this.#isClosed) return;
    if (negotiated.sending.audio !== null) this.#init.history?.identify('ssrc', this.party.ssrc);
    if (negotiated.sending.video !== null) this.#init.history?.identify('ssrc', videoSource(this.party, 0).ssrc);
    this.#negotiated = negotiated;
    this.#hasReducedRtcp = theirs.hasReducedRtcp;
    this.traceState(`remote description applied, ICE candidates in it: ${theirs.candidates.length}`);
    for (const transport of this.#transports) {
      const { transport: remote, candidates, hasAllCandidates } = remotes.find(({ indexes }) => indexes === transport.indexes) as RtcIce;
      if (type === 'offer' && transport.remote !== null && transport.remote.ufrag !== remote.ufrag) this.#onIceRestart(transport);
      this.#updateSession(transport, this.#components.clock.nowMs());
      transport.setRemote(remote);
      for (const line of candidates) this.#addCandidate(transport, line);
      if (hasAllCandidates) this.#addCandidate(transport, null);
    }
  }

  /** Opens and closes transports until there is one for each of `remotes`, or fails the connection. */
  #arrangeTransports(remotes: readonly RtcBundle[], ours: readonly RtcSection[], type: 'offer' | 'answer'): void {
    const first = this.#first;
    const unassigned = new Set(remotes);
    for (const transport of this.#transports) {
      // A transport stays with its m-lines, and the only one can take any.
      const continued = [...unassigned].find(({ indexes }) => indexes.some((index) => transport.indexes.includes(index)));
      const remote = continued ?? (this.#transports.length === 1 ? remotes[0] : undefined);
      if (remote !== undefined) {
        unassigned.delete(remote);
        transport.indexes = remote.indexes;
      } else if (transport === first) return this.#failUnbundled('continue after the first m-line has been removed');
      else this.#closeTransport(transport);
    }
    for (const remote of unassigned) {
      if (this.#init.onCandidate !== undefined) return this.#failUnbundled('trickle its candidates: set `ice.trickle: false`');
      // No candidate can follow in a call, or after the end of candidates.
      if (remote.candidates.length === 0 && (this.#init.isCall || remote.hasAllCandidates))
        return this.failed({
          side: 'target',
          cause: 'sdp-no-bundle',
          detail: `the ${type} has an m-line with neither BUNDLE nor candidates`,
        });
      if (remote.candidates.length === 0) return this.#failUnbundled('use trickled candidates, and an m-line has no others');
      const isFirstOfKind = (index: number): boolean => ours.findIndex(({ kind }) => kind === ours[index]?.kind) === index;
      if (type === 'answer' && this.#negotiated === null && !remote.indexes.some(isFirstOfKind))
        return this.#failUnbundled('offer several m-lines of one kind: subscribe to one audio and one video stream');
      const transport = new MediaTransport(this, remote.indexes);
      transport.link = first.link?.fork({ offered: type === 'offer' ? remote.transport : null, listener: transport }) ?? null;
      if (transport.link === null) return this.#failUnbundled('use node-datachannel, as it does for data channels and without OpenSSL');
      this.#transports = [...this.#transports, transport];
    }
  }

  #closeTransport(transport: MediaTransport): void {
    const { session } = transport;
    const nowMs = this.#components.clock.nowMs();
    session?.setNegotiated(NOTHING_NEGOTIATED, this.#hasReducedRtcp, nowMs);
    if (session !== null) this.#closedTotals = mergeTotals([this.#closedTotals, { ...session.totals(), jitterMs: 0 }]);
    session?.close(nowMs);
    transport.close();
    this.#transports = this.#transports.filter((each) => each !== transport);
    this.#connectIfSecured(nowMs);
  }

  #failUnbundled(limit: string): void {
    this.failed({
      side: 'generator',
      cause: 'sdp-no-bundle',
      detail: `the server does not bundle all m-lines, so the participant cannot ${limit}`,
    });
  }

  #updateSession(transport: MediaTransport, sinceMs: number): void {
    const all = this.#negotiated ?? NOTHING_NEGOTIATED;
    const negotiated = this.#transports.length === 1 ? all : negotiatedOn(all, this.#sectionsOn(transport));
    transport.session?.setNegotiated(negotiated, this.#hasReducedRtcp, sinceMs);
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

  async #describe(type: 'offer' | 'answer', sections: readonly RtcSection[]): Promise<string | null> {
    const { clock } = this.#components;
    const isTrickling = this.#init.onCandidate !== undefined;
    if (!isTrickling) await this.#gathered();
    if (this.#isClosed) return null;
    const included = isTrickling ? this.#candidates.slice(0, Math.max(0, this.#signaledCount)) : this.#candidates;
    if (isTrickling) clock.at(clock.nowMs(), () => this.#trickle());
    const candidates = included.filter((line) => line !== null);
    const bundleOf = (transport: MediaTransport): RtcBundle => ({
      indexes: transport.indexes,
      transport: transport.localParameters(type) as LinkParameters,
      candidates,
      hasAllCandidates: included.includes(null),
    });
    const bundles = this.#transports.length === 1 ? undefined : this.#transports.map(bundleOf);
    const description = { ...bundleOf(this.#first), bundles, sections, hasReducedRtcp: this.#hasReducedRtcp };
    const sdp = writeRtcDescription(description, this.party.ssrc, ++this.#version);
    this.#init.history?.identify('iceUsername', description.transport.ufrag);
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

  #onIceRestart(transport: MediaTransport): void {
    transport.isRestartingIce = true;
    if (transport !== this.#first) return;
    this.#candidates = [];
    this.#signaledCount = -1;
  }

  /** Returns when the first offer/answer exchange completed, and records the signaling time once. */
  #markSignaled(): number {
    if (this.#signaledMs !== null) return this.#signaledMs;
    this.#signaledMs = this.#components.clock.nowMs();
    if (!this.#isClosed) this.series.signalingMs.record(this.#signaledMs - this.#init.dueMs);
    return this.#signaledMs;
  }

  candidate(line: string | null): void {
    this.traceState(line === null ? 'ICE gathering complete' : `local ICE ${line}`);
    this.#candidates.push(line);
    if (this.#signaledCount >= 0) this.#trickle();
    if (line === null) this.#onGathered?.();
  }

  reached(connected: MediaTransport, atMs: number, kind: string, transport: IceTransport, address: SessionAddress): void {
    this.#init.history?.addAddress(address);
    const tag = this.#init.transport ?? (transport === 'udp' ? undefined : transport);
    if (this.#iceConnectedMs === null) this.#transport = tag;
    const series = this.#components.seriesOf(tag);
    this.traceState(`ICE connected through a ${kind} candidate${transport === 'udp' ? '' : ` over ${transport}`}`);
    series.countPath(kind);
    connected.hasPath = true;
    connected.isRestartingIce = false;
    if (this.#iceConnectedMs !== null || !this.#transports.every(({ hasPath }) => hasPath)) return;
    series.iceMs.record(Math.max(0, atMs - this.#markSignaled()));
    this.#iceConnectedMs = atMs;
  }

  secured(transport: MediaTransport, atMs: number): void {
    const { clock, links, schedule, onPair } = this.#components;
    const peer = this.#init;
    const { link } = transport;
    if (link === null || this.#negotiated === null) return;
    this.traceState('DTLS handshake complete');
    const isOnlyVideo = this.#transports.length > 1 && this.#sectionsOn(transport).every(({ kind }) => kind === 'video');
    transport.session = new MediaSession(
      {
        party: this.party,
        rtcpSsrc: isOnlyVideo ? videoSource(this.party, 0).ssrc : this.party.ssrc,
        preferences: this.#preferences,
        publishers: this.#publishers,
        reception: this.#reception,
        sent: this.#sent,
        rng: peer.rng,
        out: links.out,
        peer,
        link,
        isOverTcp: isTcpTransport(this.#transport),
        clock,
        schedule,
        series: this.series,
        onPair,
      },
      atMs,
    );
    this.#updateSession(transport, atMs);
    this.#connectIfSecured(atMs);
  }

  /** As in a browser, the connection is established once all its transports are. */
  #connectIfSecured(atMs: number): void {
    if (this.#hasConnected || this.#transports.some(({ session }) => session === null)) return;
    this.#hasConnected = true;
    const { links, schedule } = this.#components;
    const peer = this.#init;
    // What passes through node-datachannel has no kernel receive time.
    schedule.setPromptReading(this, peer.channels !== null || links.fallback !== null);
    this.series.dtlsMs.record(Math.max(0, atMs - (this.#iceConnectedMs ?? atMs)));
    this.series.joinMs.record(Math.max(0, atMs - peer.dueMs));
    peer.onConnected(this.#transport);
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
