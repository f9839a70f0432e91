// Describes the server logs of a run and of an example, in the same words for the terminal and the pages.

import type { ExampleLog } from '../../../stats/examples/example-types.ts';
import { sum } from '../../../stats/numbers.ts';
import { formatBytes, formatCount, plural } from '../../../stats/units.ts';
import type { Summary } from '../../schemas/summary-types.ts';

/** Returns null if no host has released a log. */
export function serverLogsText({ serverLogs: logs }: Summary): string | null {
  if (logs === undefined) return null;
  const hostCount = new Set(logs.map(({ host }) => host)).size;
  const incompleteCount = logs.filter(({ problems }) => problems.length > 0).length;
  const size = `${formatBytes(sum(logs.map(({ bytes }) => bytes)))} in ${plural(logs.length, 'log')} of ${plural(hostCount, 'host')}`;
  return `${size}${incompleteCount === 0 ? '' : `, ${formatCount(incompleteCount)} incomplete`}; search them with quilt-swarm logs`;
}

/** Returns the UTC time of day with milliseconds. */
export const logTimeText = (unixMs: number): string => new Date(unixMs).toISOString().slice(11, 23);

export function serverLogRemarks({ lines, omittedLines, isPartial }: ExampleLog): string[] {
  return [
    lines.length === 0 && !isPartial && 'No uploaded line contains an identifier of this session.',
    omittedLines > 0 && `Not shown: at least ${plural(omittedLines, 'more line')}. Use quilt-swarm logs --grep with an identifier.`,
    isPartial === true && 'Only a part of the logs was searched. Use quilt-swarm logs --grep with an identifier.',
  ].filter((remark) => typeof remark === 'string');
}
