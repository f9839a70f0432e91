// A playlist as the parser library reads it rightly. It throws at tags that players pass over and at titles beyond
// ASCII, takes an apostrophe for a quotation mark, lets a key of one format replace that of another, and drops what is
// said of a segment that has only parts so far. So it is given what a player needs, and nothing else.

import type { Variable } from './playlist-types.ts';

/** Address of a segment that is put behind the last: it gets the tags of the one that is still being made. */
export const OPEN_URI = '\ue001';
/** Of Unicode's private use area, as the one above. */
const APOSTROPHE = '\ue000';

const MAIN_TAGS = /^#EXT-X-(STREAM-INF|MEDIA|START):/;
const MEDIA_TAGS = /^#EXT-X-(TARGETDURATION|MEDIA-SEQUENCE|PLAYLIST-TYPE|ENDLIST|START|SERVER-CONTROL|PART-INF|SKIP)(:|$)/;
const SEGMENT_TAGS = /^#EXT-X-(BYTERANGE|DISCONTINUITY|KEY|MAP|PROGRAM-DATE-TIME|GAP|PART|PRELOAD-HINT(?=.*TYPE=PART))(:|$)/;
/** Each viewer goes through them at each reload. */
const VARIABLES_MAX = 100;

export function plainPlaylist(written: string): { readonly text: string; readonly variables: readonly Variable[] } {
  const lines = written.split(/[\r\n]+/).map((line) => line.trim());
  const isMain = lines.some((line) => line.startsWith('#EXT-X-STREAM-INF:'));
  const hasOwnKey = lines.some((line) => isKey(line) && !isForeignKey(line));
  const isNeeded = (line: string): boolean =>
    isMain ? MAIN_TAGS.test(line) : MEDIA_TAGS.test(line) || (SEGMENT_TAGS.test(line) && !(hasOwnKey && isForeignKey(line)));
  const kept = ['#EXTM3U'];
  let isUriDue = false;
  for (const line of lines) {
    if (!isMain && line.startsWith('#EXTINF:')) {
      kept.push(`#EXTINF:${Math.max(0, Number.parseFloat(line.slice('#EXTINF:'.length)) || 0)},`);
      isUriDue = true;
    } else if (isNeeded(line)) {
      kept.push(line.replaceAll("'", APOSTROPHE));
      isUriDue ||= line.startsWith('#EXT-X-STREAM-INF:');
    } else if (isUriDue && line !== '' && !line.startsWith('#')) {
      kept.push(line);
      isUriDue = false;
    }
  }
  if (!isMain) kept.push('#EXTINF:0,', OPEN_URI);
  const definitions = lines.filter((line) => line.startsWith('#EXT-X-DEFINE:')).slice(0, VARIABLES_MAX);
  return { text: kept.join('\n'), variables: definitions.map(variableOf) };
}

/** An attribute of the plain playlist, as it stood in the real one. */
export const asWritten = (value: string): string => value.replaceAll(APOSTROPHE, "'");

const isKey = (line: string): boolean => line.startsWith('#EXT-X-KEY:');
const isForeignKey = (line: string): boolean => isKey(line) && /KEYFORMAT="(?!identity")/.test(line);

function variableOf(line: string): Variable {
  const [, attribute, name = ''] = /[:,] ?(NAME|QUERYPARAM|IMPORT)="([^"]*)"/.exec(line) ?? [];
  if (attribute === 'NAME') return { name, from: 'value', value: /VALUE="([^"]*)"/.exec(line)?.[1] ?? '' };
  return { name, from: attribute === 'IMPORT' ? 'main' : 'query' };
}
