// Shows the live dashboard during a run: redrawn every second on a terminal, or a table row every ten seconds in a
// log. It polls the local node, which queries the coordinator, so every node shows the same data. The Scoreboard
// renders it.

import { isColorDisabled } from '../../adapters/environment.ts';
import { canReadKeys } from '../../adapters/keyboard.ts';
import { columns, err, isTty, onResize, terminalRows, write } from '../../adapters/terminal.ts';
import { isOverloadWarning } from '../../plan/overload.ts';
import { createScoreboard } from '../../results/present/terminal/live/live.ts';
import type { StatusView } from '../../runtime/control-handler.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';

export interface LiveDashboardInit {
  readonly clock: RuntimeClock;
  readonly status: () => Promise<StatusView | null>;
  readonly color: boolean;
  /** Writes plain lines to standard error, because standard output is machine-readable (--json). */
  readonly plain: boolean;
}

const REDRAW_MS = 1000;
/** Number of polls after the seal before the wait is explained. Most runs finish sooner. */
const QUIET_POLLS = 4;

export const wantsColor = (flag: boolean): boolean => flag && isTty() && !isColorDisabled();

/** Without a terminal, progress goes to standard error, because standard output is for results. */
const writeProgress = (text: string): void => err(text.replace(/\n$/, ''));

export function startLiveDashboard({ clock, status, color, plain }: LiveDashboardInit) {
  const isLive = isTty() && !plain;
  const dashboard = createScoreboard({
    mode: isLive ? 'live' : 'plain',
    color,
    hasKeys: canReadKeys(),
    write: isLive ? write : writeProgress,
    size: () => ({ columns: columns(), rows: terminalRows() }),
    onResize,
  });
  let cancel: () => void = () => {};
  let isStopped = false;
  let sealedPolls = 0;
  const printedTroubles = new Set<string>();
  let lastReason: string | null = null;
  let hasWarnedOfOverload = false;

  const reportOverload = ({ notes }: StatusView): void => {
    const warning = notes.find(({ text }) => isOverloadWarning(text));
    if (warning === undefined || hasWarnedOfOverload) return;
    hasWarnedOfOverload = true;
    dashboard.print(`warning: ${warning.text}`);
  };

  /** The dashboard may cut these off, and the table of a log leaves them out. */
  const reportNodeTroubles = ({ board }: StatusView): void => {
    for (const { kind, text } of board.troubles) {
      if (kind !== 'node' || printedTroubles.has(text)) continue;
      printedTroubles.add(text);
      dashboard.print(`warning: ${text}`);
    }
  };

  /** Explains a slow shutdown, and again whenever the reason changes. */
  const reportWait = (reason: string | null): void => {
    sealedPolls += 1;
    if (reason === null || reason === lastReason || sealedPolls < QUIET_POLLS) return;
    lastReason = reason;
    dashboard.print(`artifacts: ${reason}; press Ctrl-C twice to skip the rest`);
  };

  const tick = (): void => {
    status()
      .then((current) => {
        // After the seal, nodes leave one by one, which would look like a failure. The summary follows instead.
        if (current === null || isStopped) return;
        reportOverload(current);
        reportNodeTroubles(current);
        if (current.phase !== 'sealed') dashboard.show(current.board);
        else reportWait(current.waitingFor);
      })
      .catch(() => {})
      .finally(() => {
        if (!isStopped) cancel = clock.after(REDRAW_MS, tick);
      });
  };
  cancel = clock.after(0, tick);
  return {
    /** Prints a persistent line above the dashboard. */
    print: (line: string) => dashboard.print(line),
    /** Removes the dashboard from the screen. */
    stop() {
      isStopped = true;
      cancel();
      dashboard.close();
    },
  };
}
