// Tests that what earlier releases stored has today's shape once it is read.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { storedReport, storedTimeline } from '../../../../node/app/report/stored-run.ts';
import { loggedProgramOf, upgradeFacts, upgradeSummary, upgradeWords } from '../../../../node/app/report/upgrade.ts';
import { factsFromJson } from '../../../../node/results/measure/facts-json.ts';
import { declaredRequestSeries } from '../../../../node/results/measure/request-series.ts';
import { keyMetrics } from '../../../../node/results/measure/sections/key-metrics.ts';
import { NOT_EVALUATED_MESSAGE } from '../../../../node/results/measure/summary-facts.ts';
import { renderSummary } from '../../../../node/results/present/terminal/summary.ts';
import { CURRENT_REVISION } from '../../../../node/results/schemas/revision.ts';
import { summarySchema } from '../../../../node/results/schemas/summary.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { loadEndpointTypes } from '../../../../node/runtime/registry/endpoint-registry.ts';
import { unwrap } from '../../../support/unwrap.ts';

const runOf = (release: string): string => join(import.meta.dirname, '../../../golden/released', release, 'run');
const read = (release: string, name: string) => JSON.parse(readFileSync(join(runOf(release), name), 'utf8'));
const types = [...(await loadEndpointTypes()).values()];

it.each([
  ['d10c96f', 1],
  ['e9befba5', 2],
  ['411175e4', 6],
  ['a6e31f57', 8],
])('finds the release %s and its revision %i in the log alone', (release, revision) => {
  const lines = readFileSync(join(runOf(release), 'entries.jsonl'), 'utf8').split('\n');
  expect(loggedProgramOf(lines)).toEqual({ version: read(release, 'summary.json').run.version, revision });
});

it("gives the log of a later program today's revision, and an empty log none", () => {
  expect(loggedProgramOf(['{"version":"9.0.0+abc"}'])).toEqual({ version: '9.0.0+abc', revision: CURRENT_REVISION });
  expect(loggedProgramOf([])).toEqual({ version: '' });
});

it('renames the flags of a recorded command, and nothing that only resembles one', () => {
  const unchanged = ['--offset', '--tag', 'note=--mark', '--max-wall-time'];
  expect(upgradeWords(['--max-wall', '1h', '--spot-share=50', ...unchanged])).toEqual([
    '--max-run-time',
    '1h',
    '--spot-percent=50',
    ...unchanged,
  ]);
});

it('recovers the fields that a summary had only in its sentences', () => {
  const stored: Summary = read('2615698b', 'summary.json');
  const error = {
    side: 'target',
    group: 'web',
    cause: 'timeout',
    count: 1,
    example: 'home at shop:443: no connection within 5 s',
  } as const;
  const { run, verdict, errors } = upgradeSummary({
    ...stored,
    run: { ...stored.run, endMessage: 'nobody judged this run: thresholds and planned load are unknown here' },
    verdict: { ...stored.verdict, reasons: [{ code: 'unplaceable', level: 'fail', message: 'no node has 900 millicores' }] },
    errors: { ...stored.errors, causes: [error] },
  });
  expect([run.endMessage, verdict.reasons[0]?.cause, errors.causes]).toEqual([
    NOT_EVALUATED_MESSAGE,
    'capacity',
    [{ ...error, fields: { stage: 'connect', address: 'shop:443', request: 'home' } }],
  ]);
});

it('gives the console the key metrics of a run without a table of requests, and no empty table', () => {
  const { summary } = storedReport(runOf('d10c96f'))!;
  summarySchema.parse(summary);
  expect(keyMetrics(summary).slice(0, 3)).toMatchObject([
    { label: 'Requests per second', value: expect.stringMatching(/^[1-9]/) },
    { label: 'p95 latency', detail: 'HTTP requests' },
    { label: 'Failure rate', detail: '0 failed' },
  ]);
  const style = { color: false, columns: 100 };
  expect(renderSummary(summary, style)).toEqual(renderSummary(read('d10c96f', 'summary.json'), style));
});

it('lists the requests of a timeline that has no list as their endpoint types declare them', () => {
  const { requests = [] } = unwrap(storedTimeline(runOf('e9befba5'))).timeline;
  expect(requests).toContainEqual(expect.objectContaining({ latency: 'http_req_duration' }));
  expect(declaredRequestSeries(types.flatMap(({ metrics }) => metrics))).toEqual(expect.arrayContaining([...requests]));
});

it('lets a fault without a recorded reach excuse losses, and names the evidence that a run lacks', async () => {
  const facts = await upgradeFacts(factsFromJson(read('2615698b', 'facts.json')).facts, async () => types);
  expect(facts).toMatchObject({ injections: [{ reach: { effect: 'any' } }], unrecorded: ['delivery-account', 'generator-delay'] });
});
