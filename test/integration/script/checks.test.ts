// Tests tags on the checks of a script, and the names under which it finds data columns.

import { expect, it } from 'vitest';
import { rateOf } from '../../support/swarm/worker-harness.ts';
import { scriptRunner } from '../../support/web/script-harness.ts';

const start = scriptRunner({
  'rows.csv': 'EMAIL,id\na@example.com,1\n',
  'cases.ts': `export default (user) => {
    for (const column of ['email', 'phone', 'rows.email', 'other.email']) user.check(user.data[column], { exists: Boolean }, { column });
  };`,
});

it('records checks by their tags, and finds a column in another letter case or by its table', async () => {
  const scenario = { data: { rows: { file: './rows.csv' } }, thresholds: { 'checks{column:email}': 'rate==1' } };
  const run = await start('tags', { url: 'http://127.0.0.1:9', behavior: { requestTags: ['column'] }, group: { data: 'rows' }, scenario });
  await run.ended();
  expect(['email', 'phone', 'rows.email', 'other.email'].map((column) => rateOf(run.metric('checks', { column })))).toMatchObject([
    { pass: 1, total: 1 },
    { pass: 0, total: 1 },
    { pass: 1, total: 1 },
    { pass: 0, total: 1 },
  ]);
});
