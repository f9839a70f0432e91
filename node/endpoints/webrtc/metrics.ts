// Metrics for WebRTC signaling, visits, speaker turns and data messages. The peer connection metrics are declared with
// the WebRTC stack.

import { ICE_TRANSPORTS } from '../../protocols/webrtc/link/candidate.ts';
import { seriesByTransport } from '../../protocols/webrtc/series.ts';
import { ICE_TRANSPORT_TAG } from '../../stats/series.ts';
import type { MetricDeclaration, Recorder } from '../../stats/stats-types.ts';

export const withTransportTag = (metric: MetricDeclaration): MetricDeclaration => ({
  ...metric,
  tags: [...(metric.tags ?? []), ICE_TRANSPORT_TAG],
  tagValues: { ...metric.tagValues, [ICE_TRANSPORT_TAG]: ICE_TRANSPORTS },
});

export const visitMetrics: readonly MetricDeclaration[] = [
  withTransportTag({
    name: 'webrtc_packets_unsent',
    kind: 'counter',
    unit: 'count',
    help: 'packets dropped because the server or the network did not accept them fast enough over TCP',
    remark: { of: 'webrtc_packets_sent', text: 'packets were dropped because the server or the network did not accept them over TCP' },
  }),
  {
    name: 'webrtc_req_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'duration of a signaling request, or of a before or after call',
    tags: ['name'],
    requests: { by: 'name', failed: 'webrtc_req_failed' },
  },
  {
    name: 'webrtc_req_failed',
    kind: 'rate',
    unit: 'percent',
    help: 'rate of those requests that were rejected or got no response',
    tags: ['name'],
    role: { records: 'requests', stream: null },
  },
  withTransportTag({
    name: 'webrtc_join_failed',
    kind: 'rate',
    unit: 'percent',
    help: 'rate of join attempts that failed',
    role: { records: 'attempts', stream: 'connection', by: ICE_TRANSPORT_TAG },
  }),
  { name: 'webrtc_unconnected', kind: 'counter', unit: 'count', help: 'failed joins that could use any transport and connected over none' },
  withTransportTag({
    name: 'webrtc_dropped',
    kind: 'rate',
    unit: 'percent',
    help: 'rate of joined participants that were disconnected',
    startedBy: 'webrtc_join_failed',
  }),
  { name: 'webrtc_connections', kind: 'counter', unit: 'count', help: 'peer connections started' },
  {
    name: 'webrtc_fallback',
    kind: 'counter',
    unit: 'count',
    help: 'peer connections that fell back to node-datachannel',
    tags: ['reason'],
    remark: {
      of: 'webrtc_connections',
      text: 'peer connections fell back to node-datachannel',
    },
  },
  {
    name: 'webrtc_speaker_switch',
    kind: 'trend',
    unit: 'ms',
    help: 'time from when a participant starts talking until the server reports it as the active speaker',
  },
  { name: 'webrtc_data_sent', kind: 'counter', unit: 'count', help: 'messages sent on data channels' },
  { name: 'webrtc_data_received', kind: 'counter', unit: 'count', help: 'messages received on data channels' },
  {
    name: 'webrtc_data_rtt',
    kind: 'trend',
    unit: 'ms',
    help: 'time from the scheduled send of a message until its echo arrived',
    measures: 'round-trips',
  },
  {
    name: 'webrtc_data_delivery',
    kind: 'trend',
    unit: 'ms',
    help: "time from the scheduled send of another participant's message until it arrived",
    isBetweenNodes: true,
  },
];

export const createVisitSeries = (recorder: Recorder, fallback: string | null) => ({
  /** `durationMs` is null if no response arrived. */
  request(name: string, durationMs: number | null, hasFailed: boolean, ageMs: number): void {
    if (durationMs !== null) recorder.trend('webrtc_req_duration', { name }).record(durationMs);
    recorder.rate('webrtc_req_failed', { name }).add(hasFailed, 1, ageMs);
  },
  outcomesOf: seriesByTransport(recorder, (tagged) => ({
    joinFailed: tagged.rate('webrtc_join_failed'),
    dropped: tagged.rate('webrtc_dropped'),
  })).of,
  countUnconnected: (): void => recorder.counter('webrtc_unconnected').add(1),
  connections: recorder.counter('webrtc_connections'),
  fallback: fallback === null ? null : recorder.counter('webrtc_fallback', { reason: fallback }),
  speakerSwitch: recorder.trend('webrtc_speaker_switch'),
  dataSent: recorder.counter('webrtc_data_sent'),
  dataReceived: recorder.counter('webrtc_data_received'),
  dataRoundTrip: recorder.trend('webrtc_data_rtt'),
  dataDelivery: recorder.trend('webrtc_data_delivery'),
});

export type VisitSeries = ReturnType<typeof createVisitSeries>;
