// Tests the generated `traceparent` headers, their HTTP/2 encoding, the choice of an error's example, and validation.

import { expect, test } from 'vitest';
import { endpointType as http } from '../../../../node/endpoints/http/index.ts';
import { endpointType as sip } from '../../../../node/endpoints/sip/index.ts';
import { RequestHeaderEncoder } from '../../../../node/protocols/http/codec/http2/headers.ts';
import { startTrace } from '../../../../node/protocols/http/trace-context.ts';
import { traceText } from '../../../../node/results/present/view/errors.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';
import { keptSample } from '../../../../node/stats/error-sample.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';

test.each([0, 0.01, 0.5, 1])('samples a fraction of %d, and repeats no ID', (sampling) => {
  const count = 20_000;
  const headers = Array.from({ length: count }, () => startTrace({ sampling }));
  expect(headers.filter((header) => !/^00-[\da-f]{32}-[\da-f]{16}-0[01]$/.test(header))).toEqual([]);
  expect(new Set(headers.flatMap((header) => header.split('-').slice(1, 3))).size).toBe(2 * count);
  const sampled = headers.filter((header) => header.endsWith('-01')).length;
  const standardDeviation = Math.sqrt(count * sampling * (1 - sampling));
  expect(Math.abs(sampled - count * sampling)).toBeLessThanOrEqual(7 * standardDeviation);
});

test('leaves the HPACK table unchanged', () => {
  const encoder = new RequestHeaderEncoder();
  const head = { method: 'GET', scheme: 'http', authority: 'a.test', path: '/', fields: ['user-agent', 'quilt-swarm'] };
  encoder.encode(head, null);
  const indexed = encoder.encode(head, null);
  for (let index = 0; index < 100; index++) {
    const traceparent = startTrace({ sampling: 1 });
    expect(encoder.encode({ ...head, traceparent }, null).includes(traceparent)).toBe(true);
    expect(encoder.encode(head, null)).toEqual(indexed);
  }
});

test('prefers a sampled request as the example, and marks any other', () => {
  const unsampled = { example: 'a', fields: { traceparent: startTrace({ sampling: 0 }) } };
  const sampled = { example: 'b', fields: { traceparent: startTrace({ sampling: 1 }) } };
  const statistics = createStatistics();
  for (const { example, fields } of [unsampled, sampled, unsampled]) statistics.error('target', 'users', 'timeout', example, fields);
  expect(statistics.snapshot().errors).toMatchObject([{ count: 3, ...sampled }]);
  expect([keptSample(unsampled, sampled), keptSample(sampled, unsampled)]).toEqual([sampled, sampled]);
  expect(traceText(unsampled.fields)).toMatch(/^[\da-f]{32} \(not sampled\)$/);
  expect(traceText({ traceparent: '<b>' })).toBe('');
});

const load = { endpoints: 1, shape: [{ step: 1, for: '1s' }] };
const phones = { type: 'sip', load, behavior: { server: 'sip:a.test', call: 'sip:1@a.test' } };
const users = { type: 'http', load, behavior: { requests: [{ url: 'http://a.test/' }] } };

test.each([
  [{ sampling: '1%' }, { phones, users }, { value: { notes: [] } }],
  [{ sampling: '1%' }, { phones }, { value: { notes: [{ message: expect.stringContaining('traceparent header: phones (sip)') }] } }],
  [{ sampling: 0.01 }, { users }, { problems: [{ hint: 'write it as a percentage: 2%' }] }],
  [{ sampling: '101%' }, { users }, { problems: [{ message: 'at most 100%' }] }],
  [true, { users }, { problems: [{ hint: 'write traceContext: { sampling: 1% }' }] }],
])('validates %j (case %#)', (traceContext, groups, expected) => {
  const text = JSON.stringify({ name: 'a', traceContext, groups });
  expect(parseScenario(text, 'a.yaml', { variables: {}, endpointTypes: [http, sip] })).toMatchObject(expected);
});
