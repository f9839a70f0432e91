// Notes on the SIP and H.323 calls in which one direction of the media could not be measured.

import { plural } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { selectMetric } from '../../measure/aggregate-query.ts';

const EXPLANATIONS = {
  'no-rtcp': 'sent no RTCP report on the outgoing audio, so it is unknown whether that audio arrived',
  'peer-silent': 'sent RTCP but no audio, which counts as a pause until media.firstPacketTimeout',
  'not-sending': 'did not agree to receive audio or video, so that stream was not sent',
};

export function callNotes(aggregate: Aggregate, group: string): string[] {
  return ['sip_calls_unmeasured', 'h323_calls_unmeasured'].flatMap((metric) =>
    Object.entries(EXPLANATIONS).flatMap(([reason, explanation]) => {
      const calls = selectMetric(aggregate, metric, { group, reason });
      return calls?.kind === 'counter' ? `in ${plural(calls.sum, 'call')}, the peer ${explanation} (${group})` : [];
    }),
  );
}
