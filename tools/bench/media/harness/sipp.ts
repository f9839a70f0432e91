// Runs SIPp as a peer and as the baseline. The scenarios are SIPp's built-in uas and uac (`sipp -sd`) with minimal
// changes for media: the answer names the echo port, and the caller plays a file with rtp_stream. As verified with SIPp
// 3.6.1 under strace, rtp_stream sends from one socket for all calls and never reads it, so SIPp's caller pays only for
// sending.

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BenchHarness, type BenchProcess, HOST, sleep } from './harness.ts';

const sippPath = '/usr/bin/sipp';
/** With the kernel's default buffer, SIPp loses messages above about 3,000 calls per second. */
const BUFFER_BYTES = 4_000_000;
const START_MS = 500;
const COMMON = ['-nostdin', '-i', HOST, '-buff_size', BUFFER_BYTES];

/** SIPp prints the scenario and exits with code 99. */
const builtinScenario = (name: 'uac' | 'uas'): string => spawnSync(sippPath, ['-sd', name], { encoding: 'utf8' }).stdout;

/** Replaces text that must occur exactly once, because the scenario of another SIPp version may differ. */
function replaceOnce(text: string, from: string, to: string): string {
  if (text.split(from).length !== 2) throw new Error(`SIPp's built-in scenario does not contain ${from} exactly once`);
  return text.replace(from, to);
}

function write(harness: BenchHarness, name: string, content: string | Uint8Array): string {
  const path = join(harness.folder, name);
  writeFileSync(path, content);
  return path;
}

/** Answers with the caller's own key, so that echoed packets pass SRTP authentication. */
function withSdes(uas: string): string {
  const invite = '<recv request="INVITE" crlf="true">';
  const capturingInvite = `${invite}<action><ereg regexp="a=crypto:[ -~]*" search_in="msg" check_it="true" assign_to="key"/></action>`;
  return replaceOnce(replaceOnce(uas, invite, capturingInvite), 'RTP/AVP 0', 'RTP/SAVP 0\n[$key]');
}

/** Starts SIPp's uas and resolves when it is ready. With `mediaPort`, its answer directs the media to that port instead of to SIPp. */
export async function startUas(
  harness: BenchHarness,
  port: number,
  mediaPort?: number,
  srtp: 'off' | 'sdes' = 'off',
): Promise<BenchProcess> {
  const text = srtp === 'sdes' ? withSdes(builtinScenario('uas')) : builtinScenario('uas');
  const scenario =
    mediaPort === undefined
      ? ['-sn', 'uas']
      : ['-sf', write(harness, 'uas.xml', replaceOnce(text, 'm=audio [media_port]', `m=audio ${mediaPort}`)), '-mi', HOST];
  const uas = harness.start('peer', sippPath, [...scenario, ...COMMON, '-p', port]);
  await sleep(START_MS);
  if (!uas.isRunning()) await uas.line();
  return uas;
}

export interface SippCalls {
  readonly uasPort: number;
  readonly port: number;
  /** Calls per second. */
  readonly rate: number;
  readonly calls: number;
  readonly holdMs: number;
}

/** Returns the command for SIPp's uac without media, which exits after `calls` calls. */
export function uacCommand({ uasPort, port, rate, calls, holdMs }: SippCalls): { command: string; args: readonly (string | number)[] } {
  const args = ['-sn', 'uac', ...COMMON, '-p', port, '-r', rate, '-m', calls, '-l', calls, '-d', holdMs, `${HOST}:${uasPort}`];
  return { command: sippPath, args };
}

/** Starts SIPp's uac, which plays audio in every call. */
export function startUacWithAudio(harness: BenchHarness, { uasPort, port, rate, calls, holdMs }: SippCalls): BenchProcess {
  // One second of mu-law silence. The content does not matter.
  const file = write(harness, 'second.ulaw', new Uint8Array(8000).fill(0xff));
  const play = `<nop><action><exec rtp_stream="${file},-1,0"/></action></nop>\n  <pause/>`;
  const withPort = replaceOnce(builtinScenario('uac'), 'm=audio [media_port]', 'm=audio [rtpstream_audio_port]');
  const scenario = write(harness, 'uac.xml', replaceOnce(withPort, '<pause/>', play));
  const args = [
    '-sf',
    scenario,
    '-mi',
    HOST,
    // By default SIPp starts a thread for every 20 streams, which costs more on one core.
    '-rtp_threadtasks',
    calls,
    ...COMMON,
    '-p',
    port,
    '-r',
    rate,
    '-m',
    calls,
    '-l',
    calls,
    '-d',
    holdMs,
    `${HOST}:${uasPort}`,
  ];
  return harness.start('generator', sippPath, args);
}
