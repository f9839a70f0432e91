// Parses the manual, so that tests can check it against the program: fenced blocks with their headings, tables that follow
// a marker (`<!-- keys: http.requests -->`), relative links and command lines. It also looks up the schemas of scenario
// keys by a path such as `scenario.groups.load`.

import type { ZodType } from 'zod';
import { standardKey } from '../../../node/base/yaml/key-aliases.ts';
import { BUILTIN_METRICS } from '../../../node/stats/metrics/builtin-metrics.ts';
import type { MetricDeclaration } from '../../../node/stats/stats-types.ts';

export interface Block {
  readonly language: string;
  readonly text: string;
  readonly line: number;
  /** The nearest heading above the block, without the leading `#`. */
  readonly heading: string;
}

const FENCE = /^ {0,3}```(\w*)\s*$/;

export function blocksOf(markdown: string): Block[] {
  const blocks: Block[] = [];
  let heading = '';
  let open: { language: string; from: number } | null = null;
  const lines = markdown.split('\n');
  lines.forEach((line, index) => {
    const fence = FENCE.exec(line);
    if (open !== null && fence !== null) {
      blocks.push({ language: open.language, text: `${lines.slice(open.from, index).join('\n')}\n`, line: open.from + 1, heading });
      open = null;
    } else if (fence !== null) open = { language: fence[1] ?? '', from: index + 1 };
    else if (open === null && /^#+ /.test(line)) heading = line.replace(/^#+ /, '').trim();
  });
  if (open !== null) throw new Error(`a fence is not closed: line ${(open as { from: number }).from}`);
  return blocks;
}

/** Returns the text with the lines of fenced blocks blanked, so that line numbers are preserved. */
export function proseOf(markdown: string): string {
  let isInside = false;
  return markdown
    .split('\n')
    .map((line) => {
      const isFence = FENCE.test(line);
      if (isFence) isInside = !isInside;
      return isInside || isFence ? '' : line;
    })
    .join('\n');
}

/** Returns the anchors that GitHub generates for the headings. */
export const anchorsOf = (markdown: string): string[] =>
  [...proseOf(markdown).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .trim()
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );

/** Returns the targets of all relative links. Code spans are ignored. */
export const linksOf = (markdown: string): string[] =>
  [
    ...proseOf(markdown)
      .replace(/`[^`\n]*`/g, '')
      .matchAll(/\]\(([^)\s]+)\)/g),
  ]
    .map(([, target = '']) => target)
    .filter((target) => !/^[a-z]+:/i.test(target));

export interface Table {
  readonly marker: string;
  readonly header: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

const cellsOf = (line: string): string[] =>
  line
    .trim()
    .slice(1, -1)
    .split('|')
    .map((cell) => cell.trim());

/** Returns the tables that directly follow a `<!-- MARKER -->` line. */
export function markedTables(markdown: string): Table[] {
  const lines = markdown.split('\n');
  return lines.flatMap((line, index) => {
    const marker = /^<!-- (.+) -->$/.exec(line)?.[1];
    if (marker === undefined || lines[index + 1]?.startsWith('|') !== true) return [];
    const table: string[] = [];
    for (let at = index + 1; lines[at]?.startsWith('|') === true; at++) table.push(lines[at] ?? '');
    const [header = '', , ...rows] = table;
    return [{ marker, header: cellsOf(header), rows: rows.map(cellsOf) }];
  });
}

/** Returns the content of a cell that is a code span, or null. */
export const codeSpanOf = (cell: string): string | null => /^`(.*)`$/.exec(cell)?.[1] ?? null;

interface Definition {
  readonly type: string;
  readonly innerType?: ZodType;
  readonly in?: ZodType;
  readonly element?: ZodType;
  readonly valueType?: ZodType;
  readonly options?: readonly ZodType[];
  readonly shape?: Readonly<Record<string, ZodType>>;
  readonly getter?: () => ZodType;
}

/**
 * Returns the keys of the object that a schema describes. Looks through defaults, arrays, records, and unions that have
 * an object among their options.
 */
export function keysOf(schema: ZodType): Readonly<Record<string, ZodType>> | null {
  const { type, innerType, in: input, element, valueType, options, shape, getter } = schema.def as unknown as Definition;
  if (type === 'object') return Object.fromEntries(Object.entries(shape ?? {}).map(([key, field]) => [standardKey(key), field]));
  if (type === 'union') return (options ?? []).map(keysOf).find((keys) => keys !== null) ?? null;
  const next = innerType ?? input ?? element ?? valueType ?? getter?.();
  return next === undefined ? null : keysOf(next);
}

/** Returns the keys at a path such as `http.requests.checks`. `roots` maps the first segment to its schema. */
export function keysAt(path: string, roots: Readonly<Record<string, ZodType>>): Readonly<Record<string, ZodType>> {
  const [first = '', ...rest] = path.split('.');
  let schema = roots[first];
  for (const step of rest) schema = schema === undefined ? undefined : keysOf(schema)?.[step];
  const keys = schema === undefined ? null : keysOf(schema);
  if (keys === null) throw new Error(`there are no keys at ${path}`);
  return keys;
}

export interface EndpointTypeInfo {
  readonly type: string;
  readonly metrics: readonly MetricDeclaration[];
}

const BUILTIN_NAMES = new Set(BUILTIN_METRICS.map(({ name }) => name));
const metricCells = ({ kind, unit, tags, help }: MetricDeclaration): string =>
  `${kind} | ${unit} | ${(tags ?? []).map((tag) => `\`${tag}\``).join(' ')} | ${help}`;

/** Returns the table rows of the built-in metrics, each with the endpoint types that record it. */
export const builtinMetricRows = (types: readonly EndpointTypeInfo[]): string[] =>
  BUILTIN_METRICS.map((metric) => {
    const emitters = types.filter(({ metrics }) => metrics.some(({ name }) => name === metric.name)).map(({ type }) => type);
    return `| \`${metric.name}\` | ${emitters.length === 0 ? 'every run' : emitters.join(', ')} | ${metricCells(metric)} |`;
  });

/** Returns the table rows of the metrics that these types declare in addition to the built-in ones. */
export const metricRows = (types: readonly EndpointTypeInfo[]): string[] =>
  types
    .flatMap(({ metrics }) => metrics)
    .filter(({ name }) => !BUILTIN_NAMES.has(name))
    .map((metric) => `| \`${metric.name}\` | ${metricCells(metric)} |`);

/** Splits a shell block into commands and their arguments. Drops comments and `> FILE`, and separates `a && b`. */
export function commandsOf(shell: string): string[][] {
  return shell
    .replaceAll(/\\\n/g, ' ')
    .split('\n')
    .map((line) =>
      line
        .replace(/(^|\s)#.*$/, '')
        .replace(/ > [\w.-]+$/, '')
        .trim(),
    )
    .flatMap((line) => line.split(/\s*(?:&&|\|\||;)\s*/))
    .filter((line) => line !== '')
    .map((line) => [...line.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g)].map(([, double, single, plain]) => double ?? single ?? plain ?? ''))
    .filter(([word]) => word !== '{' && word?.startsWith('{') === false);
}
