// Compiles strings with ${name} references before the run, so that rendering is only concatenation. A name is resolved
// from the endpoint type's local values (captures, message IDs) or the endpoint's flat values (EndpointContext.values).
// Any other name may be a generated value (generated-values.ts), which is computed each time that it is rendered.
// An unknown name makes rendering return undefined, which the caller counts, because a request to /meetings//join would
// measure the wrong thing. `$${` produces a literal `${`, and `${name | url}` URL-encodes the value.

import { EXACT_NUMBER_PREFIX } from '../base/exact-number.ts';
import { compileGenerated, isGeneratedNumber, type ValueSource } from './generated-values.ts';
import { type Filter, filters } from './template-filters.ts';

/** Holds the source of generated values among an endpoint's values. A symbol survives a spread, and is left out of JSON. */
export const VALUE_SOURCE = Symbol('value source');
/** Holds, among the local values of one HTTP request, the named values that last for that request. */
export const REQUEST_VALUES = Symbol('request values');
/** Holds the user's cookies among the local values. */
export const COOKIE_SOURCE = Symbol('cookie source');
/** Holds, among the local values of one HTTP request, the URL that decides between cookies of the same name. */
export const COOKIE_URL = Symbol('cookie URL');
/** Holds, among an endpoint's values, a function that returns the columns of one of its group's tables. */
export const COLUMNS_OF = Symbol('columns of a table');

export const COOKIE_PREFIX = 'cookie.';
export const isCookieName = (name: string): boolean => name.startsWith(COOKIE_PREFIX);

export interface CookieSource {
  cookieValue(name: string, url: TemplateValues[typeof COOKIE_URL]): string | undefined;
}

export interface TemplateValues {
  readonly [name: string]: string;
  readonly [VALUE_SOURCE]?: ValueSource;
  readonly [COLUMNS_OF]?: (table: string) => readonly string[] | undefined;
  readonly [REQUEST_VALUES]?: Map<string, string>;
  readonly [COOKIE_SOURCE]?: CookieSource;
  readonly [COOKIE_URL]?: { readonly origin: string; readonly path: string } | undefined;
}

export interface Template<Rendered = string> {
  /** The source text, for messages. */
  readonly source: string;
  /** Names used, without duplicates, in order of first use. */
  readonly names: readonly string[];
  /** The rendered result if the template has no references, which lets callers skip rendering. */
  readonly constant: Rendered | undefined;
  /** Returns undefined if a name is in neither map. */
  readonly render: (values: TemplateValues, local?: TemplateValues) => Rendered | undefined;
}

/**
 * Chooses the encoding for a value by its position. `before` is the source text up to the reference, and `filter` is
 * the reference's filter name.
 */
export type TemplateEscape = (before: string, filter: string | undefined) => Filter | undefined;

/** Pattern of a name. It allows any Unicode letter, because table columns may be named in any language. */
export const NAME_PATTERN = String.raw`[\p{L}_][\p{L}\p{M}\p{N}_.\-]*`;

/** A name, followed by the arguments of a generated value or the offset of a time. */
export const EXPRESSION_PATTERN = String.raw`${NAME_PATTERN}(?:\([^(){}"\\]*\)|\s*[+-]\s*\d[\w.]*)?`;

/** `$${`, or a reference with its name and filter. */
export const REFERENCE = new RegExp(
  String.raw`\$(\$\{)|\$\{\s*(${EXPRESSION_PATTERN})\s*(?:\|\s*(${Object.keys(filters).join('|')})\s*)?\}`,
  'gu',
);

/** Returns a template that renders as this text. */
export const escapeReferences = (text: string): string => text.replaceAll('${', () => '$${');

interface Parts {
  readonly literals: readonly string[];
  readonly names: readonly string[];
  /** The filter for each name, or undefined to insert the value unchanged. */
  readonly filters: readonly (Filter | undefined)[];
}

/** Splits a template into n names between n+1 literals. */
function split(source: string, escapeAt: TemplateEscape | undefined): Parts {
  const literals: string[] = [];
  const names: string[] = [];
  const nameFilters: (Filter | undefined)[] = [];
  let literal = '';
  let from = 0;
  for (const match of source.matchAll(REFERENCE)) {
    literal += source.slice(from, match.index);
    from = match.index + match[0].length;
    if (match[1] !== undefined) {
      literal += match[1];
      continue;
    }
    const explicitFilter = match[3] === undefined ? undefined : filters[match[3]];
    const positionalEscape = escapeAt?.(source.slice(0, match.index), match[3]);
    nameFilters.push(
      explicitFilter === undefined || positionalEscape === undefined
        ? (explicitFilter ?? positionalEscape)
        : (value) => positionalEscape(explicitFilter(value)),
    );
    literals.push(literal);
    names.push(match[2] as string);
    literal = '';
  }
  literals.push(literal + source.slice(from));
  return { literals, names, filters: nameFilters };
}

/** Returns `data.COLUMN` for `data.TABLE.COLUMN`, and any other name unchanged. */
export const withoutTableName = (name: string): string => name.replace(/^data\.[^.]+\.(?=.)/, 'data.');

type Generate = (values: TemplateValues, local: TemplateValues | undefined) => string | undefined;

function generatorOf(name: string): Generate | undefined {
  if (name.startsWith('values.')) return (values, local) => values[VALUE_SOURCE]?.named(name, values, local);
  if (isCookieName(name)) {
    const cookie = name.slice(COOKIE_PREFIX.length);
    return (values, local) => (local?.[COOKIE_SOURCE] ?? values[COOKIE_SOURCE])?.cookieValue(cookie, local?.[COOKIE_URL]);
  }
  // A column that only one of the group's tables has is stored without the table's name, which validation has checked.
  const column = withoutTableName(name);
  if (column !== name) return (values) => values[column];
  const generated = compileGenerated(name);
  if (typeof generated !== 'object') return undefined;
  const { generate, listName } = generated;
  const listColumn = withoutTableName(listName ?? '');
  return (values, local) => {
    const source = values[VALUE_SOURCE];
    return source && generate(source, listName && (local?.[listName] ?? values[listName] ?? values[listColumn]));
  };
}

export function compileTemplate(source: string, escapeAt?: TemplateEscape): Template {
  const { literals, names, filters: nameFilters } = split(source, escapeAt);
  const first = literals[0] as string;
  if (names.length === 0) return { source, names, constant: first, render: () => first };
  const generators = names.map(generatorOf);
  const render = (values: TemplateValues, local?: TemplateValues): string | undefined => {
    let text = first;
    for (let index = 0; index < names.length; index++) {
      const name = names[index] as string;
      const value = local?.[name] ?? values[name] ?? generators[index]?.(values, local);
      if (value === undefined) return undefined;
      const filter = nameFilters[index];
      text += (filter === undefined ? value : filter(value)) + (literals[index + 1] as string);
    }
    return text;
  };
  return { source, names: [...new Set(names)], constant: undefined, render };
}

/** Combines several templates into one. */
export function joinTemplates<Rendered>(parts: readonly Template[], join: (texts: readonly string[]) => Rendered): Template<Rendered> {
  const names = [...new Set(parts.flatMap((part) => part.names))];
  const render = (values: TemplateValues, local?: TemplateValues): Rendered | undefined => {
    const texts: string[] = [];
    for (const part of parts) {
      const text = part.constant ?? part.render(values, local);
      if (text === undefined) return undefined;
      texts.push(text);
    }
    return join(texts);
  };
  const source = parts.map((part) => part.source).join(' ');
  return { source, names, constant: names.length === 0 ? render({}) : undefined, render };
}

/** Returns the names in `template` that are in neither map, to explain why rendering returned undefined. */
export function missingNames(template: Pick<Template, 'names'>, values: TemplateValues, local: TemplateValues = {}): string[] {
  return template.names.filter((name) => (local[name] ?? values[name] ?? generatorOf(name)?.(values, local)) === undefined);
}

const EXACT_NUMBER = new RegExp(`"${EXACT_NUMBER_PREFIX}(-?)\\+?0*(\\d+(?:\\.\\d+)?(?:[eE][-+]?\\d+)?)"`, 'g');

/**
 * Compiles a JSON value whose strings are templates, with substituted values JSON-escaped and `before` as a prefix. A
 * string that consists of one name in `numericNames` becomes a bare number ("${message.sentAtMs}" -> 1234.5), because
 * servers distinguish numbers from strings. So does a generated number. Other numbers need the `json` filter.
 */
export function compileJsonTemplate(json: unknown, numericNames: readonly string[] = [], before = ''): Template {
  let source = escapeReferences(before) + JSON.stringify(json);
  for (const name of numericNames) source = source.replaceAll(`"\${${name}}"`, `\${${name}}`);
  source = source.replace(WHOLE_VALUE, (quoted, name: string) => (isGeneratedNumber(name) ? quoted.slice(1, -1) : quoted));
  source = source.replace(WHOLE_JSON, '$1').replace(EXACT_NUMBER, '$1$2');
  return compileTemplate(source, (_before, filter) => (filter === 'json' ? undefined : jsonEscape));
}

/** A string that consists only of `${name | json}` is replaced by the value itself. */
const WHOLE_JSON = new RegExp(String.raw`"(\$\{\s*${EXPRESSION_PATTERN}\s*\|\s*json\s*\})"`, 'gu');
/** A string that consists of one reference, and is neither a key nor the end of a longer string. */
const WHOLE_VALUE = new RegExp(String.raw`(?<!\\)"\$\{\s*(${EXPRESSION_PATTERN})\s*\}"(?!:)`, 'gu');

const NEEDS_ESCAPE = /["\\\u0000-\u001f]/;

function jsonEscape(value: string): string {
  return NEEDS_ESCAPE.test(value) ? JSON.stringify(value).slice(1, -1) : value;
}
