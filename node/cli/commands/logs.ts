// `quilt-swarm logs NODE`: prints the last lines of a node's log, fetched through any node of its swarm. --follow polls
// for more. If the node no longer responds, the error message states where the log is on its machine.

import { Command } from 'commander';
import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import { isTty, out } from '../../adapters/terminal.ts';
import { defaultNodeName } from '../../app/compose/default-name.ts';
import { type ControlTarget, findTarget, queryNode } from '../../app/control/control-client.ts';
import { finishWithProblems, runCommand } from '../../app/finish.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { NodeLogTail, StatusView } from '../../runtime/control-handler.ts';
import { createRuntimeClock, wait } from '../../runtime/runtime-clock.ts';

interface Flags {
  readonly follow?: boolean;
}

const FOLLOW_MS = 1000;

/** Finds a node by its dashboard name, its ID, a suffix of its ID, or the host in its default name. */
export async function findNode(target: ControlTarget, text: string): Promise<Result<string>> {
  const status = await queryNode<StatusView>(target, { ask: 'status' });
  if (!status.ok) return status;
  const { nodes } = status.value;
  const named = nodes.filter(({ node, name }) => name === text || node.endsWith(text));
  const found = named.length > 0 ? named : nodes.filter(({ node, name }) => name === defaultNodeName(text, node));
  const [match] = found;
  if (found.length === 1 && match !== undefined) return ok(match.node);
  return fail({
    code: 'QUILT_NO_SUCH_NODE',
    message: `${found.length === 0 ? 'no node of this swarm matches' : `${found.length} nodes of this swarm match`} ${JSON.stringify(text)}`,
    hint: `nodes: ${nodes.map(({ name }) => name).join(', ')}`,
  });
}

/** Returns the lines after the last one shown. Each poll returns a sliding tail of the log. */
export function newLines(shown: readonly string[], lines: readonly string[]): readonly string[] {
  const last = shown.at(-1);
  const lastShownIndex = last === undefined ? -1 : lines.lastIndexOf(last);
  return lines.slice(lastShownIndex + 1);
}

/** Strips control characters on a terminal. A pipe gets the lines unchanged. */
const formatLogLine = (line: string): string => (isTty() ? sanitizeLine(line) : line);

async function logs(name: string, targetArgument: string | undefined, flags: Flags): Promise<void> {
  const target = await findTarget(targetArgument);
  if (!target.ok) return finishWithProblems(target.problems);
  try {
    const node = await findNode(target.value, name);
    if (!node.ok) return finishWithProblems(node.problems);
    const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
    let shown: readonly string[] = [];
    for (;;) {
      const tail = await queryNode<NodeLogTail>(target.value, { ask: 'log', node: node.value });
      if (!tail.ok) return finishWithProblems(tail.problems);
      for (const line of newLines(shown, tail.value.lines)) out(formatLogLine(line));
      shown = tail.value.lines;
      if (flags.follow !== true) return;
      await wait(clock, FOLLOW_MS);
    }
  } finally {
    await target.value.close();
  }
}

export function command(): Command {
  return new Command('logs')
    .description("print the last lines of a node's log")
    .argument('<node>', 'node name, as shown by status, or node ID')
    .addArgument(new PathArgument('[where]', 'run folder, data folder or ticket (default: the latest run)'))
    .option('-f, --follow', 'print new lines until the node exits')
    .action(logs);
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(), argv);
