// Formats HLS playlists (RFC 8216 and draft-pantos-hls-rfc8216bis) with the tags that a stream's features require. The
// timeline determines which segments exist.

import { GROUP_SEGMENTS, type HlsStream } from './paths.ts';
import { bytesUntil, FRAME_MS, partsPerSegment, RENDITIONS, type Rendition } from './renditions.ts';
import type { HlsTimeline, SegmentRange } from './timeline.ts';

/** A placeholder for each viewer's token. */
export const TOKEN_PLACEHOLDER = '%TOKEN%';

/** Returns the size of a segment as it is served. Encryption pads it with PKCS#7, which adds a full block to aligned input. */
export function segmentBytes({ segmentation }: HlsTimeline, { features }: HlsStream, rendition: Rendition): number {
  const bytes = bytesUntil(rendition, segmentation.segmentFrames);
  return features.has('aes') ? bytes + 16 - (bytes % 16) : bytes;
}

/** Profile and level as in h264-frames.ts. */
const CODECS = { picture: 'avc1.42c01f', sound: 'mp4a.40.2' };

/** A delta update may skip segments older than this many target durations, the minimum that the protocol allows. */
const SKIP_TARGETS = 6;
/** Parts are listed for this many target durations, as long as a player may start among them. */
const PART_TARGETS = 3;
/** The player's distance from the live edge, in parts. */
const HOLD_BACK_PARTS = 3;

const seconds = (frames: number): string => ((frames * FRAME_MS) / 1_000).toFixed(3);
const uriOf = ({ features }: HlsStream, file: string): string => (features.has('token') ? `${file}?token=${TOKEN_PLACEHOLDER}` : file);

export function masterPlaylist(stream: HlsStream): string {
  const hasSeparateTracks = stream.container === 'm4s';
  const audio = RENDITIONS.find(({ video }) => video === null)!;
  const audioUri = `,URI="${uriOf(stream, `${audio.name}/index.m3u8`)}"`;
  const alternative = (name: string, language: string, isDefault: boolean, uri: string): string =>
    `#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="sound",NAME="${name}",LANGUAGE="${language}",DEFAULT=${isDefault ? 'YES' : 'NO'},AUTOSELECT=YES,CHANNELS="2"${uri}`;
  const variants = RENDITIONS.flatMap((rendition) => {
    const { name, kbps, video } = rendition;
    if (video === null) return [];
    const bandwidth = 1_000 * (kbps + (hasSeparateTracks ? audio.kbps : 0));
    const videoAttributes = `RESOLUTION=${video.width}x${video.height},FRAME-RATE=${(1_000 / FRAME_MS).toFixed(3)}`;
    const attributes = `BANDWIDTH=${bandwidth},AVERAGE-BANDWIDTH=${bandwidth},CODECS="${CODECS.picture},${CODECS.sound}",${videoAttributes},AUDIO="sound"`;
    return [`#EXT-X-STREAM-INF:${attributes}`, uriOf(stream, `${name}/index.m3u8`)];
  });
  // In MPEG-TS the first language is muxed with the video; CMAF has one track per file.
  const first = alternative('English', 'en', true, hasSeparateTracks ? audioUri : '');
  return [
    '#EXTM3U',
    `#EXT-X-VERSION:${hasSeparateTracks ? 7 : 4}`,
    '#EXT-X-INDEPENDENT-SEGMENTS',
    first,
    alternative('Deutsch', 'de', false, audioUri),
    ...variants,
    '',
  ].join('\n');
}

export interface PlaylistContext {
  readonly timeline: HlsTimeline;
  readonly stream: HlsStream;
  readonly rendition: Rendition;
  readonly span: SegmentRange;
}

function versionOf({ features, container }: HlsStream): number {
  if (features.has('ll')) return 9;
  if (container === 'm4s') return 7;
  return features.has('ranges') ? 4 : 3;
}

const targetSeconds = ({ segmentMs }: HlsTimeline): number => Math.ceil(segmentMs / 1_000);

function headerLines({ timeline, stream, span }: PlaylistContext): string[] {
  const { segmentation } = timeline;
  const target = targetSeconds(timeline);
  const lines = ['#EXTM3U', `#EXT-X-VERSION:${versionOf(stream)}`, `#EXT-X-TARGETDURATION:${target}`];
  if (stream.features.has('ll')) {
    const holdBack = `HOLD-BACK=${(3 * target).toFixed(3)},PART-HOLD-BACK=${seconds(HOLD_BACK_PARTS * segmentation.partFrames)}`;
    lines.push(`#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,CAN-SKIP-UNTIL=${(SKIP_TARGETS * target).toFixed(3)},${holdBack}`);
    lines.push(`#EXT-X-PART-INF:PART-TARGET=${seconds(segmentation.partFrames)}`);
  }
  lines.push(`#EXT-X-MEDIA-SEQUENCE:${span.first}`);
  // Counts the discontinuities that are no longer listed. The stream starts without one.
  if (stream.features.has('cuts')) lines.push(`#EXT-X-DISCONTINUITY-SEQUENCE:${Math.max(0, Math.ceil(span.first / GROUP_SEGMENTS) - 1)}`);
  if (stream.kind !== 'live') lines.push(`#EXT-X-PLAYLIST-TYPE:${stream.kind.toUpperCase()}`);
  if (stream.features.has('ll')) lines.push('#EXT-X-INDEPENDENT-SEGMENTS');
  return lines;
}

function partLines({ timeline, stream }: PlaylistContext, number: number, count: number): string[] {
  const { segmentFrames, partFrames } = timeline.segmentation;
  return Array.from({ length: count }, (_, part) => {
    const frames = Math.min(partFrames, segmentFrames - part * partFrames);
    return `#EXT-X-PART:DURATION=${seconds(frames)},INDEPENDENT=YES,URI="${uriOf(stream, `${number}.${part}.${stream.container}`)}"`;
  });
}

function segmentLines(context: PlaylistContext, number: number, isFirst: boolean): string[] {
  const { timeline, stream, rendition, span } = context;
  const { segmentFrames } = timeline.segmentation;
  const group = Math.floor(number / GROUP_SEGMENTS);
  const inGroup = number % GROUP_SEGMENTS;
  const lines: string[] = [];
  if (stream.features.has('cuts') && inGroup === 0 && number > 0) lines.push('#EXT-X-DISCONTINUITY');
  if (stream.features.has('aes') && (isFirst || inGroup === 0)) {
    lines.push(`#EXT-X-KEY:METHOD=AES-128,URI="${uriOf(stream, `../key-${group}`)}"`);
  }
  if (stream.kind !== 'vod') lines.push(`#EXT-X-PROGRAM-DATE-TIME:${new Date(timeline.segmentStartMs(stream, number)).toISOString()}`);
  const partsFrom = span.end - (PART_TARGETS * 1_000 * targetSeconds(timeline)) / timeline.segmentMs;
  if (stream.features.has('ll') && !span.isEnded && number >= partsFrom)
    lines.push(...partLines(context, number, partsPerSegment(timeline.segmentation)));
  lines.push(`#EXTINF:${seconds(segmentFrames)},`);
  if (!stream.features.has('ranges')) return [...lines, uriOf(stream, `${number}.${stream.container}`)];
  const bytes = segmentBytes(timeline, stream, rendition);
  return [...lines, `#EXT-X-BYTERANGE:${bytes}@${inGroup * bytes}`, uriOf(stream, `file-${group}.${stream.container}`)];
}

/** Returns the parts of the incomplete segment, the preload hint and the rendition reports. */
function edgeLines(context: PlaylistContext): string[] {
  const { stream, rendition, span } = context;
  const next = uriOf(stream, `${span.end}.${span.parts}.${stream.container}`);
  const last = span.parts === 0 ? [span.end - 1, partsPerSegment(context.timeline.segmentation) - 1] : [span.end, span.parts - 1];
  const reports = RENDITIONS.filter((each) => each !== rendition).map(
    ({ name }) => `#EXT-X-RENDITION-REPORT:URI="${uriOf(stream, `../${name}/index.m3u8`)}",LAST-MSN=${last[0]},LAST-PART=${last[1]}`,
  );
  return [...partLines(context, span.end, span.parts), `#EXT-X-PRELOAD-HINT:TYPE=PART,URI="${next}"`, ...reports];
}

/** Formats a media playlist. With `isDelta`, old segments are skipped if there are enough of them. */
export function mediaPlaylist(context: PlaylistContext, isDelta = false): string {
  const { timeline, stream, span } = context;
  const keptCount = Math.ceil((SKIP_TARGETS * targetSeconds(timeline) * 1_000) / timeline.segmentMs);
  const skipped = isDelta && stream.features.has('ll') ? Math.max(0, span.end - span.first - keptCount) : 0;
  const lines = headerLines(context);
  if (skipped > 0) lines.push(`#EXT-X-SKIP:SKIPPED-SEGMENTS=${skipped}`);
  else if (stream.container === 'm4s') lines.push(`#EXT-X-MAP:URI="${uriOf(stream, 'init.mp4')}"`);
  const from = span.first + skipped;
  for (let number = from; number < span.end; number += 1) lines.push(...segmentLines(context, number, number === from));
  if (span.isEnded) lines.push('#EXT-X-ENDLIST');
  else if (stream.features.has('ll')) lines.push(...edgeLines(context));
  return `${lines.join('\n')}\n`;
}
