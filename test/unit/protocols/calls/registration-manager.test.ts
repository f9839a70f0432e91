// Tests a participant's registration in node/protocols/calls with a mock binding.

import { expect, it, vi } from 'vitest';
import type { EndpointContext } from '../../../../node/api/endpoint.ts';
import type { Clock } from '../../../../node/base/clock.ts';
import { createRng } from '../../../../node/base/rng.ts';
import { createCallSeries, createRequestSeries } from '../../../../node/protocols/calls/metrics.ts';
import { RegistrationManager } from '../../../../node/protocols/calls/registration-manager.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';

const RESPONSE = { atMs: 5, responseMs: 5 };
const TIMEOUT = { side: 'target', cause: 'timeout', detail: '', retryAfterMs: null } as const;

function startRegistration() {
  const recorder = createStatistics();
  const series = { ...createCallSeries(recorder, 'made'), ...createRequestSeries(recorder, 'made') };
  const clock = { nowMs: () => 0, at: vi.fn() } as unknown as Clock;
  const session = new AbortController();
  const context = { signal: session.signal, dueMs: 0, rng: createRng(1), fail: vi.fn() } as unknown as EndpointContext;
  const binding = { state: () => 'registering' as const, refresh: vi.fn(), unregister: vi.fn() };
  const registering = new RegistrationManager({ series, clock }, context, { bind: () => binding });
  return { registering, binding, session: session, first: registering.register() };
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
