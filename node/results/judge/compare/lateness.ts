// The one rule for values that the generator's lateness may have changed: lateness only makes a value worse, and it adds
// no more to a time than the generator's measured delay. Late samples are left out only where that delay explains what they
// add. A value that keeps them stands for a range, and a comparison concludes only what holds for the whole range.

import type { BetterDirection } from '../../../stats/direction.ts';
import type { GeneratorHealth } from '../../../stats/stats-types.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { isOnlyLateness, isShortOfCpu } from '../../schemas/taint-causes.ts';
import type { StatisticEstimate } from './sampling-error.ts';

/** Work queues up in a worker without spare CPU time, which no delay shows, so such a window counts as a second of delay. */
const CPU_SHORTAGE_DELAY_MS = 1000;

/** A window that is tainted for another reason, such as dropped packets, keeps its samples. */
export const isLateWindow = ({ tainted }: GeneratorHealth): boolean => tainted.length > 0 && isOnlyLateness(tainted);

export const isBrieflyLate = ({ verdict }: Summary): boolean => verdict.reasons.some(({ code }) => code === 'briefly-late');

export const delayMsOf = ({
  loopDelayMsMax,
  latenessMsP99,
  tainted,
}: Pick<GeneratorHealth, 'loopDelayMsMax' | 'latenessMsP99' | 'tainted'>): number =>
  Math.max(loopDelayMsMax, latenessMsP99, isShortOfCpu(tainted) ? CPU_SHORTAGE_DELAY_MS : 0);

/** Returns the longest delay of any node, or undefined if the summary lists no nodes, as in a baseline. */
export function longestDelayMsOf({ nodes = [], integrity }: Summary): number | undefined {
  const tainted = Object.keys(integrity?.taintedReasons ?? {});
  const delaysMs = nodes.map(({ loopDelayMsMax, latenessMsP99Max }) =>
    delayMsOf({ loopDelayMsMax, latenessMsP99: latenessMsP99Max, tainted }),
  );
  return delaysMs.length === 0 ? undefined : delaysMs.reduce((longest, each) => Math.max(longest, each));
}

/**
 * Chooses between the estimate from the samples on time, if there are any, and the one from all samples. `latenessMax` is
 * the most that lateness can have added to the second, and is undefined if that is unknown.
 */
export function comparedEstimate(
  onTime: StatisticEstimate | null,
  recorded: StatisticEstimate,
  latenessMax = Number.POSITIVE_INFINITY,
): StatisticEstimate {
  return onTime !== null && recorded.value - latenessMax <= onTime.value + onTime.above ? onTime : { ...recorded, latenessMax };
}

/** Returns the range of values that a generator on time could have measured. */
export function rangeOnTime({ value, latenessMax = 0 }: StatisticEstimate, better: BetterDirection): { low: number; high: number } {
  return {
    low: better === 'more' ? value : Math.max(Math.min(0, value), value - latenessMax),
    high: better === 'less' ? value : value + latenessMax,
  };
}
