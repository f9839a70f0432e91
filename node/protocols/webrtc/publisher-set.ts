// The sending side of a peer connection whose tracks are added and removed by code. Each track has a publisher of its own.
// They share the transport-wide sequence numbers and the bandwidth estimate, which is divided in proportion to their rates.

import type { ReportBlock, SenderReport } from '../media/codec/rtcp.ts';
import { GccEstimator } from './bandwidth-estimator.ts';
import type { LocalParty, SendParameters } from './negotiation.ts';
import { MediaPublisher, type MediaPublisherInit, type PublishPreferences } from './publisher.ts';
import { RtpSender } from './rtp-sender.ts';
import type { RtcMediaKind } from './types.ts';

const NEVER = Number.POSITIVE_INFINITY;
/** The SSRCs that one track may use, starting at that of its party. */
export const SSRCS_PER_TRACK = 8;

export interface AddedTrack {
  readonly kind: RtcMediaKind;
  /** Its profile has only this kind. */
  readonly party: LocalParty;
  readonly preferences: Readonly<PublishPreferences>;
  readonly parameters: SendParameters;
  readonly isSending: boolean;
  /** The bitrate that it would send on a clear link. */
  readonly wantedBps: number;
}

interface Running {
  readonly init: MediaPublisherInit;
  readonly nowMs: () => number;
  readonly wake: () => void;
}

/** What a media session needs from its sending side. */
export type SendingSide = Omit<MediaPublisher, 'setSending' | 'sendDtmf' | 'sendKeyframe' | 'close'>;

export class PublisherSet implements SendingSide {
  #entries: { readonly track: AddedTrack; publisher: MediaPublisher | null }[] = [];
  readonly #estimator = new GccEstimator(0);
  #running: Running | null = null;
  #limitBps = NEVER;
  #wantedBps = 0;

  /** Called when the link is secured. `wake` makes the session call `sendDue`. */
  start(init: MediaPublisherInit, nowMs: () => number, wake: () => void): this {
    const sender = new RtpSender(init.link, init.out, this.#estimator, init.peer.stamps);
    this.#running = { init: { ...init, shared: { sender, estimator: this.#estimator } }, nowMs, wake };
    for (const { track } of this.#entries) this.update(track);
    return this;
  }

  /** Adds a track, or applies its changes. */
  update(track: AddedTrack): void {
    const entry = this.#entries.find((each) => each.track === track) ?? { track, publisher: null };
    if (!this.#entries.includes(entry)) this.#entries.push(entry);
    this.#updateWanted();
    if (this.#running === null) return;
    const { init, nowMs, wake } = this.#running;
    const { kind, party, preferences, parameters, isSending } = track;
    if (isSending) entry.publisher ??= new MediaPublisher({ ...init, party, preferences }, nowMs());
    entry.publisher?.setSending({ audio: null, video: null, [kind]: isSending ? parameters : null }, nowMs());
    wake();
  }

  remove(track: AddedTrack): void {
    this.#entries.find((each) => each.track === track)?.publisher?.close();
    this.#entries = this.#entries.filter((each) => each.track !== track);
    this.#updateWanted();
  }

  #updateWanted(): void {
    this.#wantedBps = this.#entries.reduce((sum, { track }) => sum + track.wantedBps, 0);
    this.#estimator.setMax(this.#wantedBps);
  }

  reportsOf(track: AddedTrack): SenderReport[] {
    return this.#entries.find((each) => each.track === track)?.publisher?.reports(track.kind, this.#running?.nowMs() ?? 0) ?? [];
  }

  setNow(nowMs: number): void {
    for (const { publisher } of this.#entries) publisher?.setNow(nowMs);
  }

  sendDue(nowMs: number): number {
    let audioBps = 0;
    for (const { track } of this.#entries) if (track.kind === 'audio') audioBps += track.wantedBps;
    const videoShare = (Math.min(this.#limitBps, this.#estimator.rateBps) - audioBps) / Math.max(1, this.#wantedBps - audioBps);
    let dueMs = NEVER;
    for (const { track, publisher } of this.#entries) {
      publisher?.rateLimit(Math.max(1, Math.round(track.wantedBps * videoShare)));
      dueMs = Math.min(dueMs, publisher?.sendDue(nowMs) ?? NEVER);
    }
    return dueMs;
  }

  stopAudio(): void {
    for (const { publisher } of this.#entries) publisher?.stopAudio();
  }

  endInterval(): void {
    for (const { publisher } of this.#entries) publisher?.endInterval();
  }

  measureDelivery(nowMs: number): void {
    for (const { publisher } of this.#entries) publisher?.measureDelivery(nowMs);
  }

  reports(kind: RtcMediaKind, nowMs: number): SenderReport[] {
    return this.#entries.flatMap(({ publisher }) => publisher?.reports(kind, nowMs) ?? []);
  }

  onReportBlock(block: ReportBlock, atMs: number): boolean {
    return this.#publisherOf(block.ssrc)?.onReportBlock(block, atMs) ?? false;
  }

  nack(ssrc: number, sequence: number): void {
    this.#publisherOf(ssrc)?.nack(ssrc, sequence);
  }

  keyframeRequest(ssrc: number): void {
    this.#publisherOf(ssrc)?.keyframeRequest(ssrc);
  }

  rateLimit(rateBps: number): void {
    this.#limitBps = rateBps || NEVER;
  }

  /** The shared sender ignores the repetitions. */
  arrival(sequence: number, atMs: number): void {
    for (const { publisher } of this.#entries) publisher?.arrival(sequence, atMs);
  }

  #publisherOf(ssrc: number): MediaPublisher | null | undefined {
    return this.#entries.find(({ track: { party } }) => ssrc >= party.ssrc && ssrc < party.ssrc + SSRCS_PER_TRACK)?.publisher;
  }
}
