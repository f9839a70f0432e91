// The containers and pods of a change, as they are stored in the journal.

import type { Pod, PodRemoval } from './kubernetes-api.ts';
import type { ContainerSelector, PodSelector } from './selectors.ts';

export interface TargetContainer {
  readonly id: string;
  readonly name: string;
  /** Tells the run that the fault met from a later one. */
  readonly startedAt: string;
  /** The signal that stops it, or null if the fault pauses it. */
  readonly signal: string | null;
}

export interface TargetContainers {
  readonly socket: string;
  readonly all: readonly TargetContainer[];
  /** The time to shut down. */
  readonly graceMs: number;
  /** Finds the successor of a stopped container that something else removes. Absent in the journals of earlier releases. */
  readonly replacement?: { readonly selector: ContainerSelector; readonly withinMs: number } | undefined;
}

export interface TargetPods extends PodRemoval {
  /** The name in `scout.yaml`. */
  readonly name: string;
  readonly context: string | null;
  readonly selector: PodSelector & { readonly namespace: string };
  readonly all: readonly Pod['metadata'][];
  /** How many pods of the selector must be Ready again, and within what time. */
  readonly readyCount: number;
  readonly readyWithinMs: number;
}
