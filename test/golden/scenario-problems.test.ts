// The complete output for one scenario file with every kind of mistake, so that any change of wording or order is
// reviewed. To accept a change: npx vitest run --config test/vitest.config.ts test/golden/scenario-problems.test.ts -u

import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { renderProblems } from '../../node/base/yaml/problems.ts';
import { parseScenario } from '../../node/scenario/parse.ts';
import { filesOf, mockEndpointKinds } from '../support/scenarios.ts';

const read = (name: string): string => readFileSync(fileURLToPath(new URL(name, import.meta.url)), 'utf8');

it('shows all problems of a file together, in file order, with line, key and hint', async () => {
  const result = parseScenario(read('scenario-problems.yaml'), 'broken.yaml', {
    endpointTypes: mockEndpointKinds,
    variables: { tgt: 'x' },
    files: filesOf({ 'users.csv': 'name\nann\nbob\n' }),
  });
  const shown = result.ok ? 'no problems' : renderProblems(result.problems);
  await expect(`${shown}\n`).toMatchFileSnapshot('scenario-problems.txt');
});

it('each problem has a code to search for', () => {
  const result = parseScenario(read('scenario-problems.yaml'), 'broken.yaml', { endpointTypes: mockEndpointKinds });
  const codes = result.ok ? [] : result.problems.map(({ code }) => code);
  expect(codes.length).toBeGreaterThan(30);
  expect(codes.every((code) => /^QUILT_[A-Z_]+$/.test(code))).toBe(true);
});
