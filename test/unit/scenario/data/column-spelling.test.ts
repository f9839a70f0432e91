// Tests that a scenario finds a column whose header has another letter case, unless that would be a guess.

import { expect, it } from 'vitest';
import { filesOf, parsed, problemLines } from '../../../support/scenarios.ts';

const scenario = `
name: columns
data: { people: { file: people.csv, secret: [badge] } }
groups:
  users:
    type: http
    data: people
    load: { endpoints: 1, shape: [{ step: 1, for: 1s }] }
    behavior: { url: 'http://127.0.0.1:1/\${data.email | url}', captures: { city: $.data.city } }
`;
const withHeader = (header: string) => filesOf({ 'people.csv': `${header}\na,b,c\n` });

it.each([
  ['EMAIL,Badge,City', ['email', 'badge', 'City']],
  ['email,badge,Email', ['email', 'badge', 'Email']],
])('the header %s gives the columns %j', (header, columns) => {
  expect(parsed(scenario, {}, withHeader(header)).groups[0]?.data?.columns).toEqual(columns);
});

it('two columns that both match are an error', () => {
  expect(problemLines(scenario, {}, withHeader('EMAIL,badge,Email'))).toEqual([
    `scenario.yaml:9:22  groups.users.behavior.url  \${data.email} is not defined here  (did you mean \${data.EMAIL}?)`,
  ]);
});
