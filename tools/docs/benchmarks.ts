// Renders docs/benchmarks.md from the stored latest result of each benchmark.

import { readFileSync } from 'node:fs';
import { type Benchmark, findBenchmarks, type Measurement, readResult, type StoredResult } from '../bench/stored-results.ts';
import { capitalize, code, codeList, escapeText, fenced, renderPage, table } from './markdown.ts';

export const BENCHMARKS_PAGE = 'docs/benchmarks.md';

/** The sections, by the folder of their benchmarks. `peers` has a section of its own. */
const SECTIONS: Readonly<Record<string, string>> = {
  peers: 'Density against other programs',
  web: 'HTTP, WebSocket, HLS and scripts',
  media: 'Calls and media',
  swarm: 'Startup and swarms',
  faults: 'Scouts and faults',
  results: 'Analysis and reports',
};

const USAGE = `npm run bench                          # list the benchmarks
npm run bench -- hls-density --quick   # run the short form of one
npm run bench -- hls-density --save    # run it in full, store the result, and rewrite this page`;

type Published = Benchmark & StoredResult & { readonly latest: Measurement };

/** Returns the paragraphs of a benchmark's opening comment, without the name with which it begins. */
function headerOf({ name, sourcePath }: Benchmark): string[] {
  const comment = /^(\/\/.*\n)*/.exec(readFileSync(sourcePath, 'utf8'))?.[0] ?? '';
  const text = comment.replaceAll(/^\/\/ ?/gm, '').replace(new RegExp(`^(Benchmark )?\`?${name}\`?: `), '');
  return capitalize(text).split('\n\n').map(escapeText);
}

function resultBlocks(benchmark: Published, machines: readonly string[]): string[] {
  const { flags, machine, commit, rows, notes = [] } = benchmark.latest;
  const cells = rows.map(({ measurement, result, baseline = '', ratio = '', origin = '', machine: rowMachine = machine }) =>
    [capitalize(measurement), result, baseline, ratio, origin && `${origin}, machine ${machines.indexOf(rowMachine) + 1}`].map(escapeText),
  );
  const origin = [`Machine ${machines.indexOf(machine) + 1}`, `commit ${commit ?? 'not recorded'}`];
  if (flags !== '') origin.push(`with ${code(flags)}`);
  return [
    `### ${benchmark.name}`,
    table(['Measurement', 'Result', 'Baseline', 'Ratio', 'Measured'], cells),
    ...(benchmark.method ?? headerOf(benchmark)),
    ...notes,
    `*${rows.some((row) => row.origin) ? 'Unless a row says otherwise: ' : ''}${origin.join(', ')}.*`,
  ];
}

export function benchmarksText(benchmarks: readonly Benchmark[] = findBenchmarks()): string {
  const published = benchmarks
    .map((benchmark) => ({ ...benchmark, ...readResult(benchmark) }))
    .filter((each): each is Published => each.latest !== undefined);
  const covered = new Set(published.flatMap(({ name, includes = [] }) => [name, ...includes]));
  const unmeasured = benchmarks.map(({ name }) => name).filter((name) => !covered.has(name));
  const machines = [...new Set(published.flatMap(({ latest }) => [latest, ...latest.rows].flatMap(({ machine }) => machine ?? [])))];
  const bySection = Map.groupBy(published, ({ name, subject }) => (name in SECTIONS ? name : subject));
  const sections = [...new Set([...Object.keys(SECTIONS), ...bySection.keys()])].flatMap((section) => {
    const results = bySection.get(section)?.flatMap((benchmark) => resultBlocks(benchmark, machines));
    return results === undefined ? [] : [`## ${SECTIONS[section] ?? capitalize(section)}`, ...results];
  });
  const machineRows = machines.map((machine, index) => [String(index + 1), machine]);
  const blocks = [
    'This page has the latest result of each benchmark, with its method. To repeat one, use a checkout of the source:',
    fenced('sh', USAGE),
    `A baseline is measured in the same run as its result, and servers run on the same machine as the generator. Timings on a virtual
    machine vary by a third between runs, so ratios say more than absolute values.`,
    `**Results per core are extrapolated.** They are the load divided by the CPU time of the generator process. "(200 ran)" means that the
    result was measured with 200 endpoints.`,
    table(['Machine', 'Hardware and software'], machineRows),
    ...sections,
    ...(unmeasured.length === 0 ? [] : ['## Without a stored result', `${codeList(unmeasured)}.`]),
  ];
  return renderPage({ title: 'Benchmarks', blocks });
}
