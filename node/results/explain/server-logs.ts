// Adds the server logs to a finished summary. Their last lines arrive after the swarm has sealed the verdict, so an
// incomplete log adds a note and never changes the verdict.

import { plural } from '../../stats/units.ts';
import type { ServerLogSummary, Summary, VerdictReason } from '../schemas/summary-types.ts';
import { SERVER_LOGS_FOLDER } from '../storage/logs/log-format.ts';
import { withLogLines } from './log-lines.ts';

const CODE = 'server-log-incomplete';
const NOTES_MAX = 5;

export const serverLogProblemText = ({ host, log }: Pick<ServerLogSummary, 'host' | 'log'>, problem: string): string =>
  `${log === '' ? `the logs of ${host}` : `log ${log} of ${host}`}: ${problem}`;

export function withServerLogs(summary: Summary, logs: readonly ServerLogSummary[]): Summary {
  if (logs.length === 0) return summary;
  const texts = logs.filter(({ problems }) => problems.length > 0).map((log) => serverLogProblemText(log, log.problems.join('; ')));
  const rest = texts.splice(NOTES_MAX);
  if (rest.length > 0) texts.push(`quilt-swarm logs names the problems of ${plural(rest.length, 'more log')}`);
  const notes = texts.map((message): VerdictReason => ({ code: CODE, level: 'note', message }));
  const reasons = [...summary.verdict.reasons.filter(({ code }) => code !== CODE), ...notes];
  const otherFiles = summary.files.filter(({ path }) => path !== SERVER_LOGS_FOLDER);
  const files = logs.some(({ bytes }) => bytes > 0) ? [...otherFiles, { what: 'server logs', path: SERVER_LOGS_FOLDER }] : otherFiles;
  return withLogLines({ ...summary, files, serverLogs: [...logs], verdict: { ...summary.verdict, reasons } });
}
