// Tests what failures are said to have in common, from the workers' counters to the sentence.

import { describe, expect, it } from 'vitest';
import { createRedactor } from '../../../../node/base/redactor.ts';
import { createRng } from '../../../../node/base/rng.ts';
import { MASK } from '../../../../node/base/secrets.ts';
import type { SipResponse } from '../../../../node/protocols/sip/codec/message.ts';
import { parseSip } from '../../../../node/protocols/sip/codec/parse.ts';
import { SipCallRoute } from '../../../../node/protocols/sip/endpoint/call-route.ts';
import { commonFactorsOf, commonFactorText } from '../../../../node/results/explain/errors/common-factors.ts';
import { type Aggregate, addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { type Attempts, addAttemptRow } from '../../../../node/results/measure/attempts.ts';
import { dashboardView } from '../../../../node/results/present/live/dashboard-view.ts';
import { errorsSummarySchema } from '../../../../node/results/schemas/summary-sections.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { AttemptCounters } from '../../../../node/runtime/worker/attempt-counters.ts';
import { ATTEMPT_ROW, type AttemptRoute, transportLabels } from '../../../../node/stats/attempt-rows.ts';
import { isAdditive } from '../../../../node/stats/merged-rows.ts';
import { NODES, simulateCalls, TARGETS } from '../../../support/results/failing-targets.ts';
import { sampleAggregate, sampleDashboardFacts, sampleFacts } from '../../../support/results/sample-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const health = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };
const createCounters = () => new AttemptCounters('phones', createRedactor(['hunter2']));

type Calls = (index: number) => { fails: boolean; user?: number; node?: number; meeting?: number; route?: AttemptRoute | undefined };

function aggregateOf(calls: Calls): Aggregate {
  const counters = NODES.map(createCounters);
  for (let index = 0; index < 400; index++) {
    const { fails, user = index, node = 0, meeting = -1, route } = calls(index);
    counters[node]!.count({ endpointIndex: user, meetingIndex: meeting }, 'call', fails, route);
  }
  const aggregate = createAggregate({ isWinner: () => true });
  const window = { number: 1, startMs: 0, durationMs: 1000, errors: [], load: [], health };
  for (const [index, { node }] of NODES.entries())
    addWindowToAggregate(aggregate, node, { ...window, series: counters[index]!.takeRows() });
  return aggregate;
}

const textOf = (calls: Calls): string => commonFactorsOf(aggregateOf(calls), NODES).map(commonFactorText).join();
const server = (index: number, scope = 'a.test'): AttemptRoute => ({
  labels: [{ dimension: 'server', value: `10.0.0.${index % 4}`, scope }],
});
const badServer: Calls = (n) => ({ fails: n % 8 === 3, route: server(n) });

it.each<[string, Calls]>([
  ['all 50 failed calls went to server 10.0.0.3, which received 25.0 % of the calls (phones)', badServer],
  ['came from node n1,', (n) => ({ fails: n % 4 === 1, node: n % 4 })],
  ['came from region west,', (n) => ({ fails: n % 4 > 1, node: n % 4 })],
  ['were in meeting 7,', (n) => ({ fails: n % 20 === 7, meeting: n % 20, node: n % 4, route: server(n) })],
  ['went to server 10.0.0.1,', (n) => ({ fails: n % 4 === 1, meeting: n % 20, route: server(n) })],
  ['were assigned to transport tcp,', (n) => ({ fails: n < 30, route: { labels: transportLabels(n < 50 ? 'tcp' : 'udp') } })],
])('says: %s', (text, calls) => expect(textOf(calls)).toContain(text));

const connections = [0, 1, 2, 3].map((index) => server(index));
it.each<[string, Calls]>([
  ['a few failures', (n) => ({ fails: n % 100 === 0, route: server(n) })],
  ['one user', (n) => ({ fails: n % 4 === 0 || n % 41 === 0, user: n % 4 === 0 ? 0 : n, node: n % 4, route: server(n) })],
  ['one connection', (n) => ({ fails: n % 4 === 0, node: n % 4, route: connections[n % 4] })],
  ['a request that has only one server', (n) => ({ fails: n % 4 === 0, route: server(n, n % 4 === 0 ? 'login.test' : 'a.test') })],
  ['a group in one region', (n) => ({ fails: n < 100, node: n % 2 })],
  ['failures whose server is mostly unknown', (n) => (n < 200 ? { fails: true } : badServer(n))],
  ['a total outage', (n) => ({ fails: true, node: n % 4, meeting: n % 20, route: server(n) })],
])('is silent about %s', (_, calls) => expect(textOf(calls)).toBe(''));

it('is silent about random failures', () => {
  const { float } = createRng(1);
  const texts = Array.from({ length: 200 }, (_, trial) =>
    textOf((n) => ({ fails: float() < trial / 1000, node: Math.floor(n / 100), meeting: n % 25, route: server(n) })),
  );
  expect(texts.join('')).toBe('');
});

it.each(TARGETS)('for %s, names "%s"', (_, expected, target) => {
  const factors = commonFactorsOf(simulateCalls(target), NODES);
  expect(factors.map(({ dimension, values }) => `${dimension} ${values}`).join()).toBe(expected);
});

it('counts all calls of a meeting when thousands of meetings end in one second', () => {
  const aggregate = simulateCalls(({ index }) => ({ failureRate: Number(index >= 3570), meeting: Math.min(index, 3540), holdSeconds: 60 }));
  expect(commonFactorsOf(aggregate, NODES)).toMatchObject([{ values: ['3540'], failures: 30, attempts: 60 }]);
});

it('bounds the times of failures, whatever the order of the windows', () => {
  const series = [{ metric: ATTEMPT_ROW.all, tags: { group: 'phones', unit: 'call' }, data: { kind: 'rate', pass: 1, total: 1 } }] as const;
  const seconds = Array.from({ length: 600 }, (_, second) => second);
  const [forward, backward] = [seconds, seconds.toReversed()].map((order) => {
    const attempts: Attempts = new Map();
    for (const second of order) addAttemptRow(attempts, 'id0', second * 1000, series[0]);
    return attempts.get('phones call')?.failureTimes.counts;
  });
  expect([...forward!.values()]).toEqual(new Array(150).fill(4));
  expect(backward).toEqual(forward);
});

it('names a bad node in one note only', () => {
  const aggregate = simulateCalls(({ node }) => ({ failureRate: Number(node === 1) }));
  const facts = sampleFacts({ nodes: NODES.map((node) => ({ ...sampleFacts().nodes[0]!, ...node })) });
  const codesOfNotes = (): string[] =>
    summarize(aggregate, facts).verdict.reasons.flatMap(({ code, message }) => (/n1(,| had)/.test(message) ? code : []));
  expect(codesOfNotes()).toEqual(['remarks']);
  const errors = [{ side: 'target', group: 'phones', cause: 'refused', count: 900, example: '' }] as const;
  addWindowToAggregate(aggregate, 'id1', makeWindow({ number: 62, startMs: 30_000, errors }));
  expect(codesOfNotes()).toEqual(['node-trouble']);
  expect(summarize(aggregate, facts).errors.commonFactors).toMatchObject([{ values: ['n1'] }]);
});

it('names a bad meeting instead of its node, live and in the summary, but still names the node for its own errors', () => {
  const aggregate = simulateCalls(({ index }) => ({ failureRate: Number(index % 20 === 5), meeting: index % 20, node: index % 4 }));
  const errors = [
    { side: 'target', group: 'phones', cause: 'refused', count: 180, example: '' },
    { side: 'generator', group: 'phones', cause: 'sockets-exhausted', count: 180, example: '' },
  ] as const;
  addWindowToAggregate(aggregate, 'id1', makeWindow({ number: 62, startMs: 30_000, errors }));
  const facts = sampleFacts({ nodes: NODES.map((node) => ({ ...sampleFacts().nodes[0]!, ...node })) });
  const liveFacts = { ...sampleDashboardFacts(), nodeNames: new Map(NODES.map(({ node, name }) => [node, name])) };
  for (const findings of [summarize(aggregate, facts).verdict.reasons, dashboardView(aggregate, liveFacts).troubles]) {
    const text = JSON.stringify(findings);
    expect(text).toContain('all 180 failed calls were in meeting 5,');
    expect(text.match(/had all of the '.*?'/g)).toEqual(["had all of the 'sockets-exhausted'"]);
  }
});

it('adds a note and fields to the summary, but no metric and no other verdict', () => {
  const { attempts = new Map(), series, timeline } = aggregateOf(badServer);
  expect([series.size, timeline.traces.size]).toEqual([0, 0]);
  const { verdict, errors } = summarize({ ...sampleAggregate(), attempts }, sampleFacts());
  expect(verdict.exitCode).toBe(summarize(sampleAggregate(), sampleFacts()).verdict.exitCode);
  expect(verdict.reasons).toContainEqual({ code: 'remarks', level: 'note', message: expect.stringContaining(textOf(badServer)) });
  expect(errorsSummarySchema.parse(errors).commonFactors).toMatchObject([{ values: ['10.0.0.3'], failures: 50, attempts: 100 }]);
});

it('bounds and masks the rows, and keeps only the total with its node', () => {
  const counters = createCounters();
  for (let index = 0; index < 1000; index++) {
    const labels = [{ dimension: 'backend', value: `hunter2-${index}`, scope: 'hunter2' }] as const;
    counters.count({ endpointIndex: index, meetingIndex: -1 }, 'call', false, { labels });
  }
  const rows = counters.takeRows();
  expect(rows).toHaveLength(257);
  expect(JSON.stringify(rows)).not.toContain('hunter2');
  expect(rows.filter((row) => !isAdditive(row))).toMatchObject([{ metric: ATTEMPT_ROW.all, data: { total: 1000 } }]);
  expect(counters.takeRows()).toEqual([]);
});

describe('behind a SIP proxy', () => {
  const HEAD = 'Via: SIP/2.0/UDP a;branch=z9hG4bK1\r\nFrom: <sip:a@a>;tag=1\r\nTo: <sip:b@b>;tag=2\r\nCall-ID: 1\r\nCSeq: 1 INVITE';
  type Response = readonly [status: number, header: string, body?: string];
  function call(fails: boolean, ...responses: Response[]): ReturnType<Calls> {
    const route = new SipCallRoute('sip:proxy.test');
    route.noteNextHop('10.9.9.9');
    for (const [status, header, body = ''] of responses) {
      const parsed = parseSip(Buffer.from(`SIP/2.0 ${status} X\r\n${HEAD}\r\n${header}\r\nContent-Length: ${body.length}\r\n\r\n${body}`));
      route.noteResponse((parsed.ok && parsed.message) as SipResponse);
    }
    return { fails, route };
  }
  const identity = (n: number): string => `Contact: <sip:room@10.0.0.${n % 4}:5060>\r\nServer: media-${n % 4}`;
  const answered = (n: number) => call(false, [200, identity(n)]);

  it.each<[string, Response[]]>([
    ['10.0.0.1', [[500, 'Warning: 399 10.0.0.1:5060 "full"']]],
    ['media-1', [[500, 'Server: media-1']]],
    [`media-1 token=${MASK}`, [[500, 'Server: media-1 token=f00dcafe1234']]],
    ['10.0.0.1', [[200, 'Contact: <sip:10.9.9.9>', 'v=0\r\nc=IN IP4 10.0.0.1\r\n']]],
    [
      '10.0.0.1',
      [
        [180, identity(1)],
        [408, 'Server: kamailio'],
      ],
    ],
  ])('names %s from %j', (name, responses) => {
    expect(textOf((n) => (n % 4 === 1 ? call(true, ...responses) : answered(n)))).toContain(`went to backend ${name},`);
  });

  it.each([
    'Subject: no clue',
    'Server: kamailio',
    'Warning: 399 10.9.9.9 "x"',
    'Warning: 392 10.8.8.8 "x"',
    'Warning: 399 192.168.0.N "x"',
  ])('is silent about evenly spread rejections with %s', (header) =>
    expect(textOf((n) => (n < 80 ? call(true, [500, header.replace('N', String(n % 4))]) : answered(n)))).toBe(''),
  );
});

it('says that an address that only rejects calls may be the proxy', () => {
  const counts = { attempts: 80, failures: 80, attemptsTotal: 800, failuresTotal: 80 };
  expect(commonFactorText({ group: 'phones', unit: 'call', dimension: 'backend', values: ['10.8.8.8'], ...counts })).toContain(
    '10.0 % of the calls; no call succeeded there, so it may also be an address of the proxy (phones)',
  );
});
