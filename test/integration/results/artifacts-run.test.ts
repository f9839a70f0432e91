// Tests runs of real processes that upload their artifacts to a store. The manifest lists the files of every node and
// names the gaps left by a node that was killed with SIGKILL. S3 behaves like a folder, an unusable store is reported
// before anything starts, and the S3 client is loaded only for a bucket.

import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { zstdDecompressSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { ArtifactManifest } from '../../../node/results/storage/artifacts/manifest.ts';
import type { ArtifactStore } from '../../../node/results/storage/artifacts/store.ts';
import { neverAborted, unwrapResult } from '../../compliance/artifact-store.ts';
import { LOAD_LINE } from '../../support/progress.ts';
import { startFaultProxy } from '../../support/results/s3-fault-proxy.ts';
import { openFauxqsHarness, type S3Harness } from '../../support/results/store-harnesses.ts';
import { expectLoadMissing, expectPassed } from '../../support/results/verdicts.ts';
import {
  createSwarmHarness,
  nodeFolder,
  type StartedCommand,
  SWARM_TIMEOUT_MS,
  type SwarmHarness,
  seedFolder,
} from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let harness: SwarmHarness;
let s3: S3Harness;
beforeAll(async () => {
  harness = await createSwarmHarness({ hasOwnProgram: true });
  s3 = await openFauxqsHarness();
  Object.assign(harness.environment, { AWS_ENDPOINT_URL_S3: s3.url, AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'secret' });
  harness.scenario('kept', { holdS: 3 });
  mkdirSync(join(harness.folder, 'runs'));
}, SWARM_TIMEOUT_MS);
afterAll(async () => {
  await harness.close();
  await s3.close();
});

const idOf = (summary: Summary, name: string): string => summary.nodes.find((node) => node.name === name)?.node ?? '';
const summaryOf = (command: Pick<StartedCommand, 'out'>): Summary => JSON.parse(command.out()) as Summary;
const manifestOf = (store: string): ArtifactManifest => {
  const [run = ''] = readdirSync(store).filter((name) => !name.startsWith('.'));
  return JSON.parse(readFileSync(join(store, run, 'artifacts.json'), 'utf8')) as ArtifactManifest;
};
/** Returns the decompressed content of a source file in the store. */
function readStoredText(store: string, node: string, source: string): string {
  const { runId, nodes } = manifestOf(store);
  const own = (nodes[node]?.segments ?? []).filter((segment) => segment.source === source);
  own.sort((one, other) => one.generation - other.generation || one.fromByte - other.fromByte);
  return own.map(({ key }) => zstdDecompressSync(readFileSync(join(store, runId, node, key))).toString()).join('');
}

/** Adds a teardown request to a scenario. It gets no response, and so the run cannot end, until the returned function is called. */
async function holdTeardown(scenario: string): Promise<() => void> {
  const released = Promise.withResolvers<void>();
  const server = createServer((_request, response) => void released.promise.then(() => response.end('{}')));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  writeFileSync(scenario, readFileSync(scenario, 'utf8').replace('targets:\n', `targets:\n  held: ${url}\n`));
  appendFileSync(scenario, `teardown:\n  - { url: '${url}/', timeout: 1m }\n`);
  return released.resolve;
}

/** Removes the S3 client from the program until the test ends. */
function removeS3Client(): void {
  const [adapters, away] = [join(harness.dist, 'adapters'), join(harness.dist, 'away')];
  renameSync(adapters, away);
  onTestFinished(() => renameSync(away, adapters));
}

describe('a run with an artifact store', { timeout: SWARM_TIMEOUT_MS * 2 }, () => {
  it('stores the artifacts of every node and reports no gaps, without the S3 client', async () => {
    removeS3Client();
    const store = join(harness.folder, 'whole-store');
    const command = await harness.run(
      'run',
      harness.scenario('kept', { holdS: 3 }),
      '--nodes',
      '2',
      '--json',
      '--artifacts',
      'dir:whole-store',
    );
    expectPassed(command.code, command.out(), command.err());
    const summary = summaryOf(command);
    const manifest = manifestOf(store);
    expect(manifest.gaps).toEqual([]);
    expect(manifest.runId).toBe(summary.run.runId);
    expect(summary.artifacts).toEqual({
      store: `dir:${store}`,
      files: manifest.fileCount,
      bytes: manifest.totalBytes,
      gaps: [],
      gapsLeftOut: 0,
      problem: null,
    });
    expect(summary.verdict.reasons.map(({ code }) => code)).not.toContain('artifacts-missing');
    expect(Object.keys(manifest.nodes).sort()).toEqual(summary.nodes.map(({ node }) => node).sort());
    for (const name of ['node-1', 'node-2']) {
      const sources = manifest.nodes[idOf(summary, name)]?.segments.map(({ source }) => source);
      expect(sources).toEqual(expect.arrayContaining(['node.log', 'own-windows.bin', 'report/entries.jsonl']));
      expect(readStoredText(store, idOf(summary, name), 'node.log')).toContain('"leaving"');
    }
    const folder = harness.runFolder();
    expect(readStoredText(store, idOf(summary, 'seed'), 'windows.bin')).toBe(readFileSync(join(folder, 'windows.bin')).toString());
    expect(readFileSync(join(folder, 'summary.txt'), 'utf8')).toContain('nothing is missing');
    const storedSources = Object.values(manifest.nodes).flatMap(({ segments }) => segments.map(({ source }) => source));
    expect(storedSources.filter((source) => /key|ticket|store\/|bundles\//.test(source))).toEqual([]);
    expect(harness.processes()).toEqual([]);
  });

  it('reports the gaps of a killed node and keeps what it had uploaded', async () => {
    const store = join(harness.folder, 'killed-store');
    const flags = ['--nodes', '2', '--json', '--artifacts', 'dir:killed-store', '--artifacts-every', '1s'];
    // Half of the load is missing for about three seconds, which must stay below a tenth of the planned load.
    const command = harness.start('run', harness.scenario('killed', { holdS: 30, thinkMs: 2000 }), ...flags);
    await until('the run folder exists', () => LOAD_LINE.test(command.err()), SWARM_TIMEOUT_MS);
    const folder = harness.runFolder();
    const status = await harness.untilStatus(seedFolder(folder), 'the load is running', ({ board }) => board.endpointsActive === 12, true);
    const killedNode = status.nodes.find(({ name }) => name === 'node-2')?.node ?? '';
    await until('the node has uploaded windows and a file list', () => {
      const [run = ''] = existsSync(store) ? readdirSync(store).filter((name) => !name.startsWith('.')) : [];
      const own = join(store, run, killedNode);
      return existsSync(join(own, 'files.json')) && readFileSync(join(own, 'files.json'), 'utf8').includes('own-windows.bin');
    });
    process.kill(harness.pidOf(nodeFolder(folder, 2)), 'SIGKILL');
    expectPassed(await command.ended, command.out(), command.err());
    const summary = summaryOf(command);
    expect(idOf(summary, 'node-2')).toBe(killedNode);
    expect(summary.artifacts?.gaps.map(({ name }) => name)).toEqual(expect.arrayContaining(['node-2']));
    expect(new Set(summary.artifacts?.gaps.map(({ name }) => name))).toEqual(new Set(['node-2']));
    expect(manifestOf(store).gaps).toEqual(expect.arrayContaining([expect.objectContaining({ kind: 'not-final', node: killedNode })]));
    const reason = summary.verdict.reasons.find(({ code }) => code === 'artifacts-missing');
    expect(reason).toMatchObject({ level: 'note', message: expect.stringContaining('node-2') });
    expect(readStoredText(store, killedNode, 'own-windows.bin').length).toBeGreaterThan(100);
    expect(readFileSync(join(folder, 'summary.txt'), 'utf8')).toContain('final file list was not uploaded');
  });

  /** Starts a seed and two nodes as separate processes, and waits until load runs and each has uploaded a file list. */
  async function startSeparateNodes(name: string, scenario: string, ...extraFlags: string[]) {
    const store = join(harness.folder, `${name}-store`);
    const flags = ['--listen', '/ip4/127.0.0.1/tcp/0', '--artifacts', `dir:${store}`, '--artifacts-every', '1s'];
    const data = (part: string): string => join(harness.folder, `${name}-${part}`);
    const seed = harness.start(
      'seed',
      '--expect-nodes',
      '2',
      '--data',
      data('seed'),
      '--scenario',
      scenario,
      '--json',
      ...flags,
      ...extraFlags,
    );
    await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
    const ticket = seed.out().split('\n')[0] ?? '';
    const joinAs = (part: string): StartedCommand =>
      harness.start('join', ticket, '--data', data(part), '--label', `name=${part}`, '--cores', '0.5', ...flags);
    const joined = [joinAs('n1'), joinAs('n2')];
    const { nodes } = await harness.untilStatus(
      data('n1'),
      'the load is running',
      ({ phase, sinceT0Ms }) => phase === 'running' && (sinceT0Ms ?? 0) > 1500,
    );
    const ids = nodes.map(({ node }) => node);
    await until('all nodes have uploaded a file list', () =>
      ids.every((node) => readdirSync(store, { recursive: true }).some((path) => String(path).endsWith(`${node}/files.json`))),
    );
    // Starting the load can stall a node for long enough to cause an election.
    const status = await harness.untilStatus(
      data('n1'),
      'all endpoints have started',
      ({ board, coordinator }) => board.endpointsActive === 12 && coordinator !== null,
    );
    return { seed, joined, store, data, status, joinAs };
  }

  it('has no gaps when a killed node restarts with its data folder', async () => {
    const scenario = harness.scenario('back', { holdS: 25, thinkMs: 2000 });
    const releaseTeardown = await holdTeardown(scenario);
    // The killed node may have been elected coordinator.
    const { seed, joined, store, data, status, joinAs } = await startSeparateNodes('back', scenario, '--on-coordinator-loss', 'reelect');
    const killedNode = status.nodes.find(({ name }) => name === 'n2')?.node ?? '';
    joined[1]?.child.kill('SIGKILL');
    await harness.untilStatus(data('n1'), 'the node is marked as lost', ({ nodes }) => nodes.some(({ state }) => state === 'lost'), true);
    const restarted = joinAs('n2');
    await harness.untilStatus(data('n2'), 'the node has caught up', ({ runId }) => runId === status.runId);
    releaseTeardown();
    for (const code of await Promise.all([seed.ended, joined[0]?.ended, restarted.ended])) expectLoadMissing(code, seed.out(), seed.err());
    const summary = JSON.parse(seed.out().split('\n').slice(1).join('\n')) as Summary;
    expect(summary.artifacts).toMatchObject({ gaps: [], problem: null });
    // The log covers both processes without a gap.
    const log = readStoredText(store, killedNode, 'node.log');
    expect(log.match(/"leaving"/g)).toHaveLength(1);
    expect(
      new Set(
        log
          .trim()
          .split('\n')
          .map((line) => (JSON.parse(line) as { pid: number }).pid),
      ).size,
    ).toBe(2);
    expect(log).toBe(readFileSync(join(data('n2'), 'node.log'), 'utf8').slice(0, log.length));
  });

  it('has a manifest from the reporting node when the coordinator was killed', async () => {
    const { seed, joined, store, status, data } = await startSeparateNodes('heir', harness.scenario('heir', { holdS: 60, thinkMs: 2000 }));
    const coordinator = status.nodes.find(({ node }) => node === status.coordinator)?.name ?? '';
    const started = Object.entries({ seed, n1: joined[0], n2: joined[1] });
    started.find(([name]) => name === coordinator)?.[1]?.child.kill('SIGKILL');
    const survivors = started.filter(([name]) => name !== coordinator);
    expect(await Promise.all(survivors.map(([, command]) => command?.ended))).toEqual([112, 112]);
    // The successor writes a report even when the swarm terminates itself.
    const summaryPaths = survivors.flatMap(([name]) => [join(data(name), 'report', 'summary.json'), join(data(name), 'summary.json')]);
    const reports = summaryPaths.filter((path) => existsSync(path)).map((path) => JSON.parse(readFileSync(path, 'utf8')) as Summary);
    expect(reports.length).toBeGreaterThan(0);
    for (const summary of reports) expect(summary).toMatchObject({ verdict: { exitCode: 112 }, run: { end: 'coordinator-lost' } });
    const { gaps } = manifestOf(store);
    expect(gaps.map(({ kind, node }) => [kind, node])).toEqual([['not-final', status.coordinator]]);
    const fromStore = summaryOf(await harness.runInProcess('report', `dir:${store}`, '--json'));
    expect(fromStore.integrity.windows).toBeGreaterThan(0);
    expect(fromStore.run.end).toBe('coordinator-lost');
    expect(fromStore.artifacts?.gaps.map(({ name }) => name)).toEqual([coordinator]);
  });

  it('builds a report from the store alone, using the windows of the nodes if the coordinator left none', async () => {
    const store = join(harness.folder, 'whole-store');
    const { runId, nodes } = manifestOf(store);
    const folder = readdirSync(join(harness.folder, 'runs')).find((name) => name.endsWith('kept')) ?? '';
    const local = summaryOf(await harness.runInProcess('report', join('runs', folder), '--json'));
    const fromStore = summaryOf(await harness.runInProcess('report', 'dir:whole-store', '--json'));
    expect(fromStore.artifacts).toMatchObject({ gaps: [], files: local.artifacts?.files });
    const measured = ({ files, integrity, ...summary }: Summary) => ({ ...summary, windows: integrity.windows, gaps: integrity.gaps });
    expect(measured(fromStore)).toEqual(measured(local));

    const seed = idOf(local, 'seed');
    for (const { key, source } of nodes[seed]?.segments ?? [])
      if (/^(windows\.|facts\.|summary\.json)/.test(source)) rmSync(join(store, runId, seed, key));
    const withoutCoordinator = await harness.runInProcess('report', 'dir:whole-store', '--run', runId, '--json');
    expect(summaryOf(withoutCoordinator).integrity.windows).toBe(local.integrity.windows);
    expect(summaryOf(withoutCoordinator).load.total.started).toBe(local.load.total.started);
    expect(summaryOf(withoutCoordinator).artifacts?.gaps.map(({ kind }) => kind)).toEqual(['absent', 'absent', 'absent']);
    expect(withoutCoordinator.err()).toContain('from its windows alone');
    const other = await harness.runInProcess('report', 'dir:whole-store', '--run', 'r0');
    expect(other).toMatchObject({ code: 104 });
    expect(other.err()).toContain(runId);
  });

  it('stores all artifacts in an S3 bucket', async () => {
    const address = `s3://${s3.bucket}/some/prefix`;
    const command = await harness.run('run', harness.scenario('bucket', { holdS: 2 }), '--nodes', '2', '--json', '--artifacts', address);
    expectPassed(command.code, command.out(), command.err());
    const summary = summaryOf(command);
    expect(summary.artifacts).toMatchObject({ store: address, gaps: [], problem: null });
    const store: ArtifactStore = s3.open();
    const keys = unwrapResult(await store.list(`${summary.run.runId}/`, '', neverAborted)).items.map(({ key }) => key);
    expect(keys).toContain(`${summary.run.runId}/artifacts.json`);
    // The file count excludes the file lists and the manifest.
    expect(keys).toHaveLength((summary.artifacts?.files ?? 0) + 3 + 1);
    const fromStore = summaryOf(await harness.run('report', address, '--json'));
    expect(fromStore.artifacts).toEqual(summary.artifacts);
    expect(fromStore.load).toEqual(summary.load);
  });

  it('skips a hanging upload on the second Ctrl-C and still reports the verdict', async () => {
    const proxy = await startFaultProxy(s3.url);
    // Lets the initial probe pass, which is the only request with this name.
    proxy.choose = ({ method, url }) => (method === 'PUT' && !url.includes('quilt-probe') ? { kind: 'silence' } : null);
    harness.environment.AWS_ENDPOINT_URL_S3 = proxy.url;
    const command = harness.start(
      'run',
      harness.scenario('hangs', { holdS: 1 }),
      '--nodes',
      '1',
      '--json',
      '--artifacts',
      `s3://${s3.bucket}/hangs`,
    );
    await until('the pending upload is reported', () => command.err().includes('Ctrl-C twice to skip the rest'), SWARM_TIMEOUT_MS);
    expect(command.err()).toContain('this node is still uploading');
    command.child.kill('SIGINT');
    await until('the first Ctrl-C is handled', () => command.err().includes('again to skip the rest'));
    // A signal that closely follows another counts as its duplicate. The loop repeats only if the process had stalled.
    await sleep(300);
    while (command.child.kill('SIGINT')) await Promise.race([command.ended, sleep(5000)]);
    expectPassed(await command.ended, command.out(), command.err());
    await proxy.close();
    const summary = summaryOf(command);
    expect(summary.verdict.reasons.map(({ code }) => code)).toContain('artifacts-missing');
    expect(harness.processes()).toEqual([]);
  });

  it.each([
    ['a missing bucket', ['run', 'kept.yaml', '--artifacts', 's3://nobody-made-this'], 'create the bucket'],
    ['a folder that cannot be created', ['doctor', '--artifacts', 'dir:/proc/nowhere/store'], 'cannot create the artifact store'],
    ['an invalid store URL', ['seed', '--artifacts', 'ftp://x'], 's3://BUCKET/PREFIX'],
    ['a local folder for remote machines', ['launch', 'kept.yaml', '--on', 'ssh:r:t=1', '--host', 'h', '--artifacts', 'dir:x'], 's3://'],
  ])('rejects %s before anything starts', async (_title, args, reason) => {
    harness.environment.AWS_ENDPOINT_URL_S3 = s3.url;
    harness.environment.QUILT_SSH_HOSTS = join(harness.folder, 'hosts.yaml');
    writeFileSync(harness.environment.QUILT_SSH_HOSTS, 'r: [{ host: 10.0.0.5, user: load, cores: 8 }]\n');
    const runCountBefore = readdirSync(join(harness.folder, 'runs')).length;
    const { code, err } = await harness.run(...args);
    expect({ code, err: err() }).toMatchObject({ code: 104, err: expect.stringContaining(reason) });
    expect(readdirSync(join(harness.folder, 'runs'))).toHaveLength(runCountBefore);
    expect(harness.processes()).toEqual([]);
  });

  it('loads the S3 client only for a bucket', async () => {
    const { dist } = harness;
    const chunks = readdirSync(dist).filter((name) => name.endsWith('.mjs'));
    expect(chunks.filter((name) => readFileSync(join(dist, name), 'utf8').includes('ListObjectsV2Command'))).toEqual([]);
    expect(readFileSync(join(dist, 'adapters', 's3-store.mjs'), 'utf8')).toContain('ListObjectsV2Command');
    removeS3Client();
    const bucket = await harness.run('doctor', '--artifacts', `s3://${s3.bucket}`);
    expect(bucket).toMatchObject({ code: 1 });
    expect(bucket.err()).toContain('s3-store.mjs');
  });
});
