// Regroups a stream of bytes into blocks of whole lines, so that a log of any size can be searched with constant memory.

const LINE_FEED = 0x0a;
/** No log of a run has such a line, unless the file is damaged. It is split. */
const LINE_BYTES_MAX = 1024 * 1024;

/** Each block ends with a line feed, except the last one and the parts of a line that is too long. */
export async function* lineBlocks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer, void, undefined> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of chunks) {
    const bytes = Buffer.concat([rest, chunk]);
    const end = bytes.lastIndexOf(LINE_FEED) + 1 || (bytes.length > LINE_BYTES_MAX ? bytes.length : 0);
    rest = bytes.subarray(end);
    if (end > 0) yield bytes.subarray(0, end);
  }
  if (rest.length > 0) yield rest;
}
