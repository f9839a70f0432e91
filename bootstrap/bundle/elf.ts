// Removes the symbol table and the debugging sections from a 64-bit little-endian ELF file (elf(5)). They follow the segments
// that the system loads, and are a seventh of Node. Addons and crash traces use the dynamic symbols, which are in a segment.

import { closeSync, existsSync, openSync, readSync } from 'node:fs';

const IDENTIFICATION = '\x7fELF\x02\x01';
const FILE_HEADER = { phoff: 32, shoff: 40, phentsize: 54, phnum: 56, shnum: 60, shstrndx: 62 } as const;
const PROGRAM_HEADER = { offset: 8, filesz: 32 } as const;

export function isElfFile(path: string): boolean {
  if (!existsSync(path)) return false;
  const start = Buffer.alloc(IDENTIFICATION.length);
  const descriptor = openSync(path, 'r');
  try {
    readSync(descriptor, start);
  } finally {
    closeSync(descriptor);
  }
  return start.toString('latin1') === IDENTIFICATION;
}

/** Modifies `file` and returns a part of it. A file in any other format is returned unchanged. */
export function stripElf(file: Buffer): Buffer {
  if (file.toString('latin1', 0, IDENTIFICATION.length) !== IDENTIFICATION) return file;
  const wordAt = (offset: number): number => Number(file.readBigUInt64LE(offset));
  const segmentEnds = Array.from({ length: file.readUInt16LE(FILE_HEADER.phnum) }, (_, index) => {
    const header = wordAt(FILE_HEADER.phoff) + index * file.readUInt16LE(FILE_HEADER.phentsize);
    return wordAt(header + PROGRAM_HEADER.offset) + wordAt(header + PROGRAM_HEADER.filesz);
  });
  file.writeBigUInt64LE(0n, FILE_HEADER.shoff);
  file.writeUInt16LE(0, FILE_HEADER.shnum);
  file.writeUInt16LE(0, FILE_HEADER.shstrndx);
  return file.subarray(0, Math.max(...segmentEnds));
}
