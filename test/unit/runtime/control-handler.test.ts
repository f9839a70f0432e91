import { expect, it } from 'vitest';
import { type ControlContext, handleControlRequest } from '../../../node/runtime/control-handler.ts';

it.each([
  ["this node's uptime before T0 is set", null, 40_000],
  ["the coordinator's time afterward", 2000, 2000],
])('the clock of a forwarded status shows %s', async (_, sinceT0Ms, elapsedMs) => {
  const nowMs = 41_000;
  const context = {
    state: {
      bootedMs: 1000,
      orphanSinceMs: nowMs,
      leader: null,
      chain: { phase: 'forming' },
      election: { lastHeartbeatMs: nowMs },
      coordinator: { node: 'voter' },
      config: { self: 'launcher', timing: { leaseMs: 5000, heartbeatMs: 1000 } },
    },
    clock: { nowMs: () => nowMs, after: () => () => {} },
    forward: async () => ({ ok: true, value: { ok: true, value: { node: 'voter', sinceT0Ms, board: { elapsedMs: 2000 } } } }),
  } as unknown as ControlContext;
  expect(await handleControlRequest({ ask: 'status' }, context)).toMatchObject({ value: { node: 'voter', board: { elapsedMs } } });
});
