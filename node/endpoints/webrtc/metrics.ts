// What is measured around peer connections: signalling, visits, turns and messages. node/webrtc/metrics.ts has the rest.

import type { MetricDeclaration, Recorder } from '../../report/stats-types.ts';

export const visitMetrics: readonly MetricDeclaration[] = [
  {
    name: 'webrtc_req_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'of a request of the signalling, or a call before or after',
    tags: ['name'],
    requests: { by: 'name', failed: 'webrtc_req_failed' },
  },
  { name: 'webrtc_req_failed', kind: 'rate', unit: 'percent', help: 'share of those that were refused or not answered', tags: ['name'] },
  { name: 'webrtc_join_failed', kind: 'rate', unit: 'percent', help: 'share of the attempts to join that did not get in' },
  { name: 'webrtc_dropped', kind: 'rate', unit: 'percent', help: 'share of those who were in that were thrown out' },
  { name: 'webrtc_connections', kind: 'counter', unit: 'count', help: 'peer connections that were begun' },
  {
    name: 'webrtc_fallback',
    kind: 'counter',
    unit: 'count',
    help: 'of those, the ones that node-datachannel had to carry',
    tags: ['reason'],
    remark: {
      of: 'webrtc_connections',
      text: 'peer connections fell back to node-datachannel',
    },
  },
  { name: 'webrtc_speaker_switch', kind: 'trend', unit: 'ms', help: 'from when somebody began to talk until the server named them' },
  { name: 'webrtc_data_sent', kind: 'counter', unit: 'count', help: 'messages sent on data channels' },
  { name: 'webrtc_data_received', kind: 'counter', unit: 'count', help: 'messages received on them' },
  { name: 'webrtc_data_rtt', kind: 'trend', unit: 'ms', help: 'from when a message was due until it had come back' },
  {
    name: 'webrtc_data_delivery',
    kind: 'trend',
    unit: 'ms',
    help: "from when another participant's message was due until it came",
    isBetweenNodes: true,
  },
];

export const createSeries = (recorder: Recorder, fallback: string | null) => ({
  /** `tookMs` null: no answer came. */
  request(name: string, tookMs: number | null, hasFailed: boolean): void {
    if (tookMs !== null) recorder.trend('webrtc_req_duration', { name }).record(tookMs);
    recorder.rate('webrtc_req_failed', { name }).add(hasFailed);
  },
  joinFailed: recorder.rate('webrtc_join_failed'),
  dropped: recorder.rate('webrtc_dropped'),
  connections: recorder.counter('webrtc_connections'),
  fallback: fallback === null ? null : recorder.counter('webrtc_fallback', { reason: fallback }),
  speakerSwitch: recorder.trend('webrtc_speaker_switch'),
  dataSent: recorder.counter('webrtc_data_sent'),
  dataReceived: recorder.counter('webrtc_data_received'),
  dataRoundTrip: recorder.trend('webrtc_data_rtt'),
  dataDelivery: recorder.trend('webrtc_data_delivery'),
});

export type Series = ReturnType<typeof createSeries>;
