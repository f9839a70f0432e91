// The `html` template tag, which escapes every interpolated value that it did not produce itself. The escaping is safe
// between tags and in quoted attributes. URLs and styles must never be built from user input.

import { sanitizeText } from '../../../base/sanitize-text.ts';

/** A symbol key ensures that data read from a file cannot be mistaken for markup. */
const MARKUP = Symbol('markup');

export interface Html {
  readonly [MARKUP]: string;
}

/** Null, undefined and false render as nothing, which allows conditional content. */
export type HtmlContent = Html | string | number | null | undefined | false | readonly HtmlContent[];

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;', "'": '&#39;' };

export function renderHtml(content: HtmlContent): string {
  if (content === null || content === undefined || content === false) return '';
  if (Array.isArray(content)) return content.map(renderHtml).join('');
  if (typeof content === 'object' && MARKUP in content) return content[MARKUP];
  return sanitizeText(String(content)).replace(/[&<>"']/g, (character) => ENTITIES[character] ?? '');
}

export function html(texts: TemplateStringsArray, ...values: readonly HtmlContent[]): Html {
  return { [MARKUP]: texts.map((text, index) => text + renderHtml(values[index])).join('') };
}
