// Decides when a group was held back by the limits of the generator, so that default thresholds cannot judge its target.

import { EVIDENCE } from '../../../stats/outage-evidence.ts';
import type { ErrorCount } from '../../../stats/stats-types.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import type { Judgment } from './judge.ts';

const EXHAUSTION = /(sockets|memory)-exhausted$/;
const OVERSIZED = /(too-large|closed-1009)$/;
/** As for failed requests. */
const OVERSIZED_FRACTION_MAX = 0.1;

/** A body or message exceeded a size limit. Unlike the generator's other errors, a few of these do not taint a run. */
export const isOversized = ({ side, cause }: ErrorCount): boolean => side === 'generator' && OVERSIZED.test(cause);

/** Returns whether the group failed more often at a limit of the generator than through the target, and often enough to matter. */
export function isLimitedByGenerator({ errors }: Aggregate, group: string, judgments: readonly Judgment[]): boolean {
  const ofGroup = [...errors.values()].filter((error) => error.group === group);
  const countOf = (matches: (error: ErrorCount) => boolean): number => ofGroup.filter(matches).reduce((sum, { count }) => sum + count, 0);
  const exhausted = countOf(({ side, cause }) => side === 'generator' && EXHAUSTION.test(cause));
  const oversized = countOf(isOversized);
  if (exhausted + oversized <= countOf(({ side }) => side === 'target')) return false;
  const attempts = Math.max(0, ...judgments.flatMap(({ name, total }) => (name === 'downtime' ? [] : total)));
  const isFrequent = oversized >= EVIDENCE.failuresMin && oversized > OVERSIZED_FRACTION_MAX * attempts;
  return exhausted > 0 || isFrequent || judgments.some(({ isBreached }) => isBreached);
}
