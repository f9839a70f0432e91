// The compliance suite for metric sources that are pulled after a run, built in or not.

import assert from 'node:assert/strict';
import type { MetricSourceData } from '../../results/schemas/analysis-types.ts';
import type { ComplianceCase } from './case.ts';
import { KEY, SAMPLE_MS, type SourceHarnessInit, type SourceSubject, startSourceHarness } from './source-harness.ts';

type Harness = Awaited<ReturnType<typeof startSourceHarness>>;
type CaseOf = (name: string, init: SourceHarnessInit, check: (harness: Harness) => Promise<void>) => ComplianceCase;

export const gapsOf = ({ missing }: MetricSourceData): string => missing.map(({ text }) => text).join('\n');
export const timesOf = ({ series }: MetricSourceData): number[] => [...new Set(series.flatMap(({ atMs }) => atMs))];

const assertGap = (reading: MetricSourceData, text: string): void =>
  assert.ok(gapsOf(reading).includes(text), `expected the gap "${text}", but got "${gapsOf(reading)}"`);

function serverCases(caseOf: CaseOf, { source }: SourceSubject): ComplianceCase[] {
  const rejectedKey = source.secrets.length === 0 ? KEY : '[secret]';
  const failures: [string, Required<SourceHarnessInit>['instead'], number][] = [
    ['no response', (response) => response.destroy(), 1],
    [`rejected (HTTP 401): bad ${rejectedKey}`, (response) => response.writeHead(401).end(`{"message":"bad ${KEY}"}`), 1],
    ['rate-limited', (response) => response.writeHead(429).end(), 3],
    ['HTTP 429', (response) => response.writeHead(429, { 'retry-after': '3600' }).end(), 1],
    ['redirects', (response) => response.writeHead(307, { location: '/login' }).end(), 1],
    ['the response is not a valid', (response) => response.end('<html>'), 1],
  ];
  let endTime = (): void => {};
  return [
    ...failures.map(([text, instead, requestCount]) =>
      caseOf(`reports the gap "${text}"`, { instead }, async ({ pull, asked }) => {
        assertGap(await pull(), text);
        assert.equal(asked.length, requestCount);
      }),
    ),
    caseOf(
      'is retried after the time in Retry-After',
      { instead: (response, count) => count === 2 && response.writeHead(429, { 'retry-after': '7' }).end() },
      async ({ pull, waitsMs }) => {
        assert.deepEqual((await pull()).missing, []);
        assert.deepEqual(waitsMs, [7000]);
      },
    ),
    caseOf(
      'is abandoned at the deadline',
      { instead: (response, count) => count === 2 && response.write('[', () => endTime()) },
      async (harness) => {
        endTime = harness.endTime;
        assert.match(gapsOf(await harness.pull()), /^too slow: did not finish within 1m.*$/);
      },
    ),
  ];
}

/** `hasClock` means that `check` returns the time of the source's server. */
export function sourceCases(subject: SourceSubject, hasClock: boolean): ComplianceCase[] {
  const caseOf: CaseOf = (name, init, check) => ({
    name,
    async run() {
      const harness = await startSourceHarness(subject, init);
      await check(harness).finally(harness.close);
    },
  });
  const clockCase = caseOf('has its clock measured', { aheadMs: 300_000 }, async ({ pull }) => {
    const reading = await pull();
    assertGap(reading, 'its clock is 5m ahead');
    assert.deepEqual(timesOf(reading), [SAMPLE_MS]);
  });
  return [
    caseOf('reports its data in run time, also with a configured clock offset', { aheadMs: -90_000 }, async ({ pull }) => {
      const reading = await pull({ clockAhead: -90_000 });
      assert.deepEqual(reading.missing, []);
      assert.deepEqual(timesOf(reading), [SAMPLE_MS]);
    }),
    caseOf('reports that it has no data for another day', {}, async ({ pull }) => {
      const reading = await pull({ clockAhead: 86_400_000 });
      assert.deepEqual([reading.series, reading.markers, gapsOf(reading)], [[], [], 'no data for the time range of the run']);
    }),
    ...(hasClock ? [clockCase] : []),
    ...(subject.respond === undefined ? [] : serverCases(caseOf, subject)),
  ];
}
