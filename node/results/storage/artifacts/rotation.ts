// Decides when a growing file is cut into a segment, and names the segment. A segment is an independently compressed
// byte range of its source, so older data is safe in the store while the file grows, and a crash loses at most the
// current segment. The name contains the start offset, so the segments sort in order and their decompressed
// concatenation is the file.

import { exponentialBackoff } from '../../../base/backoff.ts';
import { pathToKey } from './address.ts';

export interface RotationRules {
  /** Uncompressed size of a full segment. Larger segments mean fewer objects; smaller ones use less disk and lose less in a crash. */
  readonly segmentBytes: number;
  /** Maximum time that new data waits before it is uploaded, even if the segment is not full. */
  readonly ageMsMax: number;
}

export interface SourceState {
  readonly sizeBytes: number;
  /** Bytes already written to segments. */
  readonly takenBytes: number;
  /** Time at which the oldest byte not yet in a segment was first seen. */
  readonly waitingSinceMs: number;
  /** True if the file will not grow: the run has ended or the file was rotated. */
  readonly isClosed: boolean;
}

/** Returns the size of the next segment, or 0 if none is due yet. */
export function bytesDue(rules: RotationRules, source: SourceState, nowMs: number): number {
  const pendingBytes = source.sizeBytes - source.takenBytes;
  if (pendingBytes <= 0) return 0;
  if (pendingBytes >= rules.segmentBytes) return rules.segmentBytes;
  return source.isClosed || nowMs - source.waitingSinceMs >= rules.ageMsMax ? pendingBytes : 0;
}

/** 9,999 TB. */
const OFFSET_DIGITS = 16;

/** `generation` is the number of times the file was replaced by a new file with the same name. */
export function segmentKey(path: string, generation: number, fromByte: number): string {
  const generationSuffix = generation === 0 ? '' : `.g${generation}`;
  return `${pathToKey(path)}${generationSuffix}.${String(fromByte).padStart(OFFSET_DIGITS, '0')}.zst`;
}

/** Backoff before retrying a failed upload. */
export const uploadBackoffMs = exponentialBackoff({ firstMs: 500, maxMs: 60_000 });

/** Keys and other secrets never leave the machine, whatever the caller selects. */
const SECRET_NAMES = /(^|\/)(ticket|identity|[^/]*\.(key|pem|p12|ticket|seed))$|(^|\/)\./i;
const ARTIFACT_NAMES = /\.(log|jsonl?|txt|csv|ya?ml|bin|pcap|pcapng|wav|out|err|xml|html)(\.\d+)?$/i;

/**
 * Returns true if a file in a node's folder is an artifact: its name is on the allowlist and does not look like a
 * secret. `path` is relative and slash-separated.
 */
export function isArtifactFile(path: string): boolean {
  return ARTIFACT_NAMES.test(path) && !SECRET_NAMES.test(path);
}

/** Returns true for a rotated file such as `NAME.1`, which is no longer written to. */
export function isRotatedFile(path: string): boolean {
  return /\.[a-z]+\.\d{1,3}$/i.test(path);
}
