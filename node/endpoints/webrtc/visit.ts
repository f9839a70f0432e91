// One attempt to attend a meeting, from the first request to the teardown. A visit owns the peer connections that its
// signaling opens, decides when the participant has joined and whether it stayed to the end, and closes everything. The
// first failure ends it, and the participant decides whether to reconnect.

import type { EndpointContext } from '../../api/endpoint.ts';
import { assert } from '../../base/assert.ts';
import type { TimerEntry } from '../../base/clock.ts';
import { hostOf, hostPortOf } from '../../base/host-port.ts';
import { CONNECTION_CUT } from '../../base/network-cause.ts';
import type { Rng } from '../../base/rng.ts';
import type { TemplateValues } from '../../plan/template.ts';
import type { CookieJar } from '../../protocols/http/cookies.ts';
import { audioListenerOf, mediaHistoryOf } from '../../protocols/media/history/media-history.ts';
import { SendStamps } from '../../protocols/media/send-stamp.ts';
import { attendMeeting, type MeetingMember } from '../../protocols/meetings/member.ts';
import { DELIVERY_INTERVAL_MS, type TrackExpectations } from '../../protocols/webrtc/expectations.ts';
import { servesTransport } from '../../protocols/webrtc/link/address-gate.ts';
import { type IceTransport, isRelayTransport } from '../../protocols/webrtc/link/candidate.ts';
import type { IceServer } from '../../protocols/webrtc/link/types.ts';
import type { PeerConnection } from '../../protocols/webrtc/peer.ts';
import { PUBLISH_PROFILES } from '../../protocols/webrtc/profiles.ts';
import type { PeerInit, RtcMediaKind } from '../../protocols/webrtc/types.ts';
import { serverLabels, transportLabels } from '../../stats/attempt-rows.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import type { VisitControls } from './controls.ts';
import { DataMessages } from './data-messages.ts';
import type { WebrtcGroup } from './group.ts';
import { meetingCallOf } from './meeting-call.ts';
import { MuteSwitch } from './mute-switch.ts';
import { TRACK_KINDS } from './publish-subscribe.ts';
import { SignalingClient } from './signaling-client.ts';
import { SpeakerTurns, type VisitContext } from './speaker-turns.ts';
import { iceTargetOf } from './targets.ts';
import type { CallProgress, OpenPeerOptions, SignalingHost, SignalingSession } from './types.ts';
import { VisitError, type VisitFailure, visitTargetError } from './visit-error.ts';

export interface VisitInit {
  readonly context: EndpointContext;
  readonly expectations: TrackExpectations;
  readonly captured: TemplateValues;
  readonly cookies: CookieJar;
  readonly kept: Map<string, string>;
  readonly dueMs: number;
  /** Present if a script controls the participant. */
  readonly controls?: VisitControls | undefined;
}

export interface VisitEnd {
  readonly hadJoined: boolean;
  /** Null if the participant left voluntarily. */
  readonly failure: VisitFailure | null;
}

/** Fraction of the grace period that the teardown may use. */
const TEARDOWN_GRACE_FRACTION = 0.5;
/** Anything outstanding for this long when the participant leaves counts as a server failure. */
const OVERDUE_MS = 2_000;
/** Delay between the leave request and closing the peer connections, after which the server may forget the session. */
const HEAD_START_MS = 100;
/** A server that hangs up may close DTLS first. Its signaling has this long to give the reason. */
const HANG_UP_WAIT_MS = 1_000;
/** Time limit for the closing handshake of the WebSocket, which Asterisk can delay for many seconds. */
const DISCONNECT_WAIT_MS = 1_000;
const ICE_SERVERS_MAX = 4;

const isClosing = ({ cause }: VisitFailure): boolean => cause.startsWith('closed-');
/** Causes that mean the server no longer has the session or handle. */
const SESSION_GONE_CAUSES = ['status-404', 'status-410', 'janus-458', 'janus-459'];
const isRejection = ({ cause }: VisitFailure): boolean =>
  /^(restart-refused|status-|janus-)/.test(cause) && !SESSION_GONE_CAUSES.includes(cause);

export class Visit implements SignalingHost {
  readonly context: EndpointContext;
  readonly name: string;
  readonly rng: Rng;
  readonly client: SignalingClient;
  readonly kept: Map<string, string>;
  readonly turns: SpeakerTurns | null;
  roster?: { readonly size: number };
  readonly #group: WebrtcGroup;
  readonly #init: VisitInit;
  readonly #visitContext: VisitContext;
  readonly #messages: DataMessages | null;
  readonly #session: SignalingSession;
  readonly #peers: PeerConnection[] = [];
  readonly #member: MeetingMember | null;
  readonly #ended = Promise.withResolvers<VisitEnd>();
  #state: 'active' | 'leaving' | 'ended' = 'active';
  #disconnectTimer: TimerEntry | null = null;
  #closePeersTimer: TimerEntry | null = null;
  /** The only transport that the participant may use, if it is restricted. */
  readonly #transport: IceTransport | undefined;
  /** The transport under which the visit's outcome is counted. */
  #transportTag: IceTransport | undefined;
  #mediaHost: string | undefined;
  #hasConnected = false;
  #hasJoined = false;
  /** The event of `joinedWhen` has occurred. */
  #hasReachedMilestone = false;
  /** Null unless the visit is a telephone call. */
  #callState: 'dialing' | 'answered' | 'held' | null = null;
  #heldSinceMs: number | null = null;
  readonly #mute = new MuteSwitch();
  #hasMedia = false;
  /** When the server first promised media, plus the length of past holds. */
  #mediaExpectedSinceMs = Number.POSITIVE_INFINITY;
  /** When a data channel became due. */
  #dataExpectedSinceMs: number;
  /** A failure that occurred before the teardown. */
  #failure: VisitFailure | null = null;

  constructor(group: WebrtcGroup, init: VisitInit) {
    const { context, captured, cookies } = init;
    const { options, clock, series } = group;
    this.#group = group;
    this.#init = init;
    this.context = context;
    this.#dataExpectedSinceMs = init.dueMs;
    this.name = context.values['endpoint.id'] ?? String(context.endpointIndex);
    this.rng = context.rng;
    this.#transport = group.transportOf(context.endpointIndex);
    this.#transportTag = this.#transport;
    this.kept = init.kept;
    this.client = new SignalingClient(group, { context, captured, cookies, onError: (error) => this.#onError(error) });
    this.#visitContext = { name: this.name, client: this.client, context, clock, series };
    this.turns = options.turns === undefined ? null : new SpeakerTurns(options.turns, this.#visitContext);
    this.#messages =
      options.data === undefined ? null : new DataMessages({ ...options.data, ...group.dataSenders }, this.#visitContext, init.controls);
    this.#session = group.createSession(this);
    const isHeld = (): boolean => this.#callState === 'held';
    const countRoomPublishers = (): number | null => this.roster?.size ?? null;
    this.#member = attendMeeting(context, meetingCallOf(group, init.dueMs, this.#peers, isHeld, countRoomPublishers));
  }

  run(): Promise<VisitEnd> {
    const { joinTimeout } = this.#group.options;
    this.client.at(this.#init.dueMs + joinTimeout, () => {
      if (this.#hasJoined) return;
      const failure = this.#pendingFailure();
      if (failure !== null) throw new VisitError(failure);
      throw visitTargetError('join-timeout', `${this.#describeMissing()} within ${joinTimeout} ms`);
    });
    void this.client.attempt(() => this.#session.join());
    return this.#ended.promise;
  }

  leave(): void {
    const { leaving, graceMs } = this.#init.context;
    // A call that is hanging up already may finish doing so.
    if (leaving !== 'now' && this.#state === 'leaving' && this.#callState !== null) return;
    if (leaving === 'now' || this.#state !== 'active') return this.#end(null);
    this.#failure = this.#overdueFailureAt(this.#group.clock.nowMs());
    this.#tearDown(Math.min(graceMs * TEARDOWN_GRACE_FRACTION, this.#group.timeoutMs));
  }

  cut(): void {
    this.#end(CONNECTION_CUT);
  }

  setMuted(isMuted: boolean): void {
    this.#mute.setMuted(isMuted);
    this.turns?.abandonSwitch();
  }

  beginCall(): CallProgress {
    this.#callState = 'dialing';
    return {
      answered: () => {
        this.#callState = 'answered';
        this.#joinIfReady();
      },
      enterMeeting: () => this.#member?.enter(),
      member: this.#member,
      setHeld: (isHeld) => {
        if (isHeld === (this.#callState === 'held')) return;
        const nowMs = this.#group.clock.nowMs();
        this.#member?.interrupt();
        this.#mediaExpectedSinceMs += nowMs - (this.#heldSinceMs ?? nowMs);
        this.#heldSinceMs = isHeld ? nowMs : null;
        this.#callState = isHeld ? 'held' : 'answered';
      },
    };
  }

  handOver(): void {
    const { context, expectations, controls } = this.#init;
    const { timeoutMs } = this.#group;
    assert(controls?.ortc != null, 'only a client has the signaling ortc');
    // The time of a failed join must count, or the script's own socket would show the stream as fully delivered.
    context.expect('connection', { withinMs: Number.POSITIVE_INFINITY });
    const microphone = controls.microphoneOf(controls.ortc);
    this.turns?.begin(microphone);
    controls.ortc.begin({
      ...this.#visitContext,
      expectations,
      timeoutMs,
      openPeer: (options) => this.openPeer(options),
      expectMedia: () => this.expectMedia(),
      isActive: () => this.#state === 'active',
    });
  }

  expectMedia(): void {
    this.#mediaExpectedSinceMs = Math.min(this.#mediaExpectedSinceMs, this.#group.clock.nowMs());
  }

  deferData(): () => void {
    this.#dataExpectedSinceMs = Number.POSITIVE_INFINITY;
    return () => {
      if (Number.isFinite(this.#dataExpectedSinceMs)) return;
      this.#dataExpectedSinceMs = this.#group.clock.nowMs();
      this.#measureData();
    };
  }

  #measureData(): void {
    const { clock, timeoutMs } = this.#group;
    const messages = this.#messages;
    if (messages === null || !this.#hasJoined || !Number.isFinite(this.#dataExpectedSinceMs)) return;
    // As with tracks, a session that ends before the first measurement has expected nothing.
    this.client.at(clock.nowMs() + DELIVERY_INTERVAL_MS / 2, () =>
      messages.measureDelivery(this.#init.expectations.open('data', timeoutMs)),
    );
  }

  expectOffer(kind: RtcMediaKind, name: string, isMissing: () => boolean): void {
    const { clock, timeoutMs } = this.#group;
    const { context, expectations } = this.#init;
    const deadlineMs = clock.nowMs() + timeoutMs;
    const check = (earlier?: Expectation): void => {
      if (!isMissing()) return earlier && expectations.close(earlier);
      const expectation = earlier ?? expectations.open(`${kind}-in`, deadlineMs - clock.nowMs());
      this.client.at(clock.nowMs() + DELIVERY_INTERVAL_MS, () => check(expectation));
    };
    this.client.at(clock.nowMs() + OVERDUE_MS, () => check());
    this.client.at(deadlineMs, () => {
      if (isMissing() && !expectations.allowsSilence(`${kind}-in`, false))
        context.fail('no-media', `subscribed, but no offer of ${name} within ${timeoutMs} ms`);
    });
  }

  openPeer(peerOptions: OpenPeerOptions): PeerConnection {
    if (this.#state !== 'active') throw new VisitError(null);
    const { peers, options, sendsOf, series, clock, timeoutMs } = this.#group;
    const { isSending, onCandidate } = peerOptions;
    // A channel is opened even if nothing is sent, because Janus forwards messages only to peers that have one.
    const { channels = options.data === undefined ? null : [options.data.label] } = peerOptions;
    const isRelayOnly = options.ice.relayOnly || (peerOptions.isRelayForced === true && this.#transport === undefined);
    const init: PeerInit = {
      name: this.name,
      rng: this.rng,
      impairedLink: this.#init.context.impairedLink,
      dueMs: peerOptions.isLate ? clock.nowMs() : this.#init.dueMs,
      sends: isSending ? sendsOf(this.#init.context.endpointIndex) : PUBLISH_PROFILES.viewer,
      receives: peerOptions.receives ?? { audio: 0, video: 0 },
      history: this.client.history,
      isCall: this.#callState !== null,
      requiredKinds: this.#requiredKinds(peerOptions),
      toward: hostOf(hostPortOf(peerOptions.url) ?? ''),
      iceServers: this.#iceServers(peerOptions.iceServers ?? [], isRelayOnly || isRelayTransport(this.#transport)),
      isRelayOnly,
      transport: this.#transport,
      tls: this.#group.link,
      ports: options.ice.ports,
      channels,
      timeoutMs,
      expectations: this.#init.expectations,
      expectsReports: options.expectReports,
      sampleVideo: this.#group.pictures.of(this.#init.context),
      stamps: new SendStamps(this.#group.runId, this.#init.context.runStartMs),
      ...(this.#member && { voice: this.#member.voice, judge: this.#member }),
      camera: this.#member?.camera,
      watchVideo: this.#member?.viewer?.watchVideo,
      listener: audioListenerOf(this.context, this.#member),
      mediaHistory: mediaHistoryOf(this.context),
      ...(onCandidate && { onCandidate }),
      onConnected: (transport) => {
        this.#hasConnected = true;
        if (!this.#hasJoined) this.#transportTag = transport;
        peerOptions.onConnected?.();
        if (peerOptions.publishers !== undefined) this.#onMilestone('connection');
        if (!isSending) return;
        const microphone = this.#mute.connect(this.#init.controls?.microphoneOf(peer) ?? peer);
        this.turns?.begin(microphone);
        this.#onMilestone('connection');
      },
      onScore: (kind, score, publisher) => {
        // An outage scores 1.
        if (score > 1) this.#messages?.onMediaFrom(publisher);
        if (kind === 'audio') this.#init.controls?.scored(score);
        this.#init.context.reportScore?.(kind, score);
      },
      onMedia: () => {
        if (!this.#hasMedia) peer.traceState('first media packet received');
        this.#hasMedia = true;
        this.#onMilestone('media');
      },
      onChannel: (channel) => {
        peer.traceState(`data channel ${channel.label} open`);
        this.#messages?.attach(channel, isSending && channel.label === channels?.[0], peerOptions.envelope);
        this.#onMilestone('data channel');
      },
      onProblem: (cause, detail, side = 'target') => {
        if (this.#state !== 'active') return;
        if (cause === 'no-media') this.#mediaExpectedSinceMs = this.#init.dueMs;
        this.#report({ side, cause, example: detail });
      },
      onFailed: ({ side, cause, detail }) => {
        // Servers close the connection of a participant that is leaving.
        if (this.#state !== 'active') return;
        const fail = (): void => this.#fail({ side, cause, example: detail });
        if (cause === 'dtls-closed' && this.#callState !== null) this.client.at(clock.nowMs() + HANG_UP_WAIT_MS, fail);
        else fail();
      },
    };
    const peer = peers.open(init, peerOptions.publishers);
    this.#peers.push(peer);
    this.#init.controls?.peerOpened(peer);
    series.connections.add(1);
    series.fallback?.add(1);
    return peer;
  }

  /** Except in a call, a default subscription requires nothing, because the server may be one that only ingests. */
  #requiredKinds({ receives, isRenegotiated }: OpenPeerOptions): RtcMediaKind[] {
    const isRequired = this.#group.options.subscribe !== undefined || this.#callState !== null;
    if (receives === undefined || isRenegotiated || !isRequired) return [];
    return TRACK_KINDS.filter((kind) => receives[kind] > 0 && !this.#init.expectations.allowsSilence(`${kind}-in`, false));
  }

  /**
   * Uses the behavior's ICE servers if there are any. Otherwise uses the advertised ones that are allowed targets,
   * because many servers advertise public ones. If a relay is needed and none is allowed, the link gets the refused
   * ones, so that its error names the target to add.
   */
  #iceServers(advertised: readonly IceServer[], needsRelay: boolean): IceServer[] {
    const { iceServers } = this.#group;
    const { client } = this;
    if (iceServers.length === 0) {
      const usable = advertised.filter(({ url }) => servesTransport(url, this.#transport) && (!needsRelay || /^turns?:/i.test(url)));
      const allowed = usable.filter(({ url }) => client.isTarget(iceTargetOf(url)));
      return (needsRelay && allowed.length === 0 ? usable : allowed).slice(0, ICE_SERVERS_MAX);
    }
    return iceServers.map(({ url, username, credential, serverName }) => ({
      url: client.render(url),
      username: client.render(username),
      credential: client.render(credential),
      serverName,
    }));
  }

  #onMilestone(milestone: WebrtcGroup['joinedWhen']): void {
    this.#hasReachedMilestone ||= milestone === this.#group.joinedWhen;
    this.#joinIfReady();
  }

  #joinIfReady(): void {
    const { series, options, clock } = this.#group;
    if (!this.#hasReachedMilestone || this.#callState === 'dialing' || this.#hasJoined || this.#state !== 'active') return;
    this.#hasJoined = true;
    if (this.#callState === null) this.#member?.enter();
    this.#group.hasAnyJoined = true;
    series.outcomesOf(this.#transportTag).joinFailed.add(false);
    this.#init.context.joined();
    this.context.reportDuration?.('call setup', clock.nowMs() - this.#init.dueMs);
    this.#init.context.session?.('up');
    const { expectations } = this.#init;
    this.#measureData();
    if (expectations.hasOrphans) this.client.at(clock.nowMs() + 2 * OVERDUE_MS, () => expectations.closeOrphans());
    if (options.ice.restartEvery !== undefined) this.#restartIceAfter(options.ice.restartEvery);
  }

  /** A rejected restart leaves the old path intact (RFC 9725, 4.3). The participant keeps using it and stops restarting. */
  #restartIceAfter(pauseMs: number): void {
    this.client.at(this.#group.clock.nowMs() + pauseMs, async () => {
      try {
        // Another restart would cancel the timeout of one that is failing.
        if (!this.#peers.some((peer) => peer.isRestartingIce)) await this.#session.restartIce?.();
        this.#restartIceAfter(pauseMs);
      } catch (error) {
        if (!(error instanceof VisitError) || error.failure === null || !isRejection(error.failure)) throw error;
        if (this.#state === 'active') this.#report({ ...error.failure, cause: 'restart-refused' });
      }
    });
  }

  #pendingFailure(): VisitFailure | null {
    const [failure] = this.#peers.flatMap(({ pendingFailure }) => pendingFailure ?? []);
    return failure === undefined
      ? (this.#session.pendingFailure?.() ?? null)
      : { side: failure.side, cause: failure.cause, example: failure.detail };
  }

  #describeMissing(): string {
    const { oldestPendingRequest } = this.client;
    return oldestPendingRequest === undefined ? `no ${this.#group.joinedWhen}` : `no response to ${oldestPendingRequest}`;
  }

  /**
   * Returns the failure for anything overdue when the participant leaves. A participant that only just started is
   * excused, unless no participant of the group has joined.
   */
  #overdueFailureAt(nowMs: number): VisitFailure | null {
    const overdue = (cause: string, missing: string, sinceMs: number): VisitFailure => ({
      side: 'target',
      cause,
      example: `${missing} for ${Math.round(nowMs - sinceMs)} ms, then the participant left`,
    });
    const { dueMs } = this.#init;
    if (!this.#hasJoined) {
      if (nowMs - dueMs < OVERDUE_MS && this.#group.hasAnyJoined) return null;
      return this.#pendingFailure() ?? overdue('not-joined', this.#describeMissing(), dueMs);
    }
    // If only one kind is optional, the delivery account still misses the other.
    const mayLackMedia = (['audio-in', 'video-in'] as const).some((stream) => this.#init.expectations.allowsSilence(stream, false));
    if (!this.#hasMedia && !mayLackMedia && (this.#heldSinceMs ?? nowMs) - this.#mediaExpectedSinceMs >= OVERDUE_MS)
      return overdue('no-media', 'no media at all', this.#mediaExpectedSinceMs);
    const isDataOverdue = this.#messages?.isOpen === false && nowMs - this.#dataExpectedSinceMs >= 2 * OVERDUE_MS;
    return isDataOverdue ? overdue('data-refused', 'no data channel', this.#dataExpectedSinceMs) : null;
  }

  #onError(error: unknown): void {
    if (!(error instanceof VisitError)) {
      this.#ended.reject(error);
      return this.#end(null);
    }
    const { failure } = error;
    if (failure === null) return;
    if (this.#state === 'active') return this.#fail(failure);
    // A refused connection during teardown means that the server was already gone. Other teardown errors do not fail
    // the visit.
    if (failure.cause === 'connect-refused' || !this.#hasJoined) return this.#end(isClosing(failure) ? null : failure);
    if (this.#state === 'leaving' && !isClosing(failure)) this.#report(failure);
    this.#end(null);
  }

  #fail(failure: VisitFailure): void {
    if (this.#session.outlivesConnections !== true) return this.#end(failure);
    this.#failure = failure;
    this.#tearDown(OVERDUE_MS);
  }

  #tearDown(limitMs: number): void {
    const { client } = this;
    this.#state = 'leaving';
    this.#member?.close();
    const { clock } = this.#group;
    // Media stops on time, however slowly the server responds.
    this.#closePeersTimer = clock.at(clock.nowMs() + HEAD_START_MS, () => this.#closePeers());
    client.finishAt(clock.nowMs() + limitMs, () => {
      const { oldestPendingRequest } = client;
      if (limitMs >= Math.min(OVERDUE_MS, this.#group.timeoutMs) && oldestPendingRequest !== undefined) {
        this.#group.series.request(oldestPendingRequest, null, true, limitMs);
        this.#init.context.fail(UNANSWERED, `${oldestPendingRequest}: no response for ${limitMs} ms`);
      }
      this.#end(null);
    });
    void client.attempt(async () => {
      await this.#session.leave();
      if (!client.isConnected) return this.#end(null);
      this.#disconnectTimer = clock.at(clock.nowMs() + DISCONNECT_WAIT_MS, () => this.#end(null));
      client.disconnect();
    });
  }

  #report({ side, cause, example, fields }: VisitFailure): void {
    const { context } = this.#init;
    if (side === 'target') context.fail(cause, example, fields);
    else context.reportGeneratorError(cause, example);
  }

  #closePeers(): void {
    if (this.#closePeersTimer !== null) this.#group.clock.cancel(this.#closePeersTimer);
    this.#mediaHost ??= this.#peers.find((peer) => peer.serverHost !== undefined)?.serverHost;
    for (const peer of this.#peers.splice(0)) peer.close();
  }

  #end(latest: VisitFailure | null): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    if (this.#disconnectTimer !== null) this.#group.clock.cancel(this.#disconnectTimer);
    this.#member?.close();
    const series = this.#group.series.outcomesOf(this.#transportTag);
    const failure = this.#failure ?? latest;
    this.#session.close?.(failure);
    this.client.close();
    this.#closePeers();
    if (failure !== null) this.#report(failure);
    const labels = [this.client.server ?? [], serverLabels(this.#mediaHost, 'media'), transportLabels(this.#transport)].flat();
    const isCounted = failure === null ? this.#hasJoined : failure.side !== 'generator';
    if (isCounted) this.#init.context.countAttempt?.('call', failure !== null, { labels });
    if (this.#hasJoined) series.dropped.add(failure !== null);
    else if (failure !== null) {
      series.joinFailed.add(true);
      if (this.#transport === undefined && !this.#hasConnected) this.#group.series.countUnconnected();
    }
    this.#ended.resolve({ hadJoined: this.#hasJoined, failure });
  }
}
