// Serializes an imported scenario as YAML, using the `yaml` library. Imported text must stay inert, so characters that
// a reader, editor or terminal could misinterpret are escaped: control codes, bidirectional marks and unusual spaces.

import { Document, type Node, Scalar, visit } from 'yaml';
import { sanitizeLine } from '../../base/sanitize-text.ts';

/** Control characters, spaces that the scenario reader normalizes, other line terminators, and bidirectional marks. */
const UNSAFE_CHARACTERS = /[\u007f-\u00a0\u00ad\u2000-\u200f\u2028-\u202f\u205f-\u206f\u3000\ufeff\ufff9-\uffff]/g;
/** Typographic quotes, which the scenario reader treats as a mistake in an unquoted value. */
const TYPOGRAPHIC_QUOTE = /^[\u201c\u201e\u2018\u201a\u00ab]/;
/** Whitespace that a block scalar would lose or hide. */
const INVISIBLE_WHITESPACE = /[\t\r ]\n|[\n\t ]$|^[\n\t ]/;
const MERGE_KEY = '<<';

const unicodeEscape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** A map or list in flow style, on one line. */
export const flowNode = (value: object): Node => new Document().createNode(value, { flow: true });

/** A value with a trailing comment. */
export function withComment(value: string | number | boolean, comment: string): Node {
  const node = new Scalar(value);
  node.comment = ` ${comment}`;
  return node;
}

/** `headerComments` are written at the top of the file. */
export function yamlText(tree: object, headerComments: readonly string[]): string {
  // Otherwise a repeated object would become an anchor and an alias.
  const document = new Document(tree, { aliasDuplicateObjects: false });
  document.commentBefore = headerComments.map((line) => ` ${sanitizeLine(line)}`).join('\n');
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value !== 'string') return;
      if (node.value.search(UNSAFE_CHARACTERS) >= 0 || INVISIBLE_WHITESPACE.test(node.value)) node.type = 'QUOTE_DOUBLE';
      else if (TYPOGRAPHIC_QUOTE.test(node.value) || node.value === MERGE_KEY) node.type = 'QUOTE_SINGLE';
    },
  });
  return document.toString({ lineWidth: 0, singleQuote: true, doubleQuotedAsJSON: true }).replace(UNSAFE_CHARACTERS, unicodeEscape);
}
