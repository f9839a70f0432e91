// Splits a byte stream into lines of limited length. An overlong line is reported, and it and all later input are
// discarded, because a program that never writes a newline would otherwise exhaust the worker's memory. Decoding is per
// line, so a character that spans two chunks stays intact.

export interface LineSplitter {
  readonly push: (chunk: Buffer) => void;
}

const NEWLINE = 0x0a;

export function createLineSplitter(lineBytesMax: number, onLine: (line: string) => void, onTooLong: () => void): LineSplitter {
  let rest: Buffer = Buffer.alloc(0);
  let isOver = false;
  return {
    push(chunk) {
      if (isOver) return;
      let from = 0;
      for (let end = chunk.indexOf(NEWLINE); end !== -1 && !isOver; end = chunk.indexOf(NEWLINE, from)) {
        const part = chunk.subarray(from, end);
        from = end + 1;
        if (rest.length + part.length > lineBytesMax) isOver = true;
        else onLine((rest.length === 0 ? part : Buffer.concat([rest, part])).toString('utf8'));
        rest = Buffer.alloc(0);
      }
      const left = chunk.subarray(from);
      if (rest.length + left.length > lineBytesMax) isOver = true;
      if (isOver) onTooLong();
      // Copy the bytes, because the stream owns the chunk's memory.
      else if (left.length > 0) rest = Buffer.concat([rest, left]);
    },
  };
}
