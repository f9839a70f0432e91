// Table-driven tests of the threshold syntax: parse results and error messages.

import { describe, expect, it } from 'vitest';
import {
  checkExpression,
  parseExpression,
  parseSelector,
  satisfiesThreshold,
  trivialThresholdWarning,
} from '../../../node/stats/threshold-syntax.ts';

describe('selectors', () => {
  it.each([
    ['checks', { metric: 'checks', tags: {} }],
    [' http_req_duration { group : viewers } ', { metric: 'http_req_duration', tags: { group: 'viewers' } }],
    ['x{a:1,b:two words}', { metric: 'x', tags: { a: '1', b: 'two words' } }],
    ['x{name:"GET /a:b"}', { metric: 'x', tags: { name: 'GET /a:b' } }],
    ['x{name:"log in, first", url:\'/{id}?a=b,c\',b:2}', { metric: 'x', tags: { name: 'log in, first', url: '/{id}?a=b,c', b: '2' } }],
    ['x{}', { metric: 'x', tags: {} }],
  ])('%s', (text, expected) => {
    expect(parseSelector(text)).toEqual({ ok: true, value: expected });
  });
  it.each([['9x'], ['x{'], ['x{a}'], ['x{a:}'], ['x{a:1}}'], ['x{a:1,}'], ['x{a:"1" 2,b}'], [''], ['x y']])('rejects %s', (text) => {
    expect(parseSelector(text)).toMatchObject({ ok: false, problems: [{ code: 'QUILT_THRESHOLD_SYNTAX' }] });
  });
});

describe('expressions', () => {
  it.each([
    ['p(95)<200', { name: 'p', percentile: 95 }, '<', 200],
    ['p( 99.9 ) <= 1e3', { name: 'p', percentile: 99.9 }, '<=', 1000],
    ['rate>0.99', { name: 'rate' }, '>', 0.99],
    ['count === 0', { name: 'count' }, '==', 0],
    ['med!==-1.5', { name: 'med' }, '!=', -1.5],
    ['value>=7', { name: 'value' }, '>=', 7],
    ['p95<200', { name: 'p', percentile: 95 }, '<', 200],
    ['median<200', { name: 'med' }, '<', 200],
    ['p(95) ≤ 300', { name: 'p', percentile: 95 }, '<=', 300],
    ['rate=>.99', { name: 'rate' }, '>=', 0.99],
    ['rate<0,01', { name: 'rate' }, '<', 0.01],
  ])('%s', (text, aggregation, operator, limit) => {
    expect(parseExpression(text)).toEqual({ ok: true, value: { aggregation, operator, limit } });
  });
  it.each([
    ['p<200', 'percentile'],
    ['p(0)<200', 'percentile'],
    ['p(101)<200', 'percentile'],
    ['p(0.95)<200', 'nearly the minimum'],
    ['middle<1', "unknown aggregation 'middle'"],
    ['avg(3)<1', 'takes no argument'],
    ['avg<', 'is not a valid threshold'],
    ['avg<1,000', 'could mean 1000 or 1'],
    ['avg < 10 furlongs', 'is not a valid threshold'],
    ['avg<1 and max<2', 'is not a valid threshold'],
  ])('rejects %s', (text, message) => {
    const result = parseExpression(text);
    expect(result.ok ? 'accepted' : result.problems[0]?.message).toContain(message);
  });
  it.each([
    ['p(95)<300ms', 300, 'ms'],
    ['avg < 0.5 s', 500, 'ms'],
    ['max<1.5min', 90_000, 'ms'],
    ['max<1h', 3_600_000, 'ms'],
    ['max<2MB', 2e6, 'bytes'],
    ['rate<5%', 0.05, 'percent'],
  ])('%s has its unit', (text, limit, unit) => {
    expect(parseExpression(text)).toMatchObject({ value: { limit, unit } });
  });
  it('accepts m for minutes only where it is unlikely to be a typo for ms', () => {
    expect(parseExpression('max<2m', 'fault_recovery')).toMatchObject({ value: { limit: 120_000, unit: 'ms' } });
    expect(parseExpression('max<200m', 'http_req_duration')).toMatchObject({
      problems: [{ hint: 'for a duration, write 200ms or 200min' }],
    });
  });
  it('suggests the nearest aggregation', () => {
    expect(parseExpression('maxx<1')).toMatchObject({ problems: [{ hint: 'did you mean max?' }] });
  });
});

describe('kinds', () => {
  it.each([
    ['trend', 'p', true],
    ['trend', 'rate', false],
    ['counter', 'rate', true],
    ['counter', 'avg', false],
    ['rate', 'rate', true],
    ['rate', 'count', false],
    ['gauge', 'max', true],
    ['gauge', 'p', false],
  ] as const)('a %s and %s: %s', (kind, name, isAllowed) => {
    const aggregation = name === 'p' ? { name, percentile: 95 } : { name };
    const problem = checkExpression({ name: 'm', kind, unit: 'ms' }, { aggregation, operator: '<', limit: 1 });
    expect(problem === null).toBe(isAllowed);
  });
});

describe('meaningless limits', () => {
  it.each([
    ['rate<500', 'rate', 'percent', 'write rate<1%'],
    ['rate<5ms', 'rate', 'percent', 'write rate<1%'],
    ['count<5ms', 'counter', 'count', 'write the number alone'],
    ['p(95)<5%', 'trend', 'ms', 'write the number alone'],
  ] as const)('%s of a %s', (text, kind, unit, hint) => {
    const expression = parseExpression(text);
    expect(expression.ok && checkExpression({ name: 'm', kind, unit }, expression.value)).toMatchObject({ hint });
  });
});

describe('limits that always pass', () => {
  it.each([
    ['rate<1', 'rate', '1 means 100 %, so this fails only at a rate of 100 %'],
    ['rate<100%', 'rate', null],
    ['rate<=1', 'rate', 'this threshold always passes'],
    ['rate>0', 'rate', null],
    ['count>=0', 'counter', 'this threshold always passes'],
    ['value<=1', 'gauge', null],
  ] as const)('%s of a %s', (text, kind, warning) => {
    const expression = parseExpression(text);
    expect(expression.ok && trivialThresholdWarning({ kind }, expression.value)).toBe(warning);
  });
});

describe('comparison', () => {
  it.each([
    ['<', [true, false, false]],
    ['<=', [true, true, false]],
    ['>', [false, false, true]],
    ['>=', [false, true, true]],
    ['==', [false, true, false]],
    ['!=', [true, false, true]],
  ] as const)('%s', (operator, expected) => {
    expect([1, 2, 3].map((observed) => satisfiesThreshold(operator, observed, 2))).toEqual(expected);
  });
});
