// The entry point of a voter's statistics thread (runtime/statistics/statistics-host.ts). An uncaught error ends the thread, and
// the node then exits with an internal error.

import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '../base/assert.ts';
import { openRunFolder } from '../runtime/run-folder.ts';
import { StatisticsHost } from '../runtime/statistics/statistics-host.ts';
import { createPoster, type HostSetup, listenTo, type ToHost } from '../runtime/statistics/statistics-messages.ts';
import { RUN_OUTPUTS } from './compose/run-outputs.ts';
import { summaryText } from './run-report.ts';
import { systemClock } from './system-clock.ts';

const port = parentPort;
assert(port !== null, 'the statistics program must be started as a worker thread');
const setup = workerData as HostSetup;
const host = new StatisticsHost({
  setup,
  runFolder: openRunFolder(setup.runFolder),
  clock: systemClock,
  renderSummary: summaryText,
  analyze: async (run) => (await import('./report/coordinator-analysis.ts')).analyzeAggregatedRun(run),
  outputTypes: RUN_OUTPUTS,
  post: createPoster(port, queueMicrotask),
});
listenTo<ToHost>(port, (message) => host.handle(message));
