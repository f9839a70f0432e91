// Builds the artifact manifest of a run: the expected files of each node, with size and SHA-256, and the gaps. It is a
// pure comparison of the nodes' file lists with the objects in the store. A node that never uploaded its list is
// reported as a gap, and so is a hole, which is a byte range of a source that no segment covers. Store access is in
// manifest-writer.ts.

import { canonicalJson } from '../../../base/canonical-json.ts';
import { plural } from '../../../stats/units.ts';
import type { ArtifactsSummary } from '../../schemas/summary-types.ts';
import type { SealedSegment } from './ledger.ts';

/** The list of segments that a node reports having uploaded. */
export interface NodeFileList {
  readonly version: 1;
  readonly node: string;
  /** False during the run, and if the node stopped with segments that it could not upload. */
  readonly isFinal: boolean;
  readonly segments: readonly SealedSegment[];
  /** Bytes that the node had to drop, by source. */
  readonly lostBytes: Readonly<Record<string, number>>;
  /** The number of files beyond the node's limit, which it did not collect. */
  readonly filesLeftOut?: number;
}

/** Object metadata reported by the store. The hash is null if it was not requested or is unknown. */
export interface StoredArtifact {
  readonly sizeBytes: number;
  readonly sha256: string | null;
}

export type GapKind = 'no-list' | 'not-final' | 'absent' | 'wrong-size' | 'wrong-hash' | 'hole' | 'lost';
export interface ArtifactGap {
  readonly kind: GapKind;
  readonly node: string;
  /** The affected key, source file or node. */
  readonly what: string;
  readonly detail: string;
}

export interface ArtifactManifest {
  readonly version: 1;
  readonly runId: string;
  readonly nodes: Readonly<Record<string, { readonly isFinal: boolean; readonly segments: readonly SealedSegment[] }>>;
  readonly fileCount: number;
  readonly totalBytes: number;
  readonly gaps: readonly ArtifactGap[];
  /** Number of gaps that did not fit in `gaps`. */
  readonly gapsLeftOut: number;
}

/** Maximum gaps shown in the summary. The manifest in the store lists the rest. */
const GAPS_SHOWN = 20;
/** Keeps the manifest readable when the store has lost everything. */
const GAPS_MAX = 10_000;

/** Returns the key prefix of a node's objects, `RUN/NODE/`. The manifest is stored under `RUN/`. */
export const nodePrefix = (runId: string, node: string): string => `${runId}/${node}/`;
export const LIST_NAME = 'files.json';
export const MANIFEST_NAME = 'artifacts.json';

export interface ManifestInput {
  readonly runId: string;
  /** All nodes that are expected to upload artifacts. */
  readonly roster: readonly string[];
  readonly lists: ReadonlyMap<string, NodeFileList>;
  /** Stored objects by full key. */
  readonly stored: ReadonlyMap<string, StoredArtifact>;
}

export function buildManifest(input: ManifestInput): ArtifactManifest {
  const gaps = input.roster.flatMap((node) => gapsOfNode(input, node));
  const lists = [...input.lists.values()];
  const segments = lists.flatMap((list) => list.segments);
  return {
    version: 1,
    runId: input.runId,
    nodes: Object.fromEntries(lists.map((list) => [list.node, { isFinal: list.isFinal, segments: list.segments }])),
    fileCount: segments.length,
    totalBytes: segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    gaps: gaps.slice(0, GAPS_MAX),
    gapsLeftOut: Math.max(0, gaps.length - GAPS_MAX),
  };
}

/** Serializes the manifest deterministically. */
export const serializeManifest = (manifest: ArtifactManifest): string => `${canonicalJson(manifest)}\n`;

/** Condenses the manifest for the run summary. `names` maps node IDs to short names. */
export function artifactsSummary(store: string, manifest: ArtifactManifest, names: ReadonlyMap<string, string>): ArtifactsSummary {
  const { fileCount, totalBytes, gaps, gapsLeftOut } = manifest;
  const shown = gaps.slice(0, GAPS_SHOWN).map((gap) => ({ ...gap, name: names.get(gap.node) ?? gap.node }));
  const problem = null;
  return { store, files: fileCount, bytes: totalBytes, gaps: shown, gapsLeftOut: gapsLeftOut + gaps.length - shown.length, problem };
}

function gapsOfNode({ runId, lists, stored }: ManifestInput, node: string): ArtifactGap[] {
  const list = lists.get(node);
  if (list === undefined) return [{ kind: 'no-list', node, what: node, detail: 'never uploaded its file list' }];
  const gaps: ArtifactGap[] = [];
  if (!list.isFinal)
    gaps.push({ kind: 'not-final', node, what: node, detail: 'its final file list was not uploaded: later files are unknown' });
  for (const segment of list.segments) {
    const key = `${nodePrefix(runId, node)}${segment.key}`;
    const gap = gapOf(segment, stored.get(key));
    if (gap !== null) gaps.push({ ...gap, node, what: key });
  }
  for (const [source, bytes] of Object.entries(list.lostBytes)) {
    if (bytes > 0) gaps.push({ kind: 'lost', node, what: source, detail: `${bytes} bytes were dropped: the disk quota was exhausted` });
  }
  if (list.filesLeftOut) {
    const detail = `its folder has too many files, so ${plural(list.filesLeftOut, 'file')} could not be collected`;
    gaps.push({ kind: 'lost', node, what: node, detail });
  }
  return [...gaps, ...holesOf(list)];
}

function gapOf(segment: SealedSegment, stored: StoredArtifact | undefined): Pick<ArtifactGap, 'kind' | 'detail'> | null {
  if (stored === undefined) return { kind: 'absent', detail: `${segment.sizeBytes} bytes are not in the store` };
  if (stored.sizeBytes !== segment.sizeBytes)
    return { kind: 'wrong-size', detail: `${stored.sizeBytes} bytes instead of ${segment.sizeBytes}` };
  if (stored.sha256 === segment.sha256) return null;
  return {
    kind: 'wrong-hash',
    detail: stored.sha256 === null ? 'the store has no hash for it' : `hash ${stored.sha256} instead of ${segment.sha256}`,
  };
}

function holesOf(list: NodeFileList): ArtifactGap[] {
  const ends = new Map<string, number>();
  const gaps: ArtifactGap[] = [];
  const sorted = [...list.segments].sort((left, right) => left.generation - right.generation || left.fromByte - right.fromByte);
  for (const { source, generation, fromByte, toByte } of sorted) {
    const file = `${source}#${generation}`;
    const end = ends.get(file) ?? 0;
    if (fromByte > end)
      gaps.push({ kind: 'hole', node: list.node, what: source, detail: `bytes ${end} to ${fromByte} are not in any segment` });
    ends.set(file, Math.max(end, toByte));
  }
  return gaps;
}
