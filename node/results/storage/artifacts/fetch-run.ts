// Lists the runs in a store and downloads selected files of one run. Each file is decompressed and reassembled up to
// the first missing segment. This lets another machine rebuild a report long after the run, without the disks of the
// original nodes (P6). The nodes' file lists are trusted only where sizes and hashes match.

import { createReadStream, createWriteStream } from 'node:fs';
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createZstdDecompress } from 'node:zlib';
import type { SealedSegment } from './ledger.ts';
import { type NodeFileList, nodePrefix } from './manifest.ts';
import { fetchNodeLists } from './manifest-writer.ts';
import { type ArtifactStore, type StoreResult, storeOk } from './store.ts';

export interface FetchRunRequest {
  readonly store: ArtifactStore;
  readonly runId: string;
  /** Selects files by their path relative to the node's folder. */
  readonly isWanted: (source: string, node: string) => boolean;
  /** An empty folder that receives one file per source and generation. */
  readonly folder: string;
  readonly signal: AbortSignal;
}

export interface FetchedFile {
  readonly node: string;
  readonly source: string;
  readonly generation: number;
  readonly path: string;
  /** False if a segment is missing or corrupt, in which case the file ends before that segment. */
  readonly isComplete: boolean;
}

export interface FetchedRun {
  /** All nodes that have objects in the store. */
  readonly nodes: readonly string[];
  readonly lists: ReadonlyMap<string, NodeFileList>;
  /** Sorted by node, source and generation. */
  readonly files: readonly FetchedFile[];
}

/** Maximum number of run or node names to list. */
const NAMES_MAX = 5_000;

/** Lists the names directly below `prefix`, with one request per name that skips the keys below it. */
async function listNamesBelow(store: ArtifactStore, prefix: string, signal: AbortSignal): Promise<StoreResult<readonly string[]>> {
  const names: string[] = [];
  for (let after = ''; names.length < NAMES_MAX;) {
    const page = await store.list(prefix, after, signal, 1);
    if (!page.ok) return page;
    const key = page.value.items[0]?.key;
    if (key === undefined) break;
    const [name = '', ...rest] = key.slice(prefix.length).split('/');
    // '0' follows '/' in ASCII, so this sorts after every key below the name.
    after = rest.length === 0 ? key : `${prefix}${name}0`;
    if (rest.length > 0) names.push(name);
  }
  return storeOk(names);
}

export const listStoredRuns = (store: ArtifactStore, signal: AbortSignal): Promise<StoreResult<readonly string[]>> =>
  listNamesBelow(store, '', signal);

export async function fetchRun(request: FetchRunRequest): Promise<StoreResult<FetchedRun>> {
  const { store, runId, isWanted, signal } = request;
  const nodes = await listNamesBelow(store, `${runId}/`, signal);
  if (!nodes.ok) return nodes;
  const lists = await fetchNodeLists({ store, runId, roster: nodes.value, signal });
  if (!lists.ok) return lists;
  const files: FetchedFile[] = [];
  for (const [node, { segments }] of lists.value) {
    const segmentsByFile = Map.groupBy(
      segments.filter(({ source }) => isWanted(source, node)),
      ({ source, generation }) => `${source}#${String(generation).padStart(8, '0')}`,
    );
    for (const [, fileSegments] of [...segmentsByFile].sort(([left], [right]) => (left < right ? -1 : 1))) {
      const path = join(request.folder, `source-${files.length}`);
      const fetched = await fetchFile(request, node, fileSegments, path);
      if (!fetched.ok) return fetched;
      const { source, generation } = fileSegments[0] as SealedSegment;
      files.push({ node, source, generation, path, isComplete: fetched.value });
    }
  }
  return storeOk({ nodes: nodes.value, lists: lists.value, files });
}

/** Returns whether the file is complete. */
async function fetchFile(
  { store, runId, signal }: FetchRunRequest,
  node: string,
  segments: readonly SealedSegment[],
  path: string,
): Promise<StoreResult<boolean>> {
  const compressedPath = `${path}.packed`;
  let end = 0;
  for (const segment of [...segments].sort((left, right) => left.fromByte - right.fromByte)) {
    if (segment.fromByte !== end) return storeOk(false);
    const download = await store.getFile(`${nodePrefix(runId, node)}${segment.key}`, compressedPath, signal);
    if (!download.ok && ['not-found', 'corrupt', 'invalid'].includes(download.problems[0]?.cause ?? '')) return storeOk(false);
    if (!download.ok) return download;
    await pipeline(createReadStream(compressedPath), createZstdDecompress(), createWriteStream(path, { flags: 'a', mode: 0o600 }), {
      signal,
    });
    await rm(compressedPath);
    end = segment.toByte;
    if ((await stat(path)).size !== end) return storeOk(false);
  }
  return storeOk(true);
}
