// Combines results, and turns an exception into an absent value or into false.

import { fail, ok, type Problem, type Result, tryOr } from './errors.ts';

/** Returns the problems of all results that failed. */
export const problemsIn = (results: readonly (Result<unknown> | null)[]): Problem[] =>
  results.flatMap((result) => (result?.ok === false ? result.problems : []));

/** Returns all values, or else the problems of all results together. */
export function allResults<T>(results: readonly Result<T>[]): Result<T[]> {
  const values = results.flatMap((result) => (result.ok ? [result.value] : []));
  return values.length === results.length ? ok(values) : fail(...problemsIn(results));
}

/** Returns null if `read` throws, for a caller to whom the reason does not matter. */
export const orNull = <T>(read: () => T): T | null => tryOr<T | null>(null, read);

/** Runs `action`, and returns false if it throws. */
export function succeeds(action: () => void): boolean {
  try {
    action();
    return true;
  } catch {
    return false;
  }
}
