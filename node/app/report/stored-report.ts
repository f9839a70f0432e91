// Rebuilds a run's report from its artifact store alone (P6). It uses the coordinator's merged windows and metadata
// where they exist, plus each node's own windows, which survive the loss of the coordinator; duplicates count once.
//
// The store is surveyed again for missing artifacts, and the summary is built as for a run folder (rebuild-report.ts).
// With a valid checkpoint, only the windows that it may lack are fetched.

import { copyFileSync, existsSync, mkdirSync, mkdtempSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok, type Result } from '../../base/errors.ts';
import { addNumber, createNumberSet, hasNumber, holesUpTo, type NumberSet } from '../../base/number-set.ts';
import type { NodeWindow } from '../../core/delivery/merge-windows.ts';
import { completeGroups } from '../../core/delivery/window-groups.ts';
import { type Aggregate, hasWindow } from '../../results/measure/aggregate.ts';
import { withArtifacts } from '../../results/measure/sections/artifacts.ts';
import type { NodeFacts, SavedFacts } from '../../results/measure/summary-facts.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { type FetchedFile, type FetchRunRequest, fetchRun, listStoredRuns } from '../../results/storage/artifacts/fetch-run.ts';
import { withTempFolder } from '../../results/storage/artifacts/files.ts';
import { artifactsSummary } from '../../results/storage/artifacts/manifest.ts';
import { auditRunArtifacts } from '../../results/storage/artifacts/manifest-writer.ts';
import type { ArtifactStore } from '../../results/storage/artifacts/store.ts';
import { readExampleFiles } from '../../runtime/examples/read-examples.ts';
import { OWN_WINDOWS } from '../../runtime/node-artifacts.ts';
import { openRunFolder, RUN_FILES } from '../../runtime/run-folder.ts';
import { serverLogIndexIn, withServerLines } from '../../runtime/server-logs/log-index.ts';
import { readWindowFile } from '../../runtime/statistics/window-file.ts';
import { type ArtifactFlags, openConfiguredStore } from '../options/artifact-store.ts';
import { type AggregateRunOptions, resumeFetched } from './aggregate-run.ts';
import { type RebuiltReport, readFacts, rebuildReport } from './rebuild-report.ts';
import { readJson } from './run-metadata.ts';
import { ISOLATED_END_REASONS } from './stored-run.ts';
import { upgradeSummary } from './upgrade.ts';
import { withUploadedVerdict } from './uploaded-verdict.ts';

export const isStoreAddress = (text: string): boolean => /^(dir|s3):/.test(text);

/** Matches a file in a node's folder or in the enclosing run folder (node-artifacts.ts). */
export const isSource =
  (...names: string[]) =>
  (source: string): boolean =>
    names.some((name) => source === name || source === `report/${name}`);
const isWindows = isSource(RUN_FILES.windows, OWN_WINDOWS);
const isOwnWindows = isSource(OWN_WINDOWS);
const isCheckpoint = isSource(RUN_FILES.checkpoint);
const isFacts = isSource(RUN_FILES.facts);
/** Files that are identical on every node that has them. */
const COMMON_FILES = [RUN_FILES.manifest, RUN_FILES.plan, RUN_FILES.scenario, RUN_FILES.serverLogIndex, RUN_FILES.started];
const isCommon = isSource(...COMMON_FILES);
const isSummary = isSource(RUN_FILES.summary);
const isInjections = isSource(RUN_FILES.injections);
const isExamples = isSource(RUN_FILES.examples);
/** If a run loses its committee, every node uploads up to 5 MB of examples. */
const EXAMPLE_NODES_MAX = 16;

/** An undefined `runId` selects the only run in the store. */
export const reportFromStore = (
  flags: ArtifactFlags,
  runId: string | undefined,
  options: AggregateRunOptions = {},
): Promise<Result<RebuiltReport>> => withStoredRun(flags, runId, (run) => rebuild(run, options));

export interface StoredRun {
  readonly store: ArtifactStore;
  readonly runId: string;
  /** An empty folder, which is deleted afterward. */
  readonly tempFolder: string;
  readonly signal: AbortSignal;
}

/** Opens the store, selects the run and passes it to `use`. */
export async function withStoredRun<T>(
  flags: ArtifactFlags,
  requestedRunId: string | undefined,
  use: (run: StoredRun) => Promise<Result<T>>,
): Promise<Result<T>> {
  const { artifacts: address = '' } = flags;
  if (address.startsWith('dir:') && !existsSync(address.slice('dir:'.length)))
    return fail({
      code: 'QUILT_NO_RUN',
      message: `the folder ${address.slice('dir:'.length)} does not exist`,
      hint: 'correct the address',
    });
  const opened = await openConfiguredStore(flags);
  if (!opened.ok || opened.value === undefined) return opened.ok ? fail() : opened;
  const { store } = opened.value;
  try {
    const { signal } = new AbortController();
    const runs = await listStoredRuns(store, signal);
    const chosen = runs.ok ? chooseRun(store.address, runs.value, requestedRunId) : runs;
    return chosen.ok ? await withTempFolder((tempFolder) => use({ store, runId: chosen.value, tempFolder, signal })) : chosen;
  } finally {
    store.close();
  }
}

async function rebuild({ store, runId, tempFolder, signal }: StoredRun, options: AggregateRunOptions): Promise<Result<RebuiltReport>> {
  const fetchAll = (isWanted: FetchRunRequest['isWanted']) =>
    fetchRun({ store, runId, isWanted, folder: mkdtempSync(join(tempFolder, 'parts-')), signal });
  const fetched = await fetchAll(
    (source) => isFacts(source) || isSummary(source) || isCommon(source) || isInjections(source) || (!options.raw && isCheckpoint(source)),
  );
  if (!fetched.ok) return fetched;
  const { nodes, files } = fetched.value;
  const folder = join(tempFolder, 'run');
  mkdirSync(folder);
  assembleFacts(folder, files);
  const { known, terms } = await readFacts(folder);
  const checkpoints = files.filter(({ source, isComplete }) => isCheckpoint(source) && isComplete);
  const [largestCheckpoint] = checkpoints.sort((left, right) => largestFirst(left.path, right.path));
  const before = largestCheckpoint && (await resumeFetched(largestCheckpoint.path, terms, options));
  const windows = await fetchAll(
    largestCheckpoint && before && known ? windowsBeyond(before.aggregate, largestCheckpoint.node, known.facts.nodes) : isWindows,
  );
  if (!windows.ok) return windows;
  assembleWindows(folder, windows.value.files, before?.aggregate);
  const rebuilt = await rebuildReport(folder, { ...options, before, windowsMin: Number.POSITIVE_INFINITY });
  if (!rebuilt.ok) return rebuilt;
  const decided = await withUploadedVerdict(rebuilt.value.summary, store, signal);
  if (!decided.ok) return decided;
  const summary = upgradeSummary(decided.value);
  const names = new Map(summary.nodes.filter(({ isScout }) => isScout !== true).map(({ node, name }) => [node, name]));
  const audit = await auditRunArtifacts({ store, runId, roster: [...new Set([...names.keys(), ...nodes])], signal });
  if (!audit.ok) return audit;
  const exampleNodes = exampleNodesOf(summary);
  const exampleFiles = await fetchAll((source, node) => isExamples(source) && exampleNodes.includes(node));
  const examples = exampleFiles.ok
    ? withServerLines(readExampleFiles(exampleFiles.value.files.map(({ path }) => path)), serverLogIndexIn(folder))
    : { examples: [], flaw: `the examples could not be fetched: ${exampleFiles.problems[0]?.message}` };
  const storeFiles = [{ what: 'artifact store', path: `${store.address}/${runId}` }];
  return ok({
    ...rebuilt.value,
    examples,
    summary: { ...withArtifacts(summary, artifactsSummary(store.address, audit.value, names)), files: storeFiles },
  });
}

/** Returns the nodes whose examples are read. The committee is first, because it has those of the whole swarm. */
function exampleNodesOf({ nodes }: Summary): string[] {
  const committee = nodes.filter(({ isCoordinator, isVoter }) => isCoordinator || isVoter);
  return [...new Set([...committee, ...nodes])].slice(0, EXAMPLE_NODES_MAX).map(({ node }) => node);
}

function chooseRun(address: string, runs: readonly string[], requestedRunId: string | undefined): Result<string> {
  const shown = runs.slice(0, 20).join(', ');
  const hint = runs.length === 0 ? 'correct the address: its last part is the prefix of all runs' : `select one with --run: ${shown}`;
  if (requestedRunId !== undefined && !runs.includes(requestedRunId))
    return fail({ code: 'QUILT_NO_RUN', message: `${address} holds no run ${requestedRunId}`, hint });
  const chosen = requestedRunId ?? runs[0];
  if (chosen === undefined || (requestedRunId === undefined && runs.length > 1))
    return fail({ code: 'QUILT_NO_RUN', message: `${address} holds ${runs.length} runs`, hint });
  return ok(chosen);
}

const largestFirst = (left: string, right: string): number => statSync(right).size - statSync(left).size;

/** Selects the files with windows that the checkpoint of `author` may lack: the nodes' own, and those of other coordinators. */
function windowsBeyond(aggregated: Aggregate, author: string, nodes: readonly NodeFacts[]): FetchRunRequest['isWanted'] {
  const hasAll = ({ node, windowLast }: NodeFacts): boolean =>
    windowLast > 0 && holesUpTo(aggregated.nodes.get(node)?.numbers ?? createNumberSet(), windowLast).length === 0;
  const complete = new Set(nodes.filter(hasAll).map(({ node }) => node));
  const lacksSome = nodes.some(({ node, role, isScout }) => (role === 'load' || isScout) && !complete.has(node));
  return (source, node) => (isOwnWindows(source) ? !complete.has(node) : isWindows(source) && lacksSome && node !== author);
}

/**
 * Writes each window once, except those already aggregated. The voters' files come first: a group of merged windows
 * counts only as a whole, so raw windows can fill the gaps between groups, but not the reverse.
 */
function assembleWindows(folder: string, files: readonly FetchedFile[], aggregated: Aggregate | undefined): void {
  const run = openRunFolder(folder);
  const known = new Map<string, NumberSet>();
  const numbersOf = (node: string): NumberSet => known.get(node) ?? known.set(node, createNumberSet()).get(node)!;
  const isWanted = (node: string, number: number): boolean =>
    !hasNumber(numbersOf(node), number) && (aggregated === undefined || !hasWindow(aggregated, node, number));
  const append = ({ node, frame }: NodeWindow): void => {
    addNumber(numbersOf(node), frame.number);
    run.appendWindows(node, [frame]);
  };
  // The largest file is the coordinator's. It is in time order, which is the cheapest to aggregate.
  const ordered = files
    .filter(({ path }) => existsSync(path))
    .sort((left, right) => Number(isOwnWindows(left.source)) - Number(isOwnWindows(right.source)) || largestFirst(left.path, right.path));
  for (const { path } of ordered) {
    // An unreadable window is passed on, so that the report counts it.
    for (const group of completeGroups(readWindowFile(path), { isWanted, onUnreadable: append })) group.forEach(append);
  }
  run.close();
}

/** Copies the metadata, summary and manifest of the node that evaluated the run. */
function assembleFacts(folder: string, files: readonly FetchedFile[]): void {
  const facts = files.filter(({ source, isComplete }) => isFacts(source) && isComplete);
  // There are several if a coordinator was lost. The node that sealed the run names itself as coordinator, and wrote last.
  const authoritative = facts.findLast(({ node, path }) => readCoordinator(path) === node) ?? facts.at(-1);
  if (authoritative !== undefined) copyFileSync(authoritative.path, join(folder, RUN_FILES.facts));
  const summaries = files.filter(({ source, isComplete }) => isSummary(source) && isComplete);
  const summary = summaries.findLast(({ node, path }) => (authoritative ? node === authoritative.node : isSwarmSummary(path)));
  if (summary !== undefined) copyFileSync(summary.path, join(folder, RUN_FILES.summary));
  for (const name of COMMON_FILES) {
    const copy = files.findLast(({ source, isComplete }) => isSource(name)(source) && isComplete);
    if (copy !== undefined) copyFileSync(copy.path, join(folder, name));
  }
  // Every node records the fault injections that it learns of, so the largest file is the most complete.
  const injections = files.filter(({ source, isComplete }) => isInjections(source) && isComplete).map(({ path }) => path);
  const [fullest] = injections.sort(largestFirst);
  if (fullest !== undefined) copyFileSync(fullest, join(folder, RUN_FILES.injections));
}

function isSwarmSummary(path: string): boolean {
  const run = readJson<Partial<Summary>>(path)?.run;
  return run !== undefined && run.madeAloneBy === undefined && !ISOLATED_END_REASONS.has(run.end);
}

/** An invalid file is ignored, and the report then uses the windows alone. */
function readCoordinator(path: string): string | undefined {
  const facts = readJson<SavedFacts>(path)?.facts;
  // A coordinator may leave before it knows its successor.
  if (!Array.isArray(facts?.nodes) || facts.isPartial === true) return undefined;
  return facts.nodes.find((each) => each?.isCoordinator)?.node;
}
