// Runs the degradation suite for the `browser` type, which needs a dozen Chromium pages.

import type { EndpointType } from '../../../node/api/endpoint.ts';
import { endpointType } from '../../../node/endpoints/browser/index.ts';
import { browserSubject } from '../../compliance/degradation/media-subjects.ts';
import { degradationSuite } from '../../compliance/degradation/suite.ts';

degradationSuite(endpointType as EndpointType<unknown>, browserSubject);
