// Returns the regression gate for commands that run a scenario. Without its flags, there is no gate and gate.ts is not
// loaded.

import { fail, ok, type Result } from '../../base/errors.ts';
import type { RunGate } from '../run/conclude-run.ts';
import { hasBudget, type RunGateFlags } from './gate-flags.ts';

/** `scenario` is the scenario's path, or undefined for a seed without one. */
export async function runGateOf(
  scenario: string | undefined,
  flags: RunGateFlags,
  secrets: readonly string[] = [],
): Promise<Result<RunGate | undefined>> {
  if (flags.baseline === undefined && !hasBudget(flags) && !flags.failInconclusive) return ok(undefined);
  if (scenario === undefined)
    return fail({ code: 'QUILT_BASELINE', message: 'this seed has no run to compare with a baseline', hint: 'add --scenario FILE' });
  return (await import('./gate.ts')).openRunGate(scenario, flags, secrets);
}
