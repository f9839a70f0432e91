// Opens the results that each release stored. A run folder and an artifact store give the stored verdict and every stored
// value, wording included. Baselines still compare, and examples and logs print. The releases themselves wrote the samples.

import { cpSync, mkdtempDisposableSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { readStartRecord, rerunArgs } from '../../node/app/report/start-record.ts';
import { EXIT } from '../../node/base/errors.ts';
import { v8FlagsFastPath } from '../../node/base/fast-paths/v8-flags.ts';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { runInProcess } from '../support/run-command.ts';

/** Commands write into the folders that they open, so they get copies. */
const copies = mkdtempDisposableSync(join(realpathSync(tmpdir()), 'quilt-released-'));
cpSync(join(import.meta.dirname, 'released'), copies.path, { recursive: true });
afterAll(() => copies.remove());

const releases = readdirSync(copies.path);
/** Tests name the releases that lack a feature, so that a new release must bring every kind of sample. */
const releasesExcept = (...older: string[]): string[] => releases.filter((release) => !older.includes(release));

/** The compact summary begins with the load, and the full one with the verdict. */
const COMPACT_START = /^\n {2}\w+: .* for \d+ s/;
const FULL_START = /^\s*PASS/;

/** `sample` is a folder below test/golden/released. */
const run = (sample: string, ...args: string[]) => runInProcess(args, { cwd: join(copies.path, sample) });
const read = (sample: string, file: string): string => readFileSync(join(copies.path, sample, file), 'utf8');

/** Returns the output of a command that must succeed. */
async function quilt(sample: string, ...args: string[]): Promise<string> {
  const { status, stdout, stderr } = await run(sample, ...args);
  expect(status, stderr).toBe(EXIT.pass);
  return stdout;
}

const reports = new Map<string, Promise<Summary>>();
const reportOf = (sample: string, location: string): Promise<Summary> =>
  reports.getOrInsertComputed(`${sample} ${location}`, () => quilt(sample, 'report', location, '--json').then(JSON.parse));

/** Returns the sums of the counters and the number of samples of the trends, which no change of a method affects. */
function countsOf({ categories }: Summary): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { metric, tags, values } of categories.flatMap(({ metrics }) => metrics)) {
    const name = [metric, ...Object.values(tags)].join();
    if (values.kind === 'counter') counts[name] = values.sum;
    if (values.kind === 'trend') counts[name] = values.count;
  }
  return counts;
}

const FAILED_RUNS = releasesExcept('d10c96f', '2615698b', 'e9befba5', 'e850f7f9', '411175e4').map((release) => `${release}/failed`);
const PERCENT_LIMIT_RUNS = ['d10c96f/percent-limit', '2615698b/percent-limit'];

describe('the verdict and every stored value', () => {
  it.each([...releases, ...FAILED_RUNS, ...PERCENT_LIMIT_RUNS])('are read from the run folder of %s', async (sample) => {
    const stored: Summary = JSON.parse(read(sample, 'run/summary.json'));
    const report = await reportOf(sample, 'run');
    expect(report.verdict).toEqual(stored.verdict);
    expect(report).toMatchObject(stored);
  });

  it.each([...releases, ...FAILED_RUNS])('are read from the artifact store of %s', async (sample) => {
    // These two fields describe the location that the report is read from.
    const { files: _files, artifacts: _artifacts, ...stored }: Summary = JSON.parse(read(sample, 'run/summary.json'));
    const report = await reportOf(sample, 'dir:evidence');
    expect(report.verdict).toEqual(stored.verdict);
    expect(report).toMatchObject(stored);
  });
});

describe.each(releases)('the run of release %s', (release) => {
  it('is shown as a compact summary and as a page', async () => {
    expect(await quilt(release, 'report', 'run', '--out', 'html=page.html')).toMatch(COMPACT_START);
    expect(read(release, 'page.html')).toContain(JSON.parse(read(release, 'run/manifest.json')).runId);
  });

  // The stored values would hide a fault in reading the windows, from which comparisons and pages are made.
  it('has windows that give the stored counts without the summary', async () => {
    const stored: Summary = JSON.parse(read(release, 'run/summary.json'));
    const folder = join(copies.path, release);
    cpSync(join(folder, 'run'), join(folder, 'windows'), { recursive: true, filter: (path) => !path.endsWith('summary.json') });
    expect(countsOf(stored)).toHaveProperty('http_reqs');
    expect(countsOf(await reportOf(release, 'windows'))).toMatchObject(countsOf(stored));
  });

  it('can be the baseline of --max-worse', async () => {
    const { budget } = JSON.parse(await quilt(release, 'compare', 'run', 'dir:evidence', '--max-worse', '10%', '--json'));
    expect(budget.exit).toBe('pass');
    expect(budget.results).toContainEqual(expect.objectContaining({ what: expect.stringContaining('p(95)'), state: 'pass' }));
  });
});

it.each([
  { mode: 'full', flags: [], start: FULL_START },
  { mode: 'compact', flags: ['--summary-mode', 'compact'], start: COMPACT_START },
])('prints the $mode summary with QUILT_SUMMARY_MODE=full and the flags $flags', async ({ flags, start }) => {
  const options = { cwd: join(copies.path, 'd10c96f'), env: { QUILT_SUMMARY_MODE: 'full' } };
  expect((await runInProcess(['report', 'run', '--out', 'html=/dev/null', ...flags], options)).stdout).toMatch(start);
});

it('rejects the summary.json of release d10c96f for --max-worse with a hint, because it has no table of requests', async () => {
  const { status, stderr } = await run('d10c96f', 'compare', 'run/summary.json', 'run', '--max-worse', '10%');
  expect({ status, stderr }).toEqual({ status: EXIT.badConfiguration, stderr: expect.stringContaining('give its run folder') });
});

describe.each(releasesExcept('d10c96f'))('release %s, which had baselines,', (release) => {
  it('printed a JSON report whose values are all still printed', async () => {
    expect(await reportOf(release, 'run')).toMatchObject(JSON.parse(read(release, 'report.json')));
  });

  it('saved a baseline that a run can be compared with', async () => {
    const flags = ['--baseline', 'main', '--baselines', 'dir:baselines', '--max-worse', '10%', '--json'];
    const { budget } = JSON.parse(await quilt(release, 'compare', 'run', ...flags));
    expect(budget.exit).toBe('pass');
    expect(budget.results).toContainEqual(expect.objectContaining({ what: expect.stringContaining('p(95)'), state: 'pass' }));
  });
});

describe.each(releasesExcept('d10c96f', '2615698b', 'e9befba5'))('release %s, which had example sessions,', (release) => {
  it.each(['run', 'dir:evidence'])('left sessions in %s that are listed as before', async (location) => {
    expect(await quilt(release, 'examples', location)).toBe(read(release, 'examples.txt').replace('examples run', `examples ${location}`));
  });
});

describe.each(releasesExcept('d10c96f', '2615698b', 'e9befba5', 'e850f7f9'))('release %s, which had server logs,', (release) => {
  it.each(['run', 'dir:evidence'])('left a log in %s that is printed as before', async (location) => {
    // The command stops the growth of V8's young generation, which would slow down the other files of this process.
    onTestFinished(() => v8FlagsFastPath.get()?.setSemiSpaceGrowth(2));
    expect(await quilt(release, 'logs', location, '--log', 'errors')).toBe(read(release, 'logs.txt'));
  });
});

// It was started with `--max-wall`, and its scenario has `retryPause`, `steadyOver`, `share` and `${endpoint.life}`.
describe('the failed run of release a6e31f57, which used names that no longer exist,', () => {
  const sample = 'a6e31f57/failed';

  it.each(['run', 'dir:evidence'])('has breached its own and a default threshold, according to %s', async (location) => {
    const { verdict, thresholds, defaultThresholds = [] } = await reportOf(sample, location);
    expect(verdict).toMatchObject({ verdict: 'fail', exit: 'thresholdFailed', exitCode: 99 });
    expect([...thresholds, ...defaultThresholds].filter(({ state }) => state !== 'pass')).toMatchObject([
      { selector: 'http_reqs', expression: 'count>10000', observed: 234, state: 'fail' },
      { selector: 'broken_requests', expression: 'count==0', observed: 1, state: 'fail' },
    ]);
  });

  it('is shown as failed, without a warning', async () => {
    const stdout = expect.stringMatching(/^ {2}FAIL .*"missing".* exit 99$/m);
    expect(await run(sample, 'report', 'run')).toEqual({ status: EXIT.pass, stdout, stderr: '' });
  });

  it('lists its failed sessions', async () => {
    expect(await quilt(sample, 'examples', 'run')).toContain('404');
  });

  it("is repeated with today's flags", () => {
    const record = readStartRecord(join(copies.path, sample, 'run'));
    expect(record && rerunArgs(record).join(' ')).toBe('run failing.yaml --nodes 1 --max-run-time 2m --artifacts dir:evidence');
  });
});

// Both releases ran `sip_rtp_bitrate: max<1.2` and `http_req_failed: rate<5`, and read those limits differently.
describe('a stored run whose limits the releases read differently', () => {
  it.each([
    ['d10c96f', 'run', 'pass', [1.2, 5]],
    ['d10c96f', 'dir:evidence', 'pass', [1.2, 5]],
    ['2615698b', 'run', 'thresholdFailed', [0.012, 0.05]],
  ])('keeps the verdict of %s, read from %s', async (release, location, exit, limits) => {
    const { verdict, thresholds } = await reportOf(`${release}/percent-limit`, location);
    expect([verdict.exit, thresholds.map(({ limit }) => limit)]).toEqual([exit, limits]);
  });

  it('is compared across the releases by request, without a warning that the load differed', async () => {
    const { stdout } = await run('.', 'compare', ...PERCENT_LIMIT_RUNS.map((sample) => `${sample}/run`), '--max-worse', '10%');
    expect(stdout).toContain('home p(95)');
    expect(stdout).not.toContain('plans differ');
  });
});
