// Tests the roles that metrics get from their names, and that built-in metrics declare theirs.

import { resolve } from 'node:path';
import { expect, it } from 'vitest';
import { readFacts } from '../../../node/app/report/rebuild-report.ts';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { MEETING_METRICS } from '../../../node/stats/metrics/meeting-metrics.ts';
import { PICTURE_METRICS } from '../../../node/stats/metrics/picture-metrics.ts';
import { withRolesByName } from '../../../node/stats/metrics/roles-by-name.ts';
import { declaredMetrics } from '../../../tools/docs/endpoints.ts';

it('adds nothing to a built-in metric, so that a run has the same summary when it is read again', async () => {
  const metrics = [...[...(await loadEndpointTypes()).values()].flatMap(declaredMetrics), ...MEETING_METRICS, ...PICTURE_METRICS];
  expect(metrics.map(withRolesByName)).toEqual(metrics);
});

it('applies only where a declaration states nothing', () => {
  const metric = { name: 'frames_lost', kind: 'rate', unit: 'percent', help: '' } as const;
  expect(withRolesByName(metric).measures).toBe('loss');
  expect(withRolesByName({ ...metric, measures: 'freezes' }).measures).toBe('freezes');
});

it('gives the declarations of a stored run their roles', async () => {
  const { known } = await readFacts(resolve(import.meta.dirname, '../../golden/released/e9befba5/run'));
  const metrics = known?.facts.types.flatMap((type) => type.metrics);
  expect(metrics).toContainEqual(expect.objectContaining({ name: 'http_req_duration', measures: 'responses' }));
  expect(metrics).toContainEqual(expect.objectContaining({ name: 'sip_call_failed', startedBy: 'sip_calls' }));
});
