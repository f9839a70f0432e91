// The contract of a fault type: a file of this folder that exports `faultType`. A type never touches a host itself. It
// says, as data, what is to be changed, how that is undone and how one sees that it is gone; node/scout writes that down
// and then does it. So whoever finds the journal can heal, also without the type, and can tell a person the commands.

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
  /** Of the value under that key. */
  readonly options: z.ZodType<Options>;
  /** A value that the schema takes: for help texts and the compliance suite. */
  readonly example: unknown;
  /** A few words for timetables and reports: "zookeeper (TCP 2181) does not answer". */
  describe(options: Options): string;
  /** It happens once, and needs no `for`. */
  isMoment?(options: Options): boolean;
}

/** What `scout.yaml` is asked. Known from the options alone, so that `plan` can ask too. */
export interface Reach {
  /** Names that `scout.yaml` gives to processes and units. */
  readonly processes?: readonly string[];
  /** `all`: whatever port. */
  readonly ports?: readonly number[] | 'all';
  /** Addresses, networks or host names, or nodes by their labels; `all`: whoever. */
  readonly peers?: readonly (string | Labels)[] | 'all';
  readonly paths?: readonly string[];
  readonly commands?: readonly string[];
}

/** A program with its arguments, without a shell. */
export interface Run {
  readonly run: readonly string[];
  readonly input?: string;
}

/** A process of ours that uses something up. It ends with the watchdog, too. */
export type Appetite = { readonly cores: number; readonly load: number } | { readonly bytes: number; readonly overMs: number };

/** A soft limit of open files, on a process and on whatever has inherited it since `sinceTicks`. */
export interface FileLimit {
  readonly of: FoundProcess;
  readonly kin: Finder;
  readonly sinceTicks: number;
  readonly soft: number;
}

export type Action =
  | Run
  /** Fails when none of them is left. */
  | { readonly signal: NodeJS.Signals; readonly to: readonly FoundProcess[] }
  /** A service, which outlives us. What is left of `after` is killed first; nothing is started when `unless` is found then. */
  | { readonly start: readonly string[]; readonly after: readonly FoundProcess[]; readonly unless: Finder }
  /** Into a file that is there. */
  | { readonly write: string; readonly text: string }
  /** A new file, as large as its file system has room. */
  | { readonly fill: string; readonly leaveBytes: number }
  | { readonly remove: string }
  /** `cgroups`: folders. */
  | { readonly hog: Appetite; readonly cgroups: readonly string[] }
  /** Kills all that was started under this tag. */
  | { readonly endMarked: string }
  | { readonly lift: FileLimit; readonly toSoft: number };

export type Check =
  /** Holds when the program succeeds and what it prints lacks the text. */
  | (Run & { readonly lacks?: string })
  | { readonly notStopped: FoundProcess }
  | { readonly runs: Finder; readonly after: readonly FoundProcess[] }
  /** Holds when there is no such file, too. */
  | { readonly file: string; readonly lacksLine: string }
  | { readonly noFile: string }
  | { readonly noneMarked: string }
  | { readonly noneUnder: FileLimit };

/** Changes are made in their order, and undone in the reverse. */
export interface Change {
  /** "nft table inet quilt_3f2a" */
  readonly what: string;
  readonly make: readonly Action[];
  /** Not done when `isGone` holds already: what is there then is somebody else's. */
  readonly undo: readonly Action[];
  /** Null: it cannot be seen. Then `undo` is always done, and must succeed. */
  readonly isGone: Check | null;
  /** For what takes effect only a while after `make`, when `isGone` may still hold. */
  readonly isAlwaysUndone?: boolean;
  /** `isGone` may take as long as a service needs to start. */
  readonly isSlow?: boolean;
  /** `isGone` counts only when it holds again so much later. */
  readonly lookAgainMs?: number;
  /** All else is gone after a reboot, and not looked at. */
  readonly outlivesBoot?: boolean;
  /** Left out when this process has ended in the meantime. */
  readonly on?: FoundProcess;
  /** What only one fault may change at a time: "the root qdisc of eth0". */
  readonly holds?: string;
}

/** For looking only. */
export interface Host {
  /** Runs a program that changes nothing; `code` is null when it is not there. */
  ask(run: Run): Promise<{ readonly code: number | null; readonly out: string; readonly err: string }>;
}

export interface HostContext extends Surroundings {
  readonly host: Host;
  /** It allows all that `reach` names. */
  readonly file: ScoutFile;
  /** Marks what is made as ours: `quilt_` and hexadecimal digits, another for each task. */
  readonly tag: string;
  readonly forMs: number;
  readonly seed: number;
}

export interface HostFault<Options> extends Described<Options> {
  readonly actor: 'scout';
  reach(options: Options): Reach;
  /** When the options say who is concerned: all of these then, in place of `where` and `pick`. */
  where?(options: Options): readonly Labels[];
  /** What this host lacks for it, with the remedy; null = nothing. */
  lacks(host: Host, options: Options): Promise<string | null>;
  /** Made and undone in turns; `changes` is asked anew for each. */
  rhythm?(options: Options): { readonly onMs: number; readonly offMs: number } | null;
  changes(options: Options, context: HostContext): Promise<Result<readonly Change[]>>;
}

/** On the callers' side, by the workers of all load nodes that match. */
export interface CallerFault<Options> extends Described<Options> {
  readonly actor: 'callers';
  trouble(options: Options): Trouble;
}

/** A node of the swarm ends without a word. */
export interface SwarmFault<Options> extends Described<Options> {
  readonly actor: 'node' | 'coordinator';
}

export type FaultType<Options = unknown> = HostFault<Options> | CallerFault<Options> | SwarmFault<Options>;

/** Sorted by type. */
export type FaultRegistry = ReadonlyMap<string, FaultType>;
