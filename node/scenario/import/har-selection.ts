// Selects the requests of a recording that belong in a load test: those to the visited site, without static assets.
// Each kind of omitted request produces a note, with the flag that includes it.

import { type HarEntry, isBrowserInternal, isSocket, isStaticAsset, isStream } from './har-entry.ts';
import { formatShortList } from './importer.ts';
import { mostFrequent } from './urls.ts';

export interface HarSelection {
  readonly entries: readonly HarEntry[];
  /** WebSocket connections, one per URL. */
  readonly sockets: readonly HarEntry[];
  readonly notes: readonly string[];
}

const hostOf = (url: string): string => URL.parse(url)?.host ?? '';

const LOOPBACK = /^(localhost|.*\.localhost|127\.[\d.]+|\[::1\])$/i;
/** Public suffixes such as co.uk and com.au, under which a registered domain has three labels. */
const PUBLIC_SUFFIX = /^(com?|org|net|gov|edu|ac|gob|gouv|or|ne|go)\.[a-z]{2}$/i;

/** Returns the same value for all hosts of a site: a.example.com and b.example.com, or every port of this machine. */
function siteOf(host: string): string {
  const name = host.replace(/:\d+$/, '').toLowerCase();
  if (LOOPBACK.test(name)) return 'localhost';
  if (name.startsWith('[') || /^[\d.]+$/.test(name)) return name;
  const labels = name.split('.');
  return labels.slice(PUBLIC_SUFFIX.test(labels.slice(-2).join('.')) ? -3 : -2).join('.');
}

/** Returns the site with the most requests, considering only sites that served a page if there are any. */
function mainSite(visits: readonly { readonly host: string; readonly isPage: boolean }[]): string {
  const pages = new Set(visits.filter(({ isPage }) => isPage).map(({ host }) => siteOf(host)));
  const sites = visits.map(({ host }) => siteOf(host));
  return mostFrequent(sites.filter((site) => pages.size === 0 || pages.has(site)));
}

/** `keep` lists `static` or additional hosts. */
export function selectHarEntries(items: readonly HarEntry[], keep: readonly string[]): HarSelection {
  const serverUrls = new Set(items.filter(({ isByWorker }) => !isByWorker).map(({ url }) => url));
  const requested = items.filter((entry) => !isBrowserInternal(entry) && !(entry.isByWorker && serverUrls.has(entry.url)));
  const site = mainSite(requested.filter((entry) => !isStaticAsset(entry)).map(({ url, isPage }) => ({ host: hostOf(url), isPage })));
  const isUnderTest = (url: string): boolean => {
    const host = hostOf(url);
    return siteOf(host) === site || keep.includes(host) || keep.includes(siteOf(host));
  };
  const siteEntries = requested.filter(({ url }) => isUnderTest(url));
  const thirdPartyHosts = requested.filter(({ url }) => !isUnderTest(url)).map(({ url }) => hostOf(url));
  const streams = siteEntries.filter((entry) => isStream(entry) && !isSocket(entry)).map(({ url }) => url.replace(/\?.*/s, ''));
  const sockets = Map.groupBy(siteEntries.filter(isSocket), ({ url }) => url.replace(/\?.*/s, ''));
  const nonStreams = siteEntries.filter((entry) => !isStream(entry));
  const included = keep.includes('static') ? nonStreams : nonStreams.filter((entry) => !isStaticAsset(entry));
  // Some tools save only the requests, without responses.
  const entries = included.some(({ status }) => status > 0) ? included.filter(({ status }) => status > 0) : included;
  const notes = [
    thirdPartyHosts.length > 0 ? `requests to ${formatShortList(thirdPartyHosts)}; use --keep HOST for a host that is yours` : '',
    streams.length > 0 ? `event streams: ${formatShortList(streams)}` : '',
    nonStreams.length > included.length
      ? `${formatCounted(nonStreams.length - included.length, 'static file')} (images, styles, scripts); use --keep static to include them`
      : '',
    included.length > entries.length ? `${formatCounted(included.length - entries.length, 'request')} without a response` : '',
  ];
  return {
    entries,
    sockets: [...sockets.values()].map(busiestOf),
    notes: notes.filter((note) => note !== '').map((note) => `not imported: ${note}`),
  };
}

/** Of several connections to one URL, the last of those that sent most stands for the user's work. */
function busiestOf(sockets: readonly HarEntry[]): HarEntry {
  const counted = sockets.map((socket) => ({ socket, count: socket.messages.filter(({ isSent }) => isSent).length }));
  return counted.reduce((best, each) => (each.count >= best.count ? each : best)).socket;
}

const formatCounted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;
