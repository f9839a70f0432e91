// Tests, without k6, what is derived from a script's text, options and flags, and how its exceptions are attributed.

import { runInNewContext } from 'node:vm';
import { Command } from 'commander';
import { expect, it } from 'vitest';
import { totalWithK6Flags } from '../../../../node/app/options/k6-flags.ts';
import { addRunFlags, type RunFlags } from '../../../../node/app/options/run-flags.ts';
import { maskArguments } from '../../../../node/app/options/secret-arguments.ts';
import { ExceptionAttribution } from '../../../../node/endpoints/k6/attribution.ts';
import { busyVusOf, type K6Scenario, withVuInEachSegment } from '../../../../node/endpoints/k6/executors.ts';
import { checkedStatusesIn, variablesIn } from '../../../../node/endpoints/k6/source-scan.ts';
import { renumberingSource } from '../../../../node/endpoints/k6/vu-numbers.ts';

it.each([
  ["__ENV.A + __ENV['b'] + __ENV?.C", ['A', 'C', 'b'], false],
  ['const { A, B: other, C = 1 } = __ENV;', ['A', 'B', 'C'], false],
  ["// __ENV.A\n/* __ENV.B */ get('http://h/' + __ENV.C); // __ENV.D", ['C'], false],
  ["const getEnv = (name) => __ENV[name]; getEnv('A'); role('USER');", ['A'], true],
  ["const env = __ENV; env.A; 'B' in __ENV;", ['A', 'B'], true],
  ['process.env.A', [], false],
])('finds the variables of %j', (source, names, isIndirect) => {
  expect(variablesIn([source])).toEqual({ names, isIndirect });
});

it.each([
  ['check(r, { gone: (r) => r.status === 404 })', [404]],
  ['check(r, { a: r => r.status == 200 || 409 === r.status, b: function (r) { return r.status === 401; } })', [401, 409]],
  ['check(r, { a: (r) => [200, 429].includes(r.status) })', [429]],
  ["expect(response.status, 'status').to.equal(403)", [403]],
  ['check(r, { a: (r) => r.status !== 500, b: (r) => ![502].includes(r.status), c: (r) => !(r.status === 504) })', []],
  ['check(r, { a: (r) => r.status === 200 }); if (r.status === 503) retry();', []],
])('finds the expected statuses of %s', (source, statuses) => {
  expect(checkedStatusesIn([source])).toEqual(statuses);
});

const users = (vus: number, startTime = '0s'): K6Scenario => ({ executor: 'constant-vus', vus, duration: '1s', startTime });

it.each<[string, Record<string, K6Scenario>, number[], number[]]>([
  ['a script without scenarios', {}, [2, 2, 1], [1, 4, 2, 5, 3]],
  ['concurrent scenarios', { a: users(1), b: users(1), c: users(2) }, [3, 1], [1, 3, 4, 2]],
  ['consecutive scenarios', { a: users(3), b: users(3, '1m') }, [2, 1], [1, 3, 2]],
  ['more users than expected', { a: users(3) }, [3, 2], [1, 3, 8, 2, 7]],
])('numbers the virtual users of %s', (_, scenarios, counts, expected) => {
  const numbers = counts.flatMap((count, stripe) => {
    const source = `${renumberingSource({ scenarios }, { stripe, stripes: counts.length })} __VU`;
    expect(runInNewContext(source, { __VU: 0 })).toBe(0);
    return Array.from({ length: count }, (_, index) => runInNewContext(source, { __VU: index + 1 }));
  });
  expect(numbers).toEqual(expected);
});

const arrivals: K6Scenario = { executor: 'constant-arrival-rate', rate: 300, timeUnit: '1m', duration: '2s', preAllocatedVUs: 1 };

it('estimates the work of arrivals from their rate', () => {
  expect(busyVusOf([{ ...arrivals, maxVUs: 5000 }, users(3), users(4, '5m')])).toBe(8);
});

it('gives each segment a virtual user for its arrivals', () => {
  expect(withVuInEachSegment(arrivals, 3)).toMatchObject({ preAllocatedVUs: 3, maxVUs: 3 });
  expect(withVuInEachSegment(users(1), 3)).toEqual(users(1));
});

it('lets each failure of the target explain one exception, even if its sample arrives later', () => {
  const errors: string[] = [];
  const exceptions = new ExceptionAttribution(({ side }, example) => errors.push(`${example} ${side}`));
  exceptions.addException('first', 100);
  exceptions.addException('second', 200);
  exceptions.settle(50);
  exceptions.addTargetFailure();
  exceptions.settle(200);
  expect(errors).toEqual(['first target', 'second generator']);
});

const flagsOf = (line: string): RunFlags => addRunFlags(new Command()).parse(line.split(' '), { from: 'user' }).opts<RunFlags>();

it("collects k6's flags in their order", () => {
  expect(flagsOf('-u 0 -s 1s:5 --stage=2s:0 --no-thresholds -w -e A=1 --env B=2')).toMatchObject({
    vus: 0,
    k6Flags: ['--stage=1s:5', '--stage=2s:0', '--no-thresholds', '--throw'],
    variable: { A: '1', B: '2' },
  });
});

it('applies --vus and --duration to any scenario, and names what replaces the other flags', () => {
  expect(totalWithK6Flags({}, flagsOf('-u 5 -d 1m'))).toMatchObject({ value: { endpoints: 5, for: 60_000 } });
  expect(totalWithK6Flags({}, flagsOf('--rps 5'))).toMatchObject({ problems: [{ hint: expect.stringContaining('use --rate') }] });
});

it('masks a secret after --env', () => {
  const masked = maskArguments(['--env', 'PIN=1234', '--env=PIN=1234'], { values: ['1234'], variables: ['PIN'] });
  expect(masked).toEqual(['--env', 'PIN=...', '--env=PIN=...']);
});
