// Tests runs of real processes that upload their artifacts to a store. The manifest lists the files of every node and
// names the gaps left by a node that was killed with SIGKILL. S3 behaves like a folder, an unusable store is reported
// before anything starts, and the S3 client is loaded only for a bucket.

import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ArtifactManifest } from '../../../node/results/artifacts/manifest.ts';
import type { ArtifactStore } from '../../../node/results/artifacts/store.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { neverAborted, unwrapResult } from '../../compliance/artifact-store.ts';
import { startFaultProxy } from '../../support/faults/fault-proxy.ts';
import { long } from '../../support/prerequisites.ts';
import { openFauxqsHarness, type S3Harness } from '../../support/results/store-harnesses.ts';
import { expectLoadMissing, expectPassed } from '../../support/results/verdicts.ts';
import {
  createSwarmHarness,
  nodeFolder,
  PATIENCE_MS,
  type StartedCommand,
  type SwarmHarness,
  seedFolder,
} from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let kit: SwarmHarness;
let lab: S3Harness;
beforeAll(async () => {
  kit = await createSwarmHarness({ hasOwnProgram: true });
  lab = await openFauxqsHarness();
  Object.assign(kit.environment, { AWS_ENDPOINT_URL_S3: lab.url, AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'secret' });
  kit.scenario('kept', { holdS: 3 });
  mkdirSync(join(kit.folder, 'runs'));
}, PATIENCE_MS);
afterAll(async () => {
  await kit.close();
  await lab.close();
});

const idOf = (summary: Summary, name: string): string => summary.nodes.find((node) => node.name === name)?.node ?? '';
const summaryOf = (ran: StartedCommand): Summary => JSON.parse(ran.out()) as Summary;
const manifestOf = (store: string): ArtifactManifest => {
  const [run = ''] = readdirSync(store).filter((name) => !name.startsWith('.'));
  return JSON.parse(readFileSync(join(store, run, 'artifacts.json'), 'utf8')) as ArtifactManifest;
};
/** Returns the decompressed content of a source file in the store. */
function textOf(store: string, node: string, source: string): string {
  const { runId, nodes } = manifestOf(store);
  const own = (nodes[node]?.segments ?? []).filter((segment) => segment.source === source);
  own.sort((one, other) => one.generation - other.generation || one.fromByte - other.fromByte);
  return own.map(({ key }) => zstdDecompressSync(readFileSync(join(store, runId, node, key))).toString()).join('');
}

describe('a run with an artifact store', { timeout: PATIENCE_MS * 2 }, () => {
  it('stores the artifacts of every node and reports no gaps', async () => {
    const store = join(kit.folder, 'whole-store');
    const ran = await kit.run('run', kit.scenario('kept', { holdS: 3 }), '--nodes', '2', '--json', '--artifacts', 'dir:whole-store');
    expectPassed(ran.code, ran.out(), ran.err());
    const summary = summaryOf(ran);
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
      expect(textOf(store, idOf(summary, name), 'node.log')).toContain('"leaving"');
    }
    const folder = kit.runFolder();
    expect(textOf(store, idOf(summary, 'seed'), 'windows.bin')).toBe(readFileSync(join(folder, 'windows.bin')).toString());
    expect(readFileSync(join(folder, 'summary.txt'), 'utf8')).toContain('nothing is missing');
    const kept = Object.values(manifest.nodes).flatMap(({ segments }) => segments.map(({ source }) => source));
    expect(kept.filter((source) => /key|ticket|store\/|bundles\//.test(source))).toEqual([]);
    expect(kit.processes()).toEqual([]);
  });

  it('reports the gaps of a killed node and keeps what it had uploaded', async () => {
    const store = join(kit.folder, 'killed-store');
    const flags = ['--nodes', '2', '--json', '--artifacts', 'dir:killed-store', '--artifacts-every', '1s'];
    // Half of the load is missing for about three seconds, which must stay below a tenth of the planned load.
    const ran = kit.start('run', kit.scenario('killed', { holdS: 30 }), ...flags);
    await until('the run folder exists', () => ran.err().includes('forming'), PATIENCE_MS);
    const folder = kit.runFolder();
    const status = await kit.untilStatus(seedFolder(folder), 'the load is running', ({ board }) => board.endpointsActive === 12, true);
    const victim = status.nodes.find(({ name }) => name === 'node-2')?.node ?? '';
    await until('the node has uploaded windows and a file list', () => {
      const [run = ''] = existsSync(store) ? readdirSync(store).filter((name) => !name.startsWith('.')) : [];
      const own = join(store, run, victim);
      return existsSync(join(own, 'files.json')) && readFileSync(join(own, 'files.json'), 'utf8').includes('own-windows.bin');
    });
    process.kill(kit.pidOf(nodeFolder(folder, 2)), 'SIGKILL');
    expectPassed(await ran.ended, ran.out(), ran.err());
    const summary = summaryOf(ran);
    expect(idOf(summary, 'node-2')).toBe(victim);
    expect(summary.artifacts?.gaps.map(({ name }) => name)).toEqual(expect.arrayContaining(['node-2']));
    expect(new Set(summary.artifacts?.gaps.map(({ name }) => name))).toEqual(new Set(['node-2']));
    expect(manifestOf(store).gaps).toEqual(expect.arrayContaining([expect.objectContaining({ kind: 'not-final', node: victim })]));
    const reason = summary.verdict.reasons.find(({ code }) => code === 'artifacts-missing');
    expect(reason).toMatchObject({ level: 'note', message: expect.stringContaining('node-2') });
    expect(textOf(store, victim, 'own-windows.bin').length).toBeGreaterThan(100);
    expect(readFileSync(join(folder, 'summary.txt'), 'utf8')).toContain('final file list was not uploaded');
  });

  /** Starts a seed and two nodes as separate processes, and waits until load runs and each has uploaded a file list. */
  async function separate(name: string, holdS: number, ...more: string[]) {
    const store = join(kit.folder, `${name}-store`);
    const flags = ['--listen', '/ip4/127.0.0.1/tcp/0', '--artifacts', `dir:${store}`, '--artifacts-every', '1s'];
    const scenario = kit.scenario(name, { holdS });
    const data = (part: string): string => join(kit.folder, `${name}-${part}`);
    const seed = kit.start('seed', '--expect-nodes', '2', '--data', data('seed'), '--scenario', scenario, '--json', ...flags, ...more);
    await until('the ticket is printed', () => seed.out().includes('\n'), PATIENCE_MS);
    const ticket = seed.out().split('\n')[0] ?? '';
    const joinAs = (part: string): StartedCommand =>
      kit.start('join', ticket, '--data', data(part), '--label', `name=${part}`, '--cores', '0.5', ...flags);
    const joined = [joinAs('n1'), joinAs('n2')];
    const status = await kit.untilStatus(
      data('n1'),
      'the load is running',
      ({ phase, sinceT0Ms }) => phase === 'running' && (sinceT0Ms ?? 0) > 1500,
    );
    const ids = status.nodes.map(({ node }) => node);
    await until('all nodes have uploaded a file list', () =>
      ids.every((node) => readdirSync(store, { recursive: true }).some((path) => String(path).endsWith(`${node}/files.json`))),
    );
    return { seed, joined, store, data, status, joinAs };
  }

  it.skipIf(long.isMissing)(long.title('has no gaps when a killed node restarts with its data folder'), async () => {
    const { seed, joined, store, data, status, joinAs } = await separate('back', 25);
    const victim = status.nodes.find(({ name }) => name === 'n2')?.node ?? '';
    joined[1]?.child.kill('SIGKILL');
    await kit.untilStatus(data('n1'), 'the node is marked as lost', ({ nodes }) => nodes.some(({ state }) => state === 'lost'), true);
    const again = joinAs('n2');
    for (const code of await Promise.all([seed.ended, joined[0]?.ended, again.ended])) expectLoadMissing(code, seed.out(), seed.err());
    const summary = JSON.parse(seed.out().split('\n').slice(1).join('\n')) as Summary;
    expect(summary.artifacts).toMatchObject({ gaps: [], problem: null });
    // The log covers both processes without a gap.
    const log = textOf(store, victim, 'node.log');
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

  it.skipIf(long.isMissing)(long.title('has a manifest from the reporting node when the coordinator was killed'), async () => {
    const { seed, joined, store, status, data } = await separate('heir', 60);
    const coordinator = status.nodes.find(({ node }) => node === status.coordinator)?.name ?? '';
    const started = Object.entries({ seed, n1: joined[0], n2: joined[1] });
    started.find(([name]) => name === coordinator)?.[1]?.child.kill('SIGKILL');
    const left = started.filter(([name]) => name !== coordinator);
    expect(await Promise.all(left.map(([, ran]) => ran?.ended))).toEqual([112, 112]);
    // The successor writes a report even when the swarm terminates itself.
    const summaryPaths = left.flatMap(([name]) => [join(data(name), 'report', 'summary.json'), join(data(name), 'summary.json')]);
    const reports = summaryPaths.filter((path) => existsSync(path)).map((path) => JSON.parse(readFileSync(path, 'utf8')) as Summary);
    expect(reports.length).toBeGreaterThan(0);
    for (const summary of reports) expect(summary).toMatchObject({ verdict: { exitCode: 112 }, run: { end: 'coordinator-lost' } });
    const { gaps } = manifestOf(store);
    expect(gaps.map(({ kind, node }) => [kind, node])).toEqual([['not-final', status.coordinator]]);
    const fromStore = summaryOf(await kit.run('report', `dir:${store}`, '--json'));
    expect(fromStore.integrity.windows).toBeGreaterThan(0);
    expect(fromStore.run.end).toBe('coordinator-lost');
    expect(fromStore.artifacts?.gaps.map(({ name }) => name)).toEqual([coordinator]);
  });

  it('builds a report from the store alone, using the windows of the nodes if the coordinator left none', async () => {
    const store = join(kit.folder, 'whole-store');
    const { runId, nodes } = manifestOf(store);
    const folder = readdirSync(join(kit.folder, 'runs')).find((name) => name.endsWith('kept')) ?? '';
    const local = summaryOf(await kit.run('report', join('runs', folder), '--json'));
    const fromStore = summaryOf(await kit.run('report', 'dir:whole-store', '--json'));
    expect(fromStore.artifacts).toMatchObject({ gaps: [], files: local.artifacts?.files });
    const measured = ({ files, integrity, ...summary }: Summary) => ({ ...summary, windows: integrity.windows, gaps: integrity.gaps });
    expect(measured(fromStore)).toEqual(measured(local));

    const seed = idOf(local, 'seed');
    for (const { key, source } of nodes[seed]?.segments ?? []) if (/^(windows|facts)\./.test(source)) rmSync(join(store, runId, seed, key));
    const alone = await kit.run('report', 'dir:whole-store', '--of', runId, '--json');
    expect(summaryOf(alone).integrity.windows).toBe(local.integrity.windows);
    expect(summaryOf(alone).load.total.started).toBe(local.load.total.started);
    expect(summaryOf(alone).artifacts?.gaps.map(({ kind }) => kind)).toEqual(['absent', 'absent']);
    expect(alone.err()).toContain('from its windows alone');
    const other = await kit.run('report', 'dir:whole-store', '--of', 'r0');
    expect(other).toMatchObject({ code: 104 });
    expect(other.err()).toContain(runId);
  });

  it('stores all artifacts in an S3 bucket', async () => {
    const address = `s3://${lab.bucket}/some/prefix`;
    const ran = await kit.run('run', kit.scenario('bucket', { holdS: 2 }), '--nodes', '2', '--json', '--artifacts', address);
    expectPassed(ran.code, ran.out(), ran.err());
    const summary = summaryOf(ran);
    expect(summary.artifacts).toMatchObject({ store: address, gaps: [], problem: null });
    const store: ArtifactStore = lab.open();
    const keys = unwrapResult(await store.list(`${summary.run.runId}/`, '', neverAborted)).items.map(({ key }) => key);
    expect(keys).toContain(`${summary.run.runId}/artifacts.json`);
    // The file count excludes the file lists and the manifest.
    expect(keys).toHaveLength((summary.artifacts?.files ?? 0) + 3 + 1);
    const fromStore = summaryOf(await kit.run('report', address, '--json'));
    expect(fromStore.artifacts).toEqual(summary.artifacts);
    expect(fromStore.load).toEqual(summary.load);
  });

  it.skipIf(long.isMissing)(long.title('skips a hanging upload on the second Ctrl-C and still reports the verdict'), async () => {
    const proxy = await startFaultProxy(lab.url);
    // Lets the initial probe pass, which is the only request with this name.
    proxy.choose = ({ method, url }) => (method === 'PUT' && !url.includes('quilt-probe') ? { kind: 'silence' } : null);
    kit.environment.AWS_ENDPOINT_URL_S3 = proxy.url;
    const ran = kit.start('run', kit.scenario('hangs', { holdS: 1 }), '--nodes', '1', '--json', '--artifacts', `s3://${lab.bucket}/hangs`);
    await until('the pending upload is reported', () => ran.err().includes('Ctrl-C twice to skip the rest'), PATIENCE_MS);
    expect(ran.err()).toContain('this node is still uploading');
    ran.child.kill('SIGINT');
    await until('the first Ctrl-C is handled', () => ran.err().includes('again to skip the rest'));
    ran.child.kill('SIGINT');
    expectPassed(await ran.ended, ran.out(), ran.err());
    await proxy.close();
    const summary = summaryOf(ran);
    expect(summary.verdict.reasons.map(({ code }) => code)).toContain('artifacts-missing');
    expect(kit.processes()).toEqual([]);
  });

  it.each([
    ['a missing bucket', ['run', 'kept.yaml', '--artifacts', 's3://nobody-made-this'], 'create the bucket'],
    ['a folder that cannot be created', ['doctor', '--artifacts', 'dir:/proc/nowhere/store'], 'cannot create the artifact store'],
    ['an invalid store URL', ['seed', '--artifacts', 'ftp://x'], 's3://BUCKET/PREFIX'],
    ['a local folder for remote machines', ['launch', 'kept.yaml', '--on', 'ssh:r:t=1', '--host', 'h', '--artifacts', 'dir:x'], 's3://'],
  ])('rejects %s before anything starts', async (_what, args, reason) => {
    kit.environment.AWS_ENDPOINT_URL_S3 = lab.url;
    kit.environment.QUILT_SSH_HOSTS = join(kit.folder, 'hosts.yaml');
    writeFileSync(kit.environment.QUILT_SSH_HOSTS, 'r: [{ host: 10.0.0.5, user: load, cores: 8 }]\n');
    const before = readdirSync(join(kit.folder, 'runs')).length;
    const { code, err } = await kit.run(...args);
    expect({ code, err: err() }).toMatchObject({ code: 104, err: expect.stringContaining(reason) });
    expect(readdirSync(join(kit.folder, 'runs'))).toHaveLength(before);
    expect(kit.processes()).toEqual([]);
  });

  it.skipIf(long.isMissing)(long.title('loads the S3 client only for a bucket'), async () => {
    const { dist } = kit;
    const chunks = readdirSync(dist).filter((name) => name.endsWith('.mjs'));
    expect(chunks.filter((name) => readFileSync(join(dist, name), 'utf8').includes('ListObjectsV2Command'))).toEqual([]);
    expect(readFileSync(join(dist, 'adapters', 's3-store.mjs'), 'utf8')).toContain('ListObjectsV2Command');
    renameSync(join(dist, 'adapters'), join(dist, 'away'));
    const ran = await kit.run('run', kit.scenario('small', { holdS: 1 }), '--nodes', '1', '--json', '--artifacts', 'dir:small-store');
    expectPassed(ran.code, ran.out(), ran.err());
    const bucket = await kit.run('doctor', '--artifacts', `s3://${lab.bucket}`);
    renameSync(join(dist, 'away'), join(dist, 'adapters'));
    expect(bucket).toMatchObject({ code: 1 });
    expect(bucket.err()).toContain('s3-store.mjs');
    rmSync(join(kit.folder, 'small-store'), { recursive: true });
  });
});
