// Parses server addresses and dial strings of the form h323:ALIAS@HOST:PORT (H.323, 7.1.4). A host that is the server
// or an IP address selects the call's destination. Any other host is part of the alias, as in room@video.example.com.

import { isIP } from 'node:net';
import { parseAlias } from '../../protocols/h323/addresses.ts';
import type { H323Address, H323Alias } from '../../protocols/h323/types.ts';
import { formatIpv6, parseIpv6 } from '../../protocols/media/udp/ip-text.ts';
import { toUserPart } from '../../protocols/sip/codec/uri.ts';

export const CALL_PORT = 1720;
export const RAS_PORT = 1719;

const SCHEME = /^h323:(\/\/)?/i;
const HOST_PORT = /^(?:\[([0-9a-f:.]+)\]|([a-z0-9._-]+))(?::(\d{1,5}))?$/i;
/** HOST##ALIAS, as dialed on room systems and printed in invitations. */
const HOST_FIRST = /^([^#@]+)##(.+)$/;
/** Matches text that is meant as an address, even an invalid one. */
const LOOKS_LIKE_HOST_PORT = /^(\d+(\.\d+){3}|\[.*\]):\d*$/;

/** The host may be a hostname or an IP address. */
export interface H323HostPort {
  readonly host: string;
  readonly port: number;
}

/** Parses [h323:]HOST[:PORT]. Returns null for anything else. */
export function parseH323HostPort(text: string, defaultPort: number): H323HostPort | null {
  const rest = text.replace(SCHEME, '');
  const [, ipv6Literal, name, portText] = HOST_PORT.exec(isIP(rest) === 6 ? `[${rest}]` : rest) ?? [];
  // IPv6 is normalized, because targets are compared as text with addresses that peers send in binary.
  const host = ipv6Literal !== undefined && isIP(ipv6Literal) === 6 ? formatIpv6(parseIpv6(ipv6Literal)) : name?.toLowerCase();
  const port = Number(portText ?? defaultPort);
  return host === undefined || port < 1 || port > 65_535 ? null : { host, port };
}

/**
 * Parses an alias. Phone numbers lose their punctuation, because H.225.0 allows only digits. Returns null if the alias
 * is empty or too long.
 */
export function parseDialedAlias(text: string): H323Alias | null {
  const trimmed = text.trim();
  return parseAlias(/^\+?(\d+)$/.exec(toUserPart(trimmed))?.[1] ?? trimmed);
}

export interface Callee {
  readonly to: readonly H323Alias[];
  /** Null if the dial string has no address. */
  readonly address: H323Address | null;
}

/** Parses a dial string. `serverIp` is the resolved address of the server. Returns null if the string is invalid. */
export function parseCallee(text: string, server: H323HostPort, serverIp: string): Callee | null {
  if (/^(sips?|tel):/i.test(text)) return null;
  const dialed = text.trim().replace(SCHEME, '');
  const [, host = '', room] = HOST_FIRST.exec(dialed) ?? [];
  const rest = parseDestination(host.trim(), server, serverIp) === null ? dialed : `${room}@${host.trim()}`;
  const atIndex = rest.lastIndexOf('@');
  const address = parseDestination(rest.slice(atIndex + 1), server, serverIp);
  if (address === null && LOOKS_LIKE_HOST_PORT.test(rest.slice(atIndex + 1))) return null;
  if (address !== null && atIndex <= 0) return { to: [], address };
  const alias = parseDialedAlias(address !== null ? rest.slice(0, atIndex) : atIndex < 0 ? rest : text);
  return alias === null ? null : { to: [alias], address };
}

function parseDestination(text: string, server: H323HostPort, serverIp: string): H323Address | null {
  const hostPort = parseH323HostPort(text, server.port);
  if (hostPort?.host === server.host) return { host: serverIp, port: hostPort.port };
  return hostPort === null || isIP(hostPort.host) === 0 ? null : parseH323HostPort(text, CALL_PORT);
}
