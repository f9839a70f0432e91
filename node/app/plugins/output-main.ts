// The child process of output-process.ts. It loads an output plug-in, follows the rows that the run writes, and passes
// them to the plug-in as samples.

import { once } from 'node:events';
import { readSync } from 'node:fs';
import { environmentVariable } from '../../adapters/environment.ts';
import { useProxies } from '../../adapters/proxies.ts';
import type { MetricKind, Output, Sample } from '../../api/plugin.ts';
import { pluginProblem } from '../../api/plugin-exports.ts';
import { EXIT } from '../../base/errors.ts';
import { wait } from '../../runtime/runtime-clock.ts';
import { systemClock } from '../system-clock.ts';
import { describePluginError, importPlugin } from './import-plugin.ts';
import { type FromOutput, type OutputStart, ROWS_FD } from './output-process.ts';

const POLL_MS = 250;
/** Limits a batch to a few thousand samples. A row is far shorter. */
const BATCH_BYTES_MAX = 1024 * 1024;

const respond = (problems: FromOutput['problems'] = []): unknown => process.send?.({ problems } satisfies FromOutput);

/** Returns a function that reads the next complete rows, or null if there are none yet. */
function followRows(): () => Sample[] | null {
  const buffer = Buffer.alloc(BATCH_BYTES_MAX);
  const kinds = new Map<string, MetricKind>();
  let position = 0;
  return () => {
    const bytes = buffer.subarray(0, readSync(ROWS_FD, buffer, 0, buffer.length, position));
    const end = bytes.lastIndexOf('\n');
    if (end < 0) return null;
    position += end + 1;
    const samples: Sample[] = [];
    for (const line of bytes.toString('utf8', 0, end).split('\n')) {
      const { type, metric, data } = JSON.parse(line);
      const { time, tags, value, ...aggregates } = data;
      if (type === 'Metric') kinds.set(metric, data.type);
      else samples.push({ metric, kind: kinds.get(metric)!, timeMs: Date.parse(time), tags, value, aggregates });
    }
    return samples;
  };
}

async function feed(output: Output): Promise<void> {
  const nextSamples = followRows();
  let last: { summary: unknown } | undefined;
  const ending = once(process, 'message').then(([message]) => (last = message));
  respond();
  for (;;) {
    const samples = nextSamples();
    if (samples === null && last !== undefined) return output.finish(last.summary);
    if (samples === null) await Promise.race([wait(systemClock, POLL_MS), ending]);
    else if (samples.length > 0) await output.write(samples);
  }
}

export async function run(): Promise<number> {
  // Ctrl-C reaches the whole process group, but the run still has samples and a summary to send.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
  const disconnected = once(process, 'disconnect');
  const [{ start, usesProxies }] = (await once(process, 'message')) as [{ start: OutputStart; usesProxies: boolean }];
  // The parent has already reported any problem with the settings.
  if (usesProxies) await useProxies(environmentVariable, () => {});
  const { specifier, argument, takenNames } = start;
  const reportError = (error: unknown): unknown => respond([pluginProblem(`--out ${specifier} failed: ${describePluginError(error)}`)]);
  process.removeAllListeners('uncaughtException').removeAllListeners('unhandledRejection');
  process.on('uncaughtException', reportError).on('unhandledRejection', reportError);
  const runPlugin = async (): Promise<unknown> => {
    const plugin = await importPlugin(specifier, '.', 'output', takenNames);
    if (!plugin.ok) return respond(plugin.problems);
    const output = await plugin.value.start(argument);
    if (typeof output?.write !== 'function' || typeof output.finish !== 'function')
      throw new Error('start() must return an object with the functions write and finish');
    await feed(output);
    return respond();
  };
  runPlugin().catch(reportError);
  await disconnected;
  return EXIT.pass;
}
