// The gate of the verbs that run a scenario. Without its flags it lets every run through, and gate.ts is never loaded.

import { fail, ok, type Result } from '../../base/errors.ts';
import { hasBudget, type RunGate, type RunGateFlags } from './gate-flags.ts';

/** `scenario`: its file; undefined for a seed that has none. */
export async function runGateOf(scenario: string | undefined, flags: RunGateFlags): Promise<Result<RunGate>> {
  if (flags.baseline === undefined && !hasBudget(flags)) return ok(async (exit) => exit);
  if (scenario === undefined)
    return fail({ code: 'QUILT_BASELINE', message: 'this seed has no run to hold against a baseline', hint: 'add --scenario FILE' });
  return (await import('./gate.ts')).openRunGate(scenario, flags);
}
