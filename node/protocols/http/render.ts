// Renders a compiled request with an endpoint's values, as a pure function. A request without variables was already
// rendered before the run.

import { compileGenerated } from '../../plan/generated-values.ts';
import {
  COOKIE_PREFIX,
  COOKIE_URL,
  isCookieName,
  missingNames,
  REQUEST_VALUES,
  type Template,
  type TemplateValues,
} from '../../plan/template.ts';
import type { CompiledRequest } from './compile-request.ts';
import type { HttpRequest, SplitUrl } from './types.ts';
import { resolveLocation, splitUrl, withUrlCredentials } from './url.ts';

/** Returns the request, or an error message if a variable has no value or the URL is invalid. */
export function renderRequest(compiled: CompiledRequest, values: TemplateValues, local: TemplateValues): HttpRequest | string {
  if (compiled.constant !== undefined) return compiled.constant;
  const hasOwnValues = compiled.hasNamedValues || compiled.usesCookies;
  const captured: Record<string, string> = hasOwnValues ? { ...local, [REQUEST_VALUES]: new Map() } : local;
  const url = compiled.parsedUrl === undefined ? compiled.url.render(values, captured) : undefined;
  const parsedUrl =
    compiled.parsedUrl ??
    (url === undefined ? undefined : (splitUrl(url) ?? resolveRelativeLink(compiled.baseUrl?.render(values, captured), url)));
  if (hasOwnValues) Object.assign(captured, { [COOKIE_URL]: parsedUrl });
  const body = compiled.body?.render(values, captured);
  if (compiled.hasNamedValues) addRequestParts(captured, compiled.method, parsedUrl, compiled.body === undefined ? '' : body);
  const bodyUse = compiled.hasNamedValues && compiled.encodeBody !== undefined ? watchBodyUse(captured) : undefined;
  const headers = withUrlCredentials(compiled.fields ?? renderFields(compiled.headers, values, captured), url);
  if (parsedUrl === undefined || headers === undefined || (compiled.body !== undefined && body === undefined)) {
    const missing = missingNamesOf(compiled, values, captured);
    return missing.length > 0 ? `${compiled.name}: no value for ${missing.join(', ')}` : `${compiled.name}: not an http(s) URL: ${url}`;
  }
  const { origin, path } = parsedUrl;
  const request = { origin, path, method: compiled.method, headers, spellings: compiled.spellings, body };
  const encodedBody = typeof body === 'string' && !bodyUse?.isSigned ? compiled.encodeBody?.(body) : undefined;
  return encodedBody === undefined ? request : { ...request, encodedBody };
}

/** Detects whether a header reads the body. A signature covers its UTF-8 bytes, so those must be sent. */
function watchBodyUse(captured: Record<string, string>): { readonly isSigned: boolean } {
  const body = captured['request.body'];
  const use = { isSigned: false };
  const get = (): string | undefined => {
    use.isSigned = true;
    return body;
  };
  Object.defineProperty(captured, 'request.body', { get });
  return use;
}

/** Headers are rendered last, so that a signature in one of them can cover the rest of the request. */
function addRequestParts(local: Record<string, string>, method: string, url: SplitUrl | undefined, body: HttpRequest['body']): void {
  local['request.method'] = method;
  if (url !== undefined) local['request.path'] = url.path;
  if (typeof body === 'string') local['request.body'] = body;
}

/** Resolves a relative link from a response, such as `/items?page=2`. */
function resolveRelativeLink(baseUrl: string | undefined, link: string): SplitUrl | undefined {
  const base = baseUrl === undefined ? undefined : splitUrl(baseUrl);
  return base === undefined ? undefined : resolveLocation(base, link);
}

type RequestTemplates = Pick<CompiledRequest, 'url' | 'headers'> & { readonly body?: Template<unknown> | undefined };

/** If a cookie is among the names without a value, returns the example of the error `missing-cookie`. */
export function missingCookieText(missing: readonly string[]): string | undefined {
  const name = missing.find(isCookieName);
  return name && `the target has set no cookie named ${name.slice(COOKIE_PREFIX.length)}`;
}

export function missingNamesOf({ url, headers, body }: RequestTemplates, values: TemplateValues, captured: TemplateValues): string[] {
  const templates = [url, ...headers.map(([, template]) => template), ...(body === undefined ? [] : [body])];
  return [...new Set(templates.flatMap((template) => missingNames(template, values, captured)))];
}

/** Returns the name of a capture in which the request's `random.pick` finds no item, because the target sent none. */
export function emptyListOf(missing: readonly string[], captured: TemplateValues): string | undefined {
  return missing
    .map((name) => compileGenerated(name))
    .map((generated) => (typeof generated === 'object' ? generated.listName : undefined))
    .find((list) => list !== undefined && captured[list] !== undefined);
}

/** Returns the key of the local value that marks an item of `forEach` as sent by the target. No template can name it. */
export const capturedItemKey = (itemName: string): string => `captured item ${itemName}`;

export const isFromCapturedItem = (name: string, captured: TemplateValues): boolean =>
  capturedItemKey(name.replace(/\..*/, '')) in captured;

/** Renders header templates to alternating names and values. Returns undefined if a variable has no value. */
export function renderFields(headers: CompiledRequest['headers'], values: TemplateValues, captured: TemplateValues): string[] | undefined {
  const fields: string[] = [];
  for (const [name, template] of headers) {
    const value = template.render(values, captured);
    if (value === undefined) return undefined;
    fields.push(name, value);
  }
  return fields;
}
