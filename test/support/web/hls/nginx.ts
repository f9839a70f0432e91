// Serves a live stream with Debian's nginx: HTTP/1.1 on one port, and HTTP/2 and HTTP/1.1 over TLS on another. The
// stream loops the clip from clip.ts with a discontinuity, so only the playlists are rewritten each second. The access
// log provides the server-side view.

import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { wallNowMs } from '../../../../node/adapters/clock.ts';
import { retryOnPortConflict, startDaemon, whenReady } from '../../../../tools/lab/daemon.ts';
import { freePort } from '../../../../tools/lab/ports.ts';
import { selfSigned } from '../../../../tools/self-signed.ts';
import { CLIP_RENDITIONS, CONTAINERS, clipFolder, clipSegments } from './clip.ts';

export interface LiveServer {
  /** Base URL. Both ports serve master playlists at `/ts/master.m3u8` and `/cmaf/master.m3u8`. */
  readonly url: string;
  /** TLS URL and its self-signed certificate in PEM format. */
  readonly secure: { readonly url: string; readonly cert: string };
  /** Limits the rate of subsequent responses, or removes the limit if null. Closes idle connections. */
  throttle(kbps: number | null): Promise<void>;
  /** Freezes the playlists, or resumes them at the current live position. */
  stall(isStalled: boolean): void;
  /** Returns the logged requests in order of completion. */
  requests(): { readonly protocol: string; readonly status: number; readonly bytes: number; readonly path: string }[];
  stop(): Promise<void>;
}

const WINDOW = 6;
const SEGMENT_MS = 1_000;

function livePlaylist({ map, segments }: ReturnType<typeof clipSegments>, first: number, firstMs: number): string {
  const { length } = segments;
  const lines = ['#EXTM3U', '#EXT-X-VERSION:7', '#EXT-X-TARGETDURATION:1', `#EXT-X-MEDIA-SEQUENCE:${first}`];
  lines.push(`#EXT-X-DISCONTINUITY-SEQUENCE:${Math.max(0, Math.ceil(first / length) - 1)}`);
  if (map !== undefined) lines.push(map);
  for (let number = first; number < first + WINDOW; number += 1) {
    const { file, seconds } = segments[number % length]!;
    if (number > 0 && number % length === 0) lines.push('#EXT-X-DISCONTINUITY');
    lines.push(`#EXT-X-PROGRAM-DATE-TIME:${new Date(firstMs + (number - first) * SEGMENT_MS).toISOString()}`);
    lines.push(`#EXTINF:${seconds.toFixed(6)},`, file);
  }
  return `${lines.join('\n')}\n`;
}

/** Writes the playlists of all renditions to `folder` once per second. */
function startPlaylistWriter(clip: string, folder: string): { stall: (isStalled: boolean) => void; stop: () => void } {
  const startedMs = wallNowMs();
  const renditions = CONTAINERS.flatMap((container) =>
    CLIP_RENDITIONS.map((name) => ({ container, name, all: clipSegments(clip, container, name) })),
  );
  let isFrozen = false;
  const write = (): void => {
    if (isFrozen) return;
    const first = Math.floor((wallNowMs() - startedMs) / SEGMENT_MS);
    for (const { container, name, all: playlist } of renditions) {
      const file = join(folder, container, `${name}.m3u8`);
      writeFileSync(`${file}.new`, livePlaylist(playlist, first, startedMs + (first - WINDOW) * SEGMENT_MS));
      renameSync(`${file}.new`, file);
    }
  };
  write();
  const timer = setInterval(write, SEGMENT_MS);
  return {
    stall(isStalled) {
      isFrozen = isStalled;
    },
    stop: () => clearInterval(timer),
  };
}

interface NginxLayout {
  readonly clip: string;
  readonly folder: string;
  readonly port: number;
  readonly securePort: number;
}

const configuration = ({ clip, folder, port, securePort }: NginxLayout, kbps: number | null): string => `
${process.getuid?.() === 0 ? 'user root;' : ''}
daemon off;
worker_processes 1;
pid ${folder}/pid;
error_log stderr warn;
events { worker_connections 4096; }
http {
  log_format seen '$server_protocol $status $body_bytes_sent $request_uri';
  access_log ${folder}/access.log seen;
  ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${folder}/temp;`).join('\n  ')}
  types { application/vnd.apple.mpegurl m3u8; video/mp2t ts; video/mp4 m4s mp4; }
  sendfile on;
  keepalive_requests 1000000;
  gzip on;
  gzip_types application/vnd.apple.mpegurl;
  limit_rate ${kbps === null ? 0 : Math.ceil(kbps * 125)};
  server {
    listen 127.0.0.1:${port};
    listen 127.0.0.1:${securePort} ssl http2;
    ssl_certificate ${folder}/cert.pem;
    ssl_certificate_key ${folder}/key.pem;
    add_header access-control-allow-origin *;
    location = /kbps { access_log off; return 200 '${kbps}'; }
    location ~ m3u8$ { root ${folder}; add_header access-control-allow-origin *; add_header cache-control no-cache; }
    location / { root ${clip}; }
  }
}
`;

async function start(clip: string): Promise<LiveServer> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-nginx-'));
  const layout = { clip, folder, port: await freePort(), securePort: await freePort() };
  const url = `http://127.0.0.1:${layout.port}`;
  const { key, cert } = selfSigned();
  writeFileSync(join(folder, 'key.pem'), key);
  writeFileSync(join(folder, 'cert.pem'), cert);
  const file = join(folder, 'nginx.conf');
  writeFileSync(file, configuration(layout, null));
  for (const container of CONTAINERS) {
    mkdirSync(join(folder, container));
    writeFileSync(join(folder, container, 'master.m3u8'), readFileSync(join(clip, container, 'master.m3u8')));
  }
  const live = startPlaylistWriter(clip, folder);
  const daemon = startDaemon('nginx', ['-c', file, '-p', folder, '-e', 'stderr']);
  const hasRateLimit = (kbps: number | null) => () =>
    fetch(`${url}/kbps`, { headers: { connection: 'close' } }).then(
      async (response) => (await response.text()) === String(kbps),
      () => false,
    );
  const stop = async (): Promise<void> => {
    live.stop();
    await daemon.stop();
    rmSync(folder, { recursive: true });
  };
  await whenReady(daemon, hasRateLimit(null)).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return {
    url,
    secure: { url: `https://127.0.0.1:${layout.securePort}`, cert },
    async throttle(kbps) {
      writeFileSync(file, configuration(layout, kbps));
      process.kill(daemon.pid, 'SIGHUP');
      await whenReady(daemon, hasRateLimit(kbps));
    },
    stall: live.stall,
    requests: () =>
      readFileSync(join(folder, 'access.log'), 'utf8')
        .split('\n')
        .filter((line) => line !== '')
        .map((line) => line.split(' '))
        .map(([protocol = '', status, bytes, path = '']) => ({ protocol, status: Number(status), bytes: Number(bytes), path })),
    stop,
  };
}

export const startLiveServer = async (): Promise<LiveServer> => {
  const clip = await clipFolder();
  return retryOnPortConflict(() => start(clip));
};
