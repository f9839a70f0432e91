// Tests the loss of a node or worker whose endpoints have already done their work, while another group keeps the run
// going. Only the worker knew that they had finished, so the report counts their remaining planned time as missing.

import { describe, expect, it } from 'vitest';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { runSeed } from '../../tools/sim/run-seed.ts';
import type { FaultSpec } from '../../tools/sim/spec.ts';
import { fault, faultFreeSpec } from './fault-free-spec.ts';

/** With this seed, endpoints finish in half of their planned time. */
const SEED = 6;
/** The first group is planned until this time after T0, and the second group starts then. */
const SECOND_GROUP_MS = 22_000;
const FAULT_MS = 19_000;
const ORDINARY = 3;

function reasonsOf(faults: FaultSpec[]): string {
  const base = faultFreeSpec({ faults, healMs: 26_000 });
  const shards = base.plan.shards.map((shard) => ({ ...shard, [shard.groupIndex === 0 ? 'stopMs' : 'startMs']: SECOND_GROUP_MS }));
  let reasons = '';
  const summary = (report: Summary): Summary => {
    reasons = report.verdict.reasons.map(({ message }) => message).join('; ');
    return report;
  };
  const { failure } = runSeed(SEED, { spec: { ...base, seed: SEED, plan: { ...base.plan, shards } }, sabotage: { summary } });
  expect(failure).toBeNull();
  return reasons;
}

describe('endpoints that finished early', () => {
  it('are not missing while their worker lives', () => {
    expect(reasonsOf([])).toBe('no thresholds defined, so performance was not evaluated');
  });

  it.each(['crash-restart', 'worker-crash'] as const)('count as missing after a %s', (kind) => {
    expect(reasonsOf([fault(kind, FAULT_MS, ORDINARY, 5000)])).toMatch(/no node ran [\d.]+ % of the planned load of group-000/);
  });
});
