// Decides whether SIGHUP concerns this process. `nohup` starts a program with that signal ignored, but Node resets all
// signal dispositions before any JavaScript runs. What remains visible is that `nohup` also redirects the standard streams
// away from the terminal. A process that uses no terminal therefore continues when one closes.

import { isatty } from 'node:tty';
import { inheritedVariables } from './program.ts';

/** The value `stop` makes SIGHUP stop a process that has no terminal. */
export const HANGUP_VARIABLE = 'QUILT_ON_HANGUP';

/** The `nohup` of macOS leaves standard input on the terminal. */
const REDIRECTED_BY_NOHUP = process.platform === 'darwin' ? [1, 2] : [0, 1, 2];

/** Determined at the start, because a terminal that has been closed no longer counts as one. */
export const isHangupIgnored = inheritedVariables(/^QUILT_ON_HANGUP$/)[HANGUP_VARIABLE] !== 'stop' && !REDIRECTED_BY_NOHUP.some(isatty);

/** Spawn options for a short-lived program. It cannot inherit an ignored signal from Node, so it leaves the process group instead. */
export const SURVIVES_HANGUP = { detached: isHangupIgnored } as const;
