// Why times that differ by more than chance may yet say nothing of the target's speed: they are of failures, of a single
// moment, or of a generator that was later in one run. Such a difference is "cannot tell", and the reason is a note.
// Budgets take none of these for an excuse.

import type { Figure } from './compare-chance.ts';
import type { Interval } from './compare-interval.ts';
import { AT_ONCE, figureKey, LATENESS, type Profile } from './compare-profile.ts';
import { formatMs } from './units.ts';

interface Side {
  readonly figure: Figure;
  readonly profile: Profile | null;
  /** Of the requests whose times these are. */
  readonly failedShare: number;
}

/** How much more of the quicker run must have failed. Praise is withheld sooner than a warning. */
const FAILED_MORE = { better: 0.05, worse: 0.5 };
const NAMES_SHOWN = 3;

/** Null = there is none. The interval does not hold zero. */
export function doubtOf(subject: string, first: Side, second: Side, { low, high }: Interval): string | null {
  const [quick, slow] = low > 0 ? [first, second] : [second, first];
  if (quick.failedShare - slow.failedShare >= FAILED_MORE[low > 0 ? 'worse' : 'better'])
    return 'more requests failed in the quicker run, and a failure may be quick';
  if ([first, second].every(({ profile }) => profile?.[figureKey(subject, AT_ONCE)] !== undefined))
    return 'samples of one moment count as one; a ramp spreads them';
  const [quickMs, slowMs] = [quick, slow].map(({ profile }) => profile?.[LATENESS]?.value);
  // It must cover all of the change that is sure, and half of what was measured.
  const neededMs = Math.max(low, -high, (slow.figure.value - quick.figure.value) / 2);
  if (quickMs === undefined || slowMs === undefined || slowMs - quickMs < neededMs) return null;
  return `the generator itself was later in the slower run (p99 ${formatMs(slowMs)} against ${formatMs(quickMs)} in an average second), which could explain it; give it a quieter machine`;
}

/** One for each reason. */
export const doubtNotes = (doubted: readonly { readonly name: string; readonly doubt: string }[]): string[] =>
  [...Map.groupBy(doubted, ({ doubt }) => doubt)].map(([doubt, figures]) => {
    const names = [...new Set(figures.map(({ name }) => name))];
    const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '';
    return `times of ${names.slice(0, NAMES_SHOWN).join(', ')}${more} differ, but ${doubt}`;
  });
