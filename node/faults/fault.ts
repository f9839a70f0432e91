// The interface of a fault type, which is a file in this folder that exports `faultType`. A fault type never changes a
// host itself. It returns data that describes each change, how to undo it, and how to verify that it is gone; the scout
// journals that data and then applies it. Any process that finds the journal can therefore heal the host, or print the
// commands for an operator, without the fault type.

import type { z } from 'zod';
import type { Result } from '../base/errors.ts';
import type { Surroundings } from '../goblin/types.ts';
import type { Labels } from '../plan/fault-types.ts';
import type { Trouble } from '../plan/trouble.ts';
import type { ScoutFile } from '../scout/allow-file.ts';
import type { Finder, FoundProcess } from '../scout/processes.ts';

interface Described<Options> {
  /** The key in a scenario: `dependency: zookeeper`. */
  readonly type: string;
  readonly summary: string;
  /** Schema of the value under that key. */
  readonly options: z.ZodType<Options>;
  /** A valid value, for help texts and the compliance suite. */
  readonly example: unknown;
  /** Returns a short description for fault schedules and reports, such as "mixer is killed". It is part of the plan hash. */
  describe(options: Options): string;
  /** Returns true if the fault is instantaneous and needs no `for`. */
  isMoment?(options: Options): boolean;
}

/**
 * The resources that a fault affects, which `scout.yaml` must allow. They depend only on the options, so that `plan`
 * can check them too.
 */
export interface Reach {
  /** Names that `scout.yaml` gives to processes and units. */
  readonly processes?: readonly string[];
  /** `all` means any port. */
  readonly ports?: readonly number[] | 'all';
  /** Addresses, networks, host names, or nodes selected by labels. `all` means any peer. */
  readonly peers?: readonly (string | Labels)[] | 'all';
  readonly paths?: readonly string[];
  readonly commands?: readonly string[];
}

/** A program and its arguments, run without a shell. */
export interface Run {
  readonly run: readonly string[];
  readonly input?: string;
}

/** The CPU or memory that a hog process consumes. The process also ends when the watchdog does. */
export type Appetite = { readonly cores: number; readonly load: number } | { readonly bytes: number; readonly overMs: number };

/**
 * A soft limit on open files, for a process and for any process that has inherited it since `sinceTicks`. `kin` finds
 * those related processes.
 */
export interface FileLimit {
  readonly of: FoundProcess;
  readonly kin: Finder;
  readonly sinceTicks: number;
  readonly soft: number;
}

export type Action =
  | Run
  /** Sends a signal. Fails if none of the processes exists anymore. */
  | { readonly signal: NodeJS.Signals; readonly to: readonly FoundProcess[] }
  /**
   * Starts a service that outlives the scout. The remaining processes of `after` are killed first, and nothing is
   * started if `unless` then finds a process.
   */
  | { readonly start: readonly string[]; readonly after: readonly FoundProcess[]; readonly unless: Finder }
  /** Writes to an existing file. */
  | { readonly write: string; readonly text: string }
  /** Creates a file that takes up the free space of its file system. */
  | { readonly fill: string; readonly leaveBytes: number }
  | { readonly remove: string }
  /** Starts a hog process. `cgroups` are the folders of the cgroups that it joins. */
  | { readonly hog: Appetite; readonly cgroups: readonly string[] }
  /** Kills all processes that were started with this tag. */
  | { readonly endMarked: string }
  | { readonly lift: FileLimit; readonly toSoft: number };

export type Check =
  /** Passes if the program succeeds and its output does not contain `lacks`. */
  | (Run & { readonly lacks?: string })
  | { readonly notStopped: FoundProcess }
  | { readonly runs: Finder; readonly after: readonly FoundProcess[] }
  /** Also passes if the file does not exist. */
  | { readonly file: string; readonly lacksLine: string }
  | { readonly noFile: string }
  | { readonly noneMarked: string }
  | { readonly noneUnder: FileLimit };

/** One change to a host, as stored in the journal. Changes are applied in order and undone in reverse order. */
export interface Change {
  /** Description of the changed object, such as "nft table inet quilt_3f2a". */
  readonly what: string;
  readonly make: readonly Action[];
  /** Skipped if `isGone` already passes, because whatever exists then belongs to another owner. */
  readonly undo: readonly Action[];
  /** Verifies that the change is gone. If null, it cannot be verified, so `undo` always runs and must succeed. */
  readonly isGone: Check | null;
  /** Set for changes that take effect some time after `make`, during which `isGone` could still pass. */
  readonly isAlwaysUndone?: boolean;
  /** Allows `isGone` as much time as a service needs to start. */
  readonly isSlow?: boolean;
  /** `isGone` must pass a second time after this delay. */
  readonly lookAgainMs?: number;
  /** Set if the change survives a reboot. Other changes are not checked after one. */
  readonly outlivesBoot?: boolean;
  /** The change is skipped if this process has exited. */
  readonly on?: FoundProcess;
  /** A resource that only one fault may change at a time, such as "the root qdisc of eth0". */
  readonly holds?: string;
}

/** Read-only access to the host. */
export interface Host {
  /** Runs a program that changes nothing. `code` is null if the program does not exist. */
  ask(run: Run): Promise<{ readonly code: number | null; readonly out: string; readonly err: string }>;
}

export interface HostContext extends Surroundings {
  readonly host: Host;
  /** The scout's configuration, already checked to allow everything in the fault's scope. */
  readonly file: ScoutFile;
  /** Identifies the objects that this task creates: `quilt_` followed by hex digits, unique per task. */
  readonly tag: string;
  readonly forMs: number;
  readonly seed: number;
}

export interface HostFault<Options> extends Described<Options> {
  readonly actor: 'scout';
  reach(options: Options): Reach;
  /** For faults whose options select the hosts. All matching hosts are affected, instead of those chosen by `where` and `pick`. */
  where?(options: Options): readonly Labels[];
  /** Returns the prerequisite that this host lacks, with a hint, or null if it has everything. */
  lacks(host: Host, options: Options): Promise<string | null>;
  /** For faults that are applied and undone in cycles. `changes` is called again for each cycle. */
  rhythm?(options: Options): { readonly onMs: number; readonly offMs: number } | null;
  changes(options: Options, context: HostContext): Promise<Result<readonly Change[]>>;
}

/** A client-side fault, applied by the workers of all matching load nodes. */
export interface CallerFault<Options> extends Described<Options> {
  readonly actor: 'callers';
  trouble(options: Options): Trouble;
}

/** A fault of the swarm itself: a node fails without notice. */
export interface SwarmFault<Options> extends Described<Options> {
  readonly actor: 'node' | 'coordinator';
}

export type FaultType<Options = unknown> = HostFault<Options> | CallerFault<Options> | SwarmFault<Options>;

/** Sorted by type. */
export type FaultRegistry = ReadonlyMap<string, FaultType>;
