// A viewer's playback session. It restarts the player after a fatal error, as a user reloads a stuck page, and seeks if
// the scenario specifies it. The viewers of a group share the HTTP transport, the metrics and the playlist cache.

import type { Clock } from '../base/clock.ts';
import type { ErrorFields } from '../base/error-fields.ts';
import { exponentialBackoffMs } from '../base/retry.ts';
import type { Trace } from '../base/trace.ts';
import type { EndpointContext } from '../endpoints/endpoint.ts';
import { type CookieJar, createCookieJar } from '../http/cookies.ts';
import type { Link } from '../http/link.ts';
import { renderFields } from '../http/render.ts';
import { SlowLine } from '../http/slow-line.ts';
import { createTransport, type Transport } from '../http/transport.ts';
import { splitUrl, withLogin } from '../http/url.ts';
import { drawThinkMs } from '../plan/option-shapes.ts';
import { compileTemplate, type Template, type Values } from '../plan/template.ts';
import { UNANSWERED } from '../report/builtin-metrics.ts';
import type { Recorder } from '../report/stats-types.ts';
import { queryOf } from './addresses.ts';
import { Doze } from './doze.ts';
import { HttpChannel } from './http-channel.ts';
import { Inspector, type InspectorInit } from './inspector.ts';
import type { HlsSeries } from './metrics.ts';
import type { StreamOptions } from './options.ts';
import { Player, type PlayerEnd, type PlayerSink } from './player.ts';
import { Playlists } from './playlists.ts';

const RESTART = { distribution: 'fixed', ms: 3000 } as const;
const RESTART_MS_MAX = 60_000;
/** A viewer that leaves sooner than this without a first frame is not an error, because it may have only just started. */
const PICTURE_MS_ENOUGH = 2000;
/** Size limits for one playlist, and for all playlists that a worker downloads concurrently. */
const PLAYLIST_BYTES_MAX = 8 * 1024 * 1024;
const PLAYLIST_BYTES_AT_ONCE = 256 * 1024 * 1024;
/** One in this many viewers verifies its segments. */
const INSPECTED_EVERY = 100;
/** Interval between latency samples of one viewer, in seconds. */
const LATENCY_EVERY = 5;

export interface AudienceInit {
  readonly options: StreamOptions;
  readonly series: HlsSeries;
  readonly recorder: Recorder;
  readonly clock: Clock;
  readonly admitTarget: (url: string) => void;
  readonly link: Link;
  readonly trace?: Trace | undefined;
}

/** State shared by the viewers of a group in one worker. */
export class Audience {
  readonly init: AudienceInit;
  readonly transport: Transport;
  readonly url: Template;
  readonly headers: readonly (readonly [string, Template])[];
  readonly watchers = new Set<Watching>();
  readonly memory = { bytes: 0, bytesMax: PLAYLIST_BYTES_AT_ONCE, bodyBytesMax: PLAYLIST_BYTES_MAX };
  readonly #playlists = new Playlists();
  readonly read = (text: string): ReturnType<Playlists['read']> => this.#playlists.read(text);
  #looks = 0;
  #viewers = 0;

  constructor(init: AudienceInit) {
    const { options, series, clock, admitTarget, link } = init;
    this.init = init;
    this.transport = createTransport({
      clock,
      admitTarget,
      connections: 'per-endpoint',
      connectionsMax: 1,
      keepAlive: true,
      timeoutMs: options.timeout,
      link,
      figures: series.sockets,
      trace: init.trace,
    });
    this.url = compileTemplate(options.url);
    const own = Object.entries(options.headers).map(([name, value]) => [name.toLowerCase(), value] as const);
    this.headers = [...new Map([['user-agent', 'quilt-swarm'], ...own])].map(([name, value]) => [name, compileTemplate(value)]);
  }

  /** Returns a verifier for a sampled viewer, and null for the others. */
  inspector(fail: InspectorInit['fail']): Inspector | null {
    const { options, recorder } = this.init;
    return options.verify && this.#viewers++ % INSPECTED_EVERY === 0 ? new Inspector({ recorder, fail }) : null;
  }

  /** Records the playing time, stall time and latency of the viewers. Called once per second. */
  count(): void {
    const { series, clock } = this.init;
    const nowMs = clock.nowMs();
    const look = this.#looks++;
    let at = 0;
    for (const watching of this.watchers) {
      watching.countTimes(nowMs);
      if ((at++ + look) % LATENCY_EVERY !== 0) continue;
      const latencyMs = watching.latencyMs(nowMs);
      if (latencyMs !== null) series.latency.record(latencyMs);
    }
    this.transport.countBytes();
  }
}

export interface WatchingInit {
  readonly context: EndpointContext;
  readonly captured: Values;
  /** Cookies from the `before` requests, which may have logged the viewer in. */
  readonly cookies: CookieJar | null;
}

export class Watching {
  readonly #audience: Audience;
  readonly #init: WatchingInit;
  readonly #channels: HttpChannel[] = [];
  #player: Player | null = null;
  #dueMs = 0;
  #hasPicture = false;
  #hasFailed = false;
  /** The stall between a failed player and the first frame of a later one: its start, and the time up to which it has been counted. */
  #outage: { readonly sinceMs: number; countedMs: number } | null = null;
  readonly #line: SlowLine | null;
  readonly #delayMs: number;
  readonly #inspector: Inspector | null;
  readonly #restarting: Doze;

  constructor(audience: Audience, init: WatchingInit) {
    this.#audience = audience;
    this.#init = init;
    const { options, clock } = audience.init;
    const line = options.lines === undefined ? undefined : drawn(options.lines, init.context.rng.float());
    this.#line = line?.down === undefined ? null : new SlowLine(clock, line.down);
    this.#delayMs = line?.delay ?? 0;
    this.#restarting = new Doze(clock);
    this.#inspector = audience.inspector(init.context.fail);
  }

  /** Plays until the stream ends or the viewer leaves. `onFirstFrame` is called when playback starts. */
  async run(dueMs: number, onPicture: () => void): Promise<'over' | 'left'> {
    const { watchers, init } = this.#audience;
    this.#dueMs = dueMs;
    watchers.add(this);
    const end = await this.#keepWatching(onPicture);
    watchers.delete(this);
    this.#endOutage(init.clock.nowMs());
    this.#complainOfNoPicture();
    return end;
  }

  async #keepWatching(onPicture: () => void): Promise<'over' | 'left'> {
    const { clock, options, series } = this.#audience.init;
    const { context } = this.#init;
    let failures = 0;
    for (let dueMs = this.#dueMs; context.leaving === null; dueMs = clock.nowMs()) {
      const end = await this.#watch(dueMs, onPicture);
      if (end === 'over' && options.repeat) {
        if (this.#player?.isRecording === true) continue;
        this.#complain('stream-ended', 'the live stream ended (EXT-X-ENDLIST), so the viewer left');
      }
      if (end !== 'failed') return end;
      this.#player = null;
      series.restarts.add(1);
      context.session?.('lost');
      // Reset the backoff after a long period of successful playback.
      if ((this.#outage?.sinceMs ?? dueMs) - dueMs > RESTART_MS_MAX) failures = 0;
      const waitMs = exponentialBackoffMs(drawThinkMs(options.restart ?? RESTART, context.rng.float), Math.min(10, failures++));
      if (context.leaving === null) await this.#restarting.until(clock.nowMs() + Math.min(RESTART_MS_MAX, waitMs));
    }
    return 'left';
  }

  /** Records the time spent playing and stalled since the last call. */
  countTimes(nowMs: number): void {
    const { stalled } = this.#audience.init.series;
    let { movedMs = 0, stoodMs = 0 } = this.#player?.takeTimes(nowMs) ?? {};
    if (this.#outage !== null) {
      stoodMs += nowMs - this.#outage.countedMs;
      this.#outage.countedMs = nowMs;
    }
    if (movedMs >= 1) stalled.add(false, Math.round(movedMs));
    if (stoodMs >= 1) stalled.add(true, Math.round(stoodMs));
  }

  latencyMs(nowMs: number): number | null {
    return this.#player?.latencyMs(nowMs) ?? null;
  }

  #endOutage(nowMs: number): void {
    if (this.#outage === null) return;
    this.countTimes(nowMs);
    this.#audience.init.series.stallDuration.record(nowMs - this.#outage.sinceMs);
    this.#outage = null;
  }

  readonly #fail = (cause: string, example: string, fields?: ErrorFields): void => {
    this.#hasFailed = true;
    this.#init.context.fail(cause, example, fields);
  };

  #complain(cause: string, example: string): void {
    this.#audience.init.series.error(cause);
    this.#fail(cause, example);
  }

  /** Call this when the endpoint is asked to leave. */
  leave(): void {
    this.#restarting.wake();
    this.#player?.leave();
  }

  cut(): void {
    for (const channel of this.#channels) channel.cut();
  }

  async #watch(dueMs: number, onPicture: () => void): Promise<PlayerEnd> {
    const { url, headers, read, init, transport, memory } = this.#audience;
    const { context, captured, cookies } = this.#init;
    const { options, series, clock } = init;
    const written = url.render(context.values, captured);
    const fields = renderFields(headers, context.values, captured);
    const place = written === undefined ? undefined : splitUrl(written);
    if (place === undefined || fields === undefined) {
      context.broken(
        'cannot-render',
        written === undefined ? `a variable has no value in ${url.source}` : `not an http(s) URL: ${written}`,
      );
      return 'left';
    }
    const jar = cookies ?? createCookieJar();
    const { broken } = context;
    const home = { origin: place.origin, fields: withLogin(fields, written) ?? fields };
    const viewer = {
      transport,
      cookies: jar,
      fields,
      home,
      series,
      fail: this.#fail,
      broken,
      line: this.#line,
      delayMs: this.#delayMs,
      memory,
    };
    const openChannel = (): HttpChannel => {
      const channel = new HttpChannel(viewer);
      this.#channels.push(channel);
      return channel;
    };
    const terms = {
      clock,
      read,
      openChannel,
      isLowLatency: options.lowLatency,
      isInspected: this.#inspector !== null,
      timeoutMs: options.timeout,
      query: options.keepQuery ? queryOf(place) : '',
      quality: options.quality,
      bufferS: options.buffer === undefined ? null : options.buffer / 1000,
      audio: options.audio ?? null,
      subtitles: options.subtitles ?? null,
    };
    const player = new Player(terms, place, this.#sink(dueMs, onPicture));
    this.#player = player;
    const seeking = options.seek === undefined ? null : this.#seekNow(player);
    const end = await player.run(dueMs);
    if (seeking !== null) seeking.isOver = true;
    const endMs = clock.nowMs();
    this.countTimes(endMs);
    if (end === 'failed' && this.#hasPicture) this.#outage ??= { sinceMs: player.stillSinceMs(endMs), countedMs: endMs };
    for (const channel of this.#channels.splice(0)) channel.release();
    return end;
  }

  #sink(dueMs: number, onPicture: () => void): PlayerSink {
    const { series } = this.#audience.init;
    return {
      inspector: this.#inspector,
      firstFrame: (atMs) => {
        series.firstFrame.record(atMs - (this.#hasPicture ? dueMs : this.#dueMs));
        this.#hasPicture = true;
        this.#endOutage(atMs);
        this.#init.context.session?.('up');
        onPicture();
      },
      stalled: (forMs) => series.stallDuration.record(forMs),
      pieceLoaded(bps, share) {
        if (bps > 0) series.bitrate.record(bps);
        if (share !== null) series.loadShare.record(share);
      },
      switched: (isUp) => (isUp ? series.switchedUp : series.switchedDown).add(1),
      stale: () => series.stale.add(1),
      fellOut: () => series.fellOut.add(1),
      complain: (cause, example) => this.#complain(cause, example),
    };
  }

  /** If playback never started, the whole wait is recorded as the startup time. */
  #complainOfNoPicture(): void {
    const { clock, series } = this.#audience.init;
    const waitedMs = clock.nowMs() - this.#dueMs;
    if (this.#hasPicture || waitedMs < PICTURE_MS_ENOUGH) return;
    series.firstFrame.record(waitedMs);
    if (!this.#hasFailed) this.#complain(UNANSWERED, `playback had not started after ${Math.round(waitedMs)} ms, when the viewer left`);
  }

  #seekNow(player: Player): { isOver: boolean } {
    const { options, clock } = this.#audience.init;
    const { rng, signal } = this.#init.context;
    const state = { isOver: false };
    const loop = async (): Promise<void> => {
      while (options.seek !== undefined) {
        const how = await clock.until(clock.nowMs() + Math.max(100, drawThinkMs(options.seek, rng.float)), signal);
        if (how === 'aborted' || state.isOver) return;
        player.seek(rng.float());
      }
    };
    void loop();
    return state;
  }
}

/** Picks an entry by its fraction. Returns undefined if `at` is beyond the sum of all fractions. */
function drawn<Share extends { readonly share: number }>(shares: readonly Share[], at: number): Share | undefined {
  let before = 0;
  return shares.find(({ share }) => {
    before += share;
    return at < before;
  });
}
