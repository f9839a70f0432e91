// Decides how a SockJS session is opened, as sockjs-client does: it requests /info, and then offers one transport after
// another, each with a new session address. It is dropped when the session is open.

import { randomInt } from 'node:crypto';
import { parseJson } from '../../../base/json-path.ts';
import type { AttemptLabel } from '../../../stats/attempt-rows.ts';
import { createCookieJar } from '../../http/cookies.ts';
import { describeResponse } from '../../http/request-error.ts';
import { splitUrl } from '../../http/url.ts';
import { createServerId, createSessionId, formatMessages, transportTimeoutMs, withPath, withTimestamp } from '../codec/sockjs.ts';
import type { ConnectFailure, PendingHandshake, WebSocketConnection, WebSocketConnectionInit, WebSocketListener } from '../connection.ts';
import { targetFailure } from './failures.ts';
import type { TransportGroup } from './group.ts';
import { type ChannelFormat, type ChannelListener, HttpChannel } from './http-channel.ts';
import type { TransportName } from './selection.ts';
import { TransportClient } from './transport-client.ts';

/** Both are fixed in sockjs-client. */
const INFO_TIMEOUT_MS = 8000;
const SEND_PAUSE_MS = 25;

const LINE_FEED = 0x0a;
/** What web servers and plain WebSocket servers respond to a request for /info. */
const NO_SERVICE_STATUSES: readonly (number | undefined)[] = [400, 404, 405, 426, 501];

export const notSockJs = (address: string, evidence: string): ConnectFailure =>
  targetFailure('not-sockjs', address, `url is not the base address of a SockJS service: ${evidence}`);

function xhrFormat(sessionUrl: string, name: 'xhr' | 'xhr_streaming', wallNowMs: () => number): ChannelFormat {
  const receiveUrl = withPath(sessionUrl, `/${name}`);
  const sendUrl = withPath(sessionUrl, '/xhr_send');
  return {
    separator: LINE_FEED,
    sendPauseMs: SEND_PAUSE_MS,
    receiveRequest: () => ({ name, method: 'POST', url: withTimestamp(receiveUrl, wallNowMs()) }),
    sendRequest: (messages) => ({
      name: 'xhr_send',
      method: 'POST',
      url: withTimestamp(sendUrl, wallNowMs()),
      contentType: 'text/plain',
      body: formatMessages(messages),
    }),
  };
}

export class SockJsNegotiation {
  /** It always has a cookie jar, because a load balancer's cookie must last for the session. */
  readonly init: WebSocketConnectionInit;
  /** The transports that have not been tried. */
  remaining: TransportName[];
  /** The time that each transport has to open. */
  timeoutMs = 0;
  /** The address of the latest session, without its transport. */
  sessionUrl = '';
  /** The generator's part of the time so far. */
  delayMs = 0;
  readonly #group: TransportGroup;
  /** Only its last stage is kept after the response, because thousands of users can be waiting for a slow server. */
  #info: TransportClient | Pick<TransportClient, 'pending' | 'server'>;
  /** The IDs do not come from the run's seed, because two runs must never share a session. */
  readonly #serverId = createServerId(randomInt);
  #baseUrl: string;
  #failure: ConnectFailure | null = null;
  /** sockjs-client tries its transports even if /info is not that of SockJS, so this counts only if they all fail. */
  #infoFailure: ConnectFailure | null = null;

  constructor(group: TransportGroup, init: WebSocketConnectionInit) {
    this.#group = group;
    this.init = init.cookies ? init : { ...init, cookies: createCookieJar() };
    this.remaining = [...(init.transports ?? [])];
    this.#baseUrl = init.url;
    this.#info = new TransportClient(group, this.init, 'pooled');
  }

  get server(): AttemptLabel | undefined {
    return this.#info.server;
  }

  get pending(): PendingHandshake {
    return this.#info.pending;
  }

  /** Resolves with null if there is a transport to try. Throws for an invalid URL. */
  requestInfo(): Promise<ConnectFailure | null> {
    const url = withTimestamp(withPath(this.#baseUrl, '/info'), this.#group.wallNowMs());
    const client = this.#info as TransportClient;
    return client.send({ name: '/info', method: 'GET', url }, INFO_TIMEOUT_MS).then((failure) => {
      client.destroy();
      this.#info = { pending: client.pending, server: client.server };
      if (failure === null) return this.#readInfo(client);
      if (NO_SERVICE_STATUSES.includes(failure.response?.status))
        return { ...failure, ...notSockJs(this.pending.address, failure.example) };
      return failure.cause === 'timeout' ? { ...failure, cause: 'connect-timeout' } : failure;
    });
  }

  #readInfo({ response }: TransportClient): ConnectFailure | null {
    const { options, http, clock } = this.#group;
    const { address } = this.pending;
    const { websocket, base_url: baseUrl } = (parseJson(response.text()) ?? {}) as Record<string, unknown>;
    this.delayMs = response.generatorDelayMs + clock.nowMs() - response.endMs;
    // A busy generator also takes longer to open the transport.
    const derivedMs = Math.round(transportTimeoutMs(response.latencyMs + this.delayMs));
    this.timeoutMs = Math.max(options.transportTimeout ?? 0, Math.min(derivedMs, options.connectTimeout));
    if (typeof websocket !== 'boolean') this.#infoFailure = notSockJs(address, `/info ${describeResponse(response)}`);
    if (typeof baseUrl === 'string' && baseUrl !== '') {
      this.#baseUrl = URL.parse(baseUrl, response.request.origin)?.href ?? '';
      const origin = splitUrl(this.#baseUrl)?.origin;
      if (origin === undefined) return notSockJs(address, 'the base_url of /info is not an http(s) URL');
      if (!http.own.isAdmitted(origin))
        return targetFailure('redirect-refused', address, `the base_url of /info is at ${origin}, which is not among the run's targets`);
    }
    if (websocket === false) this.remaining = this.remaining.filter((name) => name !== 'websocket');
    if (this.remaining.length > 0) return null;
    return targetFailure('no-transport', address, 'the server has disabled WebSocket; add xhr-streaming or xhr-polling to transports');
  }

  connect(transport: TransportName, listener: WebSocketListener & ChannelListener): WebSocketConnection | HttpChannel {
    const group = this.#group;
    const sessionId = createSessionId(randomInt);
    this.init.history?.onSessionId(sessionId);
    this.sessionUrl = withPath(this.#baseUrl, `/${this.#serverId}/${sessionId}`);
    if (transport === 'websocket')
      return group.websocket({ ...this.init, url: withPath(this.sessionUrl, '/websocket').replace(/^http/i, 'ws') }, listener);
    const format = xhrFormat(this.sessionUrl, transport === 'xhr-streaming' ? 'xhr_streaming' : 'xhr', group.wallNowMs);
    return new HttpChannel(group, this.init, format, listener);
  }

  /** Returns the most informative failure so far. A 404 says only that the server lacks that transport. */
  noteFailure(failure: ConnectFailure): ConnectFailure {
    if (this.#failure === null || failure.response?.status !== 404) this.#failure = failure;
    return this.#infoFailure ?? this.#failure;
  }

  destroy(): void {
    if (this.#info instanceof TransportClient) this.#info.destroy();
  }
}
