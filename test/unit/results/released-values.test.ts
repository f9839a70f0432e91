// Pins phrases that releases stored or published as identifiers. Scripts and stored runs depend on their exact words.

import { expect, it } from 'vitest';
import { isNotEvaluatedMessage, NOT_EVALUATED_MESSAGE } from '../../../node/app/report/rebuild-report.ts';
import { throughputName } from '../../../node/results/explain/trend/watched-metrics.ts';

it('a throughput series has its released name', () => {
  expect(throughputName('http_req_duration')).toBe('http answers/s');
  expect(throughputName('hls_req_duration')).toBe('hls answers/s');
});

it('a run that was never evaluated is recognized by its current and its released end message', () => {
  expect(isNotEvaluatedMessage(NOT_EVALUATED_MESSAGE)).toBe(true);
  expect(isNotEvaluatedMessage('nobody judged this run: thresholds and planned load are unknown here')).toBe(true);
  expect(isNotEvaluatedMessage('passed')).toBe(false);
});
