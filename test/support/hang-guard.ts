// Kills a test process whose event loop is blocked, because vitest cannot time out an infinite loop. A watchdog thread
// monitors a counter that the event loop increments. If the counter stops, the thread kills the process; vitest reports
// an error and continues. Loaded before every test file (test/vitest.config.ts).

import { Worker } from 'node:worker_threads';
import { BACKGROUND_TIMEOUT_MS } from '../../tools/cpu-share.ts';

/** Exceeds the longest legitimate synchronous test, a simulated cluster on a busy machine. Background files also wait for idle cores. */
const stillMsMax = process.env.QUILT_TEST_BACKGROUND === undefined ? 180_000 : BACKGROUND_TIMEOUT_MS;

const turns = new Int32Array(new SharedArrayBuffer(4));
const watchdogSource = `
const { workerData } = require('node:worker_threads');
const { turns, stillMsMax } = workerData;
// Wakes when the counter changes. 'timed-out' means that the event loop is blocked.
while (Atomics.wait(turns, 0, Atomics.load(turns, 0), stillMsMax) !== 'timed-out') {}
require('node:fs').writeSync(2, 'hang guard: killing this test process, which was blocked for ' + stillMsMax + ' ms\\n');
process.kill(process.pid, 'SIGKILL');
`;

/** Start one watchdog per process, regardless of how many test files it runs. */
const shared = globalThis as { isGuarded?: boolean };

if (shared.isGuarded !== true) {
  shared.isGuarded = true;
  // Use real timers, before a test can install fake ones.
  const turn = setInterval(() => {
    Atomics.add(turns, 0, 1);
    Atomics.notify(turns, 0);
  }, 1000);
  turn.unref();
  new Worker(watchdogSource, { eval: true, workerData: { turns, stillMsMax } }).unref();
}
