// Runs baresip as a phone. It plays a tone, records the received audio to a file, and is operated over its control
// connection.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { retryOnPortConflict, startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort, isUdpPortTaken } from '../../../tools/lab/ports.ts';
import type { Phone } from './phone.ts';

export interface BaresipOptions {
  /** Account parameters, such as `mediaenc=srtp`. */
  readonly account?: readonly string[];
  readonly config?: readonly string[];
}

const MODULES = ['g711', 'g722', 'vp8', 'ausine', 'aufile', 'fakevideo', 'srtp'];

export interface Baresip extends Phone {
  transfer(to: string): void;
  /** Why each call has ended. */
  readonly closeReasons: readonly string[];
}

export const startBaresip = (options: BaresipOptions = {}): Promise<Baresip> => retryOnPortConflict(() => startOnce(options));

async function startOnce({ account = [], config = [] }: BaresipOptions): Promise<Baresip> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-baresip-'));
  const [port, controlPort] = [await freePort(), await freePort()];
  const lines = [
    `sip_listen 127.0.0.1:${port}`,
    'net_interface 127.0.0.1',
    `audio_player aufile,${folder}/heard.wav`,
    'audio_source ausine,440',
    'ausrc_srate 48000',
    'ausrc_channels 2',
    `audio_alert aufile,${folder}/alert.wav`,
    'video_source fakevideo,nil',
    'video_display fakevideo,nil',
    'module_path /usr/lib/baresip/modules',
    ...MODULES.map((name) => `module ${name}.so`),
    'module_tmp account.so',
    'module_app menu.so',
    'module_app ctrl_tcp.so',
    `ctrl_tcp_listen 127.0.0.1:${controlPort}`,
    ...config,
  ];
  const parameters = ['regint=0', 'answermode=auto', ...account].join(';');
  writeFileSync(join(folder, 'config'), `${lines.join('\n')}\n`);
  writeFileSync(join(folder, 'accounts'), `<sip:bob@127.0.0.1:${port}>;${parameters}\n`);
  writeFileSync(join(folder, 'contacts'), '');
  const daemon = startDaemon('baresip', ['-f', folder]);
  await whenReady(daemon, () => daemon.output().includes('baresip is ready') && isUdpPortTaken(port));
  const { socket, digits, closeReasons } = await connectControl(controlPort);
  const sendCommand = (command: string, params = ''): void => {
    const text = JSON.stringify({ command, params });
    socket.write(`${text.length}:${text},`);
  };
  return {
    ...daemon,
    port,
    digits: () => digits.join(''),
    call: (to) => sendCommand('dial', to),
    hold: () => sendCommand('hold'),
    resume: () => sendCommand('resume'),
    closeReasons,
    transfer: (to) => sendCommand('transfer', to),
    hangUp: () => sendCommand('hangup'),
    async stop() {
      socket.destroy();
      await daemon.stop();
    },
  };
}

/** Each message is `LENGTH:JSON,`. */
async function connectControl(port: number): Promise<{ socket: Socket; digits: string[]; closeReasons: string[] }> {
  const socket = connect(port, '127.0.0.1');
  const digits: string[] = [];
  const closeReasons: string[] = [];
  let text = '';
  socket.on('data', (data: Buffer) => {
    text += data.toString('latin1');
    for (let length = /^(\d+):/.exec(text); length !== null; length = /^(\d+):/.exec(text)) {
      const from = length[0].length;
      const end = from + Number(length[1]);
      if (text.length <= end) return;
      const { type, param } = JSON.parse(text.slice(from, end)) as { type?: string; param?: string };
      if (type === 'CALL_DTMF_START') digits.push(param ?? '');
      if (type === 'CALL_CLOSED') closeReasons.push(param ?? '');
      text = text.slice(end + 1);
    }
  });
  await new Promise<void>((resolve, reject) => socket.once('connect', resolve).once('error', reject));
  return { socket, digits, closeReasons };
}
