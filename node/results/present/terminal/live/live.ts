// The Scoreboard's output drivers: live (redraws in place) and plain (the table of progress.ts). They have no timer; the
// caller invokes `show` for each view.
//
// The live driver never uses the alternate screen and clears only its own lines, so earlier output stays. Other output
// goes above the dashboard through `print`.

import { sanitizeLine } from '../../../../base/sanitize-text.ts';
import type { DashboardView } from '../../../schemas/summary-types.ts';
import { createStyle } from '../style.ts';
import { displayWidth } from '../text.ts';
import { type DashboardSize, renderDashboard } from './dashboard.ts';
import { createProgress } from './progress.ts';
import { type DashboardHistory, extendHistory, NO_HISTORY } from './sparkline.ts';

export interface TerminalDashboard {
  /** Shows this view. Called about once a second. */
  readonly show: (view: DashboardView) => void;
  /** Prints a persistent line, such as a warning, above the dashboard. */
  readonly print: (line: string) => void;
  /** Removes the dashboard and restores the cursor. Safe to call twice. */
  readonly close: () => void;
}

export interface ScoreboardInit {
  readonly mode: 'live' | 'plain';
  readonly color: boolean;
  /** The program reads keys from the terminal, so the live view lists them. */
  readonly hasKeys?: boolean;
  /** Writes text unchanged. */
  readonly write: (text: string) => void;
  readonly size: () => DashboardSize;
  /** Subscribes to terminal resizes. Returns the unsubscribe function. */
  readonly onResize?: (callback: () => void) => () => void;
}

const HIDE_CURSOR = '\u001b[?25l';
const SHOW_CURSOR = '\u001b[?25h';
const CLEAR_LINE_END = '\u001b[K';
const CLEAR_BELOW = '\u001b[J';
/** Synchronized output: supporting terminals show everything in between as one frame, and others ignore it. */
const FRAME_BEGIN = '\u001b[?2026h';
const FRAME_END = '\u001b[?2026l';
const cursorUp = (lines: number): string => (lines > 0 ? `\u001b[${lines}A` : '');

function liveScoreboard({ color, write, size, onResize, hasKeys = false }: ScoreboardInit): TerminalDashboard {
  const style = createStyle(color);
  /** The lines currently on the screen. The cursor is below the last. */
  let onScreen: readonly string[] = [];
  let view: DashboardView | null = null;
  let history: DashboardHistory = NO_HISTORY;
  let isClosed = false;

  /** Counts the rows that the lines occupy now, because a narrower window may have wrapped them. */
  const rowsOnScreen = (): number => {
    const { columns } = size();
    return onScreen.reduce((rows, line) => rows + Math.max(1, Math.ceil(displayWidth(line) / Math.max(1, columns))), 0);
  };
  /** Overwrites lines in place instead of clearing them first, which would flicker. */
  const draw = (above: readonly string[]): void => {
    const { columns, rows } = size();
    const lines = view === null ? [] : renderDashboard(view, { columns, rows: Math.max(2, rows - 1) }, style, { history, hasKeys });
    const text = [...above, ...lines].map((line) => `${line}${CLEAR_LINE_END}\n`).join('');
    write(`${FRAME_BEGIN}${HIDE_CURSOR}${cursorUp(rowsOnScreen())}\r${text}${CLEAR_BELOW}${FRAME_END}`);
    onScreen = lines;
  };
  const stopResize = onResize?.(() => draw([])) ?? (() => {});
  return {
    show(next) {
      if (isClosed) return;
      view = next;
      history = extendHistory(history, next);
      draw([]);
    },
    print(line) {
      if (isClosed) write(`${sanitizeLine(line)}\n`);
      else draw([sanitizeLine(line)]);
    },
    close() {
      if (isClosed) return;
      isClosed = true;
      stopResize();
      // The summary replaces the last dashboard.
      write(`${cursorUp(rowsOnScreen())}\r${CLEAR_BELOW}${SHOW_CURSOR}`);
      onScreen = [];
    },
  };
}

function plainScoreboard({ write }: ScoreboardInit): TerminalDashboard {
  const linesOf = createProgress();
  return {
    show(view) {
      for (const line of linesOf(view)) write(`${line}\n`);
    },
    print: (line) => write(`${sanitizeLine(line)}\n`),
    close: () => {},
  };
}

export const createScoreboard = (init: ScoreboardInit): TerminalDashboard =>
  init.mode === 'live' ? liveScoreboard(init) : plainScoreboard(init);
