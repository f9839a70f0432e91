// Metrics of streamed responses. The first event is timed like a whole response (P8).

import { createUncertaintyRecorder } from '../../../stats/metrics/generator-delay.ts';
import { STREAM_ENDS } from '../../../stats/metrics/journey-metrics.ts';
import type { MetricDeclaration, Recorder, Tags } from '../../../stats/stats-types.ts';
import { UsualFinalEvent } from './final-event.ts';

export const streamMetrics: readonly MetricDeclaration[] = [
  {
    name: 'http_stream_first_event',
    kind: 'trend',
    unit: 'ms',
    help: 'time that a streamed request waited for its first event',
    quality: 'first-event',
    tags: ['name'],
  },
  {
    name: 'http_stream_gap',
    kind: 'trend',
    unit: 'ms',
    help: 'time between consecutive events of a stream',
    quality: 'event-gap',
    tags: ['name'],
  },
  { name: 'http_stream_events', kind: 'counter', unit: 'count', help: 'events received on streams', tags: ['name'] },
  {
    name: 'http_stream_event_rate',
    kind: 'trend',
    unit: 'count',
    help: 'events per second of each stream, from its first event to its last',
    quality: 'event-rate',
    tags: ['name'],
  },
  {
    name: STREAM_ENDS,
    kind: 'counter',
    unit: 'count',
    help: 'streams that succeeded without any event (empty), or without the final event that others had (early)',
    tags: ['name', 'end'],
    tagValues: { end: ['empty', 'early'] },
  },
];

export type StreamSeries = ReturnType<typeof createStreamSeries>;

export const createStreamSeries = (recorder: Recorder, tags: Tags) => ({
  firstEvent: recorder.trend('http_stream_first_event', tags),
  gap: recorder.trend('http_stream_gap', tags),
  events: recorder.counter('http_stream_events', tags),
  eventRate: recorder.trend('http_stream_event_rate', tags),
  empty: recorder.counter(STREAM_ENDS, { ...tags, end: 'empty' }),
  early: recorder.counter(STREAM_ENDS, { ...tags, end: 'early' }),
  recordFirstEventUncertainty: createUncertaintyRecorder(recorder, 'http_stream_first_event', tags.name),
  recordGapUncertainty: createUncertaintyRecorder(recorder, 'http_stream_gap', tags.name),
  usualFinalEvent: new UsualFinalEvent(),
});
