// Resolves the URIs of a playlist for one viewer. Parsed playlists are shared between viewers, but the playlist's own
// URL, and therefore the values of its variables (RFC 8216bis, 4.3), can differ per viewer.

import type { SplitUrl } from '../http/types.ts';
import { resolveLocation } from '../http/url.ts';
import type { PlaylistVariable } from './playlist-types.ts';

/** The base URL and variable values for resolving the URIs of one playlist. */
export interface PlaylistBase {
  readonly url: SplitUrl;
  readonly values: ReadonlyMap<string, string>;
}

const NO_VALUES: PlaylistBase['values'] = new Map();
/** Maximum characters substituted into one URI. No server accepts more, and a long value referenced many times would exhaust memory. */
const VALUE_CHARACTERS_MAX = 32 * 1024;

export function playlistBaseOf(url: SplitUrl, variables: readonly PlaylistVariable[], main: PlaylistBase | null): PlaylistBase {
  if (variables.length === 0) return { url, values: NO_VALUES };
  const query = new URLSearchParams(queryOf(url));
  const values = new Map<string, string>();
  for (const variable of variables) {
    const { name, from } = variable;
    const value = from === 'value' ? variable.value : from === 'query' ? query.get(name) : main?.values.get(name);
    if (typeof value === 'string') values.set(name, value);
  }
  return { url, values };
}

/** The viewers of a live stream resolve the same few URIs. The cache is small, because a URI retains the text of its playlist. */
const recentUrls = new Map<string, { readonly base: SplitUrl; readonly resolved: SplitUrl | undefined }>();
const RECENT_URLS_MAX = 64;

function resolveShared(base: SplitUrl, uri: string): SplitUrl | undefined {
  const recent = recentUrls.get(uri);
  if (recent?.base.path === base.path && recent.base.origin === base.origin) return recent.resolved;
  const resolved = resolveLocation(base, uri);
  if (recentUrls.size >= RECENT_URLS_MAX) recentUrls.clear();
  recentUrls.set(uri, { base, resolved });
  return resolved;
}

/** Substitutes variables and resolves the URI. Returns undefined if the result is not an HTTP(S) URL. */
export function resolvePlaylistUri({ url, values }: PlaylistBase, uri: string): SplitUrl | undefined {
  if (values.size === 0) return resolveShared(url, uri);
  let characters = 0;
  const substituted = uri.replace(/\{\$([\w-]+)\}/g, (reference, name: string) => {
    const value = values.get(name) ?? reference;
    characters += value.length;
    return characters > VALUE_CHARACTERS_MAX ? reference : value;
  });
  return resolveLocation(url, substituted);
}

export const queryOf = ({ path }: SplitUrl): string => (path.includes('?') ? path.slice(path.indexOf('?') + 1) : '');

/** Appends the query parameters that the URL does not have yet. A duplicate parameter would invalidate a signed URL. */
export function withQuery(url: SplitUrl, query: string): SplitUrl {
  const { origin, path } = url;
  if (query === '') return url;
  if (!path.includes('?')) return { origin, path: `${path}?${query}` };
  const nameOf = (pair: string): string | undefined => pair.split('=', 1)[0];
  const names = queryOf(url).split('&').map(nameOf);
  return { origin, path: [path, ...query.split('&').filter((pair) => !names.includes(nameOf(pair)))].join('&') };
}

/** Removes the query for use in messages, because it may contain tokens. */
export const withoutQuery = (uri: string): string => uri.replace(/\?.*/s, '');

export const redactedUrl = ({ origin, path }: SplitUrl): string => origin + withoutQuery(path);
