// Parses and formats ICE candidates (RFC 8839, 5.1), and parses STUN and TURN URLs (RFC 7064, RFC 7065). Only usable
// candidates are accepted: UDP or passive TCP (RFC 6544), component 1 and a unicast address.

import { isIP } from 'node:net';
import { crc32 } from 'node:zlib';
import { formatIpv6, parseIpv6 } from '../../media/udp/ip-text.ts';

export interface IceAddress {
  /** An IP literal without brackets, or a hostname. */
  readonly host: string;
  readonly port: number;
}

export interface IceCandidate extends IceAddress {
  readonly priority: number;
  /** A remote TCP candidate is passive, and a local one is active. */
  readonly isTcp?: true;
}

export interface IceServerAddress extends IceAddress {
  readonly isRelay: boolean;
  readonly transport: 'udp' | 'tcp' | 'tls';
}

/** How a link reaches its peer: directly, or through a TURN server. */
export const ICE_TRANSPORTS = ['udp', 'tcp', 'turn-udp', 'turn-tcp', 'turn-tls'] as const;
export type IceTransport = (typeof ICE_TRANSPORTS)[number];

export const isRelayTransport = (transport: IceTransport | undefined): boolean => transport?.startsWith('turn-') === true;
/** Whether the participant's own leg of the path is a TCP connection. */
export const isTcpTransport = (transport: IceTransport | undefined): boolean => transport?.endsWith('udp') === false;
/** Returns the transport that a server provides candidates for. */
export const transportOfServer = ({ isRelay, transport }: IceServerAddress): IceTransport => (isRelay ? `turn-${transport}` : 'udp');

/** RFC 8445, 5.1.2.2. */
const TYPE_PREFERENCES = { host: 126, prflx: 110, srflx: 100, relay: 0 } as const;
const CANDIDATE = /^(?:a=)?(?:candidate:)?\S{1,64} 1 (udp|tcp) (\d{1,10}) (\S{1,253}) (\d{1,5}) typ \w/i;
const PASSIVE = / tcptype passive\b/i;
const SERVER_URL = /^(stun|turns?):(?:\[([\da-f:.]+)\]|([\w.-]+))(?::(\d{1,5}))?(?:\?transport=(udp|tcp))?$/i;
const HOSTNAME = /^(?:[\w-]{1,63}\.)*[a-z][\w-]{0,62}$/i;
/** Unspecified, multicast and broadcast addresses. For IPv6 also IPv4-mapped ones, and link-local ones, which need a zone. */
const UNUSABLE_ADDRESS = /^(?:(?:0|22[4-9]|23\d|255)\.|::$|::ffff:|ff\w\w:|fe[89ab]\w:)/;

const isPort = (port: number): boolean => port >= 1 && port <= 65_535;

/** `rank` orders candidates of the same type, starting at 0 for the best. */
export const candidatePriority = (type: keyof typeof TYPE_PREFERENCES, rank = 0): number =>
  (TYPE_PREFERENCES[type] << 24) | ((65_535 - rank) << 8) | 255;

/** Below UDP, with the type preferences of browsers and the direction preference of an active candidate (RFC 6544, 4.2). */
export const tcpCandidatePriority = (type: 'host' | 'prflx'): number =>
  ((type === 'host' ? 90 : 80) << 24) | (((6 << 13) | 8_191) << 8) | 255;

/** Returns the host in canonical form, or null if it cannot be a destination. */
export function usableHost(text: string): string | null {
  const family = text.includes('%') ? 0 : isIP(text);
  if (family === 0) return HOSTNAME.test(text) ? text.toLowerCase() : null;
  const host = family === 6 ? formatIpv6(parseIpv6(text)) : text;
  return UNUSABLE_ADDRESS.test(host) ? null : host;
}

export function parseCandidate(line: string): IceCandidate | null {
  const [, protocol = '', priority, address = '', port] = CANDIDATE.exec(line.trim()) ?? [];
  const host = usableHost(address);
  const isTcp = protocol.toLowerCase() === 'tcp';
  if (host === null || !isPort(Number(port)) || (isTcp && !PASSIVE.test(line))) return null;
  return { host, port: Number(port), priority: Number(priority), ...(isTcp && { isTcp }) };
}

export function formatCandidate(type: 'host' | 'srflx' | 'relay', { host, port, priority, isTcp }: IceCandidate): string {
  // The grammar requires a related address, but allows it to be masked.
  const related = type === 'host' ? '' : ` raddr ${host.includes(':') ? '::' : '0.0.0.0'} rport 9`;
  return `candidate:${crc32(`${priority} ${host}`)} 1 ${isTcp ? 'tcp' : 'udp'} ${priority} ${host} ${port} typ ${type}${related}${isTcp ? ' tcptype active' : ''}`;
}

/**
 * Returns a local candidate for the next ICE session. Asterisk ignores a restart whose candidates are all unchanged. A browser's
 * have new ports, but a link keeps its sockets.
 */
export const withNewFoundation = (line: string): string => line.replace(/\d+/, (foundation) => String(crc32(foundation)));

/** Returns null for an invalid URL, for STUN over TCP and for TURN over DTLS. */
export function parseIceServerUrl(url: string): IceServerAddress | null {
  const [, scheme, literal, name, portText, transport] = SERVER_URL.exec(url.toLowerCase()) ?? [];
  const host = usableHost(literal ?? name ?? '');
  const port = Number(portText ?? (scheme === 'turns' ? 5349 : 3478));
  if (host === null || !isPort(port) || (scheme === 'stun' && transport === 'tcp') || (scheme === 'turns' && transport === 'udp'))
    return null;
  if (scheme === 'turns') return { host, port, isRelay: true, transport: 'tls' };
  return { host, port, isRelay: scheme === 'turn', transport: transport === 'tcp' ? 'tcp' : 'udp' };
}
