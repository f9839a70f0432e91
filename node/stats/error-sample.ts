// Chooses which of two samples of the same error cause is kept when workers' deltas or nodes' windows are merged. The
// choice does not depend on the order of arrival, and an example always stays with its own fields.

import type { ErrorCount } from './stats-types.ts';

type ErrorSample = Pick<ErrorCount, 'example' | 'fields'>;

/** A sample without fields, from a node of an earlier release, sorts last. */
const fieldsKey = ({ fields }: ErrorSample): string => (fields === undefined ? '~' : JSON.stringify(fields));

/** Returns the sample whose example sorts first. */
export function keptSample(left: ErrorSample, right: ErrorSample): ErrorSample {
  const isLeft = left.example === right.example ? left === right || fieldsKey(left) <= fieldsKey(right) : left.example < right.example;
  const { example, fields } = isLeft ? left : right;
  return fields === undefined ? { example } : { example, fields };
}
