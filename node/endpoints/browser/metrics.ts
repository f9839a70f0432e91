// What is measured of a page. Its peer connections go into the metrics that light participants have.

import type { MetricDeclaration } from '../../report/stats-types.ts';
import { peerMetrics } from '../../webrtc/metrics.ts';

export const browserMetrics: readonly MetricDeclaration[] = [
  {
    name: 'browser_step_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'how long a step took',
    tags: ['name'],
    requests: { by: 'name', failed: 'browser_step_failed' },
  },
  { name: 'browser_step_failed', kind: 'rate', unit: 'percent', help: 'share of steps that failed', tags: ['name'] },
  { name: 'browser_start', kind: 'trend', unit: 'ms', help: "from when a life was due until it had an empty page: the generator's doing" },
  { name: 'browser_web_vital_ttfb', kind: 'trend', unit: 'ms', help: 'time to the first byte of a page' },
  { name: 'browser_web_vital_fcp', kind: 'trend', unit: 'ms', help: 'first contentful paint' },
  { name: 'browser_web_vital_lcp', kind: 'trend', unit: 'ms', help: 'largest contentful paint' },
  { name: 'browser_web_vital_inp', kind: 'trend', unit: 'ms', help: 'the slowest interaction with a page, until the next paint' },
  { name: 'browser_web_vital_cls', kind: 'trend', unit: 'count', help: 'cumulative layout shift' },
  { name: 'browser_connections', kind: 'counter', unit: 'count', help: 'TCP connections that pages asked for' },
  {
    name: 'browser_refused',
    kind: 'counter',
    unit: 'count',
    help: "those that were not made, since they were not to the run's targets",
    remark: { of: 'browser_connections', text: 'browser connections were blocked: add the hosts that the pages need to `targets`' },
  },
  ...peerMetrics,
];
