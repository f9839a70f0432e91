// Collapses redirect chains. A recording has each hop as a separate request, but a scenario's client follows redirects
// automatically, so a chain is merged into its first request. Its hops stay separate if it leaves the imported requests,
// or if a later request needs a value that only one of its intermediate addresses contains.

import { decodeOrKeep } from '../../base/percent-decode.ts';
import { bodyTextOf, type HarEntry, redirectTargetOf } from './har-entry.ts';
import { urlValuesOf } from './url-values.ts';
import { isToken } from './value-shapes.ts';

/** The number of redirects that a client follows by default. */
const REDIRECTS_MAX = 10;

type Chain = [HarEntry, ...HarEntry[]];

export function collapseRedirects(entries: readonly HarEntry[]): HarEntry[] {
  const chains = chainsOf(entries);
  const passedValues = chains.map(passedValuesOf);
  const wanted = new Set(passedValues.flat());
  const firstSenders = new Map<string, number>();
  for (const [index, [first]] of chains.entries())
    for (const value of wanted.size === 0 ? [] : sentValuesOf(first))
      if (wanted.has(value) && !firstSenders.has(value)) firstSenders.set(value, index);
  return chains.flatMap((chain, index) => {
    const [first] = chain;
    const last = chain.at(-1) ?? first;
    const passesValue = passedValues[index]?.some((value) => (firstSenders.get(value) ?? index) > index);
    if (last === first || passesValue || redirectTargetOf(last) !== undefined || chain.length > REDIRECTS_MAX + 1) return chain;
    const { url: finalUrl, status, responseHeaders, content } = last;
    const setCookies = chain.flatMap((hop) => hop.setCookies);
    return { ...first, finalUrl, status, responseHeaders, content, setCookies, endMs: Math.max(first.endMs, last.endMs) };
  });
}

function chainsOf(entries: readonly HarEntry[]): Chain[] {
  const chains: Chain[] = [];
  const byTarget = new Map<string, Chain>();
  for (const entry of entries) {
    const url = URL.parse(entry.url)?.href ?? entry.url;
    const pending = byTarget.get(url);
    byTarget.delete(url);
    const chain = pending ?? [entry];
    if (pending === undefined) chains.push(chain);
    else pending.push(entry);
    const target = redirectTargetOf(entry);
    if (target !== undefined) byTarget.set(target.replace(/#.*$/s, ''), chain);
  }
  return chains;
}

/** Returns the tokens in a URL, and its numbers together with their subjects. */
const idsOf = (url: string): string[] =>
  [...urlValuesOf(url)].flatMap(({ value, subject }) => (isToken(value) ? value : /^\d+$/.test(value) ? `${subject} ${value}` : []));

function passedValuesOf(chain: Chain): string[] {
  if (chain.length === 1) return [];
  const final = new Set(idsOf(chain.at(-1)?.url ?? ''));
  return chain.flatMap((hop) => idsOf(redirectTargetOf(hop) ?? '')).filter((value) => !final.has(value));
}

function sentValuesOf(entry: HarEntry): string[] {
  const fields = entry.headers.filter(([name]) => !/^(referer|cookie)$/i.test(name)).map(([, value]) => value);
  const words = [bodyTextOf(entry), ...fields].flatMap((text) => text.match(/[\w.~+/%-]{8,}(=+(?![\w%]))?/g) ?? []);
  return [...idsOf(entry.url), ...words.map(decodeOrKeep)];
}
