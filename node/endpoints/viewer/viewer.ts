// One session of a `viewer` endpoint: the `before` requests, then the stream and the socket concurrently until the
// endpoint leaves or the stream ends, and then the `after` requests. The viewer has joined when playback starts. Losing
// the socket does not stop playback.

import type { EndpointContext, LeaveReason } from '../../api/endpoint.ts';
import type { HlsViewerGroup } from '../../protocols/hls/playback-session.ts';
import { HlsViewer } from '../../protocols/hls/viewer.ts';
import { performAfterRequests } from '../../protocols/http/login.ts';
import type { RequestStep } from '../../protocols/http/request-steps.ts';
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

export class ViewerEndpoint extends HlsViewer {
  readonly #group: ViewerGroup;
  #socket: ReconnectingSocket | null = null;
  /** True if the stream ended before the viewer was asked to leave. */
  #hasStreamEnded = false;

  constructor(group: ViewerGroup, context: EndpointContext) {
    super(group.hlsGroup, group.before, context);
    this.#group = group;
  }

  override leave(): void {
    super.leave();
    this.#socket?.leave();
  }

  override cut(): void {
    super.cut();
    this.#socket?.cut();
  }

  protected override async watch(dueMs: number): Promise<'over' | 'left'> {
    const { after, hlsGroup } = this.#group;
    try {
      const socketDone = this.#runSocket(dueMs);
      const end = await super.watch(dueMs);
      this.#hasStreamEnded = end === 'over';
      if (this.#hasStreamEnded) this.#socket?.leave();
      await socketDone;
      await performAfterRequests(after, { caller: this.httpSession, clock: hlsGroup.init.clock, context: this.context });
      return end;
    } finally {
      this.#socket?.stopListening();
    }
  }

  #runSocket(dueMs: number): Promise<void> {
    const { socketGroup } = this.#group;
    if (socketGroup === null) return Promise.resolve();
    const { values, endpointIndex, sessionIndex } = this.context;
    const connection = this.context.expect('data');
    return new Promise((resolve) => {
      this.#socket = new ReconnectingSocket(socketGroup, {
        context: this.#socketContext(connection),
        login: this.login,
        cookies: this.cookies,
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
    const { context } = this;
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
