// The report of a run from its artifact store alone (P6): the coordinator's merged windows and facts where they are,
// and every node's own windows, which a coordinator that was lost cannot take with it; the same window from two sources
// counts once. What is in the store, and what is missing of the run's nodes, is asked anew. The summary itself is made
// as from a run folder (rebuild-report.ts). Where a checkpoint fits, only windows that it may lack are fetched.

import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type FetchedFile, type FetchOrder, fetchRun, storedRuns } from '../../artifacts/fetch-run.ts';
import { artifactsSummary } from '../../artifacts/manifest.ts';
import { surveyRun } from '../../artifacts/manifest-writer.ts';
import type { ArtifactStore } from '../../artifacts/store.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { addNumber, createNumberSet, hasNumber, holesUpTo, type NumberSet } from '../../base/number-set.ts';
import { type Aggregate, hasWindow } from '../../report/aggregate.ts';
import type { NodeWindow } from '../../report/merge-windows.ts';
import { withArtifacts } from '../../report/summary-artifacts.ts';
import type { NodeFacts, SavedFacts } from '../../report/summary-facts.ts';
import { completeGroups } from '../../report/window-groups.ts';
import { OWN_WINDOWS } from '../../runtime/node-artifacts.ts';
import { openRunFolder, RUN_FILES } from '../../runtime/run-folder.ts';
import { readWindowFile } from '../../runtime/window-file.ts';
import { type ArtifactFlags, openChosenStore } from './artifact-store.ts';
import { type FoldOptions, resumeFetched } from './fold-run.ts';
import { type RebuiltReport, readFacts, rebuildReport } from './rebuild-report.ts';

export const isStoreAddress = (text: string): boolean => /^(dir|s3):/.test(text);

/** In a node's folder, or in the run folder around it (node-artifacts.ts). */
const isSource =
  (...names: string[]) =>
  (source: string): boolean =>
    names.some((name) => source === name || source === `report/${name}`);
const isWindows = isSource(RUN_FILES.windows, OWN_WINDOWS);
const isOwnWindows = isSource(OWN_WINDOWS);
const isCheckpoint = isSource(RUN_FILES.checkpoint);
const isFacts = isSource(RUN_FILES.facts);
/** The same on every node. */
const COMMON = [RUN_FILES.manifest, RUN_FILES.plan, RUN_FILES.scenario];
const isCommon = isSource(...COMMON);
const isSummary = isSource(RUN_FILES.summary);
const isPlays = isSource(RUN_FILES.plays);

/** `runId` undefined = the only one there. */
export async function reportFromStore(
  flags: ArtifactFlags,
  runId: string | undefined,
  options: FoldOptions = {},
): Promise<Result<RebuiltReport>> {
  const { artifacts: address = '' } = flags;
  if (address.startsWith('dir:') && !existsSync(address.slice('dir:'.length)))
    return fail({ code: 'QUILT_NO_RUN', message: `there is no folder ${address.slice('dir:'.length)}`, hint: 'correct the address' });
  const opened = await openChosenStore(flags);
  if (!opened.ok || opened.value === undefined) return opened.ok ? fail() : opened;
  const { store } = opened.value;
  const scratch = mkdtempSync(join(tmpdir(), 'quilt-report-'));
  try {
    return await rebuild(store, runId, scratch, options);
  } finally {
    store.close();
    rmSync(scratch, { recursive: true, force: true });
  }
}

async function rebuild(
  store: ArtifactStore,
  wanted: string | undefined,
  scratch: string,
  options: FoldOptions,
): Promise<Result<RebuiltReport>> {
  const { signal } = new AbortController();
  const runs = await storedRuns(store, signal);
  if (!runs.ok) return runs;
  const chosen = chooseRun(store.address, runs.value, wanted);
  if (!chosen.ok) return chosen;
  const runId = chosen.value;
  const fetchAll = (isWanted: FetchOrder['isWanted']) =>
    fetchRun({ store, runId, isWanted, folder: mkdtempSync(join(scratch, 'parts-')), signal });
  const fetched = await fetchAll(
    (source) => isFacts(source) || isSummary(source) || isCommon(source) || isPlays(source) || (!options.raw && isCheckpoint(source)),
  );
  if (!fetched.ok) return fetched;
  const { nodes, files } = fetched.value;
  const folder = join(scratch, 'run');
  mkdirSync(folder);
  assembleFacts(folder, files);
  const { known, terms } = readFacts(folder);
  const checkpoints = files.filter(({ source, isWhole }) => isCheckpoint(source) && isWhole);
  const [kept] = checkpoints.sort((left, right) => largestFirst(left.path, right.path));
  const before = kept && (await resumeFetched(kept.path, terms, options));
  const windows = await fetchAll(kept && before && known ? windowsBeyond(before.aggregate, kept.node, known.facts.nodes) : isWindows);
  if (!windows.ok) return windows;
  assembleWindows(folder, windows.value.files, before?.aggregate);
  const rebuilt = await rebuildReport(folder, { ...options, before, windowsMin: Number.POSITIVE_INFINITY });
  if (!rebuilt.ok) return rebuilt;
  const { summary } = rebuilt.value;
  const names = new Map(summary.nodes.map(({ node, name }) => [node, name]));
  const surveyed = await surveyRun({ store, runId, roster: [...new Set([...names.keys(), ...nodes])], signal });
  if (!surveyed.ok) return surveyed;
  const place = [{ what: 'artifact store', path: `${store.address}/${runId}` }];
  return ok({
    ...rebuilt.value,
    summary: { ...withArtifacts(summary, artifactsSummary(store.address, surveyed.value, names)), files: place },
  });
}

function chooseRun(address: string, runs: readonly string[], wanted: string | undefined): Result<string> {
  const shown = runs.slice(0, 20).join(', ');
  const hint = runs.length === 0 ? 'correct the address: its last part is the prefix of all runs' : `name one with --of: ${shown}`;
  if (wanted !== undefined && !runs.includes(wanted))
    return fail({ code: 'QUILT_NO_RUN', message: `${address} holds no run ${wanted}`, hint });
  const chosen = wanted ?? runs[0];
  if (chosen === undefined || (wanted === undefined && runs.length > 1))
    return fail({ code: 'QUILT_NO_RUN', message: `${address} holds ${runs.length} runs`, hint });
  return ok(chosen);
}

const largestFirst = (left: string, right: string): number => statSync(right).size - statSync(left).size;

/** Where windows may be that the checkpoint of `author` has not: with their own nodes, and with other coordinators. */
function windowsBeyond(folded: Aggregate, author: string, nodes: readonly NodeFacts[]): FetchOrder['isWanted'] {
  const hasAll = ({ node, windowLast }: NodeFacts): boolean =>
    windowLast > 0 && holesUpTo(folded.nodes.get(node)?.numbers ?? createNumberSet(), windowLast).length === 0;
  const complete = new Set(nodes.filter(hasAll).map(({ node }) => node));
  const lacksSome = nodes.some(({ node, role, isScout }) => (role === 'load' || isScout) && !complete.has(node));
  return (source, node) => (isOwnWindows(source) ? !complete.has(node) : isWindows(source) && lacksSome && node !== author);
}

/**
 * Each window once, except those that are folded already. The voters' files come first: a group of merged windows counts
 * only completely, so the nodes' raw windows can fill what the groups leave, but not the other way round.
 */
function assembleWindows(folder: string, files: readonly FetchedFile[], folded: Aggregate | undefined): void {
  const run = openRunFolder(folder);
  const known = new Map<string, NumberSet>();
  const numbersOf = (node: string): NumberSet => known.get(node) ?? known.set(node, createNumberSet()).get(node)!;
  const isWanted = (node: string, number: number): boolean =>
    !hasNumber(numbersOf(node), number) && (folded === undefined || !hasWindow(folded, node, number));
  const append = ({ node, frame }: NodeWindow): void => {
    addNumber(numbersOf(node), frame.number);
    run.appendWindows(node, [frame]);
  };
  // The largest file is the coordinator's, in the order of time, which is the cheapest to fold.
  const ordered = files
    .filter(({ path }) => existsSync(path))
    .sort((left, right) => Number(isOwnWindows(left.source)) - Number(isOwnWindows(right.source)) || largestFirst(left.path, right.path));
  for (const { path } of ordered) {
    // An unreadable window is passed on, so that the report counts it.
    for (const group of completeGroups(readWindowFile(path), { isWanted, onUnreadable: append })) group.forEach(append);
  }
  run.close();
}

/** The facts, summary and manifest of whoever judged. */
function assembleFacts(folder: string, files: readonly FetchedFile[]): void {
  const facts = files.filter(({ source, isWhole }) => isFacts(source) && isWhole);
  // Several when a coordinator was lost: who sealed the run was its coordinator in its own eyes, and wrote last.
  const judged = facts.findLast(({ node, path }) => coordinatorIn(path) === node) ?? facts.at(-1);
  if (judged !== undefined) copyFileSync(judged.path, join(folder, RUN_FILES.facts));
  const summary = files.findLast(({ source, node, isWhole }) => isSummary(source) && isWhole && node === judged?.node);
  if (summary !== undefined) copyFileSync(summary.path, join(folder, RUN_FILES.summary));
  for (const name of COMMON) {
    const copy = files.findLast(({ source, isWhole }) => isSource(name)(source) && isWhole);
    if (copy !== undefined) copyFileSync(copy.path, join(folder, name));
  }
  // Every node keeps the plays, and they grow with what it hears.
  const plays = files.filter(({ source, isWhole }) => isPlays(source) && isWhole).map(({ path }) => path);
  const [fullest] = plays.sort(largestFirst);
  if (fullest !== undefined) copyFileSync(fullest, join(folder, RUN_FILES.plays));
}

function coordinatorIn(path: string): string | null {
  try {
    const { facts } = JSON.parse(readFileSync(path, 'utf8')) as SavedFacts;
    return facts.nodes.find(({ isCoordinator }) => isCoordinator)?.node ?? null;
  } catch {
    // Not written by us: as good as none, and then the windows alone are reported.
    return null;
  }
}
