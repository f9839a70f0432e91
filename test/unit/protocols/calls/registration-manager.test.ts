// Tests a participant's registration in node/protocols/calls with a mock binding.

import { expect, it, vi } from 'vitest';
import type { EndpointContext } from '../../../../node/api/endpoint.ts';
import { createRng } from '../../../../node/base/rng.ts';
import { createCallSeries, createRequestSeries } from '../../../../node/protocols/calls/metrics.ts';
import { RegistrationManager } from '../../../../node/protocols/calls/registration-manager.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { clockOf } from '../../../support/media/call-harness.ts';
import { createSessionAccount } from '../../../support/session-account.ts';

const RESPONSE = { atMs: 5, responseMs: 5 };
const TIMEOUT = { side: 'target', cause: 'timeout', detail: '', retryAfterMs: null } as const;

function startRegistration() {
  const recorder = createStatistics();
  const series = { ...createCallSeries(recorder, 'made'), ...createRequestSeries(recorder, 'made') };
  const manualClock = createManualRuntimeClock();
  const clock = clockOf(manualClock);
  const account = createSessionAccount(clock.nowMs);
  const session = new AbortController();
  const context = {
    signal: session.signal,
    dueMs: 0,
    rng: createRng(1),
    fail: vi.fn(),
    expect: account.expect,
  } as unknown as EndpointContext;
  const binding = { state: () => 'registering' as const, refresh: vi.fn(), unregister: vi.fn() };
  const registering = new RegistrationManager({ series, clock }, context, { bind: () => binding });
  return { registering, binding, manualClock, account, context, recorder, session: session, first: registering.register() };
}

it('unregisters when the participant leaves before the response', async () => {
  const { registering, binding, session, first } = startRegistration();
  session.abort();
  expect(await first).toBe(false);
  await registering.unregister();
  expect(binding.unregister).toHaveBeenCalledOnce();
});

it('can be awaited after a failure, until it recovers or the session ends', async () => {
  const { registering, session } = startRegistration();
  registering.registered(RESPONSE);
  expect(registering.recovery()).toBeNull();
  registering.failed(TIMEOUT, true, RESPONSE);
  const recovered = registering.recovery();
  registering.registered(RESPONSE);
  registering.failed(TIMEOUT, true, RESPONSE);
  const aborted = registering.recovery();
  session.abort();
  expect([await recovered, await aborted]).toEqual([true, false]);
});

it('counts a lost registration with its reason and its recovery time', async () => {
  const { registering, manualClock, account, context, recorder } = startRegistration();
  registering.registered({ atMs: manualClock.nowMs(), responseMs: 0 });
  await manualClock.advance(8000);
  registering.lost({ ...TIMEOUT, cause: 'lost', detail: 'fullRegistrationRequired' }, manualClock.nowMs());
  await manualClock.advance(2000);
  registering.registered({ atMs: manualClock.nowMs(), responseMs: 0 });
  expect(context.fail).toHaveBeenCalledExactlyOnceWith('register-lost', 'fullRegistrationRequired', undefined);
  const dataOf = Object.fromEntries(recorder.snapshot().series.map(({ metric, data }) => [metric, data]));
  expect(dataOf).toMatchObject({ made_register_failed: { pass: 1, total: 3 }, made_register_recovery: { count: 1, sum: 2000 } });
  expect(account.end()).toEqual({ registration: { expectedMs: 10_000, deliveredMs: 8000, outcomes: ['delivered'] } });
});

it('is undelivered once it has expired, although its refresh is still pending', async () => {
  const { registering, manualClock, account } = startRegistration();
  registering.registered({ atMs: manualClock.nowMs(), responseMs: 0, expiresS: 10 });
  await manualClock.advance(20_000);
  expect(account.end()).toEqual({ registration: { expectedMs: 20_000, deliveredMs: 10_000, outcomes: ['stopped'] } });
});
