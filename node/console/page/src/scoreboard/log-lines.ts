// Parses a line of a node's log, which pino writes as one JSON object. Other lines are shown unchanged.

import { orNull } from '../../../../base/results.ts';

export interface LogLine {
  /** Time of day in UTC, with milliseconds. Empty if missing. */
  readonly time: string;
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly message: string;
  /** All other fields as JSON. Empty if there are none. */
  readonly rest: string;
}

const levels = new Set(['debug', 'info', 'warn', 'error']);
const TIME = /T(\d\d:\d\d:\d\d\.\d{3})/;

export function parseLogLine(line: string): LogLine {
  const value: unknown = orNull(() => JSON.parse(line));
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return { time: '', level: 'info', message: line, rest: '' };
  const { time, level, msg, pid: _pid, node: _node, ...rest } = value as Record<string, unknown>;
  return {
    time: TIME.exec(String(time))?.[1] ?? '',
    level: levels.has(String(level)) ? (level as LogLine['level']) : 'info',
    message: typeof msg === 'string' ? msg : '',
    rest: Object.keys(rest).length === 0 ? '' : JSON.stringify(rest),
  };
}
