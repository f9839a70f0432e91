// Tests a viewer's requests and reports with realistic packager output and origin failures.

import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { MEDIA, type MockHlsOrigin, playlist, watch } from '../../../support/web/hls-origin.ts';
import { StallingClock } from '../../../support/web/stalling-clock.ts';

const times = (count: number, each: (index: number) => string): string => Array.from({ length: count }, (_, index) => each(index)).join('');
const nameOf = (path: string): string | undefined => /(\w+)\.m3u8/.exec(path)?.[1];

/** Returns a live playlist of six 2 s segments, initially from number 100. `shift` offsets only the media sequence numbers. */
function live(path: string, atS: number, shift = 0): string | undefined {
  const first = 100 + Math.floor(atS / 2);
  const head = `~TARGETDURATION:2|~MEDIA-SEQUENCE:${first + shift}|~PROGRAM-DATE-TIME:${new Date(first * 2000).toISOString()}|`;
  return nameOf(path) && playlist(head + times(6, (index) => `#EXTINF:2,|${nameOf(path)}${first + index}.ts|`));
}

const recording = (path: string, head = '', lengthS = 2): string | undefined =>
  nameOf(path) && playlist(`~TARGETDURATION:2|${head}|${times(3, (index) => `#EXTINF:${lengthS},|${nameOf(path)}${index}.ts|`)}~ENDLIST`);

const withMultivariant =
  (text: string, rest: MockHlsOrigin = live): MockHlsOrigin =>
  (path, atS) =>
    nameOf(path) === 'm' ? playlist(text) : rest(path, atS);
const variant = (name: string, bps: number, attributes = ''): string => `~STREAM-INF:BANDWIDTH=${bps}${attributes}|${name}.m3u8|`;
const audioTrack = (name: string): string => `~MEDIA:TYPE=AUDIO,GROUP-ID="${name}",NAME="Director's",URI="${name}.m3u8"|`;
const TWO_VARIANTS = variant('lo', 1e5) + variant('hi', 1e6);
const WITH_AUDIO = audioTrack('a') + variant('v', 1e5, ',AUDIO="a"');

describe('a stalled generator', () => {
  function stallingAt(atMs: number, forMs: number): StallingClock {
    const clock = new StallingClock();
    clock.at(atMs, () => clock.stall(forMs));
    return clock;
  }

  it('adds nothing to the requests or the startup time of parallel tracks, whereas a slow network does', async () => {
    const networks = [{ percentage: '100%', delay: '20ms' }];
    const { values } = await watch(withMultivariant(WITH_AUDIO), 1, { networks }, {}, stallingAt(55, 150));
    expect(new Set(values.hls_req_duration)).toEqual(new Set([30]));
    // The three playlists and the audio segment load in sequence.
    expect(values).toMatchObject({ hls_first_frame: [120], joined: [120], ep_generator_delay: expect.arrayContaining([145]) });
  });

  it('makes a large segment uncertain, and does not lower the quality', async () => {
    const origin = withMultivariant(variant('hi', 1e6) + variant('lo', 1e5));
    const { values, paths } = await watch(origin, 3, {}, {}, stallingAt(35, 1800));
    expect([Math.max(...(values.hls_req_duration ?? [])), values.ep_latency_uncertainty, paths(/lo/)]).toEqual([1805, [1800], []]);
  });

  it('does not take a playlist that it reads late for a stale one', async () => {
    expect((await watch(live, 2, {}, {}, stallingAt(5, 9000))).causes).toEqual([]);
  });
});

describe('an origin that fails', () => {
  it.each([
    ['permanently', 99, 32],
    ['temporarily', 18, 13],
  ])('%s counts as one stall, even across player restarts', async (_, untilS, stalledS) => {
    const result = await watch((path, atS) => (atS > 3 && atS < untilS ? 503 : live(path, atS)), 40);
    expect([result.stoodS, result.secondsOf('hls_stall_duration')]).toEqual([stalledS, [stalledS]]);
  });

  it.each<[string, MockHlsOrigin, string[], number]>([
    ['a stalled encoder', (path) => live(path, 0), ['playlist-stale'], 14],
    ['two frozen caches', (path, atS) => live(path, -2 * (Math.round(atS) % 2)), ['playlist-stale'], 14],
    ['a briefly outdated playlist', (path, atS) => live(path, atS > 3 && atS < 5 ? -30 : atS), [], 0],
    ['restarted sequence numbers', (path, atS) => live(path, atS, atS > 3 ? -100 : 0), ['playlist-stale', 'playlist-reset'], 2],
    ['a briefly empty playlist', (path, atS) => (atS > 3 && atS < 5 ? playlist('') : live(path, atS)), ['playlist-empty'], 0],
    ['one lost segment', (path, atS) => (path === '/m104.ts' ? 404 : live(path, atS)), ['status-404'], 2],
    ['one unanswered request', (path, atS) => (path === '/m106.ts' && atS < 3 ? { afterMs: 1e9 } : live(path, atS)), ['timeout'], 8],
    [
      'a missing rendition',
      withMultivariant(TWO_VARIANTS, (path, atS) => (nameOf(path) === 'hi' ? 404 : live(path, atS))),
      ['status-404'],
      0,
    ],
    ['ranges that are ignored', (path) => recording(path, '~BYTERANGE:10@0'), ['range-ignored'], 0],
  ])('with %s', async (_, origin, causes, stalledS) => {
    expect(await watch(origin, 20)).toMatchObject({ causes, stoodS: stalledS, isDegraded: stalledS > 0 });
  });

  it.each<[string, MockHlsOrigin, string]>([
    ['empty segments', (path) => recording(path) ?? '', 'not-media'],
    ['HTML pages as segments', (path) => recording(path) ?? '<html>', 'not-media'],
    ['only gaps', () => playlist('~GAP|#EXTINF:2,|a.ts|~ENDLIST'), 'playlist-malformed'],
    ['a redirect loop', () => ({ status: 302, headers: { location: '/m.m3u8' } }), 'redirect-limit'],
    ['silence', () => ({ afterMs: 1e9 }), 'unanswered'],
  ])('with %s shows no frame, and the wait is recorded', async (_, origin, cause) => {
    const { causes, secondsOf, failures } = await watch(origin, 5, { url: 'http://origin.test/m.m3u8?token=secret' });
    expect([causes, secondsOf('hls_first_frame')]).toEqual([[cause], [5]]);
    expect(failures.join()).not.toContain('secret');
  });

  it('is retried on the hls.js schedule, regardless of playlist reloads', async () => {
    const { asked: requests } = await watch((path, atS) => live(path, atS) ?? 503, 33);
    expect(requests.filter(({ path }) => path.endsWith('.ts')).map(({ atS }) => Math.round(atS))).toEqual([0, 1, 3, 7, 15, 23, 31]);
  });

  it('only for subtitles does not stop playback', async () => {
    const text = `~MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="en",URI="s.m3u8"|${variant('v', 1e5, ',SUBTITLES="s"')}`;
    const result = await watch(
      withMultivariant(text, (path, atS) => (path.startsWith('/s') ? 404 : live(path, atS))),
      20,
      { subtitles: 'en' },
    );
    expect(result).toMatchObject({ causes: ['status-404', 'playlist-gone'], stoodS: 0 });
  });
});

const inserted = (lines: string, path: string, atS: number): string | undefined => live(path, atS)?.replace('#EXTINF', `${lines}\n#EXTINF`);
const KEY = '#EXT-X-KEY:METHOD=AES-128,URI="key"';
const PAGE = '<!doctype html><p>Please sign in</p>'.padEnd(48);
const encrypted =
  (key: string | Buffer, segment: string | Buffer): MockHlsOrigin =>
  (path, atS) =>
    inserted(KEY, path, atS) ?? { body: path === '/key' ? key : segment };
const withGaps = (path: string, atS: number): string | undefined =>
  live(path, atS)?.replace(/#EXTINF:2,\n\w1(0[89]|[1-9])/g, '#EXT-X-GAP\n$&');
const withEnd = (path: string, atS: number): string | undefined => live(path, Math.min(6, atS))?.concat(atS > 6 ? '#EXT-X-ENDLIST' : '');

describe('a response with status 200 or 206', () => {
  it.each<[string, MockHlsOrigin, string]>([
    ['a page as the key', encrypted(PAGE, MEDIA), 'key-invalid'],
    ['a key in hexadecimal', encrypted('07'.repeat(16), MEDIA), 'key-invalid'],
    ['a page as an encrypted segment', encrypted(Buffer.alloc(16), PAGE), 'not-media'],
    ['a truncated encrypted segment', encrypted(Buffer.alloc(16), Buffer.alloc(1000)), 'not-media'],
    [
      'a page as the initialization section',
      (path, atS) => (path === '/init' ? PAGE : inserted('#EXT-X-MAP:URI="init"', path, atS)),
      'not-media',
    ],
    ['JSON', (path, atS) => live(path, atS) ?? '{"error":"expired"}', 'not-media'],
    ['a page after a line break', (path, atS) => live(path, atS) ?? `\n${PAGE}`, 'not-media'],
    ['text that begins like a transport stream', (path, atS) => live(path, atS) ?? 'Gateway Timeout', 'not-media'],
    ['zeros', (path, atS) => live(path, atS) ?? { body: Buffer.alloc(1880) }, 'not-media'],
    ['too few bytes', (path) => recording(path, '~BYTERANGE:376@0') ?? { status: 206, body: MEDIA.subarray(0, 188) }, 'range-mismatch'],
  ])('and %s is not played', async (_, origin, cause) => {
    expect(await watch(origin, 10)).toMatchObject({ causes: [cause], playback: '0 of 10 s, never' });
  });

  it.each<[string, MockHlsOrigin]>([
    ['a key and ciphertext that begin like markup', encrypted('<123456789abcdef', Buffer.alloc(1600, '<\u0001'))],
    ['packed audio', (path, atS) => live(path, atS) ?? 'ID3\u0004\u0000'],
    ['fragmented MP4', (path, atS) => live(path, atS) ?? '\u0000\u0000\u0000\u0018styp'],
  ])('and %s is played', async (_, origin) => {
    expect(await watch(origin, 10)).toMatchObject({ causes: [], playback: '10 of 10 s, delivered' });
  });
});

describe('the delivered playback', () => {
  it.each<[string, MockHlsOrigin, string[], string]>([
    ['a healthy stream', live, [], '30 of 30 s, delivered'],
    ['a recording', (path) => recording(path), [], '6 of 6 s, delivered'],
    ['a live stream that ends', withEnd, ['stream-ended'], '12 of 30 s, stopped'],
    ['a stream of gaps', withGaps, ['segment-gap'], '10 of 30 s, stopped'],
    [
      'gaps in the audio only',
      withMultivariant(WITH_AUDIO, (path, atS) => (nameOf(path) === 'a' ? withGaps : live)(path, atS)),
      ['segment-gap'],
      '10 of 30 s, stopped',
    ],
    [
      'a stream that begins with gaps',
      (path, atS) => live(path, atS)?.replace(/#EXTINF:2,\nm10[0-4]/g, '#EXT-X-GAP\n$&'),
      [],
      '30 of 30 s, delivered',
    ],
    [
      'a stream that begins late',
      (path, atS) => (atS < 5.5 ? playlist('~TARGETDURATION:2') : live(path, atS)),
      ['playlist-empty'],
      '24 of 30 s, delivered',
    ],
  ])('of %s', async (_, origin, causes, playback) => {
    expect(await watch(origin, 30)).toMatchObject({ causes, playback });
  });

  it('resumes with a new token after a restart', async () => {
    const origin: MockHlsOrigin = (path, atS) => (atS > 5 && path.endsWith('=1') ? 403 : live(path, atS));
    const { paths, playback } = await watch(origin, 30, { url: 'http://origin.test/m.m3u8?t=${captured.token}' });
    expect([paths(/m3u8/).at(-1), playback]).toEqual(['/m.m3u8?t=2', '24 of 30 s, delivered']);
  });

  it('stops with the name of a stale audio playlist', async () => {
    const { failures } = await watch(
      withMultivariant(WITH_AUDIO, (path, atS) => live(path, nameOf(path) === 'a' ? 0 : atS)),
      10,
    );
    expect(failures).toEqual([expect.stringMatching(/^playlist-stale: http:..origin.test.a\.m3u8/)]);
  });

  it('comes from the initial pathway, and from another one when that fails', async () => {
    const pathway = (id: string): string =>
      variant(`${id}lo`, 1e5, `,PATHWAY-ID="${id}"`) + variant(`${id}hi`, id === 'a' ? 2e6 : 1e6, `,PATHWAY-ID="${id}"`);
    const text = `~CONTENT-STEERING:SERVER-URI="s.json",PATHWAY-ID="b"|${pathway('a')}${pathway('b')}`;
    const { asked, playback } = await watch(
      withMultivariant(text, (path, atS) => (atS > 9 && path.startsWith('/b') ? 404 : live(path, atS))),
      20,
    );
    expect([Math.round(asked.find(({ path }) => path.startsWith('/a'))?.atS ?? 0), playback]).toEqual([10, '20 of 20 s, delivered']);
  });
});

describe('the latency, sampled every 5 s,', () => {
  it.each<[string, MockHlsOrigin, number[], number[]?]>([
    ['is steady on a healthy stream', live, [6, 6, 6, 6, 6, 6]],
    ['grows in a gap', withGaps, [6, 6, 7, 12, 17, 22]],
    ['grows across restarts', (path, atS) => (atS > 3 ? 503 : live(path, atS)), [6, 6, 9, 14, 19, 24]],
    ['grows with an encoder at half speed', (path, atS) => live(path, atS / 2), [6, 6, 7, 10, 12, 14]],
    ['does not fall after lost segments', (path, atS) => (/m1(04|07|10)/.test(path) ? 404 : live(path, atS)), [6, 6, 6, 8, 6, 6]],
    ['shows a late cache by the dates', (path, atS) => live(path, atS - 40), [6, 6, 6, 6, 6, 6], [46, 46, 46, 46, 46, 46]],
  ])('%s', async (_, origin, latencies, byDate = latencies) => {
    const { secondsOf } = await watch(origin, 30);
    expect([secondsOf('hls_latency'), secondsOf('hls_date_latency')]).toEqual([latencies, byDate]);
  });

  it('recovers after a pause of the source', async () => {
    const paused: MockHlsOrigin = (path, atS) =>
      live(path, atS < 20 ? Math.min(atS, 2) : atS - 18)?.replace('#EXTINF:2,\nm107', '#EXT-X-DISCONTINUITY\n$&');
    expect((await watch(paused, 30)).secondsOf('hls_latency').slice(-3)).toEqual([14, 19, 2]);
  });
});

describe('the loaded media', () => {
  const sections = '~MAP:URI="init.ts"';
  it.each<[string, MockHlsOrigin, string]>([
    ['a non-default audio track', withMultivariant(WITH_AUDIO), 'a103 a104 a105 v103 v104 v105'],
    [
      'audio with different sequence numbers',
      withMultivariant(WITH_AUDIO, (path) => live(path, 0, nameOf(path) === 'a' ? -2 : 0)),
      'a103 a104 a105 v103 v104 v105',
    ],
    [
      'the same in a recording',
      withMultivariant(WITH_AUDIO, (path) => recording(path, nameOf(path) === 'v' ? '~MEDIA-SEQUENCE:1' : '')),
      'a0 a1 a2 v0 v1 v2',
    ],
    ['audio that is the variant itself', withMultivariant(audioTrack('a') + variant('a', 1e5, ',AUDIO="a"')), 'a103 a104 a105'],
    [
      'renditions with slightly different segment boundaries',
      withMultivariant(TWO_VARIANTS, (path) => recording(path, '', nameOf(path) === 'hi' ? 2.005 : 2)),
      'hi1 hi2 lo0',
    ],
    [
      'initialization sections with the same name',
      withMultivariant(variant('l/p', 1e5) + variant('h/p', 1e6), (path) => recording(path, sections)),
      'h/init h/p1 h/p2 l/init l/p0',
    ],
    ['two codecs', withMultivariant(variant('v', 1e5, ',CODECS="avc1.6"') + variant('w', 1e6, ',CODECS="hvc1.2"')), 'v103 v104 v105'],
    [
      'high peak bitrates',
      withMultivariant(variant('v', 1e5) + variant('w', 1e12, ',AVERAGE-BANDWIDTH=1000000'), (path) =>
        recording(path)?.replace(':2,', ':5,'),
      ),
      'v0 w1 w2',
    ],
    ['a start beyond the end', withMultivariant(`~START:TIME-OFFSET=99|${TWO_VARIANTS}`, (path) => recording(path)), 'lo2'],
    ['a large Age header', (path) => ({ body: live(path, 0) ?? MEDIA, headers: { age: '300' } }), 'm104 m105'],
    ['compressed playlists', (path) => ({ body: gzipSync(recording(path) ?? 'G'), headers: { 'content-encoding': 'gzip' } }), 'm0 m1 m2'],
  ])('of a stream with %s', async (_, origin, expected) => {
    const { paths, failures } = await watch(origin, 1);
    const names = paths(/\.ts/).map((path) => path.slice(1, -3));
    expect([names.sort().join(' '), failures]).toEqual([expected, []]);
  });

  it.each([
    ['a better variant', 1e6, 99],
    ['the backup, when the primary fails', 1e5, 3],
  ])('includes the audio of %s', async (_, bps, failAfterS) => {
    const text = audioTrack('b') + WITH_AUDIO + variant('w', bps, ',AUDIO="b"');
    const { paths, stoodS: stalledS } = await watch(
      withMultivariant(text, (path, atS) => (atS > failAfterS && path.startsWith('/a') ? 404 : live(path, atS))),
      11,
    );
    expect([paths(/110/).sort(), stalledS]).toEqual([['/b110.ts', '/w110.ts'], 0]);
  });

  it('is reported when the requested audio track does not exist', async () => {
    const { failures } = await watch(withMultivariant(WITH_AUDIO), 1, { audio: 'fr' });
    expect(failures).toEqual(["track-unknown: audio: fr was requested, but the stream offers Director's"]);
  });

  it('has variables substituted, and the token only once', async () => {
    const media = playlist('~DEFINE:IMPORT="t"|~DEFINE:NAME="n",VALUE="x"|#EXTINF:2,|{$n}.ts?t={$t}|~ENDLIST');
    const origin = withMultivariant(`~DEFINE:QUERYPARAM="t"|${variant('{$t}/v', 1)}`, (path) => nameOf(path) && media);
    const { paths } = await watch(origin, 1, { url: 'http://origin.test/m.m3u8?t=1&u=2', keepQuery: true });
    expect(paths(/./)).toEqual(['/m.m3u8?t=1&u=2', '/1/v.m3u8?t=1&u=2', '/1/x.ts?t=1&u=2']);
  });

  it("is requested with the scenario's user agent, and with URL credentials only on the same host", async () => {
    const options = { url: 'http://u:p@origin.test/m.m3u8', headers: { 'User-Agent': 'mine' } };
    const { asked: requests } = await watch(withMultivariant(variant('http://other.test/v', 1)), 1, options);
    expect(requests.slice(0, 2).map(({ headers }) => headers.join(' '))).toEqual([
      'user-agent mine authorization Basic dTpw accept-encoding gzip',
      'user-agent mine accept-encoding gzip',
    ]);
  });

  it('is loaded again with `repeat`, unless it was live', async () => {
    const repeated = await watch((path) => recording(path), 15, { repeat: true });
    expect([repeated.paths(/m0/).length, repeated.end, repeated.stoodS]).toEqual([3, 'left', 0]);
    const ended = await watch((path, atS) => live(path, atS)?.concat(atS > 1 ? '#EXT-X-ENDLIST' : ''), 15, { repeat: true });
    expect(ended).toMatchObject({ end: 'over', causes: ['stream-ended'] });
  });

  it('of a low-latency stream has each part once, despite rounded durations and rejected preload hints', async () => {
    const parts = (segment: number, count: number): string =>
      times(count, (part) => `~PART:DURATION=0.5,URI="${segment}.${part}.ts"${part % 2 === 0 ? ',INDEPENDENT=YES' : ''}|`);
    const origin: MockHlsOrigin = (path, atS) => {
      const partCount = 10 + Math.floor(atS * 2);
      const hint = `${partCount >> 2}.${partCount % 4}.ts`;
      if (nameOf(path) === undefined) return path === `/${hint}` ? 404 : undefined;
      const head = '~TARGETDURATION:2|~SERVER-CONTROL:PART-HOLD-BACK=1.5|~PART-INF:PART-TARGET=0.5|';
      const completeSegments = times(partCount >> 2, (segment) => `${parts(segment, 4)}#EXTINF:2.005,|${segment}.ts|`);
      return playlist(`${head}${completeSegments}${parts(partCount >> 2, partCount % 4)}~PRELOAD-HINT:TYPE=PART,URI="${hint}"`);
    };
    const { paths, failures } = await watch(origin, 3);
    expect(paths(/\.ts/).join('').replaceAll('.ts', '')).toBe('/1.2/1.3/2.0/2.1/2.2/2.2/2.3/3.0/3.1');
    expect(failures).toHaveLength(1);
  });
});

it('the end of a live stream is no error if playback may end', async () => {
  expect(await watch(withEnd, 30, {}, { playback: 'may-end' })).toMatchObject({ end: 'over', causes: [] });
});
