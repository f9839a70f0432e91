// Detects confounders of a significant latency difference: the times are those of failures, come from a single moment,
// or were measured by a generator that lagged in one run. Such a difference is reported as "cannot tell", with the
// reason as a note. Budgets ignore confounders.

import { formatMs, truncatedList } from '../../../stats/units.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { isTargetLatency } from '../../schemas/target-latencies.ts';
import type { ConfidenceInterval } from './interval.ts';
import type { Quantity } from './meaning.ts';
import { excludesGeneratorDelay } from './meaning.ts';
import { LATENESS_KEY, type RunProfile, SINGLE_MOMENT, statisticKey } from './profile.ts';
import type { StatisticEstimate } from './sampling-error.ts';

interface Side {
  readonly summary: Summary;
  readonly quantity: Quantity;
  readonly statistic: string;
  readonly figure: StatisticEstimate;
  readonly profile: RunProfile | null;
  /** Failure rate of the requests that these latencies belong to. */
  readonly failedShare: number;
}

/** Minimum excess of the failure rate in the faster run. An improvement is discounted sooner than a regression. */
const FAILURE_EXCESS_MIN = { better: 0.05, worse: 0.5 };
const NAMES_SHOWN = 3;

const isFreeOfLag = ({ quantity, summary: { run, load, integrity } }: Side): boolean =>
  isTargetLatency(quantity.metric) &&
  load.groups.length > 0 &&
  load.groups.every(({ type }) => excludesGeneratorDelay(run, type)) &&
  integrity?.uncertainSamples === undefined;

/** Returns null if there is no confounder. The interval must exclude zero. */
export function confounderOf(subject: string, first: Side, second: Side, { low, high }: ConfidenceInterval): string | null {
  const [fast, slow] = low > 0 ? [first, second] : [second, first];
  if (fast.failedShare - slow.failedShare >= FAILURE_EXCESS_MIN[low > 0 ? 'worse' : 'better'])
    return 'more requests failed in the faster run, and failures can be fast';
  if ([first, second].every(({ profile }) => profile?.[statisticKey(subject, SINGLE_MOMENT)] !== undefined))
    return 'samples from a single moment count as one; use a ramp to spread them out';
  if (isFreeOfLag(slow)) return null;
  const [fastMs, slowMs] = [fast, slow].map(({ profile }) => profile?.[LATENESS_KEY]?.value);
  // The lateness must explain the lower confidence bound of the change, and half of the measured change. Its p99
  // delays few samples that much, so for a median it must explain the whole change.
  const neededMs = Math.max(low, -high, (slow.figure.value - fast.figure.value) / (slow.statistic === 'p50' ? 1 : 2));
  if (fastMs === undefined || slowMs === undefined || slowMs - fastMs < neededMs) return null;
  return `the load generator lagged more in the slower run (p99 lag ${formatMs(slowMs)}, other run ${formatMs(fastMs)}), which could explain it; budgets still apply, so use a less busy machine`;
}

/** Returns one note for each confounder. */
export const confounderNotes = (confounded: readonly { readonly name: string; readonly doubt: string }[]): string[] =>
  [...Map.groupBy(confounded, ({ doubt }) => doubt)].map(([doubt, statistics]) => {
    const names = [...new Set(statistics.map(({ name }) => name))];
    return `latencies of ${truncatedList(names, NAMES_SHOWN)} differ, but ${doubt}`;
  });
