// Redacts tag values and error causes. The recorder and the selectors of thresholds use the same function, so a threshold
// selects the same samples as it would without redaction.

import type { Redactor } from '../base/redactor.ts';
import type { Tags } from './stats-types.ts';

/** The program chooses the values of these tags and reads them back, so a password that equals one must not change it. */
const FIXED_TAGS = new Set(['group', 'network', 'fault', 'status', 'code', 'method', 'stream', 'outcome', 'side', 'media', 'direction']);
/** Likewise for causes such as `timeout` and `close-1006`. */
const FIXED_CAUSE = /^[a-z-]{1,40}(?:-\d{1,4})?$/;
/** The cache is cleared when it reaches this size. */
const CACHED_MAX = 10_000;

export type TagRedactor = (tag: string, value: string) => string;

/**
 * `declared` maps the values that the scenario declares or selects to their redacted form. These forms hold for the whole
 * run and on every worker, whichever secrets a worker learns later.
 */
export function createTagRedactor(redactor: Pick<Redactor, 'name' | 'values'>, declared: ReadonlyMap<string, string>): TagRedactor {
  const taken = new Set(declared.values());
  const cache = new Map<string, string>();
  return (tag, value) => {
    if (FIXED_TAGS.has(tag) || (tag === 'cause' && FIXED_CAUSE.test(value))) return value;
    const known = declared.get(value) ?? cache.get(value);
    if (known !== undefined) return known;
    // A value from the target, such as the destination of a redirect, may have been cut off within a secret.
    const redacted = redactor.values(redactor.name(value));
    const distinct = redacted !== value && taken.has(redacted) ? `${redacted} (other)` : redacted;
    if (cache.size === CACHED_MAX) cache.clear();
    cache.set(value, distinct);
    return distinct;
  };
}

export const redactTags = (tags: Tags, redact: TagRedactor): Tags =>
  Object.fromEntries(Object.entries(tags).map(([tag, value]) => [tag, redact(tag, value)]));
