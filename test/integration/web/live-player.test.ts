// Plays the test target's stream and an nginx stream with hls.js in Chromium. This validates the two streams that the
// viewer tests use, with a real player as the reference.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { needs } from '../../support/prerequisites.ts';
import { lowerTestPriority } from '../../support/test-priority.ts';
import { launchChromium } from '../../support/web/chromium.ts';
import { playHls } from '../../support/web/hls/hls-player.ts';
import { startLiveServer } from '../../support/web/hls/nginx.ts';

const need = needs('chromium', 'nginx', 'ffmpeg');

describe.skipIf(need.isMissing)(need.title('a browser plays'), () => {
  let browser: Browser;
  let target: Target;
  lowerTestPriority();
  beforeAll(async () => {
    browser = await launchChromium();
    target = await startTarget({ sip: 'off' });
  });
  afterAll(async () => {
    await browser?.close();
    await target?.stop();
  });

  test("the test target's stream, whose color identifies the rendition", async () => {
    const config = { startLevel: 0, capLevelToPlayerSize: true };
    const played = await playHls(browser, `${target.url}/vod-cuts/master.m3u8`, { seconds: 1, config });
    expect(played.errors.filter((error) => error.startsWith('!'))).toEqual([]);
    expect(played.latencyMs).toBeNull();
    expect(played.levels.map(({ height }) => height)).toContain(180);
    expect(played.firstFrameMs).toBeGreaterThan(0);
    const [red = 0, green = 0, blue = 0] = played.colour;
    expect(blue).toBeGreaterThan(Math.max(red, green));
  });

  test('the nginx stream over HTTP/2', async () => {
    const server = await startLiveServer();
    try {
      const played = await playHls(browser, `${server.secure.url}/cmaf/master.m3u8`, { seconds: 1 });
      expect(played.firstFrameMs).toBeGreaterThan(0);
      expect(played.latencyMs).toBeGreaterThan(1_000);
      const seen = server.requests();
      expect(seen).toContainEqual(expect.objectContaining({ protocol: 'HTTP/2.0', path: '/cmaf/master.m3u8', status: 200 }));
      expect(seen.filter(({ path }) => path.endsWith('.m4s')).length).toBeGreaterThanOrEqual(played.fragments.length);
    } finally {
      await server.stop();
    }
  });
});
