// Runs the examples of docs/operate/console-api.md against a real console, in the order of the page: curl from the token to
// the exit code, the script that judges a run, and the live socket beside it. Only the console's port is another one.

import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import type { StartedRun } from '../../../node/console/protocol.ts';
import { summarySchema as summary } from '../../../node/results/schemas/summary.ts';
import { blocksOf } from '../../support/docs/docs.ts';
import { needs } from '../../support/prerequisites.ts';
import { exitCodeFor, expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const page = readFileSync(fileURLToPath(new URL('../../../docs/operate/console-api.md', import.meta.url)), 'utf8');
const examples = (language: string): string[] => blocksOf(page).flatMap((block) => (block.language === language ? [block.text] : []));

let harness: SwarmHarness;
let origin: string;
let token: string;
beforeAll(async () => {
  harness = await createSwarmHarness();
  const consoleCommand = harness.start('console', '--listen', '0', '--operator-token');
  await until('there is a token', () => consoleCommand.out().split('\n').length > 2, SWARM_TIMEOUT_MS);
  const [link = '', line = ''] = consoleCommand.out().split('\n');
  origin = new URL(link).origin;
  token = line;
  writeFileSync(join(harness.folder, 'console.txt'), consoleCommand.out());
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

interface ProcessResult {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Runs a program, and kills it if it does not exit in time. */
function run(program: string, args: readonly string[]): Promise<ProcessResult> {
  const child = spawn(program, args, {
    cwd: harness.folder,
    env: { ...process.env, TOKEN: token },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: SWARM_TIMEOUT_MS,
  });
  const output = { out: '', err: '' };
  child.stdout.on('data', (chunk) => (output.out += chunk));
  child.stderr.on('data', (chunk) => (output.err += chunk));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, ...output }));
  });
}

const curl = needs('curl');
describe.skipIf(curl.isMissing)(curl.title('the examples with curl'), () => {
  it('start, steer and judge a run', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    harness.scenario('my-service', { holdS: 8 });
    const blocks = examples('bash');
    expect(blocks.length).toBe(4);
    const script = blocks.join('').replace('http://127.0.0.1:7717', origin);
    const { code, out, err } = await run('bash', ['-c', script]);
    expectPassed(code, readSummaryText(harness.folder), out + err);
    expect(out).toContain('"command":"quilt-swarm run my-service.yaml -n 2"');
    expect(out).toMatch(/"command":"quilt-swarm scale /);
    const report = summary.parse(JSON.parse(readFileSync(join(harness.folder, 'summary.json'), 'utf8')));
    expect(report.run.scenario).toBe('my-service');
  });
});

describe('the scripts', () => {
  const [judge = '', watch = ''] = examples('js');
  const script = (name: string, text: string): string => {
    writeFileSync(join(harness.folder, name), text);
    return name;
  };

  it('judge a run that fails, and watch it', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    expect(examples('js').length).toBe(2);
    harness.scenario('strict', { holdS: 6, threshold: 'rate>1' });
    const judging = run(process.execPath, [script('judge.mjs', judge), origin, 'strict.yaml']);
    const headers = { authorization: `Bearer ${token}` };
    const isRunning = async (): Promise<boolean> => {
      const last = (await (await fetch(`${origin}/api/v1/run`, { headers })).json()) as StartedRun;
      return last.isRunning;
    };
    await until('the run was started: until then the socket tells of the one before', isRunning, SWARM_TIMEOUT_MS);
    const watched = run(process.execPath, [script('watch.mjs', watch), origin]);
    const judged = await judging;
    const exitCode = exitCodeFor(readSummaryText(harness.runFolder()), EXIT.thresholdFailed, ['threshold-failed'], judged.err);
    expect([judged.code, judged.err]).toEqual([exitCode, '']);
    expect(judged.out).toMatch(/^\d+ endpoints, 7 s\nquilt-swarm run strict\.yaml -n 2\n/);
    expect(judged.out, 'the report').toContain('http_req_failed');
    const { code, out } = await watched;
    const verdict = exitCode === EXIT.thresholdFailed ? 'fail' : 'tainted';
    expect([code, out]).toEqual([0, expect.stringMatching(new RegExp(`running: 12 active\\n(.*\\n)*${verdict}\\n$`))]);
  });

  it('say what is wrong with a scenario, and with a token', async () => {
    writeFileSync(join(harness.folder, 'wrong.yaml'), 'name: wrong\ngroups:\n  a:\n    type: htp\n');
    const invalid = await run(process.execPath, [script('judge.mjs', judge), origin, 'wrong.yaml']);
    expect([invalid.code, invalid.err]).toEqual([1, expect.stringContaining('line 4: ')]);
    const missing = await run(process.execPath, ['judge.mjs', origin, 'missing.yaml']);
    expect([missing.code, missing.err]).toEqual([1, expect.stringContaining('QUILT_CONSOLE_PATH')]);
    token = 'wrong';
    const unauthorized = await run(process.execPath, ['judge.mjs', origin, 'wrong.yaml']);
    expect([unauthorized.code, unauthorized.err]).toEqual([1, expect.stringContaining('QUILT_CONSOLE_LOGIN')]);
  });
});
