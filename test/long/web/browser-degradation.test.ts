// Runs the degradation suite for the `browser` type, which needs a dozen Chromium pages.

import { describe } from 'vitest';
import type { EndpointType } from '../../../node/api/endpoint.ts';
import { endpointType } from '../../../node/endpoints/browser/index.ts';
import { browserSubject } from '../../compliance/degradation/media-subjects.ts';
import type { DegradationSubject } from '../../compliance/degradation/subject.ts';
import { degradationSuite } from '../../compliance/degradation/suite.ts';
import { seleniumCommand } from '../../support/web/selenium-scripts.ts';

degradationSuite(endpointType as EndpointType<unknown>, browserSubject);

/** Each endpoint has a whole browser. A hidden video is still decoded and measured, but need not be drawn. */
const WATCH = `const driver = start();
  await driver.get(url);
  await driver.executeScript('document.body.hidden = true');
  await stay();`;

const seleniumSubject: DegradationSubject = {
  ...browserSubject,
  async start(degradation, failure) {
    const { viewers } = await browserSubject.start(degradation, failure);
    return { viewers: { ...viewers, behavior: { ...viewers?.behavior, steps: [], command: seleniumCommand(WATCH) } } };
  },
  readyMetric: 'webrtc_first_key_frame',
  // Eleven browsers saturate two cores, and then lose audio whatever the target does.
  runsLast: 'one endpoint in five',
  needs: ['chromium', 'chromedriver'],
};

describe('with a Selenium script', () => degradationSuite(endpointType as EndpointType<unknown>, seleniumSubject));
