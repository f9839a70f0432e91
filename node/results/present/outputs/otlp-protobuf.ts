// Converts OTLP messages between their JSON mapping and protobuf. The schema is the part of opentelemetry-proto 1.x
// (metrics/v1/metrics.proto and collector/metrics/v1/metrics_service.proto) that codec/otlp-metrics.ts uses.

import protobuf from 'protobufjs/light.js';
import { orNull } from '../../../base/results.ts';

const one = (id: number, type: string) => ({ id, type });
const many = (id: number, type: string) => ({ id, type, rule: 'repeated' });
const TIMES = { startTimeUnixNano: one(2, 'fixed64'), timeUnixNano: one(3, 'fixed64') };

/** A member of a `oneof` is written even if it is zero or empty. */
const root = protobuf.Root.fromJSON({
  nested: {
    ExportMetricsServiceRequest: { fields: { resourceMetrics: many(1, 'ResourceMetrics') } },
    ResourceMetrics: { fields: { resource: one(1, 'Resource'), scopeMetrics: many(2, 'ScopeMetrics') } },
    Resource: { fields: { attributes: many(1, 'KeyValue') } },
    KeyValue: { fields: { key: one(1, 'string'), value: one(2, 'AnyValue') } },
    AnyValue: { fields: { stringValue: one(1, 'string') }, oneofs: { value: { oneof: ['stringValue'] } } },
    ScopeMetrics: { fields: { scope: one(1, 'InstrumentationScope'), metrics: many(2, 'Metric') } },
    InstrumentationScope: { fields: { name: one(1, 'string'), version: one(2, 'string') } },
    Metric: {
      fields: {
        name: one(1, 'string'),
        description: one(2, 'string'),
        unit: one(3, 'string'),
        gauge: one(5, 'Gauge'),
        sum: one(7, 'Sum'),
        histogram: one(9, 'Histogram'),
      },
    },
    Gauge: { fields: { dataPoints: many(1, 'NumberDataPoint') } },
    Sum: { fields: { dataPoints: many(1, 'NumberDataPoint'), aggregationTemporality: one(2, 'int32'), isMonotonic: one(3, 'bool') } },
    Histogram: { fields: { dataPoints: many(1, 'HistogramDataPoint'), aggregationTemporality: one(2, 'int32') } },
    NumberDataPoint: {
      fields: { ...TIMES, asDouble: one(4, 'double'), attributes: many(7, 'KeyValue') },
      oneofs: { value: { oneof: ['asDouble'] } },
    },
    HistogramDataPoint: {
      fields: {
        ...TIMES,
        count: one(4, 'fixed64'),
        sum: one(5, 'double'),
        bucketCounts: many(6, 'fixed64'),
        explicitBounds: many(7, 'double'),
        attributes: many(9, 'KeyValue'),
      },
      oneofs: { optionalSum: { oneof: ['sum'] } },
    },
    ExportMetricsServiceResponse: { fields: { partialSuccess: one(1, 'ExportMetricsPartialSuccess') } },
    ExportMetricsPartialSuccess: { fields: { rejectedDataPoints: one(1, 'int64'), errorMessage: one(2, 'string') } },
    Status: { fields: { message: one(2, 'string') } },
  },
});

export function encodeOtlpRequest(request: object): Uint8Array {
  const type = root.lookupType('ExportMetricsServiceRequest');
  return type.encode(type.fromObject(request)).finish();
}

/** Returns the JSON text of a response, whose message depends on whether it is a success. Returns null if it is invalid. */
export function decodeOtlpResponse(bytes: Uint8Array, isSuccess: boolean): string | null {
  const type = root.lookupType(isSuccess ? 'ExportMetricsServiceResponse' : 'Status');
  return orNull(() => JSON.stringify(type.decode(bytes).toJSON()));
}
