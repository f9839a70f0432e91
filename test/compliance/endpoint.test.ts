// Runs the compliance suite for every endpoint type in the registry, so that a new type is tested automatically.
// endpoint-programs.test.ts runs it for the types that need another program.

import { expect, it } from 'vitest';
import type { EndpointType } from '../../node/api/endpoint.ts';
import { loadEndpointTypes } from '../../node/runtime/registry/endpoint-registry.ts';
import { NO_FILES } from '../../node/scenario/endpoint-kind.ts';
import { derivedFilesIn } from '../../tools/bench/shared/derived-files.ts';
import { mediaSubjects } from './degradation/media-subjects.ts';
import { programSubjects } from './degradation/program-subjects.ts';
import { webSubjects } from './degradation/web-subjects.ts';
import { endpointCompliance } from './endpoint.ts';
import { samples, scenarioFolder } from './endpoint-samples.ts';

const types = await loadEndpointTypes();

/**
 * The browser's suite starts twenty Chromium instances, so test/long/web/browser.test.ts runs it.
 * The endpoints of k6 share one process and cannot leave singly, so test/long/k6 tests that type.
 */
const TESTED_ELSEWHERE = ['browser', 'k6'];

it('has a sample for every endpoint type', () => {
  expect([...types.keys()].filter((type) => samples[type] === undefined)).toEqual(TESTED_ELSEWHERE);
});

it('has a degraded target for every endpoint type', () => {
  const subjects = { ...webSubjects, ...mediaSubjects, ...programSubjects };
  expect([...types.keys()].filter((type) => subjects[type] === undefined)).toEqual(TESTED_ELSEWHERE);
});

/** The suite has no parser, which would compile the sample's script. */
const resolving = (type: EndpointType): EndpointType => ({
  ...type,
  async prepare(group) {
    const options = type.resolve?.(group.options, { ...NO_FILES, ...derivedFilesIn(scenarioFolder) });
    if (options?.ok !== true) throw new Error(JSON.stringify(options));
    return type.prepare({ ...group, options: options.value });
  },
});

for (const [name, type] of types) {
  const sample = samples[name];
  if (sample !== undefined && sample.needs === undefined) endpointCompliance(type.resolve === undefined ? type : resolving(type), sample);
}
