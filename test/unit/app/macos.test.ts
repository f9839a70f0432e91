// What the operator's machine does differently on macOS. The platform is injected, because the tests run on Linux.

import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { doctorChecks } from '../../../node/app/doctor/checks.ts';
import { remedyOf } from '../../../node/app/doctor/install.ts';
import { scenarioFiles } from '../../../node/app/plan/read-scenario.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { CHROMIUM, chromiumCommands, installationOf, K6, SIPP } from '../../../node/base/programs/known-programs.ts';
import { readSystemCas } from '../../../node/protocols/tls/process-cas.ts';
import { createHealthMeter } from '../../../node/runtime/worker/health.ts';

it('trusts the Keychain on macOS only, unless NODE_USE_SYSTEM_CA is 0', () => {
  const readKeychain = () => ['company CA'];
  const ofLinux = readSystemCas('linux', readKeychain);
  expect(ofLinux).not.toContain('company CA');
  expect(readSystemCas('darwin', readKeychain)).toEqual([...ofLinux, 'company CA']);
  process.env.NODE_USE_SYSTEM_CA = '0';
  onTestFinished(() => void delete process.env.NODE_USE_SYSTEM_CA);
  expect(readSystemCas('darwin', readKeychain)).toEqual(ofLinux);
});

it("finds Chrome among the user's applications", () => {
  const home = mkdtempSync(join(tmpdir(), 'quilt-home-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const folder = join(home, 'Applications/Google Chrome.app/Contents/MacOS');
  const chrome = join(folder, 'Google Chrome');
  mkdirSync(folder, { recursive: true });
  writeFileSync(chrome, '');
  chmodSync(chrome, 0o755);
  const commands = chromiumCommands('darwin', () => home);
  expect(commands.filter(scenarioFiles('.').commandExists)).toContain(chrome);
  expect(commands.map((command) => findExecutable(command, ''))).toContain(chrome);
  expect(commands).toContain('/Applications/Google Chrome.app/Contents/MacOS/Google Chrome');
  expect(chromiumCommands('linux', () => home).join()).not.toContain('Applications');
});

it('names the package manager of the platform', () => {
  expect([CHROMIUM, SIPP, K6].map((program) => installationOf(program, 'darwin'))).toEqual([
    'brew install --cask google-chrome',
    'brew install sipp',
    'brew install k6',
  ]);
  expect([SIPP, K6].map((program) => installationOf(program, 'linux'))).toEqual(['apt-get install sip-tester', 'install k6']);
  const remedies = doctorChecks.map((check) => remedyOf(check, 'darwin'));
  expect(remedies).toContain('brew install ffmpeg');
  expect(remedies.join()).not.toMatch(/apt-get|Debian/);
});

it('reports a wait for a core that it cannot read as unknown', () => {
  expect(createHealthMeter(0, () => Number.NaN).take(1000, 0).cpuWaitCores).toBeUndefined();
  expect(createHealthMeter(0, () => 7).take(1000, 0).cpuWaitCores).toBe(0);
});
