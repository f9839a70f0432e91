// Checks that the generated files are up to date, and that everything in the reference has a description.

import { globSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { COMMON_CAUSES, type ErrorCauses } from '../../node/api/error-causes.ts';
import { completionsAt } from '../../node/console/page/src/state/completions.ts';
import { VERDICT_TABLE } from '../../node/results/judge/rules.ts';
import { loadEndpointTypes } from '../../node/runtime/registry/endpoint-registry.ts';
import { BUILTIN_METRICS } from '../../node/stats/metrics/builtin-metrics.ts';
import { FAULT_METRICS } from '../../node/stats/metrics/fault-metrics.ts';
import { HOST_METRICS } from '../../node/stats/metrics/host-metrics.ts';
import { loadCommands, visibleOptions } from '../../tools/docs/cli.ts';
import { declaredMetrics, errorCausesOf } from '../../tools/docs/endpoints.ts';
import { generateFiles, REFERENCE_FOLDER } from '../../tools/docs/files.ts';
import { pages, read, root } from '../support/docs/pages.ts';

const { files, undescribedKeys } = await generateFiles();
const endpointTypes = await loadEndpointTypes();

const sourceOf = (pattern: string): string =>
  globSync(pattern, { cwd: root, exclude: ['**/error-causes.ts'] })
    .map(read)
    .join('\n');
const namesOf = (causes: ErrorCauses): string[] => Object.keys(causes).flatMap((names) => names.split(', '));

describe('the generated files', () => {
  it('are up to date (run npm run docs)', () => {
    expect([...files.keys()].filter((path) => read(path) !== files.get(path))).toEqual([]);
  });

  it('are the only pages of the reference', () => {
    expect(pages.filter((page) => page.startsWith(`${REFERENCE_FOLDER}/`) && !files.has(page))).toEqual([]);
  });
});

describe('the reference describes', () => {
  it('every key', () => expect(undescribedKeys).toEqual([]));

  it('every metric', () => {
    const metrics = [...BUILTIN_METRICS, ...HOST_METRICS, ...FAULT_METRICS, ...[...endpointTypes.values()].flatMap(declaredMetrics)];
    expect(metrics.filter(({ help }) => help.trim() === '')).toEqual([]);
  });

  it('every flag and argument', async () => {
    const inputs = (await loadCommands()).flatMap((command) => [...visibleOptions(command), ...command.registeredArguments]);
    expect(inputs.filter(({ description }) => description.trim() === '').map((input) => input.name())).toEqual([]);
  });

  it('every rule of the verdict', () => {
    expect(VERDICT_TABLE.filter(({ description }) => description.trim() === '')).toEqual([]);
  });

  it('every error cause that thresholds of the type http accept', async () => {
    const { options, tagValues } = endpointTypes.get('http')!;
    const causes = tagValues!(options.parse({ requests: [{ url: 'http://127.0.0.1:1/' }] })).cause!;
    const described = namesOf({ ...COMMON_CAUSES, ...(await errorCausesOf('http')) });
    expect(causes.filter((cause) => !described.includes(cause))).toEqual([]);
  });

  it('every error cause that the source reports by name', async () => {
    const calls = sourceOf('node/{endpoints,runtime/worker,protocols/{http,websocket,hls}}/**/*.ts');
    const reported = [...calls.matchAll(/(?:context|session)\.(?:fail|reportGeneratorError)\(\s*'([a-z-]+)'/g)].map(
      ([, cause = '']) => cause,
    );
    const described = [COMMON_CAUSES, ...(await Promise.all([...endpointTypes.keys()].map(errorCausesOf)))].flatMap(namesOf);
    expect(reported).toContain('until-unmet');
    expect(reported.filter((cause) => !described.includes(cause))).toEqual([]);
  });

  it('every API route of the test target', () => {
    const routes = sourceOf('node/target/**/*.ts').match(/(?<=')\/api\/[\w/:]+(?=')/g) ?? [];
    expect(routes).toContain('/api/login');
    expect(routes.filter((route) => !files.get(`${REFERENCE_FOLDER}/test-target.md`)?.includes(route))).toEqual([]);
  });
});

it.each(['', 'groups:\n  a:\n    behavior:\n      ', 'groups:\n  a:\n    behavior:\n      requests:\n        - ', 'faults:\n  a:\n    '])(
  "the console's editor describes every key that it offers after %j",
  (text) => {
    const lines = text.split('\n');
    const { items } = completionsAt(JSON.parse(files.get('scenarios/scenario.schema.json')!), text, lines.length - 1, lines.at(-1)!.length);
    expect(items.length).toBeGreaterThan(10);
    expect(items.filter(({ info }) => info === '')).toEqual([]);
  },
);
