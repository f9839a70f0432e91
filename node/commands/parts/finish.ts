// What every verb shares at its end: problems shown as a person wants to read them (all of them, each with file, line,
// key and what to do next) and the exit code. A verb never leaves the process itself: it sets the code, and main leaves
// with it when the verb's promise is done.

import { type Command, CommanderError, Help, InvalidArgumentError, type Option } from 'commander';
import { renderProblems } from '../../../scenarios/problems.ts';
import { isColorForbidden } from '../../adapters/environment.ts';
import { errLines, isTty } from '../../adapters/terminal.ts';
import { clean, withoutKeys } from '../../base/clean-text.ts';
import { EXIT, type ExitName, type Problem } from '../../base/errors.ts';
import { type ListenAddress, parseListenAddress } from '../../base/host-port.ts';

/** The process leaves with this code once its command is done. */
export function finish(exit: ExitName): void {
  process.exitCode = EXIT[exit];
}

/** Shows every problem at once; the command ends with `exit`. */
export function finishWithProblems(problems: readonly Problem[], exit: ExitName = 'badConfiguration'): void {
  errLines(withoutKeys(renderProblems(problems, isTty() && !isColorForbidden())));
  finish(exit);
}

/** What is empty unless it is given needs no word for it. */
function optionDescription(option: Option): string {
  const { defaultValue: value } = option;
  const isEmpty = typeof value === 'object' && value !== null && Object.keys(value).length === 0;
  return isEmpty ? option.description : new Help().optionDescription(option);
}

/** Commander repeats what was typed, which may be a ticket, or have been pasted from anywhere with its line breaks. */
export const complaintWriter = (argv: readonly string[]) => (text: string) => {
  const typed = argv.flatMap((word) => [word, word.slice(word.indexOf('=') + 1)]).filter((word) => clean(word) !== word);
  const lines = typed.reduce((told, word) => told.replaceAll(word, clean(word)), text.trimEnd()).split('\n');
  errLines(withoutKeys(lines.map(clean).join('\n')));
};

/** What other tools call the flags of a run. */
const HABITS: Readonly<Record<string, string>> = {
  '--vus': '--users',
  '--virtual-users': '--users',
  '--concurrency': '--users',
  '--connections': '--users',
  '--endpoints': '--users',
  '-u': '--users',
  '-c': '--users',
  '--duration': '--for',
  '--run-time': '--for',
  '--time': '--for',
  '-d': '--for',
  '-t': '--for',
  '--rps': '--rate',
  '--arrival-rate': '--rate',
  '-r': '--rate',
};

/** The known flag that was meant by one that commander refused; it has its own suggestion for those that are near. */
export function meantFlag(complaint: string, known: readonly (string | undefined)[]): string | null {
  const [, flag = ''] = /^error: unknown option '(-[\w-]+)/.exec(complaint) ?? [];
  const meant = HABITS[flag] ?? `-${flag}`;
  return flag !== '' && known.includes(meant) ? meant : null;
}

/** Parses and runs one verb. Commander prints its own complaints, with a suggestion for a mistyped flag. */
export async function runCommand(command: Command, argv: readonly string[]): Promise<number> {
  command.exitOverride().showHelpAfterError(`(see quilt-swarm ${command.name()} --help)`);
  const write = complaintWriter(argv);
  command.configureOutput({
    writeErr(text) {
      write(text);
      const meant = meantFlag(
        text,
        command.options.map(({ long }) => long),
      );
      if (meant !== null) write(`(Did you mean ${meant}?)`);
    },
  });
  command.configureHelp({ optionDescription, commandUsage: (each) => `quilt-swarm ${new Help().commandUsage(each)}` });
  try {
    await command.parseAsync([...argv], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? EXIT.pass : EXIT.badConfiguration;
  }
  return typeof process.exitCode === 'number' ? process.exitCode : EXIT.pass;
}

/** Lists the options under their own heading in --help. */
export const underHeading = (heading: string, options: readonly Option[]): Option[] => options.map((option) => option.helpGroup(heading));

/** Argument parsers for commander's options. */
export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!Number.isInteger(value) || value < min || value > max)
      throw new InvalidArgumentError(`Expected a whole number from ${min} to ${max}.`);
    return value;
  };
}

/** A whole percentage, with or without the % sign. */
export function wholePercent(min: number, max: number): (text: string) => number {
  return (text) => wholeNumber(min, max)(text.replace(/(?<=\d)\s*%$/, ''));
}

/** HOST:PORT, or a port on loopback. */
export function listenArgument(text: string): ListenAddress {
  const address = parseListenAddress(text);
  if (address !== null) return address;
  throw new InvalidArgumentError('Expected PORT (on localhost) or HOST:PORT. Use 0.0.0.0:PORT for all interfaces.');
}

/** Collects repeated NAME=VALUE options into one record. */
export function nameValue(text: string, previous: Readonly<Record<string, string>> = {}): Record<string, string> {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('Expected NAME=VALUE.');
  return { ...previous, [text.slice(0, at)]: text.slice(at + 1) };
}
