// Tests when a node taints its own window (P8). Each limit taints the window with its reason, and a healthy window is
// not tainted. One worker's report is neither hidden by the others nor carried into the next window.

import { monitorEventLoopDelay } from 'node:perf_hooks';
import { expect, it, vi } from 'vitest';
import { createHealthMonitor, HEALTH_LIMITS } from '../../../../node/runtime/telemetry/health.ts';
import type { WorkerHealth } from '../../../../node/runtime/worker/protocol.ts';

const HEALTHY: WorkerHealth = { cpuCores: 0.5, memoryMb: 80, loopDelayMsMax: 3, latenessMsP99: 1, socketDrops: 0, tainted: [] };

it('keeps the last memory value when no file descriptor is available to read it', () => {
  const monitor = createHealthMonitor(0, { watchesLoop: false });
  const { memoryMb } = monitor.take(1000);
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockImplementationOnce(() => {
    throw new Error('EMFILE');
  });
  expect(monitor.take(2000).memoryMb).toBe(memoryMb);
  rss.mockRestore();
});

it.each([
  [6, false],
  [2, true],
])('with %i worker reports during a pause of 6 s, counts it as a stall of the load: %s', (reports, isStall) => {
  const onPause = vi.fn();
  const max = vi.spyOn(Object.getPrototypeOf(monitorEventLoopDelay()), 'max', 'get').mockReturnValue(6e9);
  const monitor = createHealthMonitor(0, { watchesLoop: false, onPause });
  for (let count = 0; count < reports; count++) monitor.add(1, HEALTHY);
  const { loopDelayMsMax } = monitor.take(6500);
  max.mockRestore();
  expect([loopDelayMsMax > 5000, onPause.mock.calls.length]).toEqual([isStall, isStall ? 0 : 1]);
});

it.each<[reason: string, ill: Partial<WorkerHealth>]>([
  ['endpoints started late', { latenessMsP99: HEALTH_LIMITS.latenessMsP99Max + 1 }],
  ['worker stalled', { loopDelayMsMax: HEALTH_LIMITS.workerLoopDelayMsMax + 1 }],
  ['worker at its CPU limit', { cpuCores: HEALTH_LIMITS.workerCpuCoresMax + 0.01 }],
  ['packets dropped at a local socket', { socketDrops: 1 }],
  ['media sent late', { tainted: ['media sent late'] }],
])('%s taints the current window, but not the next', (reason, unhealthy) => {
  const monitor = createHealthMonitor(0);
  monitor.add(1, HEALTHY);
  monitor.add(2, { ...HEALTHY, ...unhealthy });
  monitor.add(2, HEALTHY);
  expect(monitor.take(1000).tainted).toEqual([reason]);
  monitor.add(1, HEALTHY);
  monitor.add(2, HEALTHY);
  expect(monitor.take(2000).tainted).toEqual([]);
  monitor.close();
});
