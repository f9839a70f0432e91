// Decides whether a run may be compared, because a run that skips its work would look cheap.

import { EXIT } from '../../../../node/base/errors.ts';

const DELIVERED_FRACTION_MIN = 0.9;

export interface RunOutcome {
  readonly exitCode: number | null;
  /** The number of failed sessions, requests and thresholds. */
  readonly failures: number;
  /** Requests or packets. */
  readonly delivered: number;
  readonly planned: number;
}

/** Returns why the run does not count, or null. A tainted run counts, because a taint concerns latencies and not costs. */
export function findRunProblem({ exitCode, failures, delivered, planned }: RunOutcome): string | null {
  if (exitCode !== EXIT.pass && exitCode !== EXIT.generatorOverloaded) return `exited with ${exitCode ?? 'a signal'}`;
  if (failures > 0) return `had ${failures} failed sessions, requests or thresholds`;
  return delivered >= DELIVERED_FRACTION_MIN * planned ? null : `delivered ${delivered} of ${planned} requests or packets`;
}
