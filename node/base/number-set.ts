// A set of positive integers that mostly arrive in order, stored as sorted intervals. It holds millions of window
// numbers in a few bytes, and its holes are the gaps that reports must show (P6).

/** Inclusive ends; sorted, disjoint and not adjacent. */
export interface NumberSet {
  readonly intervals: { first: number; last: number }[];
}

export const createNumberSet = (): NumberSet => ({ intervals: [] });

/** Adds `number`. Returns false if it was already present. */
export function addNumber(set: NumberSet, number: number): boolean {
  const { intervals } = set;
  // Searched from the end: new numbers are nearly always the highest.
  let index = intervals.length - 1;
  while (index >= 0 && intervals[index]!.first > number) index -= 1;
  const left = intervals[index];
  const right = intervals[index + 1];
  if (left !== undefined && number <= left.last) return false;
  const touchesLeft = left !== undefined && left.last + 1 === number;
  const touchesRight = right !== undefined && right.first === number + 1;
  if (touchesLeft && touchesRight) {
    left.last = right.last;
    intervals.splice(index + 1, 1);
  } else if (touchesLeft) left.last = number;
  else if (touchesRight) right.first = number;
  else intervals.splice(index + 1, 0, { first: number, last: number });
  return true;
}

/** Uses binary search, because a malicious member could scatter its window numbers and then trigger many lookups. */
export function hasNumber({ intervals }: NumberSet, number: number): boolean {
  let low = 0;
  let high = intervals.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const { first, last } = intervals[middle]!;
    if (number < first) high = middle;
    else if (number <= last) return true;
    else low = middle + 1;
  }
  return false;
}

export const highestNumber = (set: NumberSet): number => set.intervals.at(-1)?.last ?? 0;

/** Returns the highest n for which the set contains all of 1 to n. */
export const contiguousUpTo = ({ intervals: [head] }: NumberSet): number => (head?.first === 1 ? head.last : 0);

/** Returns the missing numbers from 1 to `upTo`, as inclusive intervals. */
export function holesUpTo(set: NumberSet, upTo: number): { first: number; last: number }[] {
  const holes: { first: number; last: number }[] = [];
  let next = 1;
  for (const { first, last } of set.intervals) {
    if (first > upTo) break;
    if (first > next) holes.push({ first: next, last: first - 1 });
    next = last + 1;
  }
  if (next <= upTo) holes.push({ first: next, last: upTo });
  return holes;
}
