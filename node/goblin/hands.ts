// The contract between Goblin, which is pure, and what really breaks things: a scout's host, the callers' lines, the node
// itself.

import type { Fault } from '../plan/fault-types.ts';
import type { Outcome, Surroundings, Task } from './types.ts';

/** What carries faults out on one node. Nothing here rejects or throws. */
export interface Hands {
  /** Why it would be refused here, with what to do; null when it would not. Changes nothing. */
  refusal(fault: Fault, surroundings: Surroundings): Promise<string | null>;
  /** Tells `refused` or `stuck`, or `applied` and then `healed` or `stuck`; each with its moment on the monotonic clock. */
  carryOut(task: Task, tell: (outcome: Outcome, atMs: number) => void): void;
  /** Before its time. One that is not applied yet is refused. */
  heal(id: string, why: string): void;
  /** Faults may last until this moment of the monotonic clock; it moves on with each answer of the coordinator. */
  renew(untilMs: number): void;
  /** Heals everything. */
  close(): Promise<void>;
}
