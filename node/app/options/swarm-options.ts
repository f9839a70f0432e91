// The flags that set how many missing nodes and how long a coordinator outage a swarm tolerates. Every command that
// creates a swarm takes them from here, so their names, limits and messages are the same everywhere.

import { InvalidArgumentError, Option } from 'commander';
import { parseDuration } from '../../base/duration.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { COORDINATOR_TIMEOUT_MS } from '../../core/config.ts';

/** The value of `--min-nodes`. A percentage becomes a count once the expected number of nodes is known. */
export type MinNodes = { readonly count: number } | { readonly percent: number };

export interface SwarmFlags {
  readonly minNodes?: MinNodes;
  /** In milliseconds. */
  readonly coordinatorTimeout: number;
}

export function minNodesArgument(text: string): MinNodes {
  const count = /^\d{1,9}$/.test(text) ? Number(text) : 0;
  if (count >= 1) return { count };
  const percent = Number(/^(\d+(?:\.\d{1,2})?)\s*%$/.exec(text)?.[1]);
  if (percent > 0 && percent <= 100) return { percent };
  throw new InvalidArgumentError('Expected a number of nodes such as 650, or a percentage above 0% and up to 100%, such as 95%.');
}

export function coordinatorTimeoutArgument(text: string): number {
  const ms = parseDuration(text);
  if (ms !== null && ms >= COORDINATOR_TIMEOUT_MS.min && ms <= COORDINATOR_TIMEOUT_MS.max) return Math.round(ms);
  throw new InvalidArgumentError('Expected a duration from 2s to 5m, such as 30s.');
}

export const minNodesOption = (): Option =>
  new Option(
    '--min-nodes <count|percent>',
    'start once this many of the expected nodes have joined and the load fits on them, e.g. 650 or 95%; the others may join late (default: all)',
  )
    .argParser(minNodesArgument)
    .env('QUILT_MIN_NODES');

export const coordinatorTimeoutOption = (): Option =>
  new Option('--coordinator-timeout <duration>', 'how long the coordinator may be unreachable before it counts as lost, from 2s to 5m')
    .argParser(coordinatorTimeoutArgument)
    .default(COORDINATOR_TIMEOUT_MS.default, '10s')
    .env('QUILT_COORDINATOR_TIMEOUT');

/**
 * Returns the number of load nodes that a run needs in order to start. A percentage is rounded up, and without the flag
 * the run needs all expected nodes. Fails with QUILT_MIN_NODES.
 */
export function resolveMinNodes(minNodes: MinNodes | undefined, expectNodes: number): Result<number> {
  if (minNodes === undefined) return ok(expectNodes);
  // Whole hundredths of a percent keep the product exact, so that rounding up never adds a node.
  if ('percent' in minNodes) return ok(Math.ceil((Math.round(minNodes.percent * 100) * expectNodes) / 10_000));
  if (minNodes.count <= expectNodes) return ok(minNodes.count);
  return fail({
    code: 'QUILT_MIN_NODES',
    message: `--min-nodes is ${minNodes.count}, but the swarm expects only ${expectNodes} ${expectNodes === 1 ? 'node' : 'nodes'}`,
    hint: `set --min-nodes to at most ${expectNodes} or to a percentage such as 95%, or add nodes`,
  });
}
