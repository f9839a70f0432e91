// Runs a complete viewer, including its HTTP client, against an origin implemented as a function. Uses a manual clock
// and no sockets.

import type { IncomingHttpHeaders } from 'node:http';
import { vi } from 'vitest';
import { z } from 'zod';
import type { EndpointContext } from '../../../node/api/endpoint.ts';
import { createRng } from '../../../node/base/rng.ts';
import { createHlsSeries } from '../../../node/protocols/hls/metrics.ts';
import { streamFields } from '../../../node/protocols/hls/options.ts';
import { HlsViewerGroup, PlaybackSession } from '../../../node/protocols/hls/playback-session.ts';
import type { RequestDispatcher } from '../../../node/protocols/http/exchange.ts';
import { loadConnectionSettings } from '../../../node/protocols/http/transport/connection-settings.ts';
import type { HttpRequest } from '../../../node/protocols/http/types.ts';
import type { StreamPolicies } from '../../../node/stats/delivery-account.ts';
import { ManualClock } from '../manual-clock.ts';
import { createSessionAccount } from '../session-account.ts';
import type { StallingClock } from './stalling-clock.ts';

interface OriginResponse {
  readonly status?: number;
  readonly body?: string | Buffer;
  readonly headers?: IncomingHttpHeaders;
  readonly afterMs?: number;
}

/** Returns a body, a status code or a full response. Undefined serves placeholder media. */
export type MockHlsOrigin = (path: string, atS: number) => OriginResponse | string | number | undefined;

export const MEDIA = Buffer.alloc(188 * 532, 0x47);
/** Unix time at which a test starts: the end of segment 105, if 2 s segments began at time 0. */
const START_DATE_MS = 212_000;
const optionsSchema = z.strictObject(streamFields);
export type MockViewerOptions = Partial<z.input<typeof optionsSchema>>;

export async function watch(
  origin: MockHlsOrigin,
  seconds: number,
  overrides: MockViewerOptions = {},
  policies: StreamPolicies = {},
  clock: ManualClock | StallingClock = new ManualClock(0),
) {
  const requests: (HttpRequest & { readonly atS: number })[] = [];
  const failures: string[] = [];
  /** Recorded values by metric. For a rate, the values are the matching counts. */
  const values: Record<string, number[]> = {};
  const series = (name: string) => {
    const list = values[name] ?? [];
    values[name] = list;
    const record = (value: number): void => void list.push(value);
    const add = (value: number | boolean, times = 1): void => record(typeof value === 'number' ? value : Number(value) * times);
    return { record, add, set: record };
  };
  const recorder = { trend: series, counter: series, rate: series, gauge: series };
  const options = optionsSchema.parse({ url: 'http://origin.test/m.m3u8', ...overrides });
  const link = loadConnectionSettings(options, () => Buffer.alloc(0));
  const viewerGroup = new HlsViewerGroup({
    options,
    series: createHlsSeries(recorder),
    recorder,
    clock,
    wallNowMs: () => START_DATE_MS + clock.nowMs(),
    admitTarget: () => {},
    link,
  });
  const dispatch: RequestDispatcher['dispatch'] = (request, exchange) => {
    const atS = clock.nowMs() / 1000;
    requests.push({ ...request, atS });
    const result = origin(request.path, atS) ?? {};
    const response: OriginResponse =
      typeof result === 'string' ? { body: result } : typeof result === 'number' ? { status: result, body: '' } : result;
    const { status = 200, body = MEDIA, headers = {}, afterMs = 10 } = response;
    exchange.sent({ abort: () => {} });
    const arrivalMs = clock.nowMs() + afterMs;
    clock.at(arrivalMs, () => {
      exchange.begin(status, () => headers, arrivalMs);
      exchange.take(typeof body === 'string' ? Buffer.from(body) : body);
      // The rest of a large body arrives only once its beginning has been read.
      exchange.end(body === MEDIA ? clock.nowMs() : arrivalMs, true);
    });
  };
  vi.spyOn(viewerGroup.transport.connections, 'dispatcherOf').mockReturnValue({ dispatch });
  // The deadline sweep uses its own interval timer.
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const fail = (cause: string, example: string): void => void failures.push(`${cause}: ${example}`);
  const account = createSessionAccount(clock.nowMs, policies);
  /** Each login gets the next token: 1, 2, and so on. */
  const login = {
    captured: { 'captured.token': '1' },
    async perform(dueMs: number) {
      login.captured = { 'captured.token': String(Number(login.captured['captured.token']) + 1) };
      return dueMs;
    },
  };
  const context = {
    values: {},
    expect: account.expect,
    streamPolicy: (stream: string) => policies[stream],
    joinedAt: series('joined').record,
    rng: createRng(1),
    fail,
    reportGeneratorError: fail,
    reportDegraded: vi.fn(),
    leaving: null as string | null,
  };
  const session = new PlaybackSession(viewerGroup, { context: context as unknown as EndpointContext, login, cookies: null });
  const running = session.run(0, () => {}).finally(() => account.end(seconds * 1000));
  for (let second = 0; second < seconds; second++) {
    await clock.advance(1000);
    vi.advanceTimersToNextTimer();
    viewerGroup.recordMetrics();
    account.read();
  }
  context.leaving = 'leave';
  account.leave();
  session.leave();
  const end = await running;
  await viewerGroup.transport.close();
  vi.useRealTimers();
  const { deliveredMs = 0, expectedMs = 0, outcomes = [] } = account.read().playback ?? {};
  return {
    end,
    playback: `${Math.round(deliveredMs / 1000)} of ${Math.round(expectedMs / 1000)} s, ${outcomes.join()}`,
    asked: requests,
    isDegraded: context.reportDegraded.mock.calls.length > 0,
    failures,
    values,
    causes: [...new Set(failures.map((failure) => failure.split(':')[0]))],
    paths: (pattern: RegExp) => requests.map(({ path }) => path).filter((path) => pattern.test(path)),
    secondsOf: (metric: string) => (values[metric] ?? []).map((ms) => Math.round(ms / 1000)),
    stoodS: Math.round((values.hls_stalled ?? []).reduce((sum, ms) => sum + ms, 0) / 1000),
  };
}

/** Expands a one-line playlist: `|` is a line break and `~` is `#EXT-X-`. */
export const playlist = (text: string): string => `#EXTM3U\n${text.replaceAll('|', '\n').replaceAll('~', '#EXT-X-')}\n`;
