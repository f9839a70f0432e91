// Starts an output plug-in in a child process (output-main.ts), so that it can neither block nor crash the coordinator.
// The run writes the rows of `--out json` to an unlinked file, which the child follows at its own pace. A slow
// destination therefore costs disk space instead of samples.

import { spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasAdoptedProxySettings } from '../../adapters/proxies.ts';
import { err } from '../../adapters/terminal.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { killedWithParent } from '../../base/programs/setpriv.ts';
import { createRedactor } from '../../base/redactor.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { credentialsIn } from '../../base/secrets.ts';
import type { RowFile } from '../../results/present/outputs/row-file.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { entryPaths, OUTPUT_COMMAND } from '../entry-paths.ts';
import { systemClock } from '../system-clock.ts';

export interface OutputStart {
  readonly specifier: string;
  /** It may hold a secret, so it is not on the child's command line and not in any message. */
  readonly argument: string;
  readonly takenNames: readonly string[];
}

export type ToOutput = { readonly start: OutputStart; readonly usesProxies: boolean } | { readonly summary: Summary | null };
/** The response to each message, or the report of a failure in between. */
export type FromOutput = { readonly problems: readonly Problem[] };

export interface OutputProcess {
  readonly rows: RowFile;
  /** Call it after the last row. It never rejects, and reports a failure on the terminal and to `onFailure`. */
  finish(summary: Summary | null): Promise<void>;
}

/** The child's file descriptor of the rows. */
export const ROWS_FD = 4;
/** The time for starting, and for the remaining rows and `finish`. The operator is waiting during both. */
const STEP_MS_MAX = 30_000;

function openUnlinkedFile(): number {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-output-'));
  const fd = openSync(join(folder, 'rows'), 'w+', 0o600);
  rmSync(folder, { recursive: true });
  return fd;
}

export async function startOutputProcess(start: OutputStart, onFailure: (text: string) => void): Promise<Result<OutputProcess>> {
  const { specifier } = start;
  const fd = openUnlinkedFile();
  const [command = '', ...args] = killedWithParent([process.execPath, entryPaths().node, OUTPUT_COMMAND]);
  // Whatever the plug-in prints goes to stderr, because stdout may carry the summary as JSON.
  const child = spawn(command, args, { stdio: ['ignore', 2, 2, 'ipc', fd] });
  // A plug-in's error may quote its argument.
  const redactor = createRedactor(credentialsIn(start.argument));
  let isOver = false;
  const report = (problems: readonly Problem[]): void => {
    for (const { message } of problems) err(sanitizeLine(`${message}; its data is incomplete`));
    // The summary is stored and shared, and the plug-in's error may quote a secret from its environment.
    if (problems.length > 0) onFailure(sanitizeLine(`--out ${specifier} failed, so its data is incomplete`));
  };
  let onResponse = report;
  const respond = (problems: readonly Problem[]): void => {
    if (isOver) return;
    isOver = problems.length > 0;
    if (isOver) child.kill('SIGKILL');
    onResponse(problems);
  };
  const failWith = (reason: string): void => respond([{ code: 'QUILT_PLUGIN', message: `--out ${specifier} ${reason}` }]);
  child.on('message', ({ problems }: FromOutput) => respond(problems.map((each) => ({ ...each, message: redactor.text(each.message) }))));
  child.on('error', (error) => failWith(`failed: ${error.message}`));
  child.on('close', (code, signal) => failWith(`ended early with ${signal ?? `exit code ${code}`}`));
  // A command that is refused later must not wait for the child, which ends when the channel closes.
  child.unref();
  child.channel?.unref();
  async function ask(message: ToOutput, step: string): Promise<readonly Problem[]> {
    const cancel = systemClock.after(STEP_MS_MAX, () => failWith(`did not ${step} within ${STEP_MS_MAX / 1000} s`));
    const problems = await new Promise<readonly Problem[]>((resolve) => {
      onResponse = resolve;
      child.send(message);
    });
    cancel();
    onResponse = report;
    return problems;
  }
  const problems = await ask({ start, usesProxies: hasAdoptedProxySettings() }, 'start');
  if (problems.length > 0) {
    closeSync(fd);
    return fail(...problems);
  }
  return ok({
    rows: { name: 'json', path: specifier, fd, isFollowed: true },
    async finish(summary) {
      if (!isOver) report(await ask({ summary }, 'finish'));
      isOver = true;
      child.kill('SIGKILL');
    },
  });
}
