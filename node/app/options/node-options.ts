// Flags shared by several commands that run nodes, their QUILT_* environment variables, and the default numbers of
// nodes and workers. The flags of all commands that start a run are in run-flags.ts.

import { InvalidArgumentError, Option } from 'commander';
import { parseDuration } from '../../base/duration.ts';
import { parseLenientNumber } from '../../base/yaml/coerce.ts';
import type { FaultSchedule } from '../../plan/fault-types.ts';
import { WORKERS_MAX } from '../../plan/held-connections.ts';
import type { Plan } from '../../plan/plan-types.ts';
import { RUNS_FOLDER } from '../control/control-client.ts';
import { nameValue, storedAs, wholeNumber } from '../finish.ts';

export const NODES_MAX = 200;
const MEETINGS_MAX = 1_000_000;
export const USERS_MAX = 10_000_000;

export function durationArgument(text: string): number {
  const ms = parseDuration(text);
  if (ms === null || ms <= 0) throw new InvalidArgumentError('Expected a duration such as 90s, 10m or 1h30m, above 0 and at most 7 days.');
  return ms;
}

/** Default limit on local nodes. They share this machine's cores, and each takes about a CPU second to start. */
const DEFAULT_NODES_MAX = 4;
export const nodesOption = (): Option =>
  new Option('-n, --nodes <count>', `number of load generator nodes (default: one per CPU core needed, up to ${DEFAULT_NODES_MAX})`)
    .argParser(wholeNumber(1, NODES_MAX))
    .env('QUILT_NODES');

/** Returns the default number of local nodes for a plan. */
export function nodesFor({ shards }: Plan, schedule?: FaultSchedule | null): number {
  // A fault that removes a node or the coordinator needs another node to take over.
  const nodesMin = schedule?.faults.some(({ type, actor }) => type === 'lose-node' || actor === 'coordinator') ? 2 : 1;
  const millicores = shards.reduce((sum, { costMillicores }) => sum + costMillicores, 0);
  return Math.max(nodesMin, Math.min(DEFAULT_NODES_MAX, Math.ceil(millicores / 1000)));
}

export const workersOption = (): Option =>
  new Option(
    '--workers <count>',
    'number of worker processes per node (default: one per available CPU core; run starts fewer for a light load)',
  )
    .argParser(wholeNumber(1, WORKERS_MAX))
    .env('QUILT_WORKERS');
export const runFolderOption = (): Option => new Option('--run-folder <folder>', 'parent folder for run results').default(RUNS_FOLDER);
export const labelOption = (): Option =>
  new Option('--label <name=value>', 'label this node, for load placement and report breakdowns; repeatable').argParser(nameValue);

/** Also accepts scenario notation, such as 1k. */
const usersArgument = (text: string): number => wholeNumber(1, USERS_MAX)(String(parseLenientNumber(text) ?? text));

export const usersOption = (): Option =>
  new Option('--users <count>', 'number of concurrent virtual users across all groups (default: from the scenario)').argParser(
    usersArgument,
  );
/** An alias of --users, for streaming tests. */
export const viewersOption = (): Option => storedAs('users', new Option('--viewers <count>', 'alias for --users').argParser(usersArgument));
export const meetingsOption = (): Option =>
  new Option('--meetings <count>', 'number of meetings, each with the members that the scenario gives it').argParser((text) =>
    wholeNumber(1, MEETINGS_MAX)(String(parseLenientNumber(text) ?? text)),
  );
export const rateOption = (): Option =>
  new Option('--rate <per second>', 'number of new virtual users per second across all groups').argParser((text) => {
    const rate = Number(text);
    if (rate > 0 && rate <= 1_000_000) return rate;
    throw new InvalidArgumentError('Expected a number of new virtual users per second, above 0 and at most 1000000, such as 50.');
  });
export const lengthOption = (): Option => new Option('--for <duration>', 'test duration, e.g. 30s or 10m').argParser(durationArgument);

export const maxCostOption = (): Option =>
  new Option('--max-cost <usd>', 'stop the run before the estimated cost of instances and traffic exceeds this many US dollars')
    .argParser(usdArgument)
    .env('QUILT_MAX_COST');

export function usdArgument(text: string): number {
  const usd = Number(text);
  if (text.trim() === '' || !Number.isFinite(usd) || usd < 0 || usd > 1e9)
    throw new InvalidArgumentError('Expected an amount in US dollars from 0 to 1000000000, such as 12.50.');
  return usd;
}

/** Long enough to start machines by hand, while still limiting the cost of idle instances. */
export const JOIN_WITHIN_MS_DEFAULT = 10 * 60_000;
export const joinWithinOption = (): Option =>
  new Option('--join-within <duration>', 'time to wait for the expected nodes; after it, all nodes exit with code 113')
    .argParser(durationArgument)
    .default(JOIN_WITHIN_MS_DEFAULT, '10m')
    .env('QUILT_JOIN_WITHIN');

export const workersFor = (cores: number): number => Math.max(1, Math.min(WORKERS_MAX, Math.floor(cores)));
