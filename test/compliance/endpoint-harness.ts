// The endpoint harness of the compliance suite, with the example programs in the scenario's folder.

import type { EndpointType } from '../../node/api/endpoint.ts';
import { openEndpointHarness } from '../../node/library/compliance/endpoint-harness.ts';
import { scenarioFolder } from './endpoint-samples.ts';

export type { EndpointHarness, RunningEndpoint } from '../../node/library/compliance/endpoint-harness.ts';

export const createEndpointHarness = (type: EndpointType<unknown>, options: unknown, targets: readonly string[], group = 'sample') =>
  openEndpointHarness(type, options, targets, { group, scenarioFolder });
