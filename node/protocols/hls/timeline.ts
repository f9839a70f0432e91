// Maps the successive playlists of one rendition onto the viewer's timeline, so that a segment keeps its position while
// the live window slides. It computes the live edge, the fragment at a position, and the time of the next reload. There
// is no I/O; the caller passes the time.

import { clamp } from '../../stats/numbers.ts';
import type { Encryption, HlsResource, MediaPlaylist, MediaSegment, PartialSegment } from './playlist-types.ts';

/** A unit of download: a whole segment or a partial segment. */
export interface HlsFragment extends HlsResource {
  readonly segment: number;
  /** Null for a whole segment. */
  readonly part: number | null;
  /** True for a preload hint: the server holds the response until the part is available. */
  readonly isPreloadHint: boolean;
  readonly startS: number;
  readonly durationS: number;
  readonly map: HlsResource | null;
  readonly keyUri: string | null;
  readonly encryption: Encryption | null;
  readonly isDiscontinuity: boolean;
  readonly isGap: boolean;
}

/**
 * Result of a reload. `stale`: nothing new. `delta-gap`: a delta update that omits segments that the player does not have.
 * `reset`: the media sequence restarted.
 */
export type PlaylistUpdate = 'new' | 'stale' | 'delta-gap' | 'reset';

/** Default distance from the live edge, in target durations. */
const HOLD_BACK_TARGETS = 3;
const RELOAD_MS_MIN = 200;
/** Tolerated lag of caches and encoders, in target durations. A longer lag indicates a failure. */
export const LAG_TARGETS = 3;
/** Renditions are not cut at exactly the same times. As in hls.js, a fragment is skipped if less than this remains of it. */
const toleranceS = (durationS: number): number => Math.min(0.25, durationS / 4);

export class RenditionTimeline {
  playlist: MediaPlaylist;
  /** Time at which the playlist last advanced. */
  advancedMs: number;
  /** Start of the playlist's first segment. */
  #originS: number;
  /** True if the playlist was already complete when the viewer joined. */
  readonly isVod: boolean;
  /** End sequence number of the last reload, if it was older than the current playlist. */
  #olderEnd = Number.POSITIVE_INFINITY;

  /** `reference` is another rendition with which this timeline is aligned. */
  constructor(playlist: MediaPlaylist, loadedMs: number, reference: RenditionTimeline | null) {
    this.playlist = playlist;
    this.advancedMs = loadedMs;
    this.isVod = !playlist.isLive && (reference?.isVod ?? true);
    this.#originS = reference === null || this.isVod ? 0 : reference.#alignOrigin(playlist, loadedMs);
  }

  /** Sequence numbers need not match across renditions (RFC 8216, 6.3.2). If the dates confirm them, they are the more precise source. */
  #alignOrigin(other: MediaPlaylist, loadedMs: number): number {
    const { targetS } = this.playlist;
    const [byNumberS, byDateS, byEndS] = [
      this.#originBySequence(other),
      this.#originByDate(other),
      this.#originByLiveEdge(other, loadedMs),
    ];
    const lagS = LAG_TARGETS * targetS;
    const isPlausible = (originS: number | null): originS is number =>
      originS !== null && originS + durationOf(other) >= this.edgeS - lagS && originS <= byEndS + lagS;
    if (isPlausible(byDateS)) return byNumberS !== null && Math.abs(byNumberS - byDateS) < targetS / 2 ? byNumberS : byDateS;
    return isPlausible(byNumberS) ? byNumberS : byEndS;
  }

  #originBySequence(next: MediaPlaylist): number | null {
    const { first } = this.playlist;
    if (next.first > endSequenceOf(this.playlist) || endSequenceOf(next) < first) return null;
    return next.first >= first ? this.startOf(next.first) : this.#originS - (next.endsS[first - next.first - 1] ?? 0);
  }

  #originByDate(next: MediaPlaylist): number | null {
    const { endDateMs } = this.playlist;
    return endDateMs === null || next.endDateMs === null
      ? null
      : this.#lastSegmentEndS() + (next.endDateMs - endDateMs) / 1000 - durationOf(next);
  }

  #originByLiveEdge(next: MediaPlaylist, loadedMs: number): number {
    return this.liveS(loadedMs) - durationOf(next);
  }

  update(next: MediaPlaylist, loadedMs: number): PlaylistUpdate {
    const { playlist } = this;
    const whole = next.skipped > 0 ? applyDelta(playlist, next) : next;
    if (whole === null) return 'delta-gap';
    const lead = endSequenceOf(whole) - endSequenceOf(playlist) || whole.open.parts.length - playlist.open.parts.length;
    const isOlder = lead < 0 && whole.isLive;
    // An older playlist is assumed to be a cached copy, unless older playlists keep arriving and advance.
    const isReset = isOlder && endSequenceOf(whole) > this.#olderEnd && loadedMs - this.advancedMs > 1000 * LAG_TARGETS * playlist.targetS;
    this.#olderEnd = isOlder && !isReset ? endSequenceOf(whole) : Number.POSITIVE_INFINITY;
    if (isOlder && !isReset) return 'stale';
    this.#originS = (isReset ? null : this.#originBySequence(whole)) ?? this.#originByLiveEdge(whole, loadedMs);
    this.playlist = whole;
    if (lead === 0 && whole.isLive === playlist.isLive) return 'stale';
    this.advancedMs = loadedMs;
    return isReset ? 'reset' : 'new';
  }

  /** Returns the start of the segment with this sequence number, or the end of the playlist for a later number. */
  startOf(number: number): number {
    const { first, endsS } = this.playlist;
    return this.#originS + (number <= first ? 0 : (endsS[Math.min(number - first, endsS.length) - 1] ?? 0));
  }

  get beginS(): number {
    return this.#originS;
  }

  /** End of the last complete segment. */
  #lastSegmentEndS(): number {
    return this.#originS + (this.playlist.endsS.at(-1) ?? 0);
  }

  /** End of the available media, including parts. */
  get edgeS(): number {
    return this.#lastSegmentEndS() + sumS(this.playlist.open.parts);
  }

  /** Returns the current live edge, extrapolated from the last update. */
  liveS(nowMs: number): number {
    return this.edgeS + (nowMs - this.advancedMs) / 1000;
  }

  /** Returns the program date-time of the frame that ends at this position, or null if the playlist has no dates. */
  dateMs(positionS: number): number | null {
    const { segments, endsS, endDateMs } = this.playlist;
    const index = firstIndexAfter(endsS, positionS - this.#originS - EPSILON_S);
    const startDateMs = segments[index]?.dateMs ?? null;
    if (startDateMs !== null) return startDateMs + 1000 * (positionS - this.#originS - (endsS[index - 1] ?? 0));
    return endDateMs === null ? null : endDateMs + 1000 * (positionS - this.#lastSegmentEndS());
  }

  /** Returns the distance that a player keeps from the live edge. */
  holdBackS(isLowLatency: boolean): number {
    const { partHoldBackS, holdBackS, targetS } = this.playlist;
    return (isLowLatency ? partHoldBackS : 0) || holdBackS || HOLD_BACK_TARGETS * targetS;
  }

  /** Converts an EXT-X-START offset to a position, no later than the start of the last segment. */
  offsetS(startS: number): number {
    return clamp((startS >= 0 ? this.#originS : this.edgeS) + startS, this.#originS, this.startOf(endSequenceOf(this.playlist) - 1));
  }

  /** Returns the default start position, which is also where a player resumes after falling behind the live window. */
  syncS(nowMs: number, isLowLatency: boolean): number {
    const { isLive, targetS, partTargetS } = this.playlist;
    const edgeS = this.edgeS;
    if (!isLive) return this.#originS;
    const nearestS = edgeS - ((isLowLatency && partTargetS) || targetS);
    return Math.max(this.#originS, Math.min(this.liveS(nowMs) - this.holdBackS(isLowLatency), nearestS));
  }

  /** Returns the fragment at this position, or null if it is not available yet. */
  fragmentAt(positionS: number, isLowLatency: boolean): HlsFragment | null {
    const { segments, endsS } = this.playlist;
    const atS = positionS - this.#originS + EPSILON_S;
    if (atS < (endsS.at(-1) ?? 0)) {
      const index = firstIndexAfter(endsS, atS);
      const segment = segments[index] as MediaSegment;
      const startS = this.#originS + (endsS[index - 1] ?? 0);
      const whole = wholeFragment(segment, startS);
      // A player that has loaded the first parts of a segment continues with the remaining parts.
      const isMidSegment = isLowLatency && positionS > startS + EPSILON_S;
      const part = isMidSegment ? partAt(positionS, segment.parts, whole) : null;
      const endS = startS + segment.durationS;
      return part ?? (endS - positionS < toleranceS(segment.durationS) ? this.fragmentAt(endS, isLowLatency) : whole);
    }
    return isLowLatency ? this.#openPartAt(positionS) : null;
  }

  #openPartAt(positionS: number): HlsFragment | null {
    const { open, hint, partTargetS } = this.playlist;
    const { parts } = open;
    if (parts.length === 0 && hint === null) return null;
    const whole: HlsFragment = {
      ...open,
      segment: endSequenceOf(this.playlist),
      part: null,
      isPreloadHint: false,
      startS: this.#lastSegmentEndS(),
    };
    const known = partAt(positionS, parts, whole);
    if (known !== null || hint === null || positionS >= this.edgeS + partTargetS / 2) return known;
    return { ...whole, ...hint, isPreloadHint: true, part: parts.length, startS: this.edgeS, durationS: partTargetS };
  }

  /**
   * Returns the end of a part according to the current playlist, because the duration of a preload hint was an
   * estimate. Returns null if it is not listed as a part.
   */
  partEndS({ segment, part }: HlsFragment): number | null {
    if (part === null) return null;
    const parts = this.#partsOf(segment);
    if (part >= parts.length) return null;
    const isLast = part === parts.length - 1 && segment < endSequenceOf(this.playlist);
    return isLast ? this.startOf(segment + 1) : this.startOf(segment) + sumS(parts.slice(0, part + 1));
  }

  /** Returns the position from which to load in order to play this position, because only independent parts can start decoding. */
  entryS(positionS: number, isLowLatency: boolean): number {
    const fragment = this.fragmentAt(positionS, isLowLatency);
    if (fragment === null || fragment.part === null) return positionS;
    const parts = this.#partsOf(fragment.segment).slice(0, fragment.part + 1);
    const entry = parts.findLastIndex(({ isIndependent }) => isIndependent);
    return entry < 0 ? positionS : this.startOf(fragment.segment) + sumS(parts.slice(0, entry));
  }

  #partsOf(number: number): readonly PartialSegment[] {
    const { first, segments, open } = this.playlist;
    return (number === endSequenceOf(this.playlist) ? open : segments[number - first])?.parts ?? [];
  }

  get isOver(): boolean {
    return !this.playlist.isLive;
  }

  /** Returns the time of the next live playlist reload, given when the last one was requested (RFC 8216, 6.3.4). */
  reloadMs(requestedMs: number, update: PlaylistUpdate): number {
    const { targetS, endsS } = this.playlist;
    const lastS = (endsS.at(-1) ?? 0) - (endsS.at(-2) ?? 0);
    const waitS = update === 'new' ? (lastS > 0 ? Math.min(lastS, targetS) : targetS) : targetS / 2;
    return requestedMs + Math.max(RELOAD_MS_MIN, waitS * 1000);
  }

  /** Returns the delivery directives for blocking reload and delta updates, or '' if the server supports neither. */
  directives(update: PlaylistUpdate, isLowLatency: boolean): string {
    const { canBlock, skipUntilS, open, partTargetS, first, segments } = this.playlist;
    if (!canBlock && skipUntilS === 0) return '';
    const parameters: string[] = [];
    if (canBlock && update !== 'stale') {
      parameters.push(`_HLS_msn=${first + segments.length}`);
      if (partTargetS > 0 && isLowLatency) parameters.push(`_HLS_part=${open.parts.length}`);
    }
    if (skipUntilS > 0 && update !== 'delta-gap') parameters.push('_HLS_skip=YES');
    return parameters.join('&');
  }
}

/** Tolerance for rounded durations. */
const EPSILON_S = 0.002;

const endSequenceOf = ({ first, segments }: MediaPlaylist): number => first + segments.length;

const durationOf = ({ endsS }: MediaPlaylist): number => endsS.at(-1) ?? 0;

const sumS = (parts: readonly PartialSegment[]): number => parts.reduce((sum, { durationS }) => sum + durationS, 0);

/** Lists the fields, because a spread that adds properties is many times slower. */
function wholeFragment(segment: MediaSegment, startS: number): HlsFragment {
  const { number, uri, range, durationS, map, keyUri, encryption, isDiscontinuity, isGap } = segment;
  return {
    segment: number,
    part: null,
    isPreloadHint: false,
    startS,
    uri,
    range,
    durationS,
    map,
    keyUri,
    encryption,
    isDiscontinuity,
    isGap,
  };
}

/** `segment` is the parent of the parts. */
function partAt(positionS: number, parts: readonly PartialSegment[], segment: HlsFragment): HlsFragment | null {
  let { startS } = segment;
  for (const [part, { uri, range, durationS, isGap }] of parts.entries()) {
    if (positionS < startS + durationS - toleranceS(durationS)) return { ...segment, uri, range, part, startS, durationS, isGap };
    startS += durationS;
  }
  return null;
}

/** Returns the index of the first end time after `atS`. */
function firstIndexAfter(endsS: readonly number[], atS: number): number {
  let low = 0;
  let high = endsS.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((endsS[middle] as number) > atS) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Caches the last merge of each delta update, because all viewers merge the same update into the same playlist. */
const deltaCache = new WeakMap<MediaPlaylist, { readonly known: MediaPlaylist; readonly whole: MediaPlaylist | null }>();

/** Merges a delta update with the segments that it omitted. Returns null if the known playlist lacks them. */
function applyDelta(known: MediaPlaylist, delta: MediaPlaylist): MediaPlaylist | null {
  const last = deltaCache.get(delta);
  if (last?.known === known) return last.whole;
  const whole = mergeDelta(known, delta);
  deltaCache.set(delta, { known, whole });
  return whole;
}

function mergeDelta(known: MediaPlaylist, delta: MediaPlaylist): MediaPlaylist | null {
  const from = delta.first - delta.skipped;
  const skippedSegments = known.segments.filter(({ number }) => number >= from && number < delta.first);
  if (skippedSegments.length !== delta.skipped) return null;
  let endS = 0;
  const endsS = skippedSegments.map(({ durationS }) => {
    endS += durationS;
    return endS;
  });
  return {
    ...delta,
    first: from,
    skipped: 0,
    segments: [...skippedSegments, ...delta.segments],
    endsS: [...endsS, ...delta.endsS.map((atS) => atS + endS)],
  };
}
