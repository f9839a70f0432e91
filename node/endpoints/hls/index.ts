// Endpoint type `hls`: a viewer of a live or on-demand stream that does not decode the media. This file manages the
// session around the player. The scenario options are in options.ts.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Endpoint, EndpointContext, EndpointFactory, EndpointType, GroupContext, ValidationEnvironment } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { hostPortOf } from '../../base/host-port.ts';
import { withoutThinkTimes } from '../../plan/short-waits.ts';
import { createHlsSeries, hlsMetrics } from '../../protocols/hls/metrics.ts';
import { HlsViewerGroup, PlaybackSession } from '../../protocols/hls/playback-session.ts';
import { createCookieJar } from '../../protocols/http/cookies.ts';
import { HttpSession } from '../../protocols/http/http-session.ts';
import { requestFilesOf } from '../../protocols/http/request-body.ts';
import { performRequestSteps, type RequestStep } from '../../protocols/http/request-steps.ts';
import { compileSetupRequests } from '../../protocols/http/setup-requests.ts';
import { connectionSettingsProblems, loadConnectionSettings, missingFiles } from '../../protocols/http/transport/connection-settings.ts';
import { type HlsOptions, optionsSchema } from './options.ts';

/** Millicores per viewer of a 1 Mbit/s stream with 2 s segments, measured with tools/bench/web/hls-density.ts. */
const MILLICORES = 0.2;
/** One for playlists and one for segments. An alternate audio rendition uses additional connections. */
const CONNECTIONS = 2;
/** Two requests every two seconds. */
const UPLINK_BPS = 8 * 800;

function check(options: HlsOptions, facts: ValidationEnvironment): Problem[] {
  const files = options.before.flatMap((call, index) =>
    requestFilesOf(call).map(({ key, path }) => ({ key: `before[${index}].${key}`, path })),
  );
  const problems = [...missingFiles(files, facts), ...connectionSettingsProblems(options, facts)];
  if (!options.url.includes('${') && !/^https?:\/\//.test(options.url)) {
    problems.push({ code: 'QUILT_HLS_URL', message: `not an http(s) URL: ${options.url}`, key: 'url' });
  }
  return problems;
}

function targetsOf({ url, before, proxy }: HlsOptions): string[] {
  return [...new Set([url, ...before.map((call) => call.url), ...(proxy === undefined ? [] : [proxy])])];
}

type Steps = readonly RequestStep[];

class Viewer implements Endpoint {
  readonly #audience: HlsViewerGroup;
  readonly #before: Steps;
  readonly #context: EndpointContext;
  readonly #cookies = createCookieJar();
  readonly #caller: HttpSession;
  #watching: PlaybackSession | null = null;

  constructor(audience: HlsViewerGroup, before: Steps, context: EndpointContext) {
    this.#audience = audience;
    this.#before = before;
    this.#context = context;
    this.#caller = new HttpSession(audience.transport, context, this.#cookies);
  }

  leave(): void {
    this.#caller.leaveBy(this.#audience.init.clock.nowMs());
    this.#watching?.leave();
  }

  cut(): void {
    this.#caller.cut();
    this.#watching?.cut();
  }

  async run(): Promise<void> {
    const context = this.#context;
    const { joined } = context;
    const caller = this.#caller;
    try {
      const { clock } = this.#audience.init;
      const dueMs = await performRequestSteps(this.#before, { caller, clock, context, dueMs: context.dueMs, phase: 'before' });
      if (dueMs === null && context.leaving === null) context.session?.('lost');
      caller.release();
      if (dueMs === null || context.leaving !== null) return;
      this.#watching = new PlaybackSession(this.#audience, { context, captured: caller.captured, cookies: this.#cookies });
      await this.#watching.run(dueMs, joined);
    } finally {
      caller.release();
    }
  }
}

async function prepare({
  options,
  recorder,
  clock,
  admitTarget,
  scenarioFolder,
  trace,
}: GroupContext<HlsOptions>): Promise<EndpointFactory> {
  const readFile = (path: string): Buffer => readFileSync(join(scenarioFolder, path));
  for (const target of targetsOf(options)) if (hostPortOf(target) !== null && !target.includes('${')) admitTarget(target);
  const audience = new HlsViewerGroup({
    options,
    series: createHlsSeries(recorder),
    recorder,
    clock,
    admitTarget,
    trace,
    link: loadConnectionSettings(options, readFile),
  });
  const before = compileSetupRequests(options.before, recorder, 'hls_http_req_duration', readFile);
  return {
    create: (context) => new Viewer(audience, before, context),
    flush: () => audience.recordMetrics(),
    close: audience.transport.close,
  };
}

export const endpointType: EndpointType<HlsOptions> = {
  type: 'hls',
  summary: 'a viewer of a live or on-demand HLS stream: startup time, stalls, quality and distance from the live edge',
  options: optionsSchema,
  check,
  targets: targetsOf,
  metrics: hlsMetrics,
  costMillicores: () => MILLICORES,
  uplinkBps: () => UPLINK_BPS,
  connections: () => ({ each: CONNECTIONS, areSpread: false }),
  once: (options) => ({
    options: { ...options, before: withoutThinkTimes(options.before), repeat: false },
    notJoined: 'playback did not start',
  }),
  prepare,
};
