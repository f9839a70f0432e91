// Runs the degradation suite for the types in media-subjects.ts. The files are separate so that they run concurrently.

import { describe } from 'vitest';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { mediaSubjects, webrtcSipSubject } from './media-subjects.ts';
import { degradationSuite } from './suite.ts';

const types = await loadEndpointTypes();

for (const [name, subject] of Object.entries(mediaSubjects)) degradationSuite(types.get(name)!, subject);

describe('with SIP over WebSocket', () => degradationSuite(types.get('webrtc')!, webrtcSipSubject));
