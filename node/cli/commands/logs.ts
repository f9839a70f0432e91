// `quilt-swarm logs`: searches the node logs and server logs of a run folder or an artifact store. For one node of a running
// swarm, and without filters, it prints the last lines instead, fetched through any node. --follow polls for more.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { isTty, out } from '../../adapters/terminal.ts';
import { defaultNodeName } from '../../app/compose/default-name.ts';
import { freezeYoungGeneration } from '../../app/compose/young-generation.ts';
import { type ControlTarget, findTarget, latestRun, queryNode } from '../../app/control/control-client.ts';
import { finishWithProblems } from '../../app/finish.ts';
import { hasLogFilters, logFilterOptions } from '../../app/logs/log-filters.ts';
import { type PrintFlags, printLogs } from '../../app/logs/print-logs.ts';
import { s3Options } from '../../app/options/artifact-store.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { isStoreAddress } from '../../app/report/stored-report.ts';
import { systemClock } from '../../app/system-clock.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { NodeLogTail, StatusView } from '../../runtime/control-handler.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { wait } from '../../runtime/runtime-clock.ts';

interface Flags extends PrintFlags {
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

/** Prints the end of a running node's log. */
async function printTail(target: ControlTarget, node: string, follows: boolean): Promise<void> {
  let shown: readonly string[] = [];
  for (;;) {
    const tail = await queryNode<NodeLogTail>(target, { ask: 'log', node });
    if (!tail.ok) return finishWithProblems(tail.problems);
    for (const line of newLines(shown, tail.value.lines)) out(formatLogLine(line));
    shown = tail.value.lines;
    if (!follows) return;
    await wait(systemClock, FOLLOW_MS);
  }
}

async function search(location: string, name: string | undefined, flags: Flags): Promise<void> {
  freezeYoungGeneration();
  const printed = await printLogs(location, name === undefined ? flags : { ...flags, host: [name, ...(flags.host ?? [])] });
  if (!printed.ok) finishWithProblems(printed.problems);
}

/** Decides whether the only argument names a run. A node often has a data folder of its own name, and then it is the node. */
const isRunLocation = (text: string): boolean =>
  isStoreAddress(text) ||
  /[/\\]/.test(text) ||
  existsSync(join(text, RUN_FILES.manifest)) ||
  (latestRun() === null && existsSync(join(text, 'node.log')));

const usageProblem = (message: string, hint: string): void => finishWithProblems([{ code: 'QUILT_NO_LOG', message, hint }]);

async function logs(first: string | undefined, second: string | undefined, flags: Flags): Promise<void> {
  const [name, where] = second === undefined && first !== undefined && isRunLocation(first) ? [undefined, first] : [first, second];
  const isInStore = where !== undefined && isStoreAddress(where) && !existsSync(where);
  const tailedName = isInStore || hasLogFilters(flags) || flags.json ? undefined : name;
  if (flags.follow && tailedName === undefined)
    return usageProblem('--follow needs the name of a running node, and takes no filters', 'use quilt-swarm logs NODE --follow');
  if (isInStore) return search(where, name, flags);
  const target = await findTarget(where);
  if (!target.ok) return finishWithProblems(target.problems);
  try {
    const { folder } = target.value;
    const node = tailedName === undefined ? null : await findNode(target.value, tailedName);
    if (node?.ok) return await printTail(target.value, node.value, flags.follow === true);
    if (node !== null && (folder === null || node.problems[0]?.code !== 'QUILT_RUN_OVER')) return finishWithProblems(node.problems);
    if (folder !== null) return await search(folder, name, flags);
    usageProblem("a ticket gives access only to the end of a node's log", 'search the run folder or the artifact store');
  } finally {
    await target.value.close();
  }
}

export function command(): Command {
  const cli = new Command('logs')
    .description("search the logs of a run's servers and nodes, or follow a running node's log")
    .argument('[node]', 'name of a server or node, as shown by status, or node ID (default: all)')
    .addArgument(new PathArgument('[where]', 'run folder, data folder, artifact store or ticket (default: the latest run)'))
    .option('-f, --follow', 'print new lines until the node exits');
  for (const option of logFilterOptions()) cli.addOption(option);
  cli.option('--json', 'print each line as a JSON object').option('--run <run>', 'run to select if the artifact store holds several');
  for (const option of s3Options()) cli.addOption(option);
  return cli.action(logs);
}
