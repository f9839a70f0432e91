// What the `sip` type measures of signalling beyond what every calling type does (node/calls/metrics.ts), and its series
// resolved once a group; media's are in node/media/metrics.ts.

import {
  type CallSeries,
  callMetrics,
  createCallSeries,
  createRequestSeries,
  type RequestSeries,
  registerMetrics,
  requestMetrics,
} from '../../calls/metrics.ts';
import type { MetricDeclaration, Recorder } from '../../report/stats-types.ts';

export const signallingMetrics: readonly MetricDeclaration[] = [
  ...registerMetrics('sip', { answer: 'its 200, challenges included', request: 'REGISTER' }),
  ...callMetrics('sip', { answer: 'its 200, challenges and redirects included', ringing: 'the first 180 or 183', request: 'INVITE' }),
  {
    name: 'sip_reinvite_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'hold and resume: from the re-INVITE to its 200',
    requests: { name: 're-INVITE' },
  },
  ...requestMetrics('sip'),
];

export interface SipSeries extends CallSeries, RequestSeries {
  readonly reinviteDuration: ReturnType<Recorder['trend']>;
}

export const createSipSeries = (recorder: Recorder): SipSeries => ({
  ...createCallSeries(recorder, 'sip'),
  ...createRequestSeries(recorder, 'sip'),
  reinviteDuration: recorder.trend('sip_reinvite_duration'),
});
