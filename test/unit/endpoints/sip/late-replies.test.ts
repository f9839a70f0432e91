// Tests which groups account for a late reply of one of our own phones.

import { expect, it } from 'vitest';
import { LateReplies } from '../../../../node/endpoints/sip/late-replies.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it('records a late reply as the delay of its group and as the uncertainty of all open groups', () => {
  const clock = new ManualClock(0);
  const samples: string[] = [];
  const open = (group: string): LateReplies => {
    const trend = (metric: string) => ({ record: (ms: number) => samples.push(`${group} ${metric} ${ms}`) });
    return new LateReplies(clock, { trend } as never);
  };
  const callees = open('callees');
  open('callers');
  open('closed').close();
  callees.record(1);
  callees.record(150);
  expect(samples).toEqual(['callees ep_generator_delay 150', 'callees ep_latency_uncertainty 150', 'callers ep_latency_uncertainty 150']);
});
