// A viewer's playback session. After a fatal error it logs in again and restarts the player, as a user reloads a stuck
// page. It seeks if the scenario specifies it, and accounts for the time played. The viewers of a group share the HTTP
// transport, the metrics and the playlist cache.

import type { EndpointContext, GroupContext } from '../../api/endpoint.ts';
import { exponentialBackoffMs } from '../../base/backoff.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import type { Trace } from '../../base/trace/trace.ts';
import { drawThinkMs, type ThinkTime } from '../../plan/option-schemas.ts';
import { compileTemplate, type Template } from '../../plan/template.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import { CriticalPath, type PathPoint } from '../clients/critical-path.ts';
import type { PlayerStats } from '../clients/types.ts';
import { type CookieJar, createCookieJar } from '../http/cookies.ts';
import type { Credentials } from '../http/login.ts';
import { renderFields } from '../http/render.ts';
import type { ConnectionSettings } from '../http/transport/connection-settings.ts';
import { ReadThrottle } from '../http/transport/read-throttle.ts';
import { createHttpTransport, type HttpTransport } from '../http/transport/transport.ts';
import { splitUrl, withUrlCredentials } from '../http/url.ts';
import { HttpLoader } from './http-loader.ts';
import { InterruptibleSleep } from './interruptible-sleep.ts';
import type { HlsSeries } from './metrics.ts';
import type { HlsStreamOptions } from './options.ts';
import { HlsPlayer, type PlayerEnd, type PlayerSink } from './player.ts';
import { PlaylistCache } from './playlist-cache.ts';
import { queryOf, withoutQuery } from './playlist-urls.ts';
import { SegmentVerifier, type SegmentVerifierInit } from './segment-verifier.ts';

const DEFAULT_RESTART_DELAY = { distribution: 'fixed', ms: 3000 } as const;
const RESTART_MS_MAX = 60_000;
/** A viewer that leaves sooner than this without a first frame is not an error, because it may have only just started. */
const FIRST_FRAME_GRACE_MS = 2000;
/** Size limits for one playlist, and for all playlists that a worker downloads concurrently. */
const PLAYLIST_BYTES_MAX = 8 * 1024 * 1024;
const PLAYLIST_BYTES_TOTAL_MAX = 256 * 1024 * 1024;
/** One in this many viewers verifies its segments. */
const VERIFY_SAMPLE_INTERVAL = 100;
/** Interval between latency samples of one viewer, in seconds. */
const LATENCY_INTERVAL_S = 5;
/** Maximum streams that a group remembers as live. */
const LIVE_URLS_MAX = 1000;

/** Declares that a viewer expects to play from now until its planned end. */
export const expectPlayback = (context: Pick<EndpointContext, 'expect'>): Expectation => context.expect('playback', { intervalMs: 1000 });

export const NOTHING_PLAYED: PlayerStats = { playedMs: 0, stalls: 0, stalledMs: 0, bitrateBps: null };

interface HlsViewerGroupInit extends Pick<GroupContext<HlsStreamOptions>, 'options' | 'recorder' | 'clock' | 'wallNowMs' | 'admitTarget'> {
  readonly series: HlsSeries;
  readonly link: ConnectionSettings;
  readonly trace?: Trace | undefined;
}

/** State shared by the viewers of a group in one worker. */
export class HlsViewerGroup {
  readonly init: HlsViewerGroupInit;
  readonly transport: HttpTransport;
  readonly url: Template;
  readonly headers: readonly (readonly [string, Template])[];
  readonly sessions = new Set<PlaybackSession>();
  /** The streams that a viewer has seen live, without the query. One that has ended looks like a recording to later viewers. */
  readonly liveUrls = new Set<string>();
  readonly memory = { bytes: 0, bytesMax: PLAYLIST_BYTES_TOTAL_MAX, bodyBytesMax: PLAYLIST_BYTES_MAX };
  readonly #playlists = new PlaylistCache();
  readonly read = (text: string): ReturnType<PlaylistCache['read']> => this.#playlists.read(text);
  #ticks = 0;
  #viewerCount = 0;

  constructor(init: HlsViewerGroupInit) {
    const { options, series, clock, admitTarget, link } = init;
    this.init = init;
    this.transport = createHttpTransport({
      clock,
      admitTarget,
      connections: 'per-endpoint',
      connectionsMax: 1,
      keepAlive: true,
      timeoutMs: options.timeout,
      link,
      metrics: series.sockets,
      trace: init.trace,
    });
    this.url = compileTemplate(options.url);
    const configuredHeaders = Object.entries(options.headers).map(([name, value]) => [name.toLowerCase(), value] as const);
    this.headers = [...new Map([['user-agent', 'quilt-swarm'], ...configuredHeaders])].map(([name, value]) => [
      name,
      compileTemplate(value),
    ]);
  }

  /** Returns a verifier for a sampled viewer, and null for the others. */
  createVerifier(fail: SegmentVerifierInit['fail']): SegmentVerifier | null {
    const { options, recorder } = this.init;
    return options.verify && this.#viewerCount++ % VERIFY_SAMPLE_INTERVAL === 0 ? new SegmentVerifier({ recorder, fail }) : null;
  }

  /** Records the playing time, stall time and latency of the viewers. Called once per second. */
  recordMetrics(): void {
    const { clock, wallNowMs } = this.init;
    const nowMs = clock.nowMs();
    const dateMs = wallNowMs();
    const tick = this.#ticks++;
    let at = 0;
    for (const session of this.sessions) {
      session.recordTimes(nowMs);
      if ((at++ + tick) % LATENCY_INTERVAL_S === 0) session.recordLatency(nowMs, dateMs);
    }
    this.transport.countBytes();
  }
}

export interface PlaybackSessionInit {
  readonly context: EndpointContext;
  readonly login: Credentials;
  /** Cookies from the `before` requests, which may have logged the viewer in. */
  readonly cookies: CookieJar | null;
  /** The generator's delay of those requests, which is not part of the time to join. */
  readonly loginDelayMs?: number;
}

interface LiveFrame {
  readonly liveAtMs: number;
  readonly dateMs: number | null;
}

export class PlaybackSession {
  readonly #group: HlsViewerGroup;
  readonly #init: PlaybackSessionInit;
  readonly #loaders: HttpLoader[] = [];
  #player: HlsPlayer | null = null;
  readonly #playback: Expectation;
  /** The time up to which playback has been reported to the delivery account. */
  #accountedMs = 0;
  /** The frame that a failed player left on the screen: its program date-time, and when it was at the live edge. */
  #frozenFrame: LiveFrame | null = null;
  /** `stalls` counts those that have ended. */
  readonly #totals = { ...NOTHING_PLAYED };
  #streamKey = '';
  #wasLive = false;
  /** The start of the startup time. Until the first frame of the session, a restart does not move it. */
  #dueMs = 0;
  readonly #path: CriticalPath;
  #hasStarted = false;
  #hasFailed = false;
  /** The stall between a failed player and the first frame of a later one: its start, and the time up to which it has been counted. */
  #outage: { readonly sinceMs: number; countedMs: number } | null = null;
  readonly #slowLink: ReadThrottle | null;
  readonly #delayMs: number;
  readonly #verifier: SegmentVerifier | null;
  readonly #restartSleep: InterruptibleSleep;

  constructor(group: HlsViewerGroup, init: PlaybackSessionInit) {
    this.#group = group;
    this.#init = init;
    const { options, clock } = group.init;
    const linkProfile = options.networks === undefined ? undefined : pickByFraction(options.networks, init.context.rng.float());
    this.#slowLink = linkProfile?.down === undefined ? null : new ReadThrottle(clock, linkProfile.down);
    this.#delayMs = linkProfile?.delay ?? 0;
    this.#restartSleep = new InterruptibleSleep(clock);
    this.#path = new CriticalPath(clock);
    this.#playback = expectPlayback(init.context);
    this.#verifier = group.createVerifier(init.context.fail);
  }

  /** Plays until the stream ends or the viewer leaves. `onFirstFrame` is called when playback starts. */
  async run(dueMs: number, onFirstFrame: () => void): Promise<'over' | 'left'> {
    const { sessions, init } = this.#group;
    this.#beginStartup(Math.min(dueMs, init.clock.nowMs()));
    sessions.add(this);
    const end = await this.#keepWatching(onFirstFrame);
    sessions.delete(this);
    this.#endOutage(init.clock.nowMs());
    this.#reportIfNeverStarted();
    return end;
  }

  #beginStartup(dueMs: number): void {
    this.#dueMs = dueMs;
    this.#path.restart(dueMs);
  }

  #recordStartup({ atMs, idealMs, earliestMs }: PathPoint): void {
    const { firstFrame, firstFrameDelays } = this.#group.init.series;
    firstFrame.record(idealMs - this.#dueMs);
    firstFrameDelays.record(atMs - idealMs, idealMs - earliestMs);
  }

  async #keepWatching(onFirstFrame: () => void): Promise<'over' | 'left'> {
    const { clock, options, series } = this.#group.init;
    const { context } = this.#init;
    let failures = 0;
    let isReload = false;
    for (let dueMs = this.#dueMs; context.leaving === null; dueMs = clock.nowMs()) {
      if (this.#hasStarted) this.#beginStartup(dueMs);
      const end: PlayerEnd = isReload ? await this.#reload(dueMs, onFirstFrame) : await this.#watch(dueMs, onFirstFrame);
      isReload = end === 'failed';
      if (end === 'over') {
        // The expectation stays open after a live stream, so that the rest of the planned viewing counts as undelivered.
        if (this.#wasLive || this.#group.liveUrls.has(this.#streamKey)) {
          const mayEnd = context.streamPolicy?.('playback') !== undefined;
          if (!mayEnd) this.#reportError('stream-ended', 'the live stream ended (EXT-X-ENDLIST), so the viewer left');
        } else if (options.repeat) continue;
        else this.#playback.close();
      }
      if (end !== 'failed') return end;
      this.#player = null;
      series.restarts.add(1);
      context.session?.('lost');
      // Reset the backoff after a long period of successful playback.
      if ((this.#outage?.sinceMs ?? dueMs) - dueMs > RESTART_MS_MAX) failures = 0;
      const waitMs = exponentialBackoffMs(
        drawThinkMs(options.restart ?? DEFAULT_RESTART_DELAY, context.rng.float),
        Math.min(10, failures++),
      );
      if (context.leaving === null) await this.#restartSleep.until(clock.nowMs() + Math.min(RESTART_MS_MAX, waitMs));
    }
    return 'left';
  }

  async #reload(dueMs: number, onFirstFrame: () => void): Promise<PlayerEnd> {
    const { context, login } = this.#init;
    const isLoggedIn = (await login.perform(dueMs)) !== null;
    if (context.leaving !== null) return 'left';
    return isLoggedIn ? this.#watch(this.#group.init.clock.nowMs(), onFirstFrame) : 'failed';
  }

  /** Records the time spent playing and stalled since the last call. */
  recordTimes(nowMs: number): void {
    const { stalled } = this.#group.init.series;
    let { playedMs = 0, stalledMs = 0 } = this.#player?.playback.takeTimes(nowMs) ?? {};
    if (this.#outage !== null) {
      stalledMs += nowMs - this.#outage.countedMs;
      this.#outage.countedMs = nowMs;
    }
    this.#totals.playedMs += playedMs;
    this.#totals.stalledMs += stalledMs;
    if (playedMs >= 1) stalled.add(false, Math.round(playedMs));
    if (stalledMs >= 1) {
      stalled.add(true, Math.round(stalledMs));
      this.#init.context.reportDegraded?.();
    }
    if (!this.#hasStarted || nowMs <= this.#accountedMs) return;
    this.#playback.measure(playedMs / (nowMs - this.#accountedMs));
    this.#accountedMs = nowMs;
  }

  stats(): PlayerStats {
    if (!this.#group.sessions.has(this)) return { ...this.#totals };
    const nowMs = this.#group.init.clock.nowMs();
    this.recordTimes(nowMs);
    const isStalled = this.#outage !== null || (this.#player?.playback.stalledSinceMs(nowMs) ?? nowMs) < nowMs;
    return { ...this.#totals, stalls: this.#totals.stalls + Number(isStalled) };
  }

  #recordStall(forMs: number): void {
    this.#totals.stalls++;
    this.#init.context.reportDegraded?.();
    this.#group.init.series.stallDuration.record(forMs);
  }

  /** `dateMs` is the Unix time at `nowMs`. */
  recordLatency(nowMs: number, dateMs: number): void {
    const { latency, dateLatency } = this.#group.init.series;
    const frame = this.#outage === null ? this.#liveFrame(nowMs) : this.#frozenFrame;
    if (frame === null) return;
    latency.record(nowMs - frame.liveAtMs);
    if (frame.dateMs !== null) dateLatency.record(Math.max(0, dateMs - frame.dateMs));
  }

  #liveFrame(nowMs: number): LiveFrame | null {
    const latencyMs = this.#player?.latencyMs(nowMs) ?? null;
    return latencyMs === null ? null : { liveAtMs: nowMs - latencyMs, dateMs: this.#player?.shownDateMs(nowMs) ?? null };
  }

  #endOutage(nowMs: number): void {
    if (this.#outage === null) return;
    this.recordTimes(nowMs);
    this.#recordStall(nowMs - this.#outage.sinceMs);
    this.#outage = null;
  }

  readonly #fail = (cause: string, example: string, fields?: ErrorFields): void => {
    this.#hasFailed = true;
    this.#init.context.fail(cause, example, fields);
  };

  #reportError(cause: string, example: string): void {
    this.#group.init.series.error(cause);
    this.#fail(cause, example);
  }

  /** Call this when the endpoint is asked to leave. */
  leave(): void {
    this.#restartSleep.wake();
    this.#player?.leave();
  }

  cut(): void {
    for (const loader of this.#loaders) loader.cut();
  }

  async #watch(dueMs: number, onFirstFrame: () => void): Promise<PlayerEnd> {
    const { url, headers, read, init, transport, memory } = this.#group;
    const { context, login, cookies } = this.#init;
    const { captured } = login;
    const { options, series, clock } = init;
    const renderedUrl = url.render(context.values, captured);
    const fields = renderFields(headers, context.values, captured);
    const streamUrl = renderedUrl === undefined ? undefined : splitUrl(renderedUrl);
    if (streamUrl === undefined || fields === undefined) {
      context.reportGeneratorError(
        'cannot-render',
        renderedUrl === undefined ? `a variable has no value in ${url.source}` : `not an http(s) URL: ${renderedUrl}`,
      );
      this.#playback.suspend();
      return 'left';
    }
    this.#streamKey = streamUrl.origin + withoutQuery(streamUrl.path);
    const jar = cookies ?? createCookieJar();
    const { reportGeneratorError } = context;
    const streamOrigin = { origin: streamUrl.origin, fields: withUrlCredentials(fields, renderedUrl) ?? fields };
    const loaderContext = {
      transport,
      cookies: jar,
      fields,
      streamOrigin,
      series,
      fail: this.#fail,
      reportGeneratorError,
      session: context,
      throttle: this.#slowLink,
      network: context,
      delayMs: this.#delayMs,
      path: this.#path,
      memory,
    };
    const openChannel = (): HttpLoader => {
      const loader = new HttpLoader(loaderContext);
      this.#loaders.push(loader);
      return loader;
    };
    const config = {
      clock,
      read,
      openChannel,
      isLowLatency: options.lowLatency,
      isInspected: this.#verifier !== null,
      timeoutMs: options.timeout,
      query: options.keepQuery ? queryOf(streamUrl) : '',
      quality: options.quality,
      bufferS: options.buffer === undefined ? null : options.buffer / 1000,
      audio: options.audio ?? null,
      subtitles: options.subtitles ?? null,
    };
    const player = new HlsPlayer(config, streamUrl, this.#createSink(onFirstFrame));
    this.#player = player;
    if (options.seek !== undefined) void this.#keepSeeking(player, options.seek);
    const end = await player.run(dueMs);
    const endMs = clock.nowMs();
    this.recordTimes(endMs);
    if (end === 'failed' && this.#hasStarted && this.#outage === null) {
      this.#outage = { sinceMs: player.playback.stalledSinceMs(endMs), countedMs: endMs };
      this.#frozenFrame = this.#liveFrame(endMs);
    }
    for (const loader of this.#loaders.splice(0)) loader.release();
    return end;
  }

  #createSink(onFirstFrame: () => void): PlayerSink {
    const { init, liveUrls } = this.#group;
    const { series } = init;
    return {
      verifier: this.#verifier,
      firstFrame: (atMs) => {
        const point = this.#path.point();
        this.#recordStartup(point);
        this.#endOutage(atMs);
        this.#hasStarted = true;
        this.#playback.set(true);
        this.#accountedMs = atMs;
        this.#wasLive ||= this.#player?.wasLive === true;
        if (this.#wasLive && liveUrls.size < LIVE_URLS_MAX) liveUrls.add(this.#streamKey);
        this.#init.context.session?.('up');
        this.#init.context.joinedAt?.(point.idealMs - (this.#init.loginDelayMs ?? 0));
        onFirstFrame();
      },
      stalled: (forMs) => this.#recordStall(forMs),
      fragmentLoaded: (bps, share) => {
        if (bps > 0) this.#totals.bitrateBps = bps;
        if (bps > 0) series.bitrate.record(bps);
        if (share !== null) series.loadTimeRatio.record(share);
      },
      switched: (isUp) => (isUp ? series.switchedUp : series.switchedDown).add(1),
      stale: () => series.stale.add(1),
      fellBehindWindow: () => series.fellBehindWindow.add(1),
      onError: (cause, example) => this.#reportError(cause, example),
    };
  }

  /** If playback never started, the whole wait is recorded as the startup time. */
  #reportIfNeverStarted(): void {
    const point = this.#path.point();
    const waitedMs = point.idealMs - this.#dueMs;
    if (this.#hasStarted || point.earliestMs - this.#dueMs < FIRST_FRAME_GRACE_MS) return;
    this.#recordStartup(point);
    if (!this.#hasFailed) this.#reportError(UNANSWERED, `playback had not started after ${Math.round(waitedMs)} ms, when the viewer left`);
  }

  async #keepSeeking(player: HlsPlayer, interval: ThinkTime): Promise<void> {
    const { clock } = this.#group.init;
    const { rng, signal } = this.#init.context;
    for (;;) {
      const outcome = await clock.until(clock.nowMs() + Math.max(100, drawThinkMs(interval, rng.float)), signal, 'load');
      if (outcome === 'aborted' || player.hasEnded) return;
      player.seek(rng.float());
    }
  }
}

/** Picks an entry by its fraction. Returns undefined if `at` is beyond the sum of all fractions. */
function pickByFraction<Entry extends { readonly percentage: number }>(entries: readonly Entry[], at: number): Entry | undefined {
  let cumulative = 0;
  return entries.find(({ percentage }) => {
    cumulative += percentage;
    return at < cumulative;
  });
}
