// Tests the type that a number variable has in JSON when its spelling differs from the number's own, as 9.90 does.

import { describe, expect, it } from 'vitest';
import { resolveVariables, substituteTree } from '../../../node/scenario/variables.ts';

const REFERENCE = '${vars.value}';

function filled(behavior: object, given: string, byDefault: unknown = 1.5): unknown {
  const resolved = resolveVariables({ value: byDefault }, { value: given });
  const { value } = substituteTree({ groups: { json: { behavior } } }, resolved, () => []);
  return (value as { groups: { json: { behavior: unknown } } }).groups.json.behavior;
}

describe('a number variable', () => {
  it.each([
    ['9.90', 9.9],
    ['10.0', 10],
    ['-0.50', -0.5],
    ['1e3', 1000],
    ['42', 42],
    ['0471', '0471'],
    ['+49171', '+49171'],
    ['2733382000000000049', '2733382000000000049'],
  ])('given as %s is %j in a body, a JSON check and the settings of a program', (given, expected) => {
    const places = (value: unknown) => ({ json: { items: [{ value }] }, settings: { value }, checks: [{ json: '$.a', equals: value }] });
    expect(filled(places(REFERENCE), given)).toEqual(places(expected));
  });

  it('keeps its spelling in text, even in a group that is named json', () => {
    const places = (value: string) => ({ headers: { value }, json: { label: `EUR ${value}` }, checks: [{ header: 'a', equals: value }] });
    expect(filled(places(REFERENCE), '9.90')).toEqual(places('9.90'));
  });
});

it('a text variable stays text in JSON', () => {
  expect(filled({ json: { release: REFERENCE } }, '1.10', '1.0')).toEqual({ json: { release: '1.10' } });
});
