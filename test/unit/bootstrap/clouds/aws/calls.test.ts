// Tests calls to an unresponsive provider, and credentials that are renewed at run time, with a manual clock and a mock
// transport.

import { describe, expect, it } from 'vitest';
import type { SendToEc2 } from '../../../../../bootstrap/clouds/aws/api-types.ts';
import { createEc2Caller } from '../../../../../bootstrap/clouds/aws/calls.ts';
import { type AwsKeys, createLogin } from '../../../../../node/api/aws-login.ts';

const failure = (name: string, message = 'why'): Error => Object.assign(new Error(message), { name });

/** `responseMs` is how long EC2 takes to fail. */
function createFixture(responseMs: number, fail: () => Error) {
  let nowMs = 0;
  let calls = 0;
  const printed: string[] = [];
  const send = (async () => {
    calls += 1;
    // Yield, so that timers that run alongside the call can fire.
    await new Promise((resume) => setImmediate(resume));
    nowMs += responseMs;
    throw fail();
  }) as SendToEc2;
  const components = {
    environment: () => undefined,
    wallNowMs: () => nowMs,
    random: () => 0.5,
    onProgress: (message: string) => void printed.push(message),
    async sleep(ms: number, signal?: AbortSignal) {
      signal?.throwIfAborted();
      // A sleep that runs alongside a call does not advance the clock; the call does.
      if (signal === undefined) nowMs += ms;
    },
  };
  return { call: createEc2Caller(send, components, 'eu-north-1'), printed, calls: () => calls, nowMs: () => nowMs };
}

describe('a provider that does not respond', () => {
  it('is abandoned within minutes and immediately by later calls, and the user sees what is pending', async () => {
    const { call, printed, calls, nowMs } = createFixture(60_000, () => failure('TimeoutError'));
    expect(await call('DescribeAvailabilityZones', {})).toMatchObject({ ok: false, error: { cause: 'unreachable' } });
    expect([calls(), nowMs() < 3 * 60_000]).toEqual([2, true]);
    expect(printed[0]).toBe('aws eu-north-1: waiting for a response to DescribeAvailabilityZones');
    expect(printed[1]).toMatch(/^aws eu-north-1: retrying: aws DescribeAvailabilityZones: TimeoutError/);
    await call('DescribeAddresses', {});
    expect(calls()).toBe(3);
  });

  it('is retried as usual if another server responds instead, with one message per 30 seconds', async () => {
    const error = Object.assign(failure('Error', 'mismatched tags; inspect the hidden field {error}.$response'), {
      $metadata: { httpStatusCode: 503 },
    });
    const { call, printed, calls } = createFixture(0, () => error);
    const result = await call('DescribeAddresses', {});
    expect(result).toMatchObject({
      error: { message: 'aws DescribeAddresses: HTTP 503: the response is not from EC2', hint: expect.stringContaining('proxy') },
    });
    expect([calls(), printed.length <= 2]).toEqual([8, true]);
  });
});

describe('renewed credentials', () => {
  const keysOf = (accessKeyId: string): AwsKeys => ({ accessKeyId, secretAccessKey: 'secret' });

  it('are loaded when the old ones are rejected, once for all calls', async () => {
    let file = keysOf('old');
    let lookups = 0;
    const login = createLogin(() => {
      lookups += 1;
      const found = file;
      return async () => found;
    });
    const old = await login.keys();
    expect(await login.renew(old)).toBe(false);
    file = keysOf('new');
    expect(await Promise.all([login.renew(old), login.renew(old)])).toEqual([true, true]);
    expect([await login.keys(), lookups]).toEqual([keysOf('new'), 3]);
  });

  it('fall back to the old ones if they are missing, because that rejection is more informative', async () => {
    let hasCredentials = true;
    const login = createLogin(() => async () => {
      if (!hasCredentials) throw failure('CredentialsProviderError');
      return keysOf('old');
    });
    const old = await login.keys();
    hasCredentials = false;
    expect(await login.renew(old)).toBe(false);
  });
});
