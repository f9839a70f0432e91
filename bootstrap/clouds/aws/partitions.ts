// AWS partitions (commercial, China, European Sovereign Cloud and government) and their DNS domains. A region's
// partition is determined by the prefix of its name, as in the SDK's partition table.

/** The first match wins. */
const DOMAINS: readonly (readonly [RegExp, string])[] = [
  [/^cn-/, 'amazonaws.com.cn'],
  [/^eusc-/, 'amazonaws.eu'],
  [/^us-iso-/, 'c2s.ic.gov'],
  [/^us-isob-/, 'sc2s.sgov.gov'],
  [/^us-isof-/, 'csp.hci.ic.gov'],
  [/^eu-isoe-/, 'cloud.adc-e.uk'],
  [/^/, 'amazonaws.com'],
];

export const isRegion = (text: string): boolean => /^[a-z]{2,5}(-[a-z]+)+-\d{1,2}$/.test(text);

export const domainOf = (region: string): string => DOMAINS.find(([pattern]) => pattern.test(region))?.[1] ?? '';

export const isAmazon = (hostname: string): boolean => DOMAINS.some(([, domain]) => hostname.endsWith(`.${domain}`));
