// The messages between a node's main thread (statistics.ts) and its statistics host (statistics-host.ts), which usually
// runs in a worker thread. They are plain data and arrive in the order in which they were sent.

import { deserialize, serialize } from 'node:v8';
import type { MessagePort, Worker } from 'node:worker_threads';
import type { NodeConfig } from '../../core/config.ts';
import type { WindowGroup } from '../../core/delivery/merge-windows.ts';
import type { RuntimeLogFields } from '../../core/ports.ts';
import type { NodeState } from '../../core/state.ts';
import type { RecentEvaluations } from '../../faults/scheduler/recent-thresholds.ts';
import type { SwarmInterval } from '../../faults/scheduler/recent-windows.ts';
import type { Note } from '../../results/measure/notes.ts';
import type { RowFile } from '../../results/present/outputs/row-file.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import type { LoadedRun } from '../load-run.ts';
import type { SearchedSwarm, SearchPlan, SearchProgress } from './capacity-search.ts';
import type { AbortRequest, EvaluationRequest, LiveTimeline, LiveViews, RunEvaluation } from './collector.ts';
import type { FromReplica, ToReplica } from './replica-runner.ts';

export interface HostSetup {
  readonly swarmId: string;
  /** Signs the voter's batches. */
  readonly privateKey: Uint8Array;
  readonly config: Omit<NodeConfig, 'seal' | 'verifyCommand'>;
  readonly bootedMs: number;
  readonly dataFolder: string;
  readonly runFolder: string;
  /** How long nodes may keep running after the end to upload artifacts, which counts toward the cost limit. */
  readonly uploadMsMax: number;
  /** Only the host writes to them. */
  readonly outputFiles: readonly RowFile[];
}

/** State derived from the log. It is large, so it is sent only when the log has changed. */
export type LogSnapshot = Pick<NodeState, 'facts' | 'chain' | 'coordinator' | 'coordinators' | 'assignmentState'>;

/** Every other field keeps its initial value in the thread's copy, so this must include all that the statistics read. */
export function logSnapshotOf({ facts, chain, coordinator, coordinators, assignmentState }: NodeState): LogSnapshot {
  return { facts: { ...facts, ready: new Map() }, chain, coordinator, coordinators, assignmentState };
}

/** State that changes independently of the log. */
export type VolatileSnapshot = Pick<NodeState, 'nowMs' | 'clock' | 'startBlocker' | 'orphanSinceMs'> & {
  /** The term in which this node is the acting coordinator, or null. */
  readonly actingTerm: number | null;
};

export interface HostCalls {
  views(): LiveViews;
  timeline(fromMs: number | undefined): LiveTimeline | null;
  hasWindowsOf(nodes: Summary['nodes']): boolean;
  evaluateRecent(interval: SwarmInterval): RecentEvaluations | null;
  pollSearch(swarm: SearchedSwarm): SearchProgress | null;
  /** Adds the windows from windows.bin that the output files lack. Resolves to false if they remain incomplete. */
  completeOutputFiles(): Promise<boolean>;
  evaluateRun(request: EvaluationRequest): Promise<RunEvaluation>;
  /** Resolves once everything that the replica received is counted. It then accepts nothing more. */
  closeReplica(): Promise<void>;
  /** Resolves once everything is on disk. */
  close(): Promise<void>;
}

export type ToHost =
  | { readonly type: 'log'; readonly snapshot: LogSnapshot }
  | { readonly type: 'snapshot'; readonly snapshot: VolatileSnapshot }
  | { readonly type: 'run'; readonly run: LoadedRun }
  | { readonly type: 'add'; readonly groups: readonly WindowGroup[] }
  | { readonly type: 'search'; readonly plan: SearchPlan }
  | { readonly type: 'replica'; readonly message: ToReplica }
  | { readonly type: 'call'; readonly id: number; readonly name: keyof HostCalls; readonly argument: unknown };

export type FromHost =
  | AbortRequest
  | { readonly type: 'replica'; readonly message: FromReplica }
  | { readonly type: 'note'; readonly note: Note }
  | { readonly type: 'output-note'; readonly level: 'info' | 'warning'; readonly text: string }
  | { readonly type: 'log-line'; readonly level: 'info' | 'warn' | 'error'; readonly fields: RuntimeLogFields; readonly text: string }
  | { readonly type: 'returned'; readonly id: number; readonly value: unknown }
  | { readonly type: 'threw'; readonly id: number; readonly error: Error };

/**
 * Returns a function that posts to the other thread. Waking a thread costs more than processing a window, so replica
 * messages are batched until `scheduleFlush` fires. Any other message flushes the batch immediately.
 */
export function createPoster<Message extends ToHost | FromHost>(
  port: MessagePort | Worker,
  scheduleFlush: (flush: () => void) => void,
): (message: Message) => void {
  const batch: Message[] = [];
  const flush = (): void => {
    // A structured clone would copy the whole buffer behind each byte array, and payloads are often views of large ones.
    if (batch.length > 0) port.postMessage(serialize(batch.splice(0)), []);
  };
  return (message) => {
    batch.push(message);
    if (message.type !== 'replica') flush();
    else if (batch.length === 1) scheduleFlush(flush);
  };
}

export function listenTo<Message extends ToHost | FromHost>(port: MessagePort | Worker, handle: (message: Message) => void): void {
  port.on('message', (bytes: Uint8Array) => {
    for (const message of deserialize(bytes) as Message[]) handle(message);
  });
}
