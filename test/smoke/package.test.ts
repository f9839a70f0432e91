// Tests quilt-swarm as users receive it: packed from this tree, installed by npm into an empty folder, and run on the
// system's Node. Only these tests and package-archive.test.ts show which dependencies npm installs and what it prints.

import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import type { RunResult } from '../../node/library/index.ts';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import {
  dependencies,
  install,
  isRequested,
  LEGAL_FILES,
  olderNodePath,
  onRequest,
  optionalDependencies,
  pack,
  pathTo,
  rootPath,
  run,
  serve,
  TIMEOUT_MS,
  version,
} from '../support/npm-package.ts';
import { createPluginProject } from '../support/plugin-project.ts';
import { needs } from '../support/prerequisites.ts';
import { expectPassed } from '../support/results/verdicts.ts';
import { lowerTestPriority } from '../support/test-priority.ts';

/** Declared for the whole file, so that CI repeats it with `--bare`, which tests an installation on Node 24. */
const launches = isRequested ? needs('curl') : onRequest;

lowerTestPriority(2);

/** Shortens the starter scenario to a few seconds and relaxes its thresholds for a busy machine. */
function shorten(path: string): void {
  const scenario = readFileSync(path, 'utf8')
    .replace('hold: 20s', 'hold: 3s')
    .replace(/over: \d+s/g, 'over: 1s');
  writeFileSync(path, scenario.replace('p(95)<500', 'p(95)<5000').replace('uniform: [500ms, 2s]', 'uniform: [100ms, 300ms]'));
}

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
    const { filename } = await pack({ isBuilding: false });
    await install(node, folder, ...flags, pathTo('tree', filename));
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

  it.skipIf(launches.isMissing)(launches.title('launches local instances and bundles itself for other hosts'), async () => {
    await quilt('launch', 'mine.yaml', '--on', 'local:eu:c1=1', '--yes', '-e', target, '--json');
    await quilt('bundle', '--out', 'all.tar.gz');
    await run(node, join(folder, 'there'), 'tar', '-xzf', join(folder, 'all.tar.gz'));
    expect([...LEGAL_FILES, 'runtime/LICENSE'].filter((path) => !existsSync(join(folder, 'there', path)))).toEqual([]);
    const findings = JSON.parse((await run(node, folder, join(folder, 'there', 'quilt-swarm'), 'doctor', '--json')).stdout);
    expect(findings).toMatchObject({ ready: true });
    if (process.platform === 'linux') expect(JSON.stringify(findings)).toContain('sendmmsg');
  });
});
