// Runs the degradation suite for the types in media-subjects.ts. The files are separate so that they run concurrently.

import { describe } from 'vitest';
import { loadNamedEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { mediaSubjects, webrtcSipSubject } from './media-subjects.ts';
import { degradationSuite } from './suite.ts';

const types = await loadNamedEndpointTypes(Object.keys(mediaSubjects));

describe.concurrent.each(Object.entries(mediaSubjects))('%s', (name, subject) => degradationSuite(types.get(name)!, subject));

describe.concurrent('with SIP over WebSocket', () => degradationSuite(types.get('webrtc')!, webrtcSipSubject));
