// The ledger records which segments a node produced from which files, and which of them the store has confirmed. It
// holds one JSON object per line, and the last line may be truncated. After a crash, the node uses it to find pending
// uploads and the offset at which to resume each file. The same segment records form the list from which the
// coordinator builds the manifest (manifest.ts); file I/O is in ledger-file.ts.

import { parseJson } from '../../../base/json-path.ts';

/** A finished segment in the node's spool, which is expected to appear in the store. */
export interface SealedSegment {
  readonly key: string;
  readonly sizeBytes: number;
  readonly sha256: string;
  /** Path of the source, relative to the node's folder. */
  readonly source: string;
  readonly generation: number;
  /** Byte range in the uncompressed source. */
  readonly fromByte: number;
  readonly toByte: number;
}

export type LedgerLine =
  ({ readonly kind: 'sealed'; readonly inode: string } & SealedSegment) | { readonly kind: 'confirmed'; readonly key: string };

/** The resume position of a source file. Its segments are stored under the name that the file had when it was first seen. */
export interface SourcePosition {
  readonly source: string;
  readonly generation: number;
  readonly takenBytes: number;
}

export interface Ledger {
  readonly segments: ReadonlyMap<string, SealedSegment>;
  readonly confirmed: ReadonlySet<string>;
  /** Keyed by inode, so that a file keeps its identity when it is rotated. */
  readonly sources: ReadonlyMap<string, SourcePosition>;
}

/** Maximum segments per node: 6 TB in segments of 64 MB. */
export const SEGMENTS_MAX = 100_000;

export function readLedger(text: string): Ledger {
  const segments = new Map<string, SealedSegment>();
  const confirmed = new Set<string>();
  const sources = new Map<string, SourcePosition>();
  for (const line of text.split('\n')) {
    const parsed = parseLine(line);
    if (parsed === null) continue;
    if (parsed.kind === 'confirmed') confirmed.add(parsed.key);
    else {
      const { kind, inode, ...segment } = parsed;
      segments.set(segment.key, segment);
      sources.set(inode, { source: segment.source, generation: segment.generation, takenBytes: segment.toByte });
    }
  }
  return { segments, confirmed, sources };
}

export const formatLedgerLine = (line: LedgerLine): string => `${JSON.stringify(line)}\n`;

function parseLine(text: string): LedgerLine | null {
  const value = parseJson(text);
  if (typeof value !== 'object' || value === null) return null;
  const line = value as Partial<Record<string, unknown>>;
  if (line.kind === 'confirmed') return typeof line.key === 'string' ? { kind: 'confirmed', key: line.key } : null;
  return line.kind === 'sealed' && typeof line.inode === 'string' && isSegment(line) ? (line as unknown as LedgerLine) : null;
}

const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;

/** Validates a segment record from another node, whose list may be corrupt. */
export function isSegment(value: unknown): value is SealedSegment {
  if (typeof value !== 'object' || value === null) return false;
  const { key, sha256, source, sizeBytes, generation, fromByte, toByte } = value as Partial<Record<keyof SealedSegment, unknown>>;
  return (
    [key, source].every((field) => typeof field === 'string' && field !== '') &&
    typeof sha256 === 'string' &&
    /^[0-9a-f]{64}$/.test(sha256) &&
    [sizeBytes, generation, fromByte, toByte].every(isCount)
  );
}
