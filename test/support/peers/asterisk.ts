// Runs Asterisk with its H.323 channel (ooh323) on loopback, from a Debian 11 image in the cache folder. It uses the
// image's loader and libraries, so only building the image needs root. It supports G.711 and serves the numbers in
// `NUMBERS`.

import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ASTERISK_IMAGE, canRunAsterisk } from '../../../tools/lab/asterisk.ts';
import { debianFolder } from '../../../tools/lab/boot/debian.ts';
import { needFor, needsInstalled, type Prerequisite } from '../prerequisites.ts';
import { startDaemon, whenReady } from './daemon.ts';
import { freePort } from './ports.ts';

const MODULES = [
  'res_timing_timerfd res_sorcery_config res_pjproject res_rtp_asterisk res_clioriginate pbx_config chan_ooh323',
  'codec_ulaw codec_alaw app_echo app_read app_senddtmf app_playtones app_verbose',
].flatMap((line) => line.split(' '));

export const NUMBERS = { echo: '100', pin: '101', earlyPin: '102', busy: '103', congestion: '104', pressing: '105' } as const;

const READ_PIN = ['Read(PIN,,8,n,1,20)', 'Log(NOTICE,pin=${PIN}.)'];
const DIAL_PLAN = {
  [NUMBERS.echo]: ['Answer()', 'Echo()'],
  [NUMBERS.pin]: ['Answer()', ...READ_PIN, 'Echo()'],
  [NUMBERS.earlyPin]: ['Progress()', 'Playtones(440)', ...READ_PIN, 'StopPlaytones()', 'Answer()', 'Echo()'],
  // Asterisk may lose the cause code of a call that it ends immediately.
  [NUMBERS.busy]: ['Wait(0.3)', 'Busy()'],
  [NUMBERS.congestion]: ['Wait(0.3)', 'Congestion()'],
  [NUMBERS.pressing]: ['Answer()', 'Wait(1)', 'SendDTMF(42#)', 'Echo()'],
};

export interface AsteriskInit {
  /** Additional lines for ooh323.conf. */
  readonly settings?: readonly string[];
  /** Ports on 127.0.0.1 that Asterisk may call. */
  readonly peerPorts?: readonly number[];
}

export interface Asterisk {
  readonly server: string;
  /** Calls `alias` at the given port, and connects the callee to one of Asterisk's numbers. */
  readonly call: (port: number, alias: string, number: string) => Promise<unknown>;
  /** Returns the PINs read so far, without the #. */
  readonly pins: () => string[];
  readonly stop: () => Promise<void>;
}

export function needsAsterisk(): Prerequisite {
  if (!canRunAsterisk) return needFor('Asterisk is run on Linux for x64 only');
  return needsInstalled('Asterisk', existsSync(debianFolder(ASTERISK_IMAGE)));
}

function configFilesOf(
  root: string,
  folder: string,
  port: number,
  { settings = [], peerPorts = [] }: AsteriskInit,
): Record<string, string[]> {
  const commonSettings = ['context=default', 'disallow=all', 'allow=ulaw,alaw', 'faxdetect=no', ...settings];
  return {
    asterisk: [
      '[directories]',
      `astmoddir => ${root}/usr/lib/asterisk/modules`,
      `astdatadir => ${root}/usr/share/asterisk`,
      ...['etc', 'varlib', 'db', 'key', 'spool', 'run', 'log'].map((name) => `ast${name}dir => ${folder}`),
    ],
    modules: ['[modules]', 'autoload=no', ...MODULES.map((name) => `load=${name}.so`)],
    logger: ['[logfiles]', 'console => notice,warning,error,verbose'],
    extensions: [
      '[default]',
      ...Object.entries(DIAL_PLAN).flatMap(([number, steps]) => steps.map((step, index) => `exten => ${number},${index + 1},${step}`)),
    ],
    ooh323: [
      // Without an h323id, Asterisk crashes when it calls an alias.
      ['[general]', 'h323id=asterisk', 'bindaddr=127.0.0.1', `port=${port}`, 'gatekeeper=DISABLE', `logfile=${folder}/h323`],
      ['[callers]', 'type=user', 'ip=127.0.0.1'],
      ...peerPorts.map((peerPort) => [`[peer${peerPort}]`, 'type=peer', 'ip=127.0.0.1', `port=${peerPort}`]),
    ].flatMap((section) => [...section, ...commonSettings]),
  };
}

export async function startAsterisk(init: AsteriskInit = {}): Promise<Asterisk> {
  const root = debianFolder(ASTERISK_IMAGE);
  const folder = mkdtempSync(join(tmpdir(), 'quilt-asterisk-'));
  const port = await freePort();
  for (const [name, lines] of Object.entries(configFilesOf(root, folder, port, init)))
    writeFileSync(join(folder, `${name}.conf`), `${lines.join('\n')}\n`);
  const libraries = `${root}/usr/lib/x86_64-linux-gnu`;
  const loader = [`${libraries}/ld-linux-x86-64.so.2`, '--library-path', `${libraries}:${root}/usr/lib`];
  // Asterisk writes a history file to the home folder.
  const args = [`HOME=${folder}`, ...loader, `${root}/usr/sbin/asterisk`, '-C', join(folder, 'asterisk.conf')];
  const daemon = startDaemon('env', [...args, '-fnv']);
  const stop = (): Promise<void> => daemon.stop().then(() => rmSync(folder, { recursive: true, force: true }));
  await whenReady(daemon, () => daemon.output().includes('Asterisk Ready'), 30_000).catch((error) =>
    stop().then(() => Promise.reject(error)),
  );
  return {
    server: `h323:127.0.0.1:${port}`,
    call: (to, alias, number) =>
      promisify(execFile)('env', [...args, '-rx', `channel originate OOH323/${alias}@peer${to} extension ${number}@default`]),
    pins: () => daemon.output().match(/(?<=pin=)[\d*]*(?=\.)/g) ?? [],
    stop,
  };
}
