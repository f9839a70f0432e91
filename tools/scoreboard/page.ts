// What every section of a summary is drawn with: the width, the colours, and the line above it.

import { plural } from '../../node/report/units.ts';
import { createStyle, type Style } from './style.ts';
import { spread } from './text.ts';

export interface PageFormat {
  readonly color: boolean;
  readonly columns: number;
  /** No terminal: no line is cut, however long. */
  readonly isEndless?: boolean;
}

export interface Page {
  /** Of headings and wrapped sentences. */
  readonly width: number;
  /** Where lines are cut: the terminal's edge. A log and a file have none. */
  readonly edge: number;
  readonly style: Style;
}

/** Narrower pages would cut figures; the terminal may wrap them instead. */
const COLUMNS_MIN = 64;

/** Readable text has lines no longer than `columnsMax`, however wide the terminal is. */
export function createPage({ color, columns, isEndless }: PageFormat, columnsMax: number): Page {
  const width = Math.max(COLUMNS_MIN, Math.min(columns, columnsMax));
  return { width, edge: isEndless ? Number.POSITIVE_INFINITY : width, style: createStyle(color) };
}

export const heading = (title: string, note: string, { width, style }: Page): string =>
  spread(`  ${style.bold(title)}`, `${style.dim(note)}  `, width).trimEnd();

/** The line that counts what a list leaves out; none if it leaves out nothing. */
export const more = (count: number, what: string, { style }: Page): string[] =>
  count <= 0 ? [] : [style.dim(`    … ${plural(count, `more ${what}`)} in summary.json`)];

/** Puts an empty line before each section that has content. */
export const joinSections = (sections: readonly (readonly string[])[]): string[] =>
  sections.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines]));
