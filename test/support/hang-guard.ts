// Kills a test process whose event loop is blocked, because vitest cannot time out an infinite loop. A watchdog thread
// monitors a counter that the event loop increments. If the counter stops, the thread kills the process; vitest reports
// an error and continues.

import { Worker } from 'node:worker_threads';
import { vi } from 'vitest';

/** A background file makes no progress while others use every core, and `npm run fuzz` multiplies the work of a test. */
const mayTakeLong = Boolean(process.env.QUILT_TEST_BACKGROUND || process.env.QUILT_FUZZ_FACTOR);
const LONG_TIMEOUT_MS = 3_600_000;

/** Vitest restores its timeouts after each file. */
export function extendTimeouts(): void {
  if (mayTakeLong) vi.setConfig({ testTimeout: LONG_TIMEOUT_MS, hookTimeout: LONG_TIMEOUT_MS });
}

/** Exceeds the longest legitimate synchronous test, a simulated cluster on a busy machine. */
const stillMsMax = mayTakeLong ? LONG_TIMEOUT_MS : 180_000;

const turns = new Int32Array(new SharedArrayBuffer(4));
const watchdogSource = `
const { workerData } = require('node:worker_threads');
const { turns, stillMsMax } = workerData;
// Wakes when the counter changes. 'timed-out' means that the event loop is blocked.
while (Atomics.wait(turns, 0, Atomics.load(turns, 0), stillMsMax) !== 'timed-out') {}
require('node:fs').writeSync(2, 'hang guard: killing this test process, which was blocked for ' + stillMsMax + ' ms\\n');
process.kill(process.pid, 'SIGKILL');
`;

// Use real timers, before a test can install fake ones.
const turn = setInterval(() => {
  Atomics.add(turns, 0, 1);
  Atomics.notify(turns, 0);
}, 1000);
turn.unref();
new Worker(watchdogSource, { eval: true, workerData: { turns, stillMsMax } }).unref();
