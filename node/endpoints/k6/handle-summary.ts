// Calls the script's `handleSummary()` on the operator's machine. k6 runs one empty iteration, gets the merged data in place
// of its own, and writes the files that the function returns, relative to the working folder.

import { execFile } from 'node:child_process';
import { withEntry, withOptions, withValues, withVariables } from './archive.ts';
import { CALL_LIMITS, EMPTY_RUN, LOG_FLAGS, operatorEnvironment, processVariables } from './command.ts';
import { describeException, parseLogLine } from './log.ts';
import type { K6Options } from './options.ts';
import type { SummaryData } from './summary-data.ts';

export interface SummaryOutput {
  readonly stdout: string;
  /** What the function logged or returned for standard error, and its failures. */
  readonly messages: readonly string[];
}

/** k6 itself gives the function two minutes. */
const CALL_MS_MAX = CALL_LIMITS.timeout + 120_000;

/** Without a result, k6 would print the summary of the empty iteration. */
const entrySource = (data: SummaryData): string => `
export const options = script.options;
export default function () {}
export async function handleSummary() {
  try {
    return (await script.handleSummary(JSON.parse(${JSON.stringify(JSON.stringify(data))}))) || {};
  } catch (error) {
    console.error('handleSummary() failed: ' + ((error && error.stack) || error));
    return {};
  }
}`;

function messageOf(line: string): string {
  const { msg, error } = parseLogLine(line);
  if (msg.startsWith('handleSummary() failed')) return describeException(msg);
  return error === undefined ? msg : `${msg}: ${error}`;
}

/** Never rejects. As in k6, a failure of the function does not change the exit code. */
export function callHandleSummary(program: string, stored: Buffer, { environment }: K6Options, data: SummaryData): Promise<SummaryOutput> {
  const unset = { scenarios: null, stages: null, duration: null, minIterationDuration: null, paused: null };
  const archive = withOptions(stored, (options) => ({ ...withValues(options, environment), ...unset }));
  const args = [...EMPTY_RUN, '--no-thresholds', ...LOG_FLAGS];
  const settings = { ...CALL_LIMITS, timeout: CALL_MS_MAX, env: operatorEnvironment(processVariables(environment)) };
  return new Promise((resolve) => {
    const child = execFile(program, args, settings, (error, stdout, stderr) => {
      const messages = stderr.split('\n').filter(Boolean).map(messageOf);
      if (error !== null) messages.push(`handleSummary() failed: k6 ended with ${error.signal ?? error.code}`);
      resolve({ stdout, messages });
    });
    // The callback reports a k6 that ends before it has read the archive.
    child.stdin?.on('error', () => {}).end(withVariables(withEntry(archive, entrySource(data)), environment));
  });
}
