// The flags that describe the request of a URL run. They have the names and meanings of curl's flags. Those of curl's
// -d, --data and --json are taken: they mean the duration, a node's data folder and JSON output. curl's other options
// are not declared here, but are taken from the command line before Commander parses it (curl-arguments.ts).

import { availableParallelism } from 'node:os';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { err } from '../../adapters/terminal.ts';
import { parseDuration } from '../../base/duration.ts';
import type { Problem } from '../../base/errors.ts';
import type { CurlArgument } from '../../scenario/import/curl-options.ts';
import { repeated, storedAs } from '../finish.ts';
import { splitArguments } from './curl-arguments.ts';
import { durationArgument } from './node-options.ts';
import { requestCountAdvice } from './request-count.ts';
import { isService } from './scenario-argument.ts';

export interface RequestFlags {
  readonly header?: readonly string[] | undefined;
  readonly method?: string | undefined;
  /** The options for the body, and all that only curl's reader knows. */
  readonly curlArguments?: readonly CurlArgument[] | undefined;
  /** The command line has the word `curl`. */
  readonly isCurlCommand?: true | undefined;
  /** In milliseconds. */
  readonly timeout?: number | undefined;
  /** In milliseconds. */
  readonly think?: number | undefined;
  readonly insecure?: true | undefined;
  readonly reuseConnections?: true | undefined;
}

export const REQUEST_HEADING = 'Request options for a URL:';

function methodArgument(text: string): string {
  if (!/^[a-z]{1,20}$/i.test(text)) throw new InvalidArgumentError('Expected a method such as POST or DELETE.');
  return text.toUpperCase();
}

/** As in curl, a bare number means seconds. */
const timeoutArgument = (text: string): number => durationArgument(/^\d*\.?\d+$/.test(text) ? `${Number(text)}s` : text);

function thinkArgument(text: string): number {
  const ms = text === '0' ? 0 : parseDuration(text);
  if (ms === null) throw new InvalidArgumentError('Expected a duration such as 100ms or 2s, or 0 for no pause.');
  return ms;
}

function takeCurlArguments(command: Command): void {
  const parseOwnOptions = command.parseOptions.bind(command);
  command.parseOptions = (argv) => {
    const split = splitArguments(command, argv);
    const refuse = ({ message, hint }: Pick<Problem, 'message' | 'hint'>): never => command.error(`error: ${message}\n(${hint})`);
    if (!split.ok) return refuse(split.problems[0] as Problem);
    const { own, curlArguments, isWholeCommand, operands } = split.value;
    const hasUrl = operands.some(isService);
    const isPlainUrl = !isWholeCommand && hasUrl;
    if (isPlainUrl)
      command.showHelpAfterError(
        `(see quilt-swarm ${command.name()} --help; for curl's meaning of an option, put the word curl before the URL)`,
      );
    if (isPlainUrl && own.some((word) => /^-s[a-z]*$/i.test(word)))
      command.error('error: -s sets a stage of a k6 script, and does not apply to a URL');
    const takesNodes = hasUrl && command.options.some(({ short }) => short === '-n');
    const advice = takesNodes ? requestCountAdvice(command.name(), own, availableParallelism()) : undefined;
    if (advice?.isRefused) refuse(advice);
    if (advice !== undefined) err(`note: ${advice.message}; ${advice.hint}`);
    if (curlArguments.length > 0) command.setOptionValue('curlArguments', curlArguments);
    if (isWholeCommand) command.setOptionValue('isCurlCommand', true);
    return parseOwnOptions([...own]);
  };
}

export function addRequestFlags(command: Command): Command {
  const options = [
    new Option('--think <duration>', "pause between a user's requests; 0 for none (default: 1s)").argParser(thinkArgument),
    // Headers are checked later, because Commander's error would print the credentials in a malformed one.
    new Option('-H, --header <header>', "header to send, as 'Name: value', or @FILE with one on each line; repeatable").argParser(repeated),
    new Option('-X, --method <method>', 'HTTP method (default: GET, or POST with a body)').argParser(methodArgument),
    storedAs('method', new Option('--request <method>', 'alias for --method').argParser(methodArgument)),
    new Option('--data-raw <text>', 'request body; its Content-Type is that of a form, unless --header sets one'),
    new Option('--data-binary <data>', 'like --data-raw, but @FILE sends a file unchanged, and @- standard input'),
    new Option('--timeout <duration>', 'time limit for each request, e.g. 500ms or 5s').argParser(timeoutArgument),
    storedAs('timeout', new Option('-m, --max-time <seconds>', 'alias for --timeout').argParser(timeoutArgument)),
    new Option('-k, --insecure', "skip the verification of the target's TLS certificate"),
    new Option('--reuse-connections', 'let virtual users reuse a common pool of connections; otherwise, --rate opens one for each request'),
  ];
  for (const option of options) command.addOption(option.helpGroup(REQUEST_HEADING));
  takeCurlArguments(command);
  return command;
}

/** Returns the flags that were given, each as its name and its value, if it takes one. They must end a command line. */
export function givenRequestFlags(flags: RequestFlags): (readonly [name: string, ...value: string[]])[] {
  const { header = [], method, curlArguments = [], isCurlCommand, timeout, think, insecure, reuseConnections } = flags;
  return [
    ...header.map((text) => ['--header', text] as const),
    ...(method === undefined ? [] : [['--method', method] as const]),
    ...(timeout === undefined ? [] : [['--timeout', `${timeout}ms`] as const]),
    ...(think === undefined ? [] : [['--think', `${think}ms`] as const]),
    ...(insecure ? [['--insecure'] as const] : []),
    ...(reuseConnections ? [['--reuse-connections'] as const] : []),
    ...(isCurlCommand ? [['curl'] as const] : []),
    ...curlArguments.map(({ name, value }) => [`--${name}`, ...(value === undefined ? [] : [value])] as const),
  ];
}
