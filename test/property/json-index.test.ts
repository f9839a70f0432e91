// The index of a JSON text finds the same values as parsing the whole text does, also in damaged input.

import { expect, it } from 'vitest';
import { findAtJsonPath } from '../../node/base/json-index.ts';
import { getAtJsonPath, jsonText, parseJson } from '../../node/base/json-path.ts';
import { cases, fc } from '../support/fast-check.ts';

/** Returns the value, and whether the index found it without parsing the whole text. Padding makes the text long enough for the index. */
function lookUp(json: string, path: (string | number)[]) {
  const text = json + ' '.repeat(512 + 12 * json.length);
  let isIndexed = true;
  const parseWhole = () => {
    isIndexed = false;
    return parseJson(text);
  };
  const value = findAtJsonPath(text, path, parseWhole, parseJson);
  return { value, isIndexed };
}

it.each([
  ['{"a":{"b":1},"a":{"c":2}}', ['a', 'b'], undefined],
  ['{"a":1,"\\u0061":2}', ['a'], 2],
  ['{"ä😀":[1,[],{},"é\\"\\n"]}', ['ä😀', -1], 'é"\n'],
  ['{"":{"ab":1,"a":2,"abc":3}}', ['', 'ab'], 1],
  ['[1,2]', [-3], undefined],
  ['[1,2]', [2], undefined],
  ['{"a":[1,[2,3],{}]}', ['a', 'length'], 3],
  ['{"0":1}', [0], undefined],
  ['["a"]', [0, 'length'], undefined],
  ['{"__proto__":null}', ['__proto__'], null],
  ['{}', ['constructor'], undefined],
  [`[${'['.repeat(20_000)}${']'.repeat(20_000)},-0.5E+1]`, [1], -5],
])('finds a value without parsing the others (%#)', (json, path, value) => {
  expect(lookUp(json, path)).toEqual({ value, isIndexed: true });
});

it('keeps the digits of a long number that the index finds', () => {
  expect(jsonText(lookUp('{"id":9007199254740993}', ['id']).value)).toBe('9007199254740993');
});

it('finds what JSON.parse does, and accepts exactly the same texts', async () => {
  const name = fc.constantFrom('a', 'b', 'ab', '', 'é', '"', '0', 'length');
  const scalar = fc.oneof(fc.integer(), fc.double(), fc.boolean(), fc.constant(null), fc.string({ unit: 'binary', maxLength: 4 }));
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof({ maxDepth: 4 }, scalar, fc.array(tie('value'), { maxLength: 3 }), fc.dictionary(name, tie('value'), { maxKeys: 3 })),
  }));
  const inserted = fc.constantFrom('', ...'{}[],:"\\ \t\n\0\x1f\x7f\xa0019-+.eEu/tn', '"a":1,', '\\u00e9', '\\u00g9', 'true', '[]');
  const edit = fc.tuple(fc.nat(), fc.nat(2), inserted);
  const path = fc.array(fc.oneof(name, fc.integer({ min: -3, max: 3 })), { maxLength: 3 });
  const law = fc.property(value, fc.nat(1), fc.array(edit, { maxLength: 2 }), path, (content, indent, edits, steps) => {
    const characters = [...JSON.stringify(content, null, indent)];
    for (const [place, removed, text] of edits) characters.splice(place % (characters.length + 1), removed, text);
    const json = characters.join('');
    const parsed = parseJson(json);
    expect(lookUp(json, steps).value).toEqual(getAtJsonPath(parsed, steps));
    expect(lookUp(json, []).isIndexed).toBe(parsed !== undefined);
  });
  await fc.assert(law, cases(3000));
});
