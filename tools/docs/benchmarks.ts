// Renders the stored results of the published benchmarks: docs/benchmarks.md, its chart, and the table in the README.

import { readFileSync } from 'node:fs';
import { findBenchmarks, PUBLISHED, readResult, SECTIONS, type StoredResult, type StoredResults } from '../bench/stored-results.ts';
import { chartOf } from '../bench/swarm/peers/chart.ts';
import { withHeadlines } from './headlines.ts';
import { capitalize, code, escapeText, fenced, renderPage, table } from './markdown.ts';

const USAGE = `npm run bench                      # list the benchmarks
npm run bench -- ws-hold --quick   # run the short form of one
npm run bench -- ws-hold --save    # run it in full, store the result, and rewrite this page`;
const CHART = '![The efficiency of quilt-swarm relative to each peer, as in the table](peers.svg)';

export const readResults = (): StoredResults =>
  new Map(PUBLISHED.map((name) => [name, readResult(name)] as const).filter((entry): entry is [string, StoredResult] => !!entry[1]));

/** Returns the Markdown paragraphs of a benchmark's opening comment, without the name with which it begins. */
function methodOf(name: string, sourcePath: string): string[] {
  const comment = /^(\/\/.*\n)*/.exec(readFileSync(sourcePath, 'utf8'))?.[0] ?? '';
  return capitalize(comment.replaceAll(/^\/\/ ?/gm, '').replace(`${name}: `, '')).split('\n\n');
}

/** A single round has no range to show. */
const withoutEmptyRanges = (text: string): string => text.replaceAll(/ \(([\d.,]+) to \1\)/g, '');

function resultBlocks({ flags, machine, commit, rows }: StoredResult, machines: readonly string[]): string[] {
  const cells = rows.map(({ measurement, result, baseline = '', ratio = '', rounds = '', part }) =>
    [capitalize(measurement), result, baseline, ratio, String(rounds), part === undefined ? '' : code(part)]
      .map(withoutEmptyRanges)
      .map(escapeText),
  );
  return [
    table(['Measurement', 'Result', 'Baseline', 'Ratio', 'Rounds', '`--rows`'], cells),
    `*Machine ${machines.indexOf(machine) + 1}, commit ${commit}${flags === '' ? '' : `, with ${code(flags)}`}.*`,
  ];
}

export function benchmarksText(results: StoredResults): string {
  const sources = findBenchmarks();
  const machines = [...new Set([...results.values()].map(({ machine }) => machine))];
  function benchmarkBlocks(name: string): string[] {
    const result = results.get(name);
    const figures = result === undefined ? ['*No result is stored.*'] : [...resultBlocks(result, machines), name === 'peers' ? CHART : ''];
    return [`### ${name}`, ...figures, ...methodOf(name, sources.get(name)!)];
  }
  const machineRows = machines.map((machine, index) => [String(index + 1), machine]);
  const blocks = [
    `This page has the latest result of each published benchmark, with its method. Each is a measurement of the commit in its caption.
    To repeat one, use a checkout of the source:`,
    fenced('sh', USAGE),
    `A baseline is measured in the same run as its result, and servers run on the same machine as the generator. Timings on a virtual
    machine vary by a third between runs, so ratios say more than absolute values. **Results per core are extrapolated**: they are the
    load that ran, divided by its CPU use. Only a load that a core "sustains" has run at that size.`,
    table(['Machine', 'Hardware and software'], machineRows),
    ...Object.entries(SECTIONS).flatMap(([title, names]) => [`## ${title}`, ...names.flatMap(benchmarkBlocks)]),
  ];
  return renderPage({ title: 'Benchmarks', blocks });
}

/** Returns the contents of the files that show results, by path from the root of the repository. */
export function benchmarkFiles(results = readResults()): Map<string, string> {
  const readme = readFileSync(new URL('../../README.md', import.meta.url), 'utf8');
  const files = new Map([
    ['docs/benchmarks.md', benchmarksText(results)],
    ['README.md', withHeadlines(readme, results)],
  ]);
  const peers = results.get('peers');
  return peers === undefined ? files : files.set('docs/peers.svg', chartOf(peers.rows));
}
