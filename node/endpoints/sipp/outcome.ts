// Classifies the exit of a SIPp process as normal, a target failure or a generator failure. Exit code 1 means either a
// failed call or an unreadable scenario, and 255 either a lost TCP connection or an internal error. The statistics and
// SIPp's error output distinguish these cases.

import type { ProgramEnd } from '../../base/programs/program.ts';

export interface SippExitError {
  readonly side: 'target' | 'generator';
  readonly cause: string;
  readonly example: string;
}

export interface SippFinalState {
  /** The process was asked to quit. */
  readonly isQuitRequested: boolean;
  readonly failedCalls: number;
  /** The first error on stderr, or '' if there is none. */
  readonly error: string;
}

const RESOURCE_EXHAUSTED = /too many open files|cannot assign requested address|no buffer space|cannot allocate memory/i;
const NETWORK_CAUSES: readonly (readonly [RegExp, string])[] = [
  [/connection refused/i, 'connect-refused'],
  [/connection reset|broken pipe|closed the socket|reconnections/i, 'reset'],
  [/timed out/i, 'connect-timeout'],
  [/no route to host|network is unreachable/i, 'unreachable'],
  [/unknown remote host/i, 'dns'],
];
/** Exit codes of SIPp 3.6.1: all calls succeeded, a call failed, exit on command, exit without any call. */
const NORMAL_EXIT_CODES = new Set([0, 1, 97, 99]);

export const startFailure = (example: string): SippExitError => ({ side: 'generator', cause: 'simulator-not-started', example });

/** Returns null for a normal exit. Not called for a process that was killed deliberately. */
export function classifySippExit(end: ProgramEnd, { isQuitRequested, failedCalls, error }: SippFinalState): SippExitError | null {
  if (!end.isStarted) return startFailure(end.description);
  const { code } = end;
  if (code === 0 || (code === 1 && failedCalls > 0) || (isQuitRequested && NORMAL_EXIT_CODES.has(code ?? -1) && error === '')) return null;
  const example = error === '' ? `sipp ended: ${end.description}` : `${error} (${end.description})`;
  if (RESOURCE_EXHAUSTED.test(error)) return { side: 'generator', cause: 'sockets-exhausted', example };
  const network = NETWORK_CAUSES.find(([pattern]) => pattern.test(error));
  if (code === 255 && network !== undefined) return { side: 'target', cause: network[1], example };
  return { side: 'generator', cause: 'simulator-crashed', example };
}

/** Returns the first error in SIPp's stderr. Error lines have a date, a Unix timestamp and a colon, sometimes after a progress message. */
export const findFirstError = (stderr: string): string => /\d{10}\.\d{6}: ([^\n]+)/.exec(stderr)?.[1]?.trim() ?? '';
