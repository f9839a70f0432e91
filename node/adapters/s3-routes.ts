// Sends the requests of an S3 client and of its login either directly or through the proxy. Either route may be the only
// one that works: a company may block direct connections, and its proxy may not reach an internal store that NO_PROXY
// omits. A test connection tells whether a server can be reached directly.

import { once } from 'node:events';
import { connect, isIP } from 'node:net';
import { Readable } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { S3Client } from '@aws-sdk/client-s3';
import type { ProxyRoutes } from '../api/outbound.ts';
import { withoutBrackets } from '../base/proxy-settings.ts';

type Handler = S3Client['config']['requestHandler'];

interface Origin {
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
}

const HEAD_START_MS = 1_500;
/** Allows for one lost DNS query. Together with a tunnel's time limit, it must stay below that of the store's check. */
const PROBE_MS_MAX = 7_000;
/** A laptop may change its network during a run. */
const PROBE_VALID_MS = 60_000;
/** The statuses with which a proxy answers plain HTTP that it will not or cannot forward. */
const REFUSAL_STATUSES = [403, 407, 502, 503, 504];

/** Includes the TLS handshake, because a firewall may accept a connection and then drop it. */
async function canConnectDirectly({ protocol, hostname, port }: Origin, signal: AbortSignal): Promise<boolean> {
  const host = withoutBrackets(hostname);
  const isSecure = protocol === 'https:';
  const socket = isSecure ? connectTls({ host, port: port ?? 443, servername: isIP(host) === 0 ? host : '' }) : connect(port ?? 80, host);
  socket.on('error', () => {});
  socket.setTimeout(PROBE_MS_MAX, () => socket.destroy(new Error('the connection timed out')));
  return once(socket, isSecure ? 'secureConnect' : 'connect', { signal })
    .then(Boolean, () => false)
    .finally(() => socket.destroy());
}

export function createRoutingHandler(timeouts: Readonly<Record<string, number>>, { agents, firstRoute }: ProxyRoutes): Handler {
  const direct = new S3Client({ requestHandler: timeouts }).config.requestHandler;
  const proxied = new S3Client({ requestHandler: { ...timeouts, ...agents } }).config.requestHandler;
  const closed = new AbortController();
  const probes = new Map<string, { readonly early: Promise<boolean>; readonly final: Promise<boolean> }>();
  const keyOf = ({ protocol, hostname, port }: Origin): string => `${protocol} ${hostname} ${port}`;
  const probe = (origin: Origin) => {
    const key = keyOf(origin);
    if (!probes.has(key)) {
      const final = canConnectDirectly(origin, closed.signal);
      probes.set(key, { final, early: new Promise((resolve) => setTimeout(resolve, HEAD_START_MS, false).unref()) });
      setTimeout(() => probes.delete(key), PROBE_VALID_MS).unref();
    }
    return probes.get(key)!;
  };
  const handle: Handler['handle'] = async (request, options) => {
    if (firstRoute === 'direct' || probes.has(keyOf(request))) {
      const { final, early } = probe(request);
      if (await Promise.race([final, early])) return direct.handle(request, options);
    }
    const attempt = proxied.handle(request, options);
    const response = (await attempt.catch(() => null))?.response;
    const isRefused = response === undefined || (request.protocol === 'http:' && REFUSAL_STATUSES.includes(response.statusCode));
    const canRepeat =
      !(request.body instanceof Readable) && (options as { abortSignal?: AbortSignal } | undefined)?.abortSignal?.aborted !== true;
    if (!isRefused || !canRepeat || !(await probe(request).final)) return attempt;
    response?.body.destroy();
    return direct.handle(request, options);
  };
  // The proxy's agents stay open, because they may also carry the calls of other clients.
  const destroy = (): void => {
    closed.abort();
    direct.destroy?.();
  };
  return Object.assign(Object.create(direct), { handle, destroy });
}
