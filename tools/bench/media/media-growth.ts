// Measures CPU, lateness and memory of one generator core at 100 to 4,000 endpoints with two-way audio and video. Cost
// should grow linearly until the core saturates, and windows should be tainted from then on.
//
// The result is the CPU per endpoint at the largest sustained count, relative to that at 500 (below which the process's
// fixed cost still shows). A saturated step without a tainted window fails the benchmark, because it would be a wrong
// result that looks right.

import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { describeCores, withBenchHarness } from './harness/harness.ts';
import { isSaturated, isSustained, type LadderStep, ladderRow, ladderTitle, runStep } from './harness/ladder.ts';
import { fitLine } from './harness/parse.ts';

export const about = 'CPU, lateness and memory at 100 to 4,000 endpoints with media: linear until the core saturates, tainted from then on';

const STEPS = [100, 500, 1_000, 2_000, 4_000];
const STEPS_QUICK = [100, 500, 1_500];
const REFERENCE = 500;
/** Up to 10% more CPU per endpoint than at 500 still counts as linear on a shared machine. */
const GOAL_RATIO = 1.1;

const cpuPerEndpoint = ({ cores, endpoints }: LadderStep): number => cores / endpoints;

function printLinearFit(sustained: readonly LadderStep[]): void {
  if (sustained.length < 2) return;
  const cpu = fitLine(sustained.map(({ endpoints, cores }) => [endpoints, cores]));
  const memory = fitLine(sustained.map(({ endpoints, span }) => [endpoints, span.residentBytes]));
  publish('CPU time per second and endpoint before saturation', `${amount(cpu.slope * 1e6, 'µs')} (R² ${cpu.rSquared.toFixed(4)})`);
  publish(
    `Memory per endpoint above ${amount(memory.intercept / 1e6, 'MB')}`,
    `${amount(memory.slope / 1000, 'kB')} (R² ${memory.rSquared.toFixed(4)})`,
  );
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const seconds = quick ? 3 : 10;
  out(`${describeCores()}; media both ways against echo.c, one shared local port`);
  const steps = await withBenchHarness(async (harness) => {
    const results: LadderStep[] = [];
    out(ladderTitle());
    for (const endpoints of quick ? STEPS_QUICK : STEPS) {
      const step = await runStep(harness, endpoints, seconds, { quick });
      results.push(step);
      out(ladderRow(step));
    }
    return results;
  });
  const sustained = steps.filter(isSustained);
  printLinearFit(sustained);
  const untainted = steps.filter((step) => isSaturated(step) && step.span.deltasTainted === 0);
  if (untainted.length > 0)
    throw new Error(`saturated without a tainted window at ${untainted.map(({ endpoints }) => endpoints).join(', ')} endpoints`);
  const reference = sustained.find(({ endpoints }) => endpoints === REFERENCE);
  const largest = sustained.at(-1);
  if (reference === undefined || largest === undefined) throw new Error(`${REFERENCE} endpoints were too many for this core`);
  out(`largest sustained count: ${largest.endpoints}`);
  return {
    figure: cpuPerEndpoint(largest) / cpuPerEndpoint(reference),
    unit: 'CPU/endpoint to that at 500',
    baseline: 1,
    reach: GOAL_RATIO,
    better: 'lower',
  };
}
