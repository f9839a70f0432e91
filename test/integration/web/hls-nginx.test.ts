// Tests HLS viewers against streams that ffmpeg produces and nginx serves, like a webcast origin, over plain HTTP, TLS
// and HTTP/2. The nginx access log is the reference for what was requested.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { needs } from '../../support/prerequisites.ts';
import { type LiveServer, startLiveServer } from '../../support/web/hls/nginx.ts';
import { watchHls } from '../../support/web/hls/own-viewer.ts';

const need = needs('nginx', 'ffmpeg');
const SECONDS_MAX = 20;

describe.skipIf(need.isMissing)(need.title('viewers of a stream served by nginx'), () => {
  let server: LiveServer;
  beforeAll(async () => {
    server = await startLiveServer();
  });
  afterAll(async () => {
    await server?.stop();
  });

  it.concurrent.each([
    ['ts', 'HTTP/1.1', false],
    ['cmaf', 'HTTP/1.1', true],
    ['ts', 'HTTP/2.0', true],
  ])('%s over %s (TLS: %s)', async (container, protocol, isSecure) => {
    const query = `${protocol.at(-1)}${isSecure}`;
    const url = `${isSecure ? server.secure.url : server.url}/${container}/master.m3u8?${query}`;
    const options = { url, keepQuery: true, verify: true, insecureTls: true, http2: protocol === 'HTTP/2.0' };
    const { firstFrameMs, stallsMs, failures, latencyMs } = await watchHls(
      options,
      SECONDS_MAX,
      (seen) => seen.latencyMs !== null && seen.rates.length >= 5,
    );
    expect(failures).toEqual([]);
    expect(stallsMs).toEqual([]);
    expect(firstFrameMs).toBeLessThan(2500);
    // Three one-second segments, plus up to one second for the playlist.
    expect(latencyMs).toBeGreaterThan(2000);
    expect(latencyMs).toBeLessThan(4500);
    const seen = server.requests().filter(({ path }) => path.endsWith(query));
    expect(new Set(seen.map((request) => request.protocol))).toEqual(new Set([protocol]));
    expect(new Set(seen.map(({ status }) => status))).toEqual(new Set([200]));
    expect(seen.filter(({ path }) => /\.(ts|m4s)/.test(path)).length).toBeGreaterThanOrEqual(4);
  });
});
