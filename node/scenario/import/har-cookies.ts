// Finds the cookies that the browser had before the recording began. Cookies that responses set are obtained again
// during the run, but without the earlier ones, a journey recorded while logged in would reach a login page.

import type { HarEntry } from './har-entry.ts';

/** Analytics and consent cookies, which no application needs. */
export const TRACKING_COOKIES = /^(_ga|_gid|_gat|_gcl|_fbp|_hj|_pk_|_uet|__utm|ajs_|amplitude|optanon|cookieconsent|intercom)/i;

/** Returns them as the value of a Cookie header, or '' if there were none. */
export function preexistingCookies(entries: readonly HarEntry[]): string {
  const setByResponses = new Set<string>();
  const preexisting = new Map<string, string>();
  for (const { headers, setCookies } of entries) {
    for (const [name, value] of headers) {
      if (name.toLowerCase() !== 'cookie') continue;
      for (const cookie of value.split(/;\s*/)) {
        const cookieName = cookie.split('=', 1)[0] ?? '';
        if (cookieName !== '' && !setByResponses.has(cookieName) && !preexisting.has(cookieName) && !TRACKING_COOKIES.test(cookieName))
          preexisting.set(cookieName, cookie);
      }
    }
    for (const cookie of setCookies) setByResponses.add(cookie.split('=', 1)[0]?.trim() ?? '');
  }
  return [...preexisting.values()].join('; ');
}
