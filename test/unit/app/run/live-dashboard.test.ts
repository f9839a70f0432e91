import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startLiveDashboard } from '../../../../node/app/run/live-dashboard.ts';
import { overloadWarning } from '../../../../node/plan/overload.ts';
import type { StatusView } from '../../../../node/runtime/control-handler.ts';
import type { RuntimeClock } from '../../../../node/runtime/dependencies.ts';

it('prints the warning about an oversized estimate once', async () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const text = overloadWarning([{ millicores: 3000, capacityMillicores: 1000 }]);
  const status = { phase: 'sealed', waitingFor: null, notes: [{ text: 'node-1 joined' }, { text }] } as unknown as StatusView;
  let poll = (): void => {};
  const after: RuntimeClock['after'] = (_ms, callback) => {
    poll = callback;
    return () => {};
  };
  const dashboard = startLiveDashboard({ clock: { after } as RuntimeClock, status: async () => status, color: false, plain: true });
  for (let count = 0; count < 2; count++) {
    poll();
    await setImmediate();
  }
  dashboard.stop();
  expect(write.mock.calls.map(([line]) => line)).toEqual([`warning: ${text}\n`]);
});
