// Plays a stream with hls.js in Chromium and reports what a user would have seen. This is the reference for the test
// streams and for our own viewers' measurements. The page is served from the stream's origin, so cookies are sent as in
// a real webcast.

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Browser } from 'playwright-core';

export interface BrowserPlaybackOptions {
  /** Wall-clock time to play, from the first frame. Playback stops earlier if a VOD stream ends. */
  readonly seconds: number;
  /** Bandwidth limit for the whole page, in kbit/s. */
  readonly kbps?: number;
  /** hls.js configuration. */
  readonly config?: Readonly<Record<string, unknown>>;
  /** Called when the page is ready. The player receives the URL as soon as the promise resolves. */
  readonly beforePlay?: () => Promise<void>;
  /** Called halfway through playback, for example to reconfigure the server. */
  readonly during?: () => Promise<void>;
}

/** Playback result. Times are in milliseconds since the player received the URL. */
export interface BrowserPlayback {
  /** Null if no frame was shown. */
  readonly firstFrameMs: number | null;
  /** Stalls after playback started. */
  readonly stalls: readonly { readonly atMs: number; readonly lengthMs: number }[];
  /** Rendition switches, including the initial selection. */
  readonly levels: readonly { readonly atMs: number; readonly height: number }[];
  /** Final distance from the live edge according to hls.js. Null for VOD. */
  readonly latencyMs: number | null;
  /** Age of the last frame by EXT-X-PROGRAM-DATE-TIME. Null if the stream has no dates. */
  readonly dateLatencyMs: number | null;
  readonly fragments: readonly { readonly atMs: number; readonly file: string; readonly bytes: number }[];
  /** The `details` of hls.js errors. Fatal errors are prefixed with `!`. */
  readonly errors: readonly string[];
  /** Duration of the media that was played. */
  readonly playedMs: number;
  /** RGB color at the center of the last frame. */
  readonly colour: readonly number[];
}

/** Time limit for the first frame, long enough for a busy machine. */
const FIRST_FRAME_MS_MAX = 20_000;

const library = readFileSync(createRequire(import.meta.url).resolve('hls.js/dist/hls.min.js'), 'utf8');

/**
 * Script that runs in the page. A stall is counted when the video waits for data, not when a busy machine renders late.
 * Waits shorter than STALL_MS are imperceptible and ignored.
 */
const PLAYER = `
const STALL_MS = 100;
window.play = (url, config) => {
  const video = document.querySelector('video');
  const seen = { firstFrameMs: null, stalls: [], levels: [], fragments: [], errors: [], isEnded: false };
  const startMs = performance.now();
  const now = () => Math.round(performance.now() - startMs);
  const hls = new Hls(config);
  const { Events } = Hls;
  hls.on(Events.ERROR, (_, { details, fatal }) => seen.errors.push((fatal ? '!' : '') + details));
  hls.on(Events.LEVEL_SWITCHED, (_, { level }) => seen.levels.push({ atMs: now(), height: hls.levels[level].height }));
  hls.on(Events.FRAG_LOADED, (_, { frag, part }) => {
    const { url, stats } = part ?? frag;
    seen.fragments.push({ atMs: now(), file: new URL(url).pathname, bytes: stats.total });
  });
  video.requestVideoFrameCallback(() => (seen.firstFrameMs = now()));
  video.addEventListener('ended', () => (seen.isEnded = true));
  // The first time its place changes because it looks for the live edge.
  let begunAt = null, waitsFrom = null;
  const endStall = () => {
    if (waitsFrom !== null && now() - waitsFrom > STALL_MS) seen.stalls.push({ atMs: waitsFrom, lengthMs: now() - waitsFrom });
    waitsFrom = null;
  };
  video.addEventListener('playing', () => {
    begunAt ??= video.currentTime;
    endStall();
  });
  video.addEventListener('waiting', () => {
    if (begunAt !== null && !seen.isEnded) waitsFrom ??= now();
  });
  window.report = () => {
    const canvas = Object.assign(document.createElement('canvas'), { width: 1, height: 1 });
    const drawing = canvas.getContext('2d');
    drawing.drawImage(video, 0, 0, 1, 1);
    endStall();
    const latencyMs = hls.latestLevelDetails?.live === false || !(hls.latency > 0) ? null : Math.round(hls.latency * 1000);
    const dateLatencyMs = hls.playingDate === null ? null : Date.now() - hls.playingDate.getTime();
    const playedMs = begunAt === null ? 0 : Math.round((video.currentTime - begunAt) * 1000);
    const { isEnded, ...told } = seen;
    return { ...told, latencyMs, dateLatencyMs, playedMs, colour: [...drawing.getImageData(0, 0, 1, 1).data].slice(0, 3) };
  };
  window.hasBegun = () => seen.firstFrameMs !== null || seen.errors.some((error) => error.startsWith('!'));
  window.hasEnded = () => seen.isEnded;
  hls.attachMedia(video);
  hls.loadSource(url);
  video.play().catch(() => {});
};`;

const PAGE = `<!doctype html><title>player</title><video muted playsinline width=320></video><script>${library}</script><script>${PLAYER}</script>`;

export async function playHls(browser: Browser, url: string, options: BrowserPlaybackOptions): Promise<BrowserPlayback> {
  const context = await browser.newContext({ ignoreHTTPSErrors: true });
  try {
    const page = await context.newPage();
    const address = `${new URL(url).origin}/player-of-this-test.html`;
    await page.route(address, (route) => route.fulfill({ contentType: 'text/html', body: PAGE }));
    await page.goto(address);
    if (options.kbps !== undefined) {
      const devtools = await context.newCDPSession(page);
      const bytesPerSecond = (options.kbps * 1_000) / 8;
      const conditions = { offline: false, latency: 0, downloadThroughput: bytesPerSecond, uploadThroughput: bytesPerSecond };
      await devtools.send('Network.emulateNetworkConditions', conditions);
    }
    await options.beforePlay?.();
    await page.evaluate(`play(${JSON.stringify(url)}, ${JSON.stringify(options.config ?? {})})`);
    await page.waitForFunction('hasBegun()', undefined, { timeout: FIRST_FRAME_MS_MAX }).catch(() => {});
    const halfDurationMs = 500 * options.seconds;
    await page.waitForTimeout(halfDurationMs);
    await options.during?.();
    await page.waitForFunction('hasEnded()', undefined, { timeout: halfDurationMs }).catch(() => {});
    return (await page.evaluate('report()')) as BrowserPlayback;
  } finally {
    await context.close();
  }
}
