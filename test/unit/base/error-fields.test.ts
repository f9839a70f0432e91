// Tests the fields of errors in windows and merges, and the masking of credentials in response excerpts.

import * as dagCbor from '@ipld/dag-cbor';
import { describe, expect, it } from 'vitest';
import { boundedFields } from '../../../node/base/error-fields.ts';
import { bodySuffix, EXCERPT_SOURCE_BYTES, excerpt, secretsSent } from '../../../node/protocols/http/excerpt.ts';
import { keptSample } from '../../../node/stats/error-sample.ts';
import type { ErrorCount } from '../../../node/stats/stats-types.ts';
import { decodeWindow, encodeWindow } from '../../../node/stats/window-codec.ts';
import { makeWindow } from '../../support/results/windows.ts';

const ERROR: ErrorCount = { side: 'target', group: 'g', cause: 'timeout', count: 3, example: 'home', fields: { stage: 'connect' } };
const encoded = (error: ErrorCount): Uint8Array => encodeWindow(makeWindow({ number: 1, errors: [error] }));

describe('the fields of an error', () => {
  it.each(['home', 'Übersicht', '首页', ''])('are backward compatible for the example "%s"', (example) => {
    // Earlier releases read rows of five values, sum the counts of a cause and keep the lowest example.
    const rows = (dagCbor.decode(encoded({ ...ERROR, example })) as [number, string, string, number, string][][])[5] ?? [];
    expect(rows.map((row) => row.slice(0, -1))).toEqual([
      [0, 'g', 'timeout', 3],
      [0, 'g', 'timeout', 0],
    ]);
    expect(rows.map((row) => row[4]).sort()[0]).toBe(example);
    expect(decodeWindow(encoded({ ...ERROR, example }))).toMatchObject({ value: { errors: [{ ...ERROR, example }] } });
  });

  it('keep the stage when the other fields are too long for a window', () => {
    const fields = boundedFields({ stage: 'connect', request: '\u0001'.repeat(1000) });
    expect(decodeWindow(encoded({ ...ERROR, fields }))).toMatchObject({ value: { errors: [ERROR] } });
  });

  it('exclude unknown keys and invalid values', () => {
    expect(boundedFields({ stage: 'later', address: 7, request: 'home', other: 'x' } as object)).toEqual({ request: 'home' });
  });

  it('stay with their example in a merge, in either order', () => {
    const older = { example: 'a' };
    expect([keptSample(ERROR, older), keptSample(older, ERROR)]).toStrictEqual([older, older]);
    const other = { example: 'home', fields: { stage: 'response' } } as const;
    expect(keptSample(ERROR, other)).toEqual(keptSample(other, ERROR));
  });
});

it.each([
  ['{"access_token":"a\\"b","user":"ann","pin":1234,"passed":true}', '{"access_token":"...","user":"ann","pin":"...","passed":true}'],
  ['{"auth": {"password": "cut off', '{"auth": "..."'],
  ['{"user": {"password": "cut off', '{"user": {"password": "..."'],
  ['{"tokens":["abc"],"credentials":{"value":"abc"},"id":1}', '{"tokens":"...","credentials":"...","id":1}'],
  ['<input name="csrf_token" value="abc">', '<input name="csrf_token" value="...">'],
  ['cannot reach postgres://app:abc@db/main', 'cannot reach postgres://...@db/main'],
  ['form-data; name="password"\r\n\r\nabc\r\n--end', 'form-data; name="password" ... --end'],
  ['{"body":"{\\"secret\\":\\"abc\\"}"}', '{"body":"{\\"secret\\":\\"...\\"}"}'],
  ["{'api_key': 'abc'}", "{'api_key': '...'}"],
  [`{ user: 'ann', access_token: 'abc',\n  password: "a'b" }`, `{ user: 'ann', access_token: '...', password: "..." }`],
  ["{ 'user' => 'ann', 'password' => 'abc' }", "{ 'user' => 'ann', 'password' => '...' }"],
  ["unexpected token: 'abc'", "unexpected token: 'abc'"],
  ['{"next":"/a?page=2&sig=abc","cookie":"sid=1"}', '{"next":"/a?page=2&sig=...","cookie":"..."}'],
  ['<Error><SessionToken>abc</SessionToken></Error>', '<Error><SessionToken>...</SessionToken></Error>'],
  ['got Bearer 4dd8468b4dd8, and eyJhbGciOiJIUzI1.e30.abc', 'got Bearer ..., and ...'],
  ['a Bearer credential is required; token: expired', 'a Bearer credential is required; token: expired'],
])('an excerpt masks the credentials in %s', (text, shown) => {
  expect(excerpt(text, [])).toBe(shown);
});

it('an excerpt masks a secret that is cut off where the search ends', () => {
  expect(excerpt(`key${' '.repeat(EXCERPT_SOURCE_BYTES - 12)}long-secret-value`, ['long-secret-value'])).toBe('key ...');
});

it('the credentials of a request include those in a multipart body', () => {
  const body = [Buffer.from('--b\r\ncontent-disposition: form-data; name="password"\r\n\r\nhunter22\r\n--b--')];
  expect(secretsSent({ path: '/', headers: [], body })).toContain('hunter22');
});

it('an excerpt masks a secret before it is shortened', () => {
  expect(excerpt(`${'x'.repeat(155)}long-secret-value`, ['long-secret-value'])).toBe(`${'x'.repeat(155)}...`);
});

it.each([
  ['<html>\r\n<head><title>502 Bad Gateway</title></head><body><h1>502 Bad Gateway</h1>nginx', '502 Bad Gateway'],
  ['<!DOCTYPE html><title>Error</title><style>a>b{}</style><!-- a > b --><pre title="a>b">Cannot GET /a</pre>', 'Cannot GET /a'],
  ['<html><title>Forbidden</title><script>if (a < b) {', 'Forbidden'],
  ['<h1>Tom &amp; Jerry&#39;s &#x1b;page</h1>', "Tom & Jerry's \ufffdpage"],
  [`<html><head><style>${'a{}'.repeat(1000)}</style><title>Too late</title>`, '(an HTML page)'],
  ['<html><title>Unknown long&#45;secret-value</title>', 'Unknown ...'],
  ['<html><p>Unknown a<b>secret-with-markup</p>', 'Unknown ...'],
  ['<Error><Code>SlowDown</Code></Error>', '<Error><Code>SlowDown</Code></Error>'],
])('quotes the page %#', (page, shown) => {
  expect(bodySuffix(Buffer.from(page), {}, () => ['long-secret-value', 'a<b>secret-with-markup'])).toBe(`: ${shown}`);
});
