// Signaling metrics of the `sip` type, which extend the common call metrics, and their series for one group. Media
// metrics are declared with the packet engine.

import {
  type CallRequestSeries,
  type CallSeries,
  callMetrics,
  createCallSeries,
  createRequestSeries,
  registerMetrics,
  requestMetrics,
} from '../../protocols/calls/metrics.ts';
import type { MetricDeclaration, Recorder } from '../../stats/stats-types.ts';

export const sipSignalingMetrics: readonly MetricDeclaration[] = [
  ...registerMetrics('sip', { answer: 'its 200 response, including challenges', request: 'REGISTER' }),
  ...callMetrics('sip', {
    answer: 'its 200 response, including challenges and redirects',
    ringing: 'the first 180 or 183',
    request: 'INVITE',
  }),
  {
    name: 'sip_reinvite_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'time from a hold or resume re-INVITE to its 200 response',
    requests: { name: 're-INVITE' },
  },
  ...requestMetrics('sip'),
];

export interface SipSeries extends CallSeries, CallRequestSeries {
  readonly reinviteDuration: ReturnType<Recorder['trend']>;
}

export const createSipSeries = (recorder: Recorder): SipSeries => ({
  ...createCallSeries(recorder, 'sip'),
  ...createRequestSeries(recorder, 'sip'),
  reinviteDuration: recorder.trend('sip_reinvite_duration'),
});
