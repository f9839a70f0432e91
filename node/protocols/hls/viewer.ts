// One session of an HLS viewer: its `before` requests, and then playback until it leaves or the stream ends. The types
// `hls` and `viewer` share it, and the validation of its stream.

import type { EndpointContext, ValidationEnvironment } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import type { ClientEndpoint, PlayerControls } from '../clients/types.ts';
import { type CookieJar, createCookieJar } from '../http/cookies.ts';
import { HttpSession } from '../http/http-session.ts';
import { Login } from '../http/login.ts';
import type { RequestStep } from '../http/request-steps.ts';
import { connectionSettingsProblems } from '../http/transport/connection-settings.ts';
import type { HlsStreamOptions } from './options.ts';
import { expectPlayback, type HlsViewerGroup, NOTHING_PLAYED, PlaybackSession } from './playback-session.ts';

export function streamProblems(options: HlsStreamOptions, environment: ValidationEnvironment): Problem[] {
  const problems = connectionSettingsProblems(options, environment);
  if (options.url.includes('${') || /^https?:\/\//.test(options.url)) return problems;
  return [...problems, { code: 'QUILT_HLS_URL', message: `not an http(s) URL: ${options.url}`, key: 'url' }];
}

export class HlsViewer implements ClientEndpoint<PlayerControls> {
  protected readonly context: EndpointContext;
  protected readonly cookies: CookieJar;
  protected readonly httpSession: HttpSession;
  protected readonly login: Login;
  readonly #group: HlsViewerGroup;
  #playback: PlaybackSession | null = null;

  constructor(group: HlsViewerGroup, before: readonly RequestStep[], context: EndpointContext, cookies = createCookieJar()) {
    this.#group = group;
    this.context = context;
    this.cookies = cookies;
    this.httpSession = new HttpSession(group.transport, context, cookies);
    this.login = new Login(before, { caller: this.httpSession, clock: group.init.clock, context });
  }

  get controls(): PlayerControls {
    return { stats: () => this.#playback?.stats() ?? NOTHING_PLAYED };
  }

  leave(): void {
    this.login.leave();
    if (this.context.leaving === 'now') this.httpSession.leaveBy(this.#group.init.clock.nowMs());
    this.#playback?.leave();
  }

  cut(): void {
    this.httpSession.cut();
    this.#playback?.cut();
  }

  async run(): Promise<void> {
    const { context } = this;
    try {
      const dueMs = await this.login.perform(context.dueMs);
      if (context.leaving !== null) return;
      if (dueMs === null) {
        context.session?.('lost');
        return void expectPlayback(context);
      }
      await this.watch(dueMs);
    } finally {
      this.httpSession.release();
    }
  }

  protected watch(dueMs: number): Promise<'over' | 'left'> {
    const { context, login, cookies } = this;
    this.#playback = new PlaybackSession(this.#group, { context, login, cookies, loginDelayMs: this.httpSession.generatorDelayMs });
    return this.#playback.run(dueMs, context.joined);
  }
}
