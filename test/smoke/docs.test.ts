// Holds the pages to the program: every scenario in them parses, every command line uses verbs and flags that exist,
// every link leads somewhere, and the tables of keys, stages, metrics, aggregations and exit codes say what the code
// says. Nothing here starts a process.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { EXIT, ok } from '../../node/base/errors.ts';
import { AGGREGATIONS } from '../../node/report/threshold-syntax.ts';
import { loadFaultTypes } from '../../node/runtime/fault-registry.ts';
import { loadEndpointTypes } from '../../node/runtime/registry.ts';
import { parseScoutFile } from '../../node/scout/allow-file.ts';
import { parseScenario } from '../../scenarios/parse.ts';
import { renderProblems } from '../../scenarios/problems.ts';
import { STAGES, scenarioShape } from '../../scenarios/schema.ts';
import {
  anchorsOf,
  type Block,
  blocksOf,
  builtinMetricRows,
  codeIn,
  commandsOf,
  keysAt,
  linksOf,
  markedTables,
  metricRows,
  proseOf,
} from '../support/docs.ts';
import { commandComplaint, inlineCommands } from '../support/docs-commands.ts';
import { wholeScenario } from '../support/docs-scenarios.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const endpointTypes = [...(await loadEndpointTypes()).values()];
const faultTypes = await loadFaultTypes();
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

const ignored = new Set(['.git', 'node_modules', 'dist', 'runs', 'coverage', '.quilt']);
const pagesBelow = (folder: string): string[] =>
  readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = folder === '' ? entry.name : `${folder}/${entry.name}`;
    if (ignored.has(entry.name)) return [];
    return entry.isDirectory() ? pagesBelow(path) : path.endsWith('.md') ? [path] : [];
  });
const pages = pagesBelow('');
const language = 'scenarios/README.md';
const typePage = (type: string): string => `node/endpoints/${type}/README.md`;

it('finds the pages that must be there', () => {
  expect(pages).toEqual(
    expect.arrayContaining([
      'README.md',
      'node/README.md',
      'node/endpoints/README.md',
      ...endpointTypes.map(({ type }) => typePage(type)),
      language,
      'tools/README.md',
      'tools/target/README.md',
    ]),
  );
});

describe.each(pages)('%s', (page) => {
  const markdown = read(page);

  it('links to files and headings that exist', () => {
    const dead = linksOf(markdown).filter((link) => {
      const [path = '', anchor] = link.split('#');
      const file = path === '' ? join(root, page) : join(root, dirname(page), path);
      if (!existsSync(file)) return true;
      return anchor !== undefined && !anchorsOf(readFileSync(file, 'utf8')).includes(anchor);
    });
    expect(dead).toEqual([]);
  });

  it('shows commands that exist', async () => {
    const inBlocks = blocksOf(markdown)
      .filter(({ language: name }) => name === 'sh')
      .flatMap(({ text }) => commandsOf(text));
    const complaints: string[] = [];
    for (const words of inBlocks) complaints.push(...(await commandComplaint(root, words, 'whole')));
    for (const words of inlineCommands(markdown)) complaints.push(...(await commandComplaint(root, words, 'mentioned')));
    expect(complaints).toEqual([]);
  });

  it('wraps its prose, so that a change shows as a line and not as a paragraph', () => {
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

it('the check of commands can fail', async () => {
  const wrong = [
    'quilt-swarm rnu x.yaml',
    'quilt-swarm run',
    'quilt-swarm run x.yaml --node 3',
    'npm run nothing',
    'npm run sim -- --sed 1',
    'node tools/target/main.ts --prt 1',
  ];
  for (const line of wrong) expect([line, await commandComplaint(root, line.split(' '), 'whole')]).not.toEqual([line, []]);
  for (const line of ['quilt-swarm run x.yaml --nodes 3', 'quilt-swarm doctor --install', 'npm run sim -- --seed 1', 'npm ci'])
    expect([line, await commandComplaint(root, line.split(' '), 'whole')]).toEqual([line, []]);
});

const isWithMistakes = ({ text }: Block): boolean => text.startsWith('# typo.yaml');
const csv = blocksOf(read(language)).find((block) => block.language === 'csv')?.text ?? '';
/** A machine on which every program is installed, and a folder with the page's CSV file and the exec examples. */
const contents: readonly (readonly [ending: string, text: string])[] = [
  ['/users.csv', `SEQUENTIAL\n${csv.replace(/^.*\n/, '')}`],
  ['.csv', csv],
  ['.xml', '<scenario/>'],
  ['', rootCertificates[0] ?? ''],
];
const files = {
  read: (path: string) => ok(Buffer.from(contents.find(([ending]) => path.endsWith(ending))?.[1] ?? '')),
  fileExists: (path: string) =>
    /\.(csv|pem)$/.test(path) || existsSync(join(root, 'node/endpoints/examples', path)) || path === './my-call.xml',
  commandExists: () => true,
};
/** Pages of `bootstrap/` show files of other tools in YAML. */
const yamlBlocks = pages
  .filter((page) => !page.startsWith('bootstrap/'))
  .flatMap((page) =>
    blocksOf(read(page))
      .filter((block) => block.language === 'yaml' && !isWithMistakes(block))
      .map((block) => ({ ...block, page, place: `${page}:${block.line}` })),
  );

describe('scenarios in the pages', () => {
  it('are there, whole ones and parts', () => {
    const whole = yamlBlocks.filter(({ text }) => /^name:/m.test(text) && /^groups:/m.test(text));
    expect(whole.map(({ place }) => place.split(':')[0])).toEqual(expect.arrayContaining(['README.md', language]));
    expect(yamlBlocks.length).toBeGreaterThan(15);
  });

  const isScoutFile = ({ text }: Block): boolean => /^(labels|processes|watch|allow):/m.test(text);

  it.each(yamlBlocks.filter(isScoutFile))("$place is a scout's file", ({ text }) => {
    const result = parseScoutFile(text, 'scout.yaml', [...faultTypes.keys()]);
    expect(result.ok ? '' : renderProblems(result.problems)).toBe('');
  });

  it.each(yamlBlocks.filter((block) => !isScoutFile(block)))('$place validates', ({ text, page, heading }) => {
    // A part of a scenario is put into a whole one, under the endpoint type that its page or its heading names.
    const given = parse(text) as Record<string, unknown>;
    const whole = wholeScenario(given, endpointTypes.find(({ type }) => page === typePage(type))?.type ?? heading);
    const variables = typeof given.variables === 'object' ? { target: 'http://127.0.0.1:1', password: 'x', peak: '3' } : {};
    const own = (given.variables ?? {}) as object;
    const passed = Object.fromEntries(Object.entries(variables).filter(([name]) => name in own));
    const result = parseScenario(whole === given ? text : stringify(whole), 'page.yaml', {
      endpointTypes,
      faultTypes,
      files,
      variables: passed,
    });
    expect(result.ok ? '' : renderProblems(result.problems)).toBe('');
  });

  it('the one with mistakes gets the problems that the page shows', () => {
    const blocks = blocksOf(read(language));
    const at = blocks.findIndex(isWithMistakes);
    const result = parseScenario(blocks[at]?.text ?? '', 'typo.yaml', { endpointTypes });
    expect(`${result.ok ? '' : renderProblems(result.problems)}\n`).toBe(blocks[at + 1]?.text);
  });

  it('the smallest one has 15 lines', () => {
    expect(blocksOf(read(language))[0]?.text.trimEnd().split('\n')).toHaveLength(15);
  });
});

const shapes = { scenario: scenarioShape, ...Object.fromEntries(endpointTypes.map(({ type, options }) => [type, options])) };
/** The tables behind `<!-- KIND: ... -->`, in whatever page they stand. */
const tablesOf = (kind: string) =>
  pages.flatMap((page) => markedTables(read(page)).flatMap((table) => (table.marker.startsWith(`${kind}: `) ? [{ ...table, page }] : [])));
const keyTables = tablesOf('keys');

describe('tables of keys', () => {
  it('cover every section of a scenario and every endpoint type', () => {
    const paths = keyTables.map(({ marker }) => marker.slice(6));
    const groups = ['scenario.groups', 'scenario.groups.load', 'scenario.groups.load.shape'];
    const sections = ['variables', 'data', 'meetings', 'policies', 'thresholds', 'shards', 'faults'].map((name) => `scenario.${name}`);
    expect(paths).toEqual(expect.arrayContaining(['scenario', ...sections, ...groups, ...endpointTypes.map(({ type }) => type)]));
  });

  it('stand in the page of their endpoint type', () => {
    const strays = keyTables.filter(({ marker, page }) => {
      const [root = ''] = marker.slice(6).split('.');
      return root !== 'scenario' && page !== typePage(root);
    });
    expect(strays.map(({ marker }) => marker)).toEqual([]);
  });

  it.each(keyTables)('$marker', ({ marker, rows }) => {
    const keys = keysAt(marker.slice(6), shapes);
    expect(rows.map(([key = '']) => codeIn(key)).sort()).toEqual(Object.keys(keys).sort());
    for (const [cell = '', , written = ''] of rows) {
      const key = codeIn(cell) ?? '';
      const left = keys[key]?.safeParse(undefined);
      const example = codeIn(written);
      if (written === 'required') expect([key, left?.success]).toEqual([key, false]);
      else if (example === null) expect([key, written, left]).toEqual([key, '–', { success: true, data: undefined }]);
      else expect([key, keys[key]?.safeParse(parse(example))]).toEqual([key, left]);
    }
  });
});

/** The table whose header begins with this cell. */
function rowsUnder(markdown: string, first: string): string[][] {
  const lines = markdown.split('\n');
  const at = lines.findIndex((line) => line.startsWith(`| ${first} |`));
  const rows: string[][] = [];
  for (let index = at + 2; at >= 0 && lines[index]?.startsWith('|') === true; index++)
    rows.push(
      (lines[index] ?? '')
        .slice(1, -1)
        .split('|')
        .map((cell) => cell.trim()),
    );
  return rows;
}
const wordsIn = (cell: string): string[] => [...cell.matchAll(/`([^`]+)`/g)].map(([, word = '']) => word);

it('every promise has a row in node/README.md, with its tests', () => {
  const rows = markedTables(read('node/README.md')).find(({ marker }) => marker === 'promises')?.rows ?? [];
  expect(rows.map(([name]) => name)).toEqual(['P1', 'P2', 'P3', 'P4', 'P5', 'P6', 'P7', 'P8']);
  // That the files exist is a matter of links, above; here that each promise has some, and that they are tests.
  for (const [name = '', , tests = ''] of rows) {
    const files = linksOf(tests);
    expect([name, files.length > 0]).toEqual([name, true]);
    expect(files.filter((path) => !/^\.\.\/(test|tools\/sim\/checkers)\//.test(path))).toEqual([]);
  }
});

it('every package is listed with its reason, and no other', () => {
  const { dependencies, devDependencies, optionalDependencies } = JSON.parse(read('package.json')) as Record<string, object>;
  const listed = markedTables(read('node/PACKAGES.md'))
    .filter(({ marker }) => marker === 'packages')
    .flatMap(({ rows }) => rows.flatMap(([names = '']) => wordsIn(names)));
  expect(listed.sort()).toEqual(Object.keys({ ...dependencies, ...devDependencies, ...optionalDependencies }).sort());
});

it('every shipped scenario is in the list', () => {
  const shipped = readdirSync(join(root, 'scenarios')).filter((name) => name.endsWith('.yaml'));
  expect(linksOf(read(language)).filter((link) => link.endsWith('.yaml'))).toEqual(expect.arrayContaining(shipped));
});

it('the table of stages says what each needs and may have', () => {
  const rows = rowsUnder(read(language), 'stage').map(([stage = '', needs = '', may = '']) => [
    /`(\w+):/.exec(stage)?.[1],
    wordsIn(needs),
    wordsIn(may),
  ]);
  const stages = Object.entries<Readonly<Record<string, boolean>>>(STAGES).map(([name, keys]) => {
    const own = Object.keys(keys);
    return [name, own.filter((key) => keys[key]).sort(), own.filter((key) => !keys[key])];
  });
  expect(rows).toEqual(stages);
});

/** Their pages lead to those of the types that they are made of. */
const MADE_OF: Readonly<Record<string, readonly string[]>> = { viewer: ['hls', 'websocket'] };

it.each(Object.entries(MADE_OF))('%s measures what %j do', (of, parts) => {
  const known = metricRows(endpointTypes.filter(({ type }) => parts.includes(type)));
  expect(known).toEqual(expect.arrayContaining(metricRows(endpointTypes.filter(({ type }) => type === of))));
});

const described = endpointTypes.map(({ type }) => type).filter((type) => !(type in MADE_OF));

it.each(['every run', ...described])('the table of metrics of %s is the registry', (of) => {
  const tables = tablesOf('metrics').filter(({ marker }) => marker === `metrics: ${of}`);
  const declared = of === 'every run' ? builtinMetricRows(endpointTypes) : metricRows(endpointTypes.filter(({ type }) => type === of));
  // exec has no metrics of its own: a scenario declares them.
  const written = tables.map(({ rows }) => rows.map((row) => `| ${row.join(' | ')} |`).sort());
  expect(written).toEqual(declared.length === 0 ? [] : [declared.sort()]);
});

it('the table of aggregations is that of the threshold language', () => {
  const rows = rowsUnder(read(language), 'kind of metric').map(([kind = '', names = '']) => [
    kind,
    wordsIn(names)
      .map((name) => name.replace('(N)', ''))
      .sort(),
  ]);
  expect(Object.fromEntries(rows)).toEqual(
    Object.fromEntries(Object.entries(AGGREGATIONS).map(([kind, names]) => [kind, [...names].sort()])),
  );
});

/** Codes that no run can end with yet. Whoever makes one possible takes it out of here, and the table asks for its row. */
const RESERVED: readonly number[] = [EXIT.abortedByScenario];

it('the table of exit codes in README.md is EXIT, without those that are reserved', () => {
  const pairs = rowsUnder(read('README.md'), 'exit').flatMap(([code = '', meaning = '', , second = '', other = '']) => [
    [code, meaning],
    [second, other],
  ]);
  const codes = pairs
    .filter(([code]) => code !== '')
    .flatMap(([code = '', meaning]) => {
      expect(meaning).not.toBe('');
      return code.split('/').map((part) => Number(part));
    });
  const possible = Object.values<number>(EXIT).filter((code) => !RESERVED.includes(code));
  expect([...codes].sort((a, b) => a - b)).toEqual(possible.sort((a, b) => a - b));
});
