// One track of a player: the video with its muxed audio, an alternate audio rendition, or subtitles. It runs two loops
// that wake each other: one reloads the playlist, and the other loads fragments until the forward buffer is full. The
// player (player.ts) selects the rendition and combines the tracks.

import { exponentialBackoffMs } from '../../base/backoff.ts';
import { type Clock, stalledMs } from '../../base/clock.ts';
import type { SplitUrl } from '../http/types.ts';
import type { ExpectedContent } from './codec/content-check.ts';
import { InterruptibleSleep } from './interruptible-sleep.ts';
import type { HlsLoader, HlsRequestName, LoadResult } from './loader.ts';
import type { Encryption, HlsResource, MediaPlaylist, Playlist } from './playlist-types.ts';
import { type PlaylistBase, playlistBaseOf, redactedUrl, resolvePlaylistUri, withoutQuery, withQuery } from './playlist-urls.ts';
import { type HlsFragment, type PlaylistUpdate, RenditionTimeline } from './timeline.ts';

export interface TrackConfig {
  readonly clock: Clock;
  readonly isLowLatency: boolean;
  readonly timeoutMs: number;
  readonly read: (text: string) => Playlist | string;
  /** True if the loaded media is verified, through the callbacks initSegmentLoaded and loaded. */
  readonly isInspected: boolean;
  /** Query string appended to every request, as some players do with tokens. */
  readonly query: string;
}

/** The callbacks through which a track queries and notifies its player. Only the video track has the optional ones. */
export interface TrackOwner {
  /** The base of the multivariant playlist, and the URI that it lists for a rendition. */
  readonly base: () => PlaylistBase;
  readonly uriOf: (index: number) => string;
  readonly requestName: HlsRequestName;
  /** Returns the timeline to align with, or null for the first track. */
  readonly referenceTimeline: () => RenditionTimeline | null;
  /** Returns the start position, or the position at which to resume after falling behind the live window. */
  readonly beginS: (track: HlsTrack, hasFallenBehind: boolean) => number;
  readonly choose: (fragmentS: number) => number;
  /** Returns the target forward buffer. */
  readonly bufferS: (index: number) => number;
  readonly aheadS: (untilS: number) => number;
  readonly ready: (track: HlsTrack, untilS: number, isAll: boolean) => void;
  /** The fragment has no media: it is marked as a gap, or it could not be loaded. */
  readonly skipped: (fragment: HlsFragment, url: SplitUrl) => void;
  readonly updated: (track: HlsTrack, update: PlaylistUpdate, loaded: LoadResult) => void;
  /** An initialization section was loaded. */
  readonly initSegmentLoaded?: (loaded: LoadResult) => void;
  readonly loaded?: (fragment: HlsFragment, index: number, loaded: LoadResult) => void;
  /** Polled during a download. Returns true if it should be abandoned. */
  readonly isTooSlow?: (fragment: HlsFragment, index: number, forMs: number) => boolean;
  /** Returns true if a lower rendition is available to switch to. */
  readonly canSwitchDown?: (index: number) => boolean;
  readonly onError: (cause: string, example: string) => void;
  /** Marks a rendition as failed. Returns whether another one is available. */
  readonly discard: (index: number) => boolean;
  /** All retries and renditions are exhausted. */
  readonly onFatalError: (track: HlsTrack) => void;
}

/** Consecutive failures after which a rendition is abandoned. Retries use exponential backoff. */
const PLAYLIST_TRIES_MAX = 4;
const FRAGMENT_TRIES_MAX = 7;
const RETRY_MS = 1000;
const RETRY_MS_MAX = 8000;
/** Relative to the 20 s playlist timeout, hls.js allows a segment 120 s in total and 10 s for its first byte. */
const SEGMENT_TIMEOUT_FACTOR = 6;
const FIRST_BYTE_TIMEOUT_FACTOR = 0.5;
const PROGRESS_CHECK_MS = 250;
/** Tolerance for the accumulated rounding of durations. */
const TOLERANCE_S = 0.05;

const backoffMs = (failures: number): number => exponentialBackoffMs(RETRY_MS, failures - 1, RETRY_MS_MAX);
/** Returns true for a client error that an immediate retry will not fix. */
const isPermanentError = (status: number): boolean => status >= 400 && status < 500 && status !== 408 && status !== 429;

/** True for a live playlist to which the encoder has not added any media yet. */
export const isEmptyPlaylist = ({ segments, open, skipped }: MediaPlaylist): boolean => segments.length + open.parts.length + skipped === 0;

function expectedContent(name: HlsRequestName, encryption: Encryption | null): ExpectedContent {
  if (name === 'key') return encryption?.isIdentityKey === true && !encryption.method.startsWith('AES-256') ? 'key' : 'opaque';
  // SAMPLE-AES leaves the container readable.
  if (encryption === null || encryption.method.startsWith('SAMPLE-AES')) return name === 'subtitles' ? 'subtitles' : 'media';
  if (encryption.method !== 'AES-128') return 'opaque';
  return name === 'init' ? 'init-aes-128' : 'aes-128';
}

export class HlsTrack {
  readonly #config: TrackConfig;
  readonly #owner: TrackOwner;
  readonly #playlistLoader: HlsLoader;
  readonly #mediaLoader: HlsLoader;
  readonly #loadSleep: InterruptibleSleep;
  readonly #reloadSleep: InterruptibleSleep;
  timeline: RenditionTimeline | null = null;
  /** The rendition whose playlist is loaded, its base URL, and the selected rendition. */
  index = -1;
  #base: PlaylistBase | null = null;
  #selectedIndex = 0;
  /** The rendition whose playlist is being requested. */
  #requestedIndex = -1;
  /** The URL of the last playlist request, without delivery directives. */
  #playlistUrl: { readonly index: number; readonly url: SplitUrl } | null = null;
  /** The previous fragment. Null after a seek or a switch. */
  #lastFragment: HlsFragment | null = null;
  #nextS = Number.NaN;
  /** Position of the last ABR decision, so that there is one decision per fragment. */
  #chosenS = Number.NaN;
  #reloadMs = Number.NEGATIVE_INFINITY;
  #failedAttempts = 0;
  #retryMs = Number.NEGATIVE_INFINITY;
  /** How late the timer before the next media request has fired. */
  #lateMs = 0;
  /** Preload hints are used until a request for one fails. */
  #usesPreloadHints = true;
  /** The loaded key and initialization section: their URIs as written in this rendition, and as resolved. */
  readonly #loadedResources = { key: { written: '', located: '' }, init: { written: '', located: '' } };
  /** An empty playlist is reported once, until it has segments. */
  #isPlaylistEmpty = false;
  #isStopped = false;

  constructor(config: TrackConfig, owner: TrackOwner, playlists: HlsLoader, media: HlsLoader) {
    this.#config = config;
    this.#owner = owner;
    this.#playlistLoader = playlists;
    this.#mediaLoader = media;
    this.#loadSleep = new InterruptibleSleep(config.clock);
    this.#reloadSleep = new InterruptibleSleep(config.clock);
  }

  /** Passing an already loaded playlist avoids the first request. */
  begin(wanted: number, preloaded: { readonly playlist: MediaPlaylist; readonly loaded: LoadResult } | null): void {
    this.#selectedIndex = wanted;
    if (preloaded !== null) this.#applyPlaylist(wanted, preloaded.playlist, preloaded.loaded, this.#config.clock.nowMs());
  }

  /** Resolves when the track is stopped. */
  async run(): Promise<void> {
    await Promise.all([this.#reloadPlaylists(), this.#loadFragments()]);
  }

  stop(): void {
    this.#isStopped = true;
    this.#playlistLoader.abort();
    this.#mediaLoader.abort();
    this.#loadSleep.wake();
    this.#reloadSleep.wake();
  }

  /** Continues loading from another position. */
  seek(positionS: number): void {
    this.#goTo(positionS);
    this.#mediaLoader.abort();
    this.#loadSleep.wake();
  }

  #goTo(positionS: number): void {
    this.#nextS = this.timeline?.entryS(positionS, this.#config.isLowLatency) ?? positionS;
    this.#lastFragment = null;
  }

  async #reloadPlaylists(): Promise<void> {
    const { clock } = this.#config;
    let update: PlaylistUpdate = 'new';
    let failures = 0;
    while (!this.#isStopped) {
      const index = this.#selectedIndex;
      const hasChanged = index !== this.#requestedIndex;
      if (hasChanged) failures = 0;
      this.#requestedIndex = index;
      const isCurrent = this.timeline !== null && this.#selectedIndex === this.index;
      if (isCurrent && clock.nowMs() < this.#reloadMs) {
        await this.#reloadSleep.until(this.#reloadMs);
        continue;
      }
      const isReload = isCurrent && failures === 0;
      const dueMs = isReload && !hasChanged ? this.#reloadMs : clock.nowMs();
      // Retry without delivery directives, because they may have caused the failure.
      const directives = isReload ? (this.timeline?.directives(update, this.#config.isLowLatency) ?? '') : '';
      const loaded = await this.#loadPlaylist(index, dueMs, directives);
      if (this.#isStopped) return;
      if (loaded.ended === 'cut') continue;
      const playlist = loaded.ended === 'ok' ? this.#read(loaded, directives) : null;
      const isEmpty = playlist !== null && this.#checkEmpty(playlist, loaded);
      if (playlist !== null && !isEmpty) {
        failures = 0;
        update = this.#applyPlaylist(index, playlist, loaded, dueMs);
        this.#loadSleep.wake();
        continue;
      }
      failures += 1;
      const isExhausted = failures >= PLAYLIST_TRIES_MAX;
      if (isEmpty && this.timeline === null) {
        // The stream has not begun, so no rendition is discarded. The next one may be a backup that has.
        if (isExhausted) this.#selectedIndex = this.#owner.uriOf(index + 1) === '' ? 0 : index + 1;
        await this.#reloadSleep.until(clock.nowMs() + Math.max(RETRY_MS, Math.min(RETRY_MS_MAX, 500 * playlist.targetS)));
        continue;
      }
      const isUnrecoverable = (isPermanentError(loaded.status) && directives === '') || (loaded.ended === 'ok' && !isCurrent);
      if ((isExhausted || isUnrecoverable) && this.#tryFailover(index)) continue;
      if (isExhausted) return this.#giveUp('playlist-gone', `no playlist at ${redactedUrl(loaded.url)}`);
      await this.#reloadSleep.until(clock.nowMs() + backoffMs(failures));
    }
  }

  #checkEmpty(playlist: MediaPlaylist, { url }: LoadResult): boolean {
    const isEmpty = isEmptyPlaylist(playlist);
    if (isEmpty && !this.#isPlaylistEmpty) this.#owner.onError('playlist-empty', `${redactedUrl(url)}: the live playlist has no segments`);
    this.#isPlaylistEmpty = isEmpty;
    return isEmpty;
  }

  /** Reports an error and returns null if the response is not a usable media playlist. */
  #read(loaded: LoadResult, directives: string): MediaPlaylist | null {
    const rejectPlaylist = (reason: string): null => {
      this.#owner.onError('playlist-malformed', `${redactedUrl(loaded.url)}: ${reason}`);
      return null;
    };
    const playlist = this.#config.read(loaded.text());
    if (typeof playlist === 'string') return rejectPlaylist(playlist);
    if (playlist.kind === 'main') return rejectPlaylist('expected a media playlist, but got a multivariant playlist');
    return playlist.skipped > 0 && !directives.includes('_HLS_skip') ? rejectPlaylist('a delta update that was not requested') : playlist;
  }

  /** Fails over to another rendition, if there is one. */
  #tryFailover(index: number): boolean {
    if (!this.#owner.discard(index)) return false;
    this.#selectedIndex = this.#owner.choose(this.timeline?.playlist.targetS ?? 0);
    this.#failedAttempts = 0;
    this.#loadSleep.wake();
    return true;
  }

  #giveUp(cause: string, example: string): void {
    this.#owner.onError(cause, example);
    this.#owner.onFatalError(this);
  }

  #loadPlaylist(index: number, dueMs: number, directives: string): Promise<LoadResult> {
    const { timeoutMs, query } = this.#config;
    const isHeld = directives.includes('_HLS_msn');
    if (this.#playlistUrl?.index !== index) {
      const base = this.#owner.base();
      this.#playlistUrl = { index, url: withQuery(resolvePlaylistUri(base, this.#owner.uriOf(index)) ?? base.url, query) };
    }
    const url = withQuery(this.#playlistUrl.url, directives);
    return this.#playlistLoader.get({ name: isHeld ? 'playlist, held' : 'playlist', url, range: null, keepsBody: true, dueMs, timeoutMs });
  }

  #applyPlaylist(index: number, playlist: MediaPlaylist, loaded: LoadResult, requestedMs: number): PlaylistUpdate {
    // The Age of a revalidating cache is unreliable, so it is capped. A copy that really is older shows up as stale.
    const atMs = loaded.endMs - Math.min(loaded.ageS, playlist.targetS) * 1000;
    const isSameRendition = this.timeline !== null && index === this.index;
    if (!isSameRendition) {
      this.timeline = new RenditionTimeline(playlist, atMs, this.timeline ?? this.#owner.referenceTimeline());
      this.index = index;
    }
    const timeline = this.timeline as RenditionTimeline;
    const update = isSameRendition ? timeline.update(playlist, atMs) : 'new';
    if (!isSameRendition || update === 'reset') this.#lastFragment = null;
    this.#base = playlistBaseOf(loaded.url, playlist.variables, this.#owner.base());
    // With blocking playlist reload, the next request is sent immediately.
    const isHeld = timeline.playlist.canBlock && update === 'new';
    this.#reloadMs = timeline.isOver
      ? Number.POSITIVE_INFINITY
      : update === 'delta-gap' || isHeld
        ? loaded.endMs
        : Math.max(loaded.endMs, timeline.reloadMs(requestedMs, update));
    this.#owner.updated(this, update, loaded);
    return update;
  }

  async #loadFragments(): Promise<void> {
    const { clock } = this.#config;
    const owner = this.#owner;
    while (!this.#isStopped) {
      const { timeline } = this;
      if (timeline === null) {
        await this.#loadSleep.until(Number.POSITIVE_INFINITY);
        continue;
      }
      const hasFallenBehind = this.#nextS < timeline.beginS - TOLERANCE_S && !timeline.isOver;
      if (Number.isNaN(this.#nextS) || hasFallenBehind) this.#goTo(owner.beginS(this, hasFallenBehind));
      const fragment = this.#nextFragment(timeline);
      if (fragment === null) {
        if (timeline.isOver) owner.ready(this, this.#nextS, true);
        await this.#loadSleep.until(Number.POSITIVE_INFINITY);
        continue;
      }
      const waitMs = Math.max(1000 * (owner.aheadS(this.#nextS) - owner.bufferS(this.index)), this.#retryMs - clock.nowMs());
      if (waitMs > 0) {
        const wakeMs = clock.nowMs() + Math.max(10, waitMs);
        await this.#loadSleep.until(wakeMs);
        this.#lateMs = Math.max(0, clock.nowMs() - wakeMs);
        continue;
      }
      if (this.#chosenS !== this.#nextS) {
        this.#chosenS = this.#nextS;
        this.#selectedIndex = owner.choose(fragment.durationS);
      }
      if (this.#selectedIndex !== this.index) {
        this.#requestSelectedPlaylist();
        await this.#loadSleep.until(Number.POSITIVE_INFINITY);
        continue;
      }
      const nextS = this.#nextS;
      if (fragment.isGap) this.#skip(fragment);
      // The player may have seeked during the download.
      else if ((await this.#fetch(fragment)) && this.#nextS === nextS) this.#advancePast(fragment);
    }
  }

  #nextFragment(timeline: RenditionTimeline): HlsFragment | null {
    const lastPartEndS = this.#lastFragment === null ? null : timeline.partEndS(this.#lastFragment);
    const fragment = timeline.fragmentAt(lastPartEndS ?? this.#nextS, this.#config.isLowLatency);
    return fragment?.isPreloadHint === true && !this.#usesPreloadHints ? null : fragment;
  }

  #requestSelectedPlaylist(): void {
    if (this.#requestedIndex === this.#selectedIndex) return;
    this.#playlistLoader.abort();
    this.#reloadSleep.wake();
  }

  #skip(fragment: HlsFragment): void {
    this.#owner.skipped(fragment, (this.#base as PlaylistBase).url);
    this.#advancePast(fragment);
  }

  #advancePast(fragment: HlsFragment): void {
    this.#lastFragment = fragment;
    this.#nextS = fragment.startS + fragment.durationS;
    this.#owner.ready(this, this.#nextS, false);
  }

  /** Returns false if the next fragment must be selected again. */
  async #fetch(fragment: HlsFragment): Promise<boolean> {
    const { keyUri, map, encryption } = fragment;
    const { index } = this;
    if (keyUri !== null && !(await this.#ensureLoaded('key', { uri: keyUri, range: null }, encryption))) return false;
    if (map !== null && !(await this.#ensureLoaded('init', map, encryption))) return false;
    if (this.#isStopped || index !== this.index) return false;
    const { requestName } = this.#owner;
    const loaded = await this.#get(
      fragment.part !== null && requestName === 'segment' ? 'part' : requestName,
      fragment,
      encryption,
      fragment,
    );
    if (loaded === null) return false;
    this.#owner.loaded?.(fragment, index, loaded);
    return true;
  }

  /**
   * Loads a key or initialization section unless it is already loaded. Across renditions, the same URI can name
   * different resources, and different URIs the same one.
   */
  async #ensureLoaded(name: 'key' | 'init', resource: HlsResource, encryption: Encryption | null): Promise<boolean> {
    const { uri, range } = resource;
    const written = `${this.index} ${uri} ${range?.offset}`;
    if (written === this.#loadedResources[name].written) return true;
    const url = resolvePlaylistUri(this.#base as PlaylistBase, uri);
    const located = `${url?.origin}${url?.path} ${range?.offset}`;
    if (located !== this.#loadedResources[name].located) {
      const loaded = await this.#get(name, resource, encryption, null);
      if (loaded === null) return false;
      if (name === 'init') this.#owner.initSegmentLoaded?.(loaded);
    }
    this.#loadedResources[name] = { written, located };
    return true;
  }

  async #get(
    name: HlsRequestName,
    { uri, range }: HlsResource,
    encryption: Encryption | null,
    fragment: HlsFragment | null,
  ): Promise<LoadResult | null> {
    const { clock, timeoutMs, query, isInspected: keepsBody } = this.#config;
    const { index } = this;
    const url = resolvePlaylistUri(this.#base as PlaylistBase, uri);
    if (url === undefined) {
      if (!this.#tryFailover(index)) this.#giveUp('playlist-malformed', `${name}: not an http(s) URL: ${withoutQuery(uri)}`);
      return null;
    }
    const dueMs = clock.nowMs() - this.#lateMs;
    this.#lateMs = 0;
    const pending = this.#mediaLoader.get({
      name,
      url: withQuery(url, query),
      range,
      keepsBody,
      expected: expectedContent(name, encryption),
      dueMs,
      timeoutMs: name === 'key' ? timeoutMs : timeoutMs * SEGMENT_TIMEOUT_FACTOR,
      firstByteMsMax: timeoutMs * FIRST_BYTE_TIMEOUT_FACTOR,
    });
    const watch = fragment === null || !this.#owner.canSwitchDown?.(index) ? null : this.#watchProgress(fragment, index);
    const loaded = await pending;
    watch?.stop();
    if (this.#isStopped || loaded.ended === 'cut') {
      this.#chosenS = Number.NaN;
      return null;
    }
    if (loaded.ended === 'ok') {
      this.#failedAttempts = 0;
      return loaded;
    }
    if (fragment?.isPreloadHint === true) this.#usesPreloadHints = false;
    else this.#onLoadFailed(index, isPermanentError(loaded.status), fragment, `${name} at ${redactedUrl(url)}`);
    return null;
  }

  #onLoadFailed(index: number, isPermanent: boolean, fragment: HlsFragment | null, label: string): void {
    this.#failedAttempts += 1;
    const isExhausted = this.#failedAttempts >= FRAGMENT_TRIES_MAX;
    if ((isPermanent || isExhausted) && this.#tryFailover(index)) return;
    if (isExhausted) return this.#giveUp('segment-gone', `${label} could not be loaded`);
    // The newest segment of a live stream may still appear. A missing segment that has successors is skipped.
    const { isOver, edgeS } = this.timeline as RenditionTimeline;
    if (isPermanent && fragment !== null && !isOver && fragment.startS + fragment.durationS < edgeS - TOLERANCE_S) this.#skip(fragment);
    else this.#retryMs = this.#config.clock.nowMs() + backoffMs(this.#failedAttempts);
  }

  /** Checks the progress of a download periodically, starting at half of the fragment's duration. */
  #watchProgress(fragment: HlsFragment, index: number): { readonly stop: () => void } {
    const { clock } = this.#config;
    const fromMs = clock.nowMs();
    const stalledBeforeMs = stalledMs(clock);
    const firstCheckMs = fromMs + fragment.durationS * 500;
    const checkProgress = (): void => {
      // A download makes no progress while the worker is stalled.
      const unstalledMs = clock.nowMs() - (stalledMs(clock) - stalledBeforeMs);
      if (unstalledMs >= firstCheckMs && this.#owner.isTooSlow?.(fragment, index, unstalledMs - fromMs)) this.#mediaLoader.abort();
      else entry = clock.at(clock.nowMs() + PROGRESS_CHECK_MS, checkProgress);
    };
    let entry = clock.at(firstCheckMs, checkProgress);
    return { stop: () => clock.cancel(entry) };
  }
}
