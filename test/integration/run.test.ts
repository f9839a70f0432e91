// Tests `quilt-swarm run` end to end with real processes: the planned load is delivered, the exit code matches the
// verdict, the run folder is complete, mistakes are found before anything starts, and no process is left behind.

import { existsSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { readWindows } from '../../node/runtime/run-folder.ts';
import { createSwarmHarness, nodeFolder, SWARM_TIMEOUT_MS, type SwarmHarness, seedFolder } from '../support/swarm/swarm-harness.ts';

/** The program signals itself, because a signal from a stalled test would find the run forming, and it would write a report. */
const INTERRUPT_ON_NEW_FOLDER = `import { watch } from 'node:fs';
delete process.env.NODE_OPTIONS;
const watcher = watch('runs').once('change', () => {
  watcher.close();
  process.kill(process.pid, 'SIGINT');
});`;

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
  harness.scenario('lost', { holdS: 1, url: 'http://nowhere.invalid:80' });
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

describe('run', () => {
  it('delivers what is planned, reports it and leaves nothing behind', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const requestsBefore = harness.target.stats().requests.total;
    const { code, out, err } = await harness.run(
      'run',
      harness.scenario('whole', { holdS: 3 }),
      '--nodes',
      '2',
      '--json',
      '--tag',
      'build=7',
    );
    expect(err()).toMatch(/^whole: 12 users for 4 s, 200 ms between requests$/m);
    const summary = JSON.parse(out()) as Summary;
    expect(summary.verdict).toMatchObject({ verdict: 'pass', exitCode: 0 });
    expect(code).toBe(0);
    expect(summary.load.total).toMatchObject({ livesDue: 12, started: 12, finished: 12, failed: 0, activePeak: 12 });
    expect(summary.run).toMatchObject({ scenario: 'whole', end: 'completed', tags: { build: '7' } });
    expect(summary.integrity.gaps).toEqual([]);
    expect(harness.target.stats().requests.total - requestsBefore).toBeGreaterThan(24);
    expect(harness.processes()).toEqual([]);
  });

  it('keeps all files that the report was built from', () => {
    const folder = harness.runFolder();
    for (const name of ['manifest.json', 'scenario.yaml', 'plan.json', 'windows.bin', 'summary.json', 'summary.txt', 'entries.jsonl']) {
      expect(existsSync(join(folder, name)), name).toBe(true);
    }
    const entries = readFileSync(join(folder, 'entries.jsonl'), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { kind: string; author: string });
    const kinds = new Set(entries.map(({ kind }) => kind));
    for (const kind of ['hello', 'vote', 'lead', 'roster', 'manifest', 'claim', 'ready', 'done', 'phase']) expect(kinds).toContain(kind);
    expect(new Set([...readWindows(folder)].map(({ node }) => node)).size).toBe(2);
    for (const node of [seedFolder(folder), nodeFolder(folder, 1), nodeFolder(folder, 2)]) {
      expect(readFileSync(join(node, 'node.log'), 'utf8')).toContain('"leaving"');
    }
  });

  it('stops cleanly as soon as it has a folder, and does not become the latest run', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const runs = join(harness.folder, 'runs');
    const latest = readlinkSync(join(runs, 'latest'));
    harness.environment.NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(INTERRUPT_ON_NEW_FOLDER)}`;
    const command = harness.start('run', harness.scenario('hasty', { holdS: 30 }), '--nodes', '1');
    delete harness.environment.NODE_OPTIONS;
    expect(await command.ended).toBe(105);
    expect(command.err()).toContain('stopped by a signal before it started');
    expect(readlinkSync(join(runs, 'latest'))).toBe(latest);
    expect(harness.processes()).toEqual([]);
  });

  it('fails with 99 when a threshold is not met', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const scenario = harness.scenario('strict', { holdS: 1, threshold: 'rate>0.5' });
    const { code, out } = await harness.run('run', scenario, '--no-color', '--quiet');
    expect(out()).toContain('FAIL');
    expect(code).toBe(99);
    expect(harness.processes()).toEqual([]);
  });

  it.each([
    ['an unknown flag', ['run', 'whole.yaml', '--nodse', '2'], '--nodes'],
    ['a missing scenario', ['run', 'nowhere.yaml'], 'the file nowhere.yaml does not exist'],
    ['an undeclared variable', ['run', 'whole.yaml', '-e', 'nobody=1'], 'nobody'],
    ['a target that does not resolve', ['run', 'lost.yaml'], 'nowhere.invalid'],
    ['a truncated ticket', ['join', 'quilt4-abcdefgh'], 'the ticket is incomplete'],
    ['a missing run folder', ['status', 'runs/none'], 'the run folder runs/none does not exist'],
  ])('rejects %s with 104 before anything starts', { timeout: SWARM_TIMEOUT_MS }, async (_title, args, expected) => {
    const { code, err } = await harness.run(...args);
    expect(err()).toContain(expected);
    expect(code).toBe(104);
    expect(harness.processes()).toEqual([]);
  });
});
