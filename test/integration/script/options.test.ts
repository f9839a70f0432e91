// Tests the scenario that is generated from a script's `options`, and the problems that a script can have before it runs.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { readScenarioFile } from '../../../node/app/plan/read-scenario.ts';
import { scriptScenario } from '../../../node/app/plan/script-options.ts';
import { ok } from '../../../node/base/errors.ts';
import { renderProblems } from '../../../node/base/yaml/problems.ts';
import { describeScript } from '../../../node/endpoints/script/description.ts';
import { endpointType } from '../../../node/endpoints/script/index.ts';
import type { LoadTotal } from '../../../node/scenario/total.ts';
import type { MetricDeclaration } from '../../../node/stats/stats-types.ts';

const URL = 'http://127.0.0.1:1';

function generated(options: object, targets = [URL], total: LoadTotal = {}) {
  const derived = { derive: () => ok(new Uint8Array()), compile: () => ok({ name: '', hash: '', exports: [], description: { options } }) };
  const result = scriptScenario({ path: 'tests/shop.ts', targets, variables: ['build'] }, derived, total);
  return result.ok ? parse(result.value) : renderProblems(result.problems);
}

test('gives each key to the scenario, the group or the behavior', () => {
  const options = { seed: 3, stay: '1m', retryDelay: '2s', data: { file: './a.csv' }, targets: { api: 'http://a', chat: 'ws://b' } };
  expect(generated(options)).toEqual({
    name: 'shop',
    seed: 3,
    variables: { build: { required: true } },
    targets: { api: URL, chat: 'ws://b' },
    data: { rows: { file: './a.csv' } },
    groups: {
      users: {
        type: 'script',
        data: 'rows',
        stay: '1m',
        load: { endpoints: 10, shape: [{ ramp: '100%', over: '6s' }, { hold: '24s' }] },
        behavior: { file: './shop.ts', retryDelay: '2s' },
      },
    },
  });
});

test('runs one iteration for each arrival, and fixed work without a ramp', () => {
  expect(generated({}, [URL], { rate: 5 }).groups.users).toMatchObject({ load: { rate: 5 }, stay: '30s', behavior: { repeat: 1 } });
  expect(generated({ iterations: 9 }).groups.users.load).toEqual({ endpoints: 10, shape: [{ step: '100%', for: '10m' }] });
});

test.each([
  [{}, [], 'needs --target'],
  [{ treshold: {} }, [URL], 'did you mean thresholds?'],
  [{ vus: 10 }, [URL], 'write load: {'],
  [{ baseUrl: 'http://production' }, [URL], 'would override --target'],
])('rejects the options %j with the targets %j', (options, targets, text) => {
  expect(generated(options, targets)).toContain(text);
});

test.each([
  [{}, {}, 'must export its iteration'],
  [{ default: () => {} }, { name: 'waitTime' }, 'snake_case'],
  [{ default: () => {} }, { name: 'http_reqs' }, 'another metric has this name'],
  [{ default: () => {} }, { unit: 's' }, 'its unit must be'],
])('rejects the module %j with the metric %j', (module, changes, text) => {
  const metric = { name: 'wait', kind: 'trend', unit: 'ms', help: '', tags: [], ...changes } as MetricDeclaration;
  expect(() => describeScript(module, [metric], endpointType.metrics)).toThrow(text);
});

const folder = mkdtempSync(join(tmpdir(), 'quilt-script-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('checks thresholds against the metrics of the script, and names the key in its options', async () => {
  const path = join(folder, 'test.ts');
  const source = `import { Trend } from 'quilt-swarm/script';
    export const options = { timeout: 'soon', thresholds: {} };
    new Trend('first_token', { tags: ['model'] });
    export default () => {};`;
  const problemsWith = async (options: string) => {
    writeFileSync(path, source.replace("timeout: 'soon', thresholds: {}", options));
    const read = await readScenarioFile(path, { target: [URL] });
    return read.ok ? [] : read.problems.map(({ key, hint, line }) => [key, hint, line]);
  };
  expect(await problemsWith("thresholds: { 'first_token{model:a}': 'med<1', first_tokn: 'med<1' }")).toEqual([
    ['options.thresholds.first_tokn', 'did you mean first_token?', undefined],
  ]);
  expect((await problemsWith("timeout: 'soon'"))[0]?.[0]).toBe('options.timeout');
});
