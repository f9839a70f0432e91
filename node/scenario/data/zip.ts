// Lists the files of a zip archive from its central directory (PKWARE APPNOTE 4.3.12, with ZIP64), and inflates one in
// chunks. fflate's own archive functions hold whole files in memory, and keep inflating beyond a file's declared size.

import { Inflate } from 'fflate';
import { type ByteSource, bufferOf, chunksOf } from '../../base/byte-source.ts';
import { createGcTrigger } from '../../base/gc-trigger.ts';

export interface ZipEntry {
  /** The uncompressed size. */
  readonly sizeBytes: number;
  /** Passes the content to `onChunk`. Throws if it is damaged. */
  readonly read: (onChunk: (chunk: Uint8Array) => void) => void;
}

const END_SIGNATURE = 'PK\u0005\u0006';
const ZIP64_LOCATOR_SIGNATURE = 0x07064b50;
const ENTRY_SIGNATURE = 0x02014b50;
const ZIP64_FIELD_ID = 1;
/** A 32-bit field with this value is continued in the ZIP64 field. */
const IN_ZIP64 = 0xffffffff;
const STORED = 0;
const DEFLATED = 8;
/** Deflate expands by at most 1,032 times, so a chunk yields at most 4 MB. */
const CHUNK_BYTES = 4096;
/** The end record with the longest comment, and the ZIP64 locator before it. */
const TAIL_BYTES = 20 + 22 + 65_535;
/** Enough for 200,000 files. */
const DIRECTORY_MIB_MAX = 16;

/** Inflated chunks outlive minor collections, because parsing one causes several. */
const garbage = createGcTrigger('major', 8 * 1024 * 1024);

function readDirectory(source: ByteSource): Buffer {
  const tail = bufferOf(source, Math.max(0, source.length - TAIL_BYTES));
  const end = tail.lastIndexOf(END_SIGNATURE, 'latin1');
  if (end < 0) throw new Error('the archive is incomplete');
  let [sizeBytes, offset] = [tail.readUInt32LE(end + 12), tail.readUInt32LE(end + 16)];
  if (end >= 20 && tail.readUInt32LE(end - 20) === ZIP64_LOCATOR_SIGNATURE) {
    const recordAt = Number(tail.readBigUInt64LE(end - 12));
    const record = bufferOf(source, recordAt, recordAt + 56);
    [sizeBytes, offset] = [Number(record.readBigUInt64LE(40)), Number(record.readBigUInt64LE(48))];
  }
  if (sizeBytes > DIRECTORY_MIB_MAX * 1024 * 1024) throw new Error(`its list of parts is larger than ${DIRECTORY_MIB_MAX} MiB`);
  return bufferOf(source, offset, offset + sizeBytes);
}

/** `at` is the position of the entry in the central directory. */
function entryAt(source: ByteSource, directory: Buffer, at: number): ZipEntry {
  let field = at + 46 + directory.readUInt16LE(at + 28);
  const fieldsEnd = field + directory.readUInt16LE(at + 30);
  while (field < fieldsEnd && directory.readUInt16LE(field) !== ZIP64_FIELD_ID) field += 4 + directory.readUInt16LE(field + 2);
  let longCount = 0;
  const [sizeBytes = 0, compressedBytes = 0, header = 0] = [24, 20, 42].map((offset) => {
    const value = directory.readUInt32LE(at + offset);
    return value === IN_ZIP64 ? Number(directory.readBigUInt64LE(field + 4 + 8 * longCount++)) : value;
  });
  const method = directory.readUInt16LE(at + 10);
  const read: ZipEntry['read'] = (onChunk) => {
    if (method !== STORED && method !== DEFLATED) throw new Error(`compression method ${method} is not supported`);
    const local = bufferOf(source, header, header + 30);
    const start = header + 30 + local.readUInt16LE(26) + local.readUInt16LE(28);
    let readBytes = 0;
    const deliver = (chunk: Uint8Array): void => {
      readBytes += chunk.length;
      if (readBytes > sizeBytes) throw new Error('a part is larger than the archive declares');
      onChunk(chunk);
      garbage.addGarbage(chunk.length);
    };
    const inflater = method === DEFLATED ? new Inflate(deliver) : { push: deliver };
    for (const data of chunksOf(source, start, Math.min(source.length, start + compressedBytes)))
      for (let from = 0; from < data.length; from += CHUNK_BYTES) inflater.push(data.subarray(from, from + CHUNK_BYTES));
    if (readBytes < sizeBytes) throw new Error('a part is incomplete');
  };
  return { sizeBytes, read };
}

/** Returns the entries whose names are wanted. Throws if the archive is damaged. */
export function readZipDirectory(source: ByteSource, isWanted: (name: string) => boolean): ReadonlyMap<string, ZipEntry> {
  const directory = readDirectory(source);
  const entries = new Map<string, ZipEntry>();
  for (let at = 0; at < directory.length && directory.readUInt32LE(at) === ENTRY_SIGNATURE;) {
    const nameEnd = at + 46 + directory.readUInt16LE(at + 28);
    const name = directory.toString('utf8', at + 46, nameEnd);
    if (isWanted(name)) entries.set(name, entryAt(source, directory, at));
    at = nameEnd + directory.readUInt16LE(at + 30) + directory.readUInt16LE(at + 32);
  }
  return entries;
}
