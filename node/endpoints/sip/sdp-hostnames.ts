// Finds and replaces hostnames in SDP connection lines (RFC 8866, 5.7, allows names and addresses). Media needs an IP
// address, so the caller resolves the name and substitutes the result.

import { isIP } from 'node:net';

const CONNECTION = /^c=IN IP[46] ([^\s/]+)/gm;

/** Returns the first hostname in a connection line, or null if all are IP addresses. */
export function findSdpHostName(sdp: string): string | null {
  for (const [, host = ''] of sdp.matchAll(CONNECTION)) if (isIP(host) === 0 && /^[A-Za-z0-9.-]{1,253}$/.test(host)) return host;
  return null;
}

export const replaceSdpHostName = (sdp: string, name: string, address: string): string =>
  sdp.replace(CONNECTION, (line, host) => (host === name ? `c=IN IP${isIP(address)} ${address}` : line));
