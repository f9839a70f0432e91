// Markup in which text stays text: whatever is put into the `html` template is escaped, unless that template made it.
// This holds between tags and within quoted attributes. Addresses and styles are never made of users' text.

/** A symbol, so that nothing that was read from a file can pass for markup. */
const MARKUP = Symbol('markup');

export interface Html {
  readonly [MARKUP]: string;
}

/** Null, undefined and false are nothing, for parts that are there on a condition. */
export type Content = Html | string | number | null | undefined | false | readonly Content[];

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;', "'": '&#39;' };

export function render(content: Content): string {
  if (content === null || content === undefined || content === false) return '';
  if (Array.isArray(content)) return content.map(render).join('');
  if (typeof content === 'object' && MARKUP in content) return content[MARKUP];
  return String(content).replace(/[&<>"']/g, (character) => ENTITIES[character] ?? '');
}

export function html(texts: TemplateStringsArray, ...values: readonly Content[]): Html {
  return { [MARKUP]: texts.map((text, index) => text + render(values[index])).join('') };
}
