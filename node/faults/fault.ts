// The interface of a fault type, which is a file in types/ that exports `faultType`. A fault type never changes a
// host itself. It returns data that describes each change, how to undo it, and how to verify that it is gone; the scout
// journals that data and then applies it. Any process that finds the journal can therefore heal the host, or print the
// commands for an operator, without the fault type.

import type { z } from 'zod';
import type { Result } from '../base/errors.ts';
import type { HitUnit, PeerContext } from '../core/fault-injection.ts';
import type { ClientFault } from '../plan/client-fault.ts';
import type { Labels } from '../plan/fault-types.ts';
import type { ContainerAccess } from './scout/containers/kubernetes-api.ts';
import type { TargetContainers, TargetPods } from './scout/containers/targets.ts';
import type { Workloads } from './scout/containers/workloads.ts';
import type { ProcessTarget } from './scout/process-selection.ts';
import type { FoundProcess, ProcessFinder } from './scout/processes.ts';
import type { InstanceTraits, ServiceInstance } from './scout/recovery/instance-traits.ts';
import type { NamedProcess, ScoutFile } from './scout/scout-file.ts';
import type { FileLimit, LoweredLimit } from './scout/signal-log.ts';

interface FaultTypeBase<Options> {
  /** The key in a scenario: `dependency: zookeeper`. */
  readonly type: string;
  readonly summary: string;
  /** Requirements, limits and side effects in full sentences, for editors and the reference. */
  readonly details?: string;
  /** Schema of the value under that key. */
  readonly options: z.ZodType<Options>;
  /** A valid value, for help texts and the compliance suite. */
  readonly example: unknown;
  /** The unit in which the fault counts what it affected, or null if that cannot be counted. A count of zero fails the run. */
  readonly hitUnit: HitUnit | null;
  /** Returns a short description for fault schedules and reports, such as "mixer is killed". */
  describe(options: Options): string;
  /** Returns true if the fault is instantaneous and needs no `for`. */
  isInstantaneous?(options: Options): boolean;
}

/**
 * The resources that a fault affects, which `scout.yaml` must allow. They depend only on the options, so that `plan`
 * can check them too.
 */
export interface FaultScope {
  /** Names that `scout.yaml` gives to processes and units. */
  readonly processes?: readonly string[];
  /** The one of `processes` in whose network the fault acts. */
  readonly within?: string;
  /** `all` means any port. */
  readonly ports?: readonly number[] | 'all';
  /** Addresses, networks, host names, or nodes selected by labels. `all` means any peer. */
  readonly peers?: readonly (string | Labels)[] | 'all';
  readonly paths?: readonly string[];
  readonly commands?: readonly string[];
  readonly proxies?: readonly string[];
}

/** A program and its arguments, run without a shell. */
export interface HostCommand {
  readonly run: readonly string[];
  readonly input?: string;
  readonly timeoutMs?: number;
  /** The network namespace in which it runs, such as `net:[4026532301]`. A check passes if that no longer exists. */
  readonly network?: string;
}

/** The CPU or memory that a hog process consumes. The process also ends when the watchdog does. */
export type HogLoad = { readonly cores: number; readonly load: number } | { readonly bytes: number; readonly overMs: number };

/** An entry of `scout.yaml` that a fault can affect, with what any healer needs to find its processes again. */
export interface TargetService extends Pick<ScoutFile, 'containerSocket' | 'kubernetes'>, Pick<ProcessTarget, 'name' | 'spared'> {
  readonly definition: NamedProcess;
  /** The instances that ran before the fault. */
  readonly instances: readonly ServiceInstance[];
  /** How many of them listened on a TCP port. */
  readonly listeningCount?: number;
  /** The resource of which the fault deprives it. */
  readonly exhausts: string | undefined;
  /** False if `scout.yaml` lets the scout only observe it. */
  readonly mayStart: boolean;
}

export type HostAction =
  | HostCommand
  /**
   * Finds the target's processes, records them in the signal log and signals them. They then have `graceMs` to shut
   * down. A fault has at most one such action.
   */
  | { readonly signal: NodeJS.Signals; readonly target: ProcessTarget; readonly graceMs?: number }
  /** Signals processes that were found in advance, as in the journals of earlier releases. */
  | { readonly signal: NodeJS.Signals; readonly to: readonly FoundProcess[] }
  /** Resumes the signaled processes, and the ancestors that have stopped with them. */
  | { readonly resume: 'signaled' }
  /**
   * Starts the signaled service, which outlives the scout. Its old processes are awaited first, and killed when their
   * time is up. Nothing is started if `unless` then finds as many instances as were signaled, which resemble `like`.
   */
  | {
      readonly start: readonly string[];
      readonly unless: ProcessFinder;
      readonly withinMs?: number;
      readonly like?: readonly InstanceTraits[];
    }
  /** Waits while a systemd unit shuts down. */
  | { readonly awaitStop: string; readonly withinMs: number }
  /** Writes to an existing file. */
  | { readonly write: string; readonly text: string }
  /** Creates a file that only this user can read. */
  | { readonly create: string; readonly text: string }
  /** Creates a file that takes up the free space of its file system. */
  | { readonly fill: string; readonly leaveBytes: number }
  | { readonly remove: string }
  /** Starts a hog process. `cgroups` are the folders of the cgroups that it joins. */
  | { readonly hog: HogLoad; readonly cgroups: readonly string[] }
  /** Kills all processes that were started with this tag. */
  | { readonly endMarked: string }
  /** Finds the target's processes, records their limits on open files in the signal log, and lowers them. */
  | { readonly leaveDescriptors: number; readonly target: ProcessTarget }
  | { readonly lift: 'logged' }
  /** Restores a limit that was computed in advance, as in the journals of earlier releases. */
  | LoweredLimit
  /** Pauses or stops containers through their runtime. */
  | { readonly disrupt: TargetContainers }
  | { readonly restore: TargetContainers }
  | { readonly removePods: TargetPods }
  /** Waits until the replacements of the pods are Ready. */
  | { readonly awaitPods: TargetPods };

export type HostCheck =
  /** Passes if the program succeeds and its output does not contain `lacks`. */
  | (HostCommand & { readonly lacks?: string })
  | { readonly notStopped: FoundProcess | 'signaled' }
  /** Passes if any of the processes runs. Unlike `notStopped`, it does not pass while SIGSTOP has yet to take effect. */
  | { readonly resumed: 'signaled' }
  /** Passes if the signaled processes and their orphans are gone, and as many instances run as before. */
  | { readonly runs: ProcessFinder }
  /** Also passes if the file does not exist. */
  | { readonly file: string; readonly lacksLine: string }
  | { readonly noFile: string }
  | { readonly noneMarked: string }
  | { readonly noneUnder: FileLimit | 'logged' }
  /** Passes if a process that still runs no longer has its lowered limit. */
  | { readonly anyLifted: 'logged' }
  | { readonly restored: TargetContainers }
  /** Passes if any of the paused containers runs. */
  | { readonly unpaused: TargetContainers };

/** Counts what a change affects, in the `hitUnit` of its fault type. The groups of a `pattern` are numbers, which are added. */
export type HitCounter =
  /** Those of the processes that exist when the change is made. */
  | { readonly processes: readonly FoundProcess[] | 'signaled' }
  /** The containers or pods in the signal log. */
  | { readonly workloads: 'logged' }
  /** A counter that the change creates. If the program succeeds without printing it, the change was removed. */
  | (HostCommand & { readonly pattern: string })
  /** The increase of a counter in a file. If it omits requests that wait, `pressureFile` shows whether there were any. */
  | { readonly file: string; readonly pattern: string; readonly pressureFile?: string }
  /** The size of a file that the change creates. */
  | { readonly sizeOf: string }
  /** The CPU time or memory that the change's hog has consumed. */
  | { readonly hog: 'cpu' | 'memory' };

/** One change to a host, as stored in the journal. Changes are applied in order and undone in reverse order. */
export interface HostChange {
  /** Description of the changed object, such as "nft table inet quilt_3f2a". */
  readonly what: string;
  readonly make: readonly HostAction[];
  /** Skipped if `isGone` already passes, because whatever exists then belongs to another owner. */
  readonly undo: readonly HostAction[];
  /** Verifies that the change is gone. If null, it cannot be verified, so `undo` always runs and must succeed. */
  readonly isGone: HostCheck | null;
  /** The counts of all changes of a fault are added. */
  readonly hits?: HitCounter;
  /** Passes if something else has removed the change while the fault is active. Omitted if the service is free to undo it. */
  readonly isRemoved?: HostCheck;
  /** Set for changes that take effect some time after `make`, during which `isGone` could still pass. */
  readonly isAlwaysUndone?: boolean;
  /** Allows `isGone` as much time as a service needs to start. */
  readonly isSlow?: boolean;
  /** The time for which the undo may wait for a service to shut down. All waits for the healing allow for it. */
  readonly graceMs?: number;
  /** `isGone` must pass a second time after this delay. */
  readonly lookAgainMs?: number;
  /** Replaces `lookAgainMs` in a further check when the fault is over, because the cycles of a fault cannot wait that long. */
  readonly confirmMs?: number;
  /** Set if the change survives a reboot. Other changes are not checked after one. */
  readonly outlivesBoot?: boolean;
  /** The number of instances that must run again after a reboot, which empties the signal log. */
  readonly instances?: number;
  /** The scout sets this on the first change of a fault. */
  readonly services?: readonly TargetService[];
  /** The time that the check of a slow service may take, if an overlapping fault passes that check to this one. */
  readonly inheritedCheckMs?: number;
  /** The service that the change leaves to its supervisor. Faults that overlap with it do not wait for that service. */
  readonly kills?: string;
  /** Set if the scout does not know what the change does, so that it may have stopped any service. */
  readonly isOpaque?: boolean;
  /** The main process of the service whose cgroup is changed. A supervisor may remove the change when that process stops. */
  readonly cgroupOwner?: FoundProcess;
  /** For a change that can exhaust the service's memory: the host's count of OOM kills beforehand. */
  readonly oomKills?: number;
  /** The change is skipped if this process has exited. */
  readonly on?: FoundProcess;
  /** Resources that only one fault may change at a time, such as "the root qdisc of eth0". */
  readonly holds?: string | readonly string[];
}

/** Read-only access to the host. */
export interface HostProbe {
  /** Runs a program that changes nothing. `code` is null if the program does not exist. */
  query(run: HostCommand): Promise<{ readonly code: number | null; readonly out: string; readonly err: string }>;
  readonly containers?: ContainerAccess | undefined;
}

export interface HostFaultContext extends PeerContext {
  readonly host: HostProbe;
  /** The scout's configuration, already checked to allow everything in the fault's scope. */
  readonly file: ScoutFile;
  /** The containers and pods that the names in the fault's scope select now, already checked against the file. */
  readonly workloads?: ReadonlyMap<string, Workloads>;
  /** Identifies the objects that this task creates: `quilt_` followed by hex digits, unique per task. */
  readonly tag: string;
  readonly forMs: number;
  readonly seed: number;
  /** Absent where no scout applies the changes, as in the compliance suite. */
  readonly journalFolder?: string;
}

export interface HostFaultType<Options> extends FaultTypeBase<Options> {
  readonly actor: 'scout';
  scope(options: Options): FaultScope;
  /** Replaces `hitUnit` for a type whose unit depends on its options. */
  hitUnitOf?(options: Options): HitUnit;
  /** For faults whose options select the hosts. All matching hosts are affected, instead of those chosen by `where` and `pick`. */
  where?(options: Options): readonly Labels[];
  /** Returns the prerequisite that this host lacks, with a hint, or null if it has everything. Absent if the type needs nothing. */
  missingPrerequisite?(host: HostProbe, options: Options): Promise<string | null>;
  /** Set if the undo runs the `start` command of the processes in its scope, so that `plan` can check how many instances match. */
  readonly startsProcesses?: boolean;
  /** The resource that the fault uses up, such as "disk space". A service that crashes meanwhile must come back. */
  readonly exhausts?: string;
  /** For faults that act on a cluster and not on this host, and select their pods themselves. Throws if the fault would be refused. */
  checkCluster?(options: Options, file: ScoutFile, access: ContainerAccess): Promise<unknown>;
  /** For faults that are applied and undone in cycles. `changes` is called again for each cycle. */
  dutyCycle?(options: Options): { readonly onMs: number; readonly offMs: number } | null;
  changes(options: Options, context: HostFaultContext): Promise<Result<readonly HostChange[]>>;
}

/** A client-side fault, applied by the workers of all matching load nodes. */
export interface ClientFaultType<Options> extends FaultTypeBase<Options> {
  readonly actor: 'callers';
  toClientFault(options: Options): ClientFault;
}

/** A fault of the swarm itself: a node fails without notice. */
export interface SwarmFaultType<Options> extends FaultTypeBase<Options> {
  readonly actor: 'node' | 'coordinator';
}

export type FaultType<Options = unknown> = HostFaultType<Options> | ClientFaultType<Options> | SwarmFaultType<Options>;

/** Sorted by type. */
export type FaultRegistry = ReadonlyMap<string, FaultType>;
