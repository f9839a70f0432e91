// The metric by which code declares a status as intended. A check in code runs after its request has been counted in
// `http_req_failed`, so the built-in verdict rules subtract this count.

import type { MetricDeclaration } from '../stats-types.ts';

export const INTENDED_REQUESTS: MetricDeclaration = {
  name: 'http_reqs_intended',
  kind: 'counter',
  unit: 'count',
  help: 'requests that count in http_req_failed, but whose status a check expects',
  tags: ['name'],
};
