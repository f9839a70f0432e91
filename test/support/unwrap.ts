// Takes the value out of a result that a test expects to be a success.

import type { Result } from '../../node/base/errors.ts';

export function unwrap<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.value;
}
