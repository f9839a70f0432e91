// Parses playlist text into the player's model, or returns an error message. A library parses the syntax. This file
// sorts the renditions, accumulates the segment times, and rejects playlists that would make a player wait forever.

import { parse, setOptions, type types } from 'hls-parser';
import { excerpt } from '../http/excerpt.ts';
import type {
  AlternateRendition,
  ByteRange,
  Encryption,
  HlsResource,
  MediaPlaylist,
  MediaSegment,
  MultivariantPlaylist,
  PartialSegment,
  Playlist,
  PlaylistVariable,
  VariantStream,
} from './playlist-types.ts';
import { OPEN_URI, restoreAttribute, type SanitizedPlaylist, sanitizePlaylist } from './sanitize-playlist.ts';

/** Enough for a day of two-second segments. Parsing more would block the other viewers of the process. */
const PLAYLIST_CHARACTERS_MAX = 8 * 1024 * 1024;
/** Thirty years. In much larger sums, floating-point rounding loses a segment's duration and the player would not advance. */
const LENGTH_S_MAX = 1e9;
const EXAMPLE_CHARACTERS = 60;

// Otherwise the library logs warnings to the console about defects that players tolerate.
setOptions({ strictMode: false, silent: true });

export function parsePlaylist(text: string): Playlist | string {
  if (text.length > PLAYLIST_CHARACTERS_MAX) return `a playlist larger than ${PLAYLIST_CHARACTERS_MAX >> 20} MiB`;
  const source = text.charCodeAt(0) === 0xfeff ? text.slice(1) : text;
  if (!source.trimStart().startsWith('#EXTM3U')) {
    if (/<MPD\s/.test(source)) return 'a DASH manifest, but only HLS is supported';
    return source.trim() === ''
      ? 'an empty response'
      : `not a playlist: ${JSON.stringify(excerpt(source, []).slice(0, EXAMPLE_CHARACTERS))}`;
  }
  try {
    const sanitized = sanitizePlaylist(source);
    const parsed = parse(sanitized.text);
    return parsed.isMasterPlaylist
      ? readMultivariant(parsed as types.MasterPlaylist, sanitized)
      : readMedia(parsed as types.MediaPlaylist, sanitized.variables);
  } catch (error) {
    return `a malformed playlist: ${(error as Error).message}`;
  }
}

function readMultivariant(
  { variants: listed, start }: types.MasterPlaylist,
  { variables, initialPathway }: SanitizedPlaylist,
): MultivariantPlaylist | string {
  const all = listed.filter(({ uri }) => typeof uri === 'string' && uri !== '');
  const withVideo = all.filter(hasVideo);
  const playable = withVideo.length > 0 ? withVideo : all;
  const first = playable.find(({ uri }) => initialPathway.has(uri)) ?? playable[0];
  if (first === undefined) return 'a playlist without any rendition';
  const seen = new Set<string>();
  const variants = playable
    .filter((variant) => isSameFamily(variant, first))
    .map((variant) => variantOf(variant, initialPathway.has(first.uri) && !initialPathway.has(variant.uri), seen))
    .sort((one, other) => one.bps - other.bps);
  return {
    kind: 'main',
    variants,
    firstIndex: variants.findIndex(({ uri }) => uri === first.uri),
    startS: start?.offset ?? null,
    variables,
  };
}

/** Audio-only variants are meant for background playback when the stream also has video variants. */
const hasVideo = ({ codecs, resolution }: types.Variant): boolean =>
  resolution !== undefined || codecs === undefined || /avc|hvc|hev|av01|vp0?[89]|dvh/i.test(codecs);

const codecOf = ({ codecs = '' }: types.Variant): string | undefined => /avc|hvc|av01|vp0?[89]|dvh/.exec(codecs.replace('hev', 'hvc'))?.[0];

/** Players do not switch decoders during playback. */
function isSameFamily(one: types.Variant, other: types.Variant): boolean {
  const [codec, otherCodec] = [codecOf(one), codecOf(other)];
  const isSameCodec = codec === undefined || otherCodec === undefined || codec === otherCodec;
  return isSameCodec && (one.videoRange ?? 'SDR') === (other.videoRange ?? 'SDR');
}

function variantOf(variant: types.Variant, isOnOtherPathway: boolean, seen: Set<string>): VariantStream {
  const { uri, bandwidth, averageBandwidth, resolution, audio, subtitles } = variant;
  const quality = `${isOnOtherPathway}/${bandwidth}/${resolution?.width}x${resolution?.height}`;
  const isRedundant = seen.has(quality);
  seen.add(quality);
  return {
    uri,
    isRedundant,
    isOnOtherPathway,
    bps: Number(bandwidth) || 0,
    averageBps: Number(averageBandwidth) || Number(bandwidth) || 0,
    audio: audio.map(alternateOf),
    subtitles: subtitles.map(alternateOf),
  };
}

const alternateOf = ({ uri, name, language, isDefault }: types.Rendition): AlternateRendition => ({
  uri: uri === undefined ? null : restoreAttribute(uri),
  name: restoreAttribute(name ?? ''),
  language: language ?? '',
  isDefault: isDefault === true,
});

function readMedia(parsed: types.MediaPlaylist, variables: readonly PlaylistVariable[]): MediaPlaylist | string {
  const { targetDuration, segments: listed, skip = 0, lowLatencyCompatibility: control, start } = parsed;
  const segments: MediaSegment[] = [];
  const endsS: number[] = [];
  let endS = 0;
  let beginDateMs = Number.NaN;
  for (const segment of listed) {
    const dateMs = segment.programDateTime?.getTime();
    if (dateMs !== undefined) beginDateMs = dateMs - 1000 * endS;
    if (segment.uri === OPEN_URI) break;
    segments.push(segmentOf(segment, beginDateMs + 1000 * endS));
    endS += segment.duration;
    endsS.push(endS);
  }
  if (segments.length > 0 && !(endS > 0 && endS < LENGTH_S_MAX)) return 'segments without a valid duration';
  const last = listed.at(-1) as types.Segment;
  const open = segmentOf(last, beginDateMs + 1000 * endS);
  const isLive = !parsed.endlist && parsed.playlistType !== 'VOD';
  if (!isLive && segments.length + open.parts.length + skip === 0) return 'a playlist without any segment';
  const longestS = Math.max(0, ...segments.slice(0, 10).map(({ durationS }) => durationS));
  return {
    kind: 'media',
    targetS: targetDuration > 0 ? targetDuration : longestS,
    isLive,
    segments,
    endsS,
    first: (parsed.mediaSequenceBase ?? 0) + skip,
    skipped: skip,
    open,
    endDateMs: open.dateMs,
    hint: hintOf(last, open.parts.at(-1) ?? segments.at(-1)?.parts.at(-1)),
    partTargetS: parsed.partTargetDuration ?? 0,
    canBlock: control?.canBlockReload === true,
    skipUntilS: control?.canSkipUntil ?? 0,
    holdBackS: control?.holdBack ?? 0,
    partHoldBackS: control?.partHoldBack ?? 0,
    startS: start?.offset ?? null,
    variables,
  };
}

const segmentOf = (segment: types.Segment, dateMs: number): MediaSegment => ({
  ...resourceOf(segment),
  number: segment.mediaSequenceNumber,
  durationS: segment.duration,
  map: segment.map?.uri === undefined ? null : resourceOf(segment.map),
  keyUri: keyUriOf(segment.key),
  encryption: encryptionOf(segment.key),
  dateMs: Number.isNaN(dateMs) ? null : dateMs,
  isDiscontinuity: segment.discontinuity === true,
  isGap: segment.gap === true,
  parts: segment.parts.length === 0 ? NO_PARTS : partsOf(segment),
});

const NO_PARTS: readonly PartialSegment[] = [];

/** A byte range without an offset starts where the previous one ended. */
function partsOf({ parts }: types.Segment): PartialSegment[] {
  let end = 0;
  return parts
    .filter(({ hint }) => !hint)
    .map(({ uri, byterange, duration, independent, gap }) => {
      const range = rangeOf(byterange !== undefined && byterange.offset < 0 ? { ...byterange, offset: end } : byterange);
      end = range === null ? 0 : range.offset + range.length;
      return {
        uri: restoreAttribute(uri),
        range,
        durationS: Math.max(duration || 0, 0),
        isIndependent: independent === true,
        isGap: gap === true,
      };
    });
}

/**
 * If the parts are byte ranges, a hint without a length means the rest of the segment. The player then waits for the
 * listed parts instead.
 */
function hintOf({ parts }: types.Segment, previousPart: PartialSegment | undefined): HlsResource | null {
  const listed = parts.find(({ hint }) => hint);
  if (listed === undefined) return null;
  const hint = resourceOf(listed);
  return hint.range === null && previousPart !== undefined && previousPart.range !== null ? null : hint;
}

const resourceOf = ({ uri, byterange }: { readonly uri: string; readonly byterange?: types.Byterange | undefined }): HlsResource => ({
  uri: restoreAttribute(uri),
  range: rangeOf(byterange),
});

const rangeOf = (range: types.Byterange | undefined): ByteRange | null =>
  range === undefined || !(range.length > 0) ? null : { offset: Math.max(0, range.offset), length: range.length };

const encryptionOf = (key: types.Key | undefined | null): Encryption | null =>
  key?.method === undefined || key.method === 'NONE'
    ? null
    : { method: key.method, isIdentityKey: (key.format ?? 'identity') === 'identity' };

const keyUriOf = (key: types.Key | undefined | null): string | null =>
  key?.uri === undefined || key.method === 'NONE' || /^(?!https?:)[a-z][\w+.-]*:/i.test(key.uri) ? null : restoreAttribute(key.uri);
