// Opens the data that each release stored. Each release's folder holds samples that the release itself wrote.

import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { createLaunchJournal } from '../../bootstrap/launch-journal.ts';
import { v8FlagsFastPath } from '../../node/base/fast-paths/v8-flags.ts';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { runInProcess } from '../support/run-command.ts';
import { builtProgram } from '../support/shared-build.ts';

const entry = await builtProgram();

/** Commands write into the folders that they open, so they get copies. */
const copies = realpathSync(mkdtempSync(join(tmpdir(), 'quilt-released-')));
for (const name of ['released', 'percent-limit']) cpSync(join(import.meta.dirname, name), join(copies, name), { recursive: true });
afterAll(() => rmSync(copies, { recursive: true, force: true }));

const folder = join(copies, 'released');
const releases = readdirSync(folder);
/** Tests name the releases that lack a feature, so that a new release must bring every kind of sample. */
const releasesExcept = (...older: string[]): string[] => releases.filter((release) => !older.includes(release));

/** Discards the HTML page, so that no test finds a file that another one wrote. */
const NO_PAGE = ['--out', 'html=/dev/null'];
/** The compact summary begins with the load, and the full one with the verdict. */
const COMPACT_START = /^\n {2}\w+: .* for \d+ s/;

const run = (cwd: string, ...args: string[]) => runInProcess(args, { cwd });

/** Tests that need the same command share its output. */
const outputs = new Map<string, string>();

/** Runs a command and returns its output. Fails with the error output if the command fails. */
async function quilt(cwd: string, ...args: string[]): Promise<string> {
  const key = JSON.stringify([cwd, args]);
  const earlier = outputs.get(key);
  if (earlier !== undefined) return earlier;
  const { status, stdout, stderr } = await run(cwd, ...args);
  expect(status, stderr).toBe(0);
  outputs.set(key, stdout);
  return stdout;
}

/** Returns what the whole program prints for `report run`. An empty variable must count as one that is not set. */
function reportOfProgram(cwd: string): string {
  const earlier = outputs.get(cwd);
  if (earlier !== undefined) return earlier;
  const env = { ...process.env, QUILT_SUMMARY_MODE: '' };
  const { status, stdout, stderr } = spawnSync(process.execPath, [entry, 'report', 'run', ...NO_PAGE], { cwd, env, encoding: 'utf8' });
  expect(status, stderr).toBe(0);
  outputs.set(cwd, stdout);
  return stdout;
}

/** The fields of a summary that hold prose. Their wording may change, but they must still exist. */
const PROSE = new Set(['message', 'text', 'help', 'example', 'why', 'hint', 'method']);
const withAnyWording = (json: string): Record<string, unknown> =>
  JSON.parse(json, (key, value) => (PROSE.has(key) && typeof value === 'string' ? expect.any(String) : value));

/** Helpers for the samples of one release. */
function samplesOf(release: string) {
  const path = (...names: string[]): string => join(folder, release, ...names);
  return { path, read: (...names: string[]): string => readFileSync(path(...names), 'utf8') };
}

it('prints the full summary if the environment selects it, unless the flag selects the compact one', async () => {
  const { path } = samplesOf('d10c96f');
  const report = async (...flags: string[]): Promise<string> =>
    (await runInProcess(['report', 'run', ...NO_PAGE, ...flags], { cwd: path(), env: { QUILT_SUMMARY_MODE: 'full' } })).stdout;
  expect(await report()).toMatch(/^\s*PASS/);
  expect(await report('--summary-mode', 'compact')).toMatch(COMPACT_START);
});

describe.each(releases)('release %s', (release) => {
  const { path, read } = samplesOf(release);

  it('left a run folder that the whole program reports, with the compact summary by default', () => {
    expect(reportOfProgram(path())).toMatch(COMPACT_START);
  });

  it('left a run folder with the same verdict, fields and values', async () => {
    expect(JSON.parse(await quilt(path(), 'report', 'run', '--json'))).toMatchObject(withAnyWording(read('run', 'summary.json')));
  });

  it('left an artifact store with the same verdict, fields and values', async () => {
    // These two fields describe the location that the report was read from.
    const { files: _files, artifacts: _artifacts, ...summary } = withAnyWording(read('run', 'summary.json'));
    expect(JSON.parse(await quilt(path(), 'report', 'dir:evidence', '--json'))).toMatchObject(summary);
  });

  it('left a run that can be the baseline of --max-worse', async () => {
    const { budget } = JSON.parse(await quilt(path(), 'compare', 'run', 'dir:evidence', '--max-worse', '10%', '--json'));
    expect(budget.exit).toBe('pass');
    expect(budget.results).toContainEqual(expect.objectContaining({ what: expect.stringContaining('p(95)'), state: 'pass' }));
  });
});

describe('release d10c96f only', () => {
  const { path } = samplesOf('d10c96f');

  it('left launch records that can be read', () => {
    const { records, problems } = createLaunchJournal(path('launches')).read();
    expect([records.length, problems]).toEqual([1, []]);
  });

  it('left a summary.json that --max-worse rejects with a hint, because it has no table of requests', async () => {
    const { status, stderr } = await run(path(), 'compare', join('run', 'summary.json'), 'run', '--max-worse', '10%');
    expect({ status, stderr }).toEqual({ status: 104, stderr: expect.stringContaining('give its run folder') });
  });
});

describe.each(releasesExcept('d10c96f'))('release %s, which had baselines,', (release) => {
  const { path, read } = samplesOf(release);

  it('printed a report whose JSON fields and measured values are still printed', async () => {
    expect(JSON.parse(await quilt(path(), 'report', 'run', '--json'))).toMatchObject(withAnyWording(read('report.json')));
  });

  it('saved a baseline that a run can be compared with', async () => {
    const flags = ['--baseline', 'main', '--baselines', 'dir:baselines', '--max-worse', '10%', '--json'];
    const { budget } = JSON.parse(await quilt(path(), 'compare', 'run', ...flags));
    expect(budget.exit).toBe('pass');
    expect(budget.results.length).toBeGreaterThan(0);
  });
});

describe.each(releasesExcept('d10c96f', '2615698b', 'e9befba5'))('release %s, which had example sessions,', (release) => {
  const { path, read } = samplesOf(release);

  it.each(['run', 'dir:evidence'])('left sessions in %s that are listed as before', async (location) => {
    expect(await quilt(path(), 'examples', location)).toBe(read('examples.txt').replace('examples run', `examples ${location}`));
  });
});

describe.each(releasesExcept('d10c96f', '2615698b', 'e9befba5', 'e850f7f9'))('release %s, which had server logs,', (release) => {
  const { path, read } = samplesOf(release);

  it.each(['run', 'dir:evidence'])('left a log in %s that is printed as before', async (location) => {
    // The command stops the growth of V8's young generation, which would slow down the other files of this process.
    onTestFinished(() => v8FlagsFastPath.get()?.setSemiSpaceGrowth(2));
    expect(await quilt(path(), 'logs', location, '--log', 'errors')).toBe(read('logs.txt'));
  });
});

// Both releases ran `sip_rtp_bitrate: max<1.2` and `http_req_failed: rate<5`, and read those limits differently.
describe('a stored run whose limits the releases read differently', () => {
  it.each([
    ['d10c96f', 'run', 'pass', [1.2, 5]],
    ['d10c96f', 'dir:evidence', 'pass', [1.2, 5]],
    ['2615698b', 'run', 'thresholdFailed', [0.012, 0.05]],
  ])('keeps the verdict of %s, read from %s', async (release, location, exit, limits) => {
    const report = await quilt(join(copies, 'percent-limit', release), 'report', location, '--json');
    const { verdict, thresholds } = JSON.parse(report) as Summary;
    expect([verdict.exit, thresholds.map(({ limit }) => limit)]).toEqual([exit, limits]);
  });

  it('is compared across the releases by request, without a warning that the load differed', async () => {
    const runs = ['d10c96f', '2615698b'].map((release) => join(release, 'run'));
    const { stdout } = await run(join(copies, 'percent-limit'), 'compare', ...runs, '--max-worse', '10%');
    expect(stdout).toContain('home p(95)');
    expect(stdout).not.toContain('plans differ');
  });
});
