// Tests quilt-swarm as users receive it: packed once from this tree, installed by npm into empty folders, and run on
// the system's Node and on the pinned one. Only these tests show which files and dependencies npm installs and what it
// prints. The tree is copied first, because packing rebuilds dist/, which other tests may be using. The PATH has no
// compiler (program-gate.ts).

import { type ChildProcess, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { EXIT } from '../../node/base/errors.ts';
import type { RunResult } from '../../node/library/index.ts';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { linkedFiles, read } from '../support/docs/pages.ts';
import { createPluginProject } from '../support/plugin-project.ts';
import { needFor, needs } from '../support/prerequisites.ts';
import { expectPassed, readSummaryText } from '../support/results/verdicts.ts';
import { linkProgram } from '../support/shared-build.ts';
import { findOlderNode } from '../support/swarm/older-node.ts';
import { lowerTestPriority } from '../support/test-priority.ts';

const rootPath = fileURLToPath(new URL('../..', import.meta.url));
const scratchPath = mkdtempSync(join(tmpdir(), 'quilt-package-'));
const pathTo = (...names: string[]): string => join(scratchPath, ...names);
const { version, dependencies, optionalDependencies } = JSON.parse(readFileSync(join(rootPath, 'package.json'), 'utf8')) as {
  version: string;
  dependencies: Record<string, string>;
  optionalDependencies: Record<string, string>;
};
const olderNodePath = findOlderNode();
/** The timeout is long because npm unpacks a runtime while other tests are running. */
const TIMEOUT_MS = 600_000;

/** The most expensive tests run only on request. */
const onRequest = process.env.QUILT_TEST_INSTALL === undefined ? needFor('npm run test:install runs it') : needs('curl', 'git');
const isRequested = !onRequest.isMissing;

const children: ChildProcess[] = [];
// Deleting several installations can take minutes on a busy machine.
afterAll(async () => {
  for (const child of children) child.kill('SIGKILL');
  await rm(scratchPath, { recursive: true, force: true, maxRetries: 3 });
}, 2 * TIMEOUT_MS);

/** Returns a folder that contains only this Node, because its own folder may hold all system programs. */
function folderWithNode(node: string): string {
  const folder = pathTo(node === olderNodePath ? 'older-node' : 'pinned-node');
  if (mkdirSync(folder, { recursive: true }) !== undefined) symlinkSync(node, join(folder, 'node'));
  return folder;
}

/** The environment for npm and the installed command. */
const environmentFor = (node: string): NodeJS.ProcessEnv => ({
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^npm_/i.test(name))),
  PATH: [folderWithNode(node), process.env.PATH].join(delimiter),
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
  npm_config_update_notifier: 'false',
  QUILT_LOCAL_MACHINES: pathTo('machines'),
});

/** Avoids `spawnSync`: a command can take minutes under load, and a test process that blocks for that long is killed. */
async function run(node: string, folder: string, command: string, ...args: string[]): Promise<{ stdout: string; stderr: string }> {
  mkdirSync(folder, { recursive: true });
  const child = spawn(command, args, { cwd: folder, env: environmentFor(node), stdio: ['ignore', 'pipe', 'pipe'], timeout: TIMEOUT_MS });
  const ended = new Promise((resolve, reject) => child.once('close', resolve).once('error', reject));
  const [stdout, stderr, status] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
  const output = `${command} ${args.join(' ')}: ${stderr}`;
  if (status === EXIT.generatorOverloaded) expectPassed(status, readSummaryText(join(folder, 'runs', 'latest')), output);
  else expect(status, output).toBe(0);
  return { stdout, stderr };
}

/** Starts a long-running command and returns its first line of output. */
async function serve(node: string, folder: string, command: string, ...args: string[]): Promise<string> {
  const child = spawn(command, args, { cwd: folder, env: environmentFor(node), stdio: ['ignore', 'pipe', 'ignore'] });
  children.push(child);
  return new Promise((resolve) => createInterface({ input: child.stdout }).once('line', resolve));
}

interface Packed {
  readonly filename: string;
  readonly size: number;
  readonly unpackedSize: number;
  readonly files: readonly { readonly path: string }[];
}
let packed: Packed;
let archive: string;
const packedPaths = (): string[] => packed.files.map(({ path }) => path);
const LEGAL_FILES = ['dist/LICENSE', 'dist/THIRD-PARTY-NOTICES.txt', 'dist/sbom.cdx.json'];

/** Copies the tree without the files that git ignores. */
function copyTree(to: string): void {
  const excluded = new Set(['.git', 'node_modules', 'dist', 'runs', 'coverage', '.quilt']);
  cpSync(rootPath, to, { recursive: true, filter: (path) => !excluded.has(basename(path)) });
}

beforeAll(async () => {
  copyTree(pathTo('tree'));
  symlinkSync(join(rootPath, 'node_modules'), pathTo('tree', 'node_modules'));
  // Packing triggers a build, so reuse the test run's shared build when possible.
  if (!isRequested) await linkProgram(pathTo('tree', 'dist'), { hasPage: true });
  const flags = isRequested ? [] : ['--ignore-scripts'];
  const { stdout } = await run(process.execPath, pathTo('tree'), 'npm', 'pack', '--json', '--silent', ...flags);
  [packed] = JSON.parse(stdout.slice(stdout.lastIndexOf('\n[') + 1)) as [Packed];
  archive = pathTo('tree', packed.filename);
}, TIMEOUT_MS);

lowerTestPriority(2);
describe('the archive', () => {
  it('contains only the program and its manual', () => {
    const allowedPaths = [
      /^dist\//,
      /^(package\.json|LICENSE|(README|CHANGELOG|SECURITY)\.md|bootstrap\/Dockerfile)$/,
      /^node\/(quilt-swarm\.mjs|endpoints\/examples\/\w+\.(sh|py))$/,
      /^scenarios\/((scouts\/)?[\w.-]+\.(yaml|json|csv)|(scripts|plugins|k6)\/[\w-]+\.[jt]s)$/,
      /^docs\/(?!develop\/)([\w/-]+\.md|scoreboard\.png|peers\.svg)$/,
    ];
    const paths = packedPaths();
    expect(paths.filter((path) => !allowedPaths.some((allowed) => allowed.test(path)))).toEqual([]);
    expect(paths).toEqual(
      expect.arrayContaining(['dist/quilt-swarm.mjs', 'dist/worker.mjs', 'dist/console/index.html', 'scenarios/demo.yaml']),
    );
    expect(paths).toEqual(expect.arrayContaining(['CHANGELOG.md', 'docs/README.md', 'docs/endpoints/http.md', 'docs/scoreboard.png']));
    expect(packed.size).toBeLessThan(11e6);
  });

  it('contains the licenses and the SBOM', () => {
    expect(packedPaths()).toEqual(expect.arrayContaining(['LICENSE', ...LEGAL_FILES]));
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

/** Shortens the starter scenario to a few seconds and relaxes its thresholds for a busy machine. */
function shorten(path: string): void {
  const scenario = readFileSync(path, 'utf8')
    .replace('hold: 20s', 'hold: 3s')
    .replace(/over: \d+s/g, 'over: 1s');
  writeFileSync(path, scenario.replace('p(95)<500', 'p(95)<5000').replace('uniform: [500ms, 2s]', 'uniform: [100ms, 300ms]'));
}

/** Installs with this tree's lockfile, so that npm finds the packages in its cache and new releases cannot affect the test. */
async function install(node: string, folder: string, ...args: string[]): Promise<void> {
  cpSync(join(rootPath, 'package-lock.json'), join(folder, 'package-lock.json'));
  writeFileSync(join(folder, 'package.json'), '{}');
  const { stderr } = await run(node, folder, 'npm', 'install', ...args);
  // Some libraries ask for a newer Node than the one that only starts the pinned runtime, and some have install scripts.
  const expectedLine = /^(npm warn (EBADENGINE|deprecated|(allow|install)-scripts|skipping integrity check)|$)/i;
  expect(stderr.split('\n').filter((line) => !expectedLine.test(line))).toEqual([]);
}

// The global installation below covers the pinned Node.
describe("installed into an empty folder, on the system's Node", { timeout: TIMEOUT_MS }, () => {
  const node = olderNodePath ?? process.execPath;
  const folder = pathTo('folder');
  const command = join(folder, 'node_modules', '.bin', 'quilt-swarm');
  const quilt = (...args: string[]) => run(node, folder, command, ...args);
  let target: string;

  beforeAll(async () => {
    // With Node 24 installed, the optional runtime is not needed, but the compiler is.
    const compiler = `@esbuild/${process.platform}-${process.arch}`;
    const flags = node === olderNodePath ? [] : ['--omit=optional', `${compiler}@${optionalDependencies[compiler]}`];
    await install(node, folder, ...flags, archive);
    const installed = readdirSync(join(folder, 'node_modules'));
    expect(installed).toEqual(expect.arrayContaining(['libp2p', 'fastify', 'ws', 'tar']));
    expect(installed).not.toContain('vitest');
    // The program and its type declarations must work without these, as they do in the program bundle.
    for (const name of Object.keys(dependencies)) rmSync(join(folder, 'node_modules', name), { recursive: true, force: true });
  }, TIMEOUT_MS);

  it('creates, validates and runs a scenario', async () => {
    expect((await quilt('--version')).stdout).toBe(`${version}\n`);
    await quilt('new', 'mine.yaml');
    shorten(join(folder, 'mine.yaml'));
    await quilt('validate', 'mine.yaml');
    target = `target=${JSON.parse(await serve(node, folder, command, 'target', '--port', '0')).url}`;
    const { thresholds } = JSON.parse((await quilt('run', 'mine.yaml', '--nodes', '2', '-e', target, '--json')).stdout) as Summary;
    expect(thresholds.map(({ state }) => state)).toEqual(['pass', 'pass', 'pass', 'pass']);
  });

  it('type-checks, tests and runs a plug-in of each kind', async () => {
    const project = join(folder, 'plugins');
    const graphite = await createPluginProject(project);
    await run(process.execPath, project, process.execPath, join(rootPath, 'node_modules', 'typescript', 'bin', 'tsc'));
    const [tests, { stdout }] = await Promise.all([
      run(process.execPath, project, process.execPath, '--test-reporter=tap', 'plugins.test.ts'),
      run(node, project, node, 'run.mjs'),
    ]);
    expect(tests.stdout).toMatch(/# pass 41\n# fail 0\n/);
    const { exitCode, summary, stderr } = JSON.parse(stdout) as RunResult;
    expectPassed(exitCode, JSON.stringify(summary), stderr);
    expect(summary?.thresholds.map(({ state }) => state)).toEqual(['pass']);
    expect(JSON.stringify(summary?.faults)).toContain('is in maintenance mode');
    await run(node, project, command, 'report', '--source', `./graphite-source.ts=${graphite.apiUrl}`, '--out', 'html=report.html');
    const { lines, sawMaintenance } = graphite.close();
    expect([sawMaintenance, readdirSync(join(project, 'site'))]).toEqual([true, []]);
    const nodes = lines.flatMap((line) => /^tcp_connect_duration;.*node=([^; ]+)/.exec(line)?.[1] ?? []);
    expect(new Set(nodes).size).toBe(2);
    expect(lines.at(-1)).toBe(`exit_code ${exitCode} -1`);
    expect(readFileSync(join(project, 'report.html'), 'utf8')).toContain('graphite-web-1');
  });

  it('serves the page', async () => {
    const link = await serve(node, folder, command, 'console', '--listen', '0');
    const response = await fetch(new URL('/', link));
    expect(await response.text()).toContain('<script');
  });

  it.runIf(isRequested)(onRequest.title('launches local instances and bundles itself for other hosts'), async () => {
    await quilt('launch', 'mine.yaml', '--on', 'local:eu:c1=1', '--yes', '-e', target, '--json');
    await quilt('bundle', '--out', 'all.tar.gz');
    await run(node, join(folder, 'there'), 'tar', '-xzf', join(folder, 'all.tar.gz'));
    expect([...LEGAL_FILES, 'runtime/LICENSE'].filter((path) => !existsSync(join(folder, 'there', path)))).toEqual([]);
    const findings = JSON.parse((await run(node, folder, join(folder, 'there', 'quilt-swarm'), 'doctor', '--json')).stdout);
    expect(findings).toMatchObject({ ready: true });
    if (process.platform === 'linux') expect(JSON.stringify(findings)).toContain('sendmmsg');
  });
});

describe('installed in other ways', { timeout: TIMEOUT_MS }, () => {
  it.runIf(isRequested)(onRequest.title('a global installation provides the command'), async () => {
    await run(process.execPath, pathTo('global'), 'npm', 'install', '--global', '--prefix', pathTo('global'), '--omit=optional', archive);
    const quilt = (...args: string[]) => run(process.execPath, pathTo('global'), pathTo('global', 'bin', 'quilt-swarm'), ...args);
    expect((await quilt('--version')).stdout).toBe(`${version}\n`);
    await quilt('new', 'mine.yaml');
    await quilt('validate', 'mine.yaml');
  });

  it.runIf(isRequested)(onRequest.title('npx runs it without an installation'), async () => {
    const { stdout } = await run(
      process.execPath,
      pathTo('npx'),
      'npx',
      '--yes',
      '--omit=optional',
      '--cache',
      pathTo('cache'),
      '--package',
      archive,
      'quilt-swarm',
      '--version',
    );
    expect(stdout).toBe(`${version}\n`);
  });

  // This installs all build dependencies, which takes as long as all the tests above.
  it.runIf(isRequested)(onRequest.title("is installed from a git URL, on the system's Node"), async () => {
    copyTree(pathTo('repository'));
    const git = (...args: string[]) =>
      run(process.execPath, pathTo('repository'), 'git', '-c', 'user.name=t', '-c', 'user.email=t@t', ...args);
    await git('init', '--quiet');
    await git('add', '.');
    await git('commit', '--quiet', '--message', 'all');
    const node = olderNodePath ?? process.execPath;
    await install(node, pathTo('git'), `git+file://${pathTo('repository')}`);
    const { stdout } = await run(node, pathTo('git'), pathTo('git', 'node_modules', '.bin', 'quilt-swarm'), '--version');
    expect(stdout).toBe(`${version}\n`);
    const files = readdirSync(pathTo('git', 'node_modules', 'quilt-swarm'), { recursive: true, encoding: 'utf8' });
    // The names of page assets and bundle chunks contain a hash that depends on the build location.
    const withoutHash = (path: string): string => path.replace(/-[\w-]{8}\.(m?js)\b/, '.$1');
    const gitFiles = new Set(files.map(withoutHash));
    expect(packed.files.map(({ path }) => withoutHash(path)).filter((path) => !gitFiles.has(path))).toEqual([]);
  });
});
