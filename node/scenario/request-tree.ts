// Finds the HTTP requests in a behavior or in a list of calls, and the files that they send. It follows only the keys that
// hold steps, so it works before and after validation, and never mistakes a JSON body for a request.

import { isMapping, type KeyPath, type Mapping, mappingOf } from './validate/schema.ts';

const STEP_KEYS = ['before', 'requests', 'else', 'choose', 'parallel', 'after'];

/** A request with `file`, or a multipart part with `file`. */
export type FileSender = Mapping & { readonly file: string };

type Replace = (sender: FileSender, path: KeyPath, isPart: boolean) => Mapping;

const isFileSender = (value: unknown): value is FileSender => typeof mappingOf(value).file === 'string';

export const mapEntries = (mapping: Mapping, replace: (value: unknown, key: string) => unknown): Mapping =>
  Object.fromEntries(Object.entries(mapping).map(([key, value]) => [key, replace(value, key)]));

function mapParts(parts: unknown, path: KeyPath, replace: Replace): unknown {
  if (Array.isArray(parts)) return parts.map((part, index) => mapParts(part, [...path, index], replace));
  return isFileSender(parts) ? replace(parts, path, true) : parts;
}

/** Returns a copy of `steps` in which each request and part that sends a file has been replaced. `path` locates `steps`. */
export function mapFileSenders(steps: unknown, path: KeyPath, replace: Replace): unknown {
  if (Array.isArray(steps)) return steps.map((step, index) => mapFileSenders(step, [...path, index], replace));
  if (!isMapping(steps)) return steps;
  const step = mapEntries(steps, (value, key) => {
    if (STEP_KEYS.includes(key)) return mapFileSenders(value, [...path, key], replace);
    if (key !== 'multipart' || !isMapping(value)) return value;
    return mapEntries(value, (parts, field) => mapParts(parts, [...path, key, field], replace));
  });
  return 'url' in step && isFileSender(step) ? replace(step, path, false) : step;
}
