// Runs the CI jobs of docs/operate/ci.md as their servers would. The shell lines are extracted from the page's YAML and run by
// bash: each step of a GitHub job separately with its own summary file, and a GitLab job as one script.
// `my-service.yaml` loads a local target. `npm install --global` would need a registry, so `npm` is a script on PATH
// that does nothing, and `quilt-swarm` is a script that starts this checkout's program.

import { spawn } from 'node:child_process';
import { chmodSync, copyFileSync, existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { SaxesParser } from 'saxes';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { blocksOf } from '../../support/docs/docs.ts';
import { exitCodeOverBudget, expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

interface GitHubStep {
  readonly run?: string;
  readonly uses?: string;
  readonly if?: string;
  readonly with?: { readonly path: string };
}
interface GitHubJob {
  readonly jobs: { readonly load: { readonly steps: readonly GitHubStep[] } };
}
interface GitLabJob {
  readonly load: {
    readonly script: readonly string[];
    readonly artifacts: { readonly paths: string[]; readonly reports: { readonly junit: string[] } };
  };
}

const page = readFileSync(fileURLToPath(new URL('../../../docs/operate/ci.md', import.meta.url)), 'utf8');
const [github, gitlab] = blocksOf(page)
  .filter(({ language, heading }) => language === 'yml' && ['GitHub Actions', 'GitLab CI'].includes(heading))
  .map((block) => parse(block.text)) as [GitHubJob, GitLabJob];

async function setServiceTime(serviceTimeMs: number): Promise<void> {
  const settings = { method: 'PATCH', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ serviceTimeMs }) };
  expect((await fetch(`${harness.target.url}/api/settings`, settings)).status).toBe(200);
}

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
  const programs = {
    npm: 'test "$*" = "install --global the-program"',
    'quilt-swarm': `exec '${process.execPath}' '${harness.dist}/quilt-swarm.mjs' "$@"`,
  };
  mkdirSync(join(harness.folder, 'bin'));
  for (const [name, line] of Object.entries(programs)) {
    writeFileSync(join(harness.folder, 'bin', name), `#!/bin/sh\n${line}\n`);
    chmodSync(join(harness.folder, 'bin', name), 0o755);
  }
  harness.scenario('my-service', { endpoints: 30, holdS: 1, threshold: 'rate<0.5' });
  // Without a service time, the latency would consist of the machine's noise, and the comparison could be undecided.
  await setServiceTime(200);
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

/** Runs a script as both servers do: the first failing line ends it. */
async function bash(script: string, environment: Record<string, string> = {}): Promise<{ status: number | null; shown: string }> {
  const PATH = [join(harness.folder, 'bin'), process.env.PATH].join(delimiter);
  const env = { ...process.env, ...harness.environment, QUILT_SWARM: 'the-program', PATH, ...environment };
  const child = spawn('bash', ['-eo', 'pipefail', '-c', script], { cwd: harness.folder, env, stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  const [out, err, status] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
  return { status, shown: out + err };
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
  parser.write(readFileSync(join(harness.folder, path), 'utf8')).close();
  return { tests, failed };
}

it('the GitHub job passes, and its page has the result and the comparison', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const summaries: string[] = [];
  for (const [index, { run, uses }] of github.jobs.load.steps.entries()) {
    if (run === undefined) {
      expect(uses).toMatch(/^actions\/(checkout|upload-artifact)@v\d+$/);
      continue;
    }
    // Creates the baseline as the page describes for the first run of a new job.
    if (run.includes(' compare '))
      copyFileSync(join(harness.folder, 'runs', 'latest', 'summary.json'), join(harness.folder, 'baseline.json'));
    const summary = join(harness.folder, `step-${index}.md`);
    const { status, shown } = await bash(run, { GITHUB_STEP_SUMMARY: summary });
    if (run.includes('quilt-swarm ')) expectPassed(status, readSummaryText(join(harness.folder, 'runs', 'latest')), `${run}: ${shown}`);
    else expect(status, `${run}: ${shown}`).toBe(0);
    if (existsSync(summary)) summaries.push(readFileSync(summary, 'utf8'));
  }
  expect(summaries).toHaveLength(2);
  expect(summaries[0]).toMatch(/^### (PASS|INCONCLUSIVE|TAINTED): my-service\n[\s\S]*\| list \|/);
  expect(summaries[1]).toMatch(/^### (PASS|TAINTED): my-service compared with an earlier run\n[\s\S]*\| list p\(95\) \| \\<\+50% \|/);
  const uploadStep = github.jobs.load.steps.find(({ with: files }) => files !== undefined);
  expect(uploadStep?.if).toBe('always()');
  expect(globSync(uploadStep?.with?.path ?? '', { cwd: harness.folder }).map((path) => path.split('/').at(-1))).toContain('summary.json');
});

it('the GitLab job fails its budget when the service has become slow, and names the request', { timeout: SWARM_TIMEOUT_MS }, async () => {
  await setServiceTime(1000);
  const { script, artifacts } = gitlab.load;
  // The comparison is started separately, because the job would end before it when a busy machine taints the run.
  const before = await bash(script.slice(0, -1).join('\n'));
  expectPassed(before.status, readSummaryText(join(harness.folder, 'runs', 'latest')), before.shown);
  const { status, shown } = await bash(script.at(-1) ?? '');
  const [run = '', compared = ''] = artifacts.reports.junit;
  const summaries = [readFileSync(join(harness.folder, 'baseline.json'), 'utf8'), readSummaryText(join(harness.folder, 'runs', 'latest'))];
  expect(status, shown).toBe(exitCodeOverBudget(summaries, shown));
  expect(readJunitResults(run).tests).toBe(2);
  expect(readJunitResults(compared).failed).toContain('list p(95) <+50%');
  expect(shown).toMatch(/(FAIL|TAINTED) .*\n[\s\S]*✗ +list p\(95\) +<\+50%/);
  expect(artifacts.paths.flatMap((path) => globSync(path, { cwd: harness.folder })).length).toBeGreaterThan(1);
});
