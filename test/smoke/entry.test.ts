// Starts the real entry point on a real Node, as a user's shell does. The test runner compiles and resolves code that
// Node would reject, so only these tests prove that the program starts. They cover the checkout, and the bundle in a folder
// without access to node_modules.

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BUILD_MS_MAX, linkProgram } from '../support/shared-build.ts';
import { lowerTestPriority } from '../support/test-priority.ts';

const rootPath = fileURLToPath(new URL('../..', import.meta.url));
const entryPath = join(rootPath, 'node', 'quilt-swarm.mjs');
const scratchPath = mkdtempSync(join(tmpdir(), 'quilt-smoke-'));
afterAll(() => rmSync(scratchPath, { recursive: true, force: true }));

const { version } = JSON.parse(readFileSync(join(rootPath, 'package.json'), 'utf8')) as { version: string };

function start(executable: string, ...args: string[]) {
  return spawnSync(executable, args, { cwd: scratchPath, encoding: 'utf8', timeout: 60_000 });
}

/** Copies the entry point into a folder that has only the given empty files and no packages. */
function copyEntryInIsolation(...files: string[]): string {
  const folder = mkdtempSync(join(scratchPath, 'alone-'));
  for (const path of ['node/quilt-swarm.mjs', ...files]) mkdirSync(join(folder, dirname(path)), { recursive: true });
  for (const path of files) writeFileSync(join(folder, path), '');
  const copyPath = join(folder, 'node', 'quilt-swarm.mjs');
  writeFileSync(copyPath, readFileSync(entryPath));
  return copyPath;
}

/** Defines the tests that every way of starting the program must pass. */
function testCommonBehavior(path: () => string): void {
  it('--version prints the version', () => {
    expect(start(process.execPath, path(), '--version')).toMatchObject({ status: 0, stdout: `${version}\n`, stderr: '' });
  });

  it('--help lists the commands, and says where the exit codes are', () => {
    const { status, stdout, stderr } = start(process.execPath, path(), '--help');
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout).toContain('Usage: quilt-swarm');
    expect(stdout).toContain('doctor');
    expect(stdout).toContain('quilt-swarm help exit-codes');
    expect(start(process.execPath, path(), 'help', 'exit-codes').stdout).toMatch(
      /^Exit codes:\n {2}0 +The run passed.*^ {2}108 +A k6 script called/ms,
    );
  });

  it('--help of a command prints human-readable defaults', () => {
    const { status, stdout } = start(process.execPath, path(), 'console', '--help');
    expect(status).toBe(0);
    expect(stdout).toContain('(default: 127.0.0.1:7717)');
    expect(stdout).not.toMatch(/default: [[{]/);
  });

  it('an unknown command exits with 104 and suggests the closest one', () => {
    const { status, stderr } = start(process.execPath, path(), 'docter');
    expect(status).toBe(104);
    expect(stderr).toContain('docter');
    expect(stderr).toMatch(/did you mean.*doctor/i);
  });

  it('an unknown flag exits with 104 and suggests the closest one', () => {
    const { status, stderr } = start(process.execPath, path(), 'doctor', '--jsn');
    expect(status).toBe(104);
    expect(stderr).toMatch(/did you mean.*--json/i);
  });

  it('a slow reader receives all output that exceeds the pipe buffer', () => {
    const shell = spawnSync('sh', ['-c', '"$0" "$1" validate --schema | (sleep 1; wc -c)', process.execPath, path()], {
      encoding: 'utf8',
      timeout: 60_000,
    });
    const schemaBytes = readFileSync(join(rootPath, 'scenarios', 'scenario.schema.json')).length;
    expect(Number(shell.stdout)).toBe(schemaBytes);
  });

  it('a command runs', () => {
    const { status, stdout } = start(process.execPath, path(), 'doctor', '--json');
    expect(status).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ ready: true });
  });
}

lowerTestPriority();
describe('the entry', () => {
  it('tells users of native Windows to use WSL', () => {
    const asWindows = "data:text/javascript,Object.defineProperty(process, 'platform', { value: 'win32' })";
    const { status, stderr } = start(process.execPath, '--import', asWindows, entryPath, '--version');
    expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringContaining('inside WSL 2') });
  });

  it('tells users of an older Node in one line which one to install', () => {
    const asOlder = "data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '24.1.0' })";
    expect(start(process.execPath, '--import', asOlder, entryPath, '--version')).toMatchObject({
      status: 1,
      stdout: '',
      stderr: expect.stringMatching(/^quilt-swarm: needs Node 26 or newer, but this is Node 24\.1\.0: install [^\n]*\n$/),
    });
  });

  it('has no syntax that Node 18 lacks', () => {
    const compiledFor = (target: string): string => transformSync(readFileSync(entryPath), { target }).code;
    expect(compiledFor('node18')).toBe(compiledFor('esnext'));
  });

  testCommonBehavior(() => entryPath);

  it('can fall back to the sources, which Node runs without a build', () => {
    const { status, stdout } = start(process.execPath, join(rootPath, 'node', 'main.ts'), 'doctor', '--json');
    expect(status).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ ready: true });
  });

  it.each([
    { what: 'its bundle', files: [], description: /dist\/quilt-swarm\.mjs is missing: [^\n]*reinstall quilt-swarm/ },
    { what: 'node_modules', files: ['node/main.ts'], description: /not installed: run npm ci in / },
  ])('reports in one line that $what is missing', ({ files, description }) => {
    const { status, stdout, stderr } = start(process.execPath, copyEntryInIsolation(...files), '--version');
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' });
    expect(stderr).toMatch(description);
    expect(stderr.trimEnd()).not.toContain('\n');
  });
});

describe('the bundle', () => {
  const bundlePath = join(scratchPath, 'bundle');
  beforeAll(() => linkProgram(bundlePath, { hasPage: true }), BUILD_MS_MAX);

  testCommonBehavior(() => join(bundlePath, 'quilt-swarm.mjs'));
});

describe('type stripping', () => {
  const files = ['node', 'bootstrap', 'scenarios', 'tools'].flatMap((folder) => {
    try {
      return readdirSync(join(rootPath, folder), { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file));
    } catch {
      return [];
    }
  });
  const sources = files.filter((file) => file.endsWith('.ts'));

  it('accepts every source file', () => {
    expect(sources).toContain(join('node', 'main.ts'));
    const rejected = sources.flatMap((file) => {
      try {
        stripTypeScriptTypes(readFileSync(join(rootPath, file), 'utf8'), { mode: 'strip' });
        return [];
      } catch (error) {
        return [`${file}: ${error instanceof Error ? error.message : error}`];
      }
    });
    expect(rejected).toEqual([]);
  });

  it('rejects non-erasable syntax', () => {
    expect(() => stripTypeScriptTypes('enum Color { red }', { mode: 'strip' })).toThrow();
  });
});
