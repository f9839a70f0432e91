// Runs SIPp as a caller or callee, with an embedded scenario or our XML, and with RTP echo. It exits with 0 if every
// call followed its scenario, and with 1 otherwise.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Daemon, retryOnPortConflict, startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort, isUdpPortTaken } from '../../../tools/lab/ports.ts';

export interface SippUas extends Daemon {
  readonly port: number;
}

export interface UasOptions {
  readonly isEchoing?: boolean;
  readonly calls?: number;
}

const COMMON_FLAGS = ['-nostdin', '-i', '127.0.0.1', '-mi', '127.0.0.1', '-buff_size', '4000000'];

/** `scenario` is the name of an embedded scenario, such as 'uas', or XML text. */
function scenarioFlags(scenario: string): string[] {
  if (!scenario.startsWith('<')) return ['-sn', scenario];
  const file = join(mkdtempSync(join(tmpdir(), 'quilt-sipp-')), 'scenario.xml');
  writeFileSync(file, scenario);
  return ['-sf', file];
}

/** Answers calls, and echoes RTP if `isEchoing` is set. Exits after `calls` calls, if given. */
export const startSippUas = (scenario = 'uas', options: UasOptions = {}): Promise<SippUas> =>
  retryOnPortConflict(() => startOnce(scenario, options));

async function startOnce(scenario: string, { isEchoing = true, calls = 0 }: UasOptions): Promise<SippUas> {
  const port = await freePort();
  const mediaPort = await freePort();
  const flags = [...scenarioFlags(scenario), ...COMMON_FLAGS, '-p', String(port), '-mp', String(mediaPort)];
  if (isEchoing) flags.push('-rtp_echo');
  if (calls > 0) flags.push('-m', String(calls));
  const daemon = startDaemon('sipp', flags);
  await whenReady(daemon, () => isUdpPortTaken(port));
  return { ...daemon, port };
}

/** Makes `calls` calls to sip:`user`@127.0.0.1:`port`. Resolves to SIPp's exit code and output. */
export async function runSippUac(
  scenario: string,
  {
    port,
    user,
    calls = 1,
    rate = 10,
    extra = [],
  }: { port: number; user: string; calls?: number; rate?: number; extra?: readonly string[] },
): Promise<{ code: number | null; output: string }> {
  const flags = [...scenarioFlags(scenario), ...COMMON_FLAGS, '-p', String(await freePort()), '-mp', String(await freePort())];
  const daemon = startDaemon('sipp', [
    ...flags,
    '-s',
    user,
    '-m',
    String(calls),
    '-r',
    String(rate),
    '-timeout',
    '20s',
    ...extra,
    `127.0.0.1:${port}`,
  ]);
  const code = await daemon.ended;
  return { code, output: daemon.output() };
}
