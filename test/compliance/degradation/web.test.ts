// Runs the degradation suite for the types in web-subjects.ts. The files are separate so that they run concurrently.

import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { degradationSuite } from './suite.ts';
import { webSubjects } from './web-subjects.ts';

const types = await loadEndpointTypes();

for (const [name, subject] of Object.entries(webSubjects)) degradationSuite(types.get(name)!, subject);
