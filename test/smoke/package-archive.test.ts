// Tests which files `npm pack` puts into the archive, and its installation globally, through npx and from git. No test here
// may generate load, because this file runs in the background (test/suites.ts). package.test.ts uses an installation.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { linkedFiles, read } from '../support/docs/pages.ts';
import {
  copyTree,
  createLockedProject,
  install,
  isRequested,
  LEGAL_FILES,
  olderNodePath,
  onRequest,
  type Packed,
  pathTo,
  replaceBuild,
  rootPath,
  run,
  sharedArchive,
  TIMEOUT_MS,
  version,
} from '../support/npm-package.ts';
import { usePrograms } from '../support/use-programs.ts';

let packed: Packed;
const packedPaths = (): string[] => packed.files.map(({ path }) => path);

const manifestOf = async (archivePath: string): Promise<string> =>
  (await run(process.execPath, pathTo(), 'tar', '-xzOf', archivePath, 'package/package.json')).stdout;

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

  it('names the addons of every platform that has a runtime, and no package with an install script', async () => {
    const { scripts, dependencies, optionalDependencies, devDependencies } = JSON.parse(await manifestOf(packed.path));
    const { packages } = JSON.parse(read('package-lock.json'));
    expect([Object.keys(scripts), devDependencies]).toEqual([['start'], undefined]);
    const names = Object.keys({ ...dependencies, ...optionalDependencies });
    expect(names.filter((name) => packages[`node_modules/${name}`].hasInstallScript)).toEqual([]);
    const addons = Object.entries(packages['node_modules/node-datachannel'].optionalDependencies);
    expect(optionalDependencies).toMatchObject(Object.fromEntries(addons.filter(([name]) => /linux|darwin/.test(name))));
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

it('npm pack asks for npm ci in a fresh clone', () => {
  cpSync(join(rootPath, 'package.json'), pathTo('fresh', 'package.json'));
  const { status, stderr } = spawnSync('npm', ['pack', '--silent'], { cwd: pathTo('fresh'), encoding: 'utf8' });
  expect(status).toBe(1);
  expect(stderr).toMatch(/^the build tools are not installed: run npm ci/m);
});

// The installation from git runs the real build.
describe('npm pack', { timeout: TIMEOUT_MS }, () => {
  const archiveName = `quilt-swarm-${version}.tgz`;

  /** The manifest is dated at the epoch, which shows even a change that was undone. */
  function createCheckout(name: string, buildScript: string): string {
    const folder = pathTo(name);
    for (const path of ['package.json', 'tools/build-archive.ts', 'node/adapters', 'node/base'])
      cpSync(join(rootPath, path), join(folder, path), { recursive: true });
    mkdirSync(join(folder, 'dist'));
    replaceBuild(folder, buildScript);
    utimesSync(join(folder, 'package.json'), 0, 0);
    return folder;
  }

  const expectManifestUntouched = (folder: string): void => expect(statSync(join(folder, 'package.json')).mtimeMs).toBe(0);

  it("builds the program first, prints the archive's real hash, and never writes package.json", async () => {
    const folder = createCheckout('unbuilt', "process.getBuiltinModule('fs').writeFileSync('dist/built.mjs', ''); console.log('built');");
    // npm writes the archive into the folder in which it was started.
    const { stdout, stderr } = await run(process.execPath, join(folder, 'tools'), 'npm', 'pack', '..', '--json', '--silent');
    expect(JSON.parse(stdout)[0].files).toContainEqual(expect.objectContaining({ path: 'dist/built.mjs' }));
    const archivePath = join(folder, 'tools', archiveName);
    expect(stderr).toContain(`sha512-${createHash('sha512').update(readFileSync(archivePath)).digest('base64')}`);
    expect(await manifestOf(archivePath)).toBe(await manifestOf(packed.path));
    expectManifestUntouched(folder);
  });

  it('leaves package.json alone if the build fails', () => {
    const folder = createCheckout('failed', 'process.exit(3);');
    expect(spawnSync('npm', ['pack'], { cwd: folder }).status).toBe(3);
    expectManifestUntouched(folder);
  });

  it('changes nothing in a dry run, nor does npm ci', async () => {
    const folder = createCheckout('dry', '');
    await run(process.execPath, folder, 'npm', 'pack', '--dry-run');
    await run(process.execPath, folder, 'npm', 'run', 'postprepare');
    expect(existsSync(join(folder, archiveName))).toBe(false);
    expectManifestUntouched(folder);
  });
});

/** Returns an npm cache in which npx has installed nothing yet, but finds the packages that `npm ci` has downloaded. */
async function createNpxCache(): Promise<string> {
  const cache = pathTo('cache');
  const { stdout } = await run(process.execPath, cache, 'npm', 'config', 'get', 'cache');
  const downloads = join(stdout.trim(), '_cacache');
  if (existsSync(downloads)) symlinkSync(downloads, join(cache, '_cacache'));
  // npx installs into a folder with this name. Without a lockfile there, it resolves every version again, which is slower.
  createLockedProject(join(cache, '_npx', createHash('sha512').update(packed.path).digest('hex').slice(0, 16)));
  return cache;
}

describe('installed in other ways', { timeout: TIMEOUT_MS }, () => {
  it.runIf(isRequested)(onRequest.title('a global installation provides the command'), async () => {
    await run(
      process.execPath,
      pathTo('global'),
      'npm',
      'install',
      '--global',
      '--prefix',
      pathTo('global'),
      '--omit=optional',
      packed.path,
    );
    const quilt = (...args: string[]) => run(process.execPath, pathTo('global'), pathTo('global', 'bin', 'quilt-swarm'), ...args);
    expect((await quilt('--version')).stdout).toBe(`${version}\n`);
    await quilt('new', 'mine.yaml');
    await quilt('validate', 'mine.yaml');
  });

  it.runIf(isRequested)(onRequest.title('npx runs it without an installation'), async () => {
    const flags = ['--yes', '--omit=optional', '--cache', await createNpxCache(), '--package', packed.path];
    const { stdout } = await run(process.execPath, pathTo('npx'), 'npx', ...flags, 'quilt-swarm', '--version');
    expect(stdout).toBe(`${version}\n`);
  });

  // This installs all build dependencies, which takes as long as all the tests above.
  it.runIf(isRequested)(onRequest.title("is installed from a git URL, on the system's Node"), async (context) => {
    usePrograms(context, 'git');
    copyTree(pathTo('repository'));
    const git = (...args: string[]) =>
      run(process.execPath, pathTo('repository'), 'git', '-c', 'user.name=t', '-c', 'user.email=t@t', ...args);
    await git('init', '--quiet');
    await git('add', '.');
    await git('commit', '--quiet', '--message', 'all');
    const node = olderNodePath ?? process.execPath;
    const { stderr } = await install(pathTo('git'), `git+file://${pathTo('repository')}`);
    // npm takes the dependencies of a git URL from the repository. Some ask for a newer Node, and some have install scripts.
    const expectedLine = /^(npm warn (EBADENGINE|deprecated|(allow|install)-scripts|skipping integrity check)|$)/i;
    expect(stderr.split('\n').filter((line) => !expectedLine.test(line))).toEqual([]);
    // npm has packed the clone as it does for `npm pack URL`, whose archive is therefore as lean as that of a checkout.
    expect(readFileSync(pathTo('git', 'node_modules', 'quilt-swarm', 'package.json'), 'utf8')).toBe(await manifestOf(packed.path));
    const { stdout } = await run(node, pathTo('git'), pathTo('git', 'node_modules', '.bin', 'quilt-swarm'), '--version');
    expect(stdout).toBe(`${version}\n`);
    const files = readdirSync(pathTo('git', 'node_modules', 'quilt-swarm'), { recursive: true, encoding: 'utf8' });
    // The names of page assets and bundle chunks contain a hash that depends on the build location.
    const withoutHash = (path: string): string => path.replace(/-[\w-]{8}\.(m?js)\b/, '.$1');
    const gitFiles = new Set(files.map(withoutHash));
    expect(packed.files.map(({ path }) => withoutHash(path)).filter((path) => !gitFiles.has(path))).toEqual([]);
  });
});
