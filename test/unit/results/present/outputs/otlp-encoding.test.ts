// Tests the choice between JSON and protobuf for OTLP. dashboard.test.ts has a real receiver for the protobuf messages.

import { assert, expect, it, onTestFinished } from 'vitest';
import { otlpRejection } from '../../../../../node/results/present/outputs/codec/otlp-metrics.ts';
import { otlp } from '../../../../../node/results/present/outputs/otlp.ts';
import { otlpPoster } from '../../../../../node/results/present/outputs/otlp-encoding.ts';
import type { MetricSnapshot } from '../../../../../node/stats/metrics/metric-snapshot.ts';
import { createManualRuntimeClock } from '../../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { startMetricsReceiver } from '../../../../support/results/metrics-receiver.ts';
import { unwrap } from '../../../../support/unwrap.ts';

const BODY = new TextEncoder().encode('{"resourceMetrics":[{}]}');
const { signal } = new AbortController();

const source = { id: 'n1', name: 'node-1', vendor: '', region: '' };
const SNAPSHOT: MetricSnapshot = { families: [], source, run: 'r1', version: '1', startWallMs: 0, wallMs: 1 };
const [GENERAL, METRICS] = ['OTEL_EXPORTER_OTLP_PROTOCOL', 'OTEL_EXPORTER_OTLP_METRICS_PROTOCOL'];

it.each<[Record<string, string>, number, string, string | undefined]>([
  [{}, 415, 'application/x-protobuf', `${GENERAL}=http/json`],
  [{}, 413, 'application/x-protobuf', undefined],
  [{ [GENERAL]: 'grpc' }, 400, 'application/x-protobuf', `${GENERAL}=http/json`],
  [{ [GENERAL]: 'http/json' }, 400, 'application/json', `${GENERAL}=http/protobuf`],
  [{ [GENERAL]: 'http/protobuf', [METRICS]: 'http/json' }, 415, 'application/json', `${METRICS}=http/protobuf`],
])('with %j, a receiver that returns %i gets one %s, and the advice is %s', async (variables, status, contentType, advice) => {
  const receiver = await startMetricsReceiver(status);
  onTestFinished(receiver.close);
  const failures: string[] = [];
  assert(otlp.scope === 'node');
  const open = unwrap(otlp.check(receiver.url, { environment: (name) => variables[name], random: () => 0 }));
  await open({ clock: createManualRuntimeClock(), note() {}, onFailure: (text) => failures.push(text) }).finish(SNAPSHOT, 1000);
  expect(receiver.received.map(({ headers }) => headers['content-type'])).toEqual([contentType]);
  expect(failures.map((text) => /set (\S+);/.exec(text)?.[1])).toEqual([advice]);
});

it('reads rejected data points and error messages from protobuf responses', async () => {
  const textOf = async (status: number, hex: string): Promise<string> => {
    const response = { status, retryAfter: null, text: 'undecoded', protobuf: Buffer.from(hex, 'hex') };
    return (await otlpPoster(async () => response, 'http/protobuf')('', {}, BODY, signal)).text;
  };
  expect(otlpRejection(await textOf(200, '0a0808c80112036f6c64'))).toEqual({ points: 200, why: 'old' });
  expect(await textOf(400, '080312036f6c64')).toBe('{"message":"old"}');
  expect(await textOf(400, '12ff')).toBe('undecoded');
});
