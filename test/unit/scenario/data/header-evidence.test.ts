// Tests which cells of a table's first row may be quoted in messages.

import { expect, it } from 'vitest';
import { quotableColumns } from '../../../../node/scenario/data/header-evidence.ts';

it.each([
  ['user,hunter2', 'user'],
  ['login,hunter2', ''],
  ['user,email,team', 'user,email,team'],
])('quotes of the row %s only "%s"', (row, quoted) => {
  expect(quotableColumns(row.split(','), ['user', 'password']).join()).toBe(quoted);
});
