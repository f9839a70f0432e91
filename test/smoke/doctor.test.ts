// Tests `doctor --install` with a mock apt: the packages that it requests, when it updates the package lists first, and
// that it detects the installed program. The mocks are the only programs in PATH, so the machine is not modified.

import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { doctorChecks } from '../../node/app/doctor/checks.ts';
import { needsRoot } from '../support/prerequisites.ts';

const entryPath = fileURLToPath(new URL('../../node/quilt-swarm.mjs', import.meta.url));
const scratchPath = mkdtempSync(join(tmpdir(), 'quilt-doctor-test-'));
afterAll(() => rmSync(scratchPath, { recursive: true, force: true }));

function writeMock(folder: string, name: string, script: string): void {
  writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`);
  chmodSync(join(folder, name), 0o755);
}

interface AptMock {
  candidate: string;
  aptGet: string;
}

/** Runs `doctor` with a folder of mocks as its entire PATH. */
function runDoctor({ candidate, aptGet }: AptMock) {
  const folder = mkdtempSync(join(scratchPath, 'path-'));
  const logPath = join(folder, 'apt.txt');
  writeMock(folder, 'setpriv', 'echo setpriv from util-linux 2.38.1');
  writeMock(folder, 'python3', 'echo Python 3.11.2');
  writeMock(folder, 'kamailio', 'echo version: kamailio 5.6.3');
  writeMock(folder, 'ffmpeg', 'echo ffmpeg version 5.1.6');
  writeMock(folder, 'nft', 'echo nftables v1.0.6');
  writeMock(folder, 'tshark', 'echo TShark 4.0.17');
  writeMock(folder, 'chromium', 'echo Chromium 140.0.7339.80');
  writeMock(folder, 'chromedriver', 'echo ChromeDriver 140.0.7339.80');
  writeMock(folder, 'apt-cache', `echo "$2:"; echo "  Candidate: ${candidate}"`);
  writeMock(folder, 'apt-get', `echo "$@" >> "${logPath}"\n${aptGet.replaceAll('$BIN', folder)}`);
  const result = spawnSync(process.execPath, [entryPath, 'doctor', '--install', '--json'], {
    cwd: folder,
    env: { PATH: folder },
    encoding: 'utf8',
    timeout: 60_000,
  });
  const findings = JSON.parse(result.stdout) as { ready: boolean; parts: Array<{ name: string; isOk: boolean; cost: string }> };
  return {
    status: result.status,
    sipp: findings.parts.find(({ name }) => name === 'sipp'),
    names: findings.parts.map(({ name }) => name),
    asked: existsSync(logPath) ? readFileSync(logPath, 'utf8').trim().split('\n') : [],
    output: result.stderr,
  };
}

const installSipp = `case "$*" in *install*) printf '#!/bin/sh\\necho SIPp v3.6.1; exit 99\\n' > "$BIN/sipp"; /bin/chmod +x "$BIN/sipp";; esac`;
const options = '-o DPkg::Lock::Timeout=600 -y -q';
const root = needsRoot();

describe.skipIf(root.isMissing)(root.title('doctor --install'), () => {
  it('installs the missing package and detects its program', () => {
    const { status, sipp, asked, names } = runDoctor({ candidate: '3.6.1-1', aptGet: installSipp });
    expect(names).toContain('ffmpeg');
    expect({ status, isOk: sipp?.isOk }).toEqual({ status: 0, isOk: true });
    expect(asked).toEqual([`${options} install --no-install-recommends sip-tester`]);
  });

  it('updates the package lists first when the package is unknown', () => {
    const { asked } = runDoctor({ candidate: '(none)', aptGet: installSipp });
    expect(asked).toEqual([`${options} update`, `${options} install --no-install-recommends sip-tester`]);
  });

  it('reports a failed installation and its consequence, but succeeds if the component is optional', () => {
    const { status, sipp, output } = runDoctor({ candidate: '3.6.1-1', aptGet: 'exit 100' });
    expect({ status, isOk: sipp?.isOk }).toEqual({ status: 0, isOk: false });
    expect(sipp?.cost).toContain('SIPp');
    expect(output).toContain('could not install sip-tester');
  });
});

it('finds a system program that is not in the PATH of an ordinary user', async () => {
  writeMock(scratchPath, 'nft', 'echo nftables v9.9');
  vi.stubEnv('QUILT_SYSTEM_PATH', scratchPath);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await doctorChecks.find(({ name }) => name === 'nft')?.probe()).toEqual({ isOk: true, detail: 'nftables v9.9' });
});

it('separates the longest name from its finding', () => {
  const { stdout } = spawnSync(process.execPath, [entryPath, 'doctor'], { cwd: scratchPath, env: { PATH: scratchPath }, encoding: 'utf8' });
  expect(stdout).toMatch(/^missing chromedriver +Chromium was not found$/m);
});
