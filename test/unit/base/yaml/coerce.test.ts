// Tests coercion of human-written numbers and load levels in scenarios.

import { describe, expect, it } from 'vitest';
import { parseLenientNumber } from '../../../../node/base/yaml/coerce.ts';
import { parseYamlSource } from '../../../../node/base/yaml/source-map.ts';
import { filesOf, parsed, problemLines } from '../../../support/scenarios.ts';

it.each([
  ['50', 50],
  ['1k', 1000],
  ['2.5M', 2_500_000],
  ['1_000', 1000],
  ['1 000 000', 1_000_000],
  ["1'000", 1000],
  ['1,5', 1.5],
  ['1e3', 1000],
  ['1,000', undefined],
  ['1.000', undefined],
  ['0.250', 0.25],
  ['1_00', undefined],
  ['ten', undefined],
  ['', undefined],
])('%j is %s', (text, value) => {
  expect(parseLenientNumber(text)).toBe(value);
});

const scenario = (load: string): string =>
  `name: x\nvariables: { people: 3, pin: '7' }\ngroups: { g: { type: http, load: ${load}, behavior: { url: 'http://a/\${vars.pin}' } } }`;

describe('a load', () => {
  it.each([
    ["{ endpoints: '50', shape: [{ step: 100 %, for: 3 s }] }", 50],
    ['{ endpoints: 1k, shape: [{ step: 1_000, for: 3s }] }', 1000],
    ["{ endpoints: '${vars.people}', shape: [{ step: 100%, for: 3s }] }", 3],
  ])('%s', (load, level) => {
    const parsedScenario = parsed(scenario(load), {}, filesOf({}));
    expect(parsedScenario.groups[0]?.load.segments[0]?.toLevel).toBe(level);
  });

  it('rejects an ambiguous number', () => {
    expect(problemLines(scenario("{ endpoints: '1,000', shape: [{ step: 100%, for: 3s }] }"))).toEqual([
      "scenario.yaml:3:47  groups.g.load.endpoints  must be a number, not '1,000'",
    ]);
  });
});

it('warns about YAML numbers that the author probably did not intend', () => {
  const json = '{ pin: 0471, phone: +49171, release: 1.10, price: 1.5, hour: 10 }';
  const source = parseYamlSource(`load: { endpoints: 1.000, rate: 0.50 }\njson: ${json}\n`, 'scenario.yaml');
  expect(source.ok && source.value.notes.map(({ message, hint }) => `${message}: ${hint}`)).toEqual([
    '1.000 is the number 1: write 1000 for thousands',
    "0471 is the number 471: quote it to keep '0471'",
    "+49171 is the number 49171: quote it to keep '+49171'",
    "1.10 is the number 1.1: quote it to keep '1.10'",
  ]);
  expect(problemLines('name: x\nvariables: { n: 3 }\ngroups: {}', { n: '1.000' })).toContain("-e n  must be a number, not '1.000'");
});
