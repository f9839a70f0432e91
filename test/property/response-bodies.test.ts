// The fast ways to read a response body keep long numbers and agree with node:zlib, also on damaged input.

import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, it, onTestFinished, vi } from 'vitest';
import { jsonText, parseJson } from '../../node/base/json-path.ts';
import { decompressedBody } from '../../node/protocols/http/response-body.ts';
import { cases, fc } from '../support/fast-check.ts';

it.each(['9007199254740993', '12345678901234567'])('keeps the digits of %s at every position', (digits) => {
  for (let offset = 0; offset < 40; offset++)
    expect(jsonText(parseJson(`${' '.repeat(offset)}[12345,${digits}]`))).toBe(`[12345,${digits}]`);
});

it.each([
  ['[0.12345678901234568,48.858370123456789]', false],
  ['[0.12345678901234568,12345678901234567]', true],
  ['[1.2345678901234567891e19]', true],
])('parses %s with the slow reviver: %s', (text, isRevived) => {
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  parseJson(text);
  expect(parse.mock.lastCall?.[1] !== undefined).toBe(isRevived);
});

it.each(['\n', '\r\n', '\n\n'])('ignores %j after a gzip body, as browsers do', (lineBreak) => {
  const compressed = Buffer.concat([gzipSync('{"ok":true}'), Buffer.from(lineBreak)]);
  expect(decompressedBody(compressed, { 'content-encoding': 'gzip' }).toString()).toBe('{"ok":true}');
});

function referenceOf(compressed: Buffer): string {
  try {
    return gunzipSync(compressed).toString('latin1');
  } catch (error) {
    return `gzip decompression failed: ${(error as Error).message}`;
  }
}

it('decompresses what node:zlib does, and fails with its message', async () => {
  const size = fc.oneof(fc.nat(100), fc.nat(20_000), fc.constantFrom(256 * 1024, 256 * 1024 + 1));
  const member = fc.tuple(size, fc.string()).map(([bytes, fill]) => gzipSync(Buffer.alloc(bytes, fill)));
  const damage = fc.constantFrom('none', 'cut', 'flip');
  const law = fc.property(fc.array(member, { minLength: 1, maxLength: 2 }), damage, fc.nat(), (members, kind, place) => {
    const whole = Buffer.concat(members);
    const at = place % whole.length;
    if (kind === 'flip') whole.writeUInt8(whole.readUInt8(at) ^ 1, at);
    const compressed = kind === 'cut' ? whole.subarray(0, at) : whole;
    expect(decompressedBody(compressed, { 'content-encoding': 'gzip' }).toString('latin1')).toBe(referenceOf(compressed));
  });
  await fc.assert(law, cases(150));
});
