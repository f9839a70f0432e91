// The layout that all sections of a terminal summary share: width, colors and headings.

import { createStyle, type Style } from './style.ts';
import { justify } from './text.ts';

export interface TerminalFormat {
  readonly color: boolean;
  readonly columns: number;
  /** The output is not a terminal, so lines are never truncated. */
  readonly isUnlimitedWidth?: boolean;
}

export interface TerminalPage {
  /** Width of headings and wrapped text. */
  readonly width: number;
  /** Column at which lines are truncated. It is infinite for logs and files. */
  readonly truncateAt: number;
  readonly style: Style;
}

/** A narrower page would truncate numbers, so the terminal is left to wrap the lines instead. */
const COLUMNS_MIN = 64;

/** Limits the width to `columnsMax` on wide terminals, to keep the text readable. */
export function createPage({ color, columns, isUnlimitedWidth }: TerminalFormat, columnsMax: number): TerminalPage {
  const width = Math.max(COLUMNS_MIN, Math.min(columns, columnsMax));
  return { width, truncateAt: isUnlimitedWidth ? Number.POSITIVE_INFINITY : width, style: createStyle(color) };
}

export const heading = (title: string, note: string, { width, style }: TerminalPage): string =>
  justify(`  ${style.bold(title)}`, `${style.dim(note)}  `, width).trimEnd();
