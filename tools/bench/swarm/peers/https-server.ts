// nginx for the HTTPS comparisons, with a certificate for localhost from a CA of its own. It logs the first request of each
// connection, so that the benchmark can check that all programs caused the same work.

import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../../lab/swarm-harness.ts';
import { issueCertificate, selfSigned } from '../../../self-signed.ts';
import { type BenchHarness, HOST } from '../../media/harness/harness.ts';
import { freePorts } from '../../web/hls-density/stream.ts';
import { requestCountOf } from './http.ts';

/** Every program and every nginx supports these. */
const [VERSION, CIPHER, GROUP] = ['TLSv1.3', 'TLS_AES_128_GCM_SHA256', 'X25519'];

export interface HttpsServer {
  readonly caFile: string;
  readonly urls: Readonly<Record<'plain' | 'HTTP/1.1' | 'HTTP/2.0', string>>;
  readonly requests: () => Promise<number>;
  /** Returns the number of handshakes since the last call. Throws if one was resumed or negotiated anything unexpected. */
  readonly takeHandshakes: (protocol: string) => number;
}

/** Session tickets are off, because wrk cannot be kept from resuming. */
const configuration = ([plain, http1, http2]: readonly number[]): string => `
daemon off; master_process off; pid pid; error_log errors.log; worker_rlimit_nofile 20000;
events { worker_connections 19000; }
http {
  access_log off; keepalive_requests 100000000;
  client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
  map $connection_requests $is_first { 1 1; default 0; }
  log_format tls '$ssl_protocol $ssl_cipher $ssl_curve $ssl_session_reused $server_protocol $status';
  server {
    listen ${HOST}:${plain};
    location = /hello { return 200 'hello'; }
    location = /status { stub_status; }
  }
  server {
    listen localhost:${http1} ssl; listen localhost:${http2} ssl http2;
    ssl_certificate server.pem; ssl_certificate_key server.key; ssl_session_tickets off;
    ssl_protocols ${VERSION}; ssl_conf_command Ciphersuites ${CIPHER}; ssl_ecdh_curve ${GROUP};
    access_log handshakes.log tls if=$is_first;
    location = /hello { return 200 'hello'; }
  }
}`;

function writeCertificates(folder: string): void {
  const authority = selfSigned('ca');
  const { cert, key } = issueCertificate(['localhost'], { issuer: authority });
  writeFileSync(join(folder, 'ca.pem'), authority.cert);
  writeFileSync(join(folder, 'server.pem'), cert);
  writeFileSync(join(folder, 'server.key'), key);
}

/** The server ends with the harness. */
export async function startHttpsServer(harness: BenchHarness): Promise<HttpsServer> {
  const { folder } = harness;
  const ports = await freePorts(3);
  writeCertificates(folder);
  writeFileSync(join(folder, 'nginx.conf'), configuration(ports));
  harness.start('peer', 'nginx', ['-p', folder, '-c', 'nginx.conf']);
  const origin = `http://${HOST}:${ports[0]}`;
  await until('nginx listens', () => requestCountOf(origin).catch(() => null), [], 10_000);
  return {
    caFile: join(folder, 'ca.pem'),
    urls: {
      plain: `${origin}/hello`,
      'HTTP/1.1': `https://localhost:${ports[1]}/hello`,
      'HTTP/2.0': `https://localhost:${ports[2]}/hello`,
    },
    requests: () => requestCountOf(origin),
    takeHandshakes(protocol) {
      const log = join(folder, 'handshakes.log');
      const lines = readFileSync(log, 'utf8').split('\n').slice(0, -1);
      truncateSync(log);
      const expected = `${VERSION} ${CIPHER} ${GROUP} . ${protocol} 200`;
      const other = lines.length === 0 ? 'nothing' : lines.find((line) => line !== expected);
      if (other !== undefined) throw new Error(`nginx logged "${other}" instead of "${expected}"`);
      return lines.length;
    },
  };
}
