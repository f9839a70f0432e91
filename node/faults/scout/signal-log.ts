// Records which processes a fault has signaled, and how far their restart has come. The journal entry is written
// seconds ahead and cannot know this. Each update is one appended line of JSON, so that any healer can continue where
// another was killed. It is not synced, because no process survives a reboot.

import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, extname, join } from 'node:path';
import { tryOr } from '../../base/errors.ts';
import { type FoundProcess, type ProcessFinder, readTextOrEmpty } from './processes.ts';

/**
 * A soft limit on open files, for a process and for any process that has inherited it since `sinceTicks`. `kin` finds
 * those related processes.
 */
export interface FileLimit {
  readonly of: FoundProcess;
  readonly kin: ProcessFinder;
  readonly sinceTicks: number;
  readonly soft: number;
}

export interface LoweredLimit {
  readonly lift: FileLimit;
  /** The original limit. */
  readonly toSoft: number;
}

export interface SignalState {
  readonly signal?: NodeJS.Signals;
  /** Recorded before the signal is sent, oldest first. */
  readonly signaled: readonly FoundProcess[];
  /** Those of `signaled` that may not have received it. */
  readonly pending: readonly FoundProcess[];
  /** Processes that the signaled ones have left behind since. */
  readonly descendants: readonly FoundProcess[];
  /** The ancestors of the signaled processes that were not stopped beforehand. */
  readonly ancestors: readonly FoundProcess[];
  /** The scout and its ancestors. */
  readonly spared: readonly FoundProcess[];
  /** The number of instances that were signaled. */
  readonly instances: number;
  /** The end of the time to shut down, on the monotonic clock. */
  readonly stopByMs: number;
  /** Describes a SIGKILL that the fault did not ask for. */
  readonly killed?: string;
  /** Until this time, a start command may still bring up the service. */
  readonly startByMs: number;
  /** A start command that did not bring up the service in time. */
  readonly starter?: FoundProcess;
  /** The IDs of the containers or pods that the fault has hit through an API. */
  readonly workloads?: readonly string[];
  /** The ID of the process that has reported that pods were not replaced in time. */
  readonly reportedBy?: number;
  /** Set once the instances that another user has started are among `spared`. */
  readonly areStrangersSpared?: boolean;
  /** Recorded before the limits are lowered. */
  readonly limits?: readonly LoweredLimit[];
  /** Set if the change did only part of what was planned: what it hit, and why it left the rest. */
  readonly partial?: { readonly what: string; readonly why: string };
}

const NOTHING_SIGNALED: SignalState = {
  signaled: [],
  pending: [],
  descendants: [],
  ancestors: [],
  spared: [],
  instances: 1,
  stopByMs: 0,
  startByMs: 0,
};

/** A line that a full disk cut short is ignored. */
export const parseLine = <Line>(line: string): Partial<Line> => tryOr({}, () => JSON.parse(line));

export function writeJournalFile(path: string, text: string, options: { readonly flag?: 'a'; readonly flush?: true } = {}): void {
  try {
    writeFileSync(path, text, { mode: 0o600, ...options });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    throw new Error(`the disk of the journal ${dirname(path)} is full: give disk-full leave: 1MB, or set QUILT_JOURNAL to another disk`);
  }
}

export class SignalLog {
  readonly #path: string | null;
  state: SignalState;

  /** Without a path, the log is kept only in memory. */
  constructor(path: string | null = null) {
    this.#path = path;
    const lines = path === null ? [] : readTextOrEmpty(path).split('\n');
    this.state = Object.assign({ ...NOTHING_SIGNALED }, ...lines.map(parseLine<SignalState>));
  }

  /** Returns the states of the other active faults, whose logs are in the same folder and have the same extension. */
  othersStates(): SignalState[] {
    const own = this.#path;
    if (own === null || !existsSync(own)) return [];
    const paths = readdirSync(dirname(own)).map((name) => join(dirname(own), name));
    return paths.filter((path) => path !== own && extname(path) === extname(own)).map((path) => new SignalLog(path).state);
  }

  /** Ends a message about a service that may never return, whose fault would otherwise block the host. */
  abandonHint(): string {
    if (this.#path === null) return '';
    const stem = this.#path.slice(0, -extname(this.#path).length);
    return `; to give up on it, delete ${stem}.*`;
  }

  /** Throws if the update cannot be stored, and then leaves the state unchanged. */
  record(update: Partial<SignalState>): void {
    if (this.#path !== null) writeJournalFile(this.#path, `\n${JSON.stringify(update)}`, { flag: 'a' });
    this.state = { ...this.state, ...update };
  }

  /** For healing, which a full or read-only disk must not prevent. */
  tryRecord(update: Partial<SignalState>): void {
    try {
      this.record(update);
    } catch {
      this.state = { ...this.state, ...update };
    }
  }
}
