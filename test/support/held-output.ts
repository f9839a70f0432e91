// Holds back what the code under test writes to standard output and standard error, and prints it only if a test fails.
// Many tests provoke warnings and errors, which would otherwise look like problems of the test run. It is active in
// the runs of tools/run-tests.ts that have no filter.

import { afterEach } from 'vitest';

const HELD_CHARS_MAX = 64 * 1024;
/** Node's own warnings, such as that of a listener leak, are never expected. */
const NODE_WARNING = /^\(node:\d+\) /;

function holdOutput() {
  const print = process.stderr.write.bind(process.stderr);
  const held = { text: '', print };
  for (const stream of [process.stdout, process.stderr]) {
    stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
      const text = Buffer.from(chunk).toString();
      if (NODE_WARNING.test(text)) print(text);
      else if (held.text.length < HELD_CHARS_MAX) held.text += text;
      const callback = rest.at(-1);
      if (typeof callback === 'function') process.nextTick(callback);
      return true;
    };
  }
  return held;
}

const held = process.env.QUILT_TEST_QUIET === undefined ? null : holdOutput();

export function printHeldOutputOnFailure(): void {
  if (held === null) return;
  afterEach(({ task }) => {
    if (task.result?.state === 'fail') held.print(held.text);
    held.text = '';
  });
}
