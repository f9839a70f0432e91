// Tests the masking of a script's direct writes.

import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { redactWrites, writeUnredacted } from '../../../node/base/programs/redacted-stream.ts';
import { createRedactor } from '../../../node/base/redactor.ts';

it("masks a secret that is split over writes or ends the output, and leaves the program's own output alone", async () => {
  const stream = new PassThrough({ encoding: 'utf8' });
  const restore = redactWrites(stream, createRedactor(['grün-4711']).text);
  for (const byte of Buffer.from('first grün-4711\n')) stream.write(Buffer.of(byte));
  writeUnredacted(stream, '{"session":1}\n');
  await new Promise((resolve) => stream.write('last grün-4711', resolve));
  restore();
  expect(stream.read()).toBe('first ...\n{"session":1}\nlast ...');
  expect(stream.write).toBe(PassThrough.prototype.write);
});

it('masks a secret that is split between two large writes of short lines', () => {
  const stream = new PassThrough({ encoding: 'utf8', highWaterMark: 1024 * 1024 });
  redactWrites(stream, createRedactor(['grün-4711']).text);
  stream.write(`${'a line\n'.repeat(10_000)}last gr`);
  stream.write('ün-4711\n');
  expect(stream.read().split('\n').at(-2)).toBe('last ...');
});

it('leaves binary output unchanged', () => {
  const stream = new PassThrough({ encoding: 'hex' });
  const restore = redactWrites(stream, createRedactor(['grün-4711']).text);
  stream.write(Buffer.from('89504e470d0aff00c3', 'hex'));
  restore();
  expect(stream.read()).toBe('89504e470d0aff00c3');
});
