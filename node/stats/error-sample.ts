// Chooses which of two samples of the same error cause is kept when workers' deltas or nodes' windows are merged. The
// choice does not depend on the order of arrival, and an example always stays with its own fields.

import { hasSampledTrace } from '../base/error-fields.ts';
import type { ErrorCount } from './stats-types.ts';

type ErrorSample = Pick<ErrorCount, 'example' | 'fields'>;

/** A sample without fields sorts last. */
const fieldsKey = ({ fields }: ErrorSample): string => (fields === undefined ? '~' : JSON.stringify(fields));

const sortsFirst = (left: ErrorSample, right: ErrorSample): boolean =>
  left.example === right.example ? left === right || fieldsKey(left) <= fieldsKey(right) : left.example < right.example;

/** Prefers a sample whose trace the target was asked to record, and then the one whose example sorts first. */
export function keptSample(left: ErrorSample, right: ErrorSample): ErrorSample {
  const isLeftSampled = hasSampledTrace(left.fields);
  const isLeft = isLeftSampled === hasSampledTrace(right.fields) ? sortsFirst(left, right) : isLeftSampled;
  const { example, fields } = isLeft ? left : right;
  return fields === undefined ? { example } : { example, fields };
}
