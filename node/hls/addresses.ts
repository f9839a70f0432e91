// Where a playlist's references lead for one viewer. Playlists are shared as they were written; where one came from, and
// with it the values of its variables (RFC 8216bis, 4.3), differ from viewer to viewer.

import type { Place } from '../http/types.ts';
import { resolveLocation } from '../http/url.ts';
import type { Variable } from './playlist-types.ts';

/** What the references of one playlist are read by. */
export interface Base {
  readonly place: Place;
  readonly values: ReadonlyMap<string, string>;
}

const NO_VALUES: Base['values'] = new Map();
/** Put into one address: no server takes more, and a long value named many times would fill the memory. */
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

/** Undefined when it is no web address. */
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

/** Adds the names that are not there yet: one that stands twice breaks a signature. */
export function withQuery(place: Place, query: string): Place {
  const { origin, path } = place;
  if (query === '') return place;
  if (!path.includes('?')) return { origin, path: `${path}?${query}` };
  const nameOf = (pair: string): string | undefined => pair.split('=', 1)[0];
  const names = queryOf(place).split('&').map(nameOf);
  return { origin, path: [path, ...query.split('&').filter((pair) => !names.includes(nameOf(pair)))].join('&') };
}

/** For messages: behind the path stand tokens. */
export const withoutQuery = (uri: string): string => uri.replace(/\?.*/s, '');

export const shown = ({ origin, path }: Place): string => origin + withoutQuery(path);
