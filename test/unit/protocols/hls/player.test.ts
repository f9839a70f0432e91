// Tests the player on a simulated link in virtual time: with sufficient bandwidth, with insufficient bandwidth, and
// with common server failures.

import { describe, expect, it } from 'vitest';
import { parsePlaylist } from '../../../../node/protocols/hls/parse-playlist.ts';
import { HlsPlayer, type PlayerConfig } from '../../../../node/protocols/hls/player.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import {
  SimulatedHlsStream,
  type SimulatedStreamInit,
  type SimulatedStreamLink,
  simulatedStreamUrl,
} from '../../../support/web/hls-simulated-stream.ts';

const LIVE: SimulatedStreamInit = {
  segmentS: 2,
  rates: { low: 300_000, middle: 1_000_000, high: 3_000_000 },
  window: 6,
  isLive: true,
  parts: 0,
};
const RECORDING: Partial<SimulatedStreamInit> = { isLive: false, window: 200 };
const START_MS = 60_500;

/** Starts a viewer and records its events, in seconds since the start of playback. */
function startViewer(
  init: Partial<SimulatedStreamInit> = {},
  link: Partial<SimulatedStreamLink> = {},
  config: Partial<PlayerConfig> = {},
  startMs = START_MS,
) {
  const clock = new ManualClock(startMs);
  const stream = new SimulatedHlsStream({ ...LIVE, ...init }, clock, link);
  const seen: string[] = [];
  const rates: number[] = [];
  const record = (event: string): void => void seen.push(`${((clock.nowMs() - startMs) / 1000).toFixed(1)} ${event}`);
  const { openChannel } = stream;
  const common = {
    clock,
    openChannel,
    read: parsePlaylist,
    isLowLatency: true,
    timeoutMs: 20_000,
    isInspected: false,
    query: '',
    quality: 'auto',
  } as const;
  const choices = { bufferS: null, audio: null, subtitles: null };
  const player = new HlsPlayer({ ...common, ...choices, ...config }, simulatedStreamUrl('/main.m3u8'), {
    verifier: null,
    firstFrame: () => record('picture'),
    stalled: (forMs) => record(`stood for ${(forMs / 1000).toFixed(1)}`),
    fragmentLoaded: (bps) => rates.push(bps / 1000),
    switched: (isUp) => record(isUp ? 'better' : 'worse'),
    stale: () => record('stale'),
    fellBehindWindow: () => record('fell out'),
    onError: (cause) => record(cause),
  });
  void player.run(clock.nowMs()).then((outcome) => record(outcome));
  const askedFor = (pattern: RegExp): number => stream.requests.filter(({ path }) => pattern.test(path)).length;
  return { clock, stream, player, seen, rates, askedFor, latencyS: () => (player.latencyMs(clock.nowMs()) ?? Number.NaN) / 1000 };
}

describe('a live stream', () => {
  it('plays without stalls on a sufficient link, three target durations behind live', async () => {
    const { clock, seen, askedFor, latencyS } = startViewer();
    await clock.advance(60_000);
    expect(seen).toEqual(['0.1 picture', '0.8 better']);
    expect(latencyS()).toBeCloseTo(6.08, 2);
    // One playlist and one segment every two seconds, plus the initial requests.
    expect(askedFor(/high\.m3u8/)).toBe(30);
    expect(askedFor(/high\/\d+\.ts/)).toBe(31);
  });

  it('has almost a segment more latency for a viewer that joins just before the next segment', async () => {
    const { clock, latencyS } = startViewer({}, {}, {}, 61_900);
    await clock.advance(10_000);
    // Playback starts at 54 s, when the source is at 62 s. The viewer learns this from the next playlist that it loads.
    expect(latencyS()).toBeGreaterThan(7.5);
    expect(latencyS()).toBeLessThan(8.1);
  });

  it.each([
    [2e6, 1000],
    [1.2e6, 300],
    [10e6, 3000],
  ])('selects the rendition that a %d bit/s link can carry', async (bps, kilobits) => {
    const { clock, rates } = startViewer({}, { bps });
    await clock.advance(60_000);
    expect(new Set(rates.slice(2))).toEqual(new Set([kilobits]));
  });

  it('stalls repeatedly on a link too slow for any rendition, and skips ahead after falling out of the window', async () => {
    const { clock, seen, player } = startViewer({}, { bps: 200_000 });
    await clock.advance(30_000);
    expect(seen.slice(0, 3)).toEqual(['3.1 picture', '6.1 stood for 1.0', '9.1 stood for 1.0']);
    expect(seen).toContain('24.2 fell out');
    const { playedMs, stalledMs } = player.playback.takeTimes(clock.nowMs());
    expect(stalledMs / (playedMs + stalledMs)).toBeGreaterThan(0.3);
  });

  it('abandons a slow segment before playback stalls', async () => {
    const { clock, stream, seen } = startViewer();
    await clock.advance(20_000);
    stream.link.bps = 400_000;
    await clock.advance(30_000);
    expect(seen).toEqual(['0.1 picture', '0.8 better', '22.7 worse']);
  });

  it('recovers from an outage', async () => {
    const { clock, stream, seen } = startViewer();
    await clock.advance(20_000);
    stream.link.respond = () => 503;
    await clock.advance(10_000);
    stream.link.respond = () => undefined;
    await clock.advance(30_000);
    expect(seen).toEqual(['0.1 picture', '0.8 better', '30.5 worse', '30.5 stood for 6.4']);
  });

  it('is stale when its playlist stops changing', async () => {
    const { clock, stream, seen, latencyS } = startViewer();
    await clock.advance(20_000);
    const stuck = '#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:30\n#EXTINF:2,\nhigh/30.ts\n';
    stream.link.respond = (path) => (path.endsWith('.m3u8') ? stuck : undefined);
    await clock.advance(20_000);
    expect(seen.filter((each) => each.endsWith(' stale')).length).toBe(18);
    expect(latencyS()).toBeGreaterThan(15);
  });

  it('is played part by part with blocking reloads when it has parts', async () => {
    const { clock, seen, askedFor, latencyS } = startViewer({ parts: 4 });
    await clock.advance(60_000);
    expect(seen).toEqual(['0.1 picture', '0.3 better']);
    expect(latencyS()).toBeLessThan(2);
    expect(askedFor(/_HLS_msn=\d+&_HLS_part=\d/)).toBeGreaterThan(115);
    expect(askedFor(/high\/\d+\.\d\.ts/)).toBe(121);
  });
});

describe('a recording', () => {
  it('ends after its last frame', async () => {
    const { clock, seen, askedFor } = startViewer({ ...RECORDING, window: 20 }, { bps: 4e6 });
    await clock.advance(60_000);
    expect(seen).toEqual(['0.2 picture', '0.8 better', '40.2 over']);
    expect(askedFor(/m3u8/)).toBe(3);
  });

  it('continues at the seek position', async () => {
    const { clock, player, seen, stream } = startViewer(RECORDING, { bps: 4e6 }, { bufferS: 10 });
    await clock.advance(10_000);
    player.seek(0.5);
    await clock.advance(10_000);
    expect(seen).toEqual(['0.2 picture', '0.8 better', '10.5 stood for 0.5']);
    expect(stream.requests.map(({ path }) => path)).toContain('/middle/100.ts');
  });

  it('adapts by buffer level alone when configured', async () => {
    const { clock, rates } = startViewer(RECORDING, { bps: 2.5e6 }, { quality: 'buffer', bufferS: 30 });
    await clock.advance(30_000);
    expect([...new Set(rates)]).toEqual([300, 1000, 3000]);
  });

  it('is buffered 30 s or 60 MB ahead', async () => {
    const { clock, rates } = startViewer(RECORDING, { bps: 100e6 }, { quality: 'highest' });
    await clock.advance(10_000);
    expect(rates.length * 2).toBeGreaterThanOrEqual(160 + 10);
    expect(rates.length * 2).toBeLessThan(160 + 16);
  });
});

describe('an unplayable stream', () => {
  it.each<[string, SimulatedStreamLink['respond'], string[]]>([
    ['an HTML page', () => '<html>', ['0.0 playlist-malformed', '0.0 failed']],
    ['an empty response', () => '', ['0.0 playlist-malformed', '0.0 failed']],
    ['nothing', () => 404, ['1.0 failed']],
    ['missing segments', (path) => (path.endsWith('.ts') ? 404 : undefined), ['12.3 segment-gone', '12.3 failed']],
  ])('fails with %s', async (_, respond, expected) => {
    const { clock, seen } = startViewer({}, { respond });
    await clock.advance(60_000);
    expect(seen).toEqual(expected);
  });

  it('fails with a multivariant playlist that references itself', async () => {
    const respond = (): string => '#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nmain.m3u8\n';
    const { clock, seen, askedFor } = startViewer({}, { respond });
    await clock.advance(60_000);
    expect(seen.slice(-2)).toEqual(['7.1 playlist-gone', '7.1 failed']);
    expect(askedFor(/./)).toBe(5);
  });

  it('is replaced by another rendition', async () => {
    const isBroken = (path: string): boolean => path.includes('low.m3u8');
    const broken = '#EXTM3U\n#EXT-X-TARGETDURATION:0\n#EXTINF:0,\nx.ts\n';
    const { clock, seen, rates } = startViewer({}, { respond: (path) => (isBroken(path) ? broken : undefined) });
    await clock.advance(30_000);
    expect(seen.at(-2)).toBe('0.3 picture');
    expect(rates[0]).toBe(1000);
  });
});
