// Runs one of our HLS viewers against a stream, outside a run. The result has the same form as that of the browser
// player in hls-player.ts, so the two can be compared.

import { z } from 'zod';
import { monotonicNowMs, wallNowMs } from '../../../../node/adapters/clock.ts';
import type { EndpointContext } from '../../../../node/api/endpoint.ts';
import { createRng } from '../../../../node/base/rng.ts';
import { createHlsSeries } from '../../../../node/protocols/hls/metrics.ts';
import { streamFields } from '../../../../node/protocols/hls/options.ts';
import { HlsViewerGroup, PlaybackSession } from '../../../../node/protocols/hls/playback-session.ts';
import { loadConnectionSettings } from '../../../../node/protocols/http/transport/connection-settings.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';
import type { Recorder, Tags } from '../../../../node/stats/stats-types.ts';
import { createSessionAccount } from '../../session-account.ts';

export interface ViewerPlayback {
  firstFrameMs: number | null;
  readonly stallsMs: number[];
  /** Bit rate of each segment, in bit/s. */
  readonly rates: number[];
  /** Latency at the last sample. */
  latencyMs: number | null;
  /** Age of the frame by EXT-X-PROGRAM-DATE-TIME at the last sample. */
  dateLatencyMs: number | null;
  readonly failures: string[];
}

const optionsSchema = z.strictObject(streamFields);

export async function watchHls(
  options: z.input<typeof optionsSchema>,
  seconds: number,
  isEnough = (_: ViewerPlayback): boolean => false,
): Promise<ViewerPlayback> {
  const clock = createTimers({ nowMs: monotonicNowMs, onFired: () => {}, onError: (error) => void playback.failures.push(String(error)) });
  const playback: ViewerPlayback = { firstFrameMs: null, stallsMs: [], rates: [], latencyMs: null, dateLatencyMs: null, failures: [] };
  const series = (name: string, tags?: Tags) => {
    const record = (value: number | boolean): void => {
      if (name === 'hls_first_frame') playback.firstFrameMs = Number(value);
      if (name === 'hls_stall_duration') playback.stallsMs.push(Number(value));
      if (name === 'hls_bitrate') playback.rates.push(Number(value));
      if (name === 'hls_latency') playback.latencyMs = Number(value);
      if (name === 'hls_date_latency') playback.dateLatencyMs = Number(value);
      if (name === 'hls_errors') playback.failures.push(String(tags?.cause));
    };
    return { record: record, add: record, set: record };
  };
  const recorder: Recorder = { trend: series, counter: series, rate: series, gauge: series };
  const parsed = optionsSchema.parse(options);
  const link = loadConnectionSettings(parsed, () => Buffer.alloc(0));
  const viewerGroup = new HlsViewerGroup({
    options: parsed,
    series: createHlsSeries(recorder),
    recorder,
    clock,
    wallNowMs,
    admitTarget: () => {},
    link,
  });
  const controller = new AbortController();
  const fail = (cause: string, example: string): void => void playback.failures.push(`${cause}: ${example}`);
  const { signal } = controller;
  let reason: string | null = null;
  const base = {
    values: {},
    rng: createRng(1),
    signal,
    fail,
    reportGeneratorError: fail,
    expect: createSessionAccount(clock.nowMs).expect,
  };
  const context = Object.defineProperty(base, 'leaving', { get: () => reason }) as unknown as EndpointContext;
  const session = new PlaybackSession(viewerGroup, { context, login: { captured: {}, perform: async (dueMs) => dueMs }, cookies: null });
  const leave = (): void => {
    reason = 'leave';
    controller.abort('leave');
    session.leave();
  };
  const sampleTimer = setInterval(() => (isEnough(playback) ? leave() : viewerGroup.recordMetrics()), 200);
  const leaveTimer = setTimeout(leave, seconds * 1000);
  try {
    await session.run(clock.nowMs(), () => {});
  } finally {
    clearInterval(sampleTimer);
    clearTimeout(leaveTimer);
    await viewerGroup.transport.close();
    clock.close();
  }
  return playback;
}
