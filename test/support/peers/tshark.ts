// Uses tshark to validate the packets we send. It captures loopback ports to a file, then decodes the file with the
// given ports as SIP. Malformed packets and expert info at warning or error level count as findings.

import { execFile, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { until } from '../until.ts';

export interface Capture {
  readonly stop: () => Promise<void>;
  /** Returns the fields of each packet that matches a display filter: one line per packet, with tab-separated fields. */
  readonly decode: (filter: string, fields: readonly string[], decodeAs: readonly string[]) => string[];
  /** Returns tshark's statistics for the RTP stream from a port, without blocking the calls of concurrent tests. */
  readonly streamFrom: (isPort: (port: number) => boolean) => Promise<CapturedQuality | undefined>;
}

export interface CapturedQuality {
  readonly packets: number;
  readonly lost: number;
  /** Minimum and maximum. */
  readonly jitterMs: readonly [number, number];
}

const MARKER_HOST = '127.0.78.1';
const DISCARD_PORT = 9;

/** Sends a marker until the file contains it. The capture is then running, and has written all earlier packets. */
async function waitForMarker(file: string, event: string): Promise<void> {
  const marker = `${event} of ${file}`;
  const socket = createSocket('udp4');
  await until(`tshark has captured the ${marker}`, () => {
    if (existsSync(file) && readFileSync(file).includes(marker)) return true;
    socket.send(marker, DISCARD_PORT, MARKER_HOST);
    return false;
  }).finally(() => socket.close());
}

/** `filter` uses libpcap syntax, such as 'udp and portrange 20000-20010'. */
export async function startCapture(filter: string): Promise<Capture> {
  const file = join(mkdtempSync(join(tmpdir(), 'quilt-tshark-')), 'capture.pcap');
  const daemon = startDaemon('tshark', [
    '-i',
    'lo',
    '-f',
    `(${filter}) or (udp and dst host ${MARKER_HOST})`,
    '-w',
    file,
    '-F',
    'pcap',
    '-q',
  ]);
  await whenReady(daemon, () => daemon.output().includes('Capturing on'));
  // tshark prints this message shortly before its socket is open.
  await waitForMarker(file, 'start').catch((error) => daemon.stop().then(() => Promise.reject(error)));
  let stopped: Promise<void> | undefined;
  const readFlags = ['-r', file, '-o', 'rtp.heuristic_rtp:TRUE'];
  const read = (...flags: string[]): string[] => {
    const result = spawnSync('tshark', [...readFlags, ...flags], { encoding: 'utf8' });
    if (result.status !== 0) throw new Error(`tshark: ${result.stderr}`);
    return result.stdout.split('\n').filter((line) => line !== '');
  };
  return {
    stop() {
      stopped ??= waitForMarker(file, 'end').finally(daemon.stop);
      return stopped;
    },
    decode(displayFilter, fields, decodeAs) {
      const queryFlags = [
        '-Y',
        `(${displayFilter}) and not ip.dst == ${MARKER_HOST}`,
        '-T',
        'fields',
        ...fields.flatMap((field) => ['-e', field]),
      ];
      return read(...queryFlags, ...decodeAs.flatMap((rule) => ['-d', rule]));
    },
    async streamFrom(isPort) {
      const { stdout } = await promisify(execFile)('tshark', [...readFlags, '-q', '-z', 'rtp,streams']);
      // Columns: start, end, source, port, destination, port, SSRC, codec, packets, lost (ratio), three packet deltas,
      // three jitter values.
      const rows = stdout.split('\n').map((line) => line.trim().split(/\s+/));
      const row = rows.find(([, , , port]) => isPort(Number(port)));
      return row && { packets: Number(row[8]), lost: Number(row[9]), jitterMs: [Number(row[14]), Number(row[16])] };
    },
  };
}
