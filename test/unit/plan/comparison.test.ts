// Applies the same comparisons to the same value in a check, in `if` and in a message condition.

import { expect, it } from 'vitest';
import { jsonText } from '../../../node/base/json-path.ts';
import { compileCondition as compileIf, conditionSchema } from '../../../node/endpoints/http/condition.ts';
import { checkSchema } from '../../../node/plan/http-call-schema.ts';
import { messageConditionSchema } from '../../../node/plan/stream-schema.ts';
import { type CheckedResponse, compileCheck, lazyJson } from '../../../node/protocols/http/checks.ts';
import { compileCondition as compileMatcher } from '../../../node/protocols/http/message-condition.ts';

const VALUES = { five: '5' };

function responseWith(field: unknown): CheckedResponse {
  const text = JSON.stringify({ field });
  const render: CheckedResponse['render'] = (template) => template.render(VALUES);
  return { status: 200, durationMs: 1, text, json: lazyJson(text), headers: () => ({}), random: () => 0, render };
}

const checkOf = (keys: object) => compileCheck(checkSchema.parse({ json: '$.field', ...keys }), undefined);
const USES = {
  check: (keys: object, field: unknown) => checkOf(keys).passes(responseWith(field)),
  if: (keys: object, field: unknown) =>
    compileIf(conditionSchema.parse({ value: '${field}', ...keys })).holds(VALUES, field === undefined ? {} : { field: jsonText(field) }),
  message: (keys: object, field: unknown) =>
    compileMatcher(messageConditionSchema.parse({ json: '$.field', ...keys }))(responseWith(field), VALUES, {}),
};

it.each<[object, unknown, Partial<Record<keyof typeof USES, boolean>>]>([
  [{ equals: 5 }, 5, { check: true, if: true, message: true }],
  [{ equals: '5' }, 5, { check: false, if: true, message: true }],
  [{ equals: 5 }, '5', { check: false, if: true, message: false }],
  [{ equals: true }, 'true', { check: false, if: true, message: false }],
  [{ equals: '${five | string}' }, 5, { check: false, if: true, message: true }],
  [{ equals: '${five | json}' }, '5', { check: false }],
  [{ equals: '${unset}' }, '', { check: false, if: false, message: false }],
  [{ equals: '${unset}' }, undefined, { check: true, if: false, message: false }],
  [{ contains: '${five}' }, 456, { check: true, if: true, message: true }],
  [{ contains: '${unset}' }, 'undefined', { check: false, if: false, message: false }],
  [{ contains: 'field' }, 5, { check: false, if: false, message: true }],
  [{ startsWith: '{' }, 5, { message: true }],
  [{ not: '5' }, 5, { message: false }],
  [{ not: 5 }, '5', { message: true }],
  [{ not: '${unset}' }, 5, { message: true }],
  [{ matches: '^5$' }, 5, { check: true, if: true }],
  [{ below: 1 }, ' ', { if: false }],
  [{ exists: false, equals: 5 }, undefined, { check: false, if: true }],
  [{}, null, { check: true, message: true }],
  [{}, undefined, { check: false, message: false }],
])('%j on %j keeps its released meaning', (keys, field, expected) => {
  const results = Object.entries(USES).flatMap(([use, holds]) => (use in expected ? [[use, holds(keys, field)]] : []));
  expect(Object.fromEntries(results)).toEqual(expected);
});

it('keeps the released name of a check', () => {
  expect(checkOf({ exists: true, matches: 'c', contains: 'b', equals: 'a' }).name).toBe(
    '$.field equals "a" and contains b and matches c and exists',
  );
});

it.each<[object, unknown, unknown[]]>([
  [{ equals: { id: '${five}' } }, { id: '5' }, [{ id: 5 }, undefined]],
  [{ equals: '${five}' }, 5, [6, '05', [5], undefined]],
  [{ not: '${five}' }, 6, [5, '5', undefined]],
  [{ equals: null }, null, [0, undefined]],
  [{ not: 'a' }, 'b', ['a', undefined]],
  [{ startsWith: '{"field":{' }, { field: {} }, ['a{"field":{', undefined]],
  [{ matches: '^${five}+$' }, 55, [56, undefined]],
  [{ above: -1, below: 5 }, '4.5', [-1, 5, '', null, true, [1], undefined]],
  [{ exists: false }, undefined, [null]],
])('%j works everywhere', (keys, accepted, rejected) => {
  for (const holds of Object.values(USES)) expect([accepted, ...rejected].filter((field) => holds(keys, field))).toEqual([accepted]);
});
