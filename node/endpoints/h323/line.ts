// Adapts an H.323 call to the protocol-independent `Call` interface. Stack events become listener calls, hold is an
// empty capability set, a DTMF digit is a userInputIndication, and the media streams follow the logical channels.

import type { MediaGroup } from '../../calls/media-group.ts';
import type { CallSeries, RequestSeries } from '../../calls/metrics.ts';
import type { AgreedStream, CallStreams } from '../../calls/streams.ts';
import type { Call, CallFailure, CallListener, IncomingCall } from '../../calls/types.ts';
import { addressText } from '../../h323/addresses.ts';
import type { ControlRequest } from '../../h323/control/types.ts';
import type {
  CallEvent,
  H323Call,
  CallListener as H323CallListener,
  H323Failure,
  IncomingCall as IncomingH323Call,
} from '../../h323/types.ts';
import { agreedOf, type Offers } from './channels.ts';
import type { H323Options } from './options.ts';

export interface LineGroup {
  readonly options: H323Options;
  readonly series: CallSeries & RequestSeries;
  readonly media: MediaGroup;
  readonly offers: Offers;
}

export const failureOf = ({ cause, detail, fields, side }: H323Failure): CallFailure => ({
  cause,
  detail,
  fields,
  side,
  retryAfterMs: null,
});

/** Records a request's result. `responseMs` is null if it was rejected or timed out. */
export function recordResponse(series: RequestSeries, method: string, responseMs: number | null): void {
  series.requestFailed(method).add(responseMs === null);
  if (responseMs !== null) series.requestDuration(method).record(responseMs);
}

export class H323Line implements Call {
  readonly direction: 'out' | 'in';
  readonly media: CallStreams;
  readonly #group: LineGroup;
  readonly #call: H323Call;
  readonly #dueMs: number;
  /** The dialed alias. Failures include it, because a data table may hold thousands of numbers. */
  readonly #called: string | null;
  #listener: CallListener | null = null;
  #agreed: readonly AgreedStream[] = [];
  #stage: 'calling' | 'early' | 'connected' | 'open' | 'leaving' = 'calling';
  /** Deadline for a peer that accepted video to open its own video channel. */
  #videoDueMs = Infinity;
  #hasPeerVideo = false;
  #wasAboveLimit = false;
  /** The current step's pending request, and its method tag in metrics. */
  #awaited: { readonly request: ControlRequest; readonly method: string; readonly done: () => void } | null = null;

  /** `connect` places or accepts the call with the given listener. */
  constructor(
    group: LineGroup,
    media: CallStreams,
    dueMs: number,
    called: string | null,
    connect: (onEvent: H323CallListener) => H323Call,
  ) {
    this.#group = group;
    this.media = media;
    this.#dueMs = dueMs;
    this.#called = called;
    this.#call = connect(this.#onEvent.bind(this));
    this.direction = this.#call.direction;
  }

  listen(listener: CallListener): void {
    this.#listener = listener;
  }

  hold(isHeld: boolean, done: () => void): void {
    this.#awaited = { request: 'hold', method: isHeld ? 'hold' : 'resume', done };
    this.media.setHeld(isHeld);
    this.#call.setHeld(isHeld);
  }

  /** An indication has no response. */
  key(digit: string, done: () => void): void {
    this.#call.sendInput(digit.toUpperCase());
    queueMicrotask(done);
  }

  maybeKeyEarly(digits: string): boolean {
    this.#call.sendInput(digits.toUpperCase());
    return true;
  }

  present(isPresenting: boolean, done: () => void): void {
    this.#awaited = { request: 'content', method: isPresenting ? 'content' : 'content-end', done };
    this.#call.setContent(isPresenting);
  }

  roundTrip(done: () => void): void {
    this.#awaited = { request: 'round-trip', method: 'round-trip', done };
    this.#call.roundTrip();
  }

  hangUp(): void {
    this.#stage = 'leaving';
    this.#call.hangUp();
  }

  #onEvent(event: CallEvent, atMs: number): void {
    const listener = this.#listener;
    if (listener === null) return;
    switch (event.kind) {
      case 'proceeding':
        return listener.underWay();
      case 'alerting':
        return listener.ringing(atMs - this.#dueMs);
      case 'connected':
        if (this.#stage !== 'leaving') this.#stage = 'connected';
        listener.answered(atMs, atMs - this.#dueMs);
        return this.#startWhatIsOpen(atMs);
      case 'channels':
        return this.#followChannels(atMs, listener);
      case 'opened':
        for (const kind of event.declined) this.#group.series.unexpected(`${kind}-declined`, 1);
        if (this.#stage === 'connected') this.#stage = 'open';
        if (this.#agreed.some(({ kind }) => kind === 'video')) this.#videoDueMs = atMs + this.#group.options.media.firstPacketWithin;
        return listener.opened(atMs);
      case 'fast-update':
        return this.media.sendKeyframe(event.of);
      case 'input':
        return;
      case 'response':
        return this.#onResponse(event, listener);
      case 'failed':
        if (this.direction === 'in' && event.cause === 'cancelled') return listener.withdrawn();
        return listener.failed(failureOf(this.#called === null ? event : { ...event, detail: `${event.detail}; called ${this.#called}` }));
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
    const agreed = agreedOf(channels, this.#agreed, options);
    this.#hasPeerVideo ||= agreed.some(({ kind, isReceiving }) => kind === 'video' && isReceiving);
    this.#agreed = this.#call.isPaused() ? agreed.map((stream) => ({ ...stream, isReceiving: false })) : agreed;
    if (this.#agreed.length === 0) return;
    const refusal = this.#rtcpRefusal() ?? this.media.agree(this.#agreed, atMs);
    if (refusal !== null)
      return listener.useless('media-target-refused', `a logical channel points outside the allowed targets: ${refusal}`);
    this.#startWhatIsOpen(atMs);
    if (this.direction === 'in' || this.#stage !== 'calling') return;
    this.#stage = 'early';
    // Channels opened by the Connect are reported just before it and must not count as early media.
    queueMicrotask(() => {
      if (this.#stage === 'early') listener.early(atMs, atMs - this.#dueMs);
    });
  }

  /** Starts audio without waiting for the video channel's response. */
  #startWhatIsOpen(atMs: number): void {
    if (this.#stage === 'connected' && this.#agreed.some(({ isSending }) => isSending)) this.media.start(atMs, () => {});
  }

  /** Checks the RTCP addresses, because reports also go to the sender of a receive-only channel. */
  #rtcpRefusal(): string | null {
    try {
      for (const { remote } of this.#agreed)
        this.#group.media.admitTarget(addressText({ host: remote.host, port: remote.rtcpPort ?? remote.port }));
      return null;
    } catch (error) {
      return (error as Error).message;
    }
  }

  #onResponse({ request, responseMs, refusal }: Extract<CallEvent, { kind: 'response' }>, listener: CallListener): void {
    const awaited = this.#awaited?.request === request ? this.#awaited : null;
    recordResponse(this.#group.series, awaited?.method ?? request, refusal === null ? responseMs : null);
    if (awaited === null) return;
    this.#awaited = null;
    if (refusal !== null) listener.refused(`${request}-${refusal}`, `in-call ${awaited.method} request`);
    awaited.done();
  }
}

export class IncomingH323Line extends H323Line implements IncomingCall {
  readonly #incoming: IncomingH323Call;

  constructor(group: LineGroup, media: CallStreams, atMs: number, incoming: IncomingH323Call) {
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
