// Searches the list of runs, and finds the baseline with which a run is compared.

import { outcomeOf } from '../../../../results/present/view/outcome.ts';
import type { RunRow } from '../../../protocol.ts';

export const hasReport = ({ verdict }: RunRow): boolean => verdict === 'pass' || verdict === 'fail' || verdict === 'tainted';

export const tagTexts = ({ tags = {} }: Pick<RunRow, 'tags'>): string[] => Object.entries(tags).map(([name, value]) => `${name}=${value}`);

function searchedText(run: RunRow): string {
  const { id, runId = '', scenario, reason, baselines = [], capacity } = run;
  const marks = [...baselines.map((name) => `baseline ${name}`), ...(capacity === undefined ? [] : ['capacity'])];
  return [id, runId, scenario, outcomeOf(run), reason, ...tagTexts(run), ...marks].join('\n').toLowerCase();
}

/** Returns the runs that contain every word of the search. */
export function findRuns(runs: readonly RunRow[], search: string): readonly RunRow[] {
  const words = search.toLowerCase().split(/\s+/);
  return runs.filter((run) => {
    const text = searchedText(run);
    return words.every((word) => text.includes(word));
  });
}

/** Returns the newest other run of the same scenario that is a baseline. `runs` has the newest first. */
export const baselineFor = (runs: readonly RunRow[], { id, scenario }: RunRow): RunRow | undefined =>
  runs.find((other) => other.id !== id && other.scenario === scenario && other.baselines !== undefined);
