// Collapses redirect chains. A recording has each hop as a separate request, but a scenario's client follows redirects
// automatically, so a chain is merged into its first request. If a redirect leads to a third-party host or carries a
// value that a later request needs, the scenario instead makes each hop explicitly and follows none.

import type { HarEntry } from './har-entry.ts';

const isRedirect = ({ status, location }: HarEntry): boolean => status >= 300 && status < 400 && status !== 304 && location !== '';
const targetOf = (entry: HarEntry): string => (URL.parse(entry.location, entry.url)?.href ?? '').replace(/#.*$/s, '');

export interface CollapsedRedirects {
  readonly entries: readonly HarEntry[];
  /** Whether the client follows redirects. */
  readonly follows: boolean;
  /** Origins that the followed redirects lead to. */
  readonly redirectOrigins: readonly string[];
}

export function collapseRedirects(entries: readonly HarEntry[], isUnderTest: (url: string) => boolean): CollapsedRedirects {
  const collapsed: HarEntry[] = [];
  /** Maps each pending redirect target to the request that started its chain. */
  const pendingTargets = new Map<string, number>();
  const passedValues = new Set<string>();
  const redirectOrigins = new Set<string>();
  const uncollapsed = { entries, follows: false, redirectOrigins: [] };
  for (const entry of entries) {
    const url = URL.parse(entry.url)?.href ?? entry.url;
    const chainIndex = pendingTargets.get(url);
    if (chainIndex === undefined) collapsed.push(entry);
    else {
      pendingTargets.delete(url);
      const first = collapsed[chainIndex] as HarEntry;
      const { status, responseHeaders, content } = entry;
      collapsed[chainIndex] = { ...first, isFollowed: true, status, responseHeaders, content, endMs: Math.max(first.endMs, entry.endMs) };
    }
    if (chainIndex === undefined && [...passedValues].some((value) => isSentBy(entry, value))) return uncollapsed;
    if (!isRedirect(entry)) continue;
    const target = targetOf(entry);
    if (!isUnderTest(target)) return uncollapsed;
    pendingTargets.set(target, chainIndex ?? collapsed.length - 1);
    redirectOrigins.add(URL.parse(target)?.origin ?? '');
    for (const value of new URLSearchParams(URL.parse(target)?.search).values())
      if (value.length >= 8 && /\d/.test(value)) passedValues.add(value);
  }
  return { entries: collapsed, follows: true, redirectOrigins: [...redirectOrigins] };
}

function isSentBy({ url, headers, body }: HarEntry, value: string): boolean {
  const text = body !== null && 'text' in body ? body.text : '';
  return [url, text, ...headers.filter(([name]) => !/^(referer|cookie)$/i.test(name)).map(([, headerValue]) => headerValue)].some((part) =>
    part.includes(value),
  );
}
