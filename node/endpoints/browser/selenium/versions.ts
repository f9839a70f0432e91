// Checks that ChromeDriver is installed and can drive the installed browser, which requires the same major version.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { CHROMEDRIVER, installationOf } from '../../../base/programs/known-programs.ts';
import { chromiumOf } from '../chromium.ts';
import type { BrowserOptions } from '../options.ts';

export const DRIVER_HINT = `${installationOf(CHROMEDRIVER)}, or set the executable with \`chromedriver\``;
const PROBE_MS_MAX = 30_000;

type Executables = Pick<BrowserOptions, 'chromium' | 'chromedriver'>;

export interface DriverStatus {
  readonly state: 'ok' | 'no-browser' | 'no-driver' | 'mismatch';
  readonly detail: string;
}

export const driverProgram = ({ chromedriver = 'chromedriver' }: Executables): string => chromedriver;

/** Returns the version of the first program that prints one. */
async function findVersion(programs: readonly string[], cwd: string | undefined): Promise<string | undefined> {
  for (const program of programs) {
    const output = await promisify(execFile)(program, ['--version'], { cwd, timeout: PROBE_MS_MAX }).catch(() => null);
    const version = output?.stdout.match(/\d+(\.\d+){3}/)?.[0];
    if (version !== undefined) return version;
  }
  return undefined;
}

export async function probeDriver(executables: Executables, folder?: string): Promise<DriverStatus> {
  const program = driverProgram(executables);
  const [browser, driver] = await Promise.all([findVersion(chromiumOf(executables).commands, folder), findVersion([program], folder)]);
  if (browser === undefined) return { state: 'no-browser', detail: 'Chromium was not found' };
  if (driver === undefined) return { state: 'no-driver', detail: `${program} was not found, or prints no version` };
  return Number.parseInt(browser, 10) === Number.parseInt(driver, 10)
    ? { state: 'ok', detail: `ChromeDriver ${driver} with Chromium ${browser}` }
    : { state: 'mismatch', detail: `ChromeDriver ${driver} does not match Chromium ${browser}` };
}
