// Tests the current program with the files that each public release wrote or accepted. Stored runs keep their verdict,
// JSON fields and values; scenarios keep their plans; tickets, launch records and baselines can be read; and every
// command, flag and exported name still exists. Each release's folder holds samples that the release itself produced.

import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { createLaunchJournal } from '../../bootstrap/launch-journal.ts';
import { decodeTicket } from '../../bootstrap/ticket.ts';
import { FULL_HELP } from '../../node/app/finish.ts';
import { OLDER_FLAGS } from '../../node/app/options/flag-aliases.ts';
import { readScenario, readScenarioFile } from '../../node/app/plan/read-scenario.ts';
import type { Result } from '../../node/base/errors.ts';
import { v8FlagsFastPath } from '../../node/base/fast-paths/v8-flags.ts';
import { renderProblems } from '../../node/base/yaml/problems.ts';
import { parseScoutFile } from '../../node/faults/scout/scout-file.ts';
import { makePlan } from '../../node/plan/plan.ts';
import type { ValidScenario } from '../../node/plan/scenario-types.ts';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { releasedPlanHash } from '../support/released-plan-hash.ts';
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
const FULL_TEXT = ['--summary-mode', 'full', ...NO_PAGE];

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

/** Computes the same version of the plan hash as `recordedHash`. Version 1 has no prefix. */
function planHashOf(read: Result<{ readonly scenario: ValidScenario }>, recordedHash: string): string {
  if (!read.ok) throw new Error(renderProblems(read.problems));
  return recordedHash.startsWith('v') ? makePlan(read.value.scenario).hash : releasedPlanHash(read.value.scenario);
}

const extractNumbers = (text: string): string[] => text.match(/\d+(?:[.,]\d+)*/g) ?? [];

/** Returns the names that a declaration file exports, and the paths of the modules that it exports whole. */
function exportsOf(declarations: string): string[] {
  const statements = declarations.matchAll(/^export (?:declare )?(?:abstract )?(?:\w+ )?(?:\{([^}]+)\}|\* from '(.+)'|(\w+))/gm);
  return [...statements].flatMap(([, list, module, name = '']) => list?.match(/\w+(?=\s*(?:,|$))/g) ?? [module ?? name]);
}

/** The short and long flags that a help text defines, and its environment variables. Descriptions are free to change. */
function parseFlags(help: string): string[] {
  const defined = [...help.matchAll(/^ {2}(?:(-\w), )?(--[a-z][\w-]+)/gm)].flatMap(([, short, long = '']) =>
    short ? [short, long] : [long],
  );
  return [...defined, ...[...help.matchAll(/env:\s+([A-Z][A-Z0-9_]+)/g)].map(([, name = '']) => name)];
}

/** The fields of a summary that hold prose. Their wording may change, but they must still exist. */
const PROSE = new Set(['message', 'text', 'help', 'example', 'why', 'hint', 'method']);
const withAnyWording = (json: string): Record<string, unknown> =>
  JSON.parse(json, (key, value) => (PROSE.has(key) && typeof value === 'string' ? expect.any(String) : value));

/** Steps can be nested without limit. */
const KEY_DEPTH_MAX = 7;

/** Returns the paths of the keys that a JSON Schema accepts, however it shares its definitions. */
function schemaKeysOf({ $defs = {}, ...root }: { $defs?: Record<string, unknown> }): string[] {
  const keys = new Set<string>();
  const followed = new Set<string>();
  const visit = (schema: unknown, path: string): void => {
    keys.add(path);
    if (typeof schema !== 'object' || schema === null || path.split('.').length > KEY_DEPTH_MAX) return;
    for (const [name, part] of Object.entries(schema)) {
      if (name === 'properties') for (const [key, inner] of Object.entries(part as object)) visit(inner, `${path}.${key}`);
      else if (name !== '$ref') visit(part, path);
      else if (!followed.has(`${path} ${part}`)) {
        followed.add(`${path} ${part}`);
        visit($defs[String(part).replace('#/$defs/', '')], path);
      }
    }
  };
  visit(root, '');
  return [...keys];
}

/** Helpers for the samples of one release. */
function samplesOf(release: string) {
  const path = (...names: string[]): string => join(folder, release, ...names);
  return { path, read: (...names: string[]): string => readFileSync(path(...names), 'utf8') };
}

it('prints the full summary if the environment selects it, unless the flag selects the compact one', async () => {
  const { path, read } = samplesOf('d10c96f');
  const report = async (...flags: string[]): Promise<string> =>
    (await runInProcess(['report', 'run', ...NO_PAGE, ...flags], { cwd: path(), env: { QUILT_SUMMARY_MODE: 'full' } })).stdout;
  expect(await report()).toBe(read('report.txt'));
  expect(await report('--summary-mode', 'compact')).toMatch(COMPACT_START);
});

describe.each(releases)('release %s', (release) => {
  const { path, read } = samplesOf(release);
  const { hash: recordedHash } = JSON.parse(read('run', 'plan.json')) as { hash: string };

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

  it('left a scenario that expands to the same plan', async () => {
    const { variables } = JSON.parse(read('run', 'started.json')) as { variables: Record<string, string> };
    expect(planHashOf(await readScenarioFile(path('run', 'scenario.yaml'), { variable: variables }), recordedHash)).toBe(recordedHash);
  });

  it('accepted scenarios that are still valid and still have the same plans', async () => {
    const names = readdirSync(path('scenarios')).filter((name) => name.endsWith('.yaml'));
    const hashOf = async (file: string): Promise<string> => {
      const source = { text: read('scenarios', file), file, folder: path('scenarios'), variables: {}, assumesPrograms: true };
      return planHashOf(await readScenario(source), recordedHash);
    };
    const hashes = await Promise.all(names.map(async (name) => [name, await hashOf(name)]));
    expect(Object.fromEntries(hashes)).toEqual(JSON.parse(read('plans.json')));
  });

  it.each(readdirSync(path('help')).map((name) => name.replace('.txt', '')))(
    'had a command %s whose flags still exist',
    async (command) => {
      const accepted = parseFlags(await quilt(folder, command, FULL_HELP)).flatMap((flag) => [flag, OLDER_FLAGS.get(flag) ?? flag]);
      expect(accepted).toEqual(expect.arrayContaining(parseFlags(read('help', `${command}.txt`))));
    },
  );
});

describe('release d10c96f only', () => {
  const { path, read } = samplesOf('d10c96f');

  it('left a run folder and an artifact store whose reports have the recorded text', async () => {
    expect(await quilt(path(), 'report', 'run', ...FULL_TEXT)).toBe(read('report.txt'));
    const report = await quilt(path(), 'report', 'dir:evidence', ...FULL_TEXT);
    expect(report.replaceAll(path('evidence'), 'evidence')).toBe(read('report-evidence.txt'));
  });

  it('left tickets and launch records that can be read', () => {
    const ticket = decodeTicket(read('ticket.txt'), 0);
    expect(ticket).toMatchObject({ ok: true, value: { swarmId: 's1', expectNodes: 3, witnesses: 1 } });
    const { records, problems } = createLaunchJournal(path('launches')).read();
    expect([records.length, problems]).toEqual([1, []]);
  });

  it('left a summary.json that --max-worse rejects with a hint, because it has no table of requests', async () => {
    const { status, stderr } = await run(path(), 'compare', join('run', 'summary.json'), 'run', '--max-worse', '10%');
    expect({ status, stderr }).toEqual({ status: 104, stderr: expect.stringContaining('give its run folder') });
  });
});

let currentSchemaKeys: Set<string> | undefined;

describe.each(releasesExcept('d10c96f'))('release %s, which had baselines and scouts,', (release) => {
  const { path, read } = samplesOf(release);

  it('printed a report whose JSON fields and measured values are still printed', async () => {
    expect(JSON.parse(await quilt(path(), 'report', 'run', '--json'))).toMatchObject(withAnyWording(read('report.json')));
    const printed = new Set(extractNumbers(`${reportOfProgram(path())} ${await quilt(path(), 'report', 'run', ...FULL_TEXT)}`));
    // The sum of the hidden requests depends on how many are shown.
    const released = read('report.txt').replace(/.* others, in summary.json.*/, '');
    expect(extractNumbers(released).filter((number) => !printed.has(number))).toEqual([]);
  });

  it('saved a baseline that a run can be compared with', async () => {
    const flags = ['--baseline', 'main', '--baselines', 'dir:baselines', '--max-worse', '10%', '--json'];
    const { budget } = JSON.parse(await quilt(path(), 'compare', 'run', ...flags));
    expect(budget.exit).toBe('pass');
    expect(budget.results.length).toBeGreaterThan(0);
  });

  it.each(readdirSync(path('scenarios', 'scouts')))('had a scout file %s that is still valid', (name) => {
    expect(parseScoutFile(read('scenarios', 'scouts', name), name)).toMatchObject({ ok: true });
  });

  it('had a JSON Schema whose keys are still accepted', async () => {
    currentSchemaKeys ??= new Set(schemaKeysOf(JSON.parse(await quilt(folder, 'validate', '--schema'))));
    const released = schemaKeysOf(JSON.parse(read('scenarios', 'scenario.schema.json')));
    expect(released).toContain('.groups.load.endpoints');
    expect(released.filter((key) => !currentSchemaKeys?.has(key))).toEqual([]);
  });
});

describe.each(releasesExcept('d10c96f', '2615698b'))('release %s, which had public modules,', (release) => {
  const { read } = samplesOf(release);
  // public-api.test.ts keeps this file equal to the current declarations.
  const modules = readFileSync(join(import.meta.dirname, 'public-api.txt'), 'utf8').split(/^# /m);

  it.each(['library/index', 'library/compliance', 'api/mediasoup', 'api/plugin', 'endpoints/script/public'])(
    'exported names from %s that still exist',
    (name) => {
      const current = exportsOf(modules.find((text) => text.startsWith(`node/${name}.ts\n`)) ?? '');
      const released = exportsOf(read('types', `${name}.d.ts.txt`));
      expect(released).not.toEqual([]);
      expect(released.filter((exported) => !current.includes(exported))).toEqual([]);
    },
  );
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
