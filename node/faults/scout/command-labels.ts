// Reads the labels that commands in `scout.yaml` print, such as the role of a database. Nothing is cached, so a command
// that fails leaves the host without that label.

import { messageOf } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { LABEL_COMMAND_MS_MAX } from '../scheduler/dispatcher.ts';
import type { CommandLabels } from '../scheduler/fault-executor.ts';
import { type HostRuntime, runProgram } from './host-runtime.ts';
import type { ScoutFile } from './scout-file.ts';

/** One word, so that an error message on standard output is not taken for a value. */
const VALUE = /^[\w.:/-]{1,64}$/;
const EXCERPT_LENGTH_MAX = 100;

const excerptOf = (text: string): string => sanitizeLine(text.trim().slice(0, EXCERPT_LENGTH_MAX)).toWellFormed();

/** Throws if the command gives no value. */
async function readLabel(run: readonly string[], runtime: HostRuntime): Promise<string> {
  const { code, out, err } = await runProgram({ run }, runtime, LABEL_COMMAND_MS_MAX);
  if (code !== 0) throw new Error(excerptOf(err) || `it exited with code ${code}`);
  if (VALUE.test(out.trim())) return out.trim();
  throw new Error(out.trim() === '' ? `it printed no value. ${excerptOf(err)}`.trim() : `it must print one word, not "${excerptOf(out)}"`);
}

/** Returns undefined if there are no commands. */
export function commandLabelsOf(
  commands: ScoutFile['labelCommands'],
  runtime: HostRuntime,
  reportError: (message: string) => void,
): CommandLabels | undefined {
  const names = Object.keys(commands);
  if (names.length === 0) return undefined;
  return {
    names,
    async read() {
      const labels: Record<string, string> = {};
      const failures: string[] = [];
      const readOne = async ([name, run]: [string, readonly string[]]): Promise<void> => {
        try {
          labels[name] = await readLabel(run, runtime);
        } catch (error) {
          failures.push(`the command of the label ${name} failed: ${excerptOf(messageOf(error))}`);
        }
      };
      await Promise.all(Object.entries(commands).map(readOne));
      for (const failure of failures) reportError(failure);
      return { labels, failures };
    },
  };
}
