// Tests a node's artifact upload at shutdown with a fake clock: a hanging or rejecting store delays the exit only up to
// a limit, the survey waits only for nodes that are still uploading, only artifacts are uploaded, and the summary
// reports what is missing.

import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createDirStore } from '../../../node/adapters/dir-store.ts';
import { withArtifacts } from '../../../node/results/measure/sections/artifacts.ts';
import { renderSummary } from '../../../node/results/present/terminal/summary.ts';
import type { ArtifactsSummary, Summary } from '../../../node/results/schemas/summary-types.ts';
import { LIST_NAME } from '../../../node/results/storage/artifacts/manifest.ts';
import { type ArtifactStore, storeFailure } from '../../../node/results/storage/artifacts/store.ts';
import { summarize } from '../../../node/results/summarize.ts';
import { createNodeArtifacts, type NodeArtifacts, UPLOAD_MS_MAX } from '../../../node/runtime/node-artifacts.ts';
import { createManualRuntimeClock, type ManualRuntimeClock } from '../../../tools/sim/runtime/manual-runtime-clock.ts';
import { sampleAggregate, sampleFacts } from '../../support/results/sample-run.ts';
import { until } from '../../support/until.ts';

let root: string;
let clock: ManualRuntimeClock;
let notes: string[];
let store: ArtifactStore;
const log = { info: () => {}, warn: () => {}, error: () => {}, flush: () => {}, tail: () => [] };
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'quilt-node-artifacts-'));
  clock = createManualRuntimeClock();
  notes = [];
  store = createDirStore({ path: join(root, 'store') });
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

/** Uses the layout of the seed of `run`, whose data folder is inside the run folder. */
function nodeOf(self: string): NodeArtifacts {
  const dataFolder = join(root, 'run', 'nodes', self);
  mkdirSync(dataFolder, { recursive: true });
  writeFileSync(join(dataFolder, 'node.log'), `log of ${self}\n`);
  const options = { store, everyMs: 3_600_000, random: () => 0.5 };
  const init = { artifacts: options, config: { self }, dataFolder, runFolder: { path: join(root, 'run') }, clock, log };
  const node = createNodeArtifacts(init, (_level, text) => notes.push(text));
  if (node === null) throw new Error('expected an artifact store');
  node.start('run');
  return node;
}

/** Advances the clock while awaiting `promise`, and fails if that takes longer than `msMax` of fake time. */
async function within<T>(promise: Promise<T>, msMax: number): Promise<T> {
  let isDone = false;
  const ended = promise.finally(() => {
    isDone = true;
  });
  const stopMs = clock.nowMs() + msMax;
  while (!isDone && clock.nowMs() < stopMs) {
    await clock.advance(500);
    // Let real file I/O proceed.
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  // Real disk I/O that has started may still need to finish.
  await until(`it ends within ${msMax} ms`, () => isDone, 2_000);
  return ended;
}

const summaryWith = (...nodes: [name: string, state: 'finished' | 'lost'][]): Summary => {
  const complete = summarize(sampleAggregate(), sampleFacts());
  const [sample] = complete.nodes;
  if (sample === undefined) throw new Error('the sample has nodes');
  return { ...complete, nodes: nodes.map(([name, state]) => ({ ...sample, node: name, name: `${name}-name`, state })) };
};
const gapsOf = (artifacts: ArtifactsSummary | null): string[] => (artifacts?.gaps ?? []).map(({ kind, name }) => `${kind} ${name}`);

describe('a node at shutdown', { timeout: 30_000 }, () => {
  it('waits a limited time for a hanging store, and only seconds when hurried', async () => {
    store = {
      ...store,
      putFile: (key, _path, { signal }) =>
        new Promise((resolve) => signal.addEventListener('abort', () => resolve(storeFailure('aborted', key, '')))),
    };
    const unhurried = nodeOf('patient');
    expect(unhurried.waitingFor()).toBeNull();
    const finishing = unhurried.finish();
    await until('it reports the pending file', () => unhurried.waitingFor()?.includes('1 file(s)') === true);
    await within(finishing, UPLOAD_MS_MAX + 60_000);
    expect(notes.join()).toContain('could not be uploaded');
    const hurried = nodeOf('hasty');
    expect(hurried.msMax()).toBeGreaterThan(UPLOAD_MS_MAX);
    hurried.hurry();
    expect(hurried.msMax()).toBeLessThan(10_000);
    await within(hurried.finish(), 5_000);
  });

  it('does not wait for a store that denies access', async () => {
    store = { ...store, putFile: async (key) => storeFailure('denied', key, 'ask an admin') };
    await within(nodeOf('stranger').finish(), 30_000);
    expect(notes.filter((note) => note.includes('ask an admin'))).toHaveLength(1);
  });

  it('uploads only its own artifacts, and no possible secrets', async () => {
    const data = join(root, 'run', 'nodes', 'seed');
    const files = ['run/facts.json', 'run/ticket', 'run/operator.key', 'run/nodes/other/node.log', 'run/dist/package.json'];
    const dataFiles = ['work/sim.log', 'store/000003.log', 'bundles/x/rows.csv', 'node.key'];
    for (const path of [...files.map((file) => join(root, file)), ...dataFiles.map((file) => join(data, file))]) {
      mkdirSync(join(path, '..'), { recursive: true });
      writeFileSync(path, 'x');
    }
    await within(nodeOf('seed').finish(), 5_000);
    const storedNames = readdirSync(join(root, 'store', 'run', 'seed'), { recursive: true }).map(String);
    const sources = storedNames.filter((name) => name.endsWith('.zst')).map((name) => name.replace(/\.\d+\.zst$/, ''));
    expect(sources.sort()).toEqual(['facts.json', 'nodes/seed/node.log', 'nodes/seed/work/sim.log']);
  });
});

describe('the survey', { timeout: 30_000 }, () => {
  it('waits for nodes that are still uploading, but not for lost or disconnected ones', async () => {
    const seed = nodeOf('seed');
    const slow = nodeOf('slow');
    const disconnected = nodeOf('dumb');
    await within(seed.finish(), 5_000);
    const summary = summaryWith(['seed', 'finished'], ['slow', 'finished'], ['dumb', 'finished'], ['lost', 'lost']);
    let isOver = false;
    const surveyed = seed.survey({ summary, peers: () => ['slow'], isAuthor: true }).finally(() => {
      isOver = true;
    });
    const untilMs = clock.nowMs() + 60_000;
    await until('a minute has passed, and only the uploading node is awaited', async () => {
      await clock.advance(500);
      return clock.nowMs() > untilMs && seed.waitingFor() === '1 other node is still uploading artifacts';
    });
    expect(isOver).toBe(false);
    await within(slow.finish(), 5_000);
    const artifacts = await within(surveyed, 60_000);
    expect(gapsOf(artifacts)).toEqual(['no-list dumb-name', 'no-list lost-name']);
    expect(readdirSync(join(root, 'store', 'run'))).toContain('artifacts.json');
    await within(disconnected.finish(), 5_000);
    expect(readdirSync(join(root, 'store', 'run', 'dumb'))).toContain(LIST_NAME);
  });

  it('does not wait if all other nodes are lost', async () => {
    const seed = nodeOf('seed');
    await within(seed.finish(), 5_000);
    const summary = summaryWith(['seed', 'finished'], ['lost', 'lost']);
    expect(gapsOf(await within(seed.survey({ summary, peers: () => ['lost'], isAuthor: true }), 5_000))).toEqual(['no-list lost-name']);
  });

  it('expects no artifacts from a scout', async () => {
    const seed = nodeOf('seed');
    await within(seed.finish(), 5_000);
    const sample = summaryWith(['seed', 'finished'], ['scout', 'finished']);
    const summary: Summary = { ...sample, nodes: sample.nodes.map((each) => (each.node === 'scout' ? { ...each, isScout: true } : each)) };
    expect(await within(seed.survey({ summary, peers: () => ['scout'], isAuthor: true }), 5_000)).toMatchObject({ gaps: [] });
  });

  it('waits for a lost node that has restarted', async () => {
    const [seed, back] = [nodeOf('seed'), nodeOf('back')];
    await within(seed.finish(), 5_000);
    const summary = summaryWith(['seed', 'finished'], ['back', 'lost']);
    const surveyed = seed.survey({ summary, peers: () => ['back'], restarted: ['back'], isAuthor: true });
    await until('the node is awaited', () => seed.waitingFor() === '1 other node is still uploading artifacts');
    await within(back.finish(), 5_000);
    expect(gapsOf(await within(surveyed, 60_000))).toEqual([]);
  });

  it('reports when it cannot list the store', async () => {
    const seed = nodeOf('seed');
    await within(seed.finish(), 5_000);
    store.list = async () => storeFailure('denied', 'no entry', 'ask an admin');
    const artifacts = await within(seed.survey({ summary: summaryWith(['seed', 'finished']), peers: () => [], isAuthor: false }), 5_000);
    expect(artifacts?.problem).toContain('no entry');
  });
});

describe('a summary with artifacts', () => {
  const complete: ArtifactsSummary = { store: 'dir:/x', files: 3, bytes: 1500, gaps: [], gapsLeftOut: 0, problem: null };
  const gap = (name: string) => ({ node: name, name, kind: 'absent', what: `run/${name}/a`, detail: '5 bytes are not in the store' });
  const summary = summaryWith(['seed', 'finished']);
  const rendered = (artifacts: ArtifactsSummary): string =>
    renderSummary(withArtifacts(summary, artifacts), { color: false, columns: 120 }).join('\n');

  it('has one line when nothing is missing, and no reason', () => {
    expect(rendered(complete)).toMatch(/ARTIFACTS +3 files, 1\.50 kB · nothing is missing\n {6}dir:\/x\n\n/);
    expect(withArtifacts(summary, complete).verdict).toEqual(summary.verdict);
  });

  it('lists missing artifacts once, and keeps the verdict', () => {
    const gaps = Array.from({ length: 8 }, (_, index) => gap(`n${index}`));
    const twice = withArtifacts(withArtifacts(summary, complete), { ...complete, gaps, gapsLeftOut: 2 });
    const again = withArtifacts(twice, { ...complete, gaps, gapsLeftOut: 2 });
    expect(again.verdict.reasons.filter(({ code }) => code === 'artifacts-missing')).toEqual([
      { code: 'artifacts-missing', level: 'note', message: 'artifacts are missing in dir:/x: 10 gaps from n0, n1, n2 and 5 more nodes' },
    ]);
    expect(again.verdict.exit).toBe(summary.verdict.exit);
    expect(rendered({ ...complete, gaps, gapsLeftOut: 2 })).toContain("4 more are in the store's artifacts.json");
  });

  it('reports that the artifacts are unverified if the store could not be listed', () => {
    expect(rendered({ ...complete, problem: 'no entry' })).toContain('the artifacts in dir:/x could not be verified: no entry');
  });
});
