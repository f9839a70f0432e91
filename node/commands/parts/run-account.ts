// Whose word on a run a report goes by. Usually that of the folder's facts.json. Where that is missing, damaged or one
// node's own, the folder may have better: the facts of a node that coordinated later, the summary that the run wrote, or
// the facts of a node that outlived its coordinator. Then the nodes may also have windows that the folder lacks.

import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { SavedFacts } from '../../report/summary-facts.ts';
import { SUMMARY_VERSION, type Summary } from '../../report/summary-types.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { nodePlaces } from './stored-run.ts';

export interface RunAccount {
  readonly known: SavedFacts | null;
  /** Stands in for facts that are gone. */
  readonly written?: Summary;
  /** What is wrong with the folder's facts, and what was done about it; null = nothing. */
  readonly factsFlaw: string | null;
  /** Files of windows beside the folder's own. */
  readonly copies: readonly string[];
}

/** Null = missing or damaged. */
export function readJson<T>(path: string): T | null {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as T;
  } catch {
    return null;
  }
}

function factsIn(place: string): SavedFacts | null {
  const saved = readJson<SavedFacts>(join(place, RUN_FILES.facts));
  return saved?.factsVersion === 1 && Array.isArray(saved.facts?.nodes) ? saved : null;
}

const isOfSwarm = (saved: SavedFacts | null): boolean => saved !== null && saved.facts.madeAloneBy === undefined;

/** `runId`: of the folder's manifest. */
export function accountOf(folder: string, runId: string | undefined): RunAccount {
  const own = factsIn(folder);
  if (isOfSwarm(own)) return { known: own, factsFlaw: null, copies: [] };
  const places = nodePlaces(folder);
  const copies = places.map((place) => join(place, RUN_FILES.windows)).filter(existsSync);
  const others = places.map((place) => ({ place, saved: factsIn(place) })).filter(({ saved }) => saved && saved.facts.runId === runId);
  const successor = others.find(({ saved }) => isOfSwarm(saved));
  if (own !== null) return { known: successor?.saved ?? own, factsFlaw: null, copies };

  const flaw = `${RUN_FILES.facts} is ${existsSync(join(folder, RUN_FILES.facts)) ? 'damaged' : 'missing'}`;
  const written = readJson<Summary>(join(folder, RUN_FILES.summary));
  if (successor === undefined && written?.summaryVersion === SUMMARY_VERSION && runId !== undefined && written.run?.runId === runId) {
    const factsFlaw = `${flaw}: verdict and totals are taken from ${RUN_FILES.summary}, charts from the windows`;
    return { known: null, written, factsFlaw, copies };
  }
  const other = successor ?? others[0];
  const instead = other
    ? `that of ${relative(folder, other.place)} is used`
    : 'the report is made from its windows alone, and more of them may have been measured';
  return { known: other?.saved ?? null, factsFlaw: `${flaw}: ${instead}`, copies };
}
