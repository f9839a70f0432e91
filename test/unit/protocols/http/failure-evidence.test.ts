// Tests the rules that tell a broken request from a slow or unlucky one, on a manual clock.

import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { ResponseAccount } from '../../../../node/protocols/http/response-account.ts';
import { TruncationCheck } from '../../../../node/protocols/http/truncation-check.ts';
import { DeliveryAccount } from '../../../../node/stats/delivery-account.ts';

it.each([
  [true, 0],
  [false, 7000],
])('judges the wait for a first response by its outcome (success: %s)', (isOk, expectedMs) => {
  let nowMs = 0;
  let undeliveredMs = 0;
  const rate = () => ({ add: (isDelivered: boolean, ms: number) => (undeliveredMs += isDelivered ? 0 : ms) });
  const account = new DeliveryAccount({ rate } as never, () => nowMs);
  const owner = { leftAtMs: Number.POSITIVE_INFINITY, impairment: 'none' } as const;
  const responses = new ResponseAccount({ expect: (stream, options) => account.expect(owner, null, stream, options) });
  responses.begin(30_000);
  responses.attempt(true, 'login');
  for (nowMs = 5000; nowMs < 12_000; nowMs += 1000) {
    responses.awaitFirst('report', 30_000);
    account.flush();
  }
  responses.attempt(isOk, 'report');
  account.flush();
  expect(undeliveredMs).toBe(expectedMs);
});

it('still recognizes truncated gzip bodies when there are too many to decompress', () => {
  const whole = gzipSync(String([...Array(5000).keys()]));
  const isTruncated = (body: Buffer): boolean => {
    const check = TruncationCheck.of('gzip', false, 0);
    for (const part of [body.subarray(0, -2), body.subarray(-2)]) check?.write(part);
    return check?.end(0) instanceof Error;
  };
  const bodies = [whole, Buffer.concat([whole, Buffer.from('\r\n')]), whole.subarray(0, 2000)];
  for (let round = 0; round < 200; round++) expect(bodies.map(isTruncated)).toEqual([false, false, true]);
});
