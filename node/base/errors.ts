// Defines user-facing problems and the exit codes that scripts rely on. An expected error is a value with a stable
// code, a message and a hint, and configuration errors are collected so that all are reported together. Programming
// errors are assertions (assert.ts) and exit with code 1.

/** One error in the user's input or environment. `code` is stable and searchable, and `hint` suggests the next step. */
export interface Problem {
  readonly code: `QUILT_${string}`;
  readonly message: string;
  readonly hint?: string;
  /** Further lines, such as the addresses that were tried. */
  readonly details?: readonly string[];
  /** The file that contains the problem, as the user specified it. */
  readonly file?: string;
  /** 1-based line and column within `file`. */
  readonly line?: number;
  readonly column?: number;
  /** Dotted path of the offending key, e.g. `groups.viewers.load.shape[1].over`. */
  readonly key?: string;
}

export type Result<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly problems: readonly Problem[] };

export const ok = <T>(value: T): Result<T> => ({ ok: true, value });
export const fail = (...problems: Problem[]): { ok: false; problems: readonly Problem[] } => ({ ok: false, problems });

/** Moves the position of a problem into its message, for a problem that is shown at another place, such as the key that names the file. */
export const withFileInMessage = (file: string, { line, column: _, ...problem }: Problem): Problem => ({
  ...problem,
  message: `${file}${line === undefined ? '' : `, line ${line}:`} ${problem.message}`,
});

/** Returns whether a system call failed because a disk or a quota is full. */
export const isDiskFull = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && (error.code === 'ENOSPC' || error.code === 'EDQUOT');

/** The code of every problem that a full disk causes, because they share an exit code. */
export const DISK_FULL = 'QUILT_STORE_FULL';

/** Exit codes. They match those of k6 where it has an equivalent. */
export const EXIT = {
  pass: 0,
  internalFault: 1,
  abortedBySwarm: 97,
  thresholdFailed: 99,
  setupFailed: 100,
  teardownFailed: 101,
  badConfiguration: 104,
  stoppedByOperator: 105,
  simulatorBrokeContract: 107,
  abortedByScenario: 108,
  quorumLost: 112,
  capacityNeverReached: 113,
  faultNotReverted: 114,
  budgetReached: 115,
  generatorOverloaded: 116,
  inconclusive: 117,
  storageFailed: 118,
} as const;

export type ExitName = keyof typeof EXIT;

/** Returns the exit that these problems cause, which is `usualExit` unless one of them is a full disk. */
export const exitForProblems = (problems: readonly Problem[], usualExit: ExitName = 'badConfiguration'): ExitName =>
  problems.some(({ code }) => code === DISK_FULL) ? 'storageFailed' : usualExit;

const EXIT_DESCRIPTIONS: Readonly<Record<ExitName, string>> = {
  pass: 'pass',
  internalFault: 'internal error',
  abortedBySwarm: 'too many nodes lost',
  thresholdFailed: 'threshold failed',
  setupFailed: 'setup failed',
  teardownFailed: 'teardown failed',
  badConfiguration: 'invalid configuration',
  stoppedByOperator: 'stopped by operator',
  simulatorBrokeContract: 'script error, or endpoint program violated its contract',
  abortedByScenario: 'aborted by scenario',
  quorumLost: 'quorum lost',
  capacityNeverReached: 'not enough nodes',
  faultNotReverted: 'fault not reverted',
  budgetReached: 'time or cost limit reached',
  // Missing load and missing measurements have this code too.
  generatorOverloaded: 'not measured as planned',
  inconclusive: 'comparison inconclusive',
  storageFailed: 'disk full or failed',
};

/** A short description of an exit code. A stored run of a later release may have a name that is not known here. */
export const describeExit = (exit: ExitName): string => EXIT_DESCRIPTIONS[exit] ?? exit;
export type ExitCode = (typeof EXIT)[ExitName];

/** Returns the message of a thrown value. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Returns `fallback` if `attempt` throws. For reads whose failure is an answer, such as of a process that may have exited. */
export function tryOr<Value>(fallback: Value, attempt: () => Value): Value {
  try {
    return attempt();
  } catch {
    return fallback;
  }
}
