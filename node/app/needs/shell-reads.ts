// Finds the programs that shell text starts and the variables that it reads (POSIX, Shell Command Language). Wherever the
// text stands, each command yields its program, nothing if the shell itself runs it, or a null name if only a run can tell.

import { posix } from 'node:path';
import type { SourceRead } from './types.ts';

const either = (...patterns: readonly RegExp[]): string => patterns.map(({ source }) => source).join('|');

const SUBSTITUTION = /\$\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)|`[^`]*`/;
const DOUBLE_QUOTED = new RegExp(`"(?:${either(/\\[\s\S]/, SUBSTITUTION, /[^"\\$`]+|[$`]/)})*"?`);
const LITERAL = /\\[\s\S]|'[^']*'/;
/** Parameters, conditions, arithmetic and arrays contain operators that end no command. */
const BRACKETED = /\$\{[^}]*\}|\[\[ .*? \]\]|\(\(.*?\)\)|=\([^)]*\)/;
const WORD = `(?:${either(LITERAL, DOUBLE_QUOTED, SUBSTITUTION, BRACKETED, /[\w+/]+|[^\s;&|()<>]/)})+`;
const TOKEN = new RegExp(String.raw`#.*|\\\n|(?<redirection>(?:\d?|&)[<>]+&? *)?(?<word>${WORD})|(?<end>[;&|()\n]|$)`, 'g');
const HERE_DOCUMENT = /((?<!<)<<-? *(["'\\]?)(\w+).*)(\n[\s\S]*?^\t*\3$)/gm;
const CASE_PATTERN = /(?<=\bcase +\S+ +in\b|;;)(?!\s*esac)[^);]*\)/g;
/** By convention, only the names of environment variables are in upper case. */
const VARIABLE = /\$\{?([A-Z][A-Z\d_]*)\b/;
const QUOTING = new RegExp(either(LITERAL, DOUBLE_QUOTED), 'g');
const EXPANSION = new RegExp(either(LITERAL, DOUBLE_QUOTED, SUBSTITUTION, VARIABLE), 'g');
const EXPANSION_IN_QUOTES = new RegExp(either(/\\[\s\S]/, SUBSTITUTION, VARIABLE), 'g');

const OWN_VARIABLES = /^(BASH\w*|RANDOM|SECONDS|LINENO|IFS|OPTARG|OPTIND|PPID|E?UID|REPLY|PIPESTATUS)$/;
const BUILT_INS =
  `: [ } alias break case cd continue declare done echo esac exit export false fi for getopts hash jobs kill let local mapfile
  popd printf pushd pwd read readarray readonly return select set shift shopt test trap true type typeset ulimit umask unset wait`.split(
    /\s+/,
  );
/** The words of the shell after which the command is still to come. */
const PREFIX = /^(?:[!{]|if|then|elif|else|while|until|do|time|exec|command|builtin)$|^\w+(?:\[.*\])?\+?=/;
/** The programs that start the command in their arguments. */
const WRAPPER = /^(env|nice|nohup|setsid|stdbuf|sudo|timeout|xargs)$/;

const blank = (text: string): string => ' '.repeat(text.length);

const unquoted = (word: string): string =>
  word.replace(QUOTING, (text) => {
    if (text.startsWith('\\')) return text.slice(1);
    return text.startsWith('"') ? text.slice(1, -1).replace(/\\([$`"\\])/g, '$1') : text.slice(1, -1);
  });

function readsOfWords([first, ...rest]: readonly string[], offset: number): SourceRead[] {
  if (first === undefined || BUILT_INS.includes(first) || /^(\[\[|\(\()/.test(first)) return [];
  if (first === 'command' && /^-[vV]$/.test(rest[0] ?? '')) return [];
  if (first === 'function') return readsOfWords(rest.slice(1), offset);
  if (PREFIX.test(first)) return readsOfWords(rest, offset);
  // The option of a wrapper may take the next word as its value.
  if (/[$`*]|^-|^(eval|source|\.|)$/.test(first)) return [{ kind: 'program', name: null, offset }];
  const program: SourceRead = { kind: 'program', name: first, offset };
  const name = posix.basename(first);
  if (WRAPPER.test(name)) return [program, ...readsOfWords(rest.slice(/^\d/.test(rest[0] ?? '') ? 1 : 0), offset)];
  const script = /^(ba|da|k|z)?sh$/.test(name) ? rest.find((_, index) => /^-[a-z]*c[a-z]*$/.test(rest[index - 1] ?? '')) : undefined;
  return [program, ...readsOfShell(script ?? '').map((read) => ({ ...read, offset }))];
}

function readsOfExpansions(word: string, offset: number, pattern = EXPANSION): SourceRead[] {
  return [...word.matchAll(pattern)].flatMap(({ 0: text, 1: name }): SourceRead[] => {
    if (name !== undefined) return [{ kind: 'variable', name, offset }];
    if (text.startsWith('"')) return readsOfExpansions(text, offset, EXPANSION_IN_QUOTES);
    const inner = /^(?:\$\(|`)([\s\S]*).$/.exec(text)?.[1] ?? '';
    return readsOfShell(text.startsWith('$((') ? text.slice(1) : inner).map((read) => ({ ...read, offset }));
  });
}

/** Of a here-document, only the variables that it expands remain. All offsets stay valid. */
const withoutData = (source: string): string =>
  source
    .replace(HERE_DOCUMENT, (_, line: string, quote: string, _delimiter, body: string) => {
      const expanded = body.replace(/(\$[A-Z]\w*|\$\{\w+\})|\\?[\s\S]/g, (text, variable) => variable ?? blank(text));
      return line + (quote === '' ? expanded : blank(body));
    })
    .replace(CASE_PATTERN, (text) => ';'.padEnd(text.length));

/** Whether the text gives a variable a value that does not depend on its earlier one, or defines a function. */
function isDefinedIn(code: string, { kind, name }: SourceRead): boolean {
  if (name === null || !/^[\w-]+$/.test(name)) return false;
  const ofVariable = String.raw`\b${name}=(?!(?:"[^"]*|[^\s;]*)\$\{?${name}\b)|\b(?:for|read)\b[\w -]* ${name}\b`;
  const ofFunction = String.raw`(?<![\w-])${name} *\(\)|\bfunction +${name}\b`;
  return kind === 'variable' ? OWN_VARIABLES.test(name) || new RegExp(ofVariable).test(code) : new RegExp(ofFunction).test(code);
}

export function readsOfShell(source: string): SourceRead[] {
  const reads: SourceRead[] = [];
  let words: string[] = [];
  let start = 0;
  for (const { groups: { redirection, word, end } = {}, index } of withoutData(source).matchAll(TOKEN)) {
    if (words.length === 0) start = index;
    if (word !== undefined) reads.push(...readsOfExpansions(word, index));
    if (word !== undefined && redirection === undefined) words.push(unquoted(word));
    if (end === undefined) continue;
    reads.push(...readsOfWords(words, start));
    words = [];
  }
  const code = source.replace(/(?:^|[ \t])#.*/gm, '');
  return reads.filter((read) => !isDefinedIn(code, read));
}

/** For a program and its arguments, which no shell has read. */
export const readsOfCommand = (words: readonly string[]): SourceRead[] =>
  readsOfShell(words.map((word) => `'${word.replaceAll("'", String.raw`'\''`)}'`).join(' '));
