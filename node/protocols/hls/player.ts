// A simulated HLS player for one playback of a stream. It loads the first playlist, runs one track for the video and
// one for each alternate rendition, selects the quality (ABR), and tracks playback. It ends when the stream ends, after
// a fatal error, or when the viewer leaves. It reports events to its sink and does not depend on HTTP or metrics.

import type { SplitUrl } from '../http/types.ts';
import { type AbrInput, type AbrRule, chooseQuality, isTooSlow } from './abr.ts';
import { BandwidthEstimator } from './bandwidth-estimator.ts';
import { InterruptibleSleep } from './interruptible-sleep.ts';
import { LiveEdge } from './live-edge.ts';
import type { HlsLoader, HlsRequestName, LoadResult } from './loader.ts';
import { Playback, type PlaybackSink } from './playback.ts';
import type { AlternateRendition, MediaPlaylist, VariantStream } from './playlist-types.ts';
import { type PlaylistBase, playlistBaseOf, redactedUrl } from './playlist-urls.ts';
import { audioUri, findAlternate, Renditions } from './renditions.ts';
import type { SegmentVerifier } from './segment-verifier.ts';
import { type HlsFragment, LAG_TARGETS, type PlaylistUpdate, type RenditionTimeline } from './timeline.ts';
import { HlsTrack, isEmptyPlaylist, type TrackConfig, type TrackOwner } from './track.ts';

export type PlayerEnd = 'over' | 'failed' | 'left';

export interface PlayerSink extends PlaybackSink {
  /** `bps` is the rendition's bit rate. The second argument is the download time divided by the duration, or null for a preload hint. */
  readonly fragmentLoaded: (bps: number, fraction: number | null) => void;
  /** Verifies the loaded media, or null if this viewer does not verify. */
  readonly verifier: Pick<SegmentVerifier, 'readInitSegment' | 'verifyFragment'> | null;
  readonly switched: (isUp: boolean) => void;
  /** A reload had no new segments although some were due. */
  readonly stale: () => void;
  /** The next segment had left the live playlist, so the player jumped ahead. */
  readonly fellBehindWindow: () => void;
  readonly onError: (cause: string, example: string) => void;
}

export interface PlayerConfig extends TrackConfig {
  readonly quality: AbrRule;
  /** Maximum forward buffer, or null for the browser default. */
  readonly bufferS: number | null;
  /** Language or name of the audio rendition, or null for the stream's default. */
  readonly audio: string | null;
  /** Language or name of the subtitle rendition, or null for none. */
  readonly subtitles: string | null;
  readonly openChannel: () => HlsLoader;
}

/** Browsers buffer 30 seconds or 60 MB, whichever is longer, up to ten minutes (hls.js 1.7). */
const BUFFER_S = 30;
const BUFFER_BITS = 8 * 60_000_000;
const BUFFER_S_MAX = 600;
/** The initial bandwidth estimate is the bit rate of the first rendition, up to this limit. */
const ASSUMED_BPS_MAX = 5_000_000;
/** A live playlist is stale if it has not advanced for this many target durations. */
const STALE_TARGET_DURATIONS = 1.5;
const RETRY_MS = 1000;

interface BufferState {
  readonly untilS: number;
  readonly isAll: boolean;
}

export class HlsPlayer {
  readonly #config: PlayerConfig;
  readonly #sink: PlayerSink;
  readonly playback: Playback;
  readonly #mediaLoader: HlsLoader;
  readonly #retryTimer: InterruptibleSleep;
  readonly #mainTrack: HlsTrack;
  readonly #alternates: HlsTrack[] = [];
  /** Buffer state of the tracks that playback requires. Null while a track has nothing buffered. */
  readonly #bufferStates = new Map<HlsTrack, BufferState | null>();
  #base: PlaylistBase;
  #renditions = new Renditions([]);
  /** A stream with one variant needs neither a bandwidth estimate nor ABR. */
  #hasChoice = false;
  /** Start offset from the multivariant playlist (EXT-X-START). */
  #startS: number | null = null;
  /** A stale playlist is reported once, until it advances again. */
  readonly #staleTracks = new Set<HlsTrack>();
  /** End of the last EXT-X-GAP. Consecutive gaps are reported once. */
  #gapEndS = Number.NaN;
  readonly #liveEdge = new LiveEdge();
  #bandwidth = new BandwidthEstimator(ASSUMED_BPS_MAX);
  #lastIndex: number | null = null;
  #end: PlayerEnd | null = null;
  /** Null once it has been called, because resolving a promise again takes a slow path through Node's hooks. */
  #onPlaylistLoaded: (() => void) | null = null;

  constructor(config: PlayerConfig, playlistUrl: SplitUrl, sink: PlayerSink) {
    this.#config = config;
    this.#base = playlistBaseOf(playlistUrl, [], null);
    this.#sink = sink;
    this.playback = new Playback(sink);
    this.#mediaLoader = config.openChannel();
    this.#retryTimer = new InterruptibleSleep(config.clock);
    this.#mainTrack = new HlsTrack(config, this.#videoCallbacks(), config.openChannel(), this.#mediaLoader);
    this.#bufferStates.set(this.#mainTrack, null);
  }

  async run(dueMs: number): Promise<PlayerEnd> {
    const isLoaded = await this.#loadFirstPlaylist(dueMs);
    if (!isLoaded) {
      this.#end ??= 'failed';
      return this.#end;
    }
    const playlistLoaded = new Promise<void>((resolve) => {
      this.#onPlaylistLoaded = resolve;
    });
    const main = this.#mainTrack.run();
    if (this.#mainTrack.timeline === null) await playlistLoaded;
    await Promise.all([main, ...this.#alternates.map((track) => track.run())]);
    // After a failure the stall continues: see Playback.stalledSinceMs().
    if (this.#end !== 'failed') this.playback.end(this.#config.clock.nowMs());
    return this.#end ?? 'left';
  }

  leave(): void {
    this.#stop('left');
  }

  /** Seeks to a position in the playable range, from 0 to 1. */
  seek(fraction: number): void {
    const { timeline } = this.#mainTrack;
    if (timeline === null || !this.playback.hasBegun) return;
    const nowMs = this.#config.clock.nowMs();
    const endS = timeline.isOver ? timeline.edgeS : timeline.syncS(nowMs, this.#config.isLowLatency);
    this.#seekTo(timeline.beginS + fraction * Math.max(0, endS - timeline.beginS), nowMs);
  }

  /** Returns the distance of the frame on the screen from the live edge, or null if the stream is not live or playback has not started. */
  latencyMs(nowMs: number): number | null {
    const { timeline } = this.#mainTrack;
    if (timeline === null || timeline.isOver || !this.playback.hasBegun) return null;
    return Math.max(0, 1000 * (this.#liveEdge.positionS(nowMs) - this.playback.shownS(nowMs)));
  }

  /** Returns the program date-time of the frame on the screen. It is meaningful only if latencyMs() is not null. */
  shownDateMs(nowMs: number): number | null {
    return this.#mainTrack.timeline?.dateMs(this.playback.shownS(nowMs)) ?? null;
  }

  get hasEnded(): boolean {
    return this.#end !== null;
  }

  /** True if the stream was live when its playlist was first loaded. */
  get wasLive(): boolean {
    return this.#mainTrack.timeline?.isVod === false;
  }

  #stop(end: PlayerEnd): void {
    if (this.#end !== null) return;
    this.#end = end;
    this.#onPlaylistLoaded?.();
    this.#retryTimer.wake();
    this.#mediaLoader.abort();
    for (const track of [this.#mainTrack, ...this.#alternates]) track.stop();
  }

  /** Loads the stream's first playlist, with one retry. */
  async #loadFirstPlaylist(dueMs: number): Promise<boolean> {
    const { clock, timeoutMs, read } = this.#config;
    for (const attemptDueMs of [dueMs, null]) {
      const request = { name: 'playlist', url: this.#base.url, range: null, keepsBody: true, timeoutMs } as const;
      const loaded = await this.#mediaLoader.get({ ...request, dueMs: attemptDueMs ?? clock.nowMs() });
      if (this.#end !== null) return false;
      if (loaded.ended === 'ok') {
        const playlist = read(loaded.text());
        if (typeof playlist === 'string') {
          this.#sink.onError('playlist-malformed', `${redactedUrl(loaded.url)}: ${playlist}`);
          return false;
        }
        this.#base = playlistBaseOf(loaded.url, playlist.variables, null);
        this.#startS = playlist.startS;
        if (playlist.kind === 'main') this.#setUpTracks(playlist.variants, playlist.firstIndex);
        else this.#playMediaPlaylist(playlist, loaded);
        return true;
      }
      if (attemptDueMs !== null) await this.#retryTimer.until(clock.nowMs() + RETRY_MS);
      if (this.#end !== null) return false;
    }
    return false;
  }

  #playMediaPlaylist(playlist: MediaPlaylist, loaded: LoadResult): void {
    const { origin, path } = loaded.url;
    const variant = { uri: origin + path, isRedundant: false, isOnOtherPathway: false, bps: 0, averageBps: 0 };
    this.#setUpTracks([{ ...variant, audio: [], subtitles: [] }], 0);
    if (!isEmptyPlaylist(playlist)) this.#mainTrack.begin(0, { playlist, loaded });
  }

  #setUpTracks(variants: readonly VariantStream[], first: number): void {
    const { quality, audio, subtitles } = this.#config;
    this.#renditions = new Renditions(variants);
    this.#hasChoice = variants.length > 1;
    this.#bandwidth = new BandwidthEstimator(Math.min(ASSUMED_BPS_MAX, variants[first]?.bps ?? ASSUMED_BPS_MAX));
    const isFixed = quality === 'highest' || quality === 'lowest';
    const index = isFixed ? chooseQuality(quality, this.#abrInput(0)) : first;
    this.#mainTrack.begin(index, null);
    const variant = variants[index] as VariantStream;
    this.#checkAlternateExists('audio', audio, variant.audio);
    this.#checkAlternateExists('subtitles', subtitles, variant.subtitles);
    this.#addAlternateTrack(variant, (each) => audioUri(each, audio), 'audio segment');
    this.#addAlternateTrack(variant, (each) => findAlternate(each.subtitles, subtitles)?.uri ?? null, 'subtitles');
  }

  #checkAlternateExists(option: string, wanted: string | null, tracks: readonly AlternateRendition[]): void {
    if (wanted === null || findAlternate(tracks, wanted) !== undefined) return;
    const offered = tracks.map(({ language, name }) => language || name).join(', ');
    this.#sink.onError('track-unknown', `${option}: ${wanted} was requested, but the stream offers ${offered || 'no alternatives'}`);
  }

  #addAlternateTrack(first: VariantStream, uriFor: (variant: VariantStream) => string | null, requestName: HlsRequestName): void {
    const uri = uriFor(first);
    if (uri === null) return;
    const { openChannel } = this.#config;
    const isRequired = requestName !== 'subtitles';
    const owner = this.#alternateCallbacks((variant) => uriFor(variant) ?? uri, requestName, isRequired);
    const track = new HlsTrack(this.#config, owner, openChannel(), openChannel());
    const index = this.#renditions.variants.findIndex((variant) => (uriFor(variant) ?? uri) === uri);
    track.begin(index, null);
    this.#alternates.push(track);
    if (isRequired) this.#bufferStates.set(track, null);
  }

  /** The callbacks that all tracks share. */
  #commonCallbacks(requestName: HlsRequestName): Pick<TrackOwner, 'requestName' | 'bufferS' | 'aheadS' | 'onError' | 'base'> {
    return {
      requestName,
      bufferS: (index) => this.#bufferS(requestName === 'segment' ? index : (this.#lastIndex ?? 0)),
      aheadS: (untilS) => untilS - this.playback.positionS(this.#config.clock.nowMs()),
      onError: this.#sink.onError,
      base: () => this.#base,
    };
  }

  #videoCallbacks(): TrackOwner {
    return {
      ...this.#commonCallbacks('segment'),
      uriOf: (index) => this.#renditions.variants[index]?.uri ?? '',
      referenceTimeline: () => null,
      beginS: (track, hasFallenBehind) => this.#beginS(track, hasFallenBehind),
      choose: (fragmentS) => (this.#hasChoice ? chooseQuality(this.#config.quality, this.#abrInput(fragmentS)) : 0),
      ready: (track, untilS, isAll) => this.#onBuffered(track, { untilS, isAll }),
      skipped: (fragment, url) => this.#onGap(fragment, url),
      updated: (track, update, loaded) => {
        this.#onPlaylistLoaded?.();
        this.#onPlaylistLoaded = null;
        this.#liveEdge.update(track.timeline as RenditionTimeline, update);
        this.#checkPlaylist(track, update, loaded);
      },
      initSegmentLoaded: (section) => this.#sink.verifier?.readInitSegment(section.content()),
      loaded: (fragment, index, loaded) => this.#onFragmentLoaded(fragment, index, loaded),
      canSwitchDown: (index) => index > 0 && this.#config.quality === 'auto' && this.#lowerBitrate(index) !== undefined,
      isTooSlow: (fragment, index, forMs) => this.#isTooSlow(fragment, index, forMs),
      discard: (index) => this.#renditions.maybeDiscard((variant) => variant === this.#renditions.variants[index]),
      onFatalError: () => this.#stop('failed'),
    };
  }

  /**
   * Callbacks for an alternate track, which follows the rendition group of the current variant. Its renditions are
   * identified by the index of the first variant that uses them.
   */
  #alternateCallbacks(uriFor: (variant: VariantStream) => string, requestName: HlsRequestName, isRequired: boolean): TrackOwner {
    const uris = this.#renditions.variants.map(uriFor);
    const playingIndex = (fragmentS: number): number => {
      const { index } = this.#mainTrack;
      return typeof this.#renditions.rates[index] === 'number' ? index : chooseQuality(this.#config.quality, this.#abrInput(fragmentS));
    };
    return {
      ...this.#commonCallbacks(requestName),
      uriOf: (index) => uris[index] ?? '',
      referenceTimeline: () => this.#mainTrack.timeline,
      beginS: () => this.playback.positionS(this.#config.clock.nowMs()),
      choose: (fragmentS) => uris.indexOf(uris[playingIndex(fragmentS)] ?? ''),
      ready: (track, untilS, isAll) => (isRequired ? this.#onBuffered(track, { untilS, isAll }) : undefined),
      skipped: (fragment, url) => (isRequired ? this.#onGap(fragment, url) : undefined),
      updated: (track, update, loaded) => (isRequired ? this.#checkPlaylist(track, update, loaded) : undefined),
      discard: (index) => isRequired && this.#renditions.maybeDiscard((variant) => uriFor(variant) === uris[index]),
      onFatalError: (track) => (isRequired ? this.#stop('failed') : track.stop()),
    };
  }

  #beginS(track: HlsTrack, hasFallenBehind: boolean): number {
    const nowMs = this.#config.clock.nowMs();
    const timeline = track.timeline as RenditionTimeline;
    const startS = hasFallenBehind ? null : (this.#startS ?? timeline.playlist.startS);
    const positionS = startS === null ? timeline.syncS(nowMs, this.#config.isLowLatency) : timeline.offsetS(startS);
    if (hasFallenBehind) this.#sink.fellBehindWindow();
    this.#seekTo(positionS, nowMs);
    return positionS;
  }

  #seekTo(positionS: number, nowMs: number): void {
    this.playback.seek(positionS, nowMs);
    for (const track of this.#bufferStates.keys()) this.#bufferStates.set(track, null);
    for (const track of [this.#mainTrack, ...this.#alternates]) if (track.timeline !== null) track.seek(positionS);
  }

  #onBuffered(track: HlsTrack, bufferState: BufferState): void {
    this.#bufferStates.set(track, bufferState);
    let untilS = Number.POSITIVE_INFINITY;
    let isAll = true;
    for (const each of this.#bufferStates.values()) {
      if (each === null) return;
      untilS = Math.min(untilS, each.untilS);
      isAll &&= each.isAll;
    }
    const { clock } = this.#config;
    const nowMs = clock.nowMs();
    this.playback.bufferUntil(untilS, isAll, nowMs);
    if (isAll) clock.at(nowMs + 1000 * this.playback.bufferedAheadS(nowMs) + 1, () => this.#endIfPlayedOut());
  }

  #endIfPlayedOut(): void {
    if (this.playback.isAtEnd(this.#config.clock.nowMs())) this.#stop('over');
    if (this.playback.hasBegun || this.#end !== null) return;
    this.#sink.onError('playlist-malformed', `${redactedUrl(this.#base.url)}: the stream ends before playback can start`);
    this.#stop('failed');
  }

  #onGap({ startS, durationS, isGap }: HlsFragment, url: SplitUrl): void {
    this.playback.addGap(startS, startS + durationS, this.#config.clock.nowMs());
    // A failed request has been reported already, and some packagers pad the start of a stream with gaps.
    if (!isGap || !this.playback.hasBegun) return;
    if (!(Math.abs(startS - this.#gapEndS) < durationS)) {
      this.#sink.onError('segment-gap', `${redactedUrl(url)}: the playlist marks media as missing (EXT-X-GAP)`);
    }
    this.#gapEndS = startS + durationS;
  }

  #checkPlaylist(track: HlsTrack, update: PlaylistUpdate, { url, endMs, uncertaintyMs }: LoadResult): void {
    const { advancedMs, playlist, isOver } = track.timeline as RenditionTimeline;
    const sinceAdvanceMs = endMs - uncertaintyMs - advancedMs;
    if (update === 'stale' && !isOver && sinceAdvanceMs > 1000 * STALE_TARGET_DURATIONS * playlist.targetS) this.#sink.stale();
    const reportError = (cause: string, detail: string): void => this.#sink.onError(cause, `${redactedUrl(url)}: ${detail}`);
    const isStale = sinceAdvanceMs > 1000 * LAG_TARGETS * playlist.targetS;
    if (isStale && !this.#staleTracks.has(track)) {
      reportError(
        'playlist-stale',
        `no new segment for ${Math.round(sinceAdvanceMs / 1000)} s: the encoder has stopped, or a cache is serving an old playlist`,
      );
    }
    if (isStale) this.#staleTracks.add(track);
    else this.#staleTracks.delete(track);
    if (update === 'reset')
      reportError('playlist-reset', `the media sequence number went back to ${playlist.first}, as after an encoder restart`);
  }

  #bufferS(index: number): number {
    const bps = this.#renditions.variants[index]?.bps ?? 0;
    return this.#config.bufferS ?? Math.min(BUFFER_S_MAX, bps === 0 ? BUFFER_S : Math.max(BUFFER_S, BUFFER_BITS / bps));
  }

  #abrInput(fragmentS: number): AbrInput {
    const { timeline } = this.#mainTrack;
    const { clock, isLowLatency } = this.#config;
    const isLive = timeline?.isOver === false;
    const last = this.#lastIndex;
    const aheadS = this.playback.hasBegun ? this.playback.bufferedAheadS(clock.nowMs()) : 0;
    return {
      // With two fragments buffered, a bit rate peak cannot cause a stall, so the average rates apply.
      rates: aheadS >= 2 * fragmentS ? this.#renditions.averageRates : this.#renditions.rates,
      last,
      bandwidth: this.#bandwidth,
      aheadS,
      aheadSMax: isLive ? timeline.holdBackS(isLowLatency) : this.#bufferS(last ?? 0),
      fragmentS,
      isLive,
    };
  }

  #onFragmentLoaded(fragment: HlsFragment, index: number, loaded: LoadResult): void {
    const { durationS, isPreloadHint } = fragment;
    const { bytes, firstByteMs, totalMs, uncertaintyMs } = loaded;
    // The wait for a preload hint to become available is not a measure of bandwidth.
    const heldMs = isPreloadHint ? firstByteMs : 0;
    if (this.#hasChoice) this.#bandwidth.add(bytes, firstByteMs - heldMs, totalMs - heldMs, uncertaintyMs);
    const { variants } = this.#renditions;
    // A change to a redundant variant with the same bit rate is not a quality switch.
    if (this.#lastIndex !== null && variants[this.#lastIndex]?.bps !== variants[index]?.bps) this.#sink.switched(index > this.#lastIndex);
    this.#lastIndex = index;
    this.#sink.fragmentLoaded(variants[index]?.bps ?? 0, isPreloadHint ? null : totalMs / (1000 * durationS));
    this.#sink.verifier?.verifyFragment(fragment, loaded.content());
  }

  #lowerBitrate(index: number): number | undefined {
    return this.#renditions.rates.slice(0, index).findLast((rate) => rate !== null) ?? undefined;
  }

  #isTooSlow({ durationS }: HlsFragment, index: number, forMs: number): boolean {
    const lowerBps = this.#lowerBitrate(index);
    if (lowerBps === undefined || !this.playback.hasBegun) return false;
    const { bytes, firstByteMs } = this.#mediaLoader.progress();
    const load = { bytes, firstByteMs, forMs, bps: this.#renditions.variants[index]?.bps ?? 0, lowerBps };
    if (!isTooSlow(load, this.#abrInput(durationS))) return false;
    this.#bandwidth.add(bytes, firstByteMs, forMs);
    // Reset the estimate so that earlier fast downloads do not select the same rendition again.
    if (this.#bandwidth.bps > lowerBps) this.#bandwidth.restart(lowerBps);
    return true;
  }
}
