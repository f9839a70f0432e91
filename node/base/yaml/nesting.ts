// Limits the nesting of a YAML file, because every later step recurses through it. The text is checked while it is parsed, as
// the library is slow on deep input. The value is checked too, because aliases add levels that the text does not show.

import { Composer, type CST, type Document, Lexer, type LineCounter, Parser, YAMLParseError } from 'yaml';

/** Levels of maps and lists. The deepest real scenario has ten. */
export const LEVELS_MAX = 1000;
/** Besides the open maps and lists, the parser's stack holds the document and a scalar. */
const PARSER_STACK_MAX = LEVELS_MAX + 2;

/** Like the library's parseDocument, but returns null as soon as the text is too deep. Duplicate keys are not reported. */
export function parseShallowDocument(text: string, lineCounter: LineCounter): Document.Parsed | null {
  const parser = new Parser(lineCounter.addNewLine);
  const tokens: CST.Token[] = [];
  lineCounter.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) tokens.push(token);
    if (parser.stack.length > PARSER_STACK_MAX) return null;
  }
  tokens.push(...parser.end());
  const [first, second] = new Composer({ uniqueKeys: false }).compose(tokens, true, text.length);
  const document = first as Document.Parsed;
  if (second)
    document.errors.push(new YAMLParseError([second.range[0], second.range[1]], 'MULTIPLE_DOCS', 'a second document begins here'));
  const hasOverflowed = document.errors.some(({ message }) => message.startsWith('Maximum call stack'));
  return hasOverflowed ? null : document;
}

export function isTooDeep(value: unknown): boolean {
  const isCollection = (item: unknown): item is object => typeof item === 'object' && item !== null;
  let level = [value].filter(isCollection);
  for (let depth = 0; depth < LEVELS_MAX && level.length > 0; depth++)
    level = level.flatMap((collection) => Object.values(collection).filter(isCollection));
  return level.length > 0;
}
