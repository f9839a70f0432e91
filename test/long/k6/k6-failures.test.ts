// Runs k6 scripts with the real k6 while something goes wrong. None of these runs may pass.

import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { statFieldsOf } from '../../../node/base/programs/process-status.ts';
import { readTextOrEmpty } from '../../../node/faults/scout/processes.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { thinRuntimeEnvironment } from '../../support/clouds/thin-runtime.ts';
import { needs } from '../../support/prerequisites.ts';
import { reasonsBesidesTaint } from '../../support/results/verdicts.ts';
import { createK6Harness, errorsOf, type K6Harness, reasonsOf, startRequestLog } from '../../support/swarm/k6-harness.ts';
import { runScenario } from '../../support/swarm/run-scenario.ts';
import { nodeFolder, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';

const k6 = needs('k6', 'curl', 'python3');

const STEADY = "export const options = { vus: 2, duration: '12s' }; export default () => (get('/' + exec.vu.idInTest), sleep(0.2));";

/** Returns the k6 processes that descend from a process. */
function k6Below(ancestor: number): number[] {
  const descends = (pid: number): boolean => pid > 1 && (pid === ancestor || descends(Number(statFieldsOf(pid)[1])));
  const pids = readdirSync('/proc').map(Number).filter(descends);
  return pids.filter((pid) => readTextOrEmpty(`/proc/${pid}/comm`) === 'k6\n');
}

describe.skipIf(k6.isMissing)(k6.title('the k6 type'), { timeout: SWARM_TIMEOUT_MS }, () => {
  let harness: K6Harness;
  beforeAll(async () => {
    harness = await createK6Harness();
  }, SWARM_TIMEOUT_MS);
  afterAll(() => harness.close());

  const run = (source: string, { nodes = 1 } = {}) => harness.runScenario(harness.script('test.js', source), { nodes });

  async function runAndInterfere(interfere: (pid: number) => void): Promise<{ code: number; summary: Summary }> {
    const command = harness.swarm.start('run', harness.script('test.js', STEADY), '--nodes', '2', '--target', harness.server.url, '--json');
    await expect.poll(() => new Set(harness.server.paths).size, { timeout: 60_000 }).toBe(2);
    const pids = k6Below(command.pid);
    expect(pids).toHaveLength(2);
    interfere(command.pid);
    const code = await command.ended;
    await expect.poll(() => pids.filter((pid) => !['Z', undefined].includes(statFieldsOf(pid)[0]))).toEqual([]);
    return { code, summary: JSON.parse(command.out()) };
  }

  it('fails when a k6 dies', async () => {
    const { summary } = await runAndInterfere((pid) => process.kill(k6Below(pid)[0]!, 'SIGKILL'));
    expect(summary.verdict.exit).toBe('simulatorBrokeContract');
    expect(errorsOf(summary)).toContain('simulator-crashed');
  });

  it('does not restart the segment of a lost node', async () => {
    const { swarm } = harness;
    const { summary } = await runAndInterfere(() => process.kill(swarm.pidOf(nodeFolder(swarm.runFolder(), 2)), 'SIGKILL'));
    expect(summary.verdict.verdict).toBe('tainted');
    expect(errorsOf(summary)).toContain('segment-lost');
  });

  it('stops k6 after Ctrl-C', async () => {
    const { code, summary } = await runAndInterfere((pid) => process.kill(pid, 'SIGINT'));
    expect([code, summary.errors.generatorTotal]).toEqual([105, 0]);
  });

  it('is tainted by dropped iterations', async () => {
    const scenario = "{ executor: 'constant-arrival-rate', rate: 10, duration: '1s', preAllocatedVUs: 1 }";
    const { summary } = await run(`export const options = { scenarios: { a: ${scenario} } }; export default () => sleep(2);`);
    expect(summary.verdict.verdict).toBe('tainted');
    expect(errorsOf(summary)).toContain('dropped-iterations');
  });

  it('charges exceptions on error pages to the target', async () => {
    const { summary } = await run(`export const options = { iterations: 4, thresholds: { http_req_failed: ['rate==0'] } };
      export default () => (__ITER % 2 ? get('/unavailable').json() : get('/unavailable').headers.Location.length);`);
    expect(summary.errors).toMatchObject({ generatorTotal: 0, targetTotal: 8 });
    expect(summary.thresholds).toMatchObject([{ state: 'fail' }]);
  });

  it('counts timeouts during the graceful stop, and charges the iterations that they drop to the target', async () => {
    const scenario = "{ executor: 'constant-arrival-rate', rate: 10, duration: '1s', preAllocatedVUs: 2 }";
    const source = `export const options = { scenarios: { a: ${scenario} } }; export default () => get('/hang', { timeout: '3s' });`;
    const { summary } = await run(source, { nodes: 2 });
    expect(summary.requests?.rows).toMatchObject([{ count: 2, failed: 2 }]);
    expect(summary.errors.generatorTotal).toBe(0);
    expect(errorsOf(summary)).toContain('dropped-iterations');
  });

  it('aborts on a threshold with abortOnFail', async () => {
    const thresholds = "{ http_req_failed: [{ threshold: 'rate<0.1', abortOnFail: true }] }";
    const source = `export const options = { vus: 2, duration: '10m', thresholds: ${thresholds} };
      export default () => (get('/'), get('/unavailable'), sleep(0.1));`;
    const { code, summary } = await run(source, { nodes: 2 });
    expect([code, summary.run.end, summary.errors.generatorTotal]).toEqual([99, 'aborted-by-threshold', 0]);
  });

  it('fails when the target never responds, although k6 reports no sample', async () => {
    const scenario = "{ executor: 'constant-vus', vus: 1, duration: '3s', gracefulStop: '0s' }";
    const { summary } = await run(`export const options = { scenarios: { a: ${scenario} } }; export default () => get('/hang');`);
    expect(summary.verdict.verdict).not.toBe('pass');
    expect(errorsOf(summary)).toContain('unanswered');
  });

  it('fails when the target hangs until the end', async () => {
    const scenario = "{ executor: 'constant-vus', vus: 2, duration: '3s', gracefulStop: '8s' }";
    const source = `export const options = { scenarios: { a: ${scenario} } }; export default () => get(__ITER === 0 ? '/' : '/hang');`;
    const { summary } = await run(source);
    expect(summary.verdict.reasons[0]?.code).toBe('stopped-answering');
  });

  it('fails when the second request of an iteration hangs until the end, but not when it sleeps', async () => {
    const scenario = "{ executor: 'constant-vus', vus: 3, duration: '1s', gracefulStop: '10s' }";
    const { summary } = await run(`export const options = { scenarios: { a: ${scenario} } };
      export default () => (get('/'), __VU < 3 ? get('/hang') : sleep(60));`);
    expect([summary.verdict.verdict, summary.errors.targetTotal]).toEqual(['fail', 2]);
    expect(errorsOf(summary)).toContain('unanswered');
  });

  it.each(['setup', 'teardown'])('fails when a check in %s() breaks a threshold, and still tears down', async (hook) => {
    const { summary } = await run(`export const options = { thresholds: { checks: ['rate==1'] } };
      const verify = (hook) => check(hook, { consistent: () => hook !== '${hook}' });
      export const setup = () => (verify('setup'), 7);
      export const teardown = (data) => (verify('teardown'), get('/teardown/' + data));
      export default () => get('/');`);
    expect(harness.server.paths).toEqual(['/', '/teardown/7']);
    expect(summary.thresholds).toMatchObject([{ state: 'fail', observed: 0.5 }]);
    expect(reasonsOf(summary)).toContain('not met: checks rate==1');
  });

  it('has no error in a segment without work', async () => {
    const scenario = "{ executor: 'per-vu-iterations', vus: 1 }";
    const { summary } = await run(
      `export const options = { scenarios: { a: ${scenario}, b: ${scenario} } }; export default () => get('/');`,
      { nodes: 2 },
    );
    expect([harness.server.paths.length, summary.errors.generatorTotal, summary.errors.targetTotal]).toEqual([2, 0, 0]);
  });

  it('refuses another address before it connects, and stops at another port', async () => {
    const other = await startRequestLog();
    const script = harness.script('test.js', `export default () => http.get('${other.url}', { tags: { name: 'named' } });`);
    const elsewhere = await runScenario(script, { flags: ['--target', other.url.replace('127.0.0.1', '127.0.0.2')] });
    expect(errorsOf(elsewhere.summary)).toContain('target-refused');
    expect(other.paths).toEqual([]);
    const { summary } = await run(
      `export const options = { duration: '10m' }; export default () => (http.get('${other.url}'), sleep(0.5));`,
    );
    expect(errorsOf(summary)).toContain('target-refused');
    other.close();
  });

  it('starts no load after an exception in setup()', async () => {
    const { code, summary } = await run("export function setup() { throw new Error('no data'); }\nexport default () => get('/');");
    expect([code, harness.server.paths]).toEqual([100, []]);
    expect(reasonsOf(summary)).toMatch(/test\.js:2:\d+: Error: no data/);
  });

  const FAILED_CHECK = "check(get('/login'), { 'logged in': () => false })";

  it.each([
    ['setup', "throw new Error('no token')", 107],
    ['setup', "exec.test.abort('no token')", 108],
    ['teardown', "throw new Error('no token')", 107],
  ])("has k6's exit code if the target fails in %s(), followed by %s", async (hook, statement, expected) => {
    const { code, summary } = await run(`export function ${hook}() { ${FAILED_CHECK}; ${statement}; } export default () => get('/');`);
    expect([code, reasonsOf(summary)]).toEqual([expected, expect.stringContaining('no token')]);
  });

  it.each([
    ['rate==1', ['threshold-failed', 'ambiguous-exceptions']],
    ['rate>=0', ['ambiguous-exceptions']],
  ])('does not blame the generator for the exceptions after one failed login, with %s', async (threshold, expected) => {
    const { summary } = await run(`export const options = { iterations: 5, thresholds: { checks: ['${threshold}'] } };
      export function setup() { ${FAILED_CHECK}; return {}; }
      export default (session) => (get('/'), session.user.id);`);
    expect(reasonsBesidesTaint(summary).map(({ code }) => code)).toEqual(expected);
  });

  it('reports a missing k6, and launches with one from --with', async () => {
    const { swarm, server } = harness;
    const folder = join(swarm.folder, 'sent');
    mkdirSync(folder);
    const installed = execFileSync('which', ['k6'], { encoding: 'utf8' }).trim();
    copyFileSync(realpathSync(installed), join(folder, 'k6'));
    const path = (process.env.PATH ?? '').replace(installed.replace(/\/k6$/, ':'), '');
    Object.assign(swarm.environment, thinRuntimeEnvironment(), { PATH: path });
    const script = harness.script('test.js', "export const options = { vus: 2, iterations: 6 }; export default () => get('/');");
    const launch = ['launch', script, '--target', server.url, '--on', 'local:eu:c1=2'];
    const refused = await swarm.run(...launch);
    expect([refused.code, refused.err()]).toEqual([104, expect.stringContaining('k6 is not installed on this machine')]);
    const { summary } = await harness.run(...launch, '--with', `k6=${folder}`);
    expect([server.paths.length, summary.run.end, summary.errors.generatorTotal]).toEqual([6, 'completed', 0]);
  });
});
