// Tests that aliases and merge keys expand as other YAML tools expand them, and that the limits name their line.

import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { parseYaml } from '../../../../node/base/yaml/aliases.ts';
import { parseYamlSource } from '../../../../node/base/yaml/source-map.ts';

it.each([
  ['one map in 500 places', `a: &h { x: 1 }\nb: [${'*h, '.repeat(500)}]`],
  ['aliases within an alias', `h: &h { x: 1 }\nr: &r [${'*h, '.repeat(11)}]\ng: [${'*r, '.repeat(11)}]`],
  ['own keys before and after a merge', 'a: &a { x: 1, y: 1, z: 1 }\nb: { x: 2, <<: *a, y: 2 }'],
  ['a list of merges, and a merge of a merge', 'a: &a { x: 1 }\nb: &b { <<: *a, y: 2 }\nc: { <<: [{ y: 3 }, *b] }'],
  ['a redefined anchor', 'a: &x 1\nb: *x\nc: &x 2\nd: *x'],
  ['a quoted << key', 'a: { "<<": 1 }'],
])('expands %s', (_, text) => {
  const expected = parse(text, { merge: true, maxAliasCount: -1 });
  expect(parseYaml(text)).toEqual(expected);
  expect(parseYamlSource(text, 'f.yaml')).toMatchObject({ ok: true, value: { value: expected, problems: [] } });
});

const levels = Array.from({ length: 9 }, (_, level) => `a${level + 1}: &a${level + 1} [${`*a${level}, `.repeat(10)}]`).join('\n');

it.each([
  [`a0: &a0 x\n${levels}`, 7, 'more than 1,000,000 values'],
  [`a0: &a0 ${'x'.repeat(20_000)}\n${levels}`, 5, 'more than 100 MiB of text'],
  ['a: 1\nb: *secret', 2, 'an alias (*name) has no anchor'],
  ['a: &a\n  b: *a', 2, 'inside their own anchor'],
  ['a:\n  <<: 1', 2, 'needs a map'],
])('rejects case %# with its line and reason', (text, line, message) => {
  expect(parseYamlSource(text, 'f.yaml')).toMatchObject({ ok: false, problems: [{ line, message: expect.stringContaining(message) }] });
  expect(() => parseYaml(text)).toThrow(`at line ${line}`);
});

it('locates a merged key at its anchor, and an alias where it is used', () => {
  const source = parseYamlSource('a: &a\n  x: &x 1\nb:\n  <<: *a\n  y: *x', 'f.yaml');
  expect(source.ok && ['x', 'y'].map((key) => source.value.positionOf(['b', key], 'value').line)).toEqual([2, 5]);
});
