// Tests the terminal's table of requests, in a summary and in a comparison, and how long lists are truncated.

import { describe, expect, it } from 'vitest';
import { renderComparison } from '../../../../../node/results/present/terminal/comparison.ts';
import { renderCompactSummary, renderSummary } from '../../../../../node/results/present/terminal/summary.ts';
import type { MetricSummary, RequestSummary, Summary } from '../../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../../node/results/summarize.ts';
import { sampleAggregate, sampleFacts } from '../../../../support/results/sample-run.ts';

const sample = summarize(sampleAggregate(), sampleFacts());
const { requests: _requests, ...withoutRequests } = sample;
const FORMAT = { color: false, columns: 120 };

const request = (name: string, changes: Partial<RequestSummary> = {}): RequestSummary => ({
  name,
  type: 'http',
  group: null,
  count: 100,
  ratePerS: 10,
  failed: 0,
  p50: 10,
  p95: 20,
  p99: 30,
  max: 40,
  ...changes,
});
const withRows = (rows: readonly RequestSummary[], leftOut = 0): Summary => ({ ...withoutRequests, requests: { rows, leftOut } });

/** Returns the lines of a section without its heading, with repeated spaces collapsed. */
function section(lines: readonly string[], title: string): string[] {
  const from = lines.findIndex((line) => line.trim().startsWith(title));
  if (from < 0) return [];
  return lines.slice(from + 1, lines.indexOf('', from)).map((line) => line.trim().replace(/ +/g, ' '));
}

describe('the table by request', () => {
  it('lists the groups of a request that several groups made', () => {
    const rows = [request('log in', { failed: 5, p50: null, p95: null, p99: null, max: null }), request('search')];
    const groups = [request('search', { group: 'shop', count: 60 }), request('search', { group: 'visitors', count: 40 })];
    const lines = renderSummary(withRows([...rows, ...groups]), FORMAT);
    expect([...section(lines, 'REQUESTS'), ...section(lines, 'By group').slice(1)]).toEqual([
      'count per s failed p50 p95 p99 max',
      'log in http 100 10 5 5.0 % - - - -',
      'search http 100 10 0 0 % 10.0 ms 20.0 ms 30.0 ms 40.0 ms',
      'search (shop) http 60 10 0 0 % 10.0 ms 20.0 ms 30.0 ms 40.0 ms',
      'search (visitors) http 40 10 0 0 % 10.0 ms 20.0 ms 30.0 ms 40.0 ms',
    ]);
  });

  it('computes the failure rate from evaluated requests, and omits it if none were evaluated', () => {
    const rows = [request('tried three times', { count: 300, judged: 100, failed: 100 }), request('unknown', { judged: 0 })];
    const lines = section(renderSummary(withRows(rows), FORMAT), 'REQUESTS').slice(1);
    expect(lines.map((line) => line.split(' 10.0 ms')[0])).toEqual(['tried three times http 300 10 100 100 %', 'unknown http 100 10 -']);
  });

  it('sums the rows that do not fit, without merging their percentiles', () => {
    const rows = [...Array.from({ length: 50 }, (_, page) => request(`page ${page}`)), request('7 others', { type: '', max: 99 })];
    const lines = section(renderSummary(withRows(rows, 7), FORMAT), 'REQUESTS');
    expect(lines).toHaveLength(21);
    expect(lines.at(-1)).toBe('38 others 3,200 320 0 0 % - - - 99.0 ms');
  });

  it('is compared with that of another run, even of a version without one', () => {
    const first = withRows([request('search'), request('gone')]);
    const second = withRows([request('search', { p95: 30, failed: 1 })]);
    expect(section(renderComparison(first, second, FORMAT), 'REQUESTS')).toEqual([
      'per s failed p50 p95 change p99',
      'search http 10 → 10 0 % → 1.0 % 10.0 ms → 10.0 ms 20.0 ms → 30.0 ms +50 % 30.0 ms → 30.0 ms',
      'gone http 10 → - 0 % → - 10.0 ms → - 20.0 ms → - 30.0 ms → -',
    ]);
    expect(section(renderComparison(withoutRequests, second, FORMAT), 'REQUESTS')[1]).toContain('- → 30.0 ms');
    expect(renderComparison(withoutRequests, withoutRequests, FORMAT).join()).not.toContain('REQUESTS');
  });

  it('marks an increase from zero failures, which has no percentage', () => {
    const failed = (count: number): Summary => ({
      ...withoutRequests,
      load: { ...withoutRequests.load, total: { ...withoutRequests.load.total, failed: count } },
    });
    expect(section(renderComparison(failed(0), failed(7), FORMAT), 'LOAD')).toContain('failed 0 7 new');
  });
});

it('a metric with nine groups notes that one is only in summary.json', () => {
  const known = sample.categories[0]!.metrics.find(({ metric }) => metric === 'http_req_duration')!;
  const groups = Array.from({ length: 9 }, (_, index) => ({ group: `group ${index}`, values: known.values }));
  const metrics: MetricSummary[] = [{ ...known, groups }];
  const lines = section(renderSummary({ ...sample, categories: [{ category: 'http', metrics }] }, FORMAT), 'METRICS').slice(1);
  expect([lines.length, lines.at(-2)?.slice(0, 7), lines.at(-1)]).toEqual([11, 'group 7', '… 1 more in summary.json']);
});

it("never prints one group's error with the identifier of another", () => {
  const error = { ...sample.errors.causes[0]!, group: 'first' };
  const identified = { ...error, group: 'second', exampleId: 'a1', identifier: { kind: 'requestId', value: 'id-17' } } as const;
  const textOf = (...causes: Summary['errors']['causes']) =>
    renderCompactSummary({ ...sample, errors: { ...sample.errors, causes } }, FORMAT).join();
  expect(textOf(identified, error)).toContain('id-17');
  expect(textOf(error, identified)).not.toContain('id-17');
});

it('prints an identifier with the message of its own session', () => {
  const session = { exampleId: 'a1', exampleMessage: 'returned 500', identifier: { kind: 'requestId', value: 'id-17' } } as const;
  const causes = [{ ...sample.errors.causes[0]!, example: 'returned 200', ...session }];
  const text = renderCompactSummary({ ...sample, errors: { ...sample.errors, causes } }, FORMAT).join();
  expect(text).toMatch(/returned 500.*id-17/);
  expect(text).not.toContain('returned 200');
});
