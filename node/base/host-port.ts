// Extracts `host:port` from target addresses. A manifest lists its targets in this form, and nodes refuse to send load
// anywhere else (P7). Addresses are compared as text after normalization (lower case, default port of the scheme), so a
// target must be written as it will be dialed.

const defaultPorts: Readonly<Record<string, number>> = {
  http: 80,
  https: 443,
  ws: 80,
  wss: 443,
  sip: 5060,
  sips: 5061,
  rtmp: 1935,
  stun: 3478,
  turn: 3478,
  h323: 1720,
};

const AUTHORITY = /^(?:([a-z][a-z0-9+.-]*):(?:\/\/)?)?(?:[^@/?#\s]*@)?(\[[0-9a-f:.]+\]|[a-z0-9._-]+)(?::(\d{1,5}))?(?:[/?#;].*)?$/i;

/**
 * Returns 'host:port' for a URL, a SIP URI or a plain host:port. Returns null if the port cannot be determined, or for
 * any other text, such as a template.
 */
export function hostPortOf(text: string): string | null {
  // Match plain host:port first, because 'host:8080' also looks like a URI with a scheme.
  const plain = /^(\[[0-9a-f:.]+\]|[a-z0-9._-]+):(\d{1,5})$/i.exec(text);
  const match = plain === null ? AUTHORITY.exec(text) : null;
  const host = plain?.[1] ?? match?.[2];
  const port = Number(plain?.[2] ?? match?.[3] ?? defaultPorts[match?.[1]?.toLowerCase() ?? ''] ?? Number.NaN);
  if (host === undefined || !Number.isInteger(port) || port < 1 || port > 65_535) return null;
  return `${host.toLowerCase()}:${port}`;
}

/** Formats a host for use in a URI, with brackets around an IPv6 address. */
export const uriHost = (host: string): string => (host.includes(':') ? `[${host}]` : host);

export const addressText = ({ host, port }: { readonly host: string; readonly port: number }): string => `${uriHost(host)}:${port}`;

/** Returns the host of a host:port, without the brackets of an IPv6 address. */
export const hostOf = (hostPort: string): string => hostPort.slice(0, hostPort.lastIndexOf(':')).replace(/^\[|\]$/g, '');

/**
 * Like hostPortOf, but also accepts 'host:*' for any port. Each call's SDP answer chooses the media port, so only the
 * host is known in advance.
 */
export function targetPatternOf(text: string): string | null {
  return /^(\[[0-9a-f:.]+\]|[a-z0-9._-]+):\*$/i.test(text) ? text.toLowerCase() : hostPortOf(text);
}

export interface ListenAddress {
  readonly host: string;
  /** 0 selects any free port. */
  readonly port: number;
}

const LOOPBACK = '127.0.0.1';
const PORT_MAX = 65_535;

/**
 * Parses PORT, HOST:PORT or [IPv6]:PORT, and returns null otherwise. `:PORT` is rejected, so that listening on all
 * interfaces must be explicit.
 */
export function parseListenAddress(text: string): ListenAddress | null {
  const match = /^(?:(?:\[([0-9a-f:.]+)\]|([a-z0-9._-]+)):)?(\d{1,5})$/i.exec(text);
  const port = Number(match?.[3] ?? Number.NaN);
  if (match === null || !(port <= PORT_MAX)) return null;
  return { host: match[1] ?? match[2] ?? LOOPBACK, port };
}
