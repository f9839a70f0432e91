// Pins phrases that releases stored or published as identifiers. Scripts and stored runs depend on their exact words.

import { expect, it } from 'vitest';
import { throughputName } from '../../../node/results/explain/trend/watched-metrics.ts';

it('a throughput series has its released name', () => {
  expect(throughputName('http_req_duration')).toBe('http answers/s');
  expect(throughputName('hls_req_duration')).toBe('hls answers/s');
});
