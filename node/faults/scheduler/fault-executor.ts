// The interface between the pure fault scheduler (Goblin) and the components that apply faults: to a scout's host, to
// the endpoints' links, or to the node itself.

import type { FaultOutcome, FaultTask, PeerContext } from '../../core/fault-injection.ts';
import type { Fault } from '../../plan/fault-types.ts';
import type { LabelReading } from './log-messages.ts';

/** The labels of a scout that come from commands. */
export interface CommandLabels {
  readonly names: readonly string[];
  /** Runs the commands. Never rejects. */
  read(): Promise<LabelReading>;
}

/** Applies faults on one node. No method throws or rejects. */
export interface FaultExecutor {
  /** For faults that can outlive this node: the shell command that heals its host. */
  readonly healCommand?: string;
  /** Returns why this node would reject the fault, with a hint, or null if it would accept it. Changes nothing. */
  preflight(fault: Fault, peers: PeerContext): Promise<string | null>;
  /**
   * Applies the fault. Reports `refused` or `stuck`, or else `applied` followed by `healed` or `stuck`, each with its
   * time on the monotonic clock.
   */
  apply(task: FaultTask, onOutcome: (outcome: FaultOutcome, atMs: number) => void): void;
  /** Heals a fault early. A fault that has not been applied yet is reported as refused. */
  heal(id: string, reason: string): void;
  /** Extends the lease: faults may last until this time on the monotonic clock. Called for each response from the coordinator. */
  renew(untilMs: number): void;
  /** Heals all faults. */
  close(): Promise<void>;
}
