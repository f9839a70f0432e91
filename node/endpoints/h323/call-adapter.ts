// Adapts an H.323 call to the protocol-independent `Call` interface. Stack events become listener calls, hold is an
// empty capability set, a DTMF digit is a userInputIndication, and the media streams follow the logical channels.

import { addressText } from '../../base/host-port.ts';
import type { MediaGroup } from '../../protocols/calls/media-group.ts';
import type { CallRequestSeries, CallSeries } from '../../protocols/calls/metrics.ts';
import type { NegotiatedStream } from '../../protocols/calls/negotiated-stream.ts';
import { type CallStreams, DECLINED_FILE, UNSENDABLE_FILE } from '../../protocols/calls/streams.ts';
import type { Call, CallFailure, CallListener, IncomingCall } from '../../protocols/calls/types.ts';
import type { H245Request } from '../../protocols/h323/control/types.ts';
import type { H323Call, H323CallEvent, H323EventListener, H323Failure, H323IncomingCall } from '../../protocols/h323/types.ts';
import { type AttemptRoute, serverLabels } from '../../stats/attempt-rows.ts';
import { type H323MediaOffers, streamsForChannels } from './channels.ts';
import type { H323Options } from './options.ts';

export interface H323CallGroup {
  readonly options: H323Options;
  readonly series: CallSeries & CallRequestSeries;
  readonly media: MediaGroup;
  readonly offers: H323MediaOffers;
}

export const toCallFailure = ({ cause, detail, fields, side }: H323Failure): CallFailure => ({
  cause,
  detail,
  fields,
  side,
  retryAfterMs: null,
});

/** Records a request's result. `responseMs` is null if it was rejected or timed out. */
export function recordResponse(
  series: CallRequestSeries,
  method: string,
  responseMs: number | null,
  ageMs = responseMs ?? undefined,
): void {
  series.requestFailed(method).add(responseMs === null, 1, ageMs);
  if (responseMs !== null) series.requestDuration(method).record(responseMs);
}

export class H323CallAdapter implements Call {
  readonly direction: 'out' | 'in';
  readonly media: CallStreams;
  readonly #group: H323CallGroup;
  readonly #call: H323Call;
  readonly #dueMs: number;
  /** The dialed alias. Failures include it, because a data table may hold thousands of numbers. */
  readonly #calledAlias: string | null;
  #listener: CallListener | null = null;
  #negotiated: readonly NegotiatedStream[] = [];
  #stage: 'calling' | 'early' | 'connected' | 'open' | 'leaving' = 'calling';
  /** Deadline for a peer that accepted video to open its own video channel. */
  #videoDueMs = Infinity;
  #hasPeerVideo = false;
  #wasAboveLimit = false;
  /** The current step's pending request, and its method tag in metrics. */
  #pendingRequest: { readonly request: H245Request; readonly method: string; readonly done: () => void } | null = null;

  /** `connect` places or accepts the call with the given listener. */
  constructor(
    group: H323CallGroup,
    media: CallStreams,
    dueMs: number,
    calledAlias: string | null,
    connect: (onEvent: H323EventListener) => H323Call,
  ) {
    this.#group = group;
    this.media = media;
    this.#dueMs = dueMs;
    this.#calledAlias = calledAlias;
    this.#call = connect(this.#onEvent.bind(this));
    this.direction = this.#call.direction;
    this.media.requestFastUpdate = () => this.#call.requestFastUpdate();
  }

  /** The server is the one that DNS, the gatekeeper or a forwarding chose. */
  get route(): AttemptRoute {
    return { labels: serverLabels(this.#call.dialed?.host) };
  }

  listen(listener: CallListener): void {
    this.#listener = listener;
  }

  hold(isHeld: boolean, done: () => void): void {
    this.#pendingRequest = { request: 'hold', method: isHeld ? 'hold' : 'resume', done };
    this.media.setHeld(isHeld);
    this.#call.setHeld(isHeld);
  }

  /** An indication has no response. */
  sendDigit(digit: string, done: () => void): void {
    this.#call.sendInput(digit.toUpperCase());
    queueMicrotask(done);
  }

  trySendEarlyDigits(digits: string): boolean {
    this.#call.sendInput(digits.toUpperCase());
    return true;
  }

  present(isPresenting: boolean, done: () => void): void {
    this.#pendingRequest = { request: 'content', method: isPresenting ? 'content' : 'content-end', done };
    this.#call.setContent(isPresenting);
  }

  roundTrip(done: () => void): void {
    this.#pendingRequest = { request: 'round-trip', method: 'round-trip', done };
    this.#call.roundTrip();
  }

  hangUp(): void {
    this.#stage = 'leaving';
    this.#call.hangUp();
  }

  #onEvent(event: H323CallEvent, atMs: number): void {
    const listener = this.#listener;
    if (listener === null) return;
    switch (event.kind) {
      case 'proceeding':
        return listener.proceeding();
      case 'alerting':
        return listener.ringing(atMs - this.#dueMs);
      case 'connected':
        if (this.#stage !== 'leaving') this.#stage = 'connected';
        listener.answered(atMs, atMs - this.#dueMs);
        return this.#startOpenStreams(atMs);
      case 'channels':
        return this.#followChannels(atMs, listener);
      case 'opened':
        for (const kind of event.declined) {
          this.#group.series.unexpected(`${kind}-declined`, 1);
          const detail = this.media.describeDeclined(kind);
          if (detail !== null) listener.requestRejected(DECLINED_FILE, detail);
        }
        if (this.#stage === 'connected') this.#stage = 'open';
        if (this.#negotiated.some(({ kind }) => kind === 'video')) this.#videoDueMs = atMs + this.#group.options.media.firstPacketTimeout;
        return listener.opened(atMs);
      case 'channel-rejected':
        this.#group.series.unexpected(`${event.of}-channel-rejected`, 1);
        return this.media.setRejection(event.of, `the endpoint rejected the peer's ${event.of} channel, which proposed ${event.format}`);
      case 'fast-update':
        return this.media.sendKeyframe(event.of);
      case 'input':
        return;
      case 'response':
        return this.#onResponse(event, listener);
      case 'failed':
        if (this.direction === 'in' && event.cause === 'cancelled') return listener.canceled();
        return listener.failed(
          toCallFailure(this.#calledAlias === null ? event : { ...event, detail: `${event.detail}; called ${this.#calledAlias}` }),
        );
      case 'ended':
        if (!this.#hasPeerVideo && atMs >= this.#videoDueMs) this.#group.series.unexpected('video-not-returned', 1);
        return listener.ended(event.by, event.detail);
    }
  }

  #followChannels(atMs: number, listener: CallListener): void {
    if (this.#stage === 'leaving') return;
    const { options, series, offers } = this.#group;
    const channels = this.#call.channels();
    if (!this.#wasAboveLimit && channels.some(offers.isAboveLimit)) {
      this.#wasAboveLimit = true;
      series.unexpected('rate-above-limit', 1);
    }
    for (const { kind, direction } of channels) if (direction === 'receive') this.media.setRejection(kind, null);
    const agreed = streamsForChannels(channels, this.#negotiated, options);
    this.#hasPeerVideo ||= agreed.some(({ kind, isReceiving }) => kind === 'video' && isReceiving);
    this.#negotiated = this.#call.isPaused() ? agreed.map((stream) => ({ ...stream, isReceiving: false })) : agreed;
    if (this.#negotiated.length === 0) return;
    const unsendable = this.media.describeUnsendable(this.#negotiated);
    if (unsendable !== null) return listener.unusable(UNSENDABLE_FILE, unsendable, 'generator');
    const rejection = this.#checkRtcpTargets() ?? this.media.applyNegotiated(this.#negotiated, atMs);
    if (rejection !== null)
      return listener.unusable('media-target-refused', `a logical channel points outside the allowed targets: ${rejection}`);
    this.#startOpenStreams(atMs);
    if (this.direction === 'in' || this.#stage !== 'calling') return;
    this.#stage = 'early';
    // Channels opened by the Connect are reported just before it and must not count as early media.
    queueMicrotask(() => {
      if (this.#stage === 'early') listener.earlyMedia(atMs, atMs - this.#dueMs);
    });
  }

  /** Starts audio without waiting for the video channel's response. */
  #startOpenStreams(atMs: number): void {
    if (this.#stage === 'connected' && this.#negotiated.some(({ isSending }) => isSending)) this.media.start(atMs, () => {});
  }

  /** Checks the RTCP addresses, because reports also go to the sender of a receive-only channel. */
  #checkRtcpTargets(): string | null {
    try {
      for (const { remote } of this.#negotiated)
        this.#group.media.admitTarget(addressText({ host: remote.host, port: remote.rtcpPort ?? remote.port }));
      return null;
    } catch (error) {
      return (error as Error).message;
    }
  }

  #onResponse({ request, responseMs, rejection }: Extract<H323CallEvent, { kind: 'response' }>, listener: CallListener): void {
    const pending = this.#pendingRequest?.request === request ? this.#pendingRequest : null;
    recordResponse(this.#group.series, pending?.method ?? request, rejection === null ? responseMs : null, responseMs);
    if (pending === null) return;
    this.#pendingRequest = null;
    if (rejection !== null) listener.requestRejected(`${request}-${rejection}`, `in-call ${pending.method} request`);
    pending.done();
  }
}

export class IncomingH323CallAdapter extends H323CallAdapter implements IncomingCall {
  readonly #incoming: H323IncomingCall;

  constructor(group: H323CallGroup, media: CallStreams, atMs: number, incoming: H323IncomingCall) {
    super(group, media, atMs, null, (onEvent) => {
      incoming.listen(onEvent);
      return incoming;
    });
    this.#incoming = incoming;
  }

  ring(): void {
    this.#incoming.ring();
  }

  answer(): void {
    this.#incoming.answer();
  }
}
