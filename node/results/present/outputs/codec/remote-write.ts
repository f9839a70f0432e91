// Encodes a snapshot for Prometheus remote write 1.0 (https://prometheus.io/docs/specs/prw/remote_write_spec):
// snappy-compressed protobuf WriteRequests with a limited number of series each. Labels are sorted by name, unique and
// non-empty. A node's last snapshot ends each series with a stale marker, so that dashboards do not show a departed
// node for another five minutes.

import protobuf, { type Writer } from 'protobufjs/minimal.js';
import { compress } from 'snappyjs';
import { NODE_INFO } from '../../../../stats/metrics/metric-families.ts';
import type { MetricLabel } from '../../../../stats/metrics/metric-names.ts';
import { type MetricSample, type MetricSnapshot, samplesOf, sourceLabels } from '../../../../stats/metrics/metric-snapshot.ts';

/** The batch size of Prometheus itself. */
const SERIES_PER_REQUEST_MAX = 2_000;
/** The two halves of the specific NaN that marks the end of a series. */
const STALE_MARKER = { low: 2, high: 0x7ff00000 } as const;

const WIRE_TYPES = { varint: 0, fixed64: 1, bytes: 2 } as const;
const tagOf = (field: number, wireType: keyof typeof WIRE_TYPES): number => (field << 3) | WIRE_TYPES[wireType];

const WRITE_REQUEST = { timeseries: tagOf(1, 'bytes') };
const TIME_SERIES = { labels: tagOf(1, 'bytes'), samples: tagOf(2, 'bytes') };
const LABEL = { name: tagOf(1, 'bytes'), value: tagOf(2, 'bytes') };
const SAMPLE = { value: tagOf(1, 'fixed64'), timestamp: tagOf(2, 'varint') };

/** `fork` begins a nested message, and `ldelim` ends it. */
function writeSeries(writer: Writer, sample: MetricSample, base: readonly MetricLabel[], wallMs: number, isLast: boolean): void {
  const labels = [['__name__', sample.name] as const, ...base, ...sample.labels].filter(([, value]) => value !== '');
  labels.sort(([left], [right]) => (left < right ? -1 : 1));
  writer.uint32(WRITE_REQUEST.timeseries).fork();
  for (const [name, value] of labels) {
    writer.uint32(TIME_SERIES.labels).fork();
    writer.uint32(LABEL.name).string(name);
    // Half of a surrogate pair would become invalid UTF-8, which receivers reject.
    writer.uint32(LABEL.value).string(value.toWellFormed()).ldelim();
  }
  const beginSample = (): Writer => writer.uint32(TIME_SERIES.samples).fork().uint32(SAMPLE.value);
  beginSample().double(sample.value);
  writer.uint32(SAMPLE.timestamp).int64(wallMs).ldelim();
  if (isLast) {
    beginSample().fixed32(STALE_MARKER.low).fixed32(STALE_MARKER.high);
    writer
      .uint32(SAMPLE.timestamp)
      .int64(wallMs + 1)
      .ldelim();
  }
  writer.ldelim();
}

function* allSamples(snapshot: MetricSnapshot): Generator<MetricSample, void, undefined> {
  yield { name: NODE_INFO, labels: [['version', snapshot.version]], value: 1 };
  for (const family of snapshot.families) yield* samplesOf(family);
}

/** Returns the request bodies in send order. `isLast` marks this node's final snapshot. */
export function remoteWriteBodies(snapshot: MetricSnapshot, isLast: boolean): Uint8Array[] {
  const base: MetricLabel[] = [...sourceLabels(snapshot), ['instance', snapshot.source.id], ['job', 'quilt-swarm']];
  const wallMs = Math.floor(snapshot.wallMs);
  const samples = [...allSamples(snapshot)];
  const bodies: Uint8Array[] = [];
  for (let first = 0; first < samples.length; first += SERIES_PER_REQUEST_MAX) {
    const writer = protobuf.Writer.create();
    for (const sample of samples.slice(first, first + SERIES_PER_REQUEST_MAX)) writeSeries(writer, sample, base, wallMs, isLast);
    bodies.push(compress(writer.finish()));
  }
  return bodies;
}
