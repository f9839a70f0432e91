// One session of a `websocket` endpoint: the `before` requests, the WebSocket connection with its reconnections, and
// the `after` requests.

import type { Endpoint, EndpointContext } from '../../api/endpoint.ts';
import { type CookieJar, createCookieJar } from '../../protocols/http/cookies.ts';
import { HttpSession } from '../../protocols/http/http-session.ts';
import { Login, performAfterRequests } from '../../protocols/http/login.ts';
import type { RequestStep } from '../../protocols/http/request-steps.ts';
import type { HttpTransport } from '../../protocols/http/transport/transport.ts';
import { ReconnectingSocket, type SocketGroup } from '../../protocols/websocket/reconnecting-socket.ts';

export interface WebSocketEndpointGroup {
  readonly socketGroup: SocketGroup;
  readonly transport: HttpTransport;
  readonly before: readonly RequestStep[];
  readonly after: readonly RequestStep[];
}

/** Most participants of a large audience make no HTTP requests, so that path avoids allocating additional promises. */
export class WebSocketEndpoint implements Endpoint {
  readonly #group: WebSocketEndpointGroup;
  readonly #context: EndpointContext;
  #httpSession: HttpSession | null = null;
  #login: Login | null = null;
  #socket: ReconnectingSocket | null = null;

  constructor(group: WebSocketEndpointGroup, context: EndpointContext) {
    this.#group = group;
    this.#context = context;
  }

  run(): Promise<void> {
    const { before, after, transport } = this.#group;
    if (before.length + after.length === 0) return this.#runSocket(this.#context.dueMs, null);
    const cookies = createCookieJar();
    this.#httpSession = new HttpSession(transport, this.#context, cookies);
    return this.#runWithRequests(this.#httpSession, cookies);
  }

  leave(): void {
    // The `after` requests get a separate deadline.
    this.#login?.leave();
    if (this.#context.leaving === 'now') this.#httpSession?.leaveBy(this.#group.socketGroup.clock.nowMs());
    this.#socket?.leave();
  }

  cut(): void {
    this.#httpSession?.cut();
    this.#socket?.cut();
  }

  async #runWithRequests(caller: HttpSession, cookies: CookieJar): Promise<void> {
    const { before, after, socketGroup } = this.#group;
    const { clock } = socketGroup;
    const context = this.#context;
    try {
      this.#login = new Login(before, { caller, clock, context });
      const dueMs = await this.#login.perform(context.dueMs);
      if (dueMs === null && context.leaving === null) context.session?.('lost');
      if (dueMs === null) return;
      await this.#runSocket(dueMs, cookies);
      await performAfterRequests(after, { caller, clock, context });
    } finally {
      caller.release();
    }
  }

  #runSocket(dueMs: number, cookies: CookieJar | null): Promise<void> {
    const context = this.#context;
    const { values, endpointIndex, sessionIndex } = context;
    return new Promise((resolve) => {
      const onOver = (isDisconnected: boolean): void => {
        this.#socket?.stopListening();
        if (isDisconnected) context.disconnected();
        resolve();
      };
      const idPrefix = (): string => `${values['endpoint.id'] ?? endpointIndex}.${sessionIndex}.`;
      this.#socket = new ReconnectingSocket(this.#group.socketGroup, {
        context,
        login: this.#login,
        httpSession: this.#httpSession,
        cookies,
        idPrefix,
        onOver,
      });
      this.#socket.connectAt(dueMs);
    });
  }
}
