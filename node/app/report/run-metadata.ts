// Selects the source of run metadata for a report. Normally that is the folder's facts.json. If it is missing, damaged
// or from a single node, the alternatives are the metadata of a later coordinator, the summary that the run wrote, or
// the metadata of a node that outlived its coordinator. The nodes may then also have windows that the folder lacks.

import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { orNull } from '../../base/results.ts';
import { type FactsJson, factsFromJson } from '../../results/measure/facts-json.ts';
import type { SavedFacts } from '../../results/measure/summary-facts.ts';
import { SUMMARY_VERSION, type Summary } from '../../results/schemas/summary-types.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { nodeReportFolders } from './stored-run.ts';

export interface RunMetadata {
  readonly known: SavedFacts | null;
  /** The node's folder that `known` is from, if it is not the folder's own. */
  readonly factsFolder?: string | undefined;
  /** The stored summary, used in place of missing metadata. */
  readonly written?: Summary;
  /** Describes the defect in the folder's metadata and the fallback used, or null. */
  readonly factsFlaw: string | null;
  /** Additional window files from the nodes' folders. */
  readonly copies: readonly string[];
}

/** Returns null if the file is missing or damaged. */
export const readJson = <T>(path: string): T | null => orNull(() => JSON.parse(readFileSync(path, 'utf8')) as T);

function readSavedFacts(factsFolder: string): SavedFacts | null {
  const saved = readJson<FactsJson>(join(factsFolder, RUN_FILES.facts));
  if (saved?.factsVersion !== 1 || !Array.isArray(saved.facts?.nodes) || !Array.isArray(saved.facts.groups)) return null;
  const known = factsFromJson(saved);
  return Array.isArray(known.facts.types) ? known : null;
}

const isFromSwarm = (saved: SavedFacts | null): boolean => saved !== null && saved.facts.soleReporter === undefined;

/** A node that was asked to leave reports its own end, and the run may have continued long after it. */
const hasLeftEarly = ({ facts }: SavedFacts): boolean => facts.soleReporter !== undefined && facts.end === 'stopped';

/** `runId` is the ID in the folder's manifest. */
export function selectRunMetadata(folder: string, runId: string | undefined): RunMetadata {
  const localFacts = readSavedFacts(folder);
  if (isFromSwarm(localFacts)) return { known: localFacts, factsFlaw: null, copies: [] };
  const nodeFolders = nodeReportFolders(folder);
  const copies = nodeFolders.map((factsFolder) => join(factsFolder, RUN_FILES.windows)).filter(existsSync);
  const others = nodeFolders
    .map((factsFolder) => ({ factsFolder, saved: readSavedFacts(factsFolder) }))
    .filter(({ saved }) => saved && saved.facts.runId === runId && !hasLeftEarly(saved))
    .sort((one, other) => (other.saved?.facts.endSwarmMs ?? 0) - (one.saved?.facts.endSwarmMs ?? 0));
  const successor = others.find(({ saved }) => isFromSwarm(saved));
  if (localFacts !== null) return { known: successor?.saved ?? localFacts, factsFolder: successor?.factsFolder, factsFlaw: null, copies };

  const flaw = `${RUN_FILES.facts} is ${existsSync(join(folder, RUN_FILES.facts)) ? 'damaged' : 'missing'}`;
  const written = readJson<Summary>(join(folder, RUN_FILES.summary));
  if (successor === undefined && written?.summaryVersion === SUMMARY_VERSION && runId !== undefined && written.run?.runId === runId) {
    const factsFlaw = `${flaw}: verdict and totals are taken from ${RUN_FILES.summary}, charts from the windows`;
    return { known: null, written, factsFlaw, copies };
  }
  const fallback = successor ?? others[0];
  const fallbackText = fallback
    ? `the copy in ${relative(folder, fallback.factsFolder)} is used`
    : 'the report is built from its windows alone, which may be incomplete';
  return { known: fallback?.saved ?? null, factsFolder: fallback?.factsFolder, factsFlaw: `${flaw}: ${fallbackText}`, copies };
}
