// One session of a `viewer` endpoint: the `before` requests, then the stream and the socket concurrently until the
// endpoint leaves or the stream ends, and then the `after` requests. The viewer has joined when playback starts. Losing
// the socket does not stop playback.

import type { Endpoint, EndpointContext, LeaveReason } from '../../api/endpoint.ts';
import { expectPlayback, type HlsViewerGroup, PlaybackSession } from '../../protocols/hls/playback-session.ts';
import { createCookieJar } from '../../protocols/http/cookies.ts';
import { HttpSession } from '../../protocols/http/http-session.ts';
import { Login } from '../../protocols/http/login.ts';
import { performRequestSteps, type RequestStep } from '../../protocols/http/request-steps.ts';
import { ReconnectingSocket, type SocketGroup } from '../../protocols/websocket/reconnecting-socket.ts';
import type { WebSocketSessionContext } from '../../protocols/websocket/session.ts';
import type { Expectation } from '../../stats/delivery-account.ts';

export interface ViewerGroup {
  readonly hlsGroup: HlsViewerGroup;
  /** Null if the viewers have no socket. */
  readonly socketGroup: SocketGroup | null;
  readonly before: readonly RequestStep[];
  readonly after: readonly RequestStep[];
}

/** Fraction of the grace period available to the `after` requests. */
const AFTER_GRACE_FRACTION = 0.4;

export class ViewerEndpoint implements Endpoint {
  readonly #group: ViewerGroup;
  readonly #context: EndpointContext;
  readonly #cookies = createCookieJar();
  readonly #httpSession: HttpSession;
  readonly #login: Login;
  #playback: PlaybackSession | null = null;
  #socket: ReconnectingSocket | null = null;
  /** True if the stream ended before the viewer was asked to leave. */
  #hasStreamEnded = false;

  constructor(group: ViewerGroup, context: EndpointContext) {
    this.#group = group;
    this.#context = context;
    this.#httpSession = new HttpSession(group.hlsGroup.transport, context, this.#cookies);
    this.#login = new Login(group.before, { caller: this.#httpSession, clock: group.hlsGroup.init.clock, context });
  }

  leave(): void {
    this.#login.leave();
    if (this.#context.leaving === 'now') this.#httpSession.leaveBy(this.#group.hlsGroup.init.clock.nowMs());
    this.#playback?.leave();
    this.#socket?.leave();
  }

  cut(): void {
    this.#httpSession.cut();
    this.#playback?.cut();
    this.#socket?.cut();
  }

  async run(): Promise<void> {
    const { after, hlsGroup } = this.#group;
    const { clock } = hlsGroup.init;
    const context = this.#context;
    const caller = this.#httpSession;
    try {
      const dueMs = await this.#login.perform(context.dueMs);
      if (context.leaving !== null) return;
      if (dueMs === null) {
        context.session?.('lost');
        return void expectPlayback(context);
      }
      const socketDone = this.#runSocket(dueMs);
      this.#playback = new PlaybackSession(hlsGroup, {
        context,
        login: this.#login,
        cookies: this.#cookies,
        loginDelayMs: caller.generatorDelayMs,
      });
      const end = await this.#playback.run(dueMs, context.joined);
      if (end === 'over') {
        this.#hasStreamEnded = true;
        this.#socket?.leave();
      }
      await socketDone;
      if (context.leaving === 'now' || after.length === 0) return;
      caller.leaveBy(clock.nowMs() + context.graceMs * AFTER_GRACE_FRACTION);
      await performRequestSteps(after, { caller, clock, context, dueMs: clock.nowMs(), phase: 'after' });
    } finally {
      this.#socket?.stopListening();
      caller.release();
    }
  }

  #runSocket(dueMs: number): Promise<void> {
    const { socketGroup } = this.#group;
    if (socketGroup === null) return Promise.resolve();
    const { values, endpointIndex, sessionIndex } = this.#context;
    const connection = this.#context.expect('data');
    return new Promise((resolve) => {
      this.#socket = new ReconnectingSocket(socketGroup, {
        context: this.#socketContext(connection),
        login: this.#login,
        cookies: this.#cookies,
        idPrefix: () => `${values['endpoint.id'] ?? endpointIndex}.${sessionIndex}.`,
        onOver(isDisconnected) {
          if (!isDisconnected) connection.close();
          resolve();
        },
      });
      this.#socket.connectAt(dueMs);
    });
  }

  /** A viewer joins only when playback starts, so the socket's events go to its own expectation, `connection`. */
  #socketContext(connection: Expectation): WebSocketSessionContext {
    const context = this.#context;
    const leaving = (): LeaveReason | null => context.leaving ?? (this.#hasStreamEnded ? 'leave' : null);
    const { endpointIndex, values, rng, runStartMs, stopAtMs, partition, fail, reportGeneratorError, tcpLink, serverAddresses } = context;
    return {
      endpointIndex,
      values,
      rng,
      runStartMs,
      stopAtMs,
      partition,
      fail,
      reportGeneratorError,
      tcpLink,
      serverAddresses,
      joined: () => {},
      expect: (stream, options) => context.expect(stream, options),
      streamPolicy: (stream) => context.streamPolicy?.(stream === 'connection' ? 'data' : stream),
      session: (event) => connection.set(event === 'up'),
      countAttempt: (...attempt) => context.countAttempt?.(...attempt),
      addHistory: context.addHistory?.bind(context),
      reportDuration: context.reportDuration?.bind(context),
      noteValue: context.noteValue?.bind(context),
      keepsBodies: context.keepsBodies,
      get leaving() {
        return leaving();
      },
      get graceMs() {
        return context.graceMs;
      },
      get signal() {
        return context.signal;
      },
    };
  }
}
