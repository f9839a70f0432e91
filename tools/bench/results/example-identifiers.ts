// example-identifiers: runs sessions that real servers reject, on two nodes, and searches each server's own log for every
// identifier of the failed examples. Kamailio and nginx log only what they reject. Janus has its default log level,
// MediaMTX has `debug`, and Asterisk's H.323 channel has `tracelevel=6`.

import type { Example } from '../../../node/stats/examples/example-types.ts';
import { type BenchResult, publish } from '../../bench-helpers.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { examplesOfRun } from '../shared/run-scenario.ts';
import { REJECTING_SERVERS, type RejectingServer } from './example-identifiers/servers.ts';

export const about = 'whether the identifiers of failed examples are in the logs of Kamailio, nginx, Asterisk, Janus and MediaMTX';

/** A group keeps only a few examples of one cause, so several groups do the same. */
const GROUPS = 6;
const LOAD = { rate: 2, shape: [{ step: '100%', for: '3s' }] };

async function failedExamplesOf(harness: SwarmHarness, { type, behaviors }: RejectingServer): Promise<Example[]> {
  const names = Array.from({ length: GROUPS }, (_, index) => `group-${index}`);
  const groups = names.map((name, index) => [name, { type, load: LOAD, stay: '2s', behavior: behaviors[index % behaviors.length] }]);
  const tracing = type === 'http' && { traceContext: { sampling: '100%' } };
  const examples = await examplesOfRun(harness, { name: 'identifiers', ...tracing, groups: Object.fromEntries(groups) });
  const failed = examples.filter(({ reason }) => reason.kind === 'error');
  const without = names.find((name) => !failed.some(({ group }) => group === name));
  if (without !== undefined) throw new Error(`the ${type} group ${without} has no failed example`);
  return failed;
}

/** Publishes the result, and returns the number of examples that have no identifier, or one that is not in the log. */
function countMissing(name: string, examples: readonly Example[], log: string): number {
  const found = examples.filter(({ identifiers }) => identifiers.length > 0 && identifiers.every(({ value }) => log.includes(value)));
  const kinds = new Set(examples.flatMap(({ identifiers }) => identifiers.map(({ kind }) => `\`${kind}\``)));
  publish(`Failed examples found in the log of ${name} (${[...kinds].join(', ')})`, `${found.length} of ${examples.length}`);
  return examples.length - found.length;
}

export const bench = (): Promise<BenchResult> =>
  withSwarmHarness(async (harness) => {
    let missingCount = 0;
    for (const [name, start] of Object.entries(REJECTING_SERVERS)) {
      const server = await start(harness.folder);
      try {
        missingCount += countMissing(name, await failedExamplesOf(harness, server), server.output());
      } finally {
        await server.stop();
      }
    }
    return { figure: missingCount, unit: 'examples not found', baseline: null, reach: 0, better: 'lower' };
  });
