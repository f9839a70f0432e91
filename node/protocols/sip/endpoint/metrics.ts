// Signaling metrics of SIP endpoints, which extend the common call metrics, and their series for one group. Media
// metrics are declared with the packet engine.

import { byTag } from '../../../stats/metrics/tagged-series.ts';
import type { MetricDeclaration, Recorder } from '../../../stats/stats-types.ts';
import { callMetrics, createCallSeries, createRequestSeries, latencyTrend, registerMetrics, requestMetrics } from '../../calls/metrics.ts';

const TRANSFER_ROLES = ['transferor', 'transferee', 'target'] as const;
export type TransferRole = (typeof TRANSFER_ROLES)[number];

export const sipSignalingMetrics: readonly MetricDeclaration[] = [
  ...registerMetrics('sip', { start: 'sending a REGISTER', answer: 'its 200 response, including challenges', request: 'REGISTER' }),
  ...callMetrics('sip', {
    start: 'sending an INVITE',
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
  {
    name: 'sip_call_rejected',
    kind: 'rate',
    unit: 'percent',
    help: 'rate of calls that were rejected or ignored as planned, by reject (in) or expectRejections (out)',
    tags: ['direction'],
    tagValues: { direction: ['in', 'out'] },
  },
  {
    name: 'sip_transfer_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'time from sending the REFER, the referred INVITE or its answer (depending on the role) until the transfer is complete',
    tags: ['role'],
    tagValues: { role: TRANSFER_ROLES },
  },
  {
    name: 'sip_transfer_failed',
    kind: 'rate',
    unit: 'percent',
    help: 'rate of transfers that were refused, failed or were never confirmed',
    role: { records: 'attempts', stream: 'transfer' },
    tags: ['role'],
    tagValues: { role: TRANSFER_ROLES },
  },
  ...requestMetrics('sip'),
];

export type SipSeries = Readonly<ReturnType<typeof createSipSeries>>;

export const createSipSeries = (recorder: Recorder) => ({
  ...createCallSeries(recorder, 'sip'),
  ...createRequestSeries(recorder, 'sip'),
  reinviteDuration: latencyTrend(recorder, 'sip_reinvite_duration'),
  callRejected: byTag((direction: 'in' | 'out') => recorder.rate('sip_call_rejected', { direction })),
  transfer: byTag((role: TransferRole) => ({
    duration: latencyTrend(recorder, 'sip_transfer_duration', { role }),
    failed: recorder.rate('sip_transfer_failed', { role }),
  })),
});
