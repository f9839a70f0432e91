// Runs Asterisk with its H.323 channel (ooh323) on loopback. It supports G.711 and serves the numbers in `NUMBERS`.

import { existsSync } from 'node:fs';
import { ASTERISK_IMAGE, type AsteriskSetup, canRunAsterisk, runAsterisk } from '../../../tools/lab/asterisk.ts';
import { debianFolder } from '../../../tools/lab/boot/debian.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { needFor, needsInstalled, type Prerequisite } from '../prerequisites.ts';

const MODULES = ['res_clioriginate app_echo app_read app_senddtmf app_playtones app_verbose'];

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

export type AsteriskInit = Omit<AsteriskSetup['h323'], 'port'>;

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

export async function startAsterisk(init: AsteriskInit = {}): Promise<Asterisk> {
  const port = await freePort();
  const { command, output, stop } = await runAsterisk({ modules: MODULES, dialPlan: DIAL_PLAN, h323: { ...init, port } });
  return {
    server: `h323:127.0.0.1:${port}`,
    call: (to, alias, number) => command(`channel originate OOH323/${alias}@peer${to} extension ${number}@default`),
    pins: () => output().match(/(?<=pin=)[\d*]*(?=\.)/g) ?? [],
    stop,
  };
}
