// Runs the line of `seed --join-command` against the real bundle server, with a mock program that prints its arguments.

import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { machine, tmpdir, type } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { joinCommand, joinScript } from '../../../bootstrap/bundle/join-command.ts';
import { JOIN_SCRIPT_NAME, serveBundle } from '../../../bootstrap/bundle/server.ts';
import { sha256Hex } from '../../../node/runtime/scenario-bundle.ts';
import { needs } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';
import { unwrap } from '../../support/unwrap.ts';

const curl = needs('curl');

async function offer({ platforms = ['Linux vax', `${type()} ${machine()}`], scriptPrefix = '' } = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-line-'));
  const home = join(folder, 'a home');
  for (const path of [home, join(folder, 'runtime')]) mkdirSync(path);
  for (const name of ['quilt-swarm', 'runtime/node'])
    writeFileSync(join(folder, name), `#!/bin/sh\nprintf '<%s>' "$QUILT_TICKET" "$@"\n`, { mode: 0o755 });
  const path = join(folder, 'program.tar.gz');
  execFileSync('tar', ['-czf', path, '-C', folder, 'quilt-swarm', 'runtime']);
  const bytes = readFileSync(path);
  const bundle = { path, sha256: sha256Hex(bytes), sizeBytes: bytes.length };
  const script = joinScript(bundle, ...platforms);
  const server = unwrap(
    await serveBundle({ bundle, host: '127.0.0.1', port: 0, token: 'token', machines: 1, joinScript: scriptPrefix + script }),
  );
  onTestFinished(async () => {
    await server.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const base = `http://127.0.0.1:${server.port}/token/`;
  const line = `${joinCommand(base + JOIN_SCRIPT_NAME, script, 'TICKET')} --label 'rack=a b'`;
  const run = () =>
    new Promise((resolve) =>
      execFile('sh', ['-c', line], { cwd: home }, (error, stdout, stderr) => resolve({ code: error?.code ?? 0, stdout, stderr })),
    );
  return { base, bundle, server, home, run };
}

const refusal = (pattern: string) => ({ code: 104, stdout: '', stderr: expect.stringMatching(pattern) });

describe.skipIf(curl.isMissing)(curl.title('the join command'), { timeout: 60_000 }, () => {
  it('joins with the appended flags, and deletes the program afterward', async () => {
    const { run, home } = await offer();
    expect(await run()).toMatchObject({ code: 0, stdout: '<TICKET><join><--label><rack=a b>' });
    await until('the program is deleted', () => readdirSync(home).length === 0);
  });

  it('refuses a changed script', async () => {
    const { run, base } = await offer({ scriptPrefix: 'echo changed\n' });
    expect(await run()).toEqual(refusal(`wrong hash at ${base}`));
  });

  it('refuses a changed bundle', async () => {
    const { run, base, bundle } = await offer();
    // This byte of the gzip header is a timestamp, so the archive would still unpack.
    writeFileSync(bundle.path, readFileSync(bundle.path).fill(0xff, 7, 8));
    expect(await run()).toEqual(refusal(`${base}\\S+ has the wrong hash`));
  });

  it('refuses another architecture before the download', async () => {
    const { run, base, server } = await offer({ platforms: ['Linux vax'] });
    expect(await run()).toEqual(refusal(`${base}\\S+ is for Linux vax, but this machine is`));
    expect(server.counters().bytes).toBe(0);
  });

  it('names a stale address', async () => {
    const { run, base, server } = await offer();
    await server.close();
    expect(await run()).toEqual(refusal(`cannot fetch ${base}`));
  });
});
