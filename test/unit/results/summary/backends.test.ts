// Tests the results by backend from the worker's counters to the summary, with simulated load balancers.

import { describe, expect, it } from 'vitest';
import { createRedactor } from '../../../../node/base/redactor.ts';
import { createRng } from '../../../../node/base/rng.ts';
import { fieldsOf } from '../../../../node/protocols/http/codec/http1.ts';
import { backendNotes, summarizeBackends } from '../../../../node/results/explain/errors/backends.ts';
import { commonFactorsOf, commonFactorText } from '../../../../node/results/explain/errors/common-factors.ts';
import { type Aggregate, addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { renderCompactSummary } from '../../../../node/results/present/terminal/summary.ts';
import { backendsSummarySchema } from '../../../../node/results/schemas/summary-sections.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { AttemptCounters } from '../../../../node/runtime/worker/attempt-counters.ts';
import { BackendCounters } from '../../../../node/runtime/worker/backend-counters.ts';
import { sampleAggregate, sampleFacts } from '../../../support/results/sample-run.ts';

const SECONDS = 30;
const USERS = 30;
const health = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };

interface Attempt {
  readonly user: number;
  readonly request: string;
  readonly second: number;
  /** 0 to 2, at random. */
  readonly pick: number;
  readonly random: () => number;
}
type Target = (attempt: Attempt) => { backend?: number | string | null; factor?: number; fails?: boolean; lines?: string };

function simulate(
  target: Target,
  { seed = 1, workers = 1, seconds = SECONDS, header = undefined as string | false | undefined } = {},
): Aggregate {
  const random = createRng(seed).float;
  const redactor = createRedactor(['hunter2']);
  const aggregate = createAggregate({ isWinner: () => true });
  // All users share one HTTP/2 connection.
  const route = { labels: [] };
  for (let worker = 0; worker < workers; worker++) {
    const attempts = new AttemptCounters('web', redactor);
    const backends = new BackendCounters('web', redactor, header);
    for (let second = 0; second < seconds; second++) {
      for (let index = 0; index < 2 * USERS; index++) {
        const [user, request, pick] = [index % USERS, index < USERS ? 'list' : 'search', Math.floor(random() * 3)];
        const { backend = pick, factor = 1, fails = false, lines = '' } = target({ user, request, second, pick, random });
        const line = backend === null ? '' : `X-Served-By: ${typeof backend === 'number' ? `app${backend}` : backend}\r\n`;
        const head = `HTTP/1.1 200 OK\r\n${line}${lines}`;
        const serviceMs = 100 * factor * Math.exp(random() + random() - 1);
        attempts.count({ endpointIndex: user, meetingIndex: -1 }, 'request', fails, route);
        backends.count(user, request, fails, { status: 200, head, headers: fieldsOf(head), serviceMs });
      }
      const series = [...attempts.takeRows(), ...backends.takeRows()];
      const window = { number: second + 1, startMs: second * 1000, durationMs: 1000, errors: [], load: [], health, series };
      addWindowToAggregate(aggregate, `node${worker}`, window);
    }
  }
  return aggregate;
}

const rowsOf = (aggregate: Aggregate) => summarizeBackends(aggregate, { commonFactors: commonFactorsOf(aggregate, []) });
const notesOf = (aggregate: Aggregate): string =>
  [...commonFactorsOf(aggregate, []).map(commonFactorText), ...backendNotes(rowsOf(aggregate))].join('\n');
const SEEDS = [1, 2, 3, 4, 5];

it.each<[string, RegExp, Target]>([
  ['some failures', /^all \d+ failed requests went to backend app1, which/, (a) => ({ fails: a.pick === 1 && a.random() < 0.1 })],
  ['one dead backend of two', /backend app1, .* may also be a name of the proxy/, (a) => ({ backend: a.pick % 2, fails: a.pick === 1 })],
  [
    'a slow backend',
    /^backend app2 was slower .* p50 .* also slower for 1 other request \(web\)$/,
    (a) => ({ factor: a.pick === 2 ? 2 : 1 }),
  ],
  [
    'one slow request',
    /^backend app2 .* p50 of search .* elsewhere \(web\)$/,
    (a) => ({ factor: a.pick === 2 && a.request === 'search' ? 3 : 1 }),
  ],
  ['stalls', /^backend app0 .* p95 of/, (a) => ({ factor: a.pick === 0 && a.random() < 0.15 ? 10 : 1 })],
  ['slow sticky sessions', /^backend app0 /, (a) => ({ backend: a.user % 2, factor: a.user % 2 === 0 ? 8 : 1 })],
])('names the backend with %s', (_, note, target) => {
  for (const seed of SEEDS) expect(notesOf(simulate(target, { seed }))).toMatch(note);
});

/** app0 gets most of the searches. */
const skewed = ({ request, random, pick }: Attempt): number => (request === 'search' && random() < 0.9 ? 0 : pick);

it.each<[string, Target]>([
  ['equal backends', (a) => ({ fails: a.random() < 0.02, factor: a.random() < 0.05 ? 20 : 1 })],
  ['a cache that hits half of the time', (a) => ({ factor: a.random() < 0.5 ? 10 : 1 })],
  ['a slow request that one backend gets most of', (a) => ({ backend: skewed(a), factor: a.request === 'search' ? 10 : 1 })],
  ['a failing request that one backend gets most of', (a) => ({ backend: skewed(a), fails: a.request === 'search' && a.random() < 0.3 })],
  ['one bad user with a sticky session', (a) => ({ backend: a.user % 3, fails: a.user === 4, factor: a.user === 5 ? 30 : 1 })],
  ['a backend that is added at the peak', (a) => ({ backend: a.second < 20 ? a.pick % 2 : a.pick, factor: a.second < 20 ? 1 : 5 })],
  ['one fast backend', (a) => ({ factor: a.pick === 0 ? 0.2 : 1 })],
  ['a difference of a few milliseconds', (a) => ({ factor: a.pick === 0 ? 0.03 : 0.01 })],
])('is silent about %s', (_, target) => {
  for (const seed of SEEDS) expect(notesOf(simulate(target, { seed }))).toBe('');
});

describe('the table', () => {
  it('accounts for every request, also without the header', () => {
    const rows = rowsOf(simulate(({ user }) => (user === 0 ? { backend: null, fails: true } : { backend: user % 2 })));
    expect(backendsSummarySchema.parse(rows)).toMatchObject([
      { backend: 'app0', requests: 840, failures: 0, p50: expect.closeTo(100, -1.3) },
      { backend: 'app1', requests: 900, failures: 0 },
      { rest: 'unnamed', requests: 60, failures: 60, p50: null },
    ]);
  });

  it.each([
    [undefined, ['pod']],
    ['x-SHARD', ['s1']],
    [false, []],
  ] as const)('reads the header %s', (header, names) => {
    const aggregate = simulate(() => ({ lines: 'X-Shard: s1\r\nX-Pod-Name:  pod \r\n' }), { header });
    expect(rowsOf(aggregate).map(({ backend }) => backend)).toEqual(names);
  });

  it.each([
    [1, 101],
    [25, 1],
  ])('is bounded if each response has another value, with %i workers', (workers, rowCount) => {
    const aggregate = simulate(({ random }) => ({ backend: String(random()) }), { workers, seconds: 2 });
    const rows = rowsOf(aggregate);
    expect([rows.length, rows.at(-1)?.rest]).toEqual([rowCount, 'overflow']);
    expect(rows.reduce((sum, { requests }) => sum + requests, 0)).toBe(workers * 2 * USERS * 2);
    expect(notesOf(aggregate)).toMatch(/^there are too many backends/);
  });

  it('masks a secret before it cuts a long value', () => {
    const [row] = rowsOf(simulate(() => ({ backend: `${'a '.repeat(37)}hunter2 ${'b'.repeat(5000)}` })));
    expect(row?.backend).toHaveLength(80);
    expect(row?.backend).not.toContain('hunt');
  });

  it('is in the short summary only if a backend stands out, and without control characters', () => {
    const textOf = (factor: number): string => {
      const { attempts = new Map() } = simulate(({ pick }) => (pick === 0 ? { backend: 'a\x1b[2Jb', factor } : {}));
      return renderCompactSummary(summarize({ ...sampleAggregate(), attempts }, sampleFacts()), { columns: 100, color: false }).join('\n');
    };
    expect(textOf(1)).not.toContain('BACKENDS');
    expect(textOf(3)).toMatch(/BACKENDS.*\n.*\n +web +a.\[2Jb .* slow\n/);
    expect(textOf(3)).not.toContain('\x1b');
  });
});
