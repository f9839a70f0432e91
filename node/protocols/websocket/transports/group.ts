// The state that the connections of a protocol with several transports share in one worker, and the HTTP requests that
// they make.

import type { HttpTransportInit } from '../../http/transport/transport.ts';
import { createHttpTransport } from '../../http/transport/transport.ts';
import type { HttpRequest } from '../../http/types.ts';
import { splitUrl, withUrlCredentials } from '../../http/url.ts';
import type { WebSocketConnectionGroup, WebSocketConnector } from '../connection.ts';
import type { WebsocketSeries } from '../metrics.ts';

export interface TransportGroup extends WebSocketConnectionGroup {
  readonly websocket: WebSocketConnector;
  readonly http: ReturnType<typeof createTransportHttp>;
  readonly wallNowMs: () => number;
  readonly series: WebsocketSeries;
}

export function createTransportHttp(init: Pick<HttpTransportInit, 'clock' | 'link' | 'admitTarget'>) {
  // Requests never queue, because that would count as the target's time. Each protocol has its own timeouts.
  const common = { ...init, connectionsMax: Number.POSITIVE_INFINITY, timeoutMs: Number.POSITIVE_INFINITY, keepAlive: true, metrics: null };
  // The pool serves a single request, which a browser would send on a connection that its page has already opened.
  const pooled = createHttpTransport({ ...common, connections: 'shared' });
  const own = createHttpTransport({ ...common, connections: 'per-endpoint', isParallel: true });
  return { pooled, poolUsers: new Set<object>(), own, close: () => Promise.all([pooled.close(), own.close()]) };
}

export interface ChannelRequest {
  /** Names the request in error messages. */
  readonly name: string;
  readonly method: string;
  readonly url: string;
  readonly contentType?: string;
  readonly body?: string;
}

/** The transport decides how its bodies are encoded. */
const TRANSPORT_HEADERS: readonly (string | undefined)[] = ['accept-encoding', 'content-type'];

/** `fields` holds the user's headers as alternating names and values. Throws for an invalid URL. */
export function httpRequestOf({ method, url, contentType, body }: ChannelRequest, fields: readonly string[]): HttpRequest {
  const httpUrl = url.replace(/^ws/i, 'http');
  const target = splitUrl(httpUrl);
  if (target === undefined) throw new SyntaxError(`Invalid URL: ${url}`);
  const headers = fields.filter((_, index) => !TRANSPORT_HEADERS.includes(fields[index - (index % 2)]));
  if (contentType !== undefined) headers.push('content-type', contentType);
  return {
    origin: target.origin,
    path: target.path,
    method,
    headers: withUrlCredentials(headers, httpUrl) ?? headers,
    body,
    isResentAfterReset: true,
  };
}
