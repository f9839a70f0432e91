// Tests how the packages of another platform are obtained, with the real npm and a registry on loopback.

import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { obtainPackage } from '../../bootstrap/bundle/npm-package.ts';
import pinnedPackages from '../../bootstrap/bundle/pinned-packages.json' with { type: 'json' };
import { ARCHITECTURES, addonPackagesOf, linuxPlatform } from '../../bootstrap/bundle/platform.ts';
import { selfSigned } from '../../tools/self-signed.ts';
import { unwrap } from '../support/unwrap.ts';

const MANIFEST = { name: '@example/addon', version: '1.0.0', cpu: ['mips'] };

async function openRegistry() {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-registry-'));
  mkdirSync(join(folder, 'package'));
  writeFileSync(join(folder, 'package', 'package.json'), JSON.stringify(MANIFEST));
  const archive = execFileSync('tar', ['-cz', 'package'], { cwd: folder });
  const server = createServer(({ url }, response) => {
    const versions = { [MANIFEST.version]: { ...MANIFEST, dist: { tarball: `${process.env.npm_config_registry}/addon.tgz` } } };
    response.end(url === '/addon.tgz' ? archive : JSON.stringify({ name: MANIFEST.name, versions }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  for (const name of Object.keys(process.env)) if (/^npm_config_/i.test(name)) vi.stubEnv(name, undefined);
  vi.stubEnv('npm_config_registry', `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  vi.stubEnv('npm_config_noproxy', '127.0.0.1');
  vi.stubEnv('npm_config_cache', join(folder, 'npm'));
  vi.stubEnv('XDG_CACHE_HOME', folder);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    server.close();
    rmSync(folder, { recursive: true });
  });
  const obtain = (recorded: Buffer = archive) =>
    obtainPackage({ ...MANIFEST, integrity: `sha512-${hash('sha512', recorded, 'base64')}` }, () => {});
  return { obtain, archive, server, folder, cache: join(folder, 'quilt-swarm', 'packages') };
}

it("downloads a package from the user's registry, and needs no npm the next time", async () => {
  const { obtain } = await openRegistry();
  const folder = unwrap(await obtain());
  expect(JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))).toEqual(MANIFEST);
  vi.stubEnv('PATH', folder);
  expect(unwrap(await obtain())).toBe(folder);
});

it('gives npm a proxy address without a scheme, and the CA of another variable', async () => {
  const { obtain, server, folder } = await openRegistry();
  const certificate = selfSigned('registry.test');
  const secureServer = createTlsServer(certificate, (request, response) => server.emit('request', request, response));
  server.on('connect', (_, socket) => socket.write('HTTP/1.1 200 OK\r\n\r\n', () => secureServer.emit('connection', socket)));
  writeFileSync(join(folder, 'ca.pem'), certificate.cert);
  vi.stubEnv('AWS_CA_BUNDLE', join(folder, 'ca.pem'));
  vi.stubEnv('https_proxy', `127.0.0.1:${(server.address() as AddressInfo).port}`);
  vi.stubEnv('no_proxy', 'other.test');
  vi.stubEnv('npm_config_registry', 'https://registry.test');
  for (const scope of ['user', 'global']) vi.stubEnv(`npm_config_${scope}config`, join(folder, scope));
  expect(await obtain()).toMatchObject({ ok: true });
});

it('rejects an archive with another hash, and keeps nothing of it', async () => {
  const { obtain, cache } = await openRegistry();
  expect(await obtain(Buffer.from('other'))).toMatchObject({ problems: [{ message: expect.stringContaining('the recorded hash') }] });
  expect(readdirSync(cache)).toEqual([]);
});

it('says where to put the archive if there is no npm, and verifies it there too', async () => {
  const { obtain, cache, archive } = await openRegistry();
  vi.stubEnv('PATH', cache);
  const problem = { message: expect.stringContaining('npm is not installed'), hint: expect.stringContaining(cache) };
  expect(await obtain()).toMatchObject({ problems: [problem] });
  writeFileSync(join(cache, 'example-addon-1.0.0.tgz'), archive);
  expect([(await obtain(Buffer.from('other'))).ok, (await obtain()).ok]).toEqual([false, true]);
});

it('records the addons with the versions and hashes of the lockfile; after an upgrade, -u updates them', async () => {
  const { packages } = JSON.parse(readFileSync(new URL('../../package-lock.json', import.meta.url), 'utf8'));
  const names = ARCHITECTURES.map(linuxPlatform).flatMap(addonPackagesOf);
  const locked = names.map((name) => ({ name, ...packages[`node_modules/${name}`] }));
  const runtimes = pinnedPackages.filter(({ name }) => name.startsWith('node-'));
  const text = `${JSON.stringify([...runtimes, ...locked], ['name', 'version', 'integrity'], 2)}\n`;
  await expect(text).toMatchFileSnapshot('../../bootstrap/bundle/pinned-packages.json');
});
