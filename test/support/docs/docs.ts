// Parses the manual, so that tests can check it against the program: fenced blocks with their headings, tables that follow
// a marker (`<!-- packages -->`), relative links and command lines.

import { anchorOf } from '../../../tools/docs/markdown.ts';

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
  [...proseOf(markdown).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) => anchorOf(heading.trim()));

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
