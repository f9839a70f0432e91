// Translates between the field names of SummaryFacts and those of facts.json, as it is written and read.

import type { GroupFacts, SavedFacts, SummaryFacts } from './summary-facts.ts';

const STORED_NAMES = new Map<keyof SummaryFacts | keyof GroupFacts, string>([
  ['injections', 'plays'],
  ['soleReporter', 'madeAloneBy'],
  ['sessionsDue', 'livesDue'],
  ['sessionsUnseen', 'livesUnseen'],
  ['sessionsLostOnPurpose', 'livesLostOnPurpose'],
]);
const SOURCE_NAMES = new Map([...STORED_NAMES].map(([name, stored]) => [stored, name]));

export interface FactsJson extends Omit<SavedFacts, 'facts'> {
  readonly facts: Pick<SummaryFacts, 'nodes'> & { readonly groups: readonly object[] };
}

function withNames(saved: FactsJson, names: ReadonlyMap<string, string>): unknown {
  const rename = (fields: object): object =>
    Object.fromEntries(Object.entries(fields).map(([key, value]) => [names.get(key) ?? key, value]));
  return { ...saved, facts: rename({ ...saved.facts, groups: saved.facts.groups.map(rename) }) };
}

export const factsToJson = (saved: SavedFacts): FactsJson => withNames(saved, STORED_NAMES) as FactsJson;
export const factsFromJson = (json: FactsJson): SavedFacts => withNames(json, SOURCE_NAMES) as SavedFacts;
