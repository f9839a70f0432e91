// Tests the program bundle with the system's git, and the bundle server with a real client. Packing is reproducible,
// missing parts are reported before anything is written, downloads can resume, and requests without the token are
// rejected.

import { spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { HOST_PLATFORM } from '../../bootstrap/bundle/platform.ts';
import { type ProgramBundle, packProgram, parseExtra } from '../../bootstrap/bundle/program-bundle.ts';
import { serveBundle } from '../../bootstrap/bundle/server.ts';
import { lowerTestPriority } from '../support/test-priority.ts';
import { usePrograms } from '../support/use-programs.ts';

let folder: string;
const pathOf = (...names: string[]): string => join(folder, ...names);
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-pack-'));
  vi.stubEnv('XDG_CACHE_HOME', pathOf('cache'));
  mkdirSync(pathOf('dist', 'prebuilds'), { recursive: true });
  writeFileSync(pathOf('dist', 'quilt-swarm.mjs'), 'the node\n');
  writeFileSync(pathOf('dist', 'worker.mjs'), 'the worker\n');
  writeFileSync(pathOf('runtime'), '#!/bin/sh\necho runtime\n', { mode: 0o755 });
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const pack = (name: string, extras: readonly string[] = []) =>
  packProgram({
    distFolder: pathOf('dist'),
    runtimes: [{ platform: HOST_PLATFORM, path: pathOf('runtime') }],
    extras: extras.map((text) => {
      const extra = parseExtra(text);
      if (!extra.ok) throw new Error(text);
      return extra.value;
    }),
    outPath: pathOf(name),
  });
const packed = async (name: string, extras?: readonly string[]): Promise<ProgramBundle> => {
  const result = await pack(name, extras);
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.value;
};
const git = (...args: string[]) =>
  expect(spawnSync('git', ['-C', pathOf('sim'), '-c', 'user.name=t', '-c', 'user.email=t@t', ...args]).status).toBe(0);

lowerTestPriority();
describe('the program bundle', () => {
  it('is reproducible regardless of file times', async () => {
    const firstBundle = await packed('one.tar.gz');
    utimesSync(pathOf('dist', 'worker.mjs'), 1, 1);
    chmodSync(pathOf('dist', 'worker.mjs'), 0o600);
    const secondBundle = await packed('two.tar.gz');
    expect(secondBundle.sha256).toBe(firstBundle.sha256);
    expect(createHash('sha256').update(readFileSync(secondBundle.path)).digest('hex')).toBe(firstBundle.sha256);
    expect(readFileSync(secondBundle.path).length).toBe(secondBundle.sizeBytes);
    writeFileSync(pathOf('dist', 'worker.mjs'), 'another worker\n');
    expect((await packed('three.tar.gz')).sha256).not.toBe(firstBundle.sha256);
  });

  it('keeps the content of a file that spans several gzip members', async () => {
    const runtime = Buffer.alloc(9_000_000, randomBytes(1009));
    writeFileSync(pathOf('runtime'), runtime);
    const { path } = await packed('large.tar.gz');
    expect(spawnSync('tar', ['-xzOf', path, './runtime/node'], { maxBuffer: 2 * runtime.length }).stdout.equals(runtime)).toBe(true);
  });

  it('is the same with a damaged cache and without one, and the cache is bounded', async () => {
    const { sha256 } = await packed('one.tar.gz');
    const cache = pathOf('cache', 'quilt-swarm', 'compressed');
    expect(readdirSync(cache)).toHaveLength(2);
    for (const name of [...readdirSync(cache), ...Array(200).keys()]) writeFileSync(join(cache, `${name}`), randomBytes(99));
    expect((await packed('two.tar.gz')).sha256).toBe(sha256);
    expect(readdirSync(cache).length).toBeLessThanOrEqual(128);
    vi.stubEnv('XDG_CACHE_HOME', pathOf('runtime'));
    expect((await packed('three.tar.gz')).sha256).toBe(sha256);
  });

  it("has the addons of each platform, and starts the machine's runtime", async () => {
    const runtimes = (['linux-x64', 'linux-arm64'] as const).map((platform) => {
      mkdirSync(pathOf(platform));
      writeFileSync(pathOf(platform, 'file'), `#!/bin/sh\necho ${platform} "$2"\n`);
      return { platform, path: pathOf(platform, 'file'), addons: new Map([[`@koromix/koffi-${platform}`, pathOf(platform)]]) };
    });
    await packProgram({ distFolder: pathOf('dist'), runtimes, extras: [], outPath: pathOf('mixed.tar.gz') });
    mkdirSync(pathOf('there'));
    expect(spawnSync('tar', ['-xzf', pathOf('mixed.tar.gz'), '-C', pathOf('there')]).status).toBe(0);
    expect(readdirSync(pathOf('there/dist/node_modules/@koromix'))).toEqual(['koffi-linux-arm64', 'koffi-linux-x64']);
    const startOn = (machine: string) => {
      writeFileSync(pathOf('uname'), `#!/bin/sh\necho Linux ${machine}\n`, { mode: 0o755 });
      return spawnSync(pathOf('there', 'quilt-swarm'), ['a b'], { encoding: 'utf8', env: { PATH: `${folder}:${process.env.PATH}` } });
    };
    expect(['x86_64', 'aarch64', 'vax'].map(startOn)).toMatchObject([
      { stdout: 'linux-x64 a b\n' },
      { stdout: 'linux-arm64 a b\n' },
      { status: 1, stderr: expect.stringContaining('no runtime for Linux vax') },
    ]);
  });

  it('unpacks to a working runtime and named extras', async (context) => {
    usePrograms(context, 'git');
    mkdirSync(pathOf('sim'));
    writeFileSync(pathOf('sim', 'phone.sh'), 'old\n');
    git('init', '-q');
    git('add', '.');
    git('commit', '-qm', 'first');
    git('tag', 'v1');
    writeFileSync(pathOf('sim', 'phone.sh'), 'new\n');
    const { path } = await packed('all.tar.gz', [`old=${pathOf('sim')}#v1`, `lying=${pathOf('sim')}`]);
    mkdirSync(pathOf('there'));
    expect(spawnSync('tar', ['-xzf', path, '-C', pathOf('there')]).status).toBe(0);
    expect(spawnSync(pathOf('there', 'runtime', 'node'), { encoding: 'utf8' }).stdout).toBe('runtime\n');
    expect(readFileSync(pathOf('there', 'extras', 'old', 'phone.sh'), 'utf8')).toBe('old\n');
    expect(readFileSync(pathOf('there', 'extras', 'lying', 'phone.sh'), 'utf8')).toBe('new\n');
  });

  it('packs without a tar program and preserves long names and links', async () => {
    const longName = `${'é'.repeat(100)}.txt`;
    mkdirSync(pathOf('sim'));
    writeFileSync(pathOf('sim', longName), 'long\n');
    symlinkSync(longName, pathOf('sim', 'link'));
    vi.stubEnv('PATH', pathOf('nowhere'));
    const { path } = await packed('all.tar.gz', [`sim=${pathOf('sim')}`]).finally(() => vi.unstubAllEnvs());
    mkdirSync(pathOf('there'));
    expect(spawnSync('tar', ['-xzf', path, '-C', pathOf('there')], { encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
    expect(readlinkSync(pathOf('there', 'extras', 'sim', 'link'))).toBe(longName);
    expect(readFileSync(pathOf('there', 'extras', 'sim', 'link'), 'utf8')).toBe('long\n');
  });

  it('keeps the symbolic links of a git revision, also those that point outside it', async (context) => {
    usePrograms(context, 'git');
    mkdirSync(pathOf('sim'));
    symlinkSync('/usr/share/sounds', pathOf('sim', 'absolute'));
    symlinkSync('../other/data', pathOf('sim', 'relative'));
    git('init', '-q');
    git('add', '.');
    git('commit', '-qm', 'first');
    const { path } = await packed('all.tar.gz', [`sim=${pathOf('sim')}#HEAD`]);
    mkdirSync(pathOf('there'));
    expect(spawnSync('tar', ['-xzf', path, '-C', pathOf('there')]).status).toBe(0);
    const links = ['absolute', 'relative'].map((name) => readlinkSync(pathOf('there', 'extras', 'sim', name)));
    expect(links).toEqual(['/usr/share/sounds', '../other/data']);
  });

  it('reports all missing parts and leaves no archive', async () => {
    rmSync(pathOf('dist', 'quilt-swarm.mjs'));
    const result = await pack('none.tar.gz', [`gone=${pathOf('gone')}`]);
    expect(result).toMatchObject({ ok: false, problems: [{ hint: 'create it with npm run build' }, { code: 'QUILT_BUNDLE_PART' }] });
    expect(existsSync(pathOf('none.tar.gz'))).toBe(false);
  });

  it('reports the git error for an unknown revision', async (context) => {
    usePrograms(context, 'git');
    mkdirSync(pathOf('sim'));
    git('init', '-q');
    expect(await pack('none.tar.gz', [`sim=${pathOf('sim')}#v9`])).toMatchObject({
      ok: false,
      problems: [{ code: 'QUILT_BUNDLE_TOOL', message: expect.stringContaining('v9') }],
    });
    expect(existsSync(pathOf('none.tar.gz'))).toBe(false);
  });

  it.each(['sim', '=x', 'Sim=x', 'a/b=x', 'sim=x#--output=/etc/y', 'sim=x#a#b'])('rejects --with %s', (text) => {
    expect(parseExtra(text)).toMatchObject({ ok: false, problems: [{ code: 'QUILT_BUNDLE_EXTRA' }] });
  });
});

describe('the bundle server', () => {
  const token = 'a1b2c3d4e5f6a7b8';

  it('serves the bundle, whole or by range, only on the secret path', async () => {
    const bundle = await packed('one.tar.gz');
    const served = await serveBundle({ bundle, host: '127.0.0.1', port: 0, token, machines: 1 });
    if (!served.ok) throw new Error('not served');
    const { port, path, counters, close } = served.value;
    const bytes = readFileSync(bundle.path);
    const get = async (urlPath: string, headers: Record<string, string> = {}) => {
      const response = await fetch(`http://127.0.0.1:${port}${urlPath}`, { headers });
      return { status: response.status, body: Buffer.from(await response.arrayBuffer()) };
    };
    try {
      expect(await get(path)).toEqual({ status: 200, body: bytes });
      expect(await get(path, { range: 'bytes=100-' })).toEqual({ status: 206, body: bytes.subarray(100) });
      expect((await get(path, { range: `bytes=${bytes.length}-` })).status).toBe(416);
      for (const otherPath of ['/', `/${token}/`, path.replace(token, 'x'), `${path}/..`, `/${token}/../../etc/passwd`])
        expect((await get(otherPath)).status).toBe(404);
      expect(counters()).toMatchObject({ served: 2, bytes: bytes.length * 2 - 100, refused: 5 });
    } finally {
      await close();
    }
  });

  it('reports a port that is in use', async () => {
    const bundle = await packed('one.tar.gz');
    const first = await serveBundle({ bundle, host: '127.0.0.1', port: 0, token, machines: 1 });
    if (!first.ok) throw new Error('not served');
    const second = await serveBundle({ bundle, host: '127.0.0.1', port: first.value.port, token, machines: 1 });
    expect(second).toMatchObject({ ok: false, problems: [{ code: 'QUILT_BUNDLE_PORT' }] });
    await first.value.close();
  });
});
