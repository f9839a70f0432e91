// Tests quilt-swarm as users receive it: packed from this tree, installed by npm into an empty folder, and run on the
// system's Node. Only these tests and package-archive.test.ts show which dependencies npm installs and what it prints.

import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import type { RunResult } from '../../node/library/index.ts';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { startTarget } from '../../node/target/target.ts';
import {
  copyInstallation,
  isRequested,
  LEGAL_FILES,
  olderNodePath,
  onRequest,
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

const launches = isRequested ? needs('curl') : onRequest;

/** Shortens the starter scenario to a few seconds and relaxes its thresholds for a busy machine. */
function shorten(path: string): void {
  const scenario = readFileSync(path, 'utf8')
    .replace('hold: 20s', 'hold: 3s')
    .replace(/over: \d+s/g, 'over: 1s');
  writeFileSync(path, scenario.replace('p(95)<500', 'p(95)<5000').replace('uniform: [500ms, 2s]', 'uniform: [100ms, 300ms]'));
}

async function expectPageServed(node: string, folder: string, command: string): Promise<void> {
  const link = await serve(node, folder, command, 'console', '--listen', '0');
  const response = await fetch(new URL('/', link));
  expect(await response.text()).toContain('<script');
}

describe("installed into an empty folder, on the system's Node", { timeout: TIMEOUT_MS }, () => {
  const node = olderNodePath ?? process.execPath;
  const folder = pathTo('folder');
  let command: string;
  const quilt = (...args: string[]) => run(node, folder, command, ...args);
  let target: string;

  beforeAll(async () => {
    command = await copyInstallation(folder);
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

  it('serves the page', () => expectPageServed(node, folder, command));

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

describe('installed on Node 24, without the optional runtime and addons', { timeout: TIMEOUT_MS }, () => {
  const node = process.execPath;
  const folder = pathTo('without-runtime');
  let command: string;
  const quilt = (...args: string[]) => run(node, folder, command, ...args);

  beforeAll(async () => {
    // Plug-ins need the compiler.
    command = await copyInstallation(folder, ['@esbuild']);
  }, TIMEOUT_MS);

  it('creates and validates a scenario, and runs it with a plug-in through the library', async () => {
    expect((await quilt('--version')).stdout).toBe(`${version}\n`);
    await quilt('new', 'mine.yaml');
    const path = join(folder, 'mine.yaml');
    shorten(path);
    await quilt('validate', 'mine.yaml');

    const target = await startTarget({});
    onTestFinished(async () => void (await target.stop()));
    cpSync(join(rootPath, 'scenarios', 'plugins', 'tcp-connect.ts'), join(folder, 'tcp-connect.ts'));
    const scenario = parse(readFileSync(path, 'utf8'));
    const load = { endpoints: 1, shape: [{ step: '100%', for: '5s' }] };
    scenario.groups.probes = { type: './tcp-connect.ts', load, behavior: { target: new URL(target.url).host } };
    scenario.thresholds.tcp_connect_duration = 'count>0';
    writeFileSync(path, stringify(scenario));
    writeFileSync(
      join(folder, 'run.mjs'),
      `import { run } from 'quilt-swarm';
      console.log(JSON.stringify(await run('mine.yaml', { variables: { target: '${target.url}' } })));`,
    );
    const { exitCode, summary, stderr } = JSON.parse((await run(node, folder, node, 'run.mjs')).stdout) as RunResult;
    expectPassed(exitCode, JSON.stringify(summary), stderr);
    expect(summary?.thresholds.map(({ state }) => state)).toEqual(Array(5).fill('pass'));
  });

  it('serves the page', () => expectPageServed(node, folder, command));
});
