// Interprets the lines that k6 logs with --log-format=json: exceptions with their positions, and for `run --once`, console
// output and the exchanges of --http-debug.

import { fileURLToPath } from 'node:url';
import type { SourcePosition } from '../../api/user-code.ts';
import { tryOr } from '../../base/errors.ts';
import type { TraceEvent, TraceHeader } from '../../base/trace/trace.ts';

export interface LogEntry {
  readonly level: string;
  readonly msg: string;
  /** `stacktrace`, `console` or `http-debug`. */
  readonly source?: string;
  readonly error?: string;
}

/** A line that is not JSON, such as a panic of the Go runtime, counts as an error. */
export function parseLogLine(line: string): LogEntry {
  const entry = tryOr(null, () => JSON.parse(line));
  if (typeof entry?.msg === 'string') return entry;
  // k6 reports an invalid flag before it applies --log-format.
  const [, quoted] = /^time="[^"]*" level=error msg="(.*)"$/.exec(line) ?? [];
  return { level: 'error', msg: quoted?.replaceAll('\\"', '"') ?? line };
}

export const parseLogLines = (output: Buffer | null): LogEntry[] =>
  String(output ?? '')
    .split('\n')
    .filter(Boolean)
    .map(parseLogLine);

/** Returns the innermost position in a local file. `file` is its absolute path on the operator's machine. */
export function positionOf(message: string): SourcePosition | null {
  const match = /(file:\/\/\/[^\s()]+?)(?::|: Line )(\d+):(\d+)/.exec(message);
  return match && { file: fileURLToPath(match[1]!), line: Number(match[2]), column: Number(match[3]) };
}

/** Returns a message on one line, without its stack trace and position. */
export const summaryOf = (message: string): string =>
  message
    .replace(/\n\tat [\s\S]*/, '')
    .replace(/^GoError: |file:\/\/\S+ Line \d+:\d+ | at (\S+ \()?file:.*/g, '')
    .replace(/\s+/g, ' ');

/** Returns an exception as `test.js:7:11: Error: text`. */
export function describeException(message: string): string {
  const position = positionOf(message);
  const text = summaryOf(message);
  return position === null ? text : `${position.file.replace(/.*\//, '')}:${position.line}:${position.column}: ${text}`;
}

export function traceEventOf({ source, msg }: LogEntry): TraceEvent | null {
  if (source === 'console') return { kind: 'state', protocol: 'k6', text: msg };
  const [, kind, head = '', body = ''] = (source === 'http-debug' && /^(Request|Response):\n(.*?)\r?\n\r?\n(.*?)\n?$/s.exec(msg)) || [];
  if (kind === undefined) return null;
  const [summary = '', ...lines] = head.split(/\r?\n/);
  const headers = lines.map((line): TraceHeader => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1).trim()]);
  return { kind: 'message', protocol: 'http', direction: kind === 'Request' ? 'sent' : 'received', summary, headers, body };
}
