// Builds the manifest of a run on the coordinator: reads each node's file list from the store, compares it with the
// stored objects, and uploads the result, including any gaps. Only lists are transferred, never the files themselves.
// Sizes come from the listing, and hashes from concurrent HEAD requests for the expected objects. Any machine can
// repeat this later and gets the same text from the same store (P6).

import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseJson } from '../../../base/json-path.ts';
import { withTempFolder } from './files.ts';
import { isSegment, SEGMENTS_MAX } from './ledger.ts';
import {
  type ArtifactManifest,
  buildManifest,
  LIST_NAME,
  MANIFEST_NAME,
  type NodeFileList,
  nodePrefix,
  type StoredArtifact,
  serializeManifest,
} from './manifest.ts';
import { type ArtifactStore, type ListedArtifact, type StoreResult, storeFailure, storeOk } from './store.ts';

export interface ManifestRequest {
  readonly store: ArtifactStore;
  readonly runId: string;
  /** All nodes that are expected to upload artifacts. */
  readonly roster: readonly string[];
  readonly signal: AbortSignal;
}

/** With more, a small store throttles; with fewer, a run of one terabyte takes minutes. */
const CONCURRENT_HEAD_REQUESTS = 16;
/** 6 TB in segments of 64 MB. */
const OBJECTS_MAX = 100_000;

export async function writeManifest(request: ManifestRequest): Promise<StoreResult<ArtifactManifest>> {
  const manifest = await auditRunArtifacts(request);
  if (!manifest.ok) return manifest;
  const put = await withTempFolder(async (folder) => {
    const path = join(folder, MANIFEST_NAME);
    await writeFile(path, serializeManifest(manifest.value), { mode: 0o600 });
    return request.store.putFile(`${request.runId}/${MANIFEST_NAME}`, path, { signal: request.signal });
  });
  return put.ok ? manifest : put;
}

/** Returns the nodes in the roster whose final list is in the store. */
export async function finishedNodes(request: ManifestRequest): Promise<StoreResult<readonly string[]>> {
  const lists = await fetchNodeLists(request);
  return lists.ok ? storeOk([...lists.value.values()].filter(({ isFinal }) => isFinal).map(({ node }) => node)) : lists;
}

/** Builds the manifest without writing to the store. */
export async function auditRunArtifacts(request: ManifestRequest): Promise<StoreResult<ArtifactManifest>> {
  const listed = await listRun(request);
  if (!listed.ok) return listed;
  const hasList = (node: string): boolean => listed.value.has(`${nodePrefix(request.runId, node)}${LIST_NAME}`);
  const lists = await fetchNodeLists({ ...request, roster: request.roster.filter(hasList) });
  if (!lists.ok) return lists;
  const stored = await fetchHashes(request, listed.value, lists.value);
  if (!stored.ok) return stored;
  return storeOk(buildManifest({ runId: request.runId, roster: request.roster, lists: lists.value, stored: stored.value }));
}

async function listRun({ store, runId, signal }: ManifestRequest): Promise<StoreResult<ReadonlyMap<string, ListedArtifact>>> {
  const found = new Map<string, ListedArtifact>();
  let after: string | null = '';
  while (after !== null) {
    const page: Awaited<ReturnType<ArtifactStore['list']>> = await store.list(`${runId}/`, after, signal);
    if (!page.ok) return page;
    for (const item of page.value.items) found.set(item.key, item);
    if (found.size > OBJECTS_MAX) {
      return storeFailure('invalid', `the run has more than ${OBJECTS_MAX} objects in ${store.address}`, 'collect fewer or larger files');
    }
    after = page.value.next;
  }
  return storeOk(found);
}

/** Returns the file list of each node in the roster, except for those that are missing or unreadable. An unreachable store is an error. */
export const fetchNodeLists = ({
  store,
  runId,
  roster,
  signal,
}: ManifestRequest): Promise<StoreResult<ReadonlyMap<string, NodeFileList>>> =>
  withTempFolder(async (folder) => {
    const lists = new Map<string, NodeFileList>();
    const path = join(folder, LIST_NAME);
    for (const node of roster) {
      const download = await store.getFile(`${nodePrefix(runId, node)}${LIST_NAME}`, path, signal);
      // The list was removed after the listing or is being replaced. The next attempt will find it.
      if (!download.ok && ['corrupt', 'not-found'].includes(download.problems[0]?.cause ?? '')) continue;
      if (!download.ok) return download;
      const list = parseNodeList(await readFile(path, 'utf8'), node);
      if (list !== null) lists.set(node, list);
    }
    return storeOk(lists);
  });

function parseNodeList(text: string, node: string): NodeFileList | null {
  const value = (parseJson(text) ?? {}) as Partial<NodeFileList>;
  const { version, segments, lostBytes, isFinal } = value;
  const isValid =
    version === 1 && value.node === node && Array.isArray(segments) && segments.length <= SEGMENTS_MAX && segments.every(isSegment);
  if (!isValid || typeof lostBytes !== 'object' || lostBytes === null) return null;
  const filesLeftOut = Number.isSafeInteger(value.filesLeftOut) ? value.filesLeftOut : 0;
  return { version: 1, node, isFinal: isFinal === true, segments, lostBytes, filesLeftOut };
}

async function fetchHashes(
  { store, runId, signal }: ManifestRequest,
  listed: ReadonlyMap<string, ListedArtifact>,
  lists: ReadonlyMap<string, NodeFileList>,
): Promise<StoreResult<ReadonlyMap<string, StoredArtifact>>> {
  const expected = [...lists].flatMap(([node, { segments }]) => segments.map(({ key }) => `${nodePrefix(runId, node)}${key}`));
  const pendingKeys = expected.filter((key) => listed.has(key));
  const stored = new Map<string, StoredArtifact>();
  let failure: StoreResult<never> | null = null;
  const headNext = async (): Promise<void> => {
    for (let key = pendingKeys.pop(); key !== undefined && failure === null; key = pendingKeys.pop()) {
      const head = await store.head(key, signal);
      if (!head.ok) failure = head;
      else if (head.value !== null) stored.set(key, head.value);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_HEAD_REQUESTS }, headNext));
  return failure ?? storeOk(stored);
}
