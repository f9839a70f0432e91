// Shared command plumbing: argument parsing, printing problems (each with file, line, key and hint), and the exit code.
// A command never exits the process itself. It sets the code, and main exits with it when the command's promise
// resolves.

import { type Command, CommanderError, Help, InvalidArgumentError, type Option } from 'commander';
import { environmentVariable, isColorDisabled } from '../adapters/environment.ts';
import { errLines, isTty } from '../adapters/terminal.ts';
import { EXIT, type ExitName, exitForProblems, type Problem } from '../base/errors.ts';
import { type ListenAddress, parseListenAddress } from '../base/host-port.ts';
import { redactKeys, sanitizeLine } from '../base/sanitize-text.ts';
import { renderProblems } from '../base/yaml/problems.ts';
import { groupFlags, shortenHelp } from './options/help-groups.ts';

/** Sets the code with which the process exits once its command is done. No later failure hides that a host may be broken. */
export function finish(exit: ExitName): void {
  if (process.exitCode !== EXIT.faultNotReverted) process.exitCode = EXIT[exit];
}

/** Prints all problems and sets the exit code. */
export function finishWithProblems(problems: readonly Problem[], exit?: ExitName): void {
  errLines(redactKeys(renderProblems(problems, isTty() && !isColorDisabled())));
  finish(exitForProblems(problems, exit));
}

/** Omits the default from the help text if it is an empty list or map. */
function optionDescription(option: Option): string {
  const { defaultValue: value } = option;
  const isEmpty = typeof value === 'object' && value !== null && Object.keys(value).length === 0;
  return isEmpty ? option.description : new Help().optionDescription(option);
}

/** Sanitizes Commander's errors, which echo the input. The input may be a ticket, or pasted text with line breaks. */
export const usageErrorWriter = (argv: readonly string[]) => (text: string) => {
  const unsafeArguments = argv.flatMap((word) => [word, word.slice(word.indexOf('=') + 1)]).filter((word) => sanitizeLine(word) !== word);
  const lines = unsafeArguments.reduce((sanitized, word) => sanitized.replaceAll(word, sanitizeLine(word)), text.trimEnd()).split('\n');
  errLines(redactKeys(lines.map(sanitizeLine).join('\n')));
};

/** Flags that users know from other load testing tools or from earlier releases, and their equivalents here. */
export const OTHER_TOOL_FLAGS: Readonly<Record<string, string>> = {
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
  '-z': '--for',
  '--requests': '--iterations',
  '--rps': '--rate',
  '--arrival-rate': '--rate',
  '-r': '--rate',
  '--http-debug': '--once',
  '--body': '--data-raw',
  '--body-file': '--data-binary',
  '-D': '--data-binary',
  '--keepalive': '--reuse-connections',
  '--keep-alive': '--reuse-connections',
  '--forget': '--revoke-all',
  '--mark': '--annotate',
  '--max-wall': '--max-run-time',
  '--of': '--run',
  '--rights': '--permissions',
  '--spare': '--non-voter',
  '--spot-share': '--spot-percent',
  '--valid': '--ticket-ttl',
  '--watch-notice': '--watch-interruption',
  '--webcast-news-ms': '--webcast-update-ms',
};

/** Returns the known flag that an unknown one probably means. Commander itself suggests flags with similar spelling. */
export function suggestFlag(errorText: string, known: readonly (string | undefined)[]): string | null {
  // In curl and oha, -d is the body.
  const isBodyAsDuration = /^error: option '-d, [^']*' argument '(?:[@{[<]|[^']*=)/.test(errorText);
  if (isBodyAsDuration && known.includes('--data-binary')) return '--data-binary';
  const [, flag = ''] = /^error: unknown option '(-[\w-]+)/.exec(errorText) ?? [];
  const suggested = OTHER_TOOL_FLAGS[flag] ?? `-${flag}`;
  return flag !== '' && known.includes(suggested) ? suggested : null;
}

/** Removes the arguments that a usage error repeats and that may be secrets. */
function withoutPossibleSecrets(errorText: string): string {
  // A malformed variable, or the values of curl's -u and -d, which mean something else here.
  const invalidValue = /(?<=^error: option '(?:-[edu],|--env) [^']*' argument ).*(?=is invalid\.)/s;
  const valueOfUnknownFlag = /(?<=^error: unknown option '--[\w-]+)=.*(?=')/s;
  // The words of a header whose quotes were forgotten.
  const excessArguments = /(?<=^error: too many arguments.*? but got \d+): .*\./s;
  return errorText
    .replace(invalidValue, '')
    .replace(valueOfUnknownFlag, '')
    .replace(excessArguments, '. Put quotes around a value that contains spaces.');
}

/** An unknown variable normally goes unnoticed, but whoever sets this one relies on it to end a run. */
function refuseUnreadTimeLimit(command: Command): void {
  if (environmentVariable('QUILT_MAX_WALL') !== undefined && command.options.some(({ envVar }) => envVar === 'QUILT_MAX_RUN_TIME'))
    command.error("error: unknown environment variable 'QUILT_MAX_WALL'\n(Did you mean QUILT_MAX_RUN_TIME?)");
}

/** The only argument that `quilt-swarm help COMMAND` passes to the command. */
export const FULL_HELP = '--help=all';

/** Parses and runs one command. Commander prints usage errors, with a suggestion for a mistyped flag. */
export async function runCommand(command: Command, argv: readonly string[]): Promise<number> {
  command.hook('preAction', refuseUnreadTimeLimit);
  command.exitOverride().showHelpAfterError(`(see quilt-swarm ${command.name()} --help)`);
  const write = usageErrorWriter(argv);
  command.configureOutput({
    writeErr(text) {
      const suggested = suggestFlag(
        text,
        command.options.map(({ long }) => long),
      );
      const message = suggested === null ? text : text.replace(/\n\(Did you mean .*\)/, '');
      write(withoutPossibleSecrets(message));
      if (suggested !== null) write(`(Did you mean ${suggested}?)`);
    },
  });
  const isFullHelp = argv[0] === FULL_HELP;
  command.configureHelp({
    ...groupFlags(command),
    ...(!isFullHelp && shortenHelp(command)),
    optionDescription,
    commandUsage: (each) => `quilt-swarm ${new Help().commandUsage(each)}`,
  });
  try {
    await command.parseAsync(isFullHelp ? ['--help'] : [...argv], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? EXIT.pass : EXIT.badConfiguration;
  }
  return typeof process.exitCode === 'number' ? process.exitCode : EXIT.pass;
}

/** Lists the options under their own heading in --help. */
export const underHeading = (heading: string, options: readonly Option[]): Option[] => options.map((option) => option.helpGroup(heading));

/** Stores the value of an option under a name other than its own. */
export const storedAs = (name: string, option: Option): Option => Object.assign(option, { attributeName: () => name });

/** Returns a Commander argument parser for an integer in a range. */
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

/** Parses HOST:PORT, or a port on loopback. */
export function listenArgument(text: string): ListenAddress {
  const address = parseListenAddress(text);
  if (address !== null) return address;
  throw new InvalidArgumentError('Expected PORT (on localhost) or HOST:PORT. Use 0.0.0.0:PORT for all interfaces.');
}

/** Collects repeated NAME=VALUE options into one record. */
export function nameValue(text: string, previous: Readonly<Record<string, string>> = {}): Record<string, string> {
  const separatorIndex = text.indexOf('=');
  if (separatorIndex < 1) throw new InvalidArgumentError('Expected NAME=VALUE.');
  return { ...previous, [text.slice(0, separatorIndex)]: text.slice(separatorIndex + 1) };
}

/** Collects the values of a repeated option into a list. */
export const repeated = (text: string, previous: readonly string[] = []): string[] => [...previous, text];
