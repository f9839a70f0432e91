// Runs the compliance suite for every endpoint type in the registry, so that a new type is tested automatically.

import { expect, it } from 'vitest';
import { loadEndpointTypes } from '../../node/runtime/registry/endpoint-registry.ts';
import { mediaSubjects } from './degradation/media-subjects.ts';
import { programSubjects } from './degradation/program-subjects.ts';
import { webSubjects } from './degradation/web-subjects.ts';
import { endpointCompliance } from './endpoint.ts';
import { samples } from './endpoint-samples.ts';

const types = await loadEndpointTypes();

/** Its suite starts twenty Chromium instances, so test/long/web/browser.test.ts runs it. k6 has test/long/k6. */
const TESTED_ELSEWHERE = ['browser', 'k6'];

it('has a sample for every endpoint type', () => {
  expect([...types.keys()].filter((type) => samples[type] === undefined)).toEqual(TESTED_ELSEWHERE);
});

it('has a degraded target for every endpoint type', () => {
  const subjects = { ...webSubjects, ...mediaSubjects, ...programSubjects };
  expect([...types.keys()].filter((type) => subjects[type] === undefined)).toEqual(TESTED_ELSEWHERE);
});

for (const [name, type] of types) {
  const sample = samples[name];
  if (sample !== undefined) endpointCompliance(type, sample);
}
