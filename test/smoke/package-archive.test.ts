// Tests which files `npm pack` puts into the archive, when it builds them, and that npx runs the archive. No test here may
// generate load, because this file runs in the background (test/suites.ts). package.test.ts uses installations.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { linkedFiles, read } from '../support/docs/pages.ts';
import {
  createLockedProject,
  isRequested,
  LEGAL_FILES,
  onRequest,
  type Packed,
  pathTo,
  rootPath,
  run,
  sharedArchive,
  TIMEOUT_MS,
  version,
} from '../support/npm-package.ts';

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
