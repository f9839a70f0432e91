// Tests incidents and findings on seeded runs of a simulated system: three requests, three app servers and a database.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { httpMetrics } from '../../../../node/protocols/http/metrics.ts';
import { analyzeIncidents } from '../../../../node/results/explain/findings.ts';
import { type LogQuestion, logQuestionsOf } from '../../../../node/results/explain/log-lines.ts';
import { withServerLogs } from '../../../../node/results/explain/server-logs.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { sourceTracksOf } from '../../../../node/results/measure/signals/source-tracks.ts';
import { markdownText } from '../../../../node/results/present/outputs/markdown.ts';
import { summarySchema } from '../../../../node/results/schemas/summary.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { causeExamplesOf } from '../../../../node/stats/examples/cause-examples.ts';
import type { Example } from '../../../../node/stats/examples/example-types.ts';
import { factsOf, injectionOf, loadOf, SECONDS, T0_MS, windowsOf } from '../../../support/faults/fault-run.ts';
import { CLEAN_HEALTH } from '../../../support/results/windows.ts';

const REQUESTS = { list: 0.6, search: 0.3, join: 0.1 };
const HOSTS = ['app1', 'app2', 'app3', 'db'];
const MB = 1e6;

interface Behavior {
  users?: (second: number) => number;
  latencyMs?: (second: number, request: string, luck: number) => number;
  failureRate?: (second: number, request: string) => number;
  cause?: (request: string) => string;
  isLate?: (second: number) => boolean;
  host?: (
    second: number,
    host: string,
  ) => { memory?: number; waiting?: number; cores?: number; count?: number; errors?: number; restarts?: number; files?: number };
  injections?: ReturnType<typeof injectionOf>[];
}

const during = (second: number, from: number, to: number): boolean => second >= from && second < to;

function runOf(behavior: Behavior, seed = 1) {
  const { users = () => 40, latencyMs = () => 50, failureRate = () => 0, isLate, host: hostAt, injections = [] } = behavior;
  const { float } = createRng(seed);
  const exponential = () => -Math.log(1 - float());
  const noise = (sigma: number) => Math.exp(sigma * Math.sqrt(2 * exponential()) * Math.cos(2 * Math.PI * float()));
  const load = windowsOf('east', (second, statistics) => {
    for (const [name, share] of Object.entries(REQUESTS))
      for (let time = exponential(); time < 2 * users(second) * share; time += exponential()) {
        const hasFailed = float() < failureRate(second, name);
        const outlier = float() < 0.002 ? 5 : 1;
        statistics.trend('http_req_duration', { group: 'people', name }).record(latencyMs(second, name, float()) * noise(0.4) * outlier);
        statistics.rate('http_req_failed', { group: 'people', name }).add(hasFailed);
        if (hasFailed)
          statistics.error('target', 'people', behavior.cause?.(name) ?? 'status-500', `${name} returned 500`, { request: name });
      }
    return { load: loadOf('people', users(second)), ...(isLate?.(second) && { health: { ...CLEAN_HEALTH, tainted: ['event-loop'] } }) };
  });
  const scouts = HOSTS.flatMap((host) =>
    windowsOf(host, (second, statistics) => {
      const {
        memory = 80 * MB,
        waiting = 0,
        cores = users(second) / 400,
        count = 1,
        errors = 0,
        restarts = 0,
        files = 0.1,
      } = hostAt?.(second, host) ?? {};
      const tags = { host, process: host === 'db' ? 'postgres' : 'app' };
      statistics.trend('process_memory', tags).record(memory + (second % 4) * 5 * MB);
      statistics.trend('process_cpu', tags).record(cores * noise(0.2));
      statistics.trend('process_descriptors_used', tags).record(files);
      statistics.counter('process_restarts', tags).add(restarts);
      statistics.trend('process_count', tags).record(count);
      if (host !== 'db') statistics.trend('host_exporter_value', { host, exporter: 'app', metric: 'pool_waiting' }).record(waiting);
      if (errors > 0) statistics.counter('host_log_lines', { host, log: 'errors' }).add(errors);
      return {};
    }),
  );
  const facts = factsOf({ types: [{ type: 'http', metrics: httpMetrics }], injections });
  const aggregate = createAggregate({ isWinner: () => true, types: () => facts.types, isScout: (node) => HOSTS.includes(node) });
  for (const { node, window } of [...load, ...scouts]) addWindowToAggregate(aggregate, node, window);
  return { aggregate, facts, summary: summarize(aggregate, facts) };
}

const findingsOf = (behavior: Behavior, seed?: number) => runOf(behavior, seed).summary.findings ?? [];

const FULL_POOL: Behavior = {
  failureRate: (second, request) => (second >= 30 && request === 'list' ? 0.3 : 0),
  host: (second, host) => (second < 30 ? {} : host === 'app2' ? { waiting: 13, errors: 9 } : { cores: 0.01 }),
};

describe('a finding', () => {
  it('joins the failing request with the resource of the one host that changed, and not with the hosts that became idle', () => {
    const { summary } = runOf(FULL_POOL);
    expect(summarySchema.safeParse(summary).error).toBeUndefined();
    expect(summary.findings).toMatchObject([{ kind: 'incident', requests: ['list'], hosts: ['app2'] }]);
    expect(summary.findings?.[0]?.text).toMatch(
      /^From 00:3\d until the end \(starting at 40 users\), "list" failed with status 500 \(\d+ of [\d,]+ in that period\); work queued on app2 \(pool_waiting was 13, up from 0\)/,
    );
    expect(markdownText(summary)).toContain('- From 00:3');
  });

  it.each<Behavior>([
    { failureRate: (second) => Number(during(second, 30, SECONDS - 2)) },
    { latencyMs: (second) => (during(second, 30, SECONDS - 2) ? 900 : 50) },
  ])('ends with a clear recovery in the last seconds %#', (behavior) => {
    expect(runOf(behavior).summary.incidents).toMatchObject([{ untilMs: (SECONDS - 2) * 1000 }]);
  });

  it("does not call the failures of a backend's group those of the run", () => {
    const { aggregate, facts, summary } = runOf(FULL_POOL);
    const backends = [{ group: 'people', backend: 'app2', requests: 900, failures: 90, hasMostFailures: true }] as never;
    const textOf = () => analyzeIncidents(aggregate, facts, { ...summary, backends }).findings?.[0]?.text;
    expect(textOf()).toContain('in that period); over the whole run and all requests, backend app2 had all 90 failures');
    aggregate.groups.set('admins', aggregate.groups.get('people')!);
    expect(textOf()).toContain('over the whole run and all requests of group people, backend app2 had all 90 failures');
  });

  it.each([
    { peer: { waiting: 5 }, hosts: ['app3'] },
    { peer: { count: 0 }, hosts: ['app3', 'app1'] },
  ])('names a peer of the failing backend only for an outage: $peer', ({ peer, hosts }) => {
    const { aggregate, facts, summary } = runOf({ ...FULL_POOL, host: (second, host) => (second >= 30 && host === 'app1' ? peer : {}) });
    const backends = [
      { group: 'people', backend: 'app1', requests: 900, failures: 0 },
      { group: 'people', backend: 'app3', requests: 900, failures: 90, hasMostFailures: true },
    ] as never;
    expect(summary.findings?.[0]?.hosts).toEqual(['app1']);
    expect(analyzeIncidents(aggregate, facts, { ...summary, backends }).findings?.[0]?.hosts).toEqual(hosts);
  });

  it('does not explain a backend with a state that its peers share', () => {
    const { aggregate, facts } = runOf({ host: (_, host) => (host === 'db' ? {} : { files: 0.9 }) });
    const backends = [{ group: 'people', backend: 'app2', requests: 900, failures: 90, hasMostFailures: true }] as never;
    expect(analyzeIncidents(aggregate, facts, { backends }).findings).toMatchObject([
      { kind: 'backend', resources: [] },
      { kind: 'saturation', hosts: ['app1', 'app2', 'app3'] },
    ]);
  });

  it('cites no rise of a rate that was never measured before', () => {
    expect(findingsOf({ failureRate: () => 0.2, host: () => ({ errors: 20 }) })).toMatchObject([{ kind: 'incident', resources: [] }]);
  });

  it('keeps two incidents apart, with the larger one first', () => {
    const failureRate = (second: number, request: string) =>
      (request === 'search' && during(second, 15, 17)) || (request === 'list' && during(second, 40, 48)) ? 0.8 : 0;
    const { findings, incidents } = runOf({ failureRate }).summary;
    expect(findings?.map(({ requests }) => requests)).toEqual([['list'], ['search']]);
    expect(incidents?.map(({ atMs, untilMs, recoveryMs }) => [atMs, untilMs, recoveryMs])).toEqual([
      [15_000, 17_000, 2000],
      [40_000, 48_000, 8000],
    ]);
  });

  it('names a rare request that becomes slow, and prefers the one database to the pools of all app servers', () => {
    const [first] = findingsOf({
      latencyMs: (second, request) => (second >= 30 && request === 'join' ? 600 : 50),
      host: (second, host) => (second < 30 ? {} : host === 'db' ? { cores: 0.9 } : { waiting: 20 }),
    });
    expect(first).toMatchObject({ requests: ['join'], hosts: ['db'], resources: ['process_cpu postgres'] });
  });

  it('puts a process that is gone before its consequences, and gives the recovery time after a fault', () => {
    const [first] = findingsOf({
      injections: [injectionOf('kill-db', 30, 35)],
      failureRate: (second, request) => Number(request === 'join' && during(second, 30, 39)),
      host: (second, host) => (during(second, 30, 38) ? (host === 'db' ? { count: 0 } : { waiting: 30, errors: 3 }) : {}),
    });
    expect(first?.text).toMatch(
      /with the fault kill-db, "join" failed with status 500 \((\d+) of \1 in that period\); postgres on db was not running; recovery took 4 s/,
    );
  });

  it('reports a spike whose latency rose less than its load, with the recovery time', () => {
    const users = (second: number) => (during(second, 25, 40) ? 180 : 30);
    const { incidents } = runOf({ users, latencyMs: (second) => (during(second, 25, 45) ? 200 : 50) }).summary;
    expect(incidents).toMatchObject([{ atMs: 25_000, spike: { usualLoad: 30, peakLoad: 180 }, recoveryMs: 5000 }]);
  });

  it('reports failures that lasted all along', () => {
    expect(findingsOf({ failureRate: (_, request) => (request === 'search' ? 0.2 : 0) })).toMatchObject([{ requests: ['search'] }]);
  });

  it('finds a burst on top of usual failures', () => {
    const { incidents = [] } = runOf({ failureRate: (second) => (during(second, 40, 50) ? 0.9 : 0.05) }).summary;
    expect(incidents.map(({ atMs }) => atMs)).toContain(40_000);
  });

  it('reports a latency that rises too slowly to leave the range of the seconds before', () => {
    expect(findingsOf({ latencyMs: (second) => 50 * 1.025 ** second })[0]?.text).toMatch(/until the end .* became slow/);
  });

  it('names a large slowdown beside a few failures, and gives each request its own cause', () => {
    const [first] = findingsOf({
      latencyMs: (second, request) => (second >= 30 && request === 'list' ? 5000 : 50),
      failureRate: (second, request) => (request === 'search' ? 1 : Number(second >= 30 && request === 'join')),
      cause: (request) => (request === 'search' ? 'status-404' : 'status-500'),
    }).filter(({ requests }) => requests.includes('list'));
    expect(first?.text).toMatch(/"list" became slow/);
    expect(first?.text).not.toMatch(/"join" failed with status 404/);
  });

  it('does not blame a fault for trouble that began earlier, or long after it', () => {
    const failureRate = (second: number, request: string) =>
      Number((request === 'search' && second >= 20) || (request === 'list' && during(second, 30, 35)));
    const earlier = runOf({ injections: [injectionOf('redis', 30, 35)], failureRate }).summary.incidents;
    expect(earlier?.map(({ faults, requests }) => [...faults, ...requests.map(({ name }) => name)])).toEqual([
      ['search'],
      ['redis', 'list'],
    ]);
    const later = runOf({ injections: [injectionOf('redis', 15, 20)], failureRate: (second) => Number(during(second, 50, 55)) });
    expect(later.summary.incidents).toMatchObject([{ atMs: 50_000, faults: [] }]);
  });

  it.each([0, 4])('dates an outage from second %i, and names the process that was not running', (from) => {
    const { incidents, findings } = runOf({
      failureRate: (second) => (during(second, from, 20) ? 1 : 0.002),
      host: (second, host) => (host === 'db' && during(second, from, 20) ? { count: 0 } : {}),
    }).summary;
    expect(incidents).toHaveLength(1);
    expect(incidents?.[0]?.untilMs).toBeLessThan(30_000);
    expect(findings?.[0]?.text).toContain('postgres on db was not running');
  });

  it.each([
    [[9, 19, 29, 39, 49, 59, 69], 'every 10 s (7 times)'],
    [[9, 17, 36, 47, 66], 'this happened 5 times'],
  ])('reports stalls at %j once', (seconds, expected) => {
    const findings = findingsOf({ latencyMs: (second) => (seconds.includes(second) ? 3000 : 50) });
    expect(findings.map(({ text }) => text)).toEqual([expect.stringContaining(expected)]);
  });

  it('does not give a fault the trouble that begins after ten healthy seconds', () => {
    const failureRate = (second: number) => Number(second === 10 || during(second, 21, 25));
    const { incidents } = runOf({ injections: [injectionOf('cut', 10, 10)], failureRate }).summary;
    expect(incidents?.map(({ atMs, untilMs, faults }) => [atMs, untilMs, ...faults])).toEqual([
      [10_000, 11_000, 'cut'],
      [21_000, 25_000],
    ]);
  });

  it('names a restart shortly before the trouble', () => {
    const [first] = findingsOf({
      latencyMs: (second) => (during(second, 36, 44) ? 400 : 50),
      host: (second, host) => (host === 'app2' && second === 29 ? { restarts: 1 } : {}),
    });
    expect(first?.text).toContain('app on app2 had restarted 7 s earlier');
  });

  describe('of a descriptor limit that a ramp reaches', () => {
    const { summary } = runOf({
      users: (second) => 5 + second,
      failureRate: (second) => (second >= 50 ? 0.05 : 0),
      host: (second, host) => (host === 'app1' ? { files: Math.min(1, second / 50), errors: second >= 50 ? 9 : 0 } : {}),
    });

    it('names the limit, although it filled in proportion to the load', () => {
      expect(summary.findings?.[0]?.text).toMatch(
        /the open files of app on app1 reached their limit .*; host_log_lines.s of errors on app1 rose/,
      );
    });

    it('quotes the log in place of its rate', () => {
      const [{ host, log, atMs }] = logQuestionsOf(summary) as [LogQuestion];
      const frequentLines = [{ atMs, text: 'Too many open files $&', count: 180 }];
      const { text } = withServerLogs(summary, [{ host, log, bytes: 1, problems: [], frequentLines }]).findings![0]!;
      expect(text).toMatch(/limit \([^;]*\); the log errors on app1 had 180 lines like "Too many open files \$&"\.$/);
    });
  });

  it("measures a fault's impact on a request that stays faster than another", () => {
    const latencyMs = (second: number, request: string) =>
      request === 'search' ? 900 : during(second, 30, 42) && request === 'list' ? 170 : 20;
    const behavior = { latencyMs, injections: [injectionOf('cache', 30, 42)] };
    const { aggregate, facts } = runOf(behavior);
    const { faults, findings } = summarize(aggregate, facts);
    expect(faults?.plays[0]?.impact).toMatchObject({
      outcome: 'recovered',
      damages: [{ request: 'list', figure: 'http_req_duration p50', before: expect.closeTo(20, -1) }],
    });
    expect(findings?.[0]?.text).toMatch(/with the fault cache, "list" became slow/);
  });

  it('measures that impact soon after a cold start', () => {
    const listMs = (second: number) => (second < 2 ? 400 : during(second, 12, 17) ? 170 : 20);
    const latencyMs = (second: number, request: string) => (request === 'list' ? listMs(second) : 900);
    const { aggregate, facts } = runOf({ latencyMs, injections: [injectionOf('cache', 12, 17)] });
    const { faults } = summarize(aggregate, facts);
    expect(faults?.plays[0]?.impact?.damages).toMatchObject([{ request: 'list' }]);
  });

  it('gives the main cause of each request that it names', () => {
    const cause = (request: string) => (request === 'join' ? 'status-401' : 'status-429');
    const [first] = findingsOf({ failureRate: (second, request) => Number(second >= 30 && request !== 'search'), cause });
    expect(first?.text).toContain('"list" and "join" failed with status 429 and status 401');
  });

  it('names a leak under constant load once', () => {
    const findings = findingsOf({ host: (second, host) => (host === 'app1' ? { memory: (70 + 4.6 * second) * MB } : {}) });
    expect(findings).toMatchObject([{ kind: 'growth', hosts: ['app1'], resources: ['process_memory app'] }]);
  });

  it('names a host that differs from its peers', () => {
    const findings = findingsOf({ host: (_, host) => (host === 'app3' ? { cores: 0.7 } : {}) });
    expect(findings).toMatchObject([{ kind: 'outlier', hosts: ['app3'], resources: ['process_cpu app'] }]);
  });

  it('uses the series of a monitoring source', () => {
    const { aggregate, facts, summary } = runOf({ failureRate: FULL_POOL.failureRate });
    const atMs = Array.from({ length: SECONDS / 5 + 1 }, (_, index) => index * 5000);
    const locks = {
      name: 'locks',
      tags: { instance: 'pg:9187' },
      unit: 'count',
      atMs,
      values: atMs.map((ms) => (ms < 30_000 ? 2 : 90)),
    } as const;
    const tracks = sourceTracksOf([{ source: 'prometheus localhost', series: [locks], markers: [], missing: [] }], T0_MS, 1000);
    expect(analyzeIncidents(aggregate, facts, { ...summary, sourceTracks: tracks }).findings?.[0]?.text).toContain(
      'locks on pg:9187 rose from 2 to 90',
    );
  });
});

const HEALTHY: Record<string, Behavior> = {
  'constant load': {},
  'two users': { users: () => 1 },
  'a few responses that are always slow': { users: () => 5, latencyMs: (_, __, luck) => (luck < 0.01 ? 1500 : 50) },
  'cache misses': { users: () => 5, latencyMs: (_, __, luck) => (luck < 0.1 ? 200 : 5) },
  'chance errors': { failureRate: () => 0.003 },
  'latency that follows a ramp': { users: (second) => 5 + second, latencyMs: (second) => 25 + 2 * second },
  'steps that cost memory': { users: (second) => 10 + 20 * Math.floor(second / 15), host: (second) => ({ memory: (70 + second) * MB }) },
  'a ramp down': { users: (second) => Math.min(60, 2 * (SECONDS - second)) },
  'a spike that the target absorbs': { users: (second) => (during(second, 25, 40) ? 180 : 30) },
  'caches that warm up': {
    latencyMs: (second) => 50 + 400 * Math.exp(-second / 6),
    host: (second) => ({ memory: (300 - 230 * Math.exp(-second / 20)) * MB }),
  },
  'a late generator': { isLate: (second) => during(second, 30, 40), latencyMs: (second) => (during(second, 30, 40) ? 400 : 50) },
};

it.each(Object.entries(HEALTHY))('stays silent about %s', (_, behavior) => {
  const texts = Array.from({ length: 6 }, (_, seed) => findingsOf(behavior, seed + 1).map(({ text }) => text));
  expect(texts.flat()).toEqual([]);
});

it.each(Object.entries(HEALTHY).filter(([name]) => !/spike|late/.test(name)))(
  'a harmless fault has no effect on any request, with %s',
  (_, behavior) => {
    const outcomes = [1, 2, 3].map((seed) => {
      const { aggregate, facts } = runOf({ ...behavior, injections: [injectionOf('cache', 40, 50)] }, seed);
      return summarize(aggregate, facts).faults?.plays[0]?.impact?.damages;
    });
    expect(outcomes.flat().filter((damage) => damage?.request !== undefined)).toEqual([]);
  },
);

describe("an incident's example", () => {
  const STARTED_MS = Date.parse('2027-01-31T14:00:00Z');
  const exampleOf = (id: string): Example => {
    const [request = '', second] = id.split('@');
    const reason = { kind: 'error', side: 'target', cause: 'status-500', text: '', request } as const;
    const session = { group: 'people', type: 'http', endpointIndex: 0, node: 'east', addresses: [], events: [], omittedEvents: 0 };
    return { ...session, id, reason, startedAtUnixMs: STARTED_MS + 1000, atMs: (Number(second) - 1) * 1000, identifiers: [] };
  };
  const twice: Behavior = {
    failureRate: (second, request) => Number(request === 'list' && (during(second, 15, 20) || during(second, 40, 48))),
  };
  const overlapping: Behavior = {
    failureRate: (second, request) => Number(request === 'list' ? during(second, 20, 60) : request === 'search' && during(second, 40, 48)),
  };

  it.each<[string, Behavior, string[], (string | undefined)[]]>([
    ['is from its own time', twice, ['list@15.2', 'list@41'], ['list@15.2', 'list@41']],
    ['is missing rather than from an earlier incident', twice, ['list@15.2', 'list@30'], ['list@15.2', undefined]],
    ['is of its own request', overlapping, ['search@41', 'list@42'], ['list@42', 'search@41']],
    ['is missing rather than from an overlapping incident', overlapping, ['list@42'], ['list@42', undefined]],
  ])('%s', (_name, behavior, ids, expected) => {
    const { aggregate, facts } = runOf(behavior);
    const { incidents } = summarize(aggregate, { ...facts, startedWallMs: STARTED_MS, causeExamples: causeExamplesOf(ids.map(exampleOf)) });
    expect(incidents?.map(({ errors }) => errors[0]?.exampleId)).toEqual(expected);
  });
});
