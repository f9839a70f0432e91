// Registers the compliance suite for endpoint types (node/library/compliance) with the test runner, for a built-in type.

import { describe, it } from 'vitest';
import type { EndpointType } from '../../node/api/endpoint.ts';
import { endpointCases } from '../../node/library/compliance/endpoint-cases.ts';
import { needs } from '../support/prerequisites.ts';
import { type EndpointSample, scenarioFolder } from './endpoint-samples.ts';
import { startMisbehavingServer } from './misbehaving-server.ts';

export function endpointCompliance(type: EndpointType<unknown>, sample: EndpointSample): void {
  const need = needs(...(sample.needs ?? []));
  describe.skipIf(need.isMissing)(need.title(`endpoint type ${type.type}`), () => {
    for (const { name, run } of endpointCases({ ...sample, type, scenarioFolder, startServer: startMisbehavingServer })) it(name, run);
  });
}
