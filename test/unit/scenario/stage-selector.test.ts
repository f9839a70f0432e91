// Tests whether `stage` in a selector means a stage of the load shape or a script's own tag.

import { expect, it } from 'vitest';
import { httpMetrics } from '../../../node/protocols/http/metrics.ts';
import { splitStage } from '../../../node/scenario/validate/stage-selector.ts';

const tagged = httpMetrics.map((metric) => ({ ...metric, tags: [...(metric.tags ?? []), 'stage'] }));
const sale = { name: 'sale', kind: 'spike', fromMs: 0, toMs: 1000, fromLevel: 1, peakLevel: 2, toLevel: 1 } as const;
const context = {
  groups: ['web', 'script'],
  groupMetrics: [
    { group: 'web', metrics: httpMetrics, tags: {} },
    { group: 'script', metrics: [...httpMetrics, ...tagged], tags: {} },
  ],
  stages: [{ group: 'web', unit: 'endpoints', stages: [sale] } as const],
};

it.each([
  [{ group: 'web' }, 'sale'],
  [{ group: 'script' }, undefined],
  [{}, undefined],
])('with %j, it selects the stage %s', (tags, stage) => {
  const selector = { metric: 'http_req_duration', tags: { ...tags, stage: 'sale' } };
  expect(splitStage(selector, context, (message) => expect.unreachable(message)).stage).toBe(stage);
});
