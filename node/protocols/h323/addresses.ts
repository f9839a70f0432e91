// Converts addresses, aliases and identifiers between the stack's types and H.225.0 values. Values that the stack
// cannot use (IPX, party numbers, port 0) are dropped.

import { formatIpv6, parseIpv4, parseIpv6 } from '../media/udp/ip-text.ts';
import type { AliasAddress, EndpointType, TransportAddress, VendorIdentifier } from './codec/h225-common.ts';

export interface H323Address {
  /** IP literal without brackets. */
  readonly host: string;
  readonly port: number;
}

export interface H323Alias {
  readonly kind: 'digits' | 'name' | 'url' | 'email';
  readonly text: string;
}

/** Maximum number of a peer's aliases to keep. They are passed on to gatekeepers and other peers, and must fit in one message. */
const ALIASES_MAX = 16;

export const isWildcard = (host: string): boolean => host === '0.0.0.0' || host === '::';

export const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

function bytesOf(words: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(words.length * 4);
  for (let at = 0; at < bytes.length; at++) bytes[at] = (words[at >> 2] as number) >>> (24 - 8 * (at & 3));
  return bytes;
}

/** Returns 4 bytes for IPv4 and 16 for IPv6. */
export const ipBytesOf = (host: string): Uint8Array => bytesOf(host.includes(':') ? parseIpv6(host) : [parseIpv4(host)]);

export function ipTextOf(ip: Uint8Array): string {
  if (ip.length === 4) return `${ip[0]}.${ip[1]}.${ip[2]}.${ip[3]}`;
  const bytes = Buffer.from(ip);
  return formatIpv6([0, 4, 8, 12].map((at) => bytes.readInt32BE(at)));
}

export function toTransport({ host, port }: H323Address): TransportAddress {
  const ip = ipBytesOf(host);
  return ip.length === 4 ? { ipAddress: { ip, port } } : { ip6Address: { ip, port } };
}

/** Also returns null for a wildcard address, which the kernel would treat as this machine. */
export function fromTransport(value: TransportAddress | undefined): H323Address | null {
  const address = value?.ipAddress ?? value?.ip6Address;
  if (address === undefined || address.port === 0 || address.ip.every((byte) => byte === 0)) return null;
  return { host: ipTextOf(address.ip), port: address.port };
}

const aliasKinds = {
  digits: { key: 'dialledDigits', form: /^[0-9#*,]{1,128}$/ },
  url: { key: 'urlID', form: /^h323:[!-~]{1,507}$/i },
  email: { key: 'emailID', form: /^[!-~]{1,255}@[!-~]{1,255}$/ },
  name: { key: 'h323ID', form: /^.{1,256}$/s },
} as const;
const aliasKindNames = Object.keys(aliasKinds) as readonly H323Alias['kind'][];

/**
 * Infers the alias type from its form: dialed digits, h323:..., a@b, or else a name. Returns null if it is empty or too
 * long for H.225.0.
 */
export function parseAlias(text: string): H323Alias | null {
  const kind = aliasKindNames.find((each) => aliasKinds[each].form.test(text));
  return kind === undefined ? null : { kind, text };
}

export const toAliases = (aliases: readonly H323Alias[]): AliasAddress[] =>
  aliases.map(({ kind, text }) => ({ [aliasKinds[kind].key]: text }));

export function fromAliases(values: readonly AliasAddress[] = []): H323Alias[] {
  const aliases: H323Alias[] = [];
  for (const value of values.slice(0, ALIASES_MAX)) {
    for (const kind of aliasKindNames) {
      const text = value[aliasKinds[kind].key];
      if (text !== undefined) aliases.push({ kind, text });
    }
  }
  return aliases;
}

export const createGuid = (random: () => number): Uint8Array =>
  bytesOf([random() * 2 ** 32, random() * 2 ** 32, random() * 2 ** 32, random() * 2 ** 32]);

/** The product has no T.35 code and does not borrow one, because peers choose their workarounds by it. */
export const vendorOf = (product: string): VendorIdentifier => ({
  vendor: { t35CountryCode: 255, t35Extension: 0, manufacturerCode: 0 },
  productId: new TextEncoder().encode(product).subarray(0, 256),
});

export const endpointTypeOf = (role: 'terminal' | 'mcu', product: string): EndpointType => ({
  vendor: vendorOf(product),
  ...(role === 'mcu' ? { mcu: {} } : { terminal: {} }),
  mc: role === 'mcu',
  undefinedNode: false,
});
