// Checks the manual against the program: scenarios parse, command lines use existing commands and flags, and links resolve.
// No test here starts a process.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import type { DerivedFiles } from '../../node/api/user-code.ts';
import { planFaults } from '../../node/app/plan/fault-plan.ts';
import { builderIn } from '../../node/app/plan/read-scenario.ts';
import { EXIT, ok } from '../../node/base/errors.ts';
import { renderProblems } from '../../node/base/yaml/problems.ts';
import { policyViolationOf } from '../../node/faults/scout/fault-policy.ts';
import { parseScoutFile } from '../../node/faults/scout/scout-file.ts';
import { loadEndpointTypes } from '../../node/runtime/registry/endpoint-registry.ts';
import { loadFaultTypes } from '../../node/runtime/registry/fault-registry.ts';
import { derivedFilesOf } from '../../node/scenario/derived-files.ts';
import { parseScenario } from '../../node/scenario/parse.ts';
import { parseManualFault } from '../../node/scenario/validate/fault.ts';
import * as maintenance from '../../scenarios/plugins/maintenance.ts';
import * as tcpConnect from '../../scenarios/plugins/tcp-connect.ts';
import { anchorsOf, type Block, blocksOf, commandsOf, linksOf, markedTables, proseOf } from '../support/docs/docs.ts';
import { commandLineErrors, inlineCommands } from '../support/docs/docs-commands.ts';
import { completeScenario } from '../support/docs/docs-scenarios.ts';
import { guide, linkedFiles, pages, read, root } from '../support/docs/pages.ts';
import { derivedFromModules } from '../support/plugin-modules.ts';

const endpointTypes = [...(await loadEndpointTypes()).values()];
const faultTypes = await loadFaultTypes();

const scenarioPage = guide('scenarios');
const isPageOf = (page: string, name: string): boolean => basename(page, '.md') === name;

const REQUIRED_GUIDES = [
  ['getting-started', 'concepts', 'scenarios', 'results', 'test-target', 'limits', 'security', 'troubleshooting'],
  ['architecture', 'testing', 'contributing'],
].flat();

describe('layout of the manual', () => {
  it('has the required guides, and one for every endpoint type', () => {
    for (const name of [...REQUIRED_GUIDES, ...endpointTypes.map(({ type }) => type)]) expect(() => guide(name)).not.toThrow();
  });

  it('keeps every page in docs/, except the README, the changelog and the security policy', () => {
    expect(pages.filter((page) => !page.startsWith('docs/')).sort()).toEqual(['CHANGELOG.md', 'README.md', 'SECURITY.md']);
  });

  it('lists every page in an index', () => {
    const listed = pages.filter((page) => page.endsWith('/README.md') || page === 'CHANGELOG.md').flatMap(linkedFiles);
    expect(pages.filter((page) => !page.endsWith('README.md') && !listed.includes(page))).toEqual([]);
  });
});

describe.each(pages)('%s', (page) => {
  const markdown = read(page);

  it('links to files and headings that exist', () => {
    const brokenLinks = linksOf(markdown).filter((link) => {
      const [path = '', anchor] = link.split('#');
      const file = path === '' ? join(root, page) : join(root, dirname(page), path);
      if (!existsSync(file)) return true;
      return anchor !== undefined && !anchorsOf(readFileSync(file, 'utf8')).includes(anchor);
    });
    expect(brokenLinks).toEqual([]);
  });

  it('shows commands that exist', { timeout: 90_000 }, async () => {
    const inBlocks = blocksOf(markdown)
      .filter(({ language: name }) => name === 'sh')
      .flatMap(({ text }) => commandsOf(text));
    const errors: string[] = [];
    for (const words of inBlocks) errors.push(...(await commandLineErrors(root, words, 'whole')));
    for (const words of inlineCommands(markdown)) errors.push(...(await commandLineErrors(root, words, 'mentioned')));
    expect(errors).toEqual([]);
  });

  it('wraps its prose, so that diffs show single lines', () => {
    const long = proseOf(markdown)
      .split('\n')
      .filter((line) => line.length > 160 && !/^(\||!\[)/.test(line));
    expect(long).toEqual([]);
  });

  it('names exit codes that exist', () => {
    const named = [...markdown.matchAll(/\bexit(?: code)? (\d+)/gi)].map(([, code]) => Number(code));
    expect(named.filter((code) => !Object.values<number>(EXIT).includes(code))).toEqual([]);
  });
});

it('the command check rejects invalid command lines', async () => {
  const invalidLines = [
    'quilt-swarm rnu x.yaml',
    'quilt-swarm run',
    'quilt-swarm run x.yaml --node 3',
    'npm run nothing',
    'npm run sim -- --sed 1',
    'node tools/target/main.ts --prt 1',
  ];
  for (const line of invalidLines) expect([line, await commandLineErrors(root, line.split(' '), 'whole')]).not.toEqual([line, []]);
  for (const line of ['quilt-swarm run x.yaml --nodes 3', 'quilt-swarm doctor --install', 'npm run sim -- --seed 1', 'npm ci'])
    expect([line, await commandLineErrors(root, line.split(' '), 'whole')]).toEqual([line, []]);
});

const isInvalidExample = ({ text }: Block): boolean => text.startsWith('# typo.yaml');
const csv = blocksOf(read(guide('test-data'))).find((block) => block.language === 'csv')?.text ?? '';
/** What k6 reports about a script. */
const K6_DESCRIPTION = { test: { vusMax: 1, durationMs: 1000, gracefulStopMs: 0, metrics: [], thresholds: [] } };
/** Mock files: every program is installed, and the folder has the manual's CSV file and the exec examples. */
const contents: readonly (readonly [ending: string, text: string])[] = [
  ['/users.csv', `SEQUENTIAL\n${csv.replace(/^.*\n/, '')}`],
  ['terms.csv', 'term\nboots\n'],
  ['photos.csv', 'photo\ncat.png\n'],
  ['order.json', '{ "id": "${uuid}" }'],
  ['.csv', csv],
  ['.xml', '<scenario/>'],
  ['.tar.json', JSON.stringify(K6_DESCRIPTION)],
  ['', rootCertificates[0] ?? ''],
];
const files = {
  read: (path: string) => ok(Buffer.from(contents.find(([ending]) => path.endsWith(ending))?.[1] ?? '')),
  fileExists: (path: string) =>
    /\.(csv|pem|png)$/.test(path) ||
    existsSync(join(root, 'node/endpoints/examples', path)) ||
    ['./my-call.xml', './join.py'].includes(path),
  commandExists: () => true,
};
/** Every script of the manual compiles, and declares nothing. Its examples send the built-in clip. */
const derived: DerivedFiles = {
  ...derivedFilesOf(files),
  derive: (name, build) => derivedFilesOf(files, name.endsWith('.clip') ? builderIn(root, null) : undefined).derive(name, build),
  compile: (name) => ok({ name, hash: '', exports: ['default'], description: { metrics: [] } }),
};
const plugins = derivedFromModules({ './tcp-connect.ts': tcpConnect, './maintenance.ts': maintenance });
const derivedFor = (page: string): DerivedFiles => (isPageOf(page, 'plugins') ? plugins : derived);
/** Pages whose YAML is not a scenario: a GCE role, and a file of metric sources. Other tests check both. */
const OTHER_YAML_PAGES = ['cloud-permissions', 'monitoring-sources'];
const yamlBlocks = pages
  .filter((page) => !OTHER_YAML_PAGES.some((name) => isPageOf(page, name)))
  .flatMap((page) =>
    blocksOf(read(page))
      .filter((block) => block.language === 'yaml' && !isInvalidExample(block) && !block.text.startsWith('apiVersion:'))
      .map((block) => ({ ...block, page, place: `${page}:${block.line}` })),
  );

describe('scenarios in the pages', () => {
  it('include complete scenarios and fragments', () => {
    const whole = yamlBlocks.filter(({ text }) => /^name:/m.test(text) && /^groups:/m.test(text));
    expect(whole.map(({ place }) => place.split(':')[0])).toEqual(expect.arrayContaining(['README.md', scenarioPage]));
    expect(yamlBlocks.length).toBeGreaterThan(15);
  });

  const isScoutFile = ({ text }: Block): boolean => /^(labels|processes|watch|allow):/m.test(text);

  it.each(yamlBlocks.filter(isScoutFile))('$place is a valid scout file', ({ text }) => {
    const result = parseScoutFile(text, 'scout.yaml', [...faultTypes.keys()]);
    expect(result.ok ? '' : renderProblems(result.problems)).toBe('');
  });

  it.each(yamlBlocks.filter((block) => !isScoutFile(block)))('$place validates', ({ text, page, heading }) => {
    // A fragment is completed to a scenario, with the endpoint type that its page or heading names.
    const given = parse(text) as Record<string, unknown>;
    const whole = completeScenario(given, endpointTypes.find(({ type }) => isPageOf(page, type))?.type ?? heading);
    const variables = typeof given.variables === 'object' ? { target: 'http://127.0.0.1:1', password: 'x', peak: '3' } : {};
    const own = (given.variables ?? {}) as object;
    const passed = Object.fromEntries(Object.entries(variables).filter(([name]) => name in own));
    const result = parseScenario(whole === given ? text : stringify(whole), 'page.yaml', {
      endpointTypes,
      faultTypes,
      files,
      variables: passed,
      derived: derivedFor(page),
    });
    expect(result.ok ? '' : renderProblems(result.problems)).toBe('');
  });

  const faultExamples = yamlBlocks.filter(({ text }) => /^faults:/m.test(text));

  it.each(faultExamples)('$place has faults that the nearest scout file of its page allows', async ({ text, page, line, heading }) => {
    const parsed = parseScenario(stringify(completeScenario(parse(text), heading)), page, {
      endpointTypes,
      faultTypes,
      files,
      derived: derivedFor(page),
    });
    if (!parsed.ok || parsed.value.faultSchedule === undefined) throw new Error('the example has no valid faults');
    const [nearest] = yamlBlocks
      .filter((block) => block.page === page && /^allow:/m.test(block.text))
      .toSorted((a, b) => Math.abs(a.line - line) - Math.abs(b.line - line));
    const scoutFile = parseScoutFile(nearest?.text ?? 'labels: {}', page, [...faultTypes.keys()]);
    if (!scoutFile.ok) throw new Error(renderProblems(scoutFile.problems));
    const { plan } = await planFaults(parsed.value.faultSchedule, [{ path: page, file: scoutFile.value }], { text, file: page });
    const verdicts = plan.faults.filter(({ actor }) => actor === 'scout').map(({ name, hosts }) => [name, hosts]);
    expect(verdicts).toEqual(verdicts.map(([name]) => [name, [{ file: page, refusal: null, doubt: null }]]));
  });

  it('the faults that the guide injects by hand are allowed by its scout file', () => {
    const blocks = blocksOf(read(guide('faults')));
    const allowlist = blocks.find(({ heading }) => heading === 'The scout allowlist');
    const scoutFile = parseScoutFile(allowlist?.text ?? '', 'scout.yaml', [...faultTypes.keys()]);
    const commands = blocks.filter(({ language }) => language === 'sh').flatMap(({ text }) => commandsOf(text));
    const violations = commands.flatMap(([, command, type = '', options = '', ...flags]) => {
      const faultType = faultTypes.get(type);
      if (command !== 'break' || faultType === undefined || !scoutFile.ok) return [];
      const input = { type, options: parse(options), for: flags[flags.indexOf('--for') + 1] };
      const fault = parseManualFault(type, input, { types: faultTypes, groups: null });
      return [fault.ok ? policyViolationOf(scoutFile.value, fault.value, faultType) : renderProblems(fault.problems)];
    });
    expect(new Set(violations)).toEqual(new Set([null]));
  });

  it('the invalid example produces the errors that the page shows', () => {
    const blocks = blocksOf(read(scenarioPage));
    const start = blocks.findIndex(isInvalidExample);
    const result = parseScenario(blocks[start]?.text ?? '', 'typo.yaml', { endpointTypes });
    expect(`${result.ok ? '' : renderProblems(result.problems)}\n`).toBe(blocks[start + 1]?.text);
  });

  it('the minimal example has 15 lines', () => {
    expect(blocksOf(read(scenarioPage))[0]?.text.trimEnd().split('\n')).toHaveLength(15);
  });
});

const codeSpansOf = (cell: string): string[] => [...cell.matchAll(/`([^`]+)`/g)].map(([, word = '']) => word);

it('every guarantee has a row with its tests on the architecture page', () => {
  const rows = markedTables(read(guide('architecture'))).find(({ marker }) => marker === 'promises')?.rows ?? [];
  expect(rows.map(([name]) => name)).toEqual(['P1', 'P2', 'P3', 'P4', 'P5', 'P6', 'P7', 'P8']);
  // The link test checks that the files exist. This one checks that each guarantee links to at least one, and only to
  // tests.
  for (const [name = '', , tests = ''] of rows) {
    const files = linksOf(tests);
    expect([name, files.length > 0]).toEqual([name, true]);
    expect(files.filter((path) => !/^(\.\.\/)+(test|tools\/sim\/checkers)\//.test(path))).toEqual([]);
  }
});

it('every package is listed with its reason, and no other', () => {
  const { dependencies, devDependencies, optionalDependencies } = JSON.parse(read('package.json')) as Record<string, object>;
  const listed = markedTables(read(guide('dependencies')))
    .filter(({ marker }) => marker === 'packages')
    .flatMap(({ rows }) => rows.flatMap(([names = '']) => codeSpansOf(names)));
  expect(listed.sort()).toEqual(Object.keys({ ...dependencies, ...devDependencies, ...optionalDependencies }).sort());
});

it('every shipped scenario is linked from the manual', () => {
  const shipped = readdirSync(join(root, 'scenarios')).filter((name) => name.endsWith('.yaml'));
  expect(pages.flatMap(linkedFiles)).toEqual(expect.arrayContaining(shipped.map((name) => `scenarios/${name}`)));
});
