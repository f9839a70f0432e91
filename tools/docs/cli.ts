// Renders the command reference from the commander definitions, which also produce `--help`.

import { type Command, Help, type Option } from 'commander';
import { commandTable } from '../../node/cli/command-table.ts';
import { command as completionCommand } from '../../node/cli/commands/completion.ts';
import { anchorOf, capitalize, code, codeList, escapeText, fenced, type Page, sentence, table } from './markdown.ts';

const help = new Help();

export async function loadCommands(): Promise<Command[]> {
  const commands = [completionCommand()];
  for (const { load } of Object.values(commandTable)) commands.push((await load()).command());
  return commands.sort((left, right) => (left.name() < right.name() ? -1 : 1));
}

export const visibleOptions = (command: Command): Option[] => command.options.filter(({ hidden }) => !hidden);

/** Repeatable options start from an empty list or map, which is not a default worth showing. */
export const optionRow = (option: Option): string[] => [
  code(option.flags),
  escapeText(help.optionDescription(option).replace(/ \(default: (\[\]|\{\})\)|default: (\[\]|\{\}), /, '')),
];

interface SharedFlag {
  readonly name: string;
  readonly row: readonly string[];
  readonly options: readonly Option[];
  readonly commands: readonly string[];
}

/** Returns the flags that several commands describe with the same words. */
function sharedFlagsOf(commands: readonly Command[]): SharedFlag[] {
  const uses = commands.flatMap((command) => visibleOptions(command).map((option) => ({ command: command.name(), option })));
  return [...Map.groupBy(uses, ({ option }) => optionRow(option).join()).values()]
    .filter((group) => group.length > 1)
    .map((group) => ({
      name: `--${group[0]!.option.name()}`,
      row: optionRow(group[0]!.option),
      options: group.map(({ option }) => option),
      commands: group.map(({ command }) => command),
    }))
    .sort((left, right) => left.name.localeCompare(right.name, 'en'));
}

/** A flag that `--help` shows under a heading keeps that heading. */
const headingOf = ({ options }: SharedFlag): string =>
  options.find((option) => option.helpGroupHeading)?.helpGroupHeading?.replace(/:$/, '') ?? 'Shared flags';

function sharedFlagBlocks(sharedFlags: readonly SharedFlag[]): string[] {
  return [...Map.groupBy(sharedFlags, headingOf)].flatMap(([heading, flags]) => {
    const rows = flags.map(({ row, commands }) => [...row, commands.join(', ')]);
    return [`## ${heading}`, table(['Flag', 'Description', 'Commands'], rows)];
  });
}

/** Returns the text that `addHelpText` appends to the help of a command, such as examples. */
function helpEpilogue(command: Command): string {
  let text = '';
  command.configureOutput({ writeOut: (chunk) => (text += chunk) }).outputHelp();
  return text.slice(command.helpInformation().length).replace(/^\n+/, '').trimEnd();
}

function flagBlocks(command: Command, sharedFlags: readonly SharedFlag[]): string[] {
  if (command.name() === 'target') return ['The flags are on the page of the [test target](test-target.md#flags-and-settings).'];
  const shared = sharedFlags.filter(({ commands }) => commands.includes(command.name()));
  const own = visibleOptions(command).filter((option) => !shared.some(({ options }) => options.includes(option)));
  const links = [...Map.groupBy(shared, headingOf)].map(
    ([heading, flags]) => `[${heading}](#${anchorOf(heading)}): ${codeList(flags.map(({ name }) => name))}.`,
  );
  return [table(['Flag', 'Description'], own.map(optionRow)), ...links];
}

function commandBlocks(command: Command, sharedFlags: readonly SharedFlag[]): string[] {
  const argumentRows = command.registeredArguments.map((argument) => [
    code(argument.name()),
    escapeText(help.argumentDescription(argument)),
  ]);
  const epilogue = helpEpilogue(command);
  return [
    `## ${command.name()}`,
    sentence(command.description()),
    fenced('text', `quilt-swarm ${command.name()} ${command.usage()}`),
    table(['Argument', 'Description'], argumentRows),
    ...flagBlocks(command, sharedFlags),
    epilogue === '' ? '' : fenced('text', epilogue),
  ];
}

export async function cliPage(): Promise<Page> {
  const commands = await loadCommands();
  const sharedFlags = sharedFlagsOf(commands);
  const overview = commands.map((command) => {
    const name = command.name();
    return [`[${code(name)}](#${name})`, capitalize(commandTable[name]?.about ?? command.description())];
  });
  const blocks = [
    `\`help COMMAND\` prints the same information. Flags override \`QUILT_*\` environment variables, which override the scenario
    and the defaults. A URL in place of a command is short for \`run URL\`. All commands use the same [exit codes](exit-codes.md).`,
    table(['Command', 'Purpose'], overview),
    ...commands.flatMap((command) => commandBlocks(command, sharedFlags)),
    ...sharedFlagBlocks(sharedFlags),
  ];
  return { path: 'cli.md', title: 'Commands', summary: 'Every command, with its arguments and flags.', blocks };
}
