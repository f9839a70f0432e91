// Finds in the text of a user's program what it takes from its machine: environment variables, and in JavaScript also the
// files and programs that it names. It matches patterns, so it misses what is computed, and its results only warn.

import { readsOfCommand, readsOfShell } from './shell-reads.ts';
import type { SourceRead } from './types.ts';

const COMMENT = /\/\/.*|\/\*[\s\S]*?\*\//;
/** A slash after an operand is a division. */
const REGULAR_EXPRESSION = /\/(?<=(?:[(,=:[!&|?;{>]|\breturn|^) *\/)(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n[])+\//;
const TOKEN = new RegExp([COMMENT, REGULAR_EXPRESSION, /["'`{}]/].map(({ source }) => source).join('|'), 'gm');
const ESCAPE_OR_DELIMITER = /\\[\s\S]|["'`\n]|\$\{/g;
const QUOTED_NAME = /^(["'`])[\w:]{1,200}\1$/;

const blank = (text: string): string => ' '.repeat(text.length);

/** One pattern for a whole literal would overflow the stack on the text of a large imported file. */
function literalAt(source: string, start: number, delimiters: readonly string[]): string {
  ESCAPE_OR_DELIMITER.lastIndex = start + 1;
  for (let match = ESCAPE_OR_DELIMITER.exec(source); match !== null; match = ESCAPE_OR_DELIMITER.exec(source))
    if (delimiters.includes(match[0])) return source.slice(start, ESCAPE_OR_DELIMITER.lastIndex);
  return source.slice(start);
}

/** Replaces comments and literals with spaces, except for strings that hold a single name. All offsets stay valid. */
function withoutText(source: string): string {
  const pieces: string[] = [];
  const isBraceOfTemplate: boolean[] = [];
  let end = 0;
  TOKEN.lastIndex = 0;
  for (let match = TOKEN.exec(source); match !== null; match = TOKEN.exec(source)) {
    let [text] = match;
    if (text === '"' || text === "'") text = literalAt(source, match.index, [text, '\n']);
    if (text === '{') isBraceOfTemplate.push(false);
    if (text === '`' || (text === '}' && isBraceOfTemplate.pop())) {
      text = literalAt(source, match.index, ['`', '${']);
      if (text.endsWith('${')) isBraceOfTemplate.push(true);
    }
    pieces.push(source.slice(end, match.index), text.length === 1 || QUOTED_NAME.test(text) ? text : blank(text));
    end = match.index + text.length;
    TOKEN.lastIndex = end;
  }
  return pieces.join('') + source.slice(end);
}

const PROCESS_MODULE = `["'](?:node:)?process["']`;
const OPTIONAL_MEMBER = String.raw`\s*!?\??\.\s*`;
const ENV_MEMBER = String.raw`(?:${OPTIONAL_MEMBER}env\b|(?:\?\.)?\[["']env["']\])`;
const NAMED_MEMBER = new RegExp(String.raw`^(?:${OPTIONAL_MEMBER}(\w+)\b(?!\()|(?:\?\.)?\[\s*["'\x60](\w+)["'\x60]\s*\])(\s*=(?!=))?`);
/** The text around one use of the environment is searched up to this length. */
const CONTEXT_LENGTH = 2000;

const anyOf = (names: readonly string[]): string =>
  names.map((name) => String.raw`(?<![\w$]|[^.]\.)${name.replaceAll('$', '\\$')}(?![\w$])`).join('|');

/** Returns a pattern for the expressions that stand for `process.env`, and the code without the declarations of its aliases. */
function resolveAliases(source: string, isOwn: (offset: number) => boolean): { readonly pattern: RegExp; readonly code: string } {
  let code = source;
  const takeNames = (pattern: string): string[] => {
    const matches = [...code.matchAll(new RegExp(pattern, 'g'))].filter(({ index }) => isOwn(index));
    for (const { 0: text, index } of matches) code = code.slice(0, index) + blank(text) + code.slice(index + text.length);
    return matches.map(([, name = 'env']) => name);
  };
  const processNames = [
    'process',
    ...takeNames(String.raw`\bimport\s+(?:\*\s*as\s+)?([\w$]+)\s+from\s*${PROCESS_MODULE}`),
    ...takeNames(String.raw`\b([\w$]+)\s*=\s*\w*require\(${PROCESS_MODULE}\)(?!\.)`),
  ];
  const processObject = String.raw`(?:\bglobal(?:This)?${OPTIONAL_MEMBER}process|\b_*require\(${PROCESS_MODULE}\)|${anyOf(processNames)})`;
  // `{ env: { A } } = process` becomes `{ A } = process.env`.
  const nested = new RegExp(String.raw`\{[^{}]*\benv\s*:\s*(\{[^{}]*\})[^{}]*\}\s*=\s*(${processObject})(?![.?[])`, 'g');
  code = code.replace(nested, (text, names, object) => `${names}=${object}.env`.padStart(text.length));
  const aliases = [
    ...takeNames(
      String.raw`\{[^{}]*?\benv\b(?:\s*(?:as|:)\s*([\w$]+))?[^{}]*\}\s*(?:from\s*${PROCESS_MODULE}|=\s*${processObject}(?![.?[]))`,
    ),
    ...takeNames(String.raw`(?<![.\w$])([\w$]+)\s*=\s*${processObject}${ENV_MEMBER}(?= *(?:[;,)\n]|as\b))`),
  ];
  const expressions = [processObject + ENV_MEMBER, ...aliases.map((alias) => `${anyOf([alias])}(?!:)`)];
  return { pattern: new RegExp(expressions.join('|'), 'g'), code };
}

/** Returns the names that one use of the environment reads, given the code before and after it. */
function namesRead(before: string, after: string): (string | null)[] {
  const [, member, key] = NAMED_MEMBER.exec(after) ?? [];
  const name = member ?? key ?? /["'](\w+)["']\s+in\s+$/.exec(before)?.[1];
  if (name !== undefined) return /\bdelete\s+$/.test(before) ? [] : [name];
  const destructured = /\{([^{}]*)\}\s*=\s*$/.exec(before)?.[1];
  if (destructured === undefined || /^[.?[]/.test(after)) return [null];
  const entries = destructured.replace(/\([^()]*\)/g, '').split(',');
  return entries.filter((entry) => entry.trim() !== '').map((entry) => /^\s*["']?(\w+)/.exec(entry)?.[1] ?? null);
}

function variableReads(source: string, isOwn: (offset: number) => boolean): SourceRead[] {
  const { pattern, code } = resolveAliases(source, isOwn);
  const assigned = new Set<string | null | undefined>();
  const reads = [...code.matchAll(pattern)].flatMap(({ 0: text, index: offset }): SourceRead[] => {
    if (!isOwn(offset)) return [];
    const after = code.slice(offset + text.length, offset + CONTEXT_LENGTH);
    const [, member, key, assignment] = NAMED_MEMBER.exec(after) ?? [];
    // A default, as in `env.A = env.A || 'a'`, still depends on the machine.
    if (assignment !== undefined && !/^[^;]*\|\||^[^;]*\?\?/.test(after)) assigned.add(member ?? key);
    return namesRead(code.slice(Math.max(0, offset - CONTEXT_LENGTH), offset), after).map((name) => ({ kind: 'variable', name, offset }));
  });
  return reads.filter(({ name }) => !assigned.has(name));
}

/** The bundler appends a number to a name that two files use. */
const FILE_CALL = /\b(?:readFile|readFileSync|createReadStream)\d*\(/g;
/** The first literal of a call, which may be an argument of `join` or `resolve`. */
const FIRST_LITERAL = /^(?:[\w.]+\((?:process\.cwd\(\), *)?)?["'`]([^"'`\n]+)/;

function fileReads(source: string, code: string): SourceRead[] {
  if (!/["'](node:)?fs["'/]/.test(source)) return [];
  return [...code.matchAll(FILE_CALL)].flatMap(({ 0: text, index: offset }): SourceRead[] => {
    const name = FIRST_LITERAL.exec(source.slice(offset + text.length, offset + CONTEXT_LENGTH))?.[1];
    return name === undefined || name.includes('${') ? [] : [{ kind: 'file', name, offset }];
  });
}

const STARTER = String.raw`(?<starter>spawn|exec|execFile)(?:Sync)?\d*`;
const STARTER_ALIASES = [
  new RegExp(String.raw`\b(?<alias>\w+) *= *[\w.]*promisify\d*\((?:\w+\.)?${STARTER}\)(?!\()`, 'g'),
  new RegExp(String.raw`\b${STARTER} as (?<alias>\w+)`, 'g'),
];
const MODULE_ALIAS = /\b(\w+)(?: from | *= *\w*require\()["'](?:node:)?child_process["']/g;
/** One argument or array element: a string, with what is added to it, or any other expression. */
const ARGUMENT = /\s*\[?\s*(?:(["'`])((?:\\[\s\S]|(?!\1)[^\\])*)\1)?((?:\([^()]*\)|[^,()\]{])*)\]?,?/gy;
/** Stands for computed text. */
const UNKNOWN = '$_';

const argumentsOf = (call: string): string[] =>
  [...call.matchAll(ARGUMENT)]
    .filter(([text]) => text.trim() !== '')
    .map(([, quote, literal = '', computed = '']) => {
      const text = quote === '`' ? literal.replace(/(?<!\\)\$\{[^}]*\}/g, UNKNOWN) : literal;
      return text.replace(/\\([\s\S])/g, (_, escaped) => (escaped === 'n' ? '\n' : escaped)) + (computed.trim() === '' ? '' : UNKNOWN);
    });

function commandReads(source: string, code: string): SourceRead[] {
  if (!/["'](node:)?child_process["']/.test(source)) return [];
  const aliases = STARTER_ALIASES.flatMap((pattern) => [...code.matchAll(pattern)].map(({ groups }) => groups ?? {}));
  const modules = [...code.matchAll(MODULE_ALIAS)].map(([, name]) => name);
  const starterPattern = new RegExp(`^${STARTER}$`);
  const calls = [...code.matchAll(/\b(?<=(?:(\w*)\.)?)(\w+)\)?\(/g)];
  return calls.flatMap(({ 0: text, 1: object, 2: callee = '', index: offset }) => {
    const isMethod = object !== undefined;
    const starter = starterPattern.exec(callee)?.[1] ?? aliases.find(({ alias }) => alias === callee && !isMethod)?.starter;
    // `exec` is also a method of regular expressions and of databases.
    if (starter === undefined || (callee === 'exec' && isMethod && !modules.includes(object))) return [];
    const call = source.slice(offset + text.length, offset + CONTEXT_LENGTH);
    if (call.startsWith('process.execPath')) return [];
    const words = argumentsOf(call);
    const hasShell = /^[^;]*\bshell: *(?!false)\S/.test(code.slice(offset, offset + CONTEXT_LENGTH));
    const shellText = starter === 'exec' ? (words[0] ?? UNKNOWN) : words.join(' ');
    const reads = starter === 'exec' || hasShell ? readsOfShell(shellText) : readsOfCommand(words);
    const isSetByCaller = ({ kind, name }: SourceRead): boolean => kind === 'variable' && new RegExp(`[{,.]\\s*${name}(:| = )`).test(code);
    return reads.filter((read) => !isSetByCaller(read)).map((read) => ({ ...read, offset }));
  });
}

/** `isOwn` tells the author's code from that of the packages in a bundle. */
export function readsOfJavaScript(source: string, isOwn: (offset: number) => boolean = () => true): SourceRead[] {
  const code = withoutText(source);
  const calls = [...fileReads(source, code), ...commandReads(source, code)];
  return [...variableReads(code, isOwn), ...calls.filter(({ offset }) => isOwn(offset))];
}

/** The functions and tables of Python, Ruby, PHP, Perl, Go and Java. */
const LOOKUP = /\b(?:environ(?:\.get)?|[gG]etenv|LookupEnv|ENV(?:\.fetch)?)[([{]\s*(?:["'](\w+)["'])?(?=(\w*[\]}] *=(?![=~]).*)|)/g;

export function readsOfOtherLanguage(source: string): SourceRead[] {
  const code = source.replace(/(?:^|[ \t])(?:#|\/\/ ).*|"""[\s\S]*?"""/gm, blank);
  const uses = [...code.matchAll(LOOKUP)];
  // A default, as in `environ['A'] = getenv('A', 'a')`, still depends on the machine.
  const assigned = uses.flatMap(([, name, value]) => (value === undefined || new RegExp(`["']${name}["']`).test(value) ? [] : [name]));
  return uses
    .filter(([, name, value]) => value === undefined && (name === undefined || !assigned.includes(name)))
    .map(({ 1: name, index: offset }) => ({ kind: 'variable', name: name ?? null, offset }));
}
