// Separates curl's options from ours on a command line. After the word `curl`, every short option and every long one
// that curl's reader knows has curl's meaning. Without that word, our flags keep theirs, and curl's fill the gaps.

import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { nearest } from '../../base/suggest.ts';
import { type CurlArgument, isCurlWord, isOption, readCurlOption, withScheme } from '../../scenario/import/curl-options.ts';
import { isAddress } from '../../scenario/quick.ts';
import { OTHER_TOOL_FLAGS } from '../finish.ts';

export interface SplitArguments {
  /** The words for Commander. They include the first URL. */
  readonly own: readonly string[];
  readonly curlArguments: readonly CurlArgument[];
  readonly isWholeCommand: boolean;
  /** The words that are neither an option nor the value of one. */
  readonly operands: readonly string[];
}

/** These are declared for the help text, but their order among curl's other data options matters. */
const BODY_FLAGS = ['--data-raw', '--data-binary'];

const LOAD_FLAGS = ['--users', '--rate', '--for', '--think', '--iterations', '--once'];

/** Returns how many words one of our options takes up, or 0 if the word is not one. */
function ownWordCount({ options }: Command, word: string): number {
  if (word === '-h' || word === '--help') return 1;
  if (word.startsWith('--')) {
    const option = options.find(({ long }) => long === word.replace(/=.*/s, ''));
    if (option === undefined) return 0;
    return option.required && !word.includes('=') ? 2 : 1;
  }
  const combined = word.slice(1).split('');
  const found = combined.map((letter) => options.find(({ short }) => short === `-${letter}`));
  if (found[0] === undefined) return 0;
  return found.findIndex((option) => option?.required) === combined.length - 1 ? 2 : 1;
}

/** A scenario file may have that name. */
const beginsCurlCommand = (word: string): boolean => isCurlWord(word) && statSync(word, { throwIfNoEntry: false })?.isFile() !== true;

/** A command that is not curl's takes only those of its options that have an effect, and that mean nothing else to our users. */
function isBorrowed(word: string, curlArguments: readonly CurlArgument[], isOwn: boolean): boolean {
  const flag = word.startsWith('--') ? word.replace(/=.*/s, '') : word.slice(0, 2);
  return BODY_FLAGS.includes(flag) || (!isOwn && curlArguments.length > 0 && !Object.hasOwn(OTHER_TOOL_FLAGS, flag));
}

/** An option that curl's reader does not know may be a mistyped flag of ours. */
function withSuggestion(problem: Problem, word: string, { options }: Command): Problem {
  const flag = word.replace(/=.*/s, '');
  const closest = word.startsWith('--') ? (OTHER_TOOL_FLAGS[flag] ?? nearest(flag, LOAD_FLAGS)) : null;
  if (closest === null) return problem;
  if (options.some(({ long }) => long === closest)) return { ...problem, hint: `did you mean ${closest}?` };
  return closest === word ? { ...problem, message: `${word} does not apply to this command`, hint: 'give it to quilt-swarm run' } : problem;
}

/** Fails for an option of a curl command that is not supported. */
export function splitArguments(command: Command, argv: readonly string[]): Result<SplitArguments> {
  const own: string[] = [];
  const curlArguments: CurlArgument[] = [];
  const operands: string[] = [];
  let isWholeCommand = false;
  let address: string | undefined;
  const addUrl = (url: string): void => {
    if (address === undefined) own.push(url);
    else if (url !== address) curlArguments.push({ name: 'url', value: url });
    address ??= url;
    operands.push(url);
  };
  for (let at = 0; at < argv.length;) {
    const word = argv[at] as string;
    if (word === '--' && !isWholeCommand) return ok({ own: [...own, ...argv.slice(at)], curlArguments, isWholeCommand, operands });
    if (!isOption(word)) {
      if (!isWholeCommand && beginsCurlCommand(word)) isWholeCommand = true;
      else if (isWholeCommand && word !== '--') addUrl(withScheme(word));
      else if (address === undefined && isAddress(word)) addUrl(word);
      else if (!isWholeCommand) for (const list of [own, operands]) list.push(word);
      at += 1;
      continue;
    }
    const option = readCurlOption(word, argv[at + 1]);
    const mayBeOwn = !isWholeCommand || word.startsWith('--') || word === '-h';
    const ownCount = mayBeOwn ? ownWordCount(command, word) : 0;
    if (!option.ok && isWholeCommand && ownCount === 0)
      return fail(...option.problems.map((problem) => withSuggestion(problem, word, command)));
    if (option.ok && (isWholeCommand || isBorrowed(word, option.value.curlArguments, ownCount > 0))) {
      for (const argument of option.value.curlArguments) {
        if (argument.name === 'url') addUrl(withScheme(argument.value ?? ''));
        else curlArguments.push(argument);
      }
      at += option.value.wordCount;
      continue;
    }
    // The value of --console is optional, and is not one of curl's URLs.
    const hasListenAddress = isWholeCommand && word === '--console' && /^([\w.[\]:-]*:)?\d+$/.test(argv[at + 1] ?? '');
    const count = hasListenAddress ? 2 : Math.max(1, ownCount);
    own.push(...argv.slice(at, at + count));
    at += count;
  }
  return ok({ own, curlArguments, isWholeCommand, operands });
}
