// Tests which files `npm pack` puts into the archive, when it builds them, and its installation globally, from git and through npx.
// No test here may generate load, because this file runs in the background (test/suites.ts). package.test.ts uses an installation.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { linkedFiles, read } from '../support/docs/pages.ts';
import {
  copyTree,
  createLockedProject,
  filesIn,
  giveToUser,
  INSTALLED_BYTES_MAX,
  isRequested,
  LEGAL_FILES,
  onRequest,
  type Packed,
  pathTo,
  rootPath,
  run,
  sharedArchive,
  sizeBytesOf,
  TIMEOUT_MS,
  version,
} from '../support/npm-package.ts';
import { usePrograms } from '../support/use-programs.ts';

let packed: Packed;
const packedPaths = (): string[] => packed.files.map(({ path }) => path);

beforeAll(async () => {
  packed = await sharedArchive();
}, TIMEOUT_MS);

describe('the archive', () => {
  it('contains only the program and its manual', () => {
    const allowedPaths = [
      /^dist\//,
      /^(package\.json|LICENSE|(README|CHANGELOG|SECURITY)\.md|bootstrap\/Dockerfile)$/,
      /^node\/(quilt-swarm\.mjs|endpoints\/examples\/\w+\.(sh|py))$/,
      /^scenarios\/((scouts\/|tutorial\/)?[\w.-]+\.(yaml|json|csv)|(scripts|plugins|k6)\/[\w-]+\.([jt]s|py))$/,
      /^docs\/(?!develop\/)([\w/-]+\.md|(ramp|scoreboard)\.png|peers\.svg)$/,
      /^docs\/results\/grafana-dashboard\.json$/,
      /^docs\/releases\/[\w.-]+\.md$/,
    ];
    const paths = packedPaths();
    expect(paths.filter((path) => !allowedPaths.some((allowed) => allowed.test(path)))).toEqual([]);
    expect(paths).toEqual(
      expect.arrayContaining(['dist/quilt-swarm.mjs', 'dist/worker.mjs', 'dist/console/index.html', 'scenarios/demo.yaml']),
    );
    expect(paths).toEqual(expect.arrayContaining(['CHANGELOG.md', 'docs/README.md', 'docs/endpoints/http.md', 'docs/scoreboard.png']));
    expect(statSync(packed.path).size).toBeLessThan(11e6);
  });

  it('contains the licenses and the SBOM', () => {
    expect(packedPaths()).toEqual(expect.arrayContaining(['LICENSE', ...LEGAL_FILES]));
  });

  it("has the repository's own manifest", async () => {
    expect((await run(pathTo(), 'tar', '-xzOf', packed.path, 'package/package.json')).stdout).toBe(read('package.json'));
  });

  it('names the addons in the versions of their loaders, and no package with an install script', () => {
    const { dependencies, optionalDependencies } = JSON.parse(read('package.json'));
    const { packages } = JSON.parse(read('package-lock.json'));
    const names = Object.keys({ ...dependencies, ...optionalDependencies });
    expect(names.filter((name) => packages[`node_modules/${name}`].hasInstallScript)).toEqual([]);
    const addonsOf = (loader: string): object => packages[`node_modules/${loader}`].optionalDependencies;
    expect({ ...addonsOf('esbuild'), ...addonsOf('koffi'), ...addonsOf('node-datachannel') }).toMatchObject(optionalDependencies);
    const expected = Object.keys(addonsOf('node-datachannel')).filter((name) => /linux|darwin/.test(name));
    expect(names).toEqual(expect.arrayContaining(expected));
  });

  it('contains every file that its manual links to, and every example that it names', () => {
    const paths = packedPaths();
    const isPacked = (target: string): boolean => paths.some((path) => `${path}/`.startsWith(join(target, '/')));
    for (const page of paths.filter((path) => path.endsWith('.md') && !path.startsWith('dist/'))) {
      const named = read(page).match(/\b(scenarios|node\/endpoints)\/[\w./-]*\w/g) ?? [];
      const targets = [...linkedFiles(page), ...named.filter((path) => existsSync(join(rootPath, path)))];
      expect(
        targets.filter((target) => target !== '.' && !isPacked(target)),
        page,
      ).toEqual([]);
    }
  });
});

// The installation from git in package.test.ts runs the real build.
describe('npm pack', { timeout: TIMEOUT_MS }, () => {
  function createCheckout(name: string, buildScript: string): string {
    const folder = pathTo(name);
    for (const path of ['package.json', 'tools/prepare.ts', 'tools/current-build.ts', 'bootstrap/bundle'])
      cpSync(join(rootPath, path), join(folder, path), { recursive: true });
    for (const path of ['dist', 'node_modules/vite']) mkdirSync(join(folder, path), { recursive: true });
    writeFileSync(join(folder, 'tools', 'build.ts'), buildScript);
    return folder;
  }

  it('builds the program first, and prints only its own result to stdout', async () => {
    const folder = createCheckout('unbuilt', "process.getBuiltinModule('fs').writeFileSync('dist/built.mjs', ''); console.log('built');");
    const { stdout } = await run(folder, 'npm', 'pack', '--json', '--silent');
    expect(JSON.parse(stdout)[0].files).toContainEqual(expect.objectContaining({ path: 'dist/built.mjs' }));
  });

  it('fails if the build fails', () => {
    const cwd = createCheckout('failed', "throw new Error('the build is broken');");
    expect(spawnSync('npm', ['pack'], { cwd, encoding: 'utf8' })).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('is broken'),
    });
  });
});

/** Returns an npm cache in which npx has installed nothing yet, but finds the packages that `npm ci` has downloaded. */
async function createNpxCache(): Promise<string> {
  const cache = pathTo('cache');
  const { stdout } = await run(cache, 'npm', 'config', 'get', 'cache');
  const downloads = join(stdout.trim(), '_cacache');
  if (existsSync(downloads)) symlinkSync(downloads, join(cache, '_cacache'));
  // npx installs into a folder with this name. Without a lockfile there, it resolves every version again, which is slower.
  createLockedProject(join(cache, '_npx', createHash('sha512').update(packed.path).digest('hex').slice(0, 16)));
  return cache;
}

it.runIf(isRequested)(onRequest.title('npx runs it without an installation'), { timeout: TIMEOUT_MS }, async () => {
  const flags = ['--yes', '--omit=optional', '--cache', await createNpxCache(), '--package', packed.path];
  const { stdout } = await run(pathTo('npx'), 'npx', ...flags, 'quilt-swarm', '--version');
  expect(stdout).toBe(`${version}\n`);
});

describe.skipIf(onRequest.isMissing)(onRequest.title('installed globally without root'), { timeout: TIMEOUT_MS }, () => {
  /** This is on disk, because npm installs all build tools below it. */
  let cache: string;
  beforeAll(async () => {
    cache = giveToUser(await mkdtemp(join(tmpdir(), 'quilt-npm-cache-')));
  });
  afterAll(() => rm(cache, { recursive: true, force: true }), TIMEOUT_MS);

  /** The demo needs an idle machine, so long/swarm/demo.test.ts runs it, from an installation with the same files. */
  async function expectWorkingInstallation(prefix: string, source: string): Promise<void> {
    const registry = (await run(pathTo(), 'npm', 'config', 'get', 'registry')).stdout.trim();
    await run(giveToUser(prefix), 'npm', 'install', '--global', '--prefix', prefix, '--cache', cache, '--registry', registry, source);
    expect(sizeBytesOf(prefix)).toBeLessThanOrEqual(INSTALLED_BYTES_MAX);

    const installed = join(prefix, 'lib', 'node_modules', 'quilt-swarm');
    expect(readFileSync(join(installed, 'package.json'), 'utf8')).toBe(readFileSync(join(rootPath, 'package.json'), 'utf8'));
    // The names of page assets and bundle chunks contain a hash that depends on the build location.
    const withoutHash = (path: string): string => path.replace(/-[\w-]{8}\.(m?js|css)\b/, '.$1');
    const paths = new Set(filesIn(installed).map((path) => withoutHash(relative(installed, path))));
    expect(packed.files.map(({ path }) => withoutHash(path)).filter((path) => !paths.has(path))).toEqual([]);
    const importsLibraries = "for (const name of ['ws', 'yaml', 'zod']) await import(name)";
    await run(installed, 'node', '--input-type=module', '--eval', importsLibraries);

    const quilt = (...args: string[]) => run(prefix, join(prefix, 'bin', 'quilt-swarm'), ...args);
    expect((await quilt('--version')).stdout).toBe(`${version}\n`);
    await quilt('validate', join(installed, 'scenarios', 'demo.yaml'));
  }

  it('works from the archive', async () => {
    await expectWorkingInstallation(pathTo('from-archive'), packed.path);
  });

  it('works from a git URL', async (context) => {
    usePrograms(context, 'git');
    const repository = pathTo('repository');
    copyTree(repository);
    giveToUser(repository);
    const git = (...args: string[]) => run(repository, 'git', '-c', 'user.name=t', '-c', 'user.email=t@t', ...args);
    await git('init', '--quiet');
    await git('add', '.');
    await git('commit', '--quiet', '--message', 'all');
    await expectWorkingInstallation(pathTo('from-git'), `git+file://${repository}`);
  });
});
