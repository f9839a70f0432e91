// Splits a byte stream into lines of limited length. An overlong line is reported, and it and all later input are
// discarded, because a program that never writes a newline would otherwise exhaust the worker's memory. Decoding is per
// line, so a character that spans two chunks stays intact.

const NEWLINE = 0x0a;

/** Returns the function that takes the chunks of the stream. */
export function createLineSplitter(lineBytesMax: number, onLine: (line: string) => void, onTooLong: () => void): (chunk: Buffer) => void {
  let pending: Buffer = Buffer.alloc(0);
  let hasOverflowed = false;
  return (chunk) => {
    if (hasOverflowed) return;
    let from = 0;
    for (let end = chunk.indexOf(NEWLINE); end !== -1 && !hasOverflowed; end = chunk.indexOf(NEWLINE, from)) {
      const part = chunk.subarray(from, end);
      from = end + 1;
      if (pending.length + part.length > lineBytesMax) hasOverflowed = true;
      else onLine((pending.length === 0 ? part : Buffer.concat([pending, part])).toString('utf8'));
      pending = Buffer.alloc(0);
    }
    const tail = chunk.subarray(from);
    if (pending.length + tail.length > lineBytesMax) hasOverflowed = true;
    if (hasOverflowed) onTooLong();
    // Copy the bytes, because the stream owns the chunk's memory.
    else if (tail.length > 0) pending = Buffer.concat([pending, tail]);
  };
}
