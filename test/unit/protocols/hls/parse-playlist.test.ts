// Tests playlist parsing and the timeline that the player builds from successive playlists.

import { describe, expect, it } from 'vitest';
import { isCacheHit } from '../../../../node/protocols/hls/metrics.ts';
import { parsePlaylist } from '../../../../node/protocols/hls/parse-playlist.ts';
import type { MediaPlaylist, MultivariantPlaylist } from '../../../../node/protocols/hls/playlist-types.ts';
import { RenditionTimeline } from '../../../../node/protocols/hls/timeline.ts';
import { playlist } from '../../../support/web/hls-origin.ts';

const header = (first: number): string => `#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-MEDIA-SEQUENCE:${first}\n`;
const segments = (first: number, count: number): string =>
  Array.from({ length: count }, (_, index) => `#EXTINF:4,\n${first + index}.ts\n`).join('');
const media = (text: string): MediaPlaylist => parsePlaylist(text) as MediaPlaylist;

describe('a playlist', () => {
  it('is parsed with a BOM and CRLF line endings', () => {
    const text = '\ufeff#EXTM3U\r\n#EXT-X-TARGETDURATION:2\r\n#EXTINF:2,\r\na.ts\r\n#EXT-X-ENDLIST\r\n';
    expect(media(text)).toMatchObject({ isLive: false, targetS: 2, endsS: [2], segments: [{ uri: 'a.ts', number: 0 }] });
  });

  it.each([
    ['', 'an empty response'],
    ['#EXTM3U\n#EXT-X-ENDLIST\n', 'a playlist without any segment'],
    ['<?xml version="1.0"?>\n<MPD type="static">', 'a DASH manifest, but only HLS is supported'],
    ['<!doctype html>', 'not a playlist: "<!doctype html>"'],
    ['#EXTM3U\n#EXT-X-TARGETDURATION:0\n#EXTINF:0,\na.ts\n', 'segments without a valid duration'],
    [`#EXTM3U\n${'#'.repeat(9 << 20)}`, 'a playlist larger than 8 MiB'],
    ['#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\n', 'a playlist without any rendition'],
  ])('that is invalid returns the reason (%#)', (text, reason) => {
    expect(parsePlaylist(text)).toBe(reason);
  });

  it.each([
    ['#EXTINF:2,Beyoncé\ra.ts\rstray|~RENDITION-REPORT:LAST-MSN=1', { segments: [{ uri: 'a.ts' }] }],
    [`~MAP:URI="l'eau",BYTERANGE="9@0"|#EXTINF:2,|a`, { segments: [{ map: { uri: "l'eau", range: { length: 9 } } }] }],
    ['~KEY:METHOD=AES-128,URI="k"|~KEY:METHOD=SAMPLE-AES,URI="skd://x",KEYFORMAT="x"|#EXTINF:2,|a', { segments: [{ keyUri: 'k' }] }],
    ['~KEY:METHOD=AES-128,URI="data:,k"|#EXTINF:2,|a', { segments: [{ keyUri: null, encryption: { method: 'AES-128' } }] }],
    ['~PLAYLIST-TYPE:VOD|~STREAM-INF:BANDWIDTH=1|v', { variants: [{ uri: 'v' }] }],
    ['#EXTINF:2,|a|~MAP:URI="ad"|~PART:DURATION=1,URI="b",GAP=YES', { open: { map: { uri: 'ad' }, parts: [{ isGap: true }] } }],
    [
      '~PART:DURATION=1,URI="a",BYTERANGE="9@0"|~PART:DURATION=1,URI="a",BYTERANGE="9"|~PRELOAD-HINT:TYPE=PART,URI="a",BYTERANGE-START=18',
      { open: { parts: [{ range: { offset: 0 } }, { range: { offset: 9 } }] }, hint: null },
    ],
  ])('is parsed as leniently as players do: %j', (text, expected) => {
    expect(parsePlaylist(playlist(text))).toMatchObject(expected);
  });

  it('supports byte ranges, keys, initialization sections and gaps', () => {
    const text = `${header(7)}#EXT-X-MAP:URI="init.mp4",BYTERANGE="700@0"
#EXT-X-KEY:METHOD=AES-128,URI="https://keys.test/1"
#EXTINF:4,
#EXT-X-BYTERANGE:100@700
all.mp4
#EXTINF:4,
#EXT-X-BYTERANGE:50
all.mp4
#EXT-X-KEY:METHOD=SAMPLE-AES,URI="skd://of-apple"
#EXT-X-GAP
#EXTINF:4,
gone.mp4
`;
    const map = { uri: 'init.mp4', range: { offset: 0, length: 700 } };
    expect(media(text).segments).toMatchObject([
      { number: 7, range: { offset: 700, length: 100 }, map, keyUri: 'https://keys.test/1', isGap: false },
      { number: 8, range: { offset: 800, length: 50 }, map, keyUri: 'https://keys.test/1' },
      { number: 9, range: null, keyUri: null, isGap: true },
    ]);
  });

  it('of renditions is sorted by bitrate, includes backups, and omits audio-only and I-frame variants', () => {
    const text = `#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="English",LANGUAGE="en",DEFAULT=YES,URI="en.m3u8"
#EXT-X-STREAM-INF:BANDWIDTH=3000000,RESOLUTION=1280x720,CODECS="avc1.4d401f,mp4a.40.2",AUDIO="a"
high.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=300000,RESOLUTION=320x180,AUDIO="a"
low.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=3000000,RESOLUTION=1280x720,AUDIO="a"
https://elsewhere.test/high.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=64000,CODECS="mp4a.40.2"
sound.m3u8
#EXT-X-I-FRAME-STREAM-INF:BANDWIDTH=90000,URI="thumbs.m3u8"
`;
    const { variants, firstIndex } = parsePlaylist(text) as MultivariantPlaylist;
    expect(variants.map(({ uri, isRedundant }) => [uri, isRedundant])).toEqual([
      ['low.m3u8', false],
      ['high.m3u8', false],
      ['https://elsewhere.test/high.m3u8', true],
    ]);
    expect(firstIndex).toBe(1);
    expect(variants[0]?.audio).toEqual([{ uri: 'en.m3u8', name: 'English', language: 'en', isDefault: true }]);
  });
});

describe('the timeline of a live stream', () => {
  const createTimeline = (): RenditionTimeline => new RenditionTimeline(media(header(10) + segments(10, 5)), 0, null);

  it('keeps segment positions when the window slides', () => {
    const timeline = createTimeline();
    expect(timeline.startOf(13)).toBe(12);
    expect(timeline.update(media(header(12) + segments(12, 5)), 4000)).toBe('new');
    expect([timeline.startOf(13), timeline.beginS, timeline.edgeS]).toEqual([12, 8, 28]);
    expect(timeline.fragmentAt(12, true)).toMatchObject({ uri: '13.ts', startS: 12, part: null });
    expect(timeline.fragmentAt(28, true)).toBeNull();
  });

  it('falls back to the clock when playlists do not overlap or the sequence numbers restart', () => {
    const [resumed, restarted] = [createTimeline(), createTimeline()];
    resumed.update(media(header(40) + segments(40, 5)), 120_000);
    expect(restarted.update(media(header(0) + segments(0, 2)), 12_000)).toBe('stale');
    expect(restarted.update(media(header(0) + segments(0, 3)), 16_000)).toBe('reset');
    expect([resumed.beginS, resumed.edgeS]).toEqual([120, 140]);
    expect([restarted.beginS, restarted.edgeS]).toEqual([24, 36]);
  });

  it('merges a delta update, and reports when it cannot', () => {
    const delta = `${header(12)}#EXT-X-SERVER-CONTROL:CAN-SKIP-UNTIL=24\n#EXT-X-SKIP:SKIPPED-SEGMENTS=3\n${segments(15, 2)}`;
    const timeline = createTimeline();
    expect(timeline.update(media(delta), 4000)).toBe('new');
    expect(timeline.playlist.segments.map(({ number }) => number)).toEqual([12, 13, 14, 15, 16]);
    expect(timeline.edgeS).toBe(28);
    const other = new RenditionTimeline(media(header(14) + segments(14, 2)), 0, null);
    expect(other.update(media(delta), 4000)).toBe('delta-gap');
    expect(other.directives('delta-gap', true)).toBe('');
  });

  it('is reloaded after one segment, or half a target duration if nothing changed', () => {
    const timeline = createTimeline();
    expect(timeline.update(media(header(10) + segments(10, 5)), 4000)).toBe('stale');
    expect([timeline.reloadMs(0, 'new'), timeline.reloadMs(0, 'stale')]).toEqual([4000, 2000]);
  });
});

it.each([
  [{ 'x-cache': 'HIT' }, true],
  [{ 'x-cache': 'Miss from cloudfront' }, false],
  [{ 'x-cache': 'MISS, HIT' }, true],
  [{ 'x-cache': 'HIT, MISS' }, false],
  [{ 'cf-cache-status': 'DYNAMIC' }, false],
  [{ age: '12' }, true],
  [{}, null],
])('headers %j indicate a cache hit: %s', (headers, expected) => {
  expect(isCacheHit({ headers })).toBe(expected);
});
