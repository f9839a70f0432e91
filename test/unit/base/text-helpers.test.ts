// Table tests for small text helpers: durations, suggestions and canonical JSON.

import { describe, expect, it } from 'vitest';
import { canonicalJson } from '../../../node/base/canonical-json.ts';
import { durationErrorMessage, formatDuration, parseDuration } from '../../../node/base/duration.ts';
import { editDistance, nearest, suggestion } from '../../../node/base/suggest.ts';

describe('durations', () => {
  it.each([
    ['500ms', 500],
    ['10s', 10_000],
    ['1m30s', 90_000],
    ['1.5h', 5_400_000],
    ['0s', 0],
    ['168h', 604_800_000],
    ['10 s', 10_000],
    ['1m 30s', 90_000],
    ['2 minutes', 120_000],
    ['30sec', 30_000],
    ['1,5m', 90_000],
    ['30S', 30_000],
    ['1d', 86_400_000],
    ['250 msec', 250],
  ])('%s', (text, ms) => {
    expect(parseDuration(text)).toBe(ms);
  });
  it.each(['10', 's', '-1s', '1mo', '1:30', '1,500ms', '8d', '', '1s2', '169h', `${'9'.repeat(50)}s`])('rejects %s', (text) => {
    expect(parseDuration(text)).toBeNull();
  });
  it.each([
    [0, '0s'],
    [0.5, '0.5ms'],
    [250, '250ms'],
    [999.6, '1000ms'],
    [1000, '1s'],
    [90_500, '1m30.5s'],
    [3_600_000, '1h'],
    [59_999, '1m'],
    [-2000, '-2s'],
  ])('formats %d ms as %s', (ms, text) => {
    expect(formatDuration(ms)).toBe(text);
  });
});

describe('suggestions', () => {
  it.each([
    ['kitten', 'sitting', 3],
    ['wiat', 'wait', 1],
    ['', 'abc', 3],
    ['same', 'same', 0],
  ])('%s to %s is %d', (from, to, edits) => {
    expect(editDistance(from, to)).toBe(edits);
    expect(editDistance(to, from)).toBe(edits);
  });
  it('are a close match or null', () => {
    expect([nearest('treshold', ['tags', 'thresholds']), nearest('xyz', ['tags', 'thresholds']), nearest('a', [])]).toEqual([
      'thresholds',
      null,
      null,
    ]);
  });
  it('list the known names if none is close', () => {
    expect(suggestion('xyz', ['a', 'b'])).toBe('known: a, b');
    expect(suggestion('xyz', [])).toBe('none are defined');
    expect(
      suggestion(
        'zzzzzz',
        Array.from({ length: 14 }, (_, index) => `k${index}`),
      ),
    ).toMatch(/and 2 more$/);
  });
});

it.each([
  [{ b: 1, a: [undefined, { d: null, c: undefined }] }, '{"a":[null,{"d":null}],"b":1}'],
  [[Number.POSITIVE_INFINITY, -0, 'ü"'], '["Infinity",0,"ü\\""]'],
  [/x/i, '"/x/i"'],
])('canonical JSON of %j', (value, text) => {
  expect(canonicalJson(value)).toBe(text);
});

it.each(['720h', '30d', '7d1s'])('the duration %s is refused with its limit', (text) => {
  expect([parseDuration(text), durationErrorMessage(text)]).toEqual([null, `must be at most 7 days (168h), not ${text}`]);
});
