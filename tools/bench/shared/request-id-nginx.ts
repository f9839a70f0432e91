// Runs nginx with a `$request_id` in every response and in its log. Paths that start with /fail return 503, and all
// others return 200. Each body contains its request's ID.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { retryOnPortConflict, startDaemon, whenReady } from '../../lab/daemon.ts';
import { freePort } from '../../lab/ports.ts';
import { selfSigned } from '../../self-signed.ts';

export interface LoggedRequest {
  readonly id: string;
  readonly path: string;
  /** IP:PORT. */
  readonly client: string;
  readonly traceparent: string;
}

export interface RequestIdServer {
  readonly pid: number;
  /** IP:PORT of plain HTTP/1.1, and of HTTP/1.1 and HTTP/2 over TLS. */
  readonly plain: string;
  readonly secure: string;
  readonly requests: () => LoggedRequest[];
  readonly stop: () => Promise<unknown>;
}

async function start(folder: string, isLogged: boolean): Promise<RequestIdServer> {
  const [plain, secure] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const { key, cert } = selfSigned();
  const configuration = `
daemon off;
master_process off;
pid pid;
events { worker_connections 4096; }
http {
  log_format ids escape=json '{"id":"$request_id","path":"$uri","client":"$remote_addr:$remote_port","traceparent":"$http_traceparent"}';
  access_log ${isLogged ? 'access.log ids' : 'off'};
  ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path temp;`).join(' ')}
  keepalive_requests 1000000;
  server {
    listen ${plain};
    listen ${secure} ssl http2;
    ssl_certificate server.pem;
    ssl_certificate_key server.pem;
    add_header X-Request-ID $request_id always;
    location /fail { return 503 'busy $request_id'; }
    location / { return 200 'fine $request_id'; }
  }
}`;
  writeFileSync(join(folder, 'server.pem'), `${cert}\n${key}`);
  writeFileSync(join(folder, 'nginx.conf'), configuration);
  const daemon = startDaemon('nginx', ['-c', join(folder, 'nginx.conf'), '-p', folder, '-e', 'stderr']);
  const responds = (): Promise<boolean> => fetch(`http://${plain}/`, { method: 'HEAD' }).then(Boolean, () => false);
  await whenReady(daemon, responds).catch(async (error: unknown) => {
    await daemon.stop();
    throw error;
  });
  const lines = (): string[] => readFileSync(join(folder, 'access.log'), 'utf8').split('\n').slice(0, -1);
  return { pid: daemon.pid, plain, secure, requests: () => lines().map((line) => JSON.parse(line)), stop: () => daemon.stop() };
}

export const startRequestIdServer = (folder: string, { isLogged = true } = {}): Promise<RequestIdServer> =>
  retryOnPortConflict(() => start(folder, isLogged));
