// Runs the degradation suite for the `browser` type, which needs a dozen Chromium pages.

import { describe } from 'vitest';
import type { EndpointType } from '../../../node/api/endpoint.ts';
import { endpointType } from '../../../node/endpoints/browser/index.ts';
import { browserSubject } from '../../compliance/degradation/media-subjects.ts';
import type { DegradationSubject } from '../../compliance/degradation/subject.ts';
import { degradationSuite } from '../../compliance/degradation/suite.ts';
import { seleniumCommand, VISIT } from '../../support/web/selenium-scripts.ts';

degradationSuite(endpointType as EndpointType<unknown>, browserSubject);

const seleniumSubject: DegradationSubject = {
  ...browserSubject,
  async start(degradation, failure) {
    const { viewers } = await browserSubject.start(degradation, failure);
    return { viewers: { ...viewers, behavior: { ...viewers?.behavior, steps: [], command: seleniumCommand(VISIT) } } };
  },
  needs: ['chromium', 'chromedriver'],
};

// Each of these endpoints has a whole browser, and the same code measures its tracks, so two failures stand for all.
describe('with a Selenium script', () =>
  degradationSuite(endpointType as EndpointType<unknown>, seleniumSubject, ['outage to the end', 'one stream of several']));
