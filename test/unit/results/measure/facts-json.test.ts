// Tests that facts.json keeps its released field names.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { factsFromJson, factsToJson } from '../../../../node/results/measure/facts-json.ts';

it('reads released facts under the current names, and writes them back unchanged', () => {
  const stored = JSON.parse(readFileSync(new URL('../../../golden/released/e9befba5/run/facts.json', import.meta.url), 'utf8'));
  Object.assign(stored.facts, { madeAloneBy: 'one', plays: [], groups: [{ livesDue: 3, livesUnseen: 2, livesLostOnPurpose: 1 }] });
  const saved = factsFromJson(stored);
  const groups = [{ sessionsDue: 3, sessionsUnseen: 2, sessionsLostOnPurpose: 1 }];
  expect(saved.facts).toMatchObject({ soleReporter: 'one', injections: [], groups });
  expect(factsToJson(saved)).toEqual(stored);
});
