// Renders docs/cli.md from the commander definitions of the commands and from the table of exit codes.
// `npm run docs:cli` writes the page, and test/smoke/docs.test.ts fails when it is out of date.

import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { EXIT, type ExitName } from '../node/base/errors.ts';
import { commandTable } from '../node/cli/command-table.ts';
import { command as completionCommand } from '../node/cli/commands/completion.ts';

const INTRODUCTION = `# Command reference

This page is generated from the command definitions by \`npm run docs:cli\`. Do not edit it by hand.

\`--help\` after a command prints the same information. Flags override \`QUILT_*\` environment variables, which override the scenario
and the defaults. A URL in place of a command is short for \`run URL\`.`;

/** Null marks a code that is reserved: no run can end with it. */
const EXIT_MEANINGS: Readonly<Record<ExitName, string | null>> = {
  pass: 'The run passed, or the command succeeded',
  internalFault: 'Internal error, or a failed check of `doctor`',
  abortedBySwarm: 'More nodes were lost than the policy allows',
  thresholdFailed: 'A threshold or regression budget failed, or the target [did not serve the load](results/results.md#the-verdict)',
  setupFailed: 'Setup failed',
  teardownFailed: 'Teardown failed. After `launch`, [instances may still be running](operate/cloud.md#how-instances-are-terminated)',
  badConfiguration: 'Invalid scenario, configuration or arguments',
  stoppedByOperator: 'Stopped by a signal or by the operator',
  simulatorBrokeContract: 'A script or plug-in threw an exception, or an endpoint program violated its contract',
  abortedByScenario: null,
  quorumLost: 'The coordinator or the quorum was lost',
  capacityNeverReached: 'Too few nodes joined, or the load does not fit on them',
  faultNotReverted:
    'A host may still be broken: [healing failed or was not confirmed](faults/faults.md#unconfirmed-healing). It takes precedence over every other code',
  budgetReached: 'The cost or time limit was reached',
  generatorOverloaded: '[Tainted](support/troubleshooting.md#why-is-my-run-tainted): the load or its measurement was not as planned',
  inconclusive:
    'With `--fail-inconclusive`: the runs [cannot decide](results/comparing-runs.md#pass-fail-or-inconclusive) a regression budget',
  storageFailed: 'The [disk is full](support/troubleshooting.md#the-disk-is-full), or a write to it failed',
};

const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** Escapes the characters that Markdown would interpret. Code spans in the text are kept. */
const escapeMarkdown = (text: string): string =>
  text.replace(/`[^`]*`|[*<[]/g, (match) => (match.length === 1 ? `\\${match}` : match)).replaceAll(/\s+/g, ' ');

function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(header), `|${'---|'.repeat(header.length)}`, ...rows.map(line)].join('\n');
}

/** Returns the text that `addHelpText` appends to the help of a command, such as examples. */
function helpEpilogue(command: Command): string {
  let help = '';
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  return help.slice(command.helpInformation().length).replace(/^\n+/, '').trimEnd();
}

function commandSection(command: Command): string {
  const help = command.createHelp();
  // Repeatable options start from an empty list or map, which is not a default worth showing.
  const row = (term: string, text: string): string[] => [`\`${term}\``, escapeMarkdown(text.replace(/ \(default: (\[\]|\{\})\)/, ''))];
  const argumentRows = command.registeredArguments.map((argument) => row(argument.name(), help.argumentDescription(argument)));
  const optionRows = command.options.filter(({ hidden }) => !hidden).map((option) => row(option.flags, help.optionDescription(option)));
  const epilogue = helpEpilogue(command);
  return [
    `## ${command.name()}`,
    `${capitalize(escapeMarkdown(command.description())).replace(/\.$/, '')}.`.replace(/(.{1,140})(?: |$)/g, '$1\n').trimEnd(),
    `\`\`\`text\nquilt-swarm ${command.name()} ${command.usage()}\n\`\`\``,
    ...(argumentRows.length > 0 ? [table(['Argument', 'Description'], argumentRows)] : []),
    ...(optionRows.length > 0 ? [table(['Option', 'Description'], optionRows)] : []),
    ...(epilogue === '' ? [] : [`\`\`\`text\n${epilogue}\n\`\`\``]),
  ].join('\n\n');
}

/** Returns the contents of docs/cli.md. */
export async function renderCliReference(): Promise<string> {
  const commands = [completionCommand()];
  for (const { load } of Object.values(commandTable)) commands.push((await load()).command());
  commands.sort((left, right) => (left.name() < right.name() ? -1 : 1));
  const overview = commands.map((command) => {
    const name = command.name();
    return [`[\`${name}\`](#${name})`, capitalize(commandTable[name]?.about ?? command.description())];
  });
  const exitRows = (Object.keys(EXIT) as ExitName[]).flatMap((name) => {
    const meaning = EXIT_MEANINGS[name];
    return meaning === null ? [] : [[String(EXIT[name]), meaning]];
  });
  const sections = [
    INTRODUCTION,
    table(['Command', 'Purpose'], overview),
    '## Exit codes',
    'The codes match those of k6 where it has an equivalent. [Troubleshooting](support/troubleshooting.md#by-exit-code) has advice for each one.',
    table(['Exit code', 'Meaning'], exitRows),
    ...commands.map(commandSection),
  ];
  return `${sections.join('\n\n')}\n`;
}

if (import.meta.main) writeFileSync(new URL('../docs/cli.md', import.meta.url), await renderCliReference());
