// Determines which site a host belongs to, so that an imported recording sends load only to the visited site and not to
// third parties that served images, analytics or advertisements.

const LOOPBACK = /^(localhost|.*\.localhost|127\.[\d.]+|\[::1\])$/i;
/** Public suffixes such as co.uk and com.au, under which a registered domain has three labels. */
const PUBLIC_SUFFIX = /^(com?|org|net|gov|edu|ac|gob|gouv|or|ne|go)\.[a-z]{2}$/i;

/** Returns the same value for all hosts of a site: a.example.com and b.example.com, or every port of this machine. */
export function siteOf(host: string): string {
  const name = host.replace(/:\d+$/, '').toLowerCase();
  if (LOOPBACK.test(name)) return 'localhost';
  if (name.startsWith('[') || /^[\d.]+$/.test(name)) return name;
  const labels = name.split('.');
  return labels.slice(PUBLIC_SUFFIX.test(labels.slice(-2).join('.')) ? -3 : -2).join('.');
}

/** Returns the site with the most requests, considering only sites that served a page if there are any. */
export function mainSite(visits: readonly { readonly host: string; readonly isPage: boolean }[]): string {
  const pages = new Set(visits.filter(({ isPage }) => isPage).map(({ host }) => siteOf(host)));
  const counts = new Map<string, number>();
  for (const { host } of visits) {
    const site = siteOf(host);
    if (pages.size === 0 || pages.has(site)) counts.set(site, (counts.get(site) ?? 0) + 1);
  }
  return [...counts].reduce((most, each) => (each[1] > most[1] ? each : most), ['', 0] as [string, number])[0];
}
