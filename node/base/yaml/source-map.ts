// Parses a scenario's YAML to plain data and maps each key to its position in the text. Syntax errors become problems.
// The text size and alias expansion are limited, so that a few lines cannot expand to gigabytes. Parsing
// continues after an error.

import { type Document, isMap, isNode, isPair, isScalar, isSeq, LineCounter, type Pair, visit, type YAMLError, type YAMLMap } from 'yaml';
import { withLineFeeds } from '../decode-text.ts';
import { fail, ok, type Problem, type Result } from '../errors.ts';
import { exactNumber } from '../exact-number.ts';
import { AliasError, expandAliases } from './aliases.ts';
import { AMBIGUOUS_THOUSANDS } from './coerce.ts';
import { isTooDeep, LEVELS_MAX, parseShallowDocument } from './nesting.ts';

export const SCENARIO_BYTES_MAX = 1024 * 1024;

export const tooLargeProblem = (file: string): Problem => ({
  code: 'QUILT_SCENARIO_TOO_LARGE',
  file,
  message: 'the file is larger than 1 MiB',
  hint: 'put data into CSV files (data:)',
});

export interface YamlSource {
  /** Plain data: maps, lists, strings, numbers, booleans, null. */
  readonly value: unknown;
  /** Problems that still leave a usable value: duplicate keys. */
  readonly problems: readonly Problem[];
  /** Notes on numbers that may have been meant as strings. */
  readonly notes: readonly Problem[];
  /** Returns the original spelling of a number if it differs from the printed form, as for 0471 or 1.10. */
  readonly spellingOf: (path: readonly PropertyKey[]) => string | undefined;
  /** Returns the line and column of a path's key or value. For a missing path, returns those of its nearest existing ancestor. */
  readonly positionOf: (path: readonly PropertyKey[], part: 'key' | 'value') => { line: number; column: number };
}

/** Special spaces that web pages and word processors insert, in the indentation and after a colon or a dash. */
const SPECIAL_SPACES = /(?<=^[\s\u00a0\u2000-\u200b\u202f\u3000-]*|:|- )[\u00a0\u2000-\u200b\u202f\u3000]/gm;

/** Code fences copied from a chat or wiki. They become empty lines, so that line numbers do not change. */
const FIRST_FENCE = /^(\s*)```[\w-]*(?=\s*\n)/;
const LAST_FENCE = /\n```(\s*)$/;

export function parseYamlSource(rawText: string, file: string): Result<YamlSource> {
  const text = withLineFeeds(rawText).replace(SPECIAL_SPACES, ' ').replace(FIRST_FENCE, '$1').replace(LAST_FENCE, '\n$1');
  if (text.length > SCENARIO_BYTES_MAX) return fail(tooLargeProblem(file));
  // U+FFFD results from decoding bytes that are not UTF-8, such as a binary file or UTF-16.
  if (text.includes('\0') || text.startsWith('\uFFFD')) {
    const hint = 'save it as UTF-8, without NUL bytes';
    return fail({ code: 'QUILT_SCENARIO_NOT_TEXT', file, message: 'the file is not UTF-8 text', hint });
  }
  const tooDeepProblem: Problem = {
    code: 'QUILT_YAML',
    file,
    message: 'the file is nested too deeply',
    hint: `use fewer levels: the limit is ${LEVELS_MAX.toLocaleString('en-US')}, or less if the parser runs out of stack`,
  };
  const lineCounter = new LineCounter();
  const placeAt = (offset: number) => {
    const { line, col } = lineCounter.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  let document: Document.Parsed;
  let value: unknown;
  let spellings: Spellings;
  const problems: Problem[] = [];
  try {
    const parsed = parseShallowDocument(text, lineCounter);
    if (parsed === null) return fail(tooDeepProblem);
    document = parsed;
    const syntaxErrors = [...document.errors, ...document.warnings];
    problems.push(...selectErrorsToShow(syntaxErrors, lineCounter).map((error) => syntaxProblem(error, text, file, lineCounter)));
    if (syntaxErrors.length > 0) return { ok: false, problems };
    for (const at of duplicateKeys(document))
      problems.push({ code: 'QUILT_YAML_DUPLICATE_KEY', file, ...placeAt(at), message: 'duplicate key', hint: 'keep one of them' });
    spellings = keepSpellings(document);
    expandAliases(document);
    value = document.toJS();
  } catch (error) {
    // Any other error is a stack overflow.
    if (!(error instanceof AliasError)) return fail(tooDeepProblem);
    return fail({ code: 'QUILT_YAML', file, ...placeAt(error.offset), message: error.message, hint: error.hint });
  }
  if (isTooDeep(value)) return fail(tooDeepProblem);
  const positionOf: YamlSource['positionOf'] = (path, part) => placeAt(offsetOf(document, path, part));
  const notes = spellings.odd.map(
    ({ path, message, hint }): Problem => ({ code: 'QUILT_ODD_VALUE', file, ...positionOf(path, 'value'), message, hint }),
  );
  return ok({ value, problems, notes, spellingOf: (path) => spellings.numbers.get(path.map(String).join('.')), positionOf });
}

/** Returns the offsets of duplicate keys. The parser's own check takes quadratic time. */
function duplicateKeys(document: Document.Parsed): number[] {
  const found: number[] = [];
  visit(document, {
    Map(_key, map) {
      const seen = new Set<string>();
      for (const { key } of map.items) {
        const name = String(isScalar(key) ? key.value : key);
        if (seen.has(name)) found.push(startOf(key, 0));
        seen.add(name);
      }
    },
  });
  return found.slice(0, SYNTAX_PROBLEMS_MAX);
}

interface Spellings {
  readonly numbers: ReadonlyMap<string, string>;
  readonly odd: readonly { readonly path: readonly PropertyKey[]; readonly message: string; readonly hint: string }[];
}

/** Paths at which a number is always treated as a string. */
const STRING_VALUE_PATHS = /^(tags|groups\.[^.]+\.(tags|constraints))\.[^.]+$/;

/**
 * YAML reads PINs, versions and IDs as numbers: 0471, 1.10 and 2733382000000000049 become 471, 1.1 and
 * 2733382000000000000. Labels and variables keep their original text, and long numbers keep their digits.
 */
function keepSpellings(document: Document.Parsed): Spellings {
  const numbers = new Map<string, string>();
  const suspicious: Spellings['odd'][number][] = [];
  visit(document, {
    Scalar(key, node, ancestors) {
      const { value, source } = node;
      if (
        key !== 'key' &&
        node.type === 'PLAIN' &&
        typeof value === 'string' &&
        /^[\u201c\u201e\u2018\u201a\u00ab].*[\u201c\u201d\u2018\u2019\u00bb]$/.test(value)
      )
        suspicious.push({
          path: pathThrough([...ancestors, node]),
          message: `the typographic quotes in ${value} are part of the value`,
          hint: `YAML quotes are ' and "`,
        });
      if (key === 'key' || typeof value !== 'number' || source === undefined || source === String(value)) return;
      const path = pathThrough([...ancestors, node]);
      const text = path.join('.');
      numbers.set(text, source);
      if (path[0] === 'variables') return;
      if (STRING_VALUE_PATHS.test(text)) node.value = source;
      else if (/^[+-]?\d+$/.test(source) && !Number.isSafeInteger(value)) node.value = path.includes('json') ? exactNumber(source) : source;
      else if (AMBIGUOUS_THOUSANDS.test(source))
        suspicious.push({ path, message: `${source} is the number ${value}`, hint: `write ${source.replace('.', '')} for thousands` });
      else if (/^[+-]?0\d|^\+\d/.test(source) || (path.includes('json') && /\.\d*0$/.test(source)))
        suspicious.push({ path, message: `${source} is the number ${value}`, hint: `quote it to keep '${source}'` });
    },
  });
  return { numbers, odd: suspicious };
}

/** Returns the keys and list indexes from the document root to a node. */
function pathThrough(nodes: readonly unknown[]): PropertyKey[] {
  return nodes.flatMap((node, at): PropertyKey[] => {
    if (isPair(node)) return [String(isScalar(node.key) ? node.key.value : node.key)];
    return isSeq(node) ? [node.items.indexOf(nodes[at + 1])] : [];
  });
}

/** Maximum syntax errors shown. With more, the file is probably not YAML. */
const SYNTAX_PROBLEMS_MAX = 5;

/** Keeps one error per line, and drops "unexpected token" errors after the first error, because they are usually its consequences. */
function selectErrorsToShow(errors: readonly YAMLError[], lineCounter: LineCounter): YAMLError[] {
  const seen = new Set<number>();
  return errors.filter(({ pos, code }) => {
    const { line } = lineCounter.linePos(pos[0]);
    if (seen.has(line) || (seen.size > 0 && code === 'UNEXPECTED_TOKEN')) return false;
    return seen.add(line).size <= SYNTAX_PROBLEMS_MAX;
  });
}

function syntaxProblem(error: YAMLError, text: string, file: string, lineCounter: LineCounter): Problem {
  const { line, col } = lineCounter.linePos(error.pos[0]);
  const message = SYNTAX_MESSAGES[error.code] ?? error.message.replace(/\s+/g, ' ').slice(0, 200);
  // The most common mistake is `{ url: ${targets.api} }`: inside braces, YAML reads the next { as a map.
  const rawText = text.split('\n')[line - 1] ?? '';
  const isUnquoted = rawText.replace(/'[^']*'|"[^"]*"/g, '').includes('${');
  const hint = /^\s*\/[/*]/.test(rawText)
    ? 'a comment begins with #'
    : isUnquoted
      ? "within { } quote it: '${...}'"
      : SYNTAX_HINTS[error.code];
  return { code: 'QUILT_YAML', file, line, column: col, message, ...(hint !== undefined && { hint }) };
}

/** Replacements for library messages that are too technical. */
const SYNTAX_MESSAGES: Readonly<Record<string, string>> = {
  // The library quotes the tag, which may be a password that begins with an exclamation mark.
  TAG_RESOLVE_FAILED: 'a value begins with !, which marks a tag',
  BLOCK_AS_IMPLICIT_KEY: 'an unquoted value contains a colon',
  MULTILINE_IMPLICIT_KEY: 'this line has no key, so it continues onto the next line',
};

const SYNTAX_HINTS: Readonly<Record<string, string>> = {
  BLOCK_AS_IMPLICIT_KEY: "put it in quotes: 'Test: the login'",
  TAB_AS_INDENT: 'indent with spaces',
  MULTILINE_IMPLICIT_KEY: 'write it as key: value, or as a comment after #',
  BAD_INDENT: 'align it with its siblings, using two spaces per level',
  TAG_RESOLVE_FAILED: 'tags (!name) are not supported; quote the text',
  MULTIPLE_DOCS: 'a file holds one scenario: remove the --- line',
  MISSING_CHAR: 'a quote or bracket is not closed, or a colon is missing',
};

/** Caches the first pair of each key in a map, because a file with many errors looks up many positions. */
const pairCache = new WeakMap<YAMLMap, ReadonlyMap<string, Pair>>();

function pairsOf(map: YAMLMap): ReadonlyMap<string, Pair> {
  const pairsByKey =
    pairCache.get(map) ?? new Map(map.items.toReversed().map((pair) => [String(isScalar(pair.key) ? pair.key.value : pair.key), pair]));
  pairCache.set(map, pairsByKey);
  return pairsByKey;
}

/** Follows the path through the document as far as it exists. */
function offsetOf(document: Document.Parsed, path: readonly PropertyKey[], part: 'key' | 'value'): number {
  let node: unknown = document.contents;
  let offset = startOf(node, 0);
  for (const [depth, step] of path.entries()) {
    const isLast = depth === path.length - 1;
    if (isMap(node)) {
      const pair = pairsOf(node).get(String(step));
      if (pair === undefined) return offset;
      const keyOffset = startOf(pair.key, offset);
      // A block value starts on the line below its key, so the key's position is more useful.
      const isBlock = (isMap(pair.value) || isSeq(pair.value)) && pair.value.flow !== true;
      offset = isLast && part === 'value' && !isBlock ? startOf(pair.value, keyOffset) : keyOffset;
      node = pair.value;
    } else if (isSeq(node)) {
      const item: unknown = node.items[Number(step)];
      if (item === undefined) return offset;
      offset = startOf(item, offset);
      node = item;
    } else return offset;
  }
  return offset;
}

const startOf = (node: unknown, fallback: number): number => (isNode(node) && node.range ? node.range[0] : fallback);
