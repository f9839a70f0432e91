// Starts the real entry point on a real Node, as a user's shell does. The test runner compiles and resolves code that
// Node would reject, so only these tests prove that the program starts. They cover the pinned runtime, the system's
// older Node if there is one, and the bundle in a folder without access to node_modules.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BUILD_MS_MAX, linkProgram } from '../support/shared-build.ts';
import { findOlderNode } from '../support/swarm/older-node.ts';
import { lowerTestPriority } from '../support/test-priority.ts';
import { usePrograms } from '../support/use-programs.ts';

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
function testCommonBehavior(executable: string, path: () => string): void {
  it('--version prints the version', () => {
    expect(start(executable, path(), '--version')).toMatchObject({ status: 0, stdout: `${version}\n`, stderr: '' });
  });

  it('--help lists the commands, and says where the exit codes are', () => {
    const { status, stdout, stderr } = start(executable, path(), '--help');
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout).toContain('Usage: quilt-swarm');
    expect(stdout).toContain('doctor');
    expect(stdout).toContain('quilt-swarm help exit-codes');
    expect(start(executable, path(), 'help', 'exit-codes').stdout).toMatch(
      /^Exit codes:\n {2}0 +The run passed.*^ {2}108 +A k6 script called/ms,
    );
  });

  it('--help of a command prints human-readable defaults', () => {
    const { status, stdout } = start(executable, path(), 'console', '--help');
    expect(status).toBe(0);
    expect(stdout).toContain('(default: 127.0.0.1:7717)');
    expect(stdout).not.toMatch(/default: [[{]/);
  });

  it('an unknown command exits with 104 and suggests the closest one', () => {
    const { status, stderr } = start(executable, path(), 'docter');
    expect(status).toBe(104);
    expect(stderr).toContain('docter');
    expect(stderr).toMatch(/did you mean.*doctor/i);
  });

  it('an unknown flag exits with 104 and suggests the closest one', () => {
    const { status, stderr } = start(executable, path(), 'doctor', '--jsn');
    expect(status).toBe(104);
    expect(stderr).toMatch(/did you mean.*--json/i);
  });

  it('a slow reader receives all output that exceeds the pipe buffer', () => {
    const shell = spawnSync('sh', ['-c', '"$0" "$1" validate --schema | (sleep 1; wc -c)', executable, path()], {
      encoding: 'utf8',
      timeout: 60_000,
    });
    const schemaBytes = readFileSync(join(rootPath, 'scenarios', 'scenario.schema.json')).length;
    expect(Number(shell.stdout)).toBe(schemaBytes);
  });

  it('a command runs', () => {
    const { status, stdout } = start(executable, path(), 'doctor', '--json');
    expect(status).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ ready: true });
  });
}

lowerTestPriority();
describe('the entry on the pinned runtime', () => {
  it('tells users of native Windows to use WSL', () => {
    const asWindows = "data:text/javascript,Object.defineProperty(process, 'platform', { value: 'win32' })";
    const { status, stderr } = start(process.execPath, '--import', asWindows, entryPath, '--version');
    expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringContaining('inside WSL 2') });
  });

  it('is the runtime that the tests use', () => {
    expect(Number.parseInt(process.versions.node, 10)).toBeGreaterThanOrEqual(26);
  });

  testCommonBehavior(process.execPath, () => entryPath);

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

const olderNodePath = findOlderNode();
describe.skipIf(olderNodePath === undefined)(
  `the entry on ${olderNodePath === undefined ? 'an older Node (skipped: none in PATH)' : 'the older Node'}`,
  () => {
    testCommonBehavior(olderNodePath ?? '', () => entryPath);

    it('reports the required Node version in one line when the pinned runtime is not installed', () => {
      const { status, stdout, stderr } = start(olderNodePath ?? '', copyEntryInIsolation('dist/quilt-swarm.mjs'), '--version');
      expect({ status, stdout }).toEqual({ status: 1, stdout: '' });
      expect(stderr).toMatch(/^quilt-swarm: needs Node 26 or newer \(this is v\d+\.[^\n]*install Node 26[^\n]*\n$/);
    });
  },
);

/** A mock program that prints what it receives, to test the entry point in isolation. */
const probeProgram = `
process.on('SIGTERM', () => { console.log('SIGTERM reached'); process.exit(42); });
process.on('SIGHUP', () => { console.log('SIGHUP reached'); process.exit(43); });
if (process.argv[2] === 'code') process.exit(7);
if (process.argv[2] === 'die') process.kill(process.pid, 'SIGKILL');
setInterval(() => {}, 1000);
console.log(JSON.stringify({ pid: process.pid, argv: process.argv.slice(2), launched: process.env.QUILT_LAUNCHED ?? null }));
`;

/** Copies the entry point next to a bundle that contains the probe, with a link to the real node_modules. */
function entryWithProbe(): string {
  const folder = mkdtempSync(join(scratchPath, 'probe-'));
  for (const each of ['node', 'dist']) mkdirSync(join(folder, each));
  symlinkSync(join(rootPath, 'node_modules'), join(folder, 'node_modules'));
  writeFileSync(join(folder, 'node', 'quilt-swarm.mjs'), readFileSync(entryPath));
  writeFileSync(join(folder, 'dist', 'quilt-swarm.mjs'), probeProgram);
  return join(folder, 'node', 'quilt-swarm.mjs');
}

describe.skipIf(olderNodePath === undefined)(
  `re-execution ${olderNodePath === undefined ? '(skipped: no older Node in PATH)' : ''}`,
  () => {
    async function launch(...args: string[]) {
      const launcher = spawn(olderNodePath ?? '', [entryWithProbe(), ...args], { cwd: scratchPath, stdio: ['ignore', 'pipe', 'inherit'] });
      const exited = once(launcher, 'exit') as Promise<[number | null, NodeJS.Signals | null]>;
      launcher.stdout.setEncoding('utf8');
      let output = '';
      launcher.stdout.on('data', (text: string) => {
        output += text;
      });
      const closed = once(launcher.stdout, 'close');
      return { launcher, exited, closed, output: () => output };
    }

    async function launchRunning(...args: string[]) {
      const launched = await launch(...args);
      await once(launched.launcher.stdout, 'data');
      const hello = JSON.parse(launched.output()) as { pid: number; argv: string[]; launched: string | null };
      return { ...launched, hello };
    }

    it('forwards arguments and leaves no marker in the environment', async () => {
      const { launcher, exited, hello } = await launchRunning('run', '--flag', 'a b', '');
      expect(hello).toMatchObject({ argv: ['run', '--flag', 'a b', ''], launched: null });
      expect(hello.pid).not.toBe(launcher.pid);
      launcher.kill('SIGTERM');
      await exited;
    });

    it.each([
      ['SIGTERM', 42],
      ['SIGHUP', 43],
    ] as const)('forwards %s and exits with the exit code of the program', async (signal, code) => {
      const { launcher, exited, closed, output } = await launchRunning();
      launcher.kill(signal);
      expect(await exited).toEqual([code, null]);
      await closed;
      expect(output()).toContain(`${signal} reached`);
    });

    it('keeps the exit code when its terminal is closed', (context) => {
      usePrograms(context, 'python3');
      const script = `import os, pty, sys
pid, terminal = pty.fork()
if pid == 0: os.execv(sys.argv[1], sys.argv[1:])
os.read(terminal, 1)
os.close(terminal)
print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;
      // The probe's own output would fail on the closed terminal.
      const entry = entryWithProbe();
      const probe = "process.on('SIGHUP', () => process.exit(43)); setInterval(() => {}, 1000); console.log('up');";
      writeFileSync(join(entry, '../../dist/quilt-swarm.mjs'), probe);
      expect(start('python3', '-c', script, olderNodePath ?? '', entry).stdout).toBe('43\n');
    });

    it('exits with the exit code of the program', async () => {
      const { exited } = await launch('code');
      expect(await exited).toEqual([7, null]);
    });

    it('terminates with the signal that killed the program', async () => {
      const { exited } = await launch('die');
      expect(await exited).toEqual([null, 'SIGKILL']);
    });

    it('terminates the program when it is killed with SIGKILL', async () => {
      const { launcher, exited, closed, output } = await launchRunning();
      launcher.kill('SIGKILL');
      await exited;
      // The program holds the other end of this pipe, so the pipe closes when the program exits.
      await closed;
      expect(output()).toContain('SIGTERM reached');
    });
  },
);

describe('the bundle', () => {
  const bundlePath = join(scratchPath, 'bundle');
  beforeAll(() => linkProgram(bundlePath, { hasPage: true }), BUILD_MS_MAX);

  testCommonBehavior(process.execPath, () => join(bundlePath, 'quilt-swarm.mjs'));
});

it('a failed build fails the installation', () => {
  const folder = mkdtempSync(join(scratchPath, 'unbuildable-'));
  writeFileSync(join(folder, 'package.json'), readFileSync(join(rootPath, 'package.json')));
  expect(start('npm', 'run', 'postprepare', '--prefix', folder).status).toBe(1);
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
