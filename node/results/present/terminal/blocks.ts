// Draws the sections and blocks of a result in the terminal.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { type Block, omittedText, type SectionContent, type TableBlock, type TextBlock } from '../view/blocks.ts';
import type { Table } from '../view/table.ts';
import type { TerminalPage } from './page.ts';
import { alignedTables, sectionHeading } from './sections.ts';
import { displayWidth, padRight, wrap, wrapItems } from './text.ts';

const INDENT = '    ';
const GROUPS_SHOWN = 40;
const OVERFLOW_OPTIONS = { wrap: { isWrapped: true }, keep: { width: Number.POSITIVE_INFINITY } } as const;

const tableOf = ({ table, excerpt }: TableBlock): Table => excerpt?.table ?? table;

const tableBlocksIn = (blocks: readonly Block[]): TableBlock[] =>
  blocks.flatMap((block) => (block.kind === 'group' ? tableBlocksIn(block.blocks) : block.kind === 'table' ? block : []));

/** Tables that have the same columns are aligned with each other. */
function drawTables(blocks: readonly Block[], page: TerminalPage): Map<TableBlock, string[]> {
  const alike = Map.groupBy(tableBlocksIn(blocks), (block) => tableOf(block).columns);
  const entries = [...alike.values()].flatMap((same) => {
    const { overflow } = same[0]!;
    const drawn = alignedTables(same.map(tableOf), page, overflow && OVERFLOW_OPTIONS[overflow]);
    return same.map((block, index): [TableBlock, string[]] => [block, drawn[index] ?? []]);
  });
  return new Map(entries);
}

/** Wraps a text after a prefix, and indents its further lines by the prefix's width. Items between dots stay whole if they fit. */
export function hangingLines(
  prefix: string,
  text: string,
  { truncateAt }: Pick<TerminalPage, 'truncateAt'>,
  paint: (text: string) => string = String,
): string[] {
  const indent = displayWidth(prefix);
  const width = truncateAt - indent - 1;
  const items = sanitizeLine(text).split(' · ');
  const lines = items.every((item) => displayWidth(item) <= width) ? wrapItems(items, width) : wrap(items.join(' · '), width);
  return lines.map((line, index) => `${index === 0 ? prefix : ' '.repeat(indent)}${paint(line)}`);
}

function textLines({ text, label, tone }: TextBlock, labelWidth: number, page: TerminalPage): string[] {
  const prefix = label === undefined ? INDENT : `${INDENT}${padRight(page.style.name(sanitizeLine(label)), labelWidth)} `;
  return hangingLines(prefix, text, page, tone && page.style[tone]);
}

export function blockLines(blocks: readonly Block[], page: TerminalPage, tables = drawTables(blocks, page)): string[] {
  const labelWidth = Math.max(0, ...blocks.map((block) => (block.kind === 'text' ? displayWidth(block.label ?? '') : 0)));
  const hiddenGroups = new Set(blocks.filter(({ kind }) => kind === 'group').slice(GROUPS_SHOWN) as Block[]);
  const omittedLines = (text = ''): string[] => (text === '' ? [] : [page.style.dim(`${INDENT}… ${text}`)]);
  const lines = blocks.flatMap((block, index) => {
    if (block.kind === 'text') return textLines(block, labelWidth, page);
    if (block.kind === 'code') return block.lines.map((line) => `${INDENT}  ${sanitizeLine(line)}`);
    if (block.kind === 'table') return [...(tables.get(block) ?? []), ...omittedLines(block.excerpt?.omitted)];
    if (hiddenGroups.has(block)) return [];
    const title = hangingLines(INDENT, block.title, page, page.style.bold);
    return [...(index === 0 ? [] : ['']), ...title, ...blockLines(block.blocks, page, tables)];
  });
  return [...lines, ...omittedLines(omittedText(hiddenGroups.size, 'item'))];
}

/** Returns nothing for a section without blocks. */
export const contentLines = (section: SectionContent, page: TerminalPage): string[] =>
  section.blocks.length === 0
    ? []
    : [...(section.title === '' ? [] : [sectionHeading(section, page)]), ...blockLines(section.blocks, page)];
