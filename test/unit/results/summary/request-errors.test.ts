// Tests that the errors of a summary name the requests that had them, each with its own example.

import { expect, it } from 'vitest';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { findTopic, topicsOf } from '../../../../node/results/present/examples/topics.ts';
import { renderCompactSummary, renderSummary } from '../../../../node/results/present/terminal/summary.ts';
import { requestExamples } from '../../../../node/results/present/view/requests.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { causeExamplesOf } from '../../../../node/stats/examples/cause-examples.ts';
import type { Example } from '../../../../node/stats/examples/example-types.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const exampleOf = (request: string | undefined): Example => ({
  id: request ?? 'unnamed',
  reason: { kind: 'error', side: 'target', cause: 'status-500', text: `${request} returned 500`, ...(request && { request }) },
  group: 'viewers',
  type: 'websocket',
  endpointIndex: 0,
  node: 'a',
  startedAtUnixMs: 0,
  atMs: 0,
  addresses: [],
  identifiers: [{ kind: 'requestId', value: `id-of-${request}` }],
  events: [],
  omittedEvents: 0,
});
const examples = ['search', 'list', undefined].map(exampleOf);

it('does not blame the first request for the failures of a later one', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  for (const [index, [request, count]] of Object.entries({ search: 12, list: 237 }).entries()) {
    const statistics = createStatistics();
    for (let each = 0; each < count; each++) statistics.error('target', 'viewers', 'status-500', `${request} returned 500`, { request });
    addWindowToAggregate(aggregate, 'a', { ...makeWindow({ number: index + 1 }), ...statistics.snapshot() });
  }
  const summary = summarize(aggregate, sampleFacts({ causeExamples: causeExamplesOf(examples) }));
  expect(summary.errors.causes).toMatchObject([{ count: 249, exampleId: 'list', requests: [{ count: 237 }, { count: 12 }] }]);
  const format = { columns: 120, color: false };
  expect(renderCompactSummary(summary, format).join('\n')).toMatch(/249 errors.*, such as: list returned 500; Request ID id-of-list/);
  expect(renderSummary(summary, format).join('\n')).toMatch(/list \(237\), search \(12\).*id-of-list.*id-of-search/s);
});

it.each([
  ['list', 'list'],
  ['search (polling)', 'search'],
  ['connect', 'unnamed'],
])('leads from the failures of %s to the example %s', (name, id) => {
  expect(findTopic(topicsOf(examples), requestExamples('error', { name, type: 'websocket' }))?.examples).toMatchObject([{ id }]);
});
