// Tests the creation of run folders.

import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { expect, it, onTestFinished } from 'vitest';
import { createRunFolder, dropRunFolder, isIncompleteRunFolder, openRunFolder, retireRunFolder } from '../../../node/runtime/run-folder.ts';

function makeParent(): string {
  const parent = mkdtempSync(join(tmpdir(), 'quilt-runs-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  return parent;
}

it('names the folder of a scenario without Latin letters', () => {
  expect(basename(createRunFolder(makeParent(), '会議', 0))).toBe('1970-01-01T00-00-00-run');
});

it('leaves no folder, and keeps the latest run, if the disk is full at the start', () => {
  const parent = makeParent();
  const earlier = basename(createRunFolder(parent, 'smoke', 0));
  const failToWrite = () => {
    throw new Error('ENOSPC');
  };
  expect(() => createRunFolder(parent, 'smoke', 60_000, failToWrite)).toThrow('ENOSPC');
  expect(readdirSync(parent)).toEqual([earlier, 'latest']);
  expect(readlinkSync(join(parent, 'latest'))).toBe(earlier);
});

it.each([
  ['manifest.json', false],
  ['plan.json', true],
  ['windows.bin', true],
  ['summary.json', true],
])('keeps a folder that has only %s: %s', (file, isKept) => {
  const folder = createRunFolder(makeParent(), 'smoke', 0);
  openRunFolder(folder).close();
  writeFileSync(join(folder, file), '{}');
  expect(isIncompleteRunFolder(folder)).toBe(!isKept);
});

it('points latest at each new run, and back when a run is dropped', () => {
  const parent = makeParent();
  const [first, second] = [createRunFolder(parent, 'smoke', 0), createRunFolder(parent, 'smoke', 0)];
  expect(readlinkSync(join(parent, 'latest'))).toBe(`${basename(first)}-2`);
  dropRunFolder(second);
  expect(readlinkSync(join(parent, 'latest'))).toBe(basename(first));
  expect(readdirSync(first)).toEqual(['.gitignore', 'nodes']);
  dropRunFolder(first);
  expect(readdirSync(parent)).toEqual([]);
});

it('gives each of several runs that start in the same second a folder of its own', async () => {
  const parent = join(makeParent(), 'team', 'runs');
  const [threads, runs] = [3, 100];
  const source = `
    const { parentPort, workerData: { url, parent, arrivals } } = require('node:worker_threads');
    import(url).then(({ createRunFolder }) => {
      Atomics.add(arrivals, 0, 1);
      while (Atomics.load(arrivals, 0) < ${threads});
      parentPort.postMessage(Array.from({ length: ${runs} }, () => createRunFolder(parent, 'smoke', 0)));
    });`;
  const url = new URL('../../../node/runtime/run-folder.ts', import.meta.url).href;
  const workerData = { url, parent, arrivals: new Int32Array(new SharedArrayBuffer(4)) };
  const workers = Array.from({ length: threads }, () => new Worker(source, { eval: true, workerData }));
  onTestFinished(() => Promise.all(workers.map((worker) => worker.terminate())).then(() => undefined));
  const folders = await Promise.all(workers.map((worker) => once(worker, 'message')));
  expect(new Set(folders.flat(2)).size).toBe(threads * runs);
}, 60_000);

it('keeps the previous link if the new one cannot be created', () => {
  const parent = makeParent();
  const earlier = createRunFolder(parent, 'smoke', 0);
  createRunFolder(parent, 'smoke', 60_000, (path) => writeFileSync(join(path, 'latest.tmp'), ''));
  expect(readlinkSync(join(parent, 'latest'))).toBe(basename(earlier));
});

it('leaves a folder named latest alone', () => {
  const parent = makeParent();
  mkdirSync(join(parent, 'latest', 'notes'), { recursive: true });
  expect(readdirSync(createRunFolder(parent, 'smoke', 0))).toEqual(['.gitignore', 'nodes']);
  expect(readdirSync(join(parent, 'latest'))).toEqual(['notes']);
});

it('never makes a run that did not start, or a folder of the user, the latest', () => {
  const parent = makeParent();
  const latest = (): string => join(parent, readlinkSync(join(parent, 'latest')));
  const real = createRunFolder(parent, 'real', 1000);
  mkdirSync(join(parent, 'saved'));
  retireRunFolder(createRunFolder(parent, 'unstarted', 2000));
  dropRunFolder(createRunFolder(parent, 'refused', 3000));
  expect(latest()).toBe(real);
});
