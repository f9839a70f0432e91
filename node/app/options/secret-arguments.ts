// Finds and masks the secrets on a command line: the values of secret variables after -e, and credentials in URLs, headers
// and request bodies. Every user of the machine can read a command line, and the run folder and the console show it.

import { err } from '../../adapters/terminal.ts';
import { createRedactor, type Redactor } from '../../base/redactor.ts';
import { MASK } from '../../base/secrets.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { isDataArgument } from '../../scenario/import/curl-body.ts';
import { type CurlArgument, isCurlWord, isOption, readCurlOption, withScheme } from '../../scenario/import/curl-options.ts';
import { isAddress } from '../../scenario/quick.ts';

export type KnownSecrets = Pick<ValidScenario['secrets'], 'values' | 'variables'>;

const VARIABLE_FLAG = /^(-e|--variable|--env)$/;

/** Splits the arguments into single words and -e flags with their values. `name` is that of the variable. */
function groupArguments(words: readonly string[]): { readonly words: readonly string[]; readonly name?: string }[] {
  const groups = [];
  for (let index = 0; index < words.length; index++) {
    const word = words[index] ?? '';
    const isSeparate = VARIABLE_FLAG.test(word) && index + 1 < words.length;
    const assignment = isSeparate ? words[++index] : /^(?:-e|--variable=|--env=)(.+)$/s.exec(word)?.[1];
    if (assignment === undefined) groups.push({ words: [word] });
    else groups.push({ words: isSeparate ? [word, assignment] : [word], name: assignment.replace(/=.*/s, '') });
  }
  return groups;
}

/** Removes the -e flags of these variables. */
export const withoutVariables = (words: readonly string[], names: readonly string[]): string[] =>
  groupArguments(words).flatMap((group) => (group.name !== undefined && names.includes(group.name) ? [] : group.words));

/** Without the word `curl`, these are our own flags. */
const OWN_FLAG = /^(-[deimsuwc]|--(json|proxy)(=|$))/;

/** The scheme is optional for curl. A word that is not a URL stays as it is. */
function maskUrl(word: string, redactor: Redactor): string {
  const url = withScheme(word);
  return /[@?]/.test(word) ? redactor.name(url).slice(url.length - word.length) : word;
}

function maskCurlValue({ name, value = '' }: CurlArgument, redactor: Redactor): string {
  if (name === 'header') return maskHeader(value, redactor);
  if (name === 'cookie') return value.includes('=') ? redactor.field('cookie', value) : value;
  if (name === 'url' || name === 'proxy') return maskUrl(value, redactor);
  if (name === 'pass' || name === 'oauth2-bearer') return MASK;
  // With an empty password, the user name is an API key.
  if (name === 'user' || name === 'proxy-user') return value.replace(/^[^:]+(?=:$)|(?<=^[^:]*:).+/s, MASK);
  if (name === 'cert') return value.replace(/(?<=^[^:]{2,}:).+/s, MASK);
  return isDataArgument({ name }) || /^(form|url-query|referer)/.test(name) ? redactor.text(value) : value;
}

/** Masks the values of curl's options, which are either the rest of their word or the next word. */
function maskCurlOptions(words: readonly string[], redactor: Redactor): string[] {
  const masked = [...words];
  let isWholeCommand = false;
  for (let at = 0; at < words.length; at++) {
    const word = words[at] as string;
    isWholeCommand ||= isCurlWord(word);
    if (isWholeCommand && !isOption(word)) masked[at] = maskUrl(word, redactor);
    const option = isOption(word) && (isWholeCommand || !OWN_FLAG.test(word)) ? readCurlOption(word, words[at + 1]) : undefined;
    const argument = option?.ok ? option.value.curlArguments.at(-1) : undefined;
    if (!option?.ok || !argument?.value) continue;
    // For `seed`, --data names a folder.
    if (!isWholeCommand && argument.name === 'data' && !/[=:<]/.test(argument.value)) continue;
    at += option.value.wordCount - 1;
    masked[at] = (words[at] as string).slice(0, -argument.value.length) + maskCurlValue(argument, redactor);
  }
  return masked;
}

function maskHeader(header: string, redactor: Redactor): string {
  const [, name = '', separator, value] = /^([^:@]+)(:[ \t]*)(.+)$/s.exec(header) ?? [];
  return value === undefined ? header : `${name}${separator}${redactor.field(name, value)}`;
}

/** Paths and other settings keep their text, even if a password happens to be a part of it. */
export function maskArguments(words: readonly string[], secrets: KnownSecrets): string[] {
  const [byValue, bySyntax] = [createRedactor(secrets.values), createRedactor()];
  const masked = groupArguments(maskCurlOptions(words, byValue)).flatMap(({ words: group, name }) =>
    name !== undefined && secrets.variables.includes(name)
      ? group.map((word) => word.replace(/^((?:--(?:variable|env)=|(?!--(?:variable|env)=))[^=]*=).+/s, `$1${MASK}`))
      : group,
  );
  return masked.map((word, index) =>
    (isAddress(word) || /^--(tag|budget)$/.test(masked[index - 1] ?? '') || /^--(tag|budget)=/.test(word) ? byValue : bySyntax).name(word),
  );
}

/** Overwrites this process's arguments in the process list if they hold a secret, and tells the user a safer way. */
export function hideSecretArguments(secrets: KnownSecrets): void {
  const words = process.argv.slice(2);
  const masked = maskArguments(words, secrets);
  if (masked.every((word, index) => word === words[index])) return;
  process.title = ['quilt-swarm', ...masked].join(' ');
  const hasRequestFlag = maskCurlOptions(words, createRedactor(secrets.values)).some((word, index) => word !== words[index]);
  const saferFlags = hasRequestFlag ? '--header @FILE or --data-binary @FILE' : '--env-file FILE or -e NAME';
  err(`note: a secret on the command line can be read from the process list and the shell history: use ${saferFlags}`);
}
