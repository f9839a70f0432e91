// Runs Asterisk from a Debian image in the cache folder. Debian 11 is the last stable release that has its packages.
// Asterisk uses the image's loader and libraries, so only building the image needs root.

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { killedWithParent } from '../../node/base/programs/setpriv.ts';
import { type DebianRecipe, debianFolder } from './boot/debian.ts';
import { startDaemon, whenReady } from './daemon.ts';

export const ASTERISK_IMAGE: DebianRecipe = {
  name: 'asterisk',
  suite: 'bullseye',
  packages: ['asterisk', 'asterisk-ooh323', 'asterisk-opus'],
};

/** Asterisk is started through the image's x64 loader. */
export const canRunAsterisk: boolean = process.platform === 'linux' && process.arch === 'x64';

export interface AsteriskSetup {
  /** The modules to load besides those for H.323 and G.711. An entry may list several, separated by spaces. */
  readonly modules: readonly string[];
  /** The steps of each number or pattern. */
  readonly dialPlan: Readonly<Record<string, readonly string[]>>;
  readonly h323: {
    readonly port: number;
    /** Additional lines for ooh323.conf. */
    readonly settings?: readonly string[];
    /** Ports on 127.0.0.1 that Asterisk may call. */
    readonly peerPorts?: readonly number[];
  };
  /** Lines for the section `options` of asterisk.conf. */
  readonly options?: readonly string[];
  /** The lines of further configuration files, by name without `.conf`. */
  readonly files?: Readonly<Record<string, readonly string[]>>;
}

export interface AsteriskProcess {
  readonly pid: number;
  readonly output: () => string;
  /** Runs a command of Asterisk's console, and returns its output. */
  readonly command: (line: string) => Promise<string>;
  readonly stop: () => Promise<void>;
}

const BASE_MODULES = 'res_timing_timerfd res_sorcery_config res_pjproject res_rtp_asterisk pbx_config chan_ooh323 codec_ulaw codec_alaw';
const READY_MS_MAX = 30_000;

function configFilesOf(root: string, folder: string, setup: AsteriskSetup): Record<string, readonly string[]> {
  const { port, settings = [], peerPorts = [] } = setup.h323;
  const commonSettings = ['context=default', 'disallow=all', 'allow=ulaw,alaw', 'faxdetect=no', ...settings];
  const modules = [BASE_MODULES, ...setup.modules].flatMap((line) => line.split(' '));
  return {
    asterisk: [
      '[directories]',
      `astmoddir => ${root}/usr/lib/asterisk/modules`,
      `astdatadir => ${root}/usr/share/asterisk`,
      ...['etc', 'varlib', 'db', 'key', 'spool', 'run', 'log'].map((name) => `ast${name}dir => ${folder}`),
      '[options]',
      ...(setup.options ?? []),
    ],
    modules: ['[modules]', 'autoload=no', ...modules.map((name) => `load=${name}.so`)],
    logger: ['[logfiles]', 'console => notice,warning,error,verbose'],
    extensions: [
      '[default]',
      ...Object.entries(setup.dialPlan).flatMap(([number, steps]) => steps.map((step, index) => `exten => ${number},${index + 1},${step}`)),
    ],
    ooh323: [
      // Without an h323id, Asterisk crashes when it calls an alias.
      ['[general]', 'h323id=asterisk', 'bindaddr=127.0.0.1', `port=${port}`, 'gatekeeper=DISABLE', `logfile=${folder}/h323`],
      ['[callers]', 'type=user', 'ip=127.0.0.1'],
      ...peerPorts.map((peerPort) => [`[peer${peerPort}]`, 'type=peer', 'ip=127.0.0.1', `port=${peerPort}`]),
    ].flatMap((section) => [...section, ...commonSettings]),
    ...setup.files,
  };
}

export async function runAsterisk(setup: AsteriskSetup): Promise<AsteriskProcess> {
  const root = debianFolder(ASTERISK_IMAGE);
  const folder = mkdtempSync(join(tmpdir(), 'quilt-asterisk-'));
  for (const [name, lines] of Object.entries(configFilesOf(root, folder, setup)))
    writeFileSync(join(folder, `${name}.conf`), `${lines.join('\n')}\n`);
  const libraries = `${root}/usr/lib/x86_64-linux-gnu`;
  const loader = [`${libraries}/ld-linux-x86-64.so.2`, '--library-path', `${libraries}:${root}/usr/lib`];
  const asterisk = [...loader, `${root}/usr/sbin/asterisk`, '-C', join(folder, 'asterisk.conf')];
  // Asterisk writes a history file to the home folder.
  const home = `HOME=${folder}`;
  const daemon = startDaemon('env', [home, ...killedWithParent([...asterisk, '-fnv'])]);
  const stop = (): Promise<void> => daemon.stop().then(() => rmSync(folder, { recursive: true, force: true }));
  await whenReady(daemon, () => daemon.output().includes('Asterisk Ready'), READY_MS_MAX).catch((error) =>
    stop().then(() => Promise.reject(error)),
  );
  return {
    pid: daemon.pid,
    output: daemon.output,
    command: async (line) => (await promisify(execFile)('env', [home, ...asterisk, '-rx', line])).stdout,
    stop,
  };
}
