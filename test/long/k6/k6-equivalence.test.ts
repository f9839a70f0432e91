// Gives the same script, flags and environment to plain k6 and to a swarm, and compares their requests and summaries.

import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { needs } from '../../support/prerequisites.ts';
import { createK6Harness, type K6Harness, reasonsOf } from '../../support/swarm/k6-harness.ts';
import { SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';

const k6 = needs('k6');

const WHOLE_LIFECYCLE = `import { Counter, Gauge, Rate, Trend } from 'k6/metrics';
import { user, word } from './user.js';
const [level, errors, steps] = [new Gauge('level'), new Rate('errors'), new Trend('steps')];
const [zero, balance] = [new Counter('zero'), new Counter('balance'), new Counter('unused')];
export const options = {
  thresholds: { 'steps{in:load}': [], steps: ['max<50'], 'http_reqs{group:::teardown}': ['count==1'], 'iterations{build:7}': ['count==4'] },
};
export const setup = () => (get('/setup/' + __VU), level.add(3), steps.add(100), { id: 7 });
export const teardown = ({ id }) => check(get('/teardown/' + id), { removed: () => true });
export default function () {
  group('outer', () => group('inner', () => check(get(['', user, word, __ENV.API_TOKEN, __ENV.GIVEN].join('/')), { odd: () => __VU % 2 })));
  steps.add(__VU, { in: 'load' });
  errors.add(false);
  zero.add(0);
  for (const change of [1, -1]) balance.add(change);
  sleep(1.5);
}
export const handleSummary = (data) => ({ 'handled.json': JSON.stringify(data), stdout: 'requests: ' + data.metrics.http_reqs.values.count });`;

const RUN = ['run', '--no-usage-report', '-q'];

const TIMED = /^(http_req_(?!failed)|\w+_duration|vus$|state$|noColor$)/;

/** Keeps only the shape of the values that depend on time. */
function comparable(data: unknown, isTimed = false): unknown {
  if (typeof data !== 'object' || data === null) return isTimed && typeof data !== 'string' ? typeof data : data;
  const isTimedKey = (key: string): boolean => isTimed || TIMED.test(key) || (key === 'rate' && 'count' in data);
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, comparable(value, isTimedKey(key))]));
}

describe.skipIf(k6.isMissing)(k6.title('a k6 script in a swarm'), { timeout: SWARM_TIMEOUT_MS }, () => {
  const environment = { MY_WORD: 'word', API_TOKEN: 'f81d4fae7dec', UNREAD: 'stays-at-home', K6_SUMMARY_TREND_STATS: 'med,max,count' };
  let harness: K6Harness;
  beforeAll(async () => {
    harness = await createK6Harness();
    Object.assign(harness.swarm.environment, environment);
  }, SWARM_TIMEOUT_MS);
  afterAll(() => harness.close());

  function takeResults(files: readonly string[]): unknown {
    const paths = files.map((file) => join(harness.swarm.folder, file));
    const summaries = paths.map((path) => comparable(JSON.parse(readFileSync(path, 'utf8'))));
    for (const path of paths) rmSync(path);
    return { summaries, requests: harness.server.paths.splice(0).sort() };
  }

  async function resultsOfPlainK6(args: readonly string[], files: readonly string[]): Promise<unknown> {
    const { swarm, server } = harness;
    const env = { PATH: process.env.PATH, K6_AUTO_EXTENSION_RESOLUTION: 'false', ...environment };
    server.paths.length = 0;
    await new Promise((resolve) => execFile('k6', [...RUN, ...args, '--address=127.0.0.1:0'], { env, cwd: swarm.folder }, resolve));
    expect(server.paths).not.toEqual([]);
    return takeResults(files);
  }

  async function expectSameRequestsOnTwoNodes(script: string): Promise<void> {
    const plain = await resultsOfPlainK6([script], []);
    const { summary } = await harness.runScenario(script, { nodes: 2 });
    expect(takeResults([]), reasonsOf(summary)).toEqual(plain);
  }

  async function expectSameResults(args: readonly string[], files: readonly string[], ...swarmArgs: string[]) {
    const plain = await resultsOfPlainK6(args, files);
    const command = await harness.swarm.run(...RUN, ...args, '--target', harness.server.url, ...swarmArgs);
    expect(takeResults(files), command.err()).toEqual(plain);
    return command;
  }

  it.each(['1', '2'])('has the flags, variables, user numbers and summaries of plain k6 with --nodes %s', async (nodes) => {
    harness.write('città 1/user.js', "export const [user, word] = [__VU, __ENV['MY_' + 'WORD']]; const all = { ...__ENV };");
    const script = harness.script('città 1/test.js', WHOLE_LIFECYCLE);
    harness.write('config.json', '{ "vus": 4, "iterations": 40 }');
    const args = [script, '-c', 'config.json', '-i', '4', '--env', 'GIVEN=given', '--tag', 'build=7', '--summary-export', 'exported.json'];
    const { out, err } = await expectSameResults(args, ['handled.json', 'exported.json'], '--nodes', nodes, '-o', 'json=samples.json');
    expect(out().match(/requests: \d+/g)).toEqual(['requests: 6']);
    expect(err()).toContain('the script gets API_TOKEN, K6_SUMMARY_TREND_STATS, MY_WORD from your environment');
    const samples = readFileSync(join(harness.swarm.folder, 'samples.json'), 'utf8');
    expect(samples).toMatch(/^(?=.*"http_reqs").*"build":"7"/m);
    expect(out() + err() + samples).not.toContain(environment.API_TOKEN);
  });

  it('exports the summary of a script without options or hooks', async () => {
    const script = harness.script('bare.js', "export default () => (get('/'), sleep(1.5));");
    await expectSameResults([script, '-u', '2', '-d', '1s', '--summary-export', 'exported.json'], ['exported.json'], '--nodes', '2');
  });

  it('masks the secrets of setup() in its own requests and in the export', async () => {
    const source =
      "export const setup = () => (get('/c9a646d39c61'), { token: 'c9a646d39c61', pin: 73519024 }); export default () => get('/');";
    const args = [harness.script('secret.js', source), '--summary-export', 'masked.json', '--target', harness.server.url];
    const { summary } = await harness.run('run', ...args);
    expect(JSON.stringify(summary)).not.toContain('c9a646d39c61');
    expect(JSON.parse(readFileSync(join(harness.swarm.folder, 'masked.json'), 'utf8')).setup_data).toEqual({ token: '...', pin: '...' });
  });

  it('numbers the users of a CommonJS script with several scenarios without gaps', async () => {
    const script = harness.write(
      'common.js',
      `const [http, { sleep }] = [require('k6/http'), require('k6')];
      const users = (vus) => ({ executor: 'per-vu-iterations', exec: 'visit', vus });
      exports.options = { scenarios: { a: users(1), b: users(3), c: { ...users(1), exec: 'default' } } };
      exports.default = exports.visit = () => (http.get('${harness.server.url}/' + __VU), sleep(1));`,
    );
    await expectSameRequestsOnTwoNodes(script);
  });

  it('sends all arrivals of a scenario with fewer users than nodes', async () => {
    const scenario = "{ executor: 'constant-arrival-rate', rate: 2, duration: '1900ms', preAllocatedVUs: 1 }";
    const source = `export const options = { scenarios: { a: ${scenario}, b: ${scenario} } }; export default () => get('/');`;
    await expectSameRequestsOnTwoNodes(harness.script('few.js', source));
  });

  it('does not fail for a status that a check expects', async () => {
    const script = harness.script('intended.js', "export default () => check(get('/unavailable'), { closed: (r) => r.status === 503 });");
    const { summary } = await harness.runScenario(script, { flags: ['-i', '10'] });
    expect(summary.verdict.reasons.filter(({ level }) => level === 'fail')).toEqual([]);
  });
});
