// The flags that describe the request of a URL run. They have the names and meanings of curl's flags. Those of curl's
// -d, --data and --json are taken: they mean the duration, a node's data folder and JSON output.

import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseDuration } from '../../base/duration.ts';
import { durationArgument } from './node-options.ts';

export interface BodyArgument {
  readonly flag: '--data-raw' | '--data-binary';
  readonly value: string;
}

export interface RequestFlags {
  readonly header?: readonly string[] | undefined;
  readonly method?: string | undefined;
  readonly body?: readonly BodyArgument[] | undefined;
  /** In milliseconds. */
  readonly timeout?: number | undefined;
  /** In milliseconds. */
  readonly think?: number | undefined;
  readonly insecure?: true | undefined;
  readonly reuseConnections?: true | undefined;
}

export const REQUEST_HEADING = 'Request options for a URL:';

const storedAs = (name: keyof RequestFlags, option: Option): Option => Object.assign(option, { attributeName: () => name });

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

function bodyOption(flag: BodyArgument['flag'], placeholder: string, description: string): Option {
  const collect = (value: string, previous: readonly BodyArgument[] = []): BodyArgument[] => [...previous, { flag, value }];
  return storedAs('body', new Option(`${flag} <${placeholder}>`, description).argParser(collect));
}

export function addRequestFlags(command: Command): Command {
  const options = [
    new Option('--think <duration>', "pause between a user's requests; 0 for none (default: 1s)").argParser(thinkArgument),
    // Headers are checked later, because Commander's error would print the credentials in a malformed one.
    new Option('-H, --header <header>', "header to send, as 'Name: value', or @FILE with one on each line; repeatable").argParser(
      (text, previous: readonly string[] = []) => [...previous, text],
    ),
    new Option('-X, --method <method>', 'HTTP method (default: GET, or POST with a body)').argParser(methodArgument),
    storedAs('method', new Option('--request <method>', 'alias for --method').argParser(methodArgument)),
    bodyOption('--data-raw', 'text', 'request body; its Content-Type is that of a form, unless --header sets one'),
    bodyOption('--data-binary', 'data', 'like --data-raw, but @FILE sends a file unchanged, and @- standard input'),
    new Option('--timeout <duration>', 'time limit for each request, e.g. 500ms or 5s').argParser(timeoutArgument),
    storedAs('timeout', new Option('-m, --max-time <seconds>', 'alias for --timeout').argParser(timeoutArgument)),
    new Option('-k, --insecure', "skip the verification of the target's TLS certificate"),
    new Option('--reuse-connections', 'let virtual users reuse a common pool of connections; otherwise, --rate opens one for each request'),
  ];
  for (const option of options) command.addOption(option.helpGroup(REQUEST_HEADING));
  return command;
}

/** Returns the flags that were given, each as its name and its value, if it takes one. */
export function givenRequestFlags(flags: RequestFlags): (readonly [name: string, ...value: string[]])[] {
  const { header = [], method, body = [], timeout, think, insecure, reuseConnections } = flags;
  return [
    ...header.map((text) => ['--header', text] as const),
    ...(method === undefined ? [] : [['--method', method] as const]),
    ...body.map(({ flag, value }) => [flag, value] as const),
    ...(timeout === undefined ? [] : [['--timeout', `${timeout}ms`] as const]),
    ...(think === undefined ? [] : [['--think', `${think}ms`] as const]),
    ...(insecure ? [['--insecure'] as const] : []),
    ...(reuseConnections ? [['--reuse-connections'] as const] : []),
  ];
}
