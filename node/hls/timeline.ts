// One rendition's playlists over time, on the viewer's own time scale: reloads of a live stream begin later each time,
// and a segment stays where it was. Says where the live edge is, what comes behind a position, and when to look again.
// Without I/O; moments come in.

import type { MediaPlaylist, Part, Resource, Segment } from './playlist-types.ts';

/** What is loaded next: a whole segment, or a part of one that is still being made. */
export interface Piece extends Resource {
  readonly segment: number;
  /** Null for a whole segment. */
  readonly part: number | null;
  /** It is still being made, and the server answers when it is there. */
  readonly isHeld: boolean;
  readonly startS: number;
  readonly durationS: number;
  readonly map: Resource | null;
  readonly keyUri: string | null;
  readonly isEncrypted: boolean;
  readonly isBreak: boolean;
  readonly isGap: boolean;
}

/** `stale`: nothing new; `torn`: a delta update to something that is not here any more; `reset`: the numbers began anew. */
export type Update = 'new' | 'stale' | 'torn' | 'reset';

/** Players that follow the end stay so many target durations behind it, when the playlist does not say. */
const HOLD_BACK_TARGETS = 3;
const RELOAD_MS_MIN = 200;
/** Target durations by which caches and encoders may lag; beyond them something else is the matter. */
export const LAG_TARGETS = 3;
/** Renditions are not cut at the very same moments: so little of a piece's end is not worth loading it (as hls.js). */
const toleranceS = (durationS: number): number => Math.min(0.25, durationS / 4);

export class Timeline {
  playlist: MediaPlaylist;
  /** When something new last came. */
  advancedMs: number;
  /** Start of the playlist's first segment. */
  #originS: number;
  /** It was whole when the viewer came. */
  readonly isRecording: boolean;
  /** Of the last reload, when that was older than what is known. */
  #olderEnd = Number.POSITIVE_INFINITY;

  /** `beside`: another rendition, whose time scale this one takes. */
  constructor(playlist: MediaPlaylist, loadedMs: number, beside: Timeline | null) {
    this.playlist = playlist;
    this.advancedMs = loadedMs;
    this.isRecording = !playlist.isLive && (beside?.isRecording ?? true);
    this.#originS = beside === null || this.isRecording ? 0 : beside.#whereBegins(playlist, loadedMs);
  }

  /** Numbers of renditions need not agree (RFC 8216, 6.3.2). Where dates bear them out, they are the more exact. */
  #whereBegins(other: MediaPlaylist, loadedMs: number): number {
    const { targetS } = this.playlist;
    const [byNumberS, byDateS, byEndS] = [this.#byNumber(other), this.#byDate(other), this.#byEnd(other, loadedMs)];
    const lagS = LAG_TARGETS * targetS;
    const isLikely = (originS: number | null): originS is number =>
      originS !== null && originS + lengthOf(other) >= this.edgeS - lagS && originS <= byEndS + lagS;
    if (isLikely(byDateS)) return byNumberS !== null && Math.abs(byNumberS - byDateS) < targetS / 2 ? byNumberS : byDateS;
    return isLikely(byNumberS) ? byNumberS : byEndS;
  }

  #byNumber(next: MediaPlaylist): number | null {
    const { first } = this.playlist;
    if (next.first > endOf(this.playlist) || endOf(next) < first) return null;
    return next.first >= first ? this.startOf(next.first) : this.#originS - (next.endsS[first - next.first - 1] ?? 0);
  }

  #byDate(next: MediaPlaylist): number | null {
    const { endDateMs } = this.playlist;
    return endDateMs === null || next.endDateMs === null ? null : this.#wholeS + (next.endDateMs - endDateMs) / 1000 - lengthOf(next);
  }

  #byEnd(next: MediaPlaylist, loadedMs: number): number {
    return this.liveS(loadedMs) - lengthOf(next);
  }

  update(next: MediaPlaylist, loadedMs: number): Update {
    const { playlist } = this;
    const whole = next.skipped > 0 ? restored(playlist, next) : next;
    if (whole === null) return 'torn';
    const lead = endOf(whole) - endOf(playlist) || whole.open.parts.length - playlist.open.parts.length;
    const isOlder = lead < 0 && whole.isLive;
    // An older one is some cache's copy, unless such keep coming and go on by themselves.
    const isReset = isOlder && endOf(whole) > this.#olderEnd && loadedMs - this.advancedMs > 1000 * LAG_TARGETS * playlist.targetS;
    this.#olderEnd = isOlder && !isReset ? endOf(whole) : Number.POSITIVE_INFINITY;
    if (isOlder && !isReset) return 'stale';
    this.#originS = (isReset ? null : this.#byNumber(whole)) ?? this.#byEnd(whole, loadedMs);
    this.playlist = whole;
    if (lead === 0 && whole.isLive === playlist.isLive) return 'stale';
    this.advancedMs = loadedMs;
    return isReset ? 'reset' : 'new';
  }

  /** Start of the segment of this number; of the one behind the last, the end of all. */
  startOf(number: number): number {
    const { first, endsS } = this.playlist;
    return this.#originS + (number <= first ? 0 : (endsS[Math.min(number - first, endsS.length) - 1] ?? 0));
  }

  get beginS(): number {
    return this.#originS;
  }

  /** End of the last whole segment. */
  get #wholeS(): number {
    return this.#originS + (this.playlist.endsS.at(-1) ?? 0);
  }

  /** End of what can be loaded. */
  get edgeS(): number {
    return this.#wholeS + sumS(this.playlist.open.parts);
  }

  /** Where the stream is by now, though the playlist does not say so yet. */
  liveS(nowMs: number): number {
    return this.edgeS + (nowMs - this.advancedMs) / 1000;
  }

  /** How far behind the end a player stays. */
  holdBackS(isLowLatency: boolean): number {
    const { partHoldBackS, holdBackS, targetS } = this.playlist;
    return (isLowLatency ? partHoldBackS : 0) || holdBackS || HOLD_BACK_TARGETS * targetS;
  }

  /** Where a stream that says so wants its viewers to begin: at its last segment at the latest. */
  offsetS(startS: number): number {
    return clamp((startS >= 0 ? this.#originS : this.edgeS) + startS, this.#originS, this.startOf(endOf(this.playlist) - 1));
  }

  /** Where a player begins otherwise, or goes on when it had fallen out of a live stream. */
  syncS(nowMs: number, isLowLatency: boolean): number {
    const { isLive, targetS, partTargetS } = this.playlist;
    const edgeS = this.edgeS;
    if (!isLive) return this.#originS;
    const nearestS = edgeS - ((isLowLatency && partTargetS) || targetS);
    return Math.max(this.#originS, Math.min(this.liveS(nowMs) - this.holdBackS(isLowLatency), nearestS));
  }

  /** What holds this position; null when it is not there yet. */
  pieceAt(positionS: number, isLowLatency: boolean): Piece | null {
    const { segments, endsS } = this.playlist;
    const atS = positionS - this.#originS + EPSILON_S;
    if (atS < (endsS.at(-1) ?? 0)) {
      const index = firstBeyond(endsS, atS);
      const segment = segments[index] as Segment;
      const startS = this.#originS + (endsS[index - 1] ?? 0);
      const whole = { ...segment, segment: segment.number, part: null, isHeld: false, startS };
      // Who has the first parts of it goes on with the others.
      const isWithin = isLowLatency && positionS > startS + EPSILON_S;
      const part = isWithin ? partAt(positionS, segment.parts, whole) : null;
      const endS = startS + segment.durationS;
      return part ?? (endS - positionS < toleranceS(segment.durationS) ? this.pieceAt(endS, isLowLatency) : whole);
    }
    return isLowLatency ? this.#openPartAt(positionS) : null;
  }

  #openPartAt(positionS: number): Piece | null {
    const { open, hint, partTargetS } = this.playlist;
    const { parts } = open;
    if (parts.length === 0 && hint === null) return null;
    const whole: Piece = { ...open, segment: endOf(this.playlist), part: null, isHeld: false, startS: this.#wholeS };
    const known = partAt(positionS, parts, whole);
    if (known !== null || hint === null || positionS >= this.edgeS + partTargetS / 2) return known;
    return { ...whole, ...hint, isHeld: true, part: parts.length, startS: this.edgeS, durationS: partTargetS };
  }

  /** Where a part ends by what is known now: a hint's length was a guess. Null for what is not listed as a part. */
  behindS({ segment, part }: Piece): number | null {
    const parts = this.#partsOf(segment);
    if (part === null || part >= parts.length) return null;
    const isLast = part === parts.length - 1 && segment < endOf(this.playlist);
    return isLast ? this.startOf(segment + 1) : this.startOf(segment) + sumS(parts.slice(0, part + 1));
  }

  /** From where there must be something for a picture at this position: not every part can be begun with. */
  entryS(positionS: number, isLowLatency: boolean): number {
    const piece = this.pieceAt(positionS, isLowLatency);
    if (piece === null || piece.part === null) return positionS;
    const parts = this.#partsOf(piece.segment).slice(0, piece.part + 1);
    const entry = parts.findLastIndex(({ isIndependent }) => isIndependent);
    return entry < 0 ? positionS : this.startOf(piece.segment) + sumS(parts.slice(0, entry));
  }

  #partsOf(number: number): readonly Part[] {
    const { first, segments, open } = this.playlist;
    return (number === endOf(this.playlist) ? open : segments[number - first])?.parts ?? [];
  }

  get isOver(): boolean {
    return !this.playlist.isLive;
  }

  /** When a live playlist is to be loaded again, after a load that was asked for then (RFC 8216, 6.3.4). */
  reloadMs(askedMs: number, update: Update): number {
    const { targetS, endsS } = this.playlist;
    const lastS = (endsS.at(-1) ?? 0) - (endsS.at(-2) ?? 0);
    const waitS = update === 'new' ? (lastS > 0 ? Math.min(lastS, targetS) : targetS) : targetS / 2;
    return askedMs + Math.max(RELOAD_MS_MIN, waitS * 1000);
  }

  /** What a server that can wait is asked to wait for, and to leave out; '' for one that can do neither. */
  directives(update: Update, isLowLatency: boolean): string {
    const { canBlock, skipUntilS, open, partTargetS, first, segments } = this.playlist;
    const wishes: string[] = [];
    if (canBlock && update !== 'stale') {
      wishes.push(`_HLS_msn=${first + segments.length}`);
      if (partTargetS > 0 && isLowLatency) wishes.push(`_HLS_part=${open.parts.length}`);
    }
    if (skipUntilS > 0 && update !== 'torn') wishes.push('_HLS_skip=YES');
    return wishes.join('&');
  }
}

/** Lengths are written with rounded digits. */
const EPSILON_S = 0.002;

const clamp = (value: number, low: number, high: number): number => Math.min(high, Math.max(low, value));

const endOf = ({ first, segments }: MediaPlaylist): number => first + segments.length;

const lengthOf = ({ endsS }: MediaPlaylist): number => endsS.at(-1) ?? 0;

const sumS = (parts: readonly Part[]): number => parts.reduce((sum, { durationS }) => sum + durationS, 0);

/** `segment`: what they are of. */
function partAt(positionS: number, parts: readonly Part[], segment: Piece): Piece | null {
  let { startS } = segment;
  for (const [part, { uri, range, durationS, isGap }] of parts.entries()) {
    if (positionS < startS + durationS - toleranceS(durationS)) return { ...segment, uri, range, part, startS, durationS, isGap };
    startS += durationS;
  }
  return null;
}

/** Index of the first end beyond this time. */
function firstBeyond(endsS: readonly number[], atS: number): number {
  let [low, high] = [0, endsS.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((endsS[middle] as number) > atS) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The last answer for each delta update: all viewers get the same one, and know the same before. */
const restoredFrom = new WeakMap<MediaPlaylist, { readonly known: MediaPlaylist; readonly whole: MediaPlaylist | null }>();

/** A delta update with what it left out; null when that is not known here. */
function restored(known: MediaPlaylist, delta: MediaPlaylist): MediaPlaylist | null {
  const last = restoredFrom.get(delta);
  if (last?.known === known) return last.whole;
  const whole = joined(known, delta);
  restoredFrom.set(delta, { known, whole });
  return whole;
}

function joined(known: MediaPlaylist, delta: MediaPlaylist): MediaPlaylist | null {
  const from = delta.first - delta.skipped;
  const left = known.segments.filter(({ number }) => number >= from && number < delta.first);
  if (left.length !== delta.skipped) return null;
  let endS = 0;
  const endsS = left.map(({ durationS }) => {
    endS += durationS;
    return endS;
  });
  return {
    ...delta,
    first: from,
    skipped: 0,
    segments: [...left, ...delta.segments],
    endsS: [...endsS, ...delta.endsS.map((atS) => atS + endS)],
  };
}
