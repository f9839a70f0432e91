// Tests which examples the numbers of a report lead to, and the limits of what the report draws.

import { expect, it } from 'vitest';
import { choicesOf, findTopic, panelIdOf, topicsOf } from '../../../../../node/results/present/examples/topics.ts';
import { reportPage } from '../../../../../node/results/present/html/report-page.ts';
import { deliveryTable } from '../../../../../node/results/present/view/delivery.ts';
import { metricTables } from '../../../../../node/results/present/view/metrics.ts';
import { requestExamples } from '../../../../../node/results/present/view/requests.ts';
import type { MetricSummary } from '../../../../../node/results/schemas/summary-types.ts';
import type { Example } from '../../../../../node/stats/examples/example-types.ts';
import { analysisOf } from '../../../../support/console/page-analysis.ts';
import { demoExamples } from '../../../../support/console-demo/examples.ts';

const journey = demoExamples().find(({ id }) => id === 'slow1')!;
const pageOf = (...examples: Example[]): string => reportPage({ ...analysisOf({ points: 1 }), examples });
const failing = { kind: 'rate', pass: 1, total: 2 };
const scores = { kind: 'trend', count: 1, ratePerS: 1, min: 1.8, low: {} };

it.each([
  ['checks', {}, failing, ['check1']],
  ['checks', { check: 'has rooms' }, failing, ['check1']],
  ['checks', { check: 'has' }, failing, []],
  ['checks', {}, { ...failing, pass: 2 }, []],
  ['sip_mos', {}, scores, ['poor1']],
  ['webrtc_mos', {}, scores, []],
  ['webrtc_video_score', {}, scores, []],
])('leads from %s %j %j to %j', (metric, tags, values, expected) => {
  const summary = { metric, tags, values, unit: 'mos', help: '', groups: [] } as unknown as MetricSummary;
  const cells = metricTables([summary]).flatMap(({ rows }) => rows.flat());
  const topics = topicsOf(demoExamples());
  expect(cells.flatMap(({ examples }) => findTopic(topics, examples)?.examples[0]?.id ?? [])).toEqual(expected);
});

it('leads from the requests and streams of calls to their examples', () => {
  const call = demoExamples().find(({ id }) => id === 'rejected1')!;
  const topics = topicsOf([...demoExamples(), { ...call, id: 'late1', reason: { kind: 'slow', request: 'call setup', durationMs: 900 } }]);
  const account = { group: call.group, expectedMs: 100, deliveredMs: 50, delivered: 1, waiting: 0, stopped: 0, never: 1 };
  const queries = [
    ...(['error', 'slow'] as const).map((kind) => requestExamples(kind, { name: 'INVITE', type: 'sip' })),
    ...deliveryTable([{ ...account, stream: 'audio-in' }])
      .rows.flat()
      .flatMap(({ examples }) => examples ?? []),
  ];
  expect(queries.map((query) => findTopic(topics, query)?.examples[0]?.id)).toEqual(['rejected1', 'late1', 'poor1', 'rejected1']);
});

it('shortens think times, so that the bars stay visible', () => {
  const first = journey.events.slice(0, 2);
  const page = pageOf({ ...journey, events: [...first, ...first.map((event) => ({ ...event, atMs: event.atMs + 60_000 }))] });
  expect(page).toContain('pauses shortened');
  expect(page).toContain('margin-left:55.56%;width:44.44%');
});

it("labels a socket's message with its text, or else its size", () => {
  const message = { kind: 'message', protocol: 'websocket', direction: 'sent', summary: 'message', atMs: 0, bodyBytes: 7 } as const;
  const page = pageOf({ ...journey, events: [message, { ...message, body: '<hello>' }] });
  expect(page).toContain('>message (7 B)</span>');
  expect(page).toContain('>&lt;hello&gt;</span>');
});

it('links only to web addresses', () => {
  expect(pageOf({ ...journey, links: [{ name: 'Logs', url: 'javascript:void(0)' }] })).not.toContain('javascript:');
});

it('shows one example of each topic if all would make the page too large', () => {
  const large: Example = { ...journey, audio: { atMs: 0, mediaType: 'audio/wav', base64: 'A'.repeat(100_000) } };
  const page = pageOf(...Array.from({ length: 45 }, () => large));
  expect(page.match(/<audio/g)).toHaveLength(1);
  expect(page).toContain('44 further examples');
});

it.each([
  [{ request: 'home' }, ['timeout', 'check-failed:a']],
  [{ cause: 'check-failed' }, ['check-failed:a', 'check-failed:b']],
  [{ side: 'target', group: journey.group }, ['timeout', 'check-failed:a', 'check-failed:b']],
])('offers every cause of the errors with %j', (query, expected) => {
  const requests = Object.entries({ timeout: 'home', 'check-failed:a': 'home', 'check-failed:b': 'cart' });
  const topics = topicsOf(
    requests.map(([cause, request]) => ({ ...journey, reason: { kind: 'error', side: 'target', cause, request, text: '' } })),
  );
  const choices = choicesOf(topics).get(panelIdOf(topics, { kind: 'error', ...query })!);
  expect(choices?.map(({ title }) => title)).toEqual(expected);
});

it('says which causes lost their examples, unless the run kept none', () => {
  const analysis = analysisOf({ points: 1 });
  const causes = [{ side: 'target', group: 'users', cause: 'reset', count: 3, example: '' }] as const;
  const nodes = [{ ...analysis.summary.nodes[0]!, name: 'node-7', state: 'lost' }] as const;
  const pageWith = (setting: { keepsExamples?: true }): string =>
    reportPage({ ...analysis, summary: { ...analysis.summary, nodes, errors: { targetTotal: 3, generatorTotal: 0, causes, ...setting } } });
  expect(pageWith({ keepsExamples: true })).toContain('have no example: reset (users). The run lost node-7,');
  expect(pageWith({})).not.toContain('have no example');
});
