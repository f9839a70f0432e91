// The steps of a test run that are commands instead of test files. Each counts as one test, so the count line and the exit
// code always agree, and a failed step does not hide what the others find.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { errLines, out } from '../../node/adapters/terminal.ts';
import { shellJoin } from '../../node/base/shell-quote.ts';
import type { CountReporter } from './count-reporter.ts';

export const rootPath = join(import.meta.dirname, '..', '..');

export interface Step {
  /** A script of package.json. */
  readonly script: string;
  readonly args?: readonly string[];
  readonly onSpawn?: ((pid: number) => void) | undefined;
}

const FAILED_OUTPUT_CHARS = 600;

/** Vitest ends with source lines and totals, which say less than the first failure. */
function excerptOf(output: string): string {
  const plain = stripVTControlCharacters(output).replace(/\s+/g, ' ');
  const firstFailure = plain.indexOf(' FAIL ');
  return firstFailure < 0 ? plain.slice(-FAILED_OUTPUT_CHARS) : plain.slice(firstFailure, firstFailure + FAILED_OUTPUT_CHARS);
}

/** The output is printed in one piece at the end, and only on failure. */
export async function runStep(reporter: CountReporter, name: string, { script, args = [], onSpawn }: Step): Promise<void> {
  const npmArgs = ['run', script, ...(args.length > 0 ? ['--', ...args] : [])];
  let output = '';
  const status = await new Promise<number | string | null>((resolve) => {
    const child = spawn('npm', npmArgs, { cwd: rootPath, stdio: ['ignore', 'pipe', 'pipe'] });
    if (child.pid !== undefined) onSpawn?.(child.pid);
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
    child.once('error', (error) => resolve(error.message));
    child.once('close', resolve);
  });
  if (status === 0) {
    reporter.counts.passed++;
    return out(`passed: ${name}`);
  }
  errLines(output);
  reporter.fail(`${name} (${status}): ${excerptOf(output)}`, shellJoin('npm', ...npmArgs));
}
