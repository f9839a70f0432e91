// Finds the cookies that no response of a recording has set, and that a user's jar would therefore lack. Those in the
// first request to a host are from before the recording. The others were set by a script of the page.

import type { RecordedHeader, RecordedRequest } from './recording.ts';

/** Analytics and consent cookies, which no application needs. */
const TRACKING_COOKIES = /^(_ga|_gid|_gat|_gcl|_fbp|_hj|_pk_|_uet|__utm|ajs_|amplitude|optanon|cookieconsent|intercom)/i;

export function splitCookie(cookie: string): [name: string, value: string] {
  const [name = ''] = cookie.split('=', 1);
  return [name.trim(), cookie.slice(name.length + 1)];
}

/** Returns the cookies of a request, each as NAME=VALUE. */
export const cookiesOf = ({ headers }: { readonly headers: readonly RecordedHeader[] }): string[] =>
  headers
    .flatMap(([name, value]) => (name.toLowerCase() === 'cookie' ? value.split(/;\s*/) : []))
    .filter((cookie) => cookie !== '' && !TRACKING_COOKIES.test(cookie));

type CookieExchange = Required<Pick<RecordedRequest, 'url' | 'headers' | 'setCookies'>>;

/** Adds `pageCookies` to the entries. `preexisting` is the value of a Cookie header, or '' if there were no cookies. */
export function classifyCookies<Entry extends CookieExchange>(entries: readonly Entry[]): { entries: Entry[]; preexisting: string } {
  const setByResponses = new Set<string>();
  const preexisting = new Map<string, string>();
  const hosts = new Set<string | undefined>();
  const classified = entries.map((entry) => {
    const host = URL.parse(entry.url)?.hostname;
    const pageCookies: string[] = [];
    for (const cookie of cookiesOf(entry)) {
      const [name] = splitCookie(cookie);
      if (setByResponses.has(name) || preexisting.has(name)) continue;
      if (hosts.has(host)) pageCookies.push(cookie);
      else preexisting.set(name, cookie);
    }
    hosts.add(host);
    for (const cookie of entry.setCookies) setByResponses.add(splitCookie(cookie)[0]);
    return { ...entry, pageCookies };
  });
  return { entries: classified, preexisting: [...preexisting.values()].join('; ') };
}
