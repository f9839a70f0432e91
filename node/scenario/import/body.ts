// Converts a recorded request body to scenario keys. It uses `json` or `form` if that reproduces the body exactly, and
// `text` otherwise.

import { isRawJSON, parseJson } from '../../base/json-path.ts';
import { isNestedDeeper } from './json-list.ts';
import type { RecordedBody, RecordedPart } from './recording.ts';
import { JSON_FILTER, type ValueCorrelator } from './value-correlator.ts';
import type { ValueLocation } from './value-shapes.ts';

/** Deeper JSON is sent as text, because its indentation would fill the scenario. */
const YAML_DEPTH_MAX = 32;
/** The scenario's limit on the values of one field. */
export const FIELD_VALUES_MAX = 100;
/** Where texts are templates, decoding this would form a placeholder. */
const ENCODED_PLACEHOLDER = /(%24|\\u0024)\{|(\$|%24|\\u0024)(%7B|\\u007B)/i;

export const isJsonType = (contentType: string): boolean => /^[\w.-]+\/([\w.-]+\+)?json\s*(;|$)/i.test(contentType);
const isFormType = (contentType: string): boolean => /^application\/x-www-form-urlencoded/i.test(contentType);

/** Returns the body keys of a request. With `text`, the caller must set the content type. `isExact` keeps spaces and escapes. */
export function bodyKeys(
  body: RecordedBody,
  contentType: string,
  values: ValueCorrelator,
  isExact = false,
): Readonly<Record<string, unknown>> {
  if ('path' in body) return { file: body.path };
  if ('parts' in body) return { multipart: multipartOf(body.parts, values) };
  const { text } = body;
  if (values.hasTemplates && ENCODED_PLACEHOLDER.test(text)) return { text: values.writeText(text) };
  // `fetch` labels JSON as plain text unless the page sets a type.
  const isUnlabeledJson = /^text\/plain/i.test(contentType) && /^\[?\{"/.test(text);
  if ((isJsonType(contentType) || isUnlabeledJson) && !isNestedDeeper(text, YAML_DEPTH_MAX)) {
    const json = parseJson(text);
    const keepsSpacing = !(isUnlabeledJson || isExact) || JSON.stringify(json) === text;
    if (json !== undefined && keepsSpacing && roundTrips(text, json)) return { json: jsonOf(json, { in: 'json', name: '' }, values) };
  }
  const keepsEscapes = !isExact || new URLSearchParams(text).toString() === text;
  const form = isFormType(contentType) && keepsEscapes ? formOf(text, values) : undefined;
  return form === undefined ? { text: values.writeText(text) } : { form };
}

/** JavaScript objects do not preserve the order of integer keys, and treat __proto__ specially. */
const isSafeKey = (key: string): boolean => !/^\d+$/.test(key) && key !== '__proto__';

/** Returns true if serializing the parsed JSON reproduces the text: exact numbers and no duplicate keys. */
function roundTrips(text: string, json: unknown): boolean {
  if (text.includes('__proto__')) return false;
  const compact = (json: string): string =>
    json.replace(/"(?:[^"\\]|\\.)*"|\s+/g, (part) => (part[0] === '"' ? JSON.stringify(JSON.parse(part)) : ''));
  return compact(text) === JSON.stringify(json);
}

function jsonOf(json: unknown, location: ValueLocation, values: ValueCorrelator): unknown {
  if (typeof json === 'string') return values.write(json, location);
  if (Array.isArray(json)) return json.map((item) => jsonOf(item, location, values));
  if (typeof json === 'number' || isRawJSON(json)) {
    const text = JSON.stringify(json);
    const converted = values.write(text, location, JSON_FILTER);
    if (converted !== text) return converted;
    return /^-?\d+$/.test(text) ? BigInt(text) : Number(text);
  }
  if (typeof json !== 'object' || json === null) return json;
  const parents = [...(location.parents ?? []), location.name];
  const members = Object.entries(json).map(([key, inner]) => {
    // The ID of a JSON-RPC call numbers the call itself.
    const isCallId = key === 'id' && 'jsonrpc' in json;
    const innerLocation: ValueLocation = isCallId ? { in: 'text', name: '' } : { in: 'json', name: key, parents };
    return [values.writeKey(key), jsonOf(inner, innerLocation, values)];
  });
  return Object.fromEntries(members);
}

/** Matches form data as pages and people write it, but not JSON that was sent with a form content type. */
const FORM = /^[\w.~*+[\]%-]+=[^&]*(&[\w.~*+[\]%-]+=[^&]*)*$/;

/** Returns undefined if a `form` would not reproduce the same fields in the same order. */
function formOf(text: string, values: ValueCorrelator): Readonly<Record<string, string | string[]>> | undefined {
  const fields = [...new URLSearchParams(text)];
  const grouped = Map.groupBy(fields, ([name]) => name);
  const isInOrder = [...grouped.values()].flat().every((field, index) => field === fields[index]);
  // Rejects bytes of other encodings, and a % that does not start an escape.
  const isReadable = !/%(?![\da-f]{2})/i.test(text) && !fields.flat().some((part) => part.includes('\ufffd'));
  const fitsSchema = [...grouped].every(([name, items]) => isSafeKey(name) && items.length <= FIELD_VALUES_MAX);
  if (!FORM.test(text) || !isInOrder || !isReadable || !fitsSchema) return undefined;
  return Object.fromEntries(
    [...grouped].map(([name, items]) => [name, oneOrMany(items.map(([, value]) => values.write(value, { in: 'form', name })))]),
  );
}

const oneOrMany = <Value>(items: Value[]): Value | Value[] => (items.length === 1 ? (items[0] as Value) : items);

function multipartOf(parts: readonly RecordedPart[], values: ValueCorrelator): Readonly<Record<string, unknown>> {
  const converted = new Map<string, unknown[]>();
  for (const { name, text, file, type, path } of parts) {
    const attributes = { ...(file === undefined ? {} : { name: values.literal(file) }), ...(type ? { type: values.literal(type) } : {}) };
    const value = values.write(text, { in: 'form', name });
    const part =
      path !== undefined
        ? { file: path, ...attributes }
        : type === undefined && file === undefined
          ? value
          : { text: value, type: 'text/plain', ...attributes };
    converted.set(name, [...(converted.get(name) ?? []), part]);
  }
  return Object.fromEntries([...converted].map(([name, items]) => [name, oneOrMany(items)]));
}
