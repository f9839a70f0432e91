// Defines the inputs and outputs of the core: step(state, event) -> effects (node.ts). Every event carries `nowMs` from
// the node's monotonic clock. Effects are performed in the order of their fields, so nothing is published or sent
// before the entries that it depends on are on disk, as in etcd/raft.

import type { ExitName } from '../base/errors.ts';
import type { NumberSet } from '../base/number-set.ts';
import type { Checkpoint } from '../plan/checkpoint.ts';
import type { Hook, MeetingFacts, Plan, ScaleCommand } from '../plan/plan-types.ts';
import type {
  Claim,
  ClaimCheckpoint,
  EndReason,
  Entry,
  Gossip,
  Manifest,
  Message,
  NodeId,
  Phase,
  SignedCommand,
  WindowFrame,
} from './messages.ts';
import type { Trouble } from './trouble/work.ts';

/** Summary of the windows in this node's replica (core/delivery/replica.ts). The windows themselves never pass through the core. */
export interface HeldWindows {
  /** For each node whose windows changed, the numbers of all its valid windows. */
  readonly held: ReadonlyMap<NodeId, NumberSet>;
  readonly isCaughtUp: boolean;
  readonly handedOverTo: NodeId | null;
}

export type NodeEvent = EventDraft & { readonly nowMs: number };

/** An event that is not yet timestamped. */
export type EventDraft =
  /** Sent by the runtime at least every 50 ms, and by NodeState.wakeAtMs where possible. */
  | { readonly type: 'tick' }
  /** The addresses at which other nodes should dial this one, best first. */
  | { readonly type: 'addresses-changed'; readonly addresses: readonly string[] }
  /** A dial found no direct path to the peer. A slow handshake is not such a failure. */
  | { readonly type: 'peer-unreachable'; readonly peer: NodeId }
  /** Repeated when the best connection to the peer changes between relayed and direct. */
  | { readonly type: 'peer-up'; readonly peer: NodeId; readonly isRelayed?: boolean }
  | { readonly type: 'peer-down'; readonly peer: NodeId }
  /** The runtime has already decoded and verified the entries in gossip and messages, and counted the invalid ones. */
  | { readonly type: 'gossip'; readonly from: NodeId; readonly gossip: Gossip }
  | { readonly type: 'message'; readonly from: NodeId; readonly message: Message }
  /** The node's process has exited. Only its parent process can know this; a closed connection does not prove it. */
  | { readonly type: 'node-exited'; readonly node: NodeId }
  /** Response to 'load-plan': the scenario bundle was fetched, verified and expanded. */
  | { readonly type: 'plan-loaded'; readonly plan: Plan }
  | { readonly type: 'plan-failed'; readonly message: string }
  /** Follows 'plan-loaded', once the node has started its workers and looked for the programs and targets of the plan. */
  | { readonly type: 'preflight-finished'; readonly troubles: readonly Trouble[] }
  /** A later trouble, such as the death of a worker. */
  | { readonly type: 'incident'; readonly message: string }
  /** Response to 'run-hook'. `data` is the encrypted result of a setup, which the core does not interpret. */
  | { readonly type: 'hook-finished'; readonly hook: Hook; readonly data: string; readonly problem: string | null }
  /** Responses to 'provision'. */
  | { readonly type: 'meetings-provisioned'; readonly claim: Claim; readonly facts: readonly MeetingFacts[] }
  | {
      readonly type: 'provision-failed';
      readonly claim: Claim;
      readonly message: string;
      /** Meetings that the target created nevertheless, and that could not be torn down. */
      readonly incomplete?: readonly number[];
    }
  /** Response to 'prepare': the workers are up and can run every endpoint type of these claims, unless `problem` is set. */
  | { readonly type: 'prepared'; readonly claims: readonly Claim[]; readonly problem: string | null }
  /**
   * The load of these claims has stopped: on request, on lease expiry, or because all their endpoints are done (`finished`).
   * `isComplete` adds that none of them gave up, so that nothing remains to be measured.
   */
  | { readonly type: 'load-stopped'; readonly claims: readonly Claim[]; readonly finished: boolean; readonly isComplete?: boolean }
  | { readonly type: 'torn-down'; readonly claim: Claim; readonly meetings: readonly number[]; readonly failures: number }
  /** The workers' progress. The final checkpoints precede the 'load-stopped' of a node's last claim. */
  | { readonly type: 'checkpointed'; readonly checkpoints: readonly ClaimCheckpoint[] }
  /** A window was closed and written to the spool. */
  | { readonly type: 'window-closed'; readonly window: WindowFrame }
  /** The first such event after startup describes the batch log found on disk. */
  | ({ readonly type: 'windows-held' } & HeldWindows)
  /** Coordinator `by` has acknowledged this node's windows up to `upTo`. */
  | { readonly type: 'windows-confirmed'; readonly by: NodeId; readonly upTo: number }
  /** An operator command, from the local control socket or forwarded by a peer. */
  | { readonly type: 'order'; readonly order: SignedCommand }
  /** A fault report from this node, to be appended to the log. */
  | { readonly type: 'word'; readonly word: unknown }
  /** A precondition that delays the start of load, in addition to claims and meetings. Null clears it. */
  | { readonly type: 'hold'; readonly why: string | null }
  /** Whether this node has injected a fault that is not yet healed. */
  | { readonly type: 'breaking'; readonly hasActiveFault: boolean }
  /** Whether a scout is still healing a fault, which suspends the deadlines of the drain. */
  | { readonly type: 'healing'; readonly isAwaitingHealing: boolean }
  /** Coordinator only: the merged statistics crossed a threshold with abortOnFail, or the scenario requested an abort. */
  | { readonly type: 'abort-wanted'; readonly reason: EndReason; readonly message: string }
  /** Coordinator only: the result of the 'evaluate' effect. */
  | { readonly type: 'evaluated'; readonly exit: ExitName; readonly message: string }
  | { readonly type: 'signal'; readonly mode: SignalMode; readonly why?: Departure }
  /** A write has failed, but local entries and windows can still be stored for long enough to hand over. */
  | { readonly type: 'storage-degraded'; readonly message: string }
  /** Local entries or windows cannot be stored, so the node must not send anything more. */
  | { readonly type: 'storage-failed'; readonly message: string }
  | { readonly type: 'clock-jumped'; readonly byMs: number };

export type StartEffect =
  /** Find the bundle locally or fetch it from these peers, and verify both hashes. Responds with 'plan-loaded' or 'plan-failed'. */
  | { readonly what: 'load-plan'; readonly manifest: Manifest; readonly from: readonly NodeId[] }
  /** Start workers for these claims. Responds with 'prepared'. */
  | { readonly what: 'prepare'; readonly claims: readonly Claim[] }
  /** Run the scenario's setup or teardown in a worker. Responds with 'hook-finished'. */
  | { readonly what: 'run-hook'; readonly hook: Hook }
  /** The run is ending, so make the running setup finish with what it has. */
  | { readonly what: 'stop-setup' }
  /** Give the setup's result to all workers. It precedes every effect that needs it. */
  | { readonly what: 'share-setup'; readonly data: string }
  /**
   * Provision these meetings of a meeting shard, which have no facts yet. Responds with 'meetings-provisioned' (in
   * chunks if large) or 'provision-failed'.
   */
  | { readonly what: 'provision'; readonly claim: Claim; readonly meetings: readonly number[] }
  /**
   * Run the claim's endpoints. `t0Ms` is T0 on the local clock. Sessions that end before `fromMs` (relative to T0) are
   * skipped, and those active at that time restart at `restartRatePerS`, this node's portion of the total rate.
   */
  | {
      readonly what: 'load';
      readonly claim: Claim;
      readonly t0Ms: number;
      readonly fromMs: number;
      readonly restartRatePerS: number;
      readonly checkpoint?: Checkpoint;
    }
  /** Allow load until this local time, after which the workers stop automatically. Every acknowledged status report renews it. */
  | { readonly what: 'grant'; readonly untilMs: number }
  /** A scale command took effect. Apply it to every running claim. */
  | { readonly what: 'scale'; readonly scale: ScaleCommand }
  /** The load has ended, so close the open window now instead of at the end of its second. Responds with 'window-closed'. */
  | { readonly what: 'close-window' }
  | { readonly what: 'teardown'; readonly claim: Claim; readonly meetings: readonly number[] }
  /** Coordinator only: no more windows are expected, so evaluate the run and write the report. Responds with 'evaluated'. */
  | { readonly what: 'evaluate'; readonly reason: EndReason; readonly message: string; readonly missing: readonly MissingWindows[] };

/**
 * 'leave': leave gracefully (first SIGINT or SIGTERM). 'now': exit immediately (second signal). 'orphaned': exit
 * because the parent process is gone.
 */
export type SignalMode = 'leave' | 'now' | 'orphaned';

/** The reason why a node leaves before its run ends: its instance is being reclaimed, its disk is full, or the run cannot start. */
export interface Departure {
  readonly reason: string;
  /** Endpoints that take longer than this to leave are stopped. */
  readonly graceMsMax: number;
  /** Exit status of the node, also used in its report. Defaults to that of a stop by signal. */
  readonly exit?: ExitName;
}

export interface MissingWindows {
  readonly node: NodeId;
  /** Range of window numbers that will not arrive. `to` is null if the node died without reporting its last window. */
  readonly from: number;
  readonly to: number | null;
}

export type StopEffect =
  /** Stop these claims' endpoints: gracefully for `graceMs`, then forcibly. In a handover, work in flight may finish first. Responds with 'load-stopped'. */
  {
    readonly what: 'load';
    readonly claims: readonly Claim[];
    readonly graceMs: number;
    readonly reason: string;
    readonly isHandover?: boolean;
    /** The handover concerns only these claims, and the node stays. */
    readonly isYield?: boolean;
  };

/** Events for the operator, shown in the live view, the log and the report's timeline. */
export type NodeReportEvent =
  | { readonly event: 'became-coordinator'; readonly term: number }
  | { readonly event: 'lost-coordination'; readonly term: number; readonly reason: string }
  | { readonly event: 'coordinator'; readonly node: NodeId; readonly term: number }
  | { readonly event: 'coordinator-silent'; readonly node: NodeId; readonly silentMs: number }
  /** The silent coordinator is responsive again, without an election. */
  | { readonly event: 'coordinator-heard'; readonly node: NodeId }
  | { readonly event: 'committee'; readonly voters: readonly NodeId[] }
  /** Why the run would not survive the loss of one node, or null if that no longer holds. */
  | { readonly event: 'redundancy'; readonly warning: string | null }
  | { readonly event: 'joined'; readonly node: NodeId }
  /** `shards` is the number of shards that the node owned. */
  | { readonly event: 'down'; readonly node: NodeId; readonly silentMs: number; readonly shards: number }
  /** A node that was declared down is a member again. */
  | { readonly event: 'back'; readonly node: NodeId }
  /** A graceful departure: the node released its claims before leaving. */
  | { readonly event: 'left'; readonly node: NodeId; readonly claims: number; readonly reason: string }
  /** `handover` is this node's sequence number for the decision that moved the shards. */
  | {
      readonly event: 'moved';
      readonly shards: number;
      readonly from: NodeId;
      readonly to: NodeId;
      readonly handover: number;
      readonly isFirst: boolean;
    }
  /** Summarizes the moves that were not reported individually. */
  | { readonly event: 'moved-more'; readonly shards: number; readonly pairs: number; readonly handover: number }
  /** The new owners have claimed all shards of a handover. `lost` lists the former owners that are down. */
  | {
      readonly event: 'taken-over';
      readonly handover: number;
      readonly shards: number;
      readonly lost: readonly NodeId[];
      readonly tookMs: number;
    }
  | { readonly event: 'phase'; readonly phase: Phase; readonly reason: EndReason | null; readonly message: string }
  | { readonly event: 'lapsed'; readonly claims: number }
  | { readonly event: 'refused'; readonly what: string; readonly count: number }
  | { readonly event: 'clock-jumped'; readonly byMs: number }
  /** The factor applies from `fromMs` after T0, which was `agoMs` ago. */
  | { readonly event: 'scaled'; readonly group: string; readonly factor: number; readonly fromMs: number; readonly agoMs: number }
  | { readonly event: 'trouble'; readonly node: NodeId; readonly message: string }
  | { readonly event: 'warning'; readonly message: string }
  | { readonly event: 'problem'; readonly message: string };

export interface Effects {
  /** Step 1: write and sync local entries, before any other effect. */
  persist: Entry[];
  /** Step 1b: write other nodes' entries without waiting. Anti-entropy repairs any that a crash loses. */
  keep: Entry[];
  /** Step 2: publish gossip. */
  publish: Gossip[];
  /** Step 3: update the address book and connect to neighbors, then perform `send`. */
  dial: { peer: NodeId; addresses: readonly string[]; connect: boolean; isRelay?: boolean }[];
  send: { to: NodeId; message: Message }[];
  /** Step 4: start work. */
  start: StartEffect[];
  /** Step 5: stop work. */
  stop: StopEffect[];
  /** Step 6: report events. */
  report: NodeReportEvent[];
  /** Step 7: the node is finished. The runtime flushes, closes and exits with this status. */
  exit: { exit: ExitName; message: string } | null;
}

export const noEffects = (): Effects => ({
  persist: [],
  keep: [],
  publish: [],
  dial: [],
  send: [],
  start: [],
  stop: [],
  report: [],
  exit: null,
});

/**
 * The persisted state that a restarted node passes to createNode: verified entries of all authors, in any order, and
 * the extent of its spool.
 */
export interface RestoredState {
  readonly entries: readonly Entry[];
  /** Highest window number in the node's spool. */
  readonly windowLast: number;
}
