// The content model of a result. The terminal, Markdown, the HTML report and the console each draw these four kinds of
// block, and know nothing about what a section means.

import { plural } from '../../../stats/units.ts';
import type { Table } from './table.ts';

export interface TableBlock {
  readonly kind: 'table';
  readonly table: Table;
  /** Replaces a long table in the outputs that cannot fold rows. `omitted` says what it lacks. */
  readonly excerpt?: { readonly table: Table; readonly omitted: string };
  /** How the terminal treats text that is too wide. By default, it is truncated. */
  readonly overflow?: 'wrap' | 'keep';
}

export interface TextBlock {
  readonly kind: 'text';
  readonly text: string;
  readonly label?: string;
  readonly tone?: 'dim' | 'warn' | 'bad' | undefined;
}

/** Lines that users paste, so no output wraps or truncates them. */
export interface CodeBlock {
  readonly kind: 'code';
  readonly lines: readonly string[];
}

/** Pages fold a group behind its title. */
export interface GroupBlock {
  readonly kind: 'group';
  readonly title: string;
  readonly blocks: readonly Block[];
}

export type Block = TableBlock | TextBlock | CodeBlock | GroupBlock;

export const textBlocks = (texts: readonly (string | null | false)[], tone?: TextBlock['tone']): Block[] =>
  texts.flatMap((text) => (text ? { kind: 'text', text, tone } : []));

/** Only the first text of a label shows it. */
export const labeledBlocks = (details: readonly (readonly [label: string, texts: readonly string[]])[]): Block[] =>
  details.flatMap(([label, texts]) => texts.map((text, index): Block => ({ kind: 'text', text, label: index === 0 ? label : '' })));

export const tableBlocks = (table: Table, options: Pick<TableBlock, 'excerpt' | 'overflow'> = {}): Block[] =>
  table.rows.length === 0 ? [] : [{ kind: 'table', table, ...options }];

export const omittedText = (count: number, noun: string): string => (count <= 0 ? '' : `${plural(count, `more ${noun}`)} in summary.json`);

/** `shown` is the excerpt, or the number of its rows. Each row is one `noun`. */
export function longTableBlocks(table: Table, shown: number | Table, noun: string): Block[] {
  const excerpt = typeof shown === 'number' ? { ...table, rows: table.rows.slice(0, shown) } : shown;
  return tableBlocks(table, { excerpt: { table: excerpt, omitted: omittedText(table.rows.length - excerpt.rows.length, noun) } });
}

export const groupBlocks = (title: string, blocks: readonly Block[]): Block[] =>
  blocks.length === 0 ? [] : [{ kind: 'group', title, blocks }];

export interface SectionContent {
  readonly title: string;
  /** A short remark next to the title. */
  readonly note?: string | undefined;
  readonly blocks: readonly Block[];
}
