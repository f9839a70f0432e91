// End-to-end tests of `launch` on the local cloud provider: multi-region swarms, committees, artifacts, cleanup after
// the launcher is killed, argument validation, and the kill timer.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Cloud } from '../../../bootstrap/cloud.ts';
import { bootScript, REPORT_PATH } from '../../../bootstrap/cloud-init.ts';
import { cloudType } from '../../../bootstrap/clouds/local/index.ts';
import { readLocalInstances, signalLocalInstance } from '../../../bootstrap/clouds/local/instance.ts';
import { readSwarmSummary } from '../../../node/app/control/report-location.ts';
import { holdsSwarmReport } from '../../../node/app/launch/report-collector.ts';
import { isProcessAlive } from '../../../node/base/programs/process-status.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { createRunFolder } from '../../../node/runtime/run-folder.ts';
import { thinRuntimeEnvironment } from '../../support/clouds/thin-runtime.ts';
import { needs, needsCapability } from '../../support/prerequisites.ts';
import { PROGRESS_ROW } from '../../support/progress.ts';
import { openFauxqsHarness } from '../../support/results/store-harnesses.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { builtProgram } from '../../support/shared-build.ts';
import { until } from '../../support/until.ts';

const need = needs('curl', 'python3');
/** Each instance unpacks the program, so a launch needs over a minute when other files share the cores. */
const START_MS_MAX = 180_000;
const entry = await builtProgram();
let folder: string;
let started: ChildProcess[];
/** A command under which the program runs. */
let wrapper: string[];
let environment: Record<string, string>;

const WITHOUT_PROC = join(import.meta.dirname, '../../../tools/lab/without-proc.sh');
const namespaces = needsCapability(() => (spawnSync(WITHOUT_PROC, ['true']).status === 0 ? '' : 'needs a mount namespace'), 'unshare');

let target: Server;

/** Minimal load, because these tests are about the instances. */
const scenario = (seconds: number): string => `name: launched
targets:
  api: http://127.0.0.1:${(target.address() as AddressInfo).port}
groups:
  visitors:
    type: http
    load: { endpoints: 6, shape: [{ ramp: 100%, over: 1s }, { hold: ${seconds}s }] }
    behavior:
      baseUrl: \${targets.api}
      think: 1s
      requests: [{ name: front, url: / }]
`;

const openLocal = async (): Promise<Cloud> => {
  const opened = await cloudType.create({
    environment: (name) => (name === 'QUILT_LOCAL_MACHINES' ? join(folder, 'machines') : undefined),
    wallNowMs: () => 0,
    sleep: (ms) => new Promise((wake) => setTimeout(wake, ms)),
    random: () => 0.5,
  });
  if (!opened.ok) throw new Error('failed to open the local cloud provider');
  return opened.value;
};

async function countRunning(cloud: Cloud): Promise<number> {
  let count = 0;
  for (const region of ['eu', 'us']) {
    const listed = await cloud.list({ region, runId: null });
    if (listed.ok) count += listed.value.filter(({ state }) => state === 'running').length;
  }
  return count;
}

/** A signal takes effect later than it is sent, and until then any thread can close a file descriptor. */
const isStopped = (pid: number): boolean =>
  readdirSync(`/proc/${pid}/task`).every((thread) => /^State:\s+T/m.test(readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8')));

/** Returns the TCP ports that a stopped process listens on, in hexadecimal (proc(5)). */
function listeningPorts(pid: number): string[] {
  const links = readdirSync(`/proc/${pid}/fd`).map((fd) => readlinkSync(`/proc/${pid}/fd/${fd}`));
  return ['tcp', 'tcp6']
    .filter((table) => existsSync(`/proc/${pid}/net/${table}`))
    .flatMap((table) => readFileSync(`/proc/${pid}/net/${table}`, 'utf8').split('\n'))
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[3] === '0A' && links.includes(`socket:[${fields[9]}]`))
    .map((fields) => fields[1] ?? '');
}

interface ProcessResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

const start = (...args: string[]): StartedProcess => startIn(folder, args);

interface StartedProcess {
  readonly child: ChildProcess;
  readonly ended: Promise<ProcessResult>;
  readonly output: () => string;
}

function startIn(cwd: string, args: readonly string[]): StartedProcess {
  const [command = '', ...words] = [...wrapper, process.execPath, entry, ...args];
  const child = spawn(command, words, {
    cwd,
    env: { ...process.env, ...environment, XDG_STATE_HOME: join(folder, 'state'), QUILT_LOCAL_MACHINES: join(folder, 'machines') },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  started.push(child);
  let stdout = '';
  let stderr = '';
  child.stdout.on('data', (bytes) => {
    stdout += bytes;
  });
  child.stderr.on('data', (bytes) => {
    stderr += bytes;
  });
  const ended = new Promise<ProcessResult>((done) => child.on('close', (code) => done({ code, stdout, stderr })));
  return { child, ended, output: () => stderr };
}

async function expectExamples(location: string): Promise<void> {
  const { stdout, stderr } = await start('examples', location).ended;
  expect(stdout, stderr).toMatch(/visitors +(slow|healthy)/);
}

beforeEach(async () => {
  target = createServer((_request, response) => response.end('hello'));
  await new Promise<void>((done) => target.listen(0, '127.0.0.1', done));
  folder = mkdtempSync(join(tmpdir(), 'quilt-launch-'));
  started = [];
  wrapper = [];
  environment = thinRuntimeEnvironment();
});
afterEach(async () => {
  for (const child of started) child.kill('SIGKILL');
  const cloud = await openLocal();
  for (const region of ['eu', 'us']) {
    const listed = await cloud.list({ region, runId: null });
    for (const { id, runId } of listed.ok ? listed.value : []) await cloud.terminate({ region, runId }, [id]);
  }
  target.closeAllConnections();
  target.close();
  rmSync(folder, { recursive: true, force: true });
});

// Several processes start, form a swarm and exit in sequence, so the timeout is long.
describe.skipIf(need.isMissing)(need.title('launch'), { timeout: START_MS_MAX + 120_000 }, () => {
  it('forms one swarm across two regions, runs, collects the artifacts in a local folder, and cleans up', async () => {
    // These instances receive the real runtime.
    environment = {};
    writeFileSync(join(folder, 'short.yaml'), scenario(3));
    const { code, stderr, stdout } = await start(
      'launch',
      'short.yaml',
      '--on',
      'local:eu:c1=1',
      '--on',
      'local:us:c1=1',
      '--seed-on',
      'local:us:c1=1',
      '--json',
      '--console',
      '--artifacts',
      'dir:store',
    ).ended;
    expectPassed(code, stdout, stderr);
    expect(stderr).toContain('all 3 instances have terminated');
    expect(stderr).toMatch(/^console: http:\/\/127\.0\.0\.1:\d+\/login#/m);
    const summary = JSON.parse(stdout) as Summary;
    expect(summary.nodes.map(({ role, labels }) => `${role} ${labels.region ?? 'here'}`).sort()).toEqual([
      ...['load eu', 'load us', 'witness here', 'witness us'],
    ]);
    expect(await countRunning(await openLocal())).toBe(0);
    expect(readdirSync(join(folder, '.quilt', 'launches'))).toEqual([]);
    // The instances powered off because their nodes exited, without a terminate request.
    const names = readdirSync(join(folder, 'machines'));
    const logs = names.map((name) => readFileSync(join(folder, 'machines', name, 'machine', 'boot.log'), 'utf8'));
    for (const log of logs) expect(log).toContain(`exit code ${code}: ending the processes of this run`);
    // The bundle was distributed in blocks, and some blocks came from a peer instead of the seed.
    const spread = logs.map((log) =>
      (/spread: all (\d+) blocks in .* s, (\d+) of them from the seed/.exec(log) ?? []).slice(1).map(Number),
    );
    const [blocks, fromSeed] = [0, 1].map((index) => spread.reduce((sum, counts) => sum + (counts[index] ?? Number.NaN), 0));
    expect(blocks).toBeGreaterThan(2);
    expect(fromSeed).toBeLessThan(blocks as number);
    // The bundle is 150 MB and is deleted with its instance.
    const programs = names.flatMap((name) =>
      ['runtime', 'dist'].filter((part) => existsSync(join(folder, 'machines', name, 'machine', part))),
    );
    expect(programs).toEqual([]);
    const entries = readFileSync(join(folder, 'runs', 'latest', 'entries.jsonl'), 'utf8');
    expect(entries).toContain('"region":"eu"');
    expect(entries).toContain('"region":"us"');
    expect(summary.artifacts).toMatchObject({ store: `dir:${join(folder, 'store')}`, gaps: [], problem: null });
    await expectExamples('dir:store');
  });

  it('with a committee, listens on no port and gets the full report after being paused past the end of the run', async () => {
    writeFileSync(join(folder, 'short.yaml'), scenario(10));
    const { child, output, ended } = start(
      'launch',
      'short.yaml',
      '--on',
      'local:eu:c1=1',
      '--on',
      'local:us:c1=1',
      '--committee',
      '3',
      '--json',
      '--out',
      'csv=rows.csv',
    );
    await until('the run has started', () => PROGRESS_ROW.test(output()) || child.exitCode !== null, START_MS_MAX);
    child.kill('SIGSTOP');
    await expect.poll(() => isStopped(child.pid as number), { message: output() }).toBe(true);
    expect(listeningPorts(child.pid as number), output()).toEqual([]);
    // The provider lists the instances until their parent process, the launcher, has collected their exit status.
    const poweredOff = (): number =>
      readdirSync(join(folder, 'machines')).filter((name) =>
        readFileSync(join(folder, 'machines', name, 'machine', 'boot.log'), 'utf8').match(
          /exit code (0|116): ending the processes of this run/,
        ),
      ).length;
    await until('all but the coordinator have powered off', () => poweredOff() >= 4, 60_000);
    expect(poweredOff()).toBe(4);
    child.kill('SIGCONT');
    const { code, stdout, stderr } = await ended;
    expectPassed(code, stdout, stderr);
    expect(stderr).toContain('the committee has taken over');
    expect(stderr).toContain('all 5 instances have terminated');
    const summary = JSON.parse(stdout) as Summary;
    expect(summary.nodes.filter(({ role }) => role === 'load')).toHaveLength(2);
    const startedRows = [...readFileSync(join(folder, 'rows.csv'), 'utf8').matchAll(/^ep_started,\d+,(\d+)/gm)];
    expect(startedRows.reduce((sum, [, count]) => sum + Number(count), 0)).toBe(summary.load.total.started);
    const rebuilt = await start('report', 'runs/latest', '--json').ended;
    expect(JSON.parse(rebuilt.stdout)).toMatchObject({
      verdict: { exit: summary.verdict.exit },
      load: summary.load,
      integrity: summary.integrity,
    });
    await expectExamples('runs/latest');
    expect(await countRunning(await openLocal())).toBe(0);
    expect(readdirSync(join(folder, '.quilt', 'launches'))).toEqual([]);
  });

  /** Kills `lost` of the three committee members after the load has run for a few seconds. */
  async function loseMembers(lost: number): Promise<ProcessResult> {
    writeFileSync(join(folder, 'long.yaml'), scenario(600));
    const { child, output, ended } = start('launch', 'long.yaml', '--on', 'local:eu:c1=1', '--committee', '3', '--json');
    await until('the run has started', () => /^00:(0[4-9]|[1-5]\d) /m.test(output()) || child.exitCode !== null, START_MS_MAX);
    const members = readLocalInstances(join(folder, 'machines')).filter(({ orderId }) => orderId.startsWith('local-c'));
    for (const survivor of members.slice(lost))
      await until(
        'the survivor has examples',
        () => globSync('machine/data/**/examples.local', { cwd: survivor.folder }).length > 0,
        60_000,
      );
    for (const member of members.slice(0, lost)) signalLocalInstance(member, 'SIGKILL');
    const result = await ended;
    expect(result.code, result.stderr).toBe(112);
    expect(result.stderr).toContain('all 4 instances have terminated');
    expect(await countRunning(await openLocal())).toBe(0);
    expect(readdirSync(join(folder, '.quilt', 'launches'))).toEqual([]);
    return result;
  }

  it("gets a surviving voter's report when a majority of the committee is lost", async () => {
    const { stdout, stderr } = await loseMembers(2);
    expect(stderr).toContain('a majority of the committee was lost; the report is from a surviving voter');
    const summary = JSON.parse(stdout) as Summary;
    expect(summary).toMatchObject({ verdict: { exit: 'quorumLost' }, load: { total: { started: 6 } } });
    const rebuilt = await start('report', 'runs/latest', '--json').ended;
    expect(JSON.parse(rebuilt.stdout)).toMatchObject({ verdict: { exit: 'quorumLost' }, load: summary.load });
    await expectExamples('runs/latest');
  });

  it('explains why there is no report when the whole committee is lost', async () => {
    expect((await loseMembers(3)).stderr).toContain('use --artifacts to keep the measurements after the instances terminate');
  });

  it('continues when its instances have no bucket credentials, and reports the missing artifacts', async () => {
    const harness = await openFauxqsHarness();
    const secret = 's3cr3t-of-the-operator';
    environment = { ...environment, AWS_ENDPOINT_URL_S3: harness.url, AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: secret };
    writeFileSync(join(folder, 'short.yaml'), scenario(2));
    const address = `s3://${harness.bucket}`;
    const { code, stderr, stdout } = await start('launch', 'short.yaml', '--on', 'local:eu:c1=2', '--json', '--artifacts', address).ended;
    await harness.close();
    expectPassed(code, stdout, stderr);
    expect(stderr).toContain('all 2 instances have terminated');
    const summary = JSON.parse(stdout) as Summary;
    expect(summary.artifacts?.files).toBeGreaterThan(0);
    const load = summary.nodes.filter(({ role }) => role === 'load').map(({ node }) => node);
    expect(summary.artifacts?.gaps.map(({ kind, node }) => [kind, node]).sort()).toEqual(load.map((node) => ['no-list', node]).sort());
    for (const instanceName of readdirSync(join(folder, 'machines'))) {
      const output = readFileSync(join(folder, 'machines', instanceName, 'machine', 'boot.log'), 'utf8');
      expect(output).toContain('artifacts remain on this machine');
      expect(output).toContain('AWS_ACCESS_KEY_ID');
      expect(output).toContain(`exit code ${code}: ending the processes of this run`);
    }
    // The instances receive the bucket URL but not the secret.
    const filesContaining = (text: string): string => spawnSync('grep', ['-rlF', text, join(folder, 'machines')]).stdout.toString();
    expect(filesContaining(address)).toContain('.sh');
    expect(filesContaining(secret)).toBe('');
  });

  it('when killed, leaves self-terminating instances and a record that reap clears from any folder', async () => {
    writeFileSync(join(folder, 'long.yaml'), scenario(600));
    const { child, output } = start('launch', 'long.yaml', '--on', 'local:eu:c1=2');
    await until('the run has started', () => PROGRESS_ROW.test(output()), START_MS_MAX);
    child.kill('SIGKILL');
    const cloud = await openLocal();
    await until('instances without a coordinator have terminated', async () => (await countRunning(cloud)) === 0, 60_000);
    const [record] = readdirSync(join(folder, '.quilt', 'launches'));
    const runId = record?.replace('.json', '') ?? '';
    const message = `run ${runId}: nothing is left in local eu`;
    const elsewhere = mkdtempSync(join(folder, 'elsewhere-'));
    expect(await startIn(elsewhere, ['reap']).ended).toMatchObject({ code: 0, stdout: expect.stringContaining(message) });
    // On a busy machine, the instances may fail to elect a successor, which would write the report.
    const reports = readLocalInstances(join(folder, 'machines')).map((instance) => join(instance.folder, REPORT_PATH));
    expect(holdsSwarmReport(join(folder, 'runs', 'latest'))).toBe(reports.some(holdsSwarmReport));
    expect(readdirSync(join(folder, '.quilt', 'launches'))).toEqual([]);
  });

  it.skipIf(namespaces.isMissing)(namespaces.title('starts, finds and terminates its instances without /proc'), async () => {
    wrapper = [WITHOUT_PROC];
    writeFileSync(join(folder, 'long.yaml'), scenario(600));
    const { child, output, ended } = start('launch', 'long.yaml', '--on', 'local:eu:c1=1', '--committee', '1');
    await until('the run has started', () => PROGRESS_ROW.test(output()) || child.exitCode !== null, START_MS_MAX);
    expect(await countRunning(await openLocal()), output()).toBe(2);
    child.kill('SIGKILL');
    await ended;
    const instances = readLocalInstances(join(folder, 'machines'));
    expect(await start('reap', instances[0]?.runId ?? '').ended).toMatchObject({ code: 0 });
    expect(readSwarmSummary(join(folder, 'runs', 'latest'))).toMatchObject({ verdict: { exit: 'stoppedByOperator' } });
    await until('the instances have exited', () => !instances.some(({ pid }) => isProcessAlive(pid)));
  });

  it('shows and keeps the boot log of a committee that fails to boot', async () => {
    writeFileSync(join(folder, 'tar'), '#!/bin/sh\necho "tar: No space left for $(cat upload.key)"; exit 2\n', { mode: 0o755 });
    writeFileSync(join(folder, 'full.yaml'), scenario(1));
    environment.QUILT_SYSTEM_PATH = `${folder}:${process.env.PATH}`;
    const { code, stderr } = await start('launch', 'full.yaml', '--on', 'local:eu:c1=1', '--committee', '1').ended;
    expect(code, stderr).toBe(113);
    expect(stderr).toMatch(/from the boot log of local .*tar: No space left.*cannot extract the bundle/s);
    const logFolder = resolve(folder, /saved 1 boot log in (.*)/.exec(stderr)?.[1] ?? '');
    const log = readFileSync(join(logFolder, readdirSync(logFolder)[0] ?? ''), 'utf8');
    expect(log).toContain('No space left');
    expect(log + stderr).not.toMatch(/[0-9a-f]{64}/);
    expect(readdirSync(join(folder, 'runs'))).not.toContain('latest');
  });

  it('leaves the last real run as the latest if it starts nothing', async () => {
    writeFileSync(join(folder, 'short.yaml'), scenario(1));
    const earlier = createRunFolder(join(folder, 'runs'), 'earlier', 0);
    const busyPort = String((target.address() as AddressInfo).port);
    const { code, stderr } = await start('launch', 'short.yaml', '--on', 'local:eu:c1=1', '--bundle-port', busyPort).ended;
    expect([code, stderr]).toEqual([104, expect.stringContaining(busyPort)]);
    expect(realpathSync(join(folder, 'runs', 'latest'))).toBe(realpathSync(earlier));
    expect(readdirSync(join(folder, 'runs')).filter((name) => /^\d/.test(name))).toHaveLength(1);
  });

  it('reports invalid arguments before starting anything', async () => {
    writeFileSync(join(folder, 'short.yaml'), scenario(3));
    const cases: [string[], string][] = [
      [['--on', 'loca:eu:c1=1'], 'did you mean local?'],
      [['--on', 'local:eu:m5.large=1'], "no instance type 'm5.large'"],
      [['--on', 'local:eu:c1=1@spot'], 'no spot market'],
      [[], 'at least one --on'],
      [['--on', 'local:eu:c1=1', '--committee', '3', '--seed-on', 'local:eu:c1=1'], 'the committee cannot be placed'],
      [['--on', 'local:eu:c1=1', '--min-nodes', '2'], 'the swarm expects only 1 node'],
    ];
    for (const [flags, expectedText] of cases) {
      const { code, stderr } = await start('launch', 'short.yaml', ...flags).ended;
      expect({ code, stderr }).toMatchObject({ code: 104, stderr: expect.stringContaining(expectedText) });
    }
    expect(await countRunning(await openLocal())).toBe(0);
  });
});

describe.skipIf(need.isMissing)(need.title('a local cloud instance'), { timeout: 120_000 }, () => {
  it('is terminated by its kill timer when its program hangs', async () => {
    const cloud = await openLocal();
    // Nothing listens on this port. The boot script retries for a minute, so the kill timer fires first.
    const userData = bootScript({
      ticket: 't',
      bundleUrls: ['http://127.0.0.1:9/bundle'],
      bundleSha256: '0'.repeat(64),
      killAfterS: 1,
      labels: {},
      joinFlags: [],
      folder: 'machine',
    });
    const launchRequest = {
      runId: 'r1',
      orderId: 'local-0',
      expiresWallMs: 1,
      region: 'eu',
      zones: [],
      machineTypes: ['c1'],
      count: 2,
      image: null,
      userData,
      markets: ['on-demand'] as const,
      address: 'ephemeral' as const,
      meshPort: 0,
      wallMsMax: 1000,
    };
    const launched = await cloud.launch(launchRequest, new AbortController().signal);
    expect(launched).toMatchObject({ errors: [], instances: [{ state: 'running' }, { state: 'running' }] });
    await until('the kill timers have fired', async () => (await countRunning(cloud)) === 0, 60_000);
  });
});
