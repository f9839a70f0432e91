// The IPC protocol between a node and its worker processes (child_process, 'advanced' serialization). The node owns
// claims and leases, and the worker owns endpoints. A worker exits immediately when its channel closes, because its
// node is dead. It stops its load when its grant expires, even if its node is paused or hung.

import type { Checkpoint } from '../../plan/checkpoint.ts';
import type { ClientFault } from '../../plan/client-fault.ts';
import type { Hook, MeetingFacts, ScaleCommand, Shard } from '../../plan/plan-types.ts';
import type { RunSettings } from '../../plan/run-settings.ts';
import type { Example } from '../../stats/examples/example-types.ts';
import type { ErrorCount, GroupLoad, Series } from '../../stats/stats-types.ts';

/** Claim id as it appears in samples: `${shard}.${epoch}`. */
export type ClaimId = string;

export type WorkerCheckpoint = Checkpoint & { readonly id: ClaimId };

/** A scheduled client fault that lists all its groups. Times are on the machine's monotonic clock. */
export interface TimedClientFault extends ClientFault {
  readonly id: string;
  readonly seed: number;
  readonly atMs: number;
  readonly untilMs: number;
}

export type ToWorker =
  /** First message. The worker parses the scenario itself (same code, same plan) and prepares its endpoint types. */
  | {
      readonly type: 'setup';
      readonly scenarioText: string;
      readonly scenarioFile: string;
      /** Folder holding the bundle's files (data, scripts). */
      readonly scenarioFolder: string;
      readonly variables: Readonly<Record<string, string>>;
      /** The settings of the command. They are added to those of the scenario, and take precedence. */
      readonly settings?: RunSettings;
      readonly targets: readonly string[];
      readonly runId?: string;
      readonly workFolder: string;
      readonly workerIndex: number;
      /** About how many connections this worker will hold at the peak. */
      readonly connections?: number;
      /** Set if the load starts too quickly for cold code (warm-up.ts). */
      readonly needsWarmUp?: boolean;
      /** The endpoint types that the scenario uses. Without this list, the worker loads all types. */
      readonly types?: readonly string[];
      /** A time at which the node closes a window. Deltas are sent just before, so that samples land in the right second. */
      readonly windowDueAtMs?: number;
      /** How long the nodes hold an activity report back. */
      readonly activityBatchMs?: number;
    }
  /** Answered with 'segment-prepared'. */
  | { readonly type: 'prepare-segment'; readonly id: ClaimId; readonly shard: Shard }
  | { readonly type: 'provision'; readonly id: ClaimId; readonly shard: Shard; readonly meetings: readonly number[] }
  | { readonly type: 'teardown'; readonly id: ClaimId; readonly shard: Shard; readonly meetings: readonly MeetingFacts[] }
  | { readonly type: 'run-hook'; readonly hook: Hook }
  | { readonly type: 'stop-setup' }
  /** The result of the run's setup, as JSON. */
  | { readonly type: 'setup-data'; readonly data: string }
  /** New meeting facts this worker's shards may need. */
  | { readonly type: 'meetings'; readonly facts: readonly MeetingFacts[] }
  | {
      readonly type: 'load';
      readonly id: ClaimId;
      readonly shard: Shard;
      readonly t0Ms: number;
      readonly fromMs: number;
      /** Without it, nothing is known of what ran before `fromMs`. */
      readonly checkpoint?: Checkpoint;
      readonly restartRatePerS: number;
      readonly scales: readonly ScaleCommand[];
    }
  | {
      readonly type: 'stop';
      readonly ids: readonly ClaimId[];
      readonly graceMs: number;
      readonly reason: string;
      readonly isHandover?: boolean;
      /** The handover concerns only these claims. */
      readonly isYield?: boolean;
    }
  /** What the members of meetings have sent, according to any workers of the swarm. */
  | { readonly type: 'activity'; readonly reports: readonly Uint8Array[] }
  /** Stops these claims as in a handover, because another worker will continue them. Responds with 'stopped'. */
  | { readonly type: 'move'; readonly ids: readonly ClaimId[]; readonly graceMs: number }
  /** Loads the code of these endpoint types before the setup arrives. */
  | { readonly type: 'preload'; readonly types: readonly string[] }
  | { readonly type: 'grant'; readonly untilMs: number }
  | { readonly type: 'scale'; readonly scale: ScaleCommand }
  | { readonly type: 'client-fault'; readonly fault: TimedClientFault }
  /** Ends a client fault early. */
  | { readonly type: 'heal-fault'; readonly id: string }
  /** A fault may act on this machine's packets, so they must not be coalesced. */
  | { readonly type: 'disable-gso' }
  /** Requests an immediate delta. */
  | { readonly type: 'flush' }
  | { readonly type: 'exit' };

export type LoadMessage = Extract<ToWorker, { type: 'load' }>;

export type FromWorker =
  | { readonly type: 'ready' }
  | { readonly type: 'setup-failed'; readonly message: string }
  /** Names the group that delays the setup, in a text that completes a sentence about the node. */
  | { readonly type: 'setup-slow'; readonly message: string }
  /** `message` is the reason for a failure. */
  | { readonly type: 'segment-prepared'; readonly id: ClaimId; readonly message?: string }
  | { readonly type: 'hook-finished'; readonly data: string; readonly message?: string }
  | { readonly type: 'provisioned'; readonly id: ClaimId; readonly facts: readonly MeetingFacts[] }
  | { readonly type: 'provision-failed'; readonly id: ClaimId; readonly message: string; readonly incomplete?: readonly number[] }
  | { readonly type: 'torn-down'; readonly id: ClaimId; readonly meetings: readonly number[]; readonly failures: number }
  | { readonly type: 'checkpoints'; readonly checkpoints: readonly WorkerCheckpoint[] }
  | { readonly type: 'stopped'; readonly ids: readonly ClaimId[]; readonly finished: boolean; readonly isComplete?: boolean }
  /** Sent once per second, with everything recorded since the previous delta. */
  | {
      readonly type: 'delta';
      readonly series: readonly Series[];
      readonly errors: readonly ErrorCount[];
      readonly load: readonly GroupLoad[];
      readonly health: WorkerHealth;
    }
  /** The examples that are new in the worker's sample. */
  | { readonly type: 'examples'; readonly examples: readonly Example[] }
  /** True precedes the 'stopped' of the worker's last claim if examples will follow it, and false follows those. */
  | { readonly type: 'examples-pending'; readonly isPending: boolean }
  /** Sent when a client fault has ended, with the number of endpoints that it affected. */
  | { readonly type: 'fault-ended'; readonly id: string; readonly endpoints: number }
  /** Explains why the worker is blocked or about to exit. Any later delta shows that it has recovered. */
  | { readonly type: 'failing'; readonly message: string }
  | { readonly type: 'activity'; readonly report: Uint8Array }
  | { readonly type: 'note'; readonly level: 'info' | 'warn' | 'error'; readonly message: string };

export interface WorkerHealth {
  readonly cpuCores: number;
  /** The fraction of the time in which the worker could have run but waited for a core. Linux only. */
  readonly cpuWaitCores?: number | undefined;
  readonly memoryMb: number;
  readonly loopDelayMsMax: number;
  readonly latenessMsP99: number;
  readonly socketDrops: number;
  /** Reasons for tainting this second that endpoint types reported, such as 'media sent late'. */
  readonly tainted: readonly string[];
}
