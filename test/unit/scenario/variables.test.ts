// Tests the type that a number variable has in JSON when its spelling differs from the number's own, as 9.90 does.

import { describe, expect, it } from 'vitest';
import { resolveVariables, substituteTree } from '../../../node/scenario/variables.ts';

const REFERENCE = '${vars.value}';

function substituted(behavior: object, given: string, defaultValue: unknown = 1.5): unknown {
  const resolved = resolveVariables({ value: defaultValue }, { value: given });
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
    const behaviorWith = (value: unknown) => ({
      json: { items: [{ value }] },
      settings: { value },
      checks: [{ json: '$.a', equals: value }],
    });
    expect(substituted(behaviorWith(REFERENCE), given)).toEqual(behaviorWith(expected));
  });

  it('keeps its spelling in text, even in a group that is named json', () => {
    const behaviorWith = (value: string) => ({
      headers: { value },
      json: { label: `EUR ${value}` },
      checks: [{ header: 'a', equals: value }],
    });
    expect(substituted(behaviorWith(REFERENCE), '9.90')).toEqual(behaviorWith('9.90'));
  });
});

it('a text variable stays text in JSON', () => {
  expect(substituted({ json: { release: REFERENCE } }, '1.10', '1.0')).toEqual({ json: { release: '1.10' } });
});
