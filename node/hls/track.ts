// One track of a player: the video with its muxed audio, an alternate audio rendition, or subtitles. It runs two loops
// that wake each other: one reloads the playlist, and the other loads fragments until the forward buffer is full. The
// player (player.ts) selects the rendition and combines the tracks.

import type { Clock } from '../base/clock.ts';
import { exponentialBackoffMs } from '../base/retry.ts';
import { type Base, baseOf, locate, shown, withoutQuery, withQuery } from './addresses.ts';
import type { Channel, Loaded, RequestName } from './channel.ts';
import { Doze } from './doze.ts';
import type { MediaPlaylist, Playlist, Resource } from './playlist-types.ts';
import { type Piece, Timeline, type Update } from './timeline.ts';

export interface TrackTerms {
  readonly clock: Clock;
  readonly isLowLatency: boolean;
  readonly timeoutMs: number;
  readonly read: (text: string) => Playlist | string;
  /** True if the loaded media is verified, through the callbacks initSegmentLoaded and loaded. */
  readonly isInspected: boolean;
  /** Query string appended to every request, as some players do with tokens. */
  readonly query: string;
}

/** The callbacks through which a track queries and notifies its player. */
export interface TrackOwner {
  /** The base of the multivariant playlist, and the URI that it lists for a rendition. */
  readonly base: () => Base;
  readonly uriOf: (index: number) => string;
  readonly pieceName: RequestName;
  /** Returns the timeline to align with, or null for the first track. */
  readonly beside: () => Timeline | null;
  /** Returns the start position, or the position at which to resume after falling behind the live window. */
  readonly beginS: (track: Track, hasFallenOut: boolean) => number;
  readonly choose: (track: Track, pieceS: number) => number;
  /** Returns the target forward buffer. */
  readonly bufferS: (index: number) => number;
  readonly aheadS: (untilS: number) => number;
  readonly ready: (track: Track, untilS: number, isAll: boolean) => void;
  /** A gap of this duration was skipped. */
  readonly skipped: (lengthS: number) => void;
  readonly updated: (update: Update, timeline: Timeline) => void;
  /** An initialization section was loaded. */
  readonly described: (loaded: Loaded) => void;
  readonly loaded: (piece: Piece, index: number, loaded: Loaded) => void;
  /** Polled during a download. Returns true if it should be abandoned. */
  readonly isTooSlow: (piece: Piece, index: number, forMs: number) => boolean;
  /** Returns true if a lower rendition is available to switch to. */
  readonly mayFall: (index: number) => boolean;
  readonly complain: (cause: string, example: string) => void;
  /** Marks a rendition as failed. Returns whether another one is available. */
  readonly discard: (index: number) => boolean;
  /** All retries and renditions are exhausted. */
  readonly gaveUp: (track: Track) => void;
}

/** Consecutive failures after which a rendition is abandoned. Retries use exponential backoff. */
const PLAYLIST_TRIES_MAX = 4;
const PIECE_TRIES_MAX = 7;
const RETRY_MS = 1000;
const RETRY_MS_MAX = 8000;
/** Relative to the 20 s playlist timeout, hls.js allows a segment 120 s in total and 10 s for its first byte. */
const SEGMENT_TIMEOUT_FACTOR = 6;
const FIRST_BYTE_TIMEOUT_FACTOR = 0.5;
const WATCH_MS = 250;
/** Tolerance for the accumulated rounding of durations. */
const SLIP_S = 0.05;

const pauseMs = (failures: number): number => exponentialBackoffMs(RETRY_MS, failures - 1, RETRY_MS_MAX);
/** Returns true for a client error that an immediate retry will not fix. */
const isRefusal = (status: number): boolean => status >= 400 && status < 500 && status !== 408 && status !== 429;

export class Track {
  readonly #terms: TrackTerms;
  readonly #owner: TrackOwner;
  readonly #playlists: Channel;
  readonly #media: Channel;
  readonly #loading: Doze;
  readonly #refreshing: Doze;
  timeline: Timeline | null = null;
  /** The rendition whose playlist is loaded, its base URL, and the selected rendition. */
  index = -1;
  #base: Base | null = null;
  #wanted = 0;
  /** The rendition whose playlist is being requested. */
  #asked = -1;
  /** The previous fragment. Null after a seek or a switch. */
  #last: Piece | null = null;
  #nextS = Number.NaN;
  /** Position of the last ABR decision, so that there is one decision per fragment. */
  #chosenS = Number.NaN;
  #reloadMs = Number.NEGATIVE_INFINITY;
  #tries = 0;
  #retryMs = Number.NEGATIVE_INFINITY;
  /** Preload hints are used until a request for one fails. */
  #isTakingHints = true;
  /** The loaded key and initialization section: their URIs as written in this rendition, and as resolved. */
  readonly #had = { key: { written: '', located: '' }, init: { written: '', located: '' } };
  #isStopped = false;

  constructor(terms: TrackTerms, owner: TrackOwner, playlists: Channel, media: Channel) {
    this.#terms = terms;
    this.#owner = owner;
    this.#playlists = playlists;
    this.#media = media;
    this.#loading = new Doze(terms.clock);
    this.#refreshing = new Doze(terms.clock);
  }

  /** Passing an already loaded playlist avoids the first request. */
  begin(wanted: number, known: { readonly playlist: MediaPlaylist; readonly loaded: Loaded } | null): void {
    this.#wanted = wanted;
    if (known !== null) this.#take(wanted, known.playlist, known.loaded, this.#terms.clock.nowMs());
  }

  /** Resolves when the track is stopped. */
  async run(): Promise<void> {
    await Promise.all([this.#keepFresh(), this.#load()]);
  }

  stop(): void {
    this.#isStopped = true;
    this.#playlists.giveUp();
    this.#media.giveUp();
    this.#loading.wake();
    this.#refreshing.wake();
  }

  /** Continues loading from another position. */
  seek(positionS: number): void {
    this.#goTo(positionS);
    this.#media.giveUp();
    this.#loading.wake();
  }

  #goTo(positionS: number): void {
    this.#nextS = this.timeline?.entryS(positionS, this.#terms.isLowLatency) ?? positionS;
    this.#last = null;
  }

  async #keepFresh(): Promise<void> {
    const { clock } = this.#terms;
    let update: Update = 'new';
    let failures = 0;
    while (!this.#isStopped) {
      const index = this.#wanted;
      const hasChanged = index !== this.#asked;
      if (hasChanged) failures = 0;
      this.#asked = index;
      const isKnown = this.timeline !== null && this.#wanted === this.index;
      if (isKnown && clock.nowMs() < this.#reloadMs) {
        await this.#refreshing.until(this.#reloadMs);
        continue;
      }
      const isReload = isKnown && failures === 0;
      const dueMs = isReload && !hasChanged ? this.#reloadMs : clock.nowMs();
      // Retry without delivery directives, because they may have caused the failure.
      const directives = isReload ? (this.timeline?.directives(update, this.#terms.isLowLatency) ?? '') : '';
      const loaded = await this.#loadPlaylist(index, dueMs, directives);
      if (this.#isStopped) return;
      if (loaded.ended === 'cut') continue;
      const playlist = loaded.ended === 'ok' ? this.#read(loaded, directives) : null;
      if (playlist !== null) {
        failures = 0;
        update = this.#take(index, playlist, loaded, dueMs);
        this.#loading.wake();
        continue;
      }
      failures += 1;
      const isSpent = failures >= PLAYLIST_TRIES_MAX;
      const isHopeless = (isRefusal(loaded.status) && directives === '') || (loaded.ended === 'ok' && !isKnown);
      if ((isSpent || isHopeless) && this.#maybeLeave(index)) continue;
      if (isSpent) return this.#giveUp('playlist-gone', `no playlist at ${shown(loaded.place)}`);
      await this.#refreshing.until(clock.nowMs() + pauseMs(failures));
    }
  }

  /** Reports an error and returns null if the response is not a usable media playlist. */
  #read(loaded: Loaded, directives: string): MediaPlaylist | null {
    const refuse = (why: string): null => {
      this.#owner.complain('playlist-malformed', `${shown(loaded.place)}: ${why}`);
      return null;
    };
    const playlist = this.#terms.read(loaded.text());
    if (typeof playlist === 'string') return refuse(playlist);
    if (playlist.kind === 'main') return refuse('expected a media playlist, but got a multivariant playlist');
    return playlist.skipped > 0 && !directives.includes('_HLS_skip') ? refuse('a delta update that was not requested') : playlist;
  }

  /** Fails over to another rendition, if there is one. */
  #maybeLeave(index: number): boolean {
    if (!this.#owner.discard(index)) return false;
    this.#wanted = this.#owner.choose(this, this.timeline?.playlist.targetS ?? 0);
    this.#tries = 0;
    this.#loading.wake();
    return true;
  }

  #giveUp(cause: string, example: string): void {
    this.#owner.complain(cause, example);
    this.#owner.gaveUp(this);
  }

  #loadPlaylist(index: number, dueMs: number, directives: string): Promise<Loaded> {
    const { timeoutMs, query } = this.#terms;
    const isHeld = directives.includes('_HLS_msn');
    const base = this.#owner.base();
    const place = withQuery(withQuery(locate(base, this.#owner.uriOf(index)) ?? base.place, query), directives);
    return this.#playlists.get({ name: isHeld ? 'playlist, held' : 'playlist', place, range: null, isRead: true, dueMs, timeoutMs });
  }

  #take(index: number, playlist: MediaPlaylist, loaded: Loaded, askedMs: number): Update {
    // The Age of a revalidating cache is unreliable, so it is capped. A copy that really is older shows up as stale.
    const atMs = loaded.endMs - Math.min(loaded.ageS, playlist.targetS) * 1000;
    const isSame = this.timeline !== null && index === this.index;
    if (!isSame) {
      this.timeline = new Timeline(playlist, atMs, this.timeline ?? this.#owner.beside());
      this.index = index;
    }
    const timeline = this.timeline as Timeline;
    const update = isSame ? timeline.update(playlist, atMs) : 'new';
    if (!isSame || update === 'reset') this.#last = null;
    this.#base = baseOf(loaded.place, playlist.variables, this.#owner.base());
    // With blocking playlist reload, the next request is sent immediately.
    const isHeld = timeline.playlist.canBlock && update === 'new';
    this.#reloadMs = timeline.isOver
      ? Number.POSITIVE_INFINITY
      : update === 'torn' || isHeld
        ? loaded.endMs
        : Math.max(loaded.endMs, timeline.reloadMs(askedMs, update));
    this.#owner.updated(update, timeline);
    return update;
  }

  async #load(): Promise<void> {
    const { clock } = this.#terms;
    const owner = this.#owner;
    while (!this.#isStopped) {
      const { timeline } = this;
      if (timeline === null) {
        await this.#loading.until(Number.POSITIVE_INFINITY);
        continue;
      }
      const hasFallenOut = this.#nextS < timeline.beginS - SLIP_S && !timeline.isOver;
      if (Number.isNaN(this.#nextS) || hasFallenOut) this.#goTo(owner.beginS(this, hasFallenOut));
      const piece = this.#nextPiece(timeline);
      if (piece === null) {
        if (timeline.isOver) owner.ready(this, this.#nextS, true);
        await this.#loading.until(Number.POSITIVE_INFINITY);
        continue;
      }
      const waitMs = Math.max(1000 * (owner.aheadS(this.#nextS) - owner.bufferS(this.index)), this.#retryMs - clock.nowMs());
      if (waitMs > 0) {
        await this.#loading.until(clock.nowMs() + Math.max(10, waitMs));
        continue;
      }
      if (this.#chosenS !== this.#nextS) {
        this.#chosenS = this.#nextS;
        this.#wanted = owner.choose(this, piece.durationS);
      }
      if (this.#wanted !== this.index) {
        this.#askForWanted();
        await this.#loading.until(Number.POSITIVE_INFINITY);
        continue;
      }
      const nextS = this.#nextS;
      if (piece.isGap) this.#skip(piece);
      // The player may have seeked during the download.
      else if ((await this.#fetch(piece)) && this.#nextS === nextS) this.#goBehind(piece);
    }
  }

  #nextPiece(timeline: Timeline): Piece | null {
    const behindS = this.#last === null ? null : timeline.behindS(this.#last);
    const piece = timeline.pieceAt(behindS ?? this.#nextS, this.#terms.isLowLatency);
    return piece?.isHeld === true && !this.#isTakingHints ? null : piece;
  }

  #askForWanted(): void {
    if (this.#asked === this.#wanted) return;
    this.#playlists.giveUp();
    this.#refreshing.wake();
  }

  #skip(piece: Piece): void {
    this.#owner.skipped(piece.startS + piece.durationS - this.#nextS);
    this.#goBehind(piece);
  }

  #goBehind(piece: Piece): void {
    this.#last = piece;
    this.#nextS = piece.startS + piece.durationS;
    this.#owner.ready(this, this.#nextS, false);
  }

  /** Returns false if the next fragment must be selected again. */
  async #fetch(piece: Piece): Promise<boolean> {
    const { keyUri, map } = piece;
    const { index } = this;
    if (keyUri !== null && !(await this.#have('key', { uri: keyUri, range: null }))) return false;
    if (map !== null && !(await this.#have('init', map))) return false;
    if (this.#isStopped || index !== this.index) return false;
    const { pieceName } = this.#owner;
    const loaded = await this.#get(piece.part !== null && pieceName === 'segment' ? 'part' : pieceName, piece, piece);
    if (loaded === null) return false;
    this.#owner.loaded(piece, index, loaded);
    return true;
  }

  /**
   * Loads a key or initialization section unless it is already loaded. Across renditions, the same URI can name
   * different resources, and different URIs the same one.
   */
  async #have(name: 'key' | 'init', resource: Resource): Promise<boolean> {
    const { uri, range } = resource;
    const written = `${this.index} ${uri} ${range?.offset}`;
    if (written === this.#had[name].written) return true;
    const place = locate(this.#base as Base, uri);
    const located = `${place?.origin}${place?.path} ${range?.offset}`;
    if (located !== this.#had[name].located) {
      const loaded = await this.#get(name, resource, null);
      if (loaded === null) return false;
      if (name === 'init') this.#owner.described(loaded);
    }
    this.#had[name] = { written, located };
    return true;
  }

  async #get(name: RequestName, { uri, range }: Resource, piece: Piece | null): Promise<Loaded | null> {
    const { clock, timeoutMs, query, isInspected: isRead } = this.#terms;
    const { index } = this;
    const place = locate(this.#base as Base, uri);
    if (place === undefined) {
      if (!this.#maybeLeave(index)) this.#giveUp('playlist-malformed', `${name}: not an http(s) URL: ${withoutQuery(uri)}`);
      return null;
    }
    const dueMs = clock.nowMs();
    const coming = this.#media.get({
      name,
      place: withQuery(place, query),
      range,
      isRead,
      isClear: piece !== null && !piece.isEncrypted && name !== 'subtitles',
      dueMs,
      timeoutMs: name === 'key' ? timeoutMs : timeoutMs * SEGMENT_TIMEOUT_FACTOR,
      firstByteMsMax: timeoutMs * FIRST_BYTE_TIMEOUT_FACTOR,
    });
    const watch = piece === null || !this.#owner.mayFall(index) ? null : this.#watch(piece, index, dueMs);
    const loaded = await coming;
    watch?.stop();
    if (this.#isStopped || loaded.ended === 'cut') {
      this.#chosenS = Number.NaN;
      return null;
    }
    if (loaded.ended === 'ok') {
      this.#tries = 0;
      return loaded;
    }
    if (piece?.isHeld === true) this.#isTakingHints = false;
    else this.#missed(index, isRefusal(loaded.status), piece, `${name} at ${shown(place)}`);
    return null;
  }

  #missed(index: number, isRefused: boolean, piece: Piece | null, what: string): void {
    this.#tries += 1;
    const isSpent = this.#tries >= PIECE_TRIES_MAX;
    if ((isRefused || isSpent) && this.#maybeLeave(index)) return;
    if (isSpent) return this.#giveUp('segment-gone', `${what} could not be loaded`);
    // The newest segment of a live stream may still appear. A missing segment that has successors is skipped.
    const { isOver, edgeS } = this.timeline as Timeline;
    if (isRefused && piece !== null && !isOver && piece.startS + piece.durationS < edgeS - SLIP_S) this.#skip(piece);
    else this.#retryMs = this.#terms.clock.nowMs() + pauseMs(this.#tries);
  }

  /** Checks the progress of a download periodically, starting at half of the fragment's duration. */
  #watch(piece: Piece, index: number, fromMs: number): { readonly stop: () => void } {
    const { clock } = this.#terms;
    const look = (): void => {
      if (this.#owner.isTooSlow(piece, index, clock.nowMs() - fromMs)) this.#media.giveUp();
      else entry = clock.at(clock.nowMs() + WATCH_MS, look);
    };
    let entry = clock.at(fromMs + piece.durationS * 500, look);
    return { stop: () => clock.cancel(entry) };
  }
}
