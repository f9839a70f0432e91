// Finds the logs of a run in its folder or in an artifact store: those of its nodes, and those that scouts uploaded from
// the servers. Each is named by its host, and can be read as a stream. From a store, one segment is fetched at a time.

import { closeSync, createReadStream, existsSync, openSync, readdirSync, readSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { ok, type Result } from '../../base/errors.ts';
import type { FactsJson } from '../../results/measure/facts-json.ts';
import type { ServerLogSummary } from '../../results/schemas/summary-types.ts';
import { fetchRun } from '../../results/storage/artifacts/fetch-run.ts';
import type { SealedSegment } from '../../results/storage/artifacts/ledger.ts';
import { nodePrefix } from '../../results/storage/artifacts/manifest.ts';
import { decompressFile } from '../../results/storage/artifacts/segment-writer.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { readServerLogIndex, serverLogIndexIn } from '../../runtime/server-logs/log-index.ts';
import { readJson } from '../report/run-metadata.ts';
import { isSource, type StoredRun } from '../report/stored-report.ts';
import { storedReportFolder } from '../report/stored-run.ts';

export interface LogSource {
  readonly host: string;
  /** The ID of the node that wrote the log, or the end of that ID. Empty for a server log. */
  readonly node: string;
  readonly log: string;
  /** The lines of a server log and of node.log have times. What a node's processes have printed has none. */
  readonly kind: 'server' | 'node' | 'output';
  /** Yields the bytes of the log. It reports a part that is missing, and continues after it. */
  read(onGap: (reason: string) => void): AsyncIterable<Uint8Array>;
}

export interface RunLogs {
  readonly sources: readonly LogSource[];
  /** The start of the load. Null if the run has no report. */
  readonly startedUnixMs: number | null;
  readonly serverLogs: readonly ServerLogSummary[];
}

const SERVER_LOG = new RegExp(`^(?:report/)?${RUN_FILES.serverLogs}/([^/]+)/([^/]+)\\.log$`);
const NODE_LOG = new RegExp(`^(?:${RUN_FILES.nodes}/([^/]+)/)?(node|output|workers)\\.log$`);
const READ_BYTES = 256 * 1024;
const ID_TAIL_LENGTH = 6;

interface RunFacts {
  readonly startedUnixMs: number | null;
  readonly nodes: readonly { readonly node: string; readonly name: string }[];
}

function readRunFacts(path: string | undefined): RunFacts {
  const facts = path === undefined ? undefined : readJson<FactsJson & { facts: { startedWallMs?: unknown } }>(path)?.facts;
  const nodes = Array.isArray(facts?.nodes) ? facts.nodes.filter((each) => typeof each?.node === 'string') : [];
  return { startedUnixMs: typeof facts?.startedWallMs === 'number' ? facts.startedWallMs : null, nodes };
}

/** `path` is relative to a run folder or a data folder. Returns nothing for a file that is not a log. */
function sourcesAt(path: string, node: string, fallbackName: string, { nodes }: RunFacts, read: LogSource['read']): LogSource[] {
  const [, host, serverLog] = SERVER_LOG.exec(path) ?? [];
  if (host !== undefined && serverLog !== undefined) return [{ host, node: '', log: serverLog, kind: 'server', read }];
  const [, folderName, log] = NODE_LOG.exec(path) ?? [];
  if (log === undefined) return [];
  const known = nodes.find((each) => node !== '' && each.node.endsWith(node));
  const name = String(known?.name ?? folderName ?? fallbackName);
  return [{ host: name, node: known?.node ?? node, log, kind: log === 'node' ? 'node' : 'output', read }];
}

/** Returns the end of the node's ID, which every line of its log has. */
function nodeIdTailIn(dataFolder: string): string {
  try {
    const [file, start] = [openSync(join(dataFolder, 'node.log'), 'r'), Buffer.alloc(256)];
    readSync(file, start);
    closeSync(file);
    return /"node":"(\w+)"/.exec(start.toString())?.[1] ?? '';
  } catch {
    return '';
  }
}

/** `folder` is a run folder or a data folder. */
export function logsInFolder(folder: string): RunLogs {
  const namesIn = (path: string, depth: number): string[] => {
    const entries = existsSync(join(folder, path, '/')) ? readdirSync(join(folder, path), { withFileTypes: true }) : [];
    const wanted = entries.filter((entry) => (depth === 0 ? entry.isFile() : entry.isDirectory()));
    const paths = wanted.map(({ name }) => (path === '' ? name : `${path}/${name}`));
    return depth === 0 ? paths : paths.flatMap((each) => namesIn(each, depth - 1));
  };
  const parents = [RUN_FILES.nodes, RUN_FILES.serverLogs, `report/${RUN_FILES.serverLogs}`];
  const paths = [...namesIn('', 0), ...parents.flatMap((parent) => namesIn(parent, 1))].filter((path) => path.endsWith('.log'));
  const reportFolder = storedReportFolder(folder, RUN_FILES.facts);
  const facts = readRunFacts(reportFolder === null ? undefined : join(reportFolder, RUN_FILES.facts));
  const sources = paths.flatMap((path) =>
    sourcesAt(path, nodeIdTailIn(dirname(join(folder, path))), basename(resolve(folder)), facts, async function* (onGap) {
      try {
        yield* createReadStream(join(folder, path), { highWaterMark: READ_BYTES });
      } catch (error) {
        onGap((error as Error).message);
      }
    }),
  );
  return { sources, startedUnixMs: facts.startedUnixMs, serverLogs: serverLogIndexIn(folder).logs };
}

export async function logsInStore(run: StoredRun): Promise<Result<RunLogs & { readonly unfinishedNodes: readonly string[] }>> {
  const { store, runId, tempFolder, signal } = run;
  const [isFacts, isIndex] = [isSource(RUN_FILES.facts), isSource(RUN_FILES.serverLogIndex)];
  const fetched = await fetchRun({ store, runId, isWanted: (source) => isFacts(source) || isIndex(source), folder: tempFolder, signal });
  if (!fetched.ok) return fetched;
  const { nodes, lists } = fetched.value;
  const files = fetched.value.files.filter(({ isComplete }) => isComplete);
  const facts = readRunFacts(files.findLast(({ source }) => isFacts(source))?.path);
  let downloadCount = 0;
  const sources = [...lists].flatMap(([node, { segments }]) =>
    [...Map.groupBy(segments, ({ source }) => source)].flatMap(([path, ofFile]) =>
      sourcesAt(path, node, node.slice(-ID_TAIL_LENGTH), facts, (onGap) =>
        readSegments(run, node, ofFile, join(tempFolder, `segment-${downloadCount++}`), onGap),
      ),
    ),
  );
  const unfinishedNodes = nodes
    .filter((node) => lists.get(node)?.isFinal !== true)
    .map((node) => facts.nodes.find((each) => each.node === node)?.name ?? node.slice(-ID_TAIL_LENGTH));
  const serverLogs = readServerLogIndex(files.findLast(({ source }) => isIndex(source))?.path).logs;
  return ok({ sources, startedUnixMs: facts.startedUnixMs, serverLogs, unfinishedNodes });
}

async function* readSegments(
  { store, runId, signal }: StoredRun,
  node: string,
  segments: readonly SealedSegment[],
  path: string,
  onGap: (reason: string) => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  let end = 0;
  const ordered = segments.toSorted((left, right) => left.generation - right.generation || left.fromByte - right.fromByte);
  for (const { key, fromByte, toByte } of ordered) {
    if (fromByte > end) onGap(`bytes ${end} to ${fromByte} were never uploaded`);
    end = toByte;
    try {
      const download = await store.getFile(`${nodePrefix(runId, node)}${key}`, path, signal);
      if (!download.ok) throw new Error(download.problems[0]?.message);
      let position = fromByte;
      for await (const chunk of decompressFile(path)) {
        position += chunk.length;
        yield chunk;
      }
      if (position !== toByte) throw new Error('the segment has the wrong length');
    } catch (error) {
      onGap(`bytes ${fromByte} to ${toByte} cannot be read: ${(error as Error).message}`);
      // The lines on either side of the gap must not be joined.
      yield Buffer.from('\n');
    } finally {
      await rm(path, { force: true });
    }
  }
}
