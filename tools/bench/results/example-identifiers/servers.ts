// Real servers that reject their clients, each with the behaviors that it rejects and with its own log.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runAsterisk } from '../../../lab/asterisk.ts';
import { startDaemon, whenReady } from '../../../lab/daemon.ts';
import { ROOM } from '../../../lab/janus/configuration.ts';
import { startJanus } from '../../../lab/janus/janus.ts';
import { freePort, isTcpPortListening } from '../../../lab/ports.ts';

export interface RejectingServer {
  readonly type: string;
  readonly behaviors: readonly object[];
  readonly output: () => string;
  readonly stop: () => Promise<void>;
}

async function startListening(command: string, args: readonly string[], folder: string, port: number) {
  const daemon = startDaemon(command, args, folder);
  await whenReady(daemon, () => isTcpPortListening(port)).catch((error) => daemon.stop().then(() => Promise.reject(error)));
  return { output: daemon.output, stop: daemon.stop };
}

/** Logs only the requests that it rejects, so the Call-ID of a successful one would not be found. */
async function kamailio(folder: string): Promise<RejectingServer> {
  const port = await freePort();
  const configuration = `#!KAMAILIO
children=1
listen=127.0.0.1:${port}
${['sl', 'pv', 'xlog'].map((name) => `loadmodule "${name}.so"`).join('\n')}
request_route {
    if ($rm == "ACK") exit;
    xlog("L_ERR", "rejected $rm $ci\\n");
    sl_send_reply("403", "Forbidden");
}
`;
  const file = join(folder, 'kamailio.cfg');
  writeFileSync(file, configuration);
  const daemon = await startListening('kamailio', ['-f', file, '-DD', '-E', '-w', folder], folder, port);
  const [server, call] = [`sip:127.0.0.1:${port}`, `sip:room@127.0.0.1:${port}`];
  return {
    ...daemon,
    type: 'sip',
    behaviors: [
      { server, call },
      { server: `${server};transport=tcp`, call },
      { server, register: {} },
    ],
  };
}

/** Logs only the failed request of each journey. */
async function nginx(folder: string): Promise<RejectingServer> {
  const port = await freePort();
  const configuration = `daemon off; pid nginx.pid; events {}
http {
  log_format ids '$status $request_id $http_traceparent';
  access_log off;
  server {
    listen 127.0.0.1:${port};
    add_header X-Request-Id $request_id always;
    location / { return 200; }
    location /pay { access_log access.log ids; return 503; }
  }
}`;
  writeFileSync(join(folder, 'nginx.conf'), configuration);
  const { stop } = await startListening('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr'], folder, port);
  const requests = ['cart', 'pay'].map((path) => ({ url: `http://127.0.0.1:${port}/${path}` }));
  return { type: 'http', behaviors: [{ requests, repeat: 3 }], output: () => readFileSync(join(folder, 'access.log'), 'utf8'), stop };
}

async function asterisk(folder: string): Promise<RejectingServer> {
  const port = await freePort();
  const file = join(folder, 'h323.log');
  const h323 = { port, settings: ['tracelevel=6', `logfile=${file}`] };
  const { stop } = await runAsterisk({ modules: [], dialPlan: { 100: ['Wait(0.3)', 'Busy()'] }, h323 });
  return { type: 'h323', behaviors: [{ server: `h323:127.0.0.1:${port}`, call: '100' }], output: () => readFileSync(file, 'latin1'), stop };
}

async function janus(): Promise<RejectingServer> {
  const { url, output, stop } = await startJanus();
  return { type: 'webrtc', behaviors: [{ janus: { url, plugin: 'videoroom', room: ROOM + 1 }, publish: 'audio' }], output, stop };
}

async function mediamtx(folder: string): Promise<RejectingServer> {
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  const disabled = { rtsp: false, rtmp: false, hls: false, srt: false };
  const configuration = {
    ...disabled,
    logLevel: 'debug',
    webrtcAddress: address,
    webrtcLocalUDPAddress: address,
    paths: { all_others: {} },
  };
  writeFileSync(join(folder, 'mediamtx.yml'), JSON.stringify(configuration));
  const daemon = await startListening('mediamtx', ['mediamtx.yml'], folder, port);
  return { ...daemon, type: 'webrtc', behaviors: [{ whep: { url: `http://${address}/missing/whep` } }] };
}

export const REJECTING_SERVERS: Readonly<Record<string, (folder: string) => Promise<RejectingServer>>> = {
  Kamailio: kamailio,
  nginx,
  Asterisk: asterisk,
  Janus: janus,
  MediaMTX: mediamtx,
};
