// Endpoint type `hls`: a viewer of a live or on-demand stream that does not decode the media. This file manages the
// session around the player. The scenario options are in options.ts.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EndpointContext, EndpointType, GroupContext, ValidationEnvironment } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { hostPortOf } from '../../base/host-port.ts';
import { withoutThinkTimes } from '../../plan/short-waits.ts';
import { sessionRequests, totalTraffic } from '../../plan/traffic.ts';
import type { ClientEndpoint, ClientFactory, PlayerControls } from '../../protocols/clients/types.ts';
import { createHlsSeries, hlsMetrics } from '../../protocols/hls/metrics.ts';
import { expectPlayback, HlsViewerGroup, NOTHING_PLAYED, PlaybackSession } from '../../protocols/hls/playback-session.ts';
import { PLAYER_CONNECTIONS, playerTraffic } from '../../protocols/hls/traffic.ts';
import { type CookieJar, createCookieJar } from '../../protocols/http/cookies.ts';
import { HttpSession } from '../../protocols/http/http-session.ts';
import { Login, loginGraceMs } from '../../protocols/http/login.ts';
import type { RequestStep } from '../../protocols/http/request-steps.ts';
import { compileSetupRequests } from '../../protocols/http/setup-requests.ts';
import { connectionSettingsOf, connectionSettingsProblems } from '../../protocols/http/transport/connection-settings.ts';
import { type HlsOptions, optionsSchema } from './options.ts';

/** Millicores per viewer of a 1 Mbit/s stream with 2 s segments, measured with tools/bench/web/hls-density.ts. */
const MILLICORES = 0.2;

function check(options: HlsOptions, environment: ValidationEnvironment): Problem[] {
  const problems = connectionSettingsProblems(options, environment);
  if (!options.url.includes('${') && !/^https?:\/\//.test(options.url)) {
    problems.push({ code: 'QUILT_HLS_URL', message: `not an http(s) URL: ${options.url}`, key: 'url' });
  }
  return problems;
}

function targetsOf({ url, before, proxy }: HlsOptions): string[] {
  return [...new Set([url, ...before.map((request) => request.url), ...(proxy === undefined ? [] : [proxy])])];
}

type Steps = readonly RequestStep[];

class Viewer implements ClientEndpoint<PlayerControls> {
  readonly #viewerGroup: HlsViewerGroup;
  readonly #before: Steps;
  readonly #context: EndpointContext;
  readonly #cookies: CookieJar;
  readonly #httpSession: HttpSession;
  #playback: PlaybackSession | null = null;

  constructor(viewerGroup: HlsViewerGroup, before: Steps, context: EndpointContext, cookies = createCookieJar()) {
    this.#cookies = cookies;
    this.#viewerGroup = viewerGroup;
    this.#before = before;
    this.#context = context;
    this.#httpSession = new HttpSession(viewerGroup.transport, context, this.#cookies);
  }

  get controls(): PlayerControls {
    return { stats: () => this.#playback?.stats() ?? NOTHING_PLAYED };
  }

  leave(): void {
    this.#httpSession.leaveBy(this.#viewerGroup.init.clock.nowMs() + loginGraceMs(this.#context));
    this.#playback?.leave();
  }

  cut(): void {
    this.#httpSession.cut();
    this.#playback?.cut();
  }

  async run(): Promise<void> {
    const context = this.#context;
    const { joined } = context;
    const httpSession = this.#httpSession;
    try {
      const { clock } = this.#viewerGroup.init;
      const login = new Login(this.#before, { caller: httpSession, clock, context });
      const dueMs = await login.perform(context.dueMs);
      if (context.leaving !== null) return;
      if (dueMs === null) {
        context.session?.('lost');
        return void expectPlayback(context);
      }
      this.#playback = new PlaybackSession(this.#viewerGroup, {
        context,
        login,
        cookies: this.#cookies,
        loginDelayMs: httpSession.generatorDelayMs,
      });
      await this.#playback.run(dueMs, joined);
    } finally {
      httpSession.release();
    }
  }
}

async function prepare(groupContext: GroupContext<HlsOptions>): Promise<ClientFactory<PlayerControls>> {
  const { options, recorder, admitTarget, scenarioFolder } = groupContext;
  const readFile = (path: string): Buffer => readFileSync(join(scenarioFolder, path));
  for (const target of targetsOf(options)) if (hostPortOf(target) !== null && !target.includes('${')) admitTarget(target);
  const link = connectionSettingsOf(groupContext, options);
  const viewerGroup = new HlsViewerGroup({ ...groupContext, series: createHlsSeries(recorder), link });
  const before = compileSetupRequests(options.before, recorder, 'hls_http_req_duration', readFile);
  return {
    create: (context) => new Viewer(viewerGroup, before, context),
    createClient: (context, { cookies }) => new Viewer(viewerGroup, before, context, cookies),
    flush: () => viewerGroup.recordMetrics(),
    close: viewerGroup.transport.close,
  };
}

export const endpointType: EndpointType<HlsOptions> = {
  type: 'hls',
  summary: 'a viewer of a live or on-demand HLS stream: startup time, stalls, quality and distance from the live edge',
  clientFaults: ['cut', 'tcp-impairment'],
  options: optionsSchema,
  check,
  targets: targetsOf,
  metrics: hlsMetrics,
  costMillicores: () => MILLICORES,
  traffic: (options, context) => totalTraffic(playerTraffic(options, context), sessionRequests(options.before, context)),
  connections: () => ({ each: PLAYER_CONNECTIONS, areSpread: true }),
  once: (options) => ({
    options: { ...options, before: withoutThinkTimes(options.before), repeat: false },
    notJoined: 'playback did not start',
  }),
  sendsTraceContext: true,
  prepare,
};
