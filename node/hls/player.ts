// A simulated HLS player for one playback of a stream. It loads the first playlist, runs one track for the video and
// one for each alternate rendition, selects the quality (ABR), and tracks playback. It ends when the stream ends, after
// a fatal error, or when the viewer leaves. It reports events to its sink and does not depend on HTTP or metrics.

import type { Place } from '../http/types.ts';
import { type Base, baseOf, shown } from './addresses.ts';
import { Bandwidth } from './bandwidth.ts';
import type { Channel, Loaded, RequestName } from './channel.ts';
import { Doze } from './doze.ts';
import type { Inspector } from './inspector.ts';
import { Playback, type PlaybackSink } from './playback.ts';
import type { Alternate, MediaPlaylist, Variant } from './playlist-types.ts';
import { chooseQuality, isTooSlow, type QualityFacts, type QualityRule } from './quality.ts';
import { alternate, Renditions, soundUri } from './renditions.ts';
import { LAG_TARGETS, type Piece, type Timeline, type Update } from './timeline.ts';
import { Track, type TrackOwner, type TrackTerms } from './track.ts';

export type PlayerEnd = 'over' | 'failed' | 'left';

export interface PlayerSink extends PlaybackSink {
  /** `bps` is the rendition's bit rate. The second argument is the download time divided by the duration, or null for a preload hint. */
  readonly pieceLoaded: (bps: number, share: number | null) => void;
  /** Verifies the loaded media, or null if this viewer does not verify. */
  readonly inspector: Pick<Inspector, 'section' | 'piece'> | null;
  readonly switched: (isUp: boolean) => void;
  /** A reload had no new segments although some were due. */
  readonly stale: () => void;
  /** The next segment had left the live playlist, so the player jumped ahead. */
  readonly fellOut: () => void;
  readonly complain: (cause: string, example: string) => void;
}

export interface PlayerTerms extends TrackTerms {
  readonly quality: QualityRule;
  /** Maximum forward buffer, or null for the browser default. */
  readonly bufferS: number | null;
  /** Language or name of the audio rendition, or null for the stream's default. */
  readonly audio: string | null;
  /** Language or name of the subtitle rendition, or null for none. */
  readonly subtitles: string | null;
  readonly openChannel: () => Channel;
}

/** Browsers buffer 30 seconds or 60 MB, whichever is longer, up to ten minutes (hls.js 1.7). */
const BUFFER_S = 30;
const BUFFER_BITS = 8 * 60_000_000;
const BUFFER_S_MAX = 600;
/** The initial bandwidth estimate is the bit rate of the first rendition, up to this limit. */
const ASSUMED_BPS_MAX = 5_000_000;
/** A live playlist is stale if it has not advanced for this many target durations. */
const STALE_TARGETS = 1.5;
const RETRY_MS = 1000;

interface Readiness {
  readonly untilS: number;
  readonly isAll: boolean;
}

export class Player {
  readonly #terms: PlayerTerms;
  readonly #sink: PlayerSink;
  readonly #playback: Playback;
  readonly #media: Channel;
  readonly #retrying: Doze;
  readonly #main: Track;
  readonly #others: Track[] = [];
  /** Buffer state of the tracks that playback requires. Null while a track has nothing buffered. */
  readonly #ready = new Map<Track, Readiness | null>();
  #base: Base;
  #renditions = new Renditions([]);
  /** Start offset from the multivariant playlist (EXT-X-START). */
  #startS: number | null = null;
  /** A stale playlist is reported once, until it advances again. */
  #isStanding = false;
  #bandwidth = new Bandwidth(ASSUMED_BPS_MAX);
  #last: number | null = null;
  #end: PlayerEnd | null = null;
  #hasLearnt: () => void = () => {};

  constructor(terms: PlayerTerms, place: Place, sink: PlayerSink) {
    this.#terms = terms;
    this.#base = baseOf(place, [], null);
    this.#sink = sink;
    this.#playback = new Playback(sink);
    this.#media = terms.openChannel();
    this.#retrying = new Doze(terms.clock);
    this.#main = new Track(terms, this.#pictures(), terms.openChannel(), this.#media);
    this.#ready.set(this.#main, null);
  }

  async run(dueMs: number): Promise<PlayerEnd> {
    const isThere = await this.#begin(dueMs);
    if (!isThere) return this.#end ?? 'failed';
    const learnt = new Promise<void>((resolve) => {
      this.#hasLearnt = resolve;
    });
    const main = this.#main.run();
    if (this.#main.timeline === null) await learnt;
    await Promise.all([main, ...this.#others.map((track) => track.run())]);
    // After a failure the stall continues: see stalledSinceMs().
    if (this.#end !== 'failed') this.#playback.end(this.#terms.clock.nowMs());
    return this.#end ?? 'left';
  }

  leave(): void {
    this.#stop('left');
  }

  /** Seeks to a position in the playable range, from 0 to 1. */
  seek(share: number): void {
    const { timeline } = this.#main;
    if (timeline === null || !this.#playback.hasBegun) return;
    const nowMs = this.#terms.clock.nowMs();
    const endS = timeline.isOver ? timeline.edgeS : timeline.syncS(nowMs, this.#terms.isLowLatency);
    this.#goTo(timeline.beginS + share * Math.max(0, endS - timeline.beginS), nowMs);
  }

  /** Returns the distance from the live edge, or null if the stream is not live or playback has not started. */
  latencyMs(nowMs: number): number | null {
    const { timeline } = this.#main;
    if (timeline === null || timeline.isOver || !this.#playback.hasBegun) return null;
    return Math.max(0, 1000 * (timeline.liveS(nowMs) - this.#playback.positionS(nowMs)));
  }

  stillSinceMs(nowMs: number): number {
    return this.#playback.stillSinceMs(nowMs);
  }

  get isRecording(): boolean {
    return this.#main.timeline?.isRecording === true;
  }

  takeTimes(nowMs: number): ReturnType<Playback['takeTimes']> {
    return this.#playback.takeTimes(nowMs);
  }

  #stop(end: PlayerEnd): void {
    if (this.#end !== null) return;
    this.#end = end;
    this.#hasLearnt();
    this.#retrying.wake();
    this.#media.giveUp();
    for (const track of [this.#main, ...this.#others]) track.stop();
  }

  /** Loads the stream's first playlist, with one retry. */
  async #begin(dueMs: number): Promise<boolean> {
    const { clock, timeoutMs, read } = this.#terms;
    for (const tryMs of [dueMs, null]) {
      const wish = { name: 'playlist', place: this.#base.place, range: null, isRead: true, timeoutMs } as const;
      const loaded = await this.#media.get({ ...wish, dueMs: tryMs ?? clock.nowMs() });
      if (this.#end !== null) return false;
      if (loaded.ended === 'ok') {
        const playlist = read(loaded.text());
        if (typeof playlist === 'string') {
          this.#sink.complain('playlist-malformed', `${shown(loaded.place)}: ${playlist}`);
          return false;
        }
        this.#base = baseOf(loaded.place, playlist.variables, null);
        this.#startS = playlist.startS;
        if (playlist.kind === 'main') this.#choose(playlist.variants, playlist.firstIndex);
        else this.#playOne(playlist, loaded);
        return true;
      }
      if (tryMs !== null) await this.#retrying.until(clock.nowMs() + RETRY_MS);
      if (this.#end !== null) return false;
    }
    return false;
  }

  #playOne(playlist: MediaPlaylist, loaded: Loaded): void {
    const { origin, path } = loaded.place;
    this.#choose([{ uri: origin + path, isSpare: false, bps: 0, averageBps: 0, name: '', audio: [], subtitles: [] }], 0);
    this.#main.begin(0, { playlist, loaded });
  }

  #choose(variants: readonly Variant[], first: number): void {
    const { quality, audio, subtitles } = this.#terms;
    this.#renditions = new Renditions(variants);
    this.#bandwidth = new Bandwidth(Math.min(ASSUMED_BPS_MAX, variants[first]?.bps ?? ASSUMED_BPS_MAX));
    const isFixed = quality === 'highest' || quality === 'lowest';
    const index = isFixed ? chooseQuality(quality, this.#facts(0)) : first;
    this.#main.begin(index, null);
    const variant = variants[index] as Variant;
    this.#expect('audio', audio, variant.audio);
    this.#expect('subtitles', subtitles, variant.subtitles);
    this.#add(variant, (each) => soundUri(each, audio), 'audio segment');
    this.#add(variant, (each) => alternate(each.subtitles, subtitles)?.uri ?? null, 'subtitles');
  }

  #expect(option: string, wanted: string | null, tracks: readonly Alternate[]): void {
    if (wanted === null || alternate(tracks, wanted) !== undefined) return;
    const known = tracks.map(({ language, name }) => language || name).join(', ');
    this.#sink.complain('track-unknown', `${option}: ${wanted} was requested, but the stream offers ${known || 'no alternatives'}`);
  }

  #add(first: Variant, uriWith: (variant: Variant) => string | null, pieceName: RequestName): void {
    const uri = uriWith(first);
    if (uri === null) return;
    const { openChannel } = this.#terms;
    const isNeeded = pieceName !== 'subtitles';
    const owner = this.#besides((variant) => uriWith(variant) ?? uri, pieceName, isNeeded);
    const track = new Track(this.#terms, owner, openChannel(), openChannel());
    track.begin(
      this.#renditions.variants.findIndex((variant) => (uriWith(variant) ?? uri) === uri),
      null,
    );
    this.#others.push(track);
    if (isNeeded) this.#ready.set(track, null);
  }

  /** The callbacks that all tracks share. */
  #common(pieceName: RequestName): Pick<TrackOwner, 'pieceName' | 'bufferS' | 'aheadS' | 'complain' | 'base'> {
    return {
      pieceName,
      bufferS: (index) => this.#bufferS(pieceName === 'segment' ? index : (this.#last ?? 0)),
      aheadS: (untilS) => untilS - this.#playback.positionS(this.#terms.clock.nowMs()),
      complain: this.#sink.complain,
      base: () => this.#base,
    };
  }

  #pictures(): TrackOwner {
    return {
      ...this.#common('segment'),
      uriOf: (index) => this.#renditions.variants[index]?.uri ?? '',
      beside: () => null,
      beginS: (track, hasFallenOut) => this.#beginS(track, hasFallenOut),
      choose: (_, pieceS) => chooseQuality(this.#terms.quality, this.#facts(pieceS)),
      ready: (track, untilS, isAll) => this.#isReady(track, { untilS, isAll }),
      skipped: (lengthS) => this.#playback.skip(lengthS, this.#terms.clock.nowMs()),
      updated: (update, timeline) => this.#updated(update, timeline),
      described: (section) => this.#sink.inspector?.section(section.content()),
      loaded: (piece, index, loaded) => this.#loaded(piece, index, loaded),
      mayFall: (index) => this.#terms.quality === 'auto' && this.#below(index) !== undefined,
      isTooSlow: (piece, index, forMs) => this.#isTooSlow(piece, index, forMs),
      discard: (index) => this.#renditions.maybeDiscard((variant) => variant === this.#renditions.variants[index]),
      gaveUp: () => this.#stop('failed'),
    };
  }

  /**
   * Callbacks for an alternate track, which follows the rendition group of the current variant. Its renditions are
   * identified by the index of the first variant that uses them.
   */
  #besides(uriWith: (variant: Variant) => string, pieceName: RequestName, isNeeded: boolean): TrackOwner {
    const uris = this.#renditions.variants.map(uriWith);
    const played = (pieceS: number): number => {
      const { index } = this.#main;
      return typeof this.#renditions.rates[index] === 'number' ? index : chooseQuality(this.#terms.quality, this.#facts(pieceS));
    };
    return {
      ...this.#common(pieceName),
      uriOf: (index) => uris[index] ?? '',
      beside: () => this.#main.timeline,
      beginS: () => this.#playback.positionS(this.#terms.clock.nowMs()),
      choose: (_, pieceS) => uris.indexOf(uris[played(pieceS)] ?? ''),
      ready: (track, untilS, isAll) => (isNeeded ? this.#isReady(track, { untilS, isAll }) : undefined),
      skipped: () => {},
      updated: () => {},
      described: () => {},
      loaded: () => {},
      mayFall: () => false,
      isTooSlow: () => false,
      discard: (index) => isNeeded && this.#renditions.maybeDiscard((variant) => uriWith(variant) === uris[index]),
      gaveUp: (track) => (isNeeded ? this.#stop('failed') : track.stop()),
    };
  }

  #beginS(track: Track, hasFallenOut: boolean): number {
    const nowMs = this.#terms.clock.nowMs();
    const timeline = track.timeline as Timeline;
    const startS = hasFallenOut ? null : (this.#startS ?? timeline.playlist.startS);
    const positionS = startS === null ? timeline.syncS(nowMs, this.#terms.isLowLatency) : timeline.offsetS(startS);
    if (hasFallenOut) this.#sink.fellOut();
    this.#goTo(positionS, nowMs);
    return positionS;
  }

  #goTo(positionS: number, nowMs: number): void {
    this.#playback.seek(positionS, nowMs);
    for (const track of this.#ready.keys()) this.#ready.set(track, null);
    for (const track of [this.#main, ...this.#others]) if (track.timeline !== null) track.seek(positionS);
  }

  #isReady(track: Track, readiness: Readiness): void {
    this.#ready.set(track, readiness);
    let untilS = Number.POSITIVE_INFINITY;
    let isAll = true;
    for (const each of this.#ready.values()) {
      if (each === null) return;
      untilS = Math.min(untilS, each.untilS);
      isAll &&= each.isAll;
    }
    const { clock } = this.#terms;
    const nowMs = clock.nowMs();
    this.#playback.ready(untilS, isAll, nowMs);
    if (isAll) clock.at(nowMs + 1000 * this.#playback.aheadS(nowMs) + 1, () => this.#endWhenSeen());
  }

  #endWhenSeen(): void {
    if (this.#playback.isAtEnd(this.#terms.clock.nowMs())) this.#stop('over');
    if (this.#playback.hasBegun || this.#end !== null) return;
    this.#sink.complain('playlist-malformed', `${shown(this.#base.place)}: the stream ends before playback can start`);
    this.#stop('failed');
  }

  #updated(update: Update, { advancedMs, playlist, isOver }: Timeline): void {
    this.#hasLearnt();
    const agoMs = this.#terms.clock.nowMs() - advancedMs;
    if (update === 'stale' && !isOver && agoMs > 1000 * STALE_TARGETS * playlist.targetS) this.#sink.stale();
    const complain = (cause: string, what: string): void => this.#sink.complain(cause, `${shown(this.#base.place)}: ${what}`);
    const isStanding = agoMs > 1000 * LAG_TARGETS * playlist.targetS;
    if (isStanding && !this.#isStanding) {
      complain(
        'playlist-stale',
        `no new segment for ${Math.round(agoMs / 1000)} s: the encoder has stopped, or a cache is serving an old playlist`,
      );
    }
    this.#isStanding = isStanding;
    if (update === 'reset')
      complain('playlist-reset', `the media sequence number went back to ${playlist.first}, as after an encoder restart`);
  }

  #bufferS(index: number): number {
    const bps = this.#renditions.variants[index]?.bps ?? 0;
    return this.#terms.bufferS ?? Math.min(BUFFER_S_MAX, bps === 0 ? BUFFER_S : Math.max(BUFFER_S, BUFFER_BITS / bps));
  }

  #facts(pieceS: number): QualityFacts {
    const { timeline } = this.#main;
    const { clock, isLowLatency } = this.#terms;
    const isLive = timeline?.isOver === false;
    const last = this.#last;
    const aheadS = this.#playback.hasBegun ? this.#playback.aheadS(clock.nowMs()) : 0;
    return {
      // With two fragments buffered, a bit rate peak cannot cause a stall, so the average rates apply.
      rates: aheadS >= 2 * pieceS ? this.#renditions.averageRates : this.#renditions.rates,
      last,
      bandwidth: this.#bandwidth,
      aheadS,
      aheadSMax: isLive ? timeline.holdBackS(isLowLatency) : this.#bufferS(last ?? 0),
      pieceS,
      isLive,
    };
  }

  #loaded(piece: Piece, index: number, loaded: Loaded): void {
    const { durationS, isHeld } = piece;
    const { bytes, firstByteMs, totalMs } = loaded;
    // The wait for a preload hint to become available is not a measure of bandwidth.
    if (isHeld) this.#bandwidth.add(bytes, 0, totalMs - firstByteMs);
    else this.#bandwidth.add(bytes, firstByteMs, totalMs);
    const { variants } = this.#renditions;
    // A change to a redundant variant with the same bit rate is not a quality switch.
    if (this.#last !== null && variants[this.#last]?.bps !== variants[index]?.bps) this.#sink.switched(index > this.#last);
    this.#last = index;
    this.#sink.pieceLoaded(variants[index]?.bps ?? 0, isHeld ? null : totalMs / (1000 * durationS));
    this.#sink.inspector?.piece(piece, loaded.content());
  }

  #below(index: number): number | undefined {
    return this.#renditions.rates.slice(0, index).findLast((rate) => rate !== null) ?? undefined;
  }

  #isTooSlow({ durationS }: Piece, index: number, forMs: number): boolean {
    const lowerBps = this.#below(index);
    if (lowerBps === undefined || !this.#playback.hasBegun) return false;
    const { bytes, firstByteMs } = this.#media.progress();
    const load = { bytes, firstByteMs, forMs, bps: this.#renditions.variants[index]?.bps ?? 0, lowerBps };
    if (!isTooSlow(load, this.#facts(durationS))) return false;
    this.#bandwidth.add(bytes, firstByteMs, forMs);
    // Reset the estimate so that earlier fast downloads do not select the same rendition again.
    if (this.#bandwidth.bps > lowerBps) this.#bandwidth.restart(lowerBps);
    return true;
  }
}
