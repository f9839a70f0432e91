// Sanitizes a playlist for the parser library, keeping only the tags that a player needs. The library throws on tags
// that players ignore and on non-ASCII titles, treats an apostrophe as a quotation mark, lets a key of one format
// replace that of another, and drops the tags of a segment that so far has only parts.

import type { PlaylistVariable } from './playlist-types.ts';

/** URI of a placeholder segment appended after the last one. It receives the tags of the segment that is still being produced. */
export const OPEN_URI = '\ue001';
/** Like OPEN_URI, a character from Unicode's private use area. */
const APOSTROPHE = '\ue000';

const MULTIVARIANT_TAGS = /^#EXT-X-(STREAM-INF|MEDIA|START):/;
const MEDIA_TAGS = /^#EXT-X-(TARGETDURATION|MEDIA-SEQUENCE|PLAYLIST-TYPE|ENDLIST|START|SERVER-CONTROL|PART-INF|SKIP)(:|$)/;
const SEGMENT_TAGS = /^#EXT-X-(BYTERANGE|DISCONTINUITY|KEY|MAP|PROGRAM-DATE-TIME|GAP|PART|PRELOAD-HINT(?=.*TYPE=PART))(:|$)/;
/** Limited because every viewer processes the variables on each reload. */
const VARIABLES_MAX = 100;

export interface SanitizedPlaylist {
  readonly text: string;
  readonly variables: readonly PlaylistVariable[];
  /** URIs of the variants on the initial pathway of content steering, which the library does not read. */
  readonly initialPathway: ReadonlySet<string>;
}

export function sanitizePlaylist(original: string): SanitizedPlaylist {
  const lines = original.split(/[\r\n]+/).map((line) => line.trim());
  const isMultivariant = lines.some((line) => line.startsWith('#EXT-X-STREAM-INF:'));
  const hasIdentityKey = lines.some((line) => isKey(line) && !isNonIdentityKey(line));
  const isNeeded = (line: string): boolean =>
    isMultivariant
      ? MULTIVARIANT_TAGS.test(line)
      : MEDIA_TAGS.test(line) || (SEGMENT_TAGS.test(line) && !(hasIdentityKey && isNonIdentityKey(line)));
  const kept = ['#EXTM3U'];
  const steering = isMultivariant ? lines.find((line) => line.startsWith('#EXT-X-CONTENT-STEERING:')) : undefined;
  const initialPathway = new Set<string>();
  let expectsUri = false;
  for (const line of lines) {
    if (!isMultivariant && line.startsWith('#EXTINF:')) {
      kept.push(`#EXTINF:${Math.max(0, Number.parseFloat(line.slice('#EXTINF:'.length)) || 0)},`);
      expectsUri = true;
    } else if (isNeeded(line)) {
      kept.push(line.replaceAll("'", APOSTROPHE));
      expectsUri ||= line.startsWith('#EXT-X-STREAM-INF:');
    } else if (expectsUri && line !== '' && !line.startsWith('#')) {
      if (steering !== undefined && pathwayOf(kept.at(-1) ?? '') === pathwayOf(steering)) initialPathway.add(line);
      kept.push(line);
      expectsUri = false;
    }
  }
  if (!isMultivariant) kept.push('#EXTINF:0,', OPEN_URI);
  const definitions = lines.filter((line) => line.startsWith('#EXT-X-DEFINE:')).slice(0, VARIABLES_MAX);
  return { text: kept.join('\n'), variables: definitions.map(variableOf), initialPathway };
}

/** Restores an attribute value of the sanitized playlist to its original form. */
export const restoreAttribute = (value: string): string => value.replaceAll(APOSTROPHE, "'");

/** A variant without the attribute belongs to the pathway ".". */
const pathwayOf = (line: string): string => /[:,] ?PATHWAY-ID="([^"]*)"/.exec(line)?.[1] ?? '.';
const isKey = (line: string): boolean => line.startsWith('#EXT-X-KEY:');
const isNonIdentityKey = (line: string): boolean => isKey(line) && /KEYFORMAT="(?!identity")/.test(line);

function variableOf(line: string): PlaylistVariable {
  const [, attribute, name = ''] = /[:,] ?(NAME|QUERYPARAM|IMPORT)="([^"]*)"/.exec(line) ?? [];
  if (attribute === 'NAME') return { name, from: 'value', value: /VALUE="([^"]*)"/.exec(line)?.[1] ?? '' };
  return { name, from: attribute === 'IMPORT' ? 'main' : 'query' };
}
