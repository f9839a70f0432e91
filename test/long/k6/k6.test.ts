// Runs k6 scripts with the real k6: the swarm generates the load of the script, and its thresholds give k6's verdict.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readScenario } from '../../../node/app/plan/read-scenario.ts';
import { needs } from '../../support/prerequisites.ts';
import { createK6Harness, errorsOf, type K6Harness, reasonsOf } from '../../support/swarm/k6-harness.ts';
import { SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';

const k6 = needs('k6');

const EVERY_EXECUTOR = `import { Counter, Gauge, Rate, Trend } from 'k6/metrics';
import { word } from './lib/word.js';
const [steps, level, errors, done] = [new Trend('steps'), new Gauge('level'), new Rate('errors'), new Counter('do' + 'ne')];
const arrivals = { exec: 'visit', preAllocatedVUs: 12, timeUnit: '2s' };
export const options = {
  scenarios: {
    shared: { executor: 'shared-iterations', vus: 2, iterations: 11 },
    each: { executor: 'per-vu-iterations', vus: 4, iterations: 2, exec: 'visit' },
    constant: { executor: 'constant-vus', vus: 5, duration: '1s', exec: 'stay' },
    ramping: { executor: 'ramping-vus', startVUs: 4, stages: [{ duration: '1s', target: 4 }], exec: 'stay' },
    rate: { executor: 'constant-arrival-rate', rate: 4, duration: '2900ms', ...arrivals },
    rampingRate: { executor: 'ramping-arrival-rate', startRate: 4, stages: [{ duration: '2900ms', target: 4 }], ...arrivals },
  },
  thresholds: {
    steps: ['p(95)>94', 'p(95)>96', 'med==50', 'avg<50', 'max<=100'],
    'steps{kind:odd}': ['min==10', 'p(50)<50'],
    'http_reqs{group:::outer,scenario:shared}': ['count==11'],
    'http_req_duration{name:never}': ['max<1', 'min>1'],
    level: ['value==7'],
    errors: ['rate<0.1'],
    done: ['count==11', 'rate>100'],
    'checks{check:is ok}': ['rate==1'],
  },
};
export default function () {
  const number = exec.scenario.iterationInTest;
  group('outer', () => check(get('/shared/' + word + '/' + number), { 'is ok': (response) => response.status === 200 }));
  steps.add(number * 10, { kind: number % 2 ? 'odd' : 'even' });
  level.add(7);
  done.add(1);
}
export const visit = () => void get('/' + exec.scenario.name);
export const stay = () => (visit(), sleep(1.5));`;

describe.skipIf(k6.isMissing)(k6.title('the k6 type'), { timeout: SWARM_TIMEOUT_MS }, () => {
  let harness: K6Harness;
  beforeAll(async () => {
    harness = await createK6Harness();
  }, SWARM_TIMEOUT_MS);
  afterAll(() => harness.close());

  it('sends the requests of plain k6 with every executor, and agrees with it on every threshold', async () => {
    const { server, swarm } = harness;
    harness.write('lib/word.txt', 'travels');
    harness.write('lib/word.js', "export const word = open(import.meta.resolve('./word.txt'));");
    const script = harness.script('every.js', EVERY_EXECUTOR);
    const exported = join(swarm.folder, 'plain.json');
    const env = { PATH: process.env.PATH, K6_AUTO_EXTENSION_RESOLUTION: 'false' };
    const args = ['run', '--no-usage-report', '--address=127.0.0.1:0', `--summary-export=${exported}`, script];
    await new Promise((resolve) => execFile('k6', args, { env }, resolve));
    const plainPaths = server.paths.splice(0).sort();
    const plain = Object.entries<{ thresholds?: object }>(JSON.parse(readFileSync(exported, 'utf8')).metrics).flatMap(
      ([selector, { thresholds = {} }]) => Object.entries(thresholds).map(([text, hasFailed]) => `${selector} ${text} ${!hasFailed}`),
    );

    const { summary } = await harness.runScenario(script, { nodes: 3 });
    expect(plainPaths).toContain('/shared/travels/10');
    expect(server.paths.toSorted()).toEqual(plainPaths);
    const merged = summary.thresholds.map(({ selector, expression, state }) => `${selector} ${expression} ${state === 'pass'}`);
    expect(merged.sort()).toEqual(plain.sort());
    expect(plain.filter((line) => line.endsWith('false'))).toHaveLength(5);
    expect(summary.errors.generatorTotal).toBe(0);
    expect(summary.delivery).toMatchObject([{ stream: 'response', delivered: 3 }]);
  });

  it('runs the example, with one setup and one teardown', async () => {
    const { target } = harness.swarm;
    const example = fileURLToPath(new URL('../../../scenarios/k6/meetings.js', import.meta.url));
    const { summary } = await harness.run('run', example, '--nodes', '2', '--target', target.url, '-e', `BASE_URL=${target.url}`);
    expect(summary.thresholds.map(({ state }) => state)).toEqual(['pass', 'pass', 'pass', 'pass']);
    const counts = summary.requests?.rows.map(({ name, count }) => `${name.replace(/^http:.*/, 'hook')} ${count}`);
    expect(counts?.sort()).toEqual(['hook 1', 'hook 1', 'list 60', 'meeting 60']);
    expect(target.stats().requests.total).toBe(122);
    expect(await (await fetch(`${target.url}/api/meetings`)).json()).toMatchObject({ total: 0 });
  });

  it('ends every segment after test.abort(), and locates an exception', async () => {
    const script = harness.script(
      'abort.ts',
      `export const options = { vus: 2, duration: '10m' };
      export default function (): void {
        if (exec.vu.idInTest === 2) return sleep(1);
        if (exec.vu.iterationInInstance === 0) throw new Error('first');
        exec.test.abort('enough');
      }`,
    );
    const { code, summary } = await harness.runScenario(script, { nodes: 2 });
    expect(code).toBe(108);
    expect(reasonsOf(summary)).toContain('test aborted: enough');
    expect(summary.errors.targetTotal).toBe(0);
    expect(errorsOf(summary)).toMatch(/abort\.ts:5:\d+: Error: first/);
  });

  it('keeps the values of variables, and the rest of the environment, out of the archive', async () => {
    harness.script(
      'secret.js',
      'export const options = { tags: { a: `x${__ENV.GIVEN}`, b: `${__ENV.AMBIENT}` }, thresholds: { [`checks{a:${__ENV.GIVEN}}`]: ["rate>0"] } }; export default () => {};',
    );
    const behavior = "{ script: secret.js, targets: ['127.0.0.1:1'], environment: { GIVEN: given-value } }";
    process.env.AMBIENT = 'ambient-value';
    const text = `{ name: a, groups: { a: { type: k6, behavior: ${behavior} } } }`;
    const read = await readScenario({ text, file: 'a.yaml', folder: harness.swarm.folder, variables: {} });
    delete process.env.AMBIENT;
    const bundled = Buffer.concat(read.ok ? [...(read.value.built?.values() ?? [])] : []).toString();
    expect(bundled).toContain('"tags":{"a":"x\\u0000GIVEN\\u0000","b":"undefined"}');
    expect(bundled).not.toMatch(/given-value|ambient-value/);
  });

  it('reports the mistakes of a script with their position', async () => {
    const files = [
      harness.script('syntax.js', 'const a = ;'),
      harness.script('missing.js', "import './absent.js';"),
      harness.script('extension.js', "import 'k6/x/absent';"),
      harness.script(
        'controlled.js',
        "export const options = { scenarios: { a: { executor: 'externally-controlled', maxVUs: 1, duration: '1s' } } }; export default () => {};",
      ),
    ];
    const { code, err } = await harness.swarm.run('validate', ...files, '--target', harness.server.url);
    expect(code).toBe(104);
    expect(err()).toContain('syntax.js:2:11  k6: Unexpected token ;');
    expect(err()).toMatch(/missing\.js:2:8 .*absent\.js/);
    expect(err()).toContain('extension.js:2:8  k6: unknown module: k6/x/absent');
    expect(err()).toContain('k6 cannot divide the executor externally-controlled');
  });
});
