// Tests that a `status:5xx` selector matches exactly the status codes 500 to 599.

import { expect, it } from 'vitest';
import { matchesTags } from '../../../node/stats/series.ts';

it.each([
  ['503', '5xx', true],
  ['500', '5XX', true],
  ['404', '5xx', false],
  ['0', '5xx', false],
  ['503', '503', true],
  ['503', '5x', false],
])('status %s and %s: %s', (status, wanted, isMatch) => {
  expect(matchesTags({ name: 'list', status }, { status: wanted })).toBe(isMatch);
});

it('other tags match literally', () => {
  expect(matchesTags({ tier: '503' }, { tier: '5xx' })).toBe(false);
});
