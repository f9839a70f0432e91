// Explains the error causes of the type `http`, for the reference.

import type { ErrorCauses } from '../../api/error-causes.ts';

export const ERROR_CAUSES: ErrorCauses = {
  unanswered:
    'The request was pending when its endpoint left, and had waited both more than 500 ms and twice as long as ' +
    'its slowest recent response. From the third such request of a worker on, a wait of over 5 s that is 25% ' +
    'longer than every response also counts. Declare long polls with `overdueAfter`.',
  'never-sent':
    'With `every`, slow responses kept a scheduled request from being sent. The time that it waited is recorded as its latency.',
  'until-unmet': 'The condition of an `until` loop was still false after `repeat` rounds.',
  'missing-field': 'An item of a captured list lacks a field that the request uses. For an optional field, guard the request with `if`.',
  'body-truncated': 'A compressed body ended before its end marker.',
  'body-unreadable': 'A check or capture needed the body, which could not be read.',
  'stream-stalled':
    'No event arrived within `timeout`, or a feed was overdue at its end. The wait ' +
    'is recorded as a gap or as the time to the first event.',
  'stream-truncated':
    'The body ended within an event, before `until`, `count` or `duration`, or without any event. The event of ' +
    '`until` also fails with this cause if no event was counted, or if `checks` had none to check.',
  'stream-error': 'An event matched `failWhen`.',
  'stream-invalid': 'The content type or the compression is wrong, or one event exceeds 4 MiB.',
};
