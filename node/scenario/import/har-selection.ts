// Selects the requests of a recording that belong in a load test: those to the visited site, without static assets.
// Each kind of omitted request produces a note, with the flag that includes it.

import { type HarEntry, isBrowserInternal, isSocket, isStaticAsset, isStream } from './har-entry.ts';
import { mainSite, siteOf } from './sites.ts';

export interface HarSelection {
  readonly entries: readonly HarEntry[];
  /** Returns whether the URL belongs to the site under test. */
  readonly isOurs: (url: string) => boolean;
  /** WebSocket connections, one per URL. */
  readonly sockets: readonly HarEntry[];
  readonly notes: readonly string[];
}

const hostOf = (url: string): string => URL.parse(url)?.host ?? '';

/** `keep` lists `static` or additional hosts. */
export function selectHarEntries(all: readonly HarEntry[], keep: readonly string[]): HarSelection {
  const byServer = new Set(all.filter(({ isByWorker }) => !isByWorker).map(({ url }) => url));
  const requested = all.filter((entry) => !isBrowserInternal(entry) && !(entry.isByWorker && byServer.has(entry.url)));
  const site = mainSite(requested.filter((entry) => !isStaticAsset(entry)).map(({ url, isPage }) => ({ host: hostOf(url), isPage })));
  const isOurs = (url: string): boolean => {
    const host = hostOf(url);
    return siteOf(host) === site || keep.includes(host) || keep.includes(siteOf(host));
  };
  const ours = requested.filter(({ url }) => isOurs(url));
  const foreign = requested.filter(({ url }) => !isOurs(url)).map(({ url }) => hostOf(url));
  const streams = ours.filter((entry) => isStream(entry) && !isSocket(entry)).map(({ url }) => url.replace(/\?.*/s, ''));
  const sockets = new Map(ours.filter(isSocket).map((entry) => [entry.url.replace(/\?.*/s, ''), entry]));
  const plain = ours.filter((entry) => !isStream(entry));
  const wanted = keep.includes('static') ? plain : plain.filter((entry) => !isStaticAsset(entry));
  // Some tools save only the requests, without responses.
  const entries = wanted.some(({ status }) => status > 0) ? wanted.filter(({ status }) => status > 0) : wanted;
  const notes = [
    foreign.length > 0 ? `requests to ${formatShortList(foreign)}; use --keep HOST for a host that is yours` : '',
    streams.length > 0 ? `event streams: ${formatShortList(streams)}` : '',
    plain.length > wanted.length
      ? `${counted(plain.length - wanted.length, 'static file')} (images, styles, scripts); use --keep static to include them`
      : '',
    wanted.length > entries.length ? `${counted(wanted.length - entries.length, 'request')} without a response` : '',
  ];
  return {
    entries,
    isOurs,
    sockets: [...sockets.values()],
    notes: notes.filter((note) => note !== '').map((note) => `not imported: ${note}`),
  };
}

const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? '' : 's'}`;

const SHOWN_MAX = 3;

export function formatShortList(all: readonly string[]): string {
  const each = [...new Set(all)];
  return each.length <= SHOWN_MAX ? each.join(', ') : `${each.slice(0, SHOWN_MAX).join(', ')} and ${each.length - SHOWN_MAX} more`;
}
