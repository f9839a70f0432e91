// Starts MediaMTX on loopback, with WHIP, WHEP and RTSP.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort, isTcpPortListening } from '../../../tools/lab/ports.ts';

/** Stops when the test finishes. `settings` are added to its configuration. */
export async function startMediamtx(folder: string, settings: object = {}, defer = onTestFinished) {
  const [webrtcPort, rtspPort] = [await freePort(), await freePort()];
  const configuration = {
    rtmp: false,
    hls: false,
    srt: false,
    rtspAddress: `127.0.0.1:${rtspPort}`,
    rtspTransports: ['tcp'],
    webrtcAddress: `127.0.0.1:${webrtcPort}`,
    webrtcLocalUDPAddress: `127.0.0.1:${webrtcPort}`,
    webrtcIPsFromInterfaces: false,
    webrtcAdditionalHosts: ['127.0.0.1'],
    webrtcICEServers2: [],
    paths: { all_others: {} },
    ...settings,
  };
  writeFileSync(join(folder, 'mediamtx.yml'), JSON.stringify(configuration));
  const daemon = startDaemon('mediamtx', ['mediamtx.yml'], folder);
  defer(daemon.stop);
  await whenReady(daemon, () => isTcpPortListening(webrtcPort) && isTcpPortListening(rtspPort));
  return {
    ...daemon,
    url: `http://127.0.0.1:${webrtcPort}`,
    rtspUrl: `rtsp://127.0.0.1:${rtspPort}`,
    whenPublished: (path: string) => whenReady(daemon, () => daemon.output().includes(`[path ${path}] stream is available`), 60_000),
  };
}
