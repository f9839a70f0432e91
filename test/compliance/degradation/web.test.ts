// Runs the degradation suite for the types in web-subjects.ts. The files are separate so that they run concurrently.

import { describe } from 'vitest';
import { loadNamedEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { degradationSuite } from './suite.ts';
import { webSubjects } from './web-subjects.ts';

const types = await loadNamedEndpointTypes(Object.keys(webSubjects));

describe.concurrent.each(Object.entries(webSubjects))('%s', (name, subject) => degradationSuite(types.get(name)!, subject));
