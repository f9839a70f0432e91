// Thresholds whose result depends on more than their own samples.

import { expect, it } from 'vitest';
import { endpointType as sip } from '../../../../node/endpoints/sip/index.ts';
import { type RunScript, scriptedRun, thresholdOf } from '../../../support/results/scripted-run.ts';

it.each([
  ['min>20', 0.5, 'was read as 20%, because no value was above 2'],
  ['min>20', 50, 'was read as the plain number 20, because a value was above 2'],
  ['min>20%', 0.5, null],
])('warns if the meaning of %s on a custom percent metric depends on the value %d', (expression, value, warning) => {
  const metrics = [{ name: 'used', kind: 'trend', unit: 'percent', help: '', percentScale: 'unknown' }] as const;
  const changes = { types: [{ type: 'http', metrics }], thresholds: [thresholdOf(`used: ${expression}`)] };
  const { reasons } = scriptedRun((recorder) => recorder.trend('used').record(value), changes).summary.verdict;
  expect(reasons).toMatchObject(warning === null ? [] : [{ code: 'threshold-warning', message: expect.stringContaining(warning) }]);
});

const SIP_TYPES = [{ ...sip, type: 'sip' }];

it.each(['meeting_crosstalk', 'meeting_echo', 'video_excerpts{picture:black}'])('%s is 0 only if something was checked', (selector) => {
  const check: RunScript = (recorder) => {
    recorder.rate('meeting_heard').add(true);
    recorder.counter('video_excerpts', { picture: 'moving' }).add(1);
  };
  const changes = { types: SIP_TYPES, thresholds: [thresholdOf(`${selector}: count==0`)] };
  const states = [check, () => {}].map((script) => scriptedRun(script, changes).summary.thresholds[0]?.state);
  expect(states).toEqual(['pass', 'no-samples']);
});
