// A tree of elements that the HTML report serializes and the console turns into DOM nodes, so that both draw examples with
// the same code. Tags and attribute names are literals. Every string child stays text, with its control characters visible.

import { displayText } from '../view/display-text.ts';

type Attributes = Readonly<Record<string, string | number | true | undefined>>;

export interface ViewElement {
  readonly tag: string;
  readonly attributes: Attributes;
  readonly children: readonly (ViewElement | string)[];
}

/** Undefined and false render as nothing. */
export type ViewContent = ViewElement | string | undefined | false | readonly ViewContent[];

/** Browsers are slow to lay out longer lines. */
const TEXT_LENGTH_MAX = 5000;

function flatten(content: ViewContent): (ViewElement | string)[] {
  if (content === undefined || content === false) return [];
  if (typeof content === 'string') return [displayText(content, TEXT_LENGTH_MAX)];
  return 'tag' in content ? [content] : content.flatMap(flatten);
}

/** A string in place of the attributes is the class name. */
export function element(tag: string, attributes: Attributes | string, ...content: readonly ViewContent[]): ViewElement {
  const allAttributes = typeof attributes === 'string' ? { class: attributes || undefined } : attributes;
  return { tag, attributes: allAttributes, children: flatten(content) };
}

/** Formats a fraction as a CSS or SVG length. */
export const percent = (fraction: number): string => `${(Math.max(0, Math.min(1, fraction || 0)) * 100).toFixed(2)}%`;

export const remark = (...content: readonly ViewContent[]): ViewElement => element('p', 'ex-dim', content);

export const legend = (keys: readonly string[]): ViewElement =>
  element(
    'p',
    'ex-legend',
    keys.map((key) => element('span', '', element('i', `ex-${key}`), key)),
  );
