// Tests the choice between JSON and protobuf for OTLP. dashboard.test.ts has a real receiver for the protobuf messages.

import { expect, it } from 'vitest';
import { otlpRejection } from '../../../../../node/results/present/outputs/codec/otlp-metrics.ts';
import { type OtlpProtocol, otlpPoster } from '../../../../../node/results/present/outputs/otlp-encoding.ts';

const BODY = new TextEncoder().encode('{"resourceMetrics":[{}]}');
const { signal } = new AbortController();

it.each<[string, OtlpProtocol | undefined, number, number, string, number]>([
  ['accepts both', undefined, 200, 200, 'json json', 200],
  ['needs protobuf', undefined, 400, 200, 'json protobuf protobuf', 200],
  ['rejects the data as JSON, and protobuf as such', undefined, 400, 415, 'json protobuf json protobuf', 400],
  ['needs credentials', undefined, 401, 401, 'json json', 401],
  ['is sent protobuf by choice', 'http/protobuf', 200, 200, 'protobuf protobuf', 200],
  ['is sent JSON by choice', 'http/json', 415, 200, 'json json', 415],
])('posts two batches to a receiver that %s', async (_, chosen, jsonStatus, protobufStatus, expected, lastStatus) => {
  const sent: string[] = [];
  const post = otlpPoster(async (_url, headers) => {
    const isJson = headers['content-type'] === 'application/json';
    sent.push(isJson ? 'json' : 'protobuf');
    return { status: isJson ? jsonStatus : protobufStatus, retryAfter: null, text: '' };
  }, chosen);
  await post('', {}, BODY, signal);
  expect(await post('', {}, BODY, signal)).toMatchObject({ status: lastStatus });
  expect(sent.join(' ')).toBe(expected);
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
