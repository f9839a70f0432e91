// Runs three real voters to the end, checks what stays in their data folders, and starts two of them again.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openStore } from '../../../node/adapters/store.ts';
import { createEntryCodec } from '../../../node/core/codec/entry-codec.ts';
import { RUN_FILES, readWindows } from '../../../node/runtime/run-folder.ts';
import { BATCH_LOG_FILE } from '../../../node/runtime/statistics/replica-runner.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const LISTEN = ['--listen', '/ip4/127.0.0.1/tcp/0'];

async function spooledNumbers(dataFolder: string, node: string): Promise<number[]> {
  const store = await openStore({ folder: join(dataFolder, 'store'), codec: createEntryCodec('unused'), verifyEntry: () => true });
  if (!store.ok) throw new Error(store.problems[0]?.message);
  const frames = await store.value.windows(node, 1, Number.MAX_SAFE_INTEGER);
  await store.value.close();
  return frames.map(({ number }) => number);
}

it('leaves no spools, and a voter that restarts keeps its report', { timeout: 3 * SWARM_TIMEOUT_MS }, async () => {
  const harness = await createSwarmHarness();
  onTestFinished(() => harness.close());
  const scenario = harness.scenario('finished', { holdS: 3 });
  const seed = harness.start('seed', '--scenario', scenario, '--expect-nodes', '1', '--seeds', '2', '--data', 'first', ...LISTEN);
  await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
  const ticket = seed.out().split('\n')[0]!;
  const joinBoth = () =>
    Promise.all([
      harness.run('join', ticket, '--as-seed', '--data', 'second', ...LISTEN),
      harness.run('join', ticket, '--data', 'node', ...LISTEN),
    ]);
  const [ends] = await Promise.all([joinBoth(), seed.ended]);

  const folders = ['first', 'second', 'node'].map((name) => join(harness.folder, name));
  expect(folders.filter((folder) => existsSync(join(folder, BATCH_LOG_FILE)))).toEqual([]);
  const windows = [...readWindows(join(harness.folder, 'first', 'report'))];
  const spooled = await spooledNumbers(join(harness.folder, 'node'), windows[0]!.node);
  expect(spooled).not.toContain(1);
  expect(spooled.at(-1)).toBe(windows.length);

  const readReports = () =>
    folders.map((folder) => ({
      windows: [...readWindows(join(folder, 'report'))].length,
      summary: readFileSync(join(folder, 'report', RUN_FILES.summary), 'utf8'),
    }));
  const reports = readReports();
  expect(reports.map((report) => report.windows)).toEqual(folders.map(() => windows.length));
  const secondEnds = await joinBoth();
  expect(secondEnds.map(({ code }) => code)).toEqual(ends.map(({ code }) => code));
  expect(readReports()).toEqual(reports);
});
