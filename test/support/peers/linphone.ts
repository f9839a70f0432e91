// Runs linphone as a headless phone. It plays a tone and takes commands on stdin.

import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort, isUdpPortTaken } from '../../../tools/lab/ports.ts';
import type { Phone } from './phone.ts';

export async function startLinphone(): Promise<Phone> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-linphone-'));
  const [port, mediaPort] = [await freePort(), await freePort()];
  const config = `[sip]
sip_port=${port}
sip_tcp_port=0
sip_tls_port=0
bind_address=127.0.0.1
contact=sip:carol@127.0.0.1:${port}
guess_hostname=0
use_ipv6=0
ipv6_migration_done=1
[rtp]
bind_address=127.0.0.1
audio_rtp_port=${mediaPort}
[sound]
use_files=1
hold_music=${folder}/tone.wav
[video]
enabled=0
`;
  writeFileSync(join(folder, 'rc'), config);
  writeFileSync(join(folder, 'tone.wav'), tone());
  // Without a folder for its database under HOME, linphone silently fails to listen.
  mkdirSync(join(folder, '.local/share/linphone'), { recursive: true });
  const daemon = startDaemon('env', [`HOME=${folder}`, 'linphone-daemon', '--config', join(folder, 'rc'), '--auto-answer']);
  await whenReady(daemon, () => isUdpPortTaken(port));
  return {
    ...daemon,
    port,
    digits: () => [...daemon.output().matchAll(/Tone: (.)/g)].map(([, digit]) => digit).join(''),
    call: (to) => daemon.type(`call ${to}`),
    hold: () => daemon.type('call-pause'),
    resume: () => daemon.type('call-resume'),
    hangUp: () => daemon.type('terminate'),
  };
}

/** Returns the audio to play in a call: ten seconds of 440 Hz at 8 kHz, 16 bits. */
function tone(): Buffer {
  const samples = Int16Array.from({ length: 80_000 }, (_, offset) => 8_000 * Math.sin((2 * Math.PI * 440 * offset) / 8_000));
  const header = Buffer.from(`RIFF....WAVEfmt ${'.'.repeat(20)}data....`, 'latin1');
  header.writeUInt32LE(36 + samples.byteLength, 4);
  header.writeUInt32LE(16, 16);
  for (const [offset, value] of [
    [20, 1],
    [22, 1],
    [32, 2],
    [34, 16],
  ] as const)
    header.writeUInt16LE(value, offset);
  header.writeUInt32LE(8_000, 24);
  header.writeUInt32LE(16_000, 28);
  header.writeUInt32LE(samples.byteLength, 40);
  return Buffer.concat([header, Buffer.from(samples.buffer)]);
}
