// Splits a shell script into commands and arguments as bash does, including the $'...' strings that browsers write. The
// arguments are scenario text: `${` is escaped, and a shell variable becomes a scenario variable unless the script sets
// it. An unquoted URL is kept whole, even though a shell would split it at `&`.

import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { curlAt } from './curl-options.ts';
import { captureOfPipeline, endOfLine, replaceSubstitutions, type ShellSubstitution } from './shell-substitutions.ts';

/** Placeholder for $NAME until the word is complete. A word cannot contain NUL bytes. `=1` refers to the second $(...) of the script. */
const shellVariable = (name: string): string => `\0${name}\0`;
const SHELL_VARIABLE = /\0(=?\w+)\0/g;
const ASSIGNMENT = /^([A-Za-z_]\w*)=([\s\S]*)$/;

export type ShellCapture = readonly [name: string, where: ReturnType<typeof captureOfPipeline>];

export interface ShellScript {
  readonly commands: readonly (readonly string[])[];
  /** Variables that the script uses but does not set. */
  readonly unset: readonly string[];
  /** For commands whose response is used later: the variable name, and where the value is in the response. */
  readonly captures: ReadonlyMap<readonly string[], ShellCapture>;
}

/** The shell's state at the start of a command. */
interface ShellState {
  readonly set: Map<string, string>;
  readonly unset: Set<string>;
  readonly captures: Map<readonly string[], ShellCapture>;
}

const TOKEN = new RegExp(
  [
    String.raw`(?<blank>(?:[ \t]|\\\r?\n)+)`,
    String.raw`(?<end>\r?\n|;|&&|\|\|?)`,
    "'(?<single>[^']*)'",
    String.raw`\$'(?<ansi>[^'\\]*(?:\\[\s\S][^'\\]*)*)'`,
    String.raw`\$?"(?<double>[^"\\]*(?:\\[\s\S][^"\\]*)*)"`,
    String.raw`\\(?<escaped>[\s\S])`,
    String.raw`\$\{(?<braced>\w+)[^}\n]*\}|\$(?<name>\w+)`,
    String.raw`(?<redirect>\d?(?:>>?&?|<<?<?))`,
    String.raw`(?<plain>[&#$]|[^\s;&|'"\\$${'`'}<>#]+)`,
  ].join('|'),
  'y',
);

export const shellCommands = (script: string): Result<ShellScript> =>
  parseCommands(script.replaceAll('\0', ''), { set: new Map(), unset: new Set(), captures: new Map() });

function parseCommands(script: string, state: ShellState): Result<ShellScript> {
  const { set, unset, captures } = state;
  const commands: (readonly string[])[] = [];
  const substitutions: ShellSubstitution[] = [];
  const text = replaceSubstitutions(script, (found) => shellVariable(`=${substitutions.push(found) - 1}`));
  /** A substituted curl command is placed where its response is first needed. */
  const outputOf = ({ command, name }: ShellSubstitution): string => {
    const inner = parseCommands(command, state);
    const at = inner.ok ? inner.value.commands.findIndex((words) => curlAt(words) !== null) : -1;
    const variableName = name || nameOfCommand(command);
    if (!inner.ok || at < 0) {
      unset.add(variableName);
      return `\${vars.${variableName}}`;
    }
    const all = inner.value.commands;
    commands.push(...all);
    const unused = unusedName(variableName, captures);
    captures.set(all[at] as readonly string[], [unused, captureOfPipeline(all.slice(at + 1))]);
    return `\${captured.${unused}}`;
  };
  const expand = (result: string): string =>
    result
      .replaceAll('${', () => '$${')
      .replace(SHELL_VARIABLE, (_, name: string) => {
        const substitution = name.startsWith('=') ? substitutions[Number(name.slice(1))] : undefined;
        if (substitution !== undefined) return outputOf(substitution);
        const known = set.get(name);
        const variableName = /^\d/.test(name) ? `argument${name}` : name;
        if (known === undefined) unset.add(variableName);
        return known ?? `\${vars.${variableName}}`;
      });
  let words: string[] = [];
  let word: string | null = null;
  let isQuoted = false;
  let next = 0;
  /** End of the current here-document, whose lines are not commands. */
  let hereDocumentEnd = 0;
  /** The pending redirection operator. Its operand is not an argument of the command. */
  let redirection = '';
  /** The command's standard input, or null if it is unknown. */
  let input: string | null = null;
  const endWord = (): void => {
    if (word === null) return;
    const expanded = expand(word);
    if (redirection !== '') {
      const lines = redirection === '<<' ? hereDocument(text, next - 1, expanded.replace(/^-/, '')) : null;
      if (lines !== null) {
        input = expand(isQuoted ? lines.text : decodeDoubleQuoted(lines.text));
        hereDocumentEnd = lines.end;
      } else if (redirection.startsWith('<')) input = redirection === '<' ? `@${expanded}` : expanded;
      redirection = '';
      word = null;
      return;
    }
    const [, name, value] = words.length === 0 || words[0] === 'export' ? (ASSIGNMENT.exec(expanded) ?? []) : [];
    if (name !== undefined && value !== undefined) set.set(name, value);
    else words.push(expanded);
    word = null;
  };
  const endCommand = (end = ''): void => {
    endWord();
    const stdin = input;
    if (words.length > 0) commands.push(stdin === null ? words : words.map((each) => (each === '@-' ? stdin : each)));
    input = end === '|' ? pipedOutputOf(words) : null;
    words = [];
  };
  // Set lastIndex on every iteration, because nested substitutions use the same pattern.
  for (let at = 0; at < text.length; at = next) {
    if (word === null && text[at] === '#') {
      next = endOfLine(text, at);
      continue;
    }
    TOKEN.lastIndex = at;
    const match = TOKEN.exec(text);
    next = TOKEN.lastIndex;
    if (match === null) return fail(unterminatedQuote(text.slice(0, at)));
    const { blank, end, single, ansi, double, escaped, braced, name, redirect, plain } = match.groups ?? {};
    if (blank !== undefined) endWord();
    else if (end !== undefined) {
      endCommand(end);
      if (end.endsWith('\n')) next = Math.max(next, hereDocumentEnd);
    } else if (redirect !== undefined) {
      endWord();
      redirection = redirect;
      isQuoted = false;
    } else if (plain === '&' && (word === null || /^(\s|$)/.test(text.slice(at + 1, at + 2)))) endCommand();
    else if (ansi !== undefined) word = (word ?? '') + decodeAnsiC(ansi);
    else if (double !== undefined) word = (word ?? '') + decodeDoubleQuoted(double);
    else {
      isQuoted ||= single !== undefined;
      word = (word ?? '') + (single ?? escaped ?? plain ?? shellVariable(braced ?? name ?? ''));
    }
  }
  endCommand();
  return ok({ commands, unset: [...unset], captures });
}

interface HereDocument {
  readonly text: string;
  /** Index after the last line of the here-document. */
  readonly end: number;
}

/** Returns the lines after the one containing `at`, up to the delimiter, or null if the delimiter is missing. */
function hereDocument(script: string, at: number, word: string): HereDocument | null {
  const from = script.indexOf('\n', at) + 1;
  for (let line = from; line > 0 && line < script.length;) {
    const end = endOfLine(script, line);
    if (script.slice(line, end).trim() === word) return { text: script.slice(from, Math.max(from, line - 1)), end: end + 1 };
    line = end + 1;
  }
  return null;
}

/** Returns the output of echo, printf or cat in curl's notation (a text, or `@file`), and null for any other program. */
function pipedOutputOf([program = '', ...words]: readonly string[]): string | null {
  if (/^(echo|printf)$/.test(program)) return words.filter((word) => !/^-[neE]+$/.test(word)).join(' ');
  return program === 'cat' && words.length === 1 ? `@${words[0]}` : null;
}

const unterminatedQuote = (before: string): Problem => ({
  code: 'QUILT_IMPORT',
  line: before.split('\n').length,
  column: 1,
  message: 'unterminated quote',
  hint: 'copy the whole command',
});

function unusedName(name: string, captures: ShellScript['captures']): string {
  const taken = new Set([...captures.values()].map(([each]) => each));
  let unused = name;
  for (let count = 2; taken.has(unused); count++) unused = `${name}${count}`;
  return unused;
}

/** Names a substitution such as $(cat token.txt) after its last word. */
const nameOfCommand = (command: string): string => /([A-Za-z_]\w*)\W*$/.exec(command)?.[1] ?? 'value';

/** Inside double quotes, a backslash escapes only these characters. */
const decodeDoubleQuoted = (text: string): string =>
  text.replace(/\\(\r?\n|[$`"\\])|\$\{(\w+)[^}]*\}|\$([A-Za-z_]\w*)/g, (_, escaped, braced, name) =>
    escaped === undefined ? shellVariable(braced ?? name) : escaped.trim(),
  );

/** A run of bytes is matched as a whole, because several may form one character. */
const ANSI = /((?:\\x[\da-fA-F]{1,2}|\\[0-7]{1,3})+)|\\u([\da-fA-F]{1,4})|\\U([\da-fA-F]{1,8})|\\([\s\S])/g;
const ANSI_ESCAPES: Readonly<Record<string, string>> = {
  n: '\n',
  r: '\r',
  t: '\t',
  a: '\u0007',
  b: '\b',
  e: '\u001b',
  E: '\u001b',
  f: '\f',
  v: '\v',
};

function decodeAnsiC(text: string): string {
  return text.replace(ANSI, (_, bytes?: string, short?: string, long?: string, other = '') => {
    if (bytes !== undefined) return textOf(bytes.split('\\').slice(1).map(byteOf));
    // Browsers write the two halves of a surrogate pair as separate escapes.
    if (short !== undefined) return String.fromCharCode(Number.parseInt(short, 16));
    if (long !== undefined) return String.fromCodePoint(Math.min(0x10ffff, Number.parseInt(long, 16)));
    return ANSI_ESCAPES[other] ?? other;
  });
}

const byteOf = (digits: string): number =>
  digits.startsWith('x') ? Number.parseInt(digits.slice(1), 16) : Number.parseInt(digits, 8) & 0xff;

/** Decodes bytes as UTF-8, falling back to Latin-1 because Firefox writes é as \xe9. */
function textOf(bytes: readonly number[]): string {
  const buffer = Buffer.from(bytes);
  const text = buffer.toString('utf8');
  return text.includes('\ufffd') ? buffer.toString('latin1') : text;
}
