// A live HLS stream served by nginx: a playlist that is rewritten for each segment, and one file that is served for all
// segment names. nginx sends from memory, so that the server's cost does not mask that of the viewers. It also
// serves a small response at /hello, and its counters at /status.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { findExecutable } from '../../../../node/base/programs/find-executable.ts';
import { selfSigned } from '../../../self-signed.ts';
import { pinnedTo } from '../../media/harness/harness.ts';

export const SEGMENT_S = 2;
const WINDOW = 6;

export interface LiveStream {
  readonly httpPort: number;
  readonly httpsPort: number;
  readonly close: () => Promise<void>;
}

export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as { port: number }).port);
  for (const server of servers) server.close();
  return ports;
}

const configuration = (folder: string, http: number, https: number): string => `
${userInfo().uid === 0 ? 'user root;' : ''} daemon off; pid ${folder}/pid; error_log stderr error; worker_processes 1; worker_rlimit_nofile 20000;
events { worker_connections 19000; }
http {
  access_log off; sendfile on; tcp_nopush on; keepalive_requests 1000000; keepalive_timeout 300s;
  client_body_temp_path ${folder}/t; proxy_temp_path ${folder}/t; fastcgi_temp_path ${folder}/t; uwsgi_temp_path ${folder}/t; scgi_temp_path ${folder}/t;
  ssl_certificate ${folder}/cert.pem; ssl_certificate_key ${folder}/key.pem; ssl_session_cache shared:s:50m;
  server {
    listen 127.0.0.1:${http} backlog=8192; listen 127.0.0.1:${https} ssl http2 backlog=8192;
    root ${folder}/www;
    location = /hello { return 200 'hello'; }
    location = /status { stub_status; }
    location ~ \\.ts$ { rewrite ^ /segment break; }
  }
}`;

export async function startLiveStream(bps: number): Promise<LiveStream> {
  if (findExecutable('nginx') === undefined) throw new Error('nginx is not installed: apt-get install nginx-light');
  const folder = mkdtempSync('/dev/shm/quilt-hls-');
  const www = join(folder, 'www');
  mkdirSync(www);
  const { key, cert } = selfSigned();
  const [httpPort = 0, httpsPort = 0] = await freePorts(2);
  writeFileSync(join(folder, 'key.pem'), key);
  writeFileSync(join(folder, 'cert.pem'), cert);
  writeFileSync(join(folder, 'nginx.conf'), configuration(folder, httpPort, httpsPort));
  writeFileSync(join(www, 'segment'), Buffer.alloc((bps * SEGMENT_S) / 8, Uint8Array.of(0x47, 1)));
  const startMs = monotonicNowMs() - 60_000;
  const write = (): void => {
    const segmentCount = Math.floor((monotonicNowMs() - startMs) / 1000 / SEGMENT_S);
    const lines = Array.from({ length: WINDOW }, (_, index) => `#EXTINF:${SEGMENT_S},\n${segmentCount - WINDOW + index}.ts\n`);
    const header = `#EXTM3U\n#EXT-X-TARGETDURATION:${SEGMENT_S}\n#EXT-X-MEDIA-SEQUENCE:${segmentCount - WINDOW}\n`;
    writeFileSync(join(www, 'next'), header + lines.join(''));
    renameSync(join(www, 'next'), join(www, 'live.m3u8'));
  };
  write();
  const writing = setInterval(write, 100);
  const [command = '', ...args] = [...pinnedTo('peer'), 'nginx', '-p', folder, '-c', join(folder, 'nginx.conf')];
  const server = spawn(command, args, { stdio: ['ignore', 'inherit', 'inherit'] });
  await once(server, 'spawn');
  return {
    httpPort,
    httpsPort,
    async close() {
      clearInterval(writing);
      server.kill();
      if (server.exitCode === null) await once(server, 'exit');
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
