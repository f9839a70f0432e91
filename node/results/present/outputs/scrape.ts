// The Prometheus scrape endpoint of a node (`--metrics-listen HOST:PORT`). GET /metrics returns the node's cumulative
// metrics. It is off by default, listens on loopback unless a host is given, and exposes nothing but metrics.
// Connections and request times are limited, so a hanging scraper costs only a socket.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fail, ok, type Result } from '../../../base/errors.ts';
import type { ListenAddress } from '../../../base/host-port.ts';
import type { MetricSnapshot } from '../../../stats/metrics/metric-snapshot.ts';
import { OPEN_METRICS_TYPE, prometheusText, TEXT_TYPE } from './codec/prometheus-text.ts';

export interface ScrapeServer {
  readonly url: string;
  /** Starts serving metrics. Until then, requests get a 503. */
  serve(snapshot: () => MetricSnapshot): void;
  close(): Promise<void>;
}

const CONNECTIONS_MAX = 32;
const REQUEST_MS_MAX = 10_000;

function respond(request: IncomingMessage, response: ServerResponse, snapshot: (() => MetricSnapshot) | null): void {
  const path = (request.url ?? '').split('?')[0];
  const end = (status: number, type: string, body: string): void => {
    response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body), 'cache-control': 'no-store' });
    response.end(request.method === 'HEAD' ? '' : body);
  };
  if (path !== '/metrics') return end(404, 'text/plain', 'metrics are at /metrics\n');
  if (request.method !== 'GET' && request.method !== 'HEAD') return end(405, 'text/plain', 'GET\n');
  if (snapshot === null) return end(503, 'text/plain', 'this node is starting\n');
  const isOpenMetrics = (request.headers.accept ?? '').includes('application/openmetrics-text');
  end(200, isOpenMetrics ? OPEN_METRICS_TYPE : TEXT_TYPE, prometheusText(snapshot(), isOpenMetrics));
}

export async function startScrapeServer({ host, port }: ListenAddress): Promise<Result<ScrapeServer>> {
  let snapshot: (() => MetricSnapshot) | null = null;
  // An import would load the module's lazy exports, including a WebSocket client, into every node and scout.
  const { createServer } = process.getBuiltinModule('node:http');
  const server = createServer({ requestTimeout: REQUEST_MS_MAX, headersTimeout: REQUEST_MS_MAX }, (request, response) => {
    respond(request, response, snapshot);
  });
  server.maxConnections = CONNECTIONS_MAX;
  const error = await new Promise<Error | null>((resolve) => {
    server.once('error', resolve);
    server.listen(port, host, () => resolve(null));
  });
  if (error !== null) {
    const message = `--metrics-listen ${host}:${port} cannot be opened: ${error.message}`;
    return fail({ code: 'QUILT_METRICS_LISTEN', message, hint: 'choose another port, or 0 for any free port' });
  }
  // The metrics server must not keep the process alive.
  server.unref();
  const { port: boundPort } = server.address() as AddressInfo;
  return ok({
    url: `http://${host.includes(':') ? `[${host}]` : host}:${boundPort}/metrics`,
    serve(source) {
      snapshot = source;
    },
    close() {
      server.closeAllConnections();
      return new Promise((resolve) => server.close(() => resolve()));
    },
  });
}
