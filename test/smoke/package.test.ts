// Tests quilt-swarm as users receive it: packed from this tree, installed by npm into an empty folder, and run by a user
// other than root. test/long/swarm/demo.test.ts runs the demo from the same installation.

import { cpSync, existsSync, globSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import pinnedPackages from '../../bootstrap/bundle/pinned-packages.json' with { type: 'json' };
import { canPack } from '../../bootstrap/bundle/runtime.ts';
import { wallNowMs } from '../../node/adapters/clock.ts';
import type { RunResult } from '../../node/library/index.ts';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { startTarget } from '../../node/target/target.ts';
import { KEY_ID, startFakeEc2 } from '../support/clouds/ec2.ts';
import {
  giveToUser,
  INSTALLED_BYTES_MAX,
  type Installation,
  isRequested,
  LEGAL_FILES,
  onRequest,
  pathTo,
  rootPath,
  run,
  serve,
  sharedInstallation,
  sizeBytesOf,
  TIMEOUT_MS,
  userCache,
  version,
} from '../support/npm-package.ts';
import { createPluginProject } from '../support/plugin-project.ts';
import { linux, needs, needsAll } from '../support/prerequisites.ts';
import { expectPassed } from '../support/results/verdicts.ts';
import { usePrograms } from '../support/use-programs.ts';

const launches = isRequested ? needs('curl') : onRequest;
const bundles = needsAll(onRequest, linux);

/** A project with quilt-swarm has these libraries without installing them (package.json: dependencies). */
const SCRIPT = `import type { User } from 'quilt-swarm/script';
import { WebSocket } from 'ws';
import { parse } from 'yaml';
import { z } from 'zod';
export const options = { thresholds: { checks: 'rate==100%' } };
export default async function (user: User) {
  const response = await user.fetch('/api/meetings');
  user.check(response, {
    'is not root': () => process.getuid?.() !== 0,
    'has its libraries': ({ status }) => z.literal(parse('200')).safeParse(status).success && WebSocket.OPEN === 1,
  });
}
`;

let installation: Installation;
beforeAll(async () => {
  installation = await sharedInstallation();
}, TIMEOUT_MS);

/** Shortens the starter scenario to a few seconds and relaxes its thresholds for a busy machine. */
function shorten(path: string): void {
  const scenario = readFileSync(path, 'utf8')
    .replace('hold: 20s', 'hold: 3s')
    .replace(/over: \d+s/g, 'over: 1s');
  writeFileSync(path, scenario.replace('p(95)<500', 'p(95)<5000').replace('uniform: [500ms, 2s]', 'uniform: [100ms, 300ms]'));
}

async function expectPageServed(folder: string, command: string): Promise<void> {
  const link = await serve(folder, command, 'console', '--listen', '0');
  const response = await fetch(new URL('/', link));
  expect(await response.text()).toContain('<script');
}

describe('npm', () => {
  // npm lists `prepare` as an install script of every archive, although it never runs it there.
  it('warns of nothing but the prepare script', () => {
    const notice = /^npm warn (allow|install)-scripts(| 1 package has .*| +quilt-swarm@\S+ \(prepare: .*| Run .*)\n/gm;
    expect(installation.npmOutput.stderr.replace(notice, '')).toBe('');
    expect(installation.npmOutput.stdout).not.toMatch(/warn/i);
  });

  it('installs at most 15 packages', () => {
    const packages = globSync(['{*,@*/*}/package.json'], { cwd: installation.packages });
    expect(installation.npmOutput.stdout).toContain(`added ${packages.length} packages`);
    expect(packages.length, packages.join(' ')).toBeLessThanOrEqual(15);
  });

  it('installs at most 90 MB', () => {
    expect(sizeBytesOf(installation.packages)).toBeLessThanOrEqual(INSTALLED_BYTES_MAX);
  });
});

describe('installed into an empty folder', { timeout: TIMEOUT_MS }, () => {
  const folder = giveToUser(pathTo('folder'));
  let command: string;
  const quilt = (...args: string[]) => run(folder, command, ...args);
  let targetUrl: string;
  let target: string;

  beforeAll(async () => {
    ({ command } = installation);
    symlinkSync(installation.packages, join(folder, 'node_modules'));
    targetUrl = JSON.parse(await serve(folder, command, 'target', '--port', '0')).url;
    target = `target=${targetUrl}`;
  }, TIMEOUT_MS);

  it('creates, validates and runs a scenario', async () => {
    expect((await quilt('--version')).stdout).toBe(`${version}\n`);
    await quilt('new', 'mine.yaml');
    shorten(join(folder, 'mine.yaml'));
    await quilt('validate', 'mine.yaml');
    const { thresholds } = JSON.parse((await quilt('run', 'mine.yaml', '--nodes', '2', '-e', target, '--json')).stdout) as Summary;
    expect(thresholds.map(({ state }) => state)).toEqual(['pass', 'pass', 'pass', 'pass']);
  });

  it("runs a script that imports the project's libraries", async () => {
    writeFileSync(join(folder, 'script.ts'), SCRIPT);
    const { stdout } = await quilt('run', 'script.ts', '--target', targetUrl, '--users', '1', '--for', '2s', '--json');
    expect((JSON.parse(stdout) as Summary).thresholds).toMatchObject([{ selector: 'checks', state: 'pass' }]);
  });

  it('runs a browser', async (context) => {
    usePrograms(context, 'chromium');
    const behavior = { url: `${targetUrl}/api/meetings`, steps: [{ wait: 'body' }] };
    const groups = { viewer: { type: 'browser', load: { endpoints: 1, shape: [{ step: '100%', for: '10s' }] }, behavior } };
    const scenario = { name: 'browser', targets: { app: targetUrl }, groups, thresholds: { browser_step_duration: 'count>1' } };
    writeFileSync(join(folder, 'browser.yaml'), stringify(scenario));
    const { stdout } = await quilt('run', 'browser.yaml', '--json');
    expect((JSON.parse(stdout) as Summary).thresholds).toMatchObject([{ state: 'pass' }]);
  });

  it('type-checks, tests and runs a plug-in of each kind', async () => {
    const project = join(folder, 'plugins');
    const graphite = await createPluginProject(project);
    // These tools are in the checkout, which an ordinary user may not be allowed to read.
    const runTool = (path: string, ...args: string[]) => run(project, process.execPath, join(rootPath, 'node_modules', path), ...args);
    await runTool('typescript/bin/tsc');
    const vitest = await runTool('vitest/vitest.mjs', 'run', '--globals', '--no-cache', '--reporter=tap-flat', 'plugins.spec.js');
    expect(vitest.stdout.match(/^ok /gm)).toHaveLength(2);
    giveToUser(project);
    const [tests, { stdout }] = await Promise.all([
      run(project, 'node', '--test-reporter=tap', 'plugins.test.ts'),
      run(project, 'node', 'run.mjs'),
    ]);
    expect(tests.stdout).toMatch(/# pass 41\n# fail 0\n/);
    const { exitCode, summary, stderr } = JSON.parse(stdout) as RunResult;
    expectPassed(exitCode, JSON.stringify(summary), stderr);
    expect(summary?.thresholds.map(({ state }) => state)).toEqual(['pass']);
    expect(JSON.stringify(summary?.faults)).toContain('is in maintenance mode');
    await run(project, command, 'report', '--source', `./graphite-source.ts=${graphite.apiUrl}`, '--out', 'html=report.html');
    const { lines, sawMaintenance } = graphite.close();
    expect([sawMaintenance, readdirSync(join(project, 'site'))]).toEqual([true, []]);
    const nodes = lines.flatMap((line) => /^tcp_connect_duration;.*node=([^; ]+)/.exec(line)?.[1] ?? []);
    expect(new Set(nodes).size).toBe(2);
    expect(lines.at(-1)).toBe(`exit_code ${exitCode} -1`);
    expect(readFileSync(join(project, 'report.html'), 'utf8')).toContain('graphite-web-1');
  });

  it('serves the page', () => expectPageServed(folder, command));

  it.skipIf(launches.isMissing)(launches.title('launches instances of the local cloud'), async () => {
    await quilt('launch', 'mine.yaml', '--on', 'local:eu:c1=1', '--yes', '-e', target, '--json');
  });

  it('calls a mock of EC2 through the bundled SDK', async () => {
    const ec2 = await startFakeEc2();
    onTestFinished(ec2.close);
    ec2.dateBy(wallNowMs);
    const variables = [`AWS_ENDPOINT_URL=${ec2.url}`, `AWS_ACCESS_KEY_ID=${KEY_ID}`, 'AWS_SECRET_ACCESS_KEY=not-a-secret'];
    await run(folder, 'env', ...variables, command, 'doctor', '--cloud', 'aws:eu-central-1');
    expect(ec2.log).toContain('RunInstances');
  });

  it.skipIf(bundles.isMissing)(bundles.title('bundles itself for hosts of both architectures'), async () => {
    // The user may have no access to the registry's settings, so the archives are supplied as the manual describes.
    const isShared = !canPack({ buildVariables: process.config.variables, isMusl: false }, false);
    const needed = pinnedPackages.filter(({ name }) => name.includes('linux') && (isShared || !name.includes(process.arch)));
    const specs = needed.map(({ name, version }) => `${name}@${version}`);
    const cache = join(userCache, 'quilt-swarm', 'packages');
    mkdirSync(cache, { recursive: true });
    await run(pathTo('downloads'), 'npm', 'pack', '--silent', '--pack-destination', cache, ...specs);
    giveToUser(userCache);
    await quilt('bundle', '--arch', 'amd64,arm64', '--out', 'all.tar.gz');

    const there = giveToUser(pathTo('there'));
    await run(there, 'tar', '-xzf', join(folder, 'all.tar.gz'));
    const platformFiles = ['linux-x64', 'linux-arm64'].flatMap((platform) => [
      `runtime/${platform}/node`,
      `dist/node_modules/@koromix/koffi-${platform}`,
      `dist/node_modules/@node-datachannel/${platform}-gnu`,
    ]);
    const nodeLicense = `runtime/linux-${process.arch === 'x64' ? 'arm64' : 'x64'}/LICENSE`;
    expect([...LEGAL_FILES, nodeLicense, ...platformFiles].filter((path) => !existsSync(join(there, path)))).toEqual([]);
    const findings = JSON.parse((await run(there, './quilt-swarm', 'doctor', '--json')).stdout);
    expect(findings).toMatchObject({ ready: true });
    expect(JSON.stringify(findings)).toContain('sendmmsg');
  });

  it.skipIf(linux.isMissing)(linux.title('loads the native addons'), async () => {
    const loadAddons = "require('koffi').load('libc.so.6'); require('node-datachannel').cleanup()";
    await run(join(installation.packages, 'quilt-swarm', 'dist'), 'node', '-e', loadAddons);
  });
});

describe('installed without the optional addons', { timeout: TIMEOUT_MS }, () => {
  const folder = giveToUser(pathTo('without-addons'));
  const command = join(folder, 'node_modules', '.bin', 'quilt-swarm');
  const quilt = (...args: string[]) => run(folder, command, ...args);

  beforeAll(() => {
    // Plug-ins need the compiler.
    for (const name of ['quilt-swarm', '.bin/quilt-swarm', '@esbuild'])
      cpSync(join(installation.packages, name), join(folder, 'node_modules', name), { recursive: true, verbatimSymlinks: true });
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
    const { exitCode, summary, stderr } = JSON.parse((await run(folder, 'node', 'run.mjs')).stdout) as RunResult;
    expectPassed(exitCode, JSON.stringify(summary), stderr);
    expect(summary?.thresholds.map(({ state }) => state)).toEqual(Array(5).fill('pass'));
  });

  it('serves the page', () => expectPageServed(folder, command));
});
