// Tests how a node's measurements in a tainted window determine the taint cause of the run.

import { describe, expect, it } from 'vitest';
import { mostFrequentTaintCause, TAINT_CAUSES, type TaintCause } from '../../../../node/results/schemas/taint-causes.ts';
import { createHealthMonitor } from '../../../../node/runtime/telemetry/health.ts';
import type { WorkerHealth } from '../../../../node/runtime/worker/protocol.ts';

const STALLED: WorkerHealth = {
  cpuCores: 0.3,
  cpuWaitCores: 0,
  memoryMb: 80,
  loopDelayMsMax: 340,
  latenessMsP99: 300,
  socketDrops: 0,
  tainted: [],
};
const NO_SOCKET = { loopDelayMsMax: 2, latenessMsP99: 1, tainted: [TAINT_CAUSES.sockets.reason] };
const started = (count: number) => [{ group: 'g', owned: count, active: count, started: count, finished: 0, failed: 0, claims: [] }];

/** Returns the cause of the second of two windows on a node with four cores. `starts` holds the endpoints started in each. Two cores have work. */
function causeOf(health: Partial<WorkerHealth>, starts: [number, number] = [0, 0], steal = 0): TaintCause | undefined {
  const monitor = createHealthMonitor(0, { watchesLoop: false, cores: 4, steal: () => ({ totalMs: 2000 * steal, fraction: steal }) });
  monitor.add(0, { ...STALLED, loopDelayMsMax: 1, latenessMsP99: 1 }, started(starts[0]));
  expect(monitor.take(1000).tainted).toEqual([]);
  monitor.add(0, { ...STALLED, ...health }, started(starts[1]));
  return mostFrequentTaintCause(Object.fromEntries(monitor.take(2000).tainted.map((reason) => [reason, 1])));
}

describe('the cause of a tainted window', () => {
  it.each<[string, TaintCause | undefined, Partial<WorkerHealth>, [number, number]?, number?]>([
    ['a worker that uses little CPU and waits for a core', 'other-programs', { cpuCores: 0.08, cpuWaitCores: 0.5 }],
    ['a worker that uses a whole core', 'saturated', { cpuCores: 0.98, cpuWaitCores: 0.01 }],
    ['2,000 endpoints that start together', 'burst', { cpuWaitCores: 0.2 }, [0, 2000]],
    ['the same on a machine that others keep busy', 'other-programs', { cpuCores: 0.15, cpuWaitCores: 0.7 }, [0, 2000]],
    ['a steady arrival rate that fills a core', 'saturated', { cpuCores: 0.98 }, [2000, 2000]],
    ['a stall without CPU use or waiting', 'paused', { cpuCores: 0.01, loopDelayMsMax: 900 }],
    ['the same where the wait for a core is unknown', undefined, { cpuCores: 0.01, cpuWaitCores: undefined, loopDelayMsMax: 900 }],
    ['a burst where that wait is unknown', 'burst', { cpuCores: 0.01, cpuWaitCores: undefined, loopDelayMsMax: 900 }, [0, 2000]],
    ['packets dropped while the CPU is free', 'socket-drops', { loopDelayMsMax: 2, latenessMsP99: 1, socketDrops: 5 }],
    ['no socket left in a burst', 'sockets', NO_SOCKET, [0, 2000]],
    ['no socket left while the worker waits for a core', 'sockets', { ...NO_SOCKET, cpuWaitCores: 0.5 }],
    ['no socket left in a burst that stalls the worker', 'burst', { ...NO_SOCKET, loopDelayMsMax: 340 }, [0, 2000]],
    ['one long operation in an idle worker', undefined, {}],
    ['the same with little steal time', undefined, {}, [0, 0], 0.05],
    ['the same with more steal time', 'cpu-steal', {}, [0, 0], 0.2],
    ['a stall on a stolen core', 'cpu-steal', { cpuCores: 0.05 }, [0, 0], 0.2],
    ['a pause much longer than the steal time', 'paused', { cpuCores: 0.01, loopDelayMsMax: 900 }, [0, 0], 0.2],
    ['a full core with some steal time', 'saturated', { cpuCores: 0.8 }, [0, 0], 0.2],
    ['a burstable instance without CPU credits', 'cpu-steal', { cpuCores: 0.08, cpuWaitCores: 0.5 }, [0, 0], 0.8],
  ])('of %s is %s', (_, cause, health, starts, steal) => {
    expect(causeOf(health, starts, steal)).toBe(cause);
  });
});

it('a run takes the cause of most of its tainted windows', () => {
  const { burst, saturated } = TAINT_CAUSES;
  expect(mostFrequentTaintCause({ 'worker stalled': 9, [burst.reason]: 1, [saturated.reason]: 8 })).toBe('saturated');
  expect(mostFrequentTaintCause({ 'worker stalled': 9 })).toBeUndefined();
});
