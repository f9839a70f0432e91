// Runs the CI jobs of docs/operate/ci.md as their servers would, each in a new folder with only the page's scenario and any
// committed baseline. Each step of a GitHub job runs separately with its own summary file. `npm install --global` would need
// a registry, so `npm` is a script on PATH that only checks its arguments.

import { cpSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SaxesParser } from 'saxes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { EXIT } from '../../../node/base/errors.ts';
import type { Block } from '../../support/docs/docs.ts';
import { createExampleFolder, type ExampleFolder, printedBlocks } from '../../support/docs/printed-example.ts';
import { exitCodeOverBudget, expectFailed, expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

interface GitHubStep {
  readonly run?: string;
  readonly uses?: string;
  readonly if?: string;
  readonly with?: { readonly path: string };
}
interface GitHubWorkflow {
  readonly on: string;
  readonly jobs: { readonly load: { readonly steps: readonly GitHubStep[] } };
}
interface GitLabPipeline {
  readonly load: {
    readonly script: readonly string[];
    readonly artifacts: { readonly when: string; readonly paths: string[]; readonly reports: { readonly junit: string[] } };
  };
}
interface Job {
  /** The steps that install the program, run the load, and save or compare with the baseline. */
  readonly scripts: readonly string[];
  readonly artifacts: string[];
}

const ARCHIVE = 'the-program';
const BASELINE = 'baselines/main.json';
let harness: SwarmHarness;
let blocks: Block[];

beforeAll(async () => {
  harness = await createSwarmHarness();
  blocks = printedBlocks('ci', new URL(harness.target.url).port);
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

const definitionOf = (server: string): unknown => parse(blocks.find(({ heading }) => heading === server)?.text ?? '');

function githubJob(): Job {
  const { on, jobs } = definitionOf('GitHub Actions') as GitHubWorkflow;
  const { steps } = jobs.load;
  expect(on).toBe('push');
  for (const { uses } of steps.filter(({ run }) => run === undefined))
    expect(uses).toMatch(/^actions\/(checkout|setup-node|upload-artifact)@v\d+$/);
  const upload = steps.at(-1);
  expect(upload?.if).toBe('always()');
  const scripts = steps.flatMap(({ run }) => run?.replace('${{ vars.QUILT_SWARM }}', ARCHIVE) ?? []);
  return { scripts, artifacts: upload?.with?.path.split('\n') ?? [] };
}

function gitlabJob(): Job {
  const { script, artifacts } = (definitionOf('GitLab CI') as GitLabPipeline).load;
  expect(artifacts).toMatchObject({ when: 'always', reports: { junit: ['run.xml', 'compared.xml'] } });
  return { scripts: script, artifacts: artifacts.paths };
}

/** Without a service time, the latency would consist of the machine's noise, and a comparison could be undecided. */
async function setService(serviceTimeMs: number, errorRate = 0): Promise<void> {
  const body = JSON.stringify({ serviceTimeMs, errorRate });
  const settings = { method: 'PATCH', headers: { 'content-type': 'application/json' }, body };
  expect((await fetch(`${harness.target.url}/api/settings`, settings)).status).toBe(200);
}

const checkOut = (): ExampleFolder => createExampleFolder(harness, blocks, { npm: `test "$*" = "install --global ${ARCHIVE}"` });
const summaryIn = ({ path }: ExampleFolder): string => readSummaryText(join(path, 'runs', 'latest'));
const readIn = ({ path }: ExampleFolder, name: string): string => readFileSync(join(path, name), 'utf8');
const artifactsOf = ({ artifacts }: Job, { path }: ExampleFolder): string[] => globSync(artifacts, { cwd: path }).sort();

const runStep = (job: Job, folder: ExampleFolder, index: number) =>
  folder.bash(job.scripts[index] ?? 'false', { QUILT_SWARM: ARCHIVE, GITHUB_STEP_SUMMARY: join(folder.path, `step-${index}.md`) });

async function installAndLoad(job: Job, folder: ExampleFolder): ReturnType<typeof runStep> {
  expect(await runStep(job, folder, 0)).toEqual({ status: 0, shown: '' });
  return runStep(job, folder, 1);
}

/** The last step also follows a run that a busy machine has tainted, where a real job would end. */
async function runJob(job: Job, folder: ExampleFolder): ReturnType<typeof runStep> {
  const { status, shown } = await installAndLoad(job, folder);
  expectPassed(status, summaryIn(folder), shown);
  expect(job.scripts).toHaveLength(3);
  return runStep(job, folder, 2);
}

/** Returns the names of the tests that a CI server would show as failed. */
function readJunitResults(path: string): { tests: number; failed: string[] } {
  const failed: string[] = [];
  let name = '';
  let tests = 0;
  const parser = new SaxesParser();
  parser.on('opentag', ({ name: tag, attributes }) => {
    if (tag === 'testcase') [name, tests] = [attributes.name ?? '', tests + 1];
    if (tag === 'failure') failed.push(name);
  });
  parser.write(readFileSync(path, 'utf8')).close();
  return { tests, failed };
}

function expectStepSummaries(folder: ExampleFolder): void {
  expect(readIn(folder, 'step-1.md')).toMatch(/^### (PASS|INCONCLUSIVE|TAINTED): my-service\n[\s\S]*\| list \|/);
  expect(readIn(folder, 'step-2.md')).toMatch(
    /^### (FAIL|TAINTED): my-service compared with an earlier run\n[\s\S]*\| list p\(95\) \| \\<\+50% \|/,
  );
}

function expectTestReports({ path }: ExampleFolder): void {
  expect(readJunitResults(join(path, 'run.xml')).tests).toBe(2);
  expect(readJunitResults(join(path, 'compared.xml')).failed).toContain('list p(95) <+50%');
}

describe.each([
  ['GitHub', githubJob, expectStepSummaries],
  ['GitLab', gitlabJob, expectTestReports],
] as const)('the %s job', { timeout: 2 * SWARM_TIMEOUT_MS }, (_server, jobOf, expectResults) => {
  it('saves a baseline at first, then passes an unchanged service and fails a slow one', async () => {
    const [job, first, slow] = [jobOf(), checkOut(), checkOut()];
    await setService(200);
    const saved = await runJob(job, first);
    // A tainted run is saved only by force.
    if (JSON.parse(summaryIn(first)).verdict.exitCode === EXIT.generatorOverloaded)
      await first.bash('quilt-swarm baseline save main --force');
    else expect(saved.status, saved.shown).toBe(0);
    expect(artifactsOf(job, first)).toEqual(['baselines', 'report.html']);

    const unchanged = await runStep(job, first, 2);
    expectPassed(unchanged.status, summaryIn(first), unchanged.shown);
    expect(unchanged.shown.split('\n').length, unchanged.shown).toBeLessThan(30);

    cpSync(join(first.path, BASELINE), join(slow.path, BASELINE));
    await setService(1000);
    const { status, shown } = await runJob(job, slow);
    expect(status, shown).toBe(exitCodeOverBudget([summaryIn(first), summaryIn(slow)], shown));
    expect(shown).toMatch(/✗ +list p\(95\) +<\+50%/);
    expectResults(slow);
    expect(readIn(slow, BASELINE)).toBe(readIn(first, BASELINE));
  });

  it('keeps the report when a threshold fails', async () => {
    const [job, folder] = [jobOf(), checkOut()];
    await setService(200, 0.2);
    const { status, shown } = await installAndLoad(job, folder);
    expectFailed(status, summaryIn(folder), 'threshold-failed', shown);
    expect(artifactsOf(job, folder)).toEqual(['report.html']);
    expect(readIn(folder, 'report.html')).toContain('<svg');
  });
});
