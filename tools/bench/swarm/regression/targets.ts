// The servers against which builds are compared: nginx as a JSON API over TLS 1.3, the test target for SIP, and Janus.

import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { findExecutable } from '../../../../node/base/programs/find-executable.ts';
import { killedWithParent } from '../../../../node/base/programs/setpriv.ts';
import { startDaemon, whenReady } from '../../../lab/daemon.ts';
import { missingForJanus, startJanus } from '../../../lab/janus/janus.ts';
import { freePort, isTcpPortListening } from '../../../lab/ports.ts';
import { kill, type SwarmHarness, until } from '../../../lab/swarm-harness.ts';
import { selfSigned } from '../../../self-signed.ts';
import { pinnedTo, pinProcess } from '../../media/harness/harness.ts';

export interface Target {
  readonly url: string;
  /** Returns the wall times of the requests for `/` since the last call. */
  readonly takeRequestTimesMs?: () => number[];
  readonly stop: () => Promise<unknown>;
}

/** Two hexadecimal digits of the random request ID select a list of items, so that no cache of responses helps a generator. */
const ITEM_LISTS = 256;

const nginxConfiguration = (port: number, listenOptions: string): string => `
daemon off; master_process off; pid pid; events { worker_connections 8192; }
http {
  log_format time '$msec'; access_log off; keepalive_requests 100000000;
  client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
  ssl_protocols TLSv1.3; ssl_certificate server.pem; ssl_certificate_key server.pem;
  map $request_id $list { ~^(..) $1; }
  server {
    listen 127.0.0.1:${port} ${listenOptions} backlog=4096; default_type application/json; root .;
    location = /hello { return 200 'hello'; }
    location = /items.json { rewrite ^ /items-$list.json break; gzip_static on; }
    location = /login { add_header Set-Cookie 'sid=$request_id'; return 200 '{"token":"$request_id"}'; }
    location = / { access_log access.log time; add_header Set-Cookie 'sid=$request_id'; return 200 '{"token":"abc"}'; }
  }
}`;

export async function startWebTarget(harness: SwarmHarness, listenOptions: '' | 'ssl' | 'ssl http2' = 'ssl'): Promise<Required<Target>> {
  if (findExecutable('nginx') === undefined) throw new Error('nginx is not installed: apt-get install nginx-light');
  const folder = mkdtempSync(join(harness.folder, 'nginx-'));
  const port = await freePort();
  const { key, cert } = selfSigned();
  for (let list = 0; list < ITEM_LISTS; list++) {
    const items = Array.from({ length: 200 }, (_, id) => ({ id, name: randomUUID(), price: id * 1.5, tags: ['a', 'b'] }));
    const name = `items-${list.toString(16).padStart(2, '0')}.json.gz`;
    writeFileSync(join(folder, name), gzipSync(JSON.stringify({ token: 'abc', items })));
  }
  writeFileSync(join(folder, 'server.pem'), `${cert}\n${key}`);
  writeFileSync(join(folder, 'nginx.conf'), nginxConfiguration(port, listenOptions));
  const command = killedWithParent(['nginx', '-p', folder, '-c', 'nginx.conf', '-e', 'stderr']);
  const nginx = startDaemon('env', ['OPENSSL_CONF=/dev/null', ...command]);
  await whenReady(nginx, () => isTcpPortListening(port));
  return {
    url: `${listenOptions === '' ? 'http' : 'https'}://127.0.0.1:${port}`,
    takeRequestTimesMs() {
      const log = join(folder, 'access.log');
      const lines = readFileSync(log, 'utf8').split('\n').slice(0, -1);
      truncateSync(log);
      return lines.map((seconds) => Number(seconds) * 1000);
    },
    stop: nginx.stop,
  };
}

export async function startSipTarget(harness: SwarmHarness): Promise<Target> {
  const target = harness.start(['target', '--port', '0', '--sip-port', '0'], { inside: pinnedTo('peer') });
  const port = await until('the target listens', () => /"sipPort":(\d+)\D/.exec(target.text())?.[1] ?? null, [target]);
  return {
    url: `sip:127.0.0.1:${port}`,
    stop() {
      kill(target.pid);
      return target.ended;
    },
  };
}

export async function startWebrtcTarget(): Promise<Target> {
  const missing = missingForJanus();
  if (missing !== '') throw new Error(missing);
  const janus = await startJanus();
  pinProcess('peer', janus.pid);
  return janus;
}
