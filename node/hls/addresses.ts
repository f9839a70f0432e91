// Resolves the URIs of a playlist for one viewer. Parsed playlists are shared between viewers, but the playlist's own
// URL, and therefore the values of its variables (RFC 8216bis, 4.3), can differ per viewer.

import type { Place } from '../http/types.ts';
import { resolveLocation } from '../http/url.ts';
import type { Variable } from './playlist-types.ts';

/** The base URL and variable values for resolving the URIs of one playlist. */
export interface Base {
  readonly place: Place;
  readonly values: ReadonlyMap<string, string>;
}

const NO_VALUES: Base['values'] = new Map();
/** Maximum characters substituted into one URI. No server accepts more, and a long value referenced many times would exhaust memory. */
const VALUE_CHARACTERS_MAX = 32 * 1024;

export function baseOf(place: Place, variables: readonly Variable[], main: Base | null): Base {
  if (variables.length === 0) return { place, values: NO_VALUES };
  const query = new URLSearchParams(queryOf(place));
  const values = new Map<string, string>();
  for (const variable of variables) {
    const { name, from } = variable;
    const value = from === 'value' ? variable.value : from === 'query' ? query.get(name) : main?.values.get(name);
    if (typeof value === 'string') values.set(name, value);
  }
  return { place, values };
}

/** Substitutes variables and resolves the URI. Returns undefined if the result is not an HTTP(S) URL. */
export function locate({ place, values }: Base, uri: string): Place | undefined {
  if (values.size === 0) return resolveLocation(place, uri);
  let characters = 0;
  const filled = uri.replace(/\{\$([\w-]+)\}/g, (written, name: string) => {
    const value = values.get(name) ?? written;
    characters += value.length;
    return characters > VALUE_CHARACTERS_MAX ? written : value;
  });
  return resolveLocation(place, filled);
}

export const queryOf = ({ path }: Place): string => (path.includes('?') ? path.slice(path.indexOf('?') + 1) : '');

/** Appends the query parameters that the URL does not have yet. A duplicate parameter would invalidate a signed URL. */
export function withQuery(place: Place, query: string): Place {
  const { origin, path } = place;
  if (query === '') return place;
  if (!path.includes('?')) return { origin, path: `${path}?${query}` };
  const nameOf = (pair: string): string | undefined => pair.split('=', 1)[0];
  const names = queryOf(place).split('&').map(nameOf);
  return { origin, path: [path, ...query.split('&').filter((pair) => !names.includes(nameOf(pair)))].join('&') };
}

/** Removes the query for use in messages, because it may contain tokens. */
export const withoutQuery = (uri: string): string => uri.replace(/\?.*/s, '');

export const shown = ({ origin, path }: Place): string => origin + withoutQuery(path);
