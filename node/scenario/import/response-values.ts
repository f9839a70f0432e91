// Finds the values in a response that a later request might send back: in its final URL, its headers, its JSON and its
// page, and inside the URLs that these contain. Each comes with the capture that extracts it. value-origins.ts decides
// which of them are used.

import { isRawJSON, jsonText, parseJson } from '../../base/json-path.ts';
import { pageValuesOf } from './page-values.ts';
import type { RecordedResponse } from './recording.ts';
import { isUrl, urlValuesOf } from './url-values.ts';
import { type CaptureContext, escapeRegex, type ResponseValue, subjectOf } from './value-shapes.ts';

/** Limit on the values per response. Long lists are repetitive. */
const VALUES_MAX = 50_000;
const VALUE_LENGTH_MAX = 16_384;
/** Headers whose values a client never sends back. Cookies are read from the user's jar instead. */
const IGNORED_HEADERS =
  /^(date|server|vary|via|age|expires|last-modified|connection|keep-alive|content-(?!location).*|cache-control|transfer-encoding|strict-transport-security|access-control-.*|x-powered-by|alt-svc|set-cookie)$/i;
/** Members that hold an object of any kind. */
const WRAPPER = /^(data|results?|payload|response|body|value|nodes?|edges|rows|records?|attributes)$/;

export function* responseValuesOf({ url, headers, text }: RecordedResponse): Generator<ResponseValue> {
  if (url !== undefined) yield* valuesInUrl(url, { url: true });
  const json = /^\s*[[{"]/.test(text) ? parseJson(text) : undefined;
  const inBody = json === undefined ? textValues(text) : jsonValues(json, { path: '$', name: '', parent: '', isInList: false });
  yield* inBody.take(VALUES_MAX).filter(({ value }) => value.length <= VALUE_LENGTH_MAX);
  for (const [name, value] of headers) if (!IGNORED_HEADERS.test(name)) yield* headerValues(name.toLowerCase(), value);
}

function* textValues(text: string): Generator<ResponseValue> {
  const value = text.trim();
  if (isUrl(text)) yield* valuesInUrl(text, {});
  else if (/^[\w.+/=-]+$/.test(value)) yield { value, name: 'id', subject: '', source: 'member', capture: () => ({ regex: '\\S+' }) };
  else yield* pageValuesOf(text);
}

/** `source` is the capture of the whole URL. */
function* valuesInUrl(url: string, source: object, isInList = false): Generator<ResponseValue> {
  for (const { patterns, written, ...found } of urlValuesOf(url.slice(0, VALUE_LENGTH_MAX))) {
    const capture = ({ isVariable }: CaptureContext): unknown => {
      const regex = patterns(isVariable, '(?:[?#]|$)').find((pattern) => new RegExp(pattern).exec(url)?.[1] === written);
      return regex === undefined ? undefined : { ...source, regex: regex.replaceAll(`"'`, '') };
    };
    yield { ...found, encoding: 'url', isInList, capture };
  }
}

interface JsonPlace {
  readonly path: string;
  readonly name: string;
  readonly parent: string;
  readonly isInList: boolean;
  /** The innermost array item around the value. */
  readonly item?: { readonly listPath: string; readonly path: string; readonly json: unknown };
}

const isContainer = (json: unknown): json is object => typeof json === 'object' && json !== null && !isRawJSON(json);
const isPlainKey = (key: string): boolean => /^[A-Za-z_$][\w$-]*$/.test(key);

function* jsonValues(json: unknown, place: JsonPlace): Generator<ResponseValue> {
  const { path, name, parent, isInList } = place;
  if (Array.isArray(json)) {
    // An event such as ["created", { id: 7 }] is no list.
    const isList = json.length > 1 && typeof json[0] === typeof json[1];
    for (const [index, inner] of json.entries()) {
      const item = { listPath: path, path: `${path}[${index}]`, json: inner };
      yield* jsonValues(inner, { ...place, path: item.path, isInList: isInList || isList, item });
    }
  } else if (isContainer(json)) {
    for (const [key, inner] of Object.entries(json)) {
      // In a path, this would be a placeholder.
      if (key.includes('${')) continue;
      const step = isPlainKey(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
      yield* jsonValues(inner, { ...place, path: path + step, name: key, parent: WRAPPER.test(name) ? parent : name });
    }
  } else if (json !== null && typeof json !== 'boolean') {
    const value = jsonText(json);
    const ownName = path === '$' || /^\$\.(data|result)$/.test(path) ? 'id' : name;
    const subject = subjectOf(ownName) || subjectOf(parent);
    const ownCapture = (context: CaptureContext): unknown => ownItemCapture(place, context);
    yield { value, name: ownName, subject, source: 'member', isInList, capture: () => path, ownCapture };
    if (isUrl(value)) yield* valuesInUrl(value, { json: path }, isInList);
  }
}

function ownItemCapture({ path, item }: JsonPlace, { placeholderOf }: CaptureContext): unknown {
  if (item === undefined || !isContainer(item.json)) return undefined;
  for (const [key, text] of Object.entries(item.json)) {
    const placeholder = typeof text === 'string' && isPlainKey(key) ? placeholderOf(text) : undefined;
    if (placeholder !== undefined) return { json: item.listPath, where: { [key]: placeholder }, value: `$${path.slice(item.path.length)}` };
  }
  return undefined;
}

function* headerValues(header: string, value: string): Generator<ResponseValue> {
  const found = { name: header, subject: subjectOf(header), source: 'header' } as const;
  yield { ...found, value, capture: () => ({ header }) };
  if (header === 'location' || isUrl(value)) yield* valuesInUrl(value, { header });
  const [, scheme = '', token] = /^([A-Za-z]+) (\S+)$/.exec(value) ?? [];
  if (token !== undefined) yield { ...found, value: token, capture: () => ({ header, regex: `${escapeRegex(scheme)} (\\S+)` }) };
}
