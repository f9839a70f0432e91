// Splits the program bundle into blocks that can be downloaded from any peer, and encodes the list of their hashes. The
// hash of that list is in the user data, so an instance does not need to trust the source of the list or of a block.
// server.ts reads the file.

import { createHash } from 'node:crypto';

export interface BlockList {
  readonly sizeBytes: number;
  /** Size of every block except the last. */
  readonly blockBytes: number;
  /** Hex-encoded hashes, in block order. */
  readonly sha256: readonly string[];
}

/**
 * Small enough that a peer can forward one block while the seed sends the next, and large enough that one connection
 * per block is cheap.
 */
const BLOCK_BYTES_MIN = 1024 * 1024;
/**
 * Instances report their blocks several times per second, so more blocks make the reports expensive. spread.py also
 * rejects a longer list.
 */
export const BLOCKS_MAX = 512;

/** Returns the block size: a power of two that splits the bundle into at most BLOCKS_MAX blocks. */
export function blockBytesFor(sizeBytes: number): number {
  let blockBytes = BLOCK_BYTES_MIN;
  while (blockBytes * BLOCKS_MAX < sizeBytes) blockBytes *= 2;
  return blockBytes;
}

/** Returns the offsets of a block's first and last byte, or null if the index is out of range. */
export function blockRange({ sizeBytes, blockBytes }: Omit<BlockList, 'sha256'>, index: number): { start: number; end: number } | null {
  const start = index * blockBytes;
  if (!Number.isSafeInteger(index) || index < 0 || start >= sizeBytes) return null;
  return { start, end: Math.min(start + blockBytes, sizeBytes) - 1 };
}

export interface EncodedBlockList {
  readonly text: string;
  /** Hex-encoded hash of `text`. */
  readonly sha256: string;
}

export function encodeBlockList({ sizeBytes, blockBytes, sha256 }: BlockList): EncodedBlockList {
  const text = JSON.stringify({ sizeBytes, blockBytes, sha256 });
  return { text, sha256: createHash('sha256').update(text).digest('hex') };
}
