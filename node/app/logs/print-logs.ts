// Prints the lines of a run's logs that pass the filters, from a folder or an artifact store. It says on standard error
// what is missing from them, so that an empty result is not mistaken for a clean log.

import { err, outAndWait } from '../../adapters/terminal.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { serverLogProblemText } from '../../results/explain/server-logs.ts';
import { hostFolderOf } from '../../results/storage/logs/log-format.ts';
import { ALL_HOSTS } from '../../runtime/server-logs/log-index.ts';
import { formatClock, formatCount, plural } from '../../stats/units.ts';
import { type OpenFlags, storeSelection } from '../report/open-run.ts';
import { isStoreAddress, withStoredRun } from '../report/stored-report.ts';
import { type LogFilters, queryOf, selectSources } from './log-filters.ts';
import { logsInFolder, logsInStore, type RunLogs } from './run-logs.ts';
import { type LogLine, MERGED_LOGS_MAX, searchLogs } from './search-logs.ts';

export interface PrintFlags extends LogFilters, OpenFlags {
  readonly json?: boolean;
}

const GAPS_SHOWN = 10;

/** Rounds down, so that a line is found with the time that it shows as --from. */
const runTimeText = (runMs: number): string => (runMs < 0 ? `-${formatClock(999 - runMs)}` : formatClock(runMs));

function formatterOf(isJson: boolean, startedUnixMs: number | null): (line: LogLine) => string {
  return ({ source: { host, log }, stamp, text }) => {
    const runMs = stamp === '' || startedUnixMs === null ? null : Date.parse(stamp) - startedUnixMs;
    if (isJson) return JSON.stringify({ time: stamp || null, runMs, host, log, text });
    return sanitizeLine(`${stamp || '-'} ${runMs === null ? '-' : runTimeText(runMs)} ${host}/${log} ${text}`);
  };
}

async function printMatches(location: string, { sources, startedUnixMs, serverLogs }: RunLogs, flags: PrintFlags): Promise<Result<null>> {
  const hosts = flags.host?.map(hostFolderOf);
  const ofHosts = serverLogs.filter(({ host }) => host === ALL_HOSTS || hosts?.includes(host) !== false);
  // A problem that names no log may concern any of them.
  for (const each of ofHosts.filter(({ log }) => log === '' || flags.log?.includes(log) !== false))
    for (const problem of each.problems) err(`warning: ${serverLogProblemText(each, problem)}`);
  if (sources.length === 0)
    return fail({ code: 'QUILT_NO_LOG', message: `${location} contains no logs`, hint: 'specify a run folder or an artifact store' });
  const [selected, query] = [selectSources(sources, flags), queryOf(flags, startedUnixMs)];
  if (!selected.ok) return selected;
  if (!query.ok) return query;
  if (selected.value.length > MERGED_LOGS_MAX)
    err(`${formatCount(selected.value.length)} logs are printed in groups of ${MERGED_LOGS_MAX}, each in the order of time`);
  const format = formatterOf(flags.json === true, startedUnixMs);
  const gaps: string[] = [];
  let lineCount = 0;
  for await (const lines of searchLogs(selected.value, query.value, ({ host, log }, reason) => gaps.push(`${host}/${log}: ${reason}`))) {
    lineCount += lines.length;
    if (!(await outAndWait(lines.map(format)))) break;
  }
  if (lineCount === 0) err(`no line matches in ${plural(selected.value.length, 'log')}`);
  const problem: Problem = {
    code: 'QUILT_NO_LOG',
    message: `${plural(gaps.length, 'part')} of the logs could not be searched`,
    details: gaps.slice(0, GAPS_SHOWN),
  };
  return gaps.length === 0 ? ok(null) : fail(problem);
}

/** `location` is a run folder, a data folder or the address of a store. */
export function printLogs(location: string, flags: PrintFlags): Promise<Result<null>> {
  if (!isStoreAddress(location)) return printMatches(location, logsInFolder(location), flags);
  return withStoredRun(...storeSelection(location, flags), async (run) => {
    const logs = await logsInStore(run);
    if (!logs.ok) return logs;
    for (const name of logs.value.unfinishedNodes) err(`warning: ${name} has not finished its upload, so its last lines are missing`);
    return printMatches(location, logs.value, flags);
  });
}
