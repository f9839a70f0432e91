// Tests that a column can always be written with the name of its table.

import { expect, it } from 'vitest';
import { ok } from '../../../../node/base/errors.ts';
import { endpointType } from '../../../../node/endpoints/http/index.ts';
import { valuesFor } from '../../../../node/plan/substitute.ts';
import { compileTemplate } from '../../../../node/plan/template.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';

const TABLES: Record<string, string> = { 'people.csv': 'id,code\n1,tulip-77\n', 'terms.csv': 'id,term\n2,shoes\n' };

function parse(json: object, people: object = {}) {
  const behavior = { requests: [{ method: 'POST', url: 'http://a/', json }] };
  const users = { type: 'http', data: ['people', 'terms'], load: { endpoints: 1, shape: [{ step: 1, for: '1s' }] }, behavior };
  const data = { people: { file: 'people.csv', ...people }, terms: { file: 'terms.csv' } };
  const files = { read: (path: string) => ok(Buffer.from(TABLES[path] ?? '')), fileExists: () => true, commandExists: () => false };
  return parseScenario(JSON.stringify({ name: 'a', data, groups: { users } }), 'a.yaml', { endpointTypes: [endpointType], files });
}

it('renders a column under both spellings', () => {
  const text = '${data.people.id} ${data.terms.id} ${data.terms.term} ${data.term}';
  const parsed = parse({ text });
  if (!parsed.ok) return expect.unreachable(JSON.stringify(parsed.problems));
  const session = { groupIndex: 0, endpointIndex: 0, sessionIndex: 0, meetingIndex: -1, dataRow: 0, otherRows: [0], startMs: 0, stopMs: 1 };
  expect(compileTemplate(text).render(valuesFor(session, parsed.value, null))).toBe('1 2 shoes shoes');
});

it.each([
  ['${data.people.term}', 'write ${data.term} or ${data.terms.term}'],
  ['${data.id}', 'write ${data.people.id} or ${data.terms.id}'],
])('refuses %s', (text, hint) => {
  expect(parse({ text })).toMatchObject({ problems: [{ code: 'QUILT_REFERENCE_UNKNOWN', hint }] });
});

it.each([
  [{ password: '${data.people.code}' }, {}],
  [{ text: '${data.people.code}' }, { secret: ['code'] }],
])('keeps the column secret in %j', (json, people) => {
  expect(parse(json, people)).toMatchObject({ value: { secrets: { references: { users: ['data.code'] }, ambiguous: [] } } });
});
