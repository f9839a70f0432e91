// Compares our HLS viewer with hls.js in Chromium on the same stream and at the same bandwidth. Both must measure the
// same values within the tolerances below. The stream comes from the embedded target, with renditions of 0.3, 1 and 3
// Mbit/s in 2 s segments.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { needs } from '../../support/prerequisites.ts';
import { launchChromium } from '../../support/web/chromium.ts';
import { playHls } from '../../support/web/hls/hls-player.ts';
import { watchHls } from '../../support/web/hls/own-viewer.ts';

const FIRST_FRAME_MS = 1500;
const STALL_MS = 2000;
const LATENCY_MS = 2000;

const PLAY_S = 9;
const WATCH_S_MAX = 30;
const SEGMENT_MS = 2000;
/** Keeps a timer that fires early from ending in the previous segment. */
const SEGMENT_MARGIN_MS = 50;

/**
 * Waits until the target has published a segment, which it does at multiples of the segment duration in Unix time. The
 * latency of any player depends on when it joins, by up to a whole segment, so both must start from the same playlist.
 */
const waitForNewSegment = () => sleep(SEGMENT_MS - (wallNowMs() % SEGMENT_MS) + SEGMENT_MARGIN_MS);

/** Plays the stream in both players over the same period, because stalls and latency grow with time on a slow link. */
function playTogether(browser: Browser, url: string, kbps: number) {
  const start = Promise.withResolvers<void>();
  const beforePlay = () => waitForNewSegment().then(start.resolve);
  let hasReferenceEnded = false;
  const reference = playHls(browser, url, { seconds: PLAY_S, kbps, beforePlay }).finally(() => {
    hasReferenceEnded = true;
  });
  const networks = [{ percentage: '100%', down: `${kbps}kbit` }];
  const measured = start.promise.then(() => watchHls({ url, networks }, WATCH_S_MAX, () => hasReferenceEnded));
  return Promise.all([reference, measured]);
}

const need = needs('chromium');

describe.skipIf(need.isMissing)(need.title('a viewer matches hls.js'), () => {
  let browser: Browser;
  let target: Target;
  beforeAll(async () => {
    browser = await launchChromium();
    target = await startTarget({ sip: 'off' });
  });
  afterAll(async () => {
    await browser?.close();
    await target?.stop();
  });

  it.concurrent.each([
    [2000, 360, 1_000_000],
    [250, 180, 300_000],
  ])('at a bandwidth of %d kbit/s', async (kbps, height, bps) => {
    const [reference, measured] = await playTogether(browser, `${target.url}/live/master.m3u8`, kbps);
    expect(measured.failures).toEqual([]);
    expect(Math.abs((measured.firstFrameMs ?? 0) - (reference.firstFrameMs ?? 0))).toBeLessThan(FIRST_FRAME_MS);
    expect([measured.rates.at(-1), reference.levels.at(-1)?.height]).toEqual([bps, height]);
    const referenceStalledMs = reference.stalls.reduce((sum, { lengthMs }) => sum + lengthMs, 0);
    const stalledMs = measured.stallsMs.reduce((sum, forMs) => sum + forMs, 0);
    expect(Math.abs(stalledMs - referenceStalledMs)).toBeLessThan(STALL_MS);
    expect(stalledMs > 0).toBe(kbps === 250);
    expect(Math.abs((measured.latencyMs ?? 0) - (reference.latencyMs ?? 0))).toBeLessThan(LATENCY_MS);
    expect(Math.abs((measured.dateLatencyMs ?? Number.NaN) - (reference.dateLatencyMs ?? Number.NaN))).toBeLessThan(LATENCY_MS);
  });
});
