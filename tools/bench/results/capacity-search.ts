// capacity-search: measures how far the result of `size` is from a known capacity. The test target limits its
// request rate by waiting instead of computing, so the result does not depend on this machine. Each arrival makes one
// request. The capacity is chosen so that neither doubling nor bisection hits it exactly.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import type { Sizing } from '../../../node/results/explain/capacity/types.ts';
import { quickScenario } from '../../../node/scenario/quick.ts';
import { startTarget } from '../../../node/target/target.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = 'error of the capacity that `size` finds, against the known capacity of the embedded target';

const CAPACITY_RPS = 73;

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const target = await startTarget({ port: 0, sip: 'off', capacityRps: CAPACITY_RPS, serviceTimeMs: 20 });
  try {
    const { carries, limit } = await withSwarmHarness(async (harness): Promise<Sizing> => {
      const runs = join(harness.folder, 'runs');
      const scenario = harness.writeScenario(quickScenario(`${target.url}/api/meetings`, { rate: 1 }));
      const pace = quick ? ['--from', '45', '--hold', '4s', '--precision', '10'] : [];
      const search = harness.start(['size', scenario, '--up-to', '320', ...pace, '--nodes', '1', '--run-folder', runs]);
      await search.ended;
      for (const line of search.text().split('\n')) out(line);
      return JSON.parse(readFileSync(join(runs, 'latest/size.json'), 'utf8'));
    });
    if (carries === null || limit?.outcome !== 'broke') throw new Error("the search did not find the target's limit");
    const figure = 100 * Math.abs(carries.load / CAPACITY_RPS - 1);
    publish(
      `Capacity found for a target that serves ${CAPACITY_RPS} requests per second`,
      `${amount(carries.load)}, an error of ${figure.toFixed(1)} %`,
    );
    return { figure, unit: '%', baseline: null, reach: 10, better: 'lower' };
  } finally {
    await target.stop();
  }
}
