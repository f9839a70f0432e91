// Controls where one link may send, and explains why it found no path. Candidates and ICE servers are untrusted input,
// so they are limited in number, resolved, and checked against the run's allowed targets by address or by name.
// Anything skipped is recorded, and becomes part of the failure if no path works.

import { setMaxListeners } from 'node:events';
import { isIP } from 'node:net';
import type { Clock } from '../../../base/clock.ts';
import { addressText, uriHost } from '../../../base/host-port.ts';
import { isTlsError, networkCause, TLS_CODES, tlsFields } from '../../../base/network-cause.ts';
import { succeeds } from '../../../base/results.ts';
import { Failover } from '../../dns/failover.ts';
import { preferFamily, resolverOf } from '../../dns/resolver.ts';
import {
  type IceAddress,
  type IceCandidate,
  type IceServerAddress,
  type IceTransport,
  parseCandidate,
  parseIceServerUrl,
  transportOfServer,
  usableHost,
} from './candidate.ts';
import { STREAM_CODES } from './framed-stream.ts';
import { MDNS_GROUP, queryMdns } from './mdns.ts';
import type { RouteCache } from './routes.ts';
import type { IceServer, LinkFailure, LinkInit } from './types.ts';

/** Maximum number of candidates considered per ICE session. */
const CANDIDATES_MAX = 100;
const NAMES_MAX = 4;
const SERVERS_MAX = 8;
/** RFC 8489, 14.3. */
const USERNAME_LENGTH_MAX = 512;
/** Maximum number of notes of each kind in a failure. */
const NOTES_MAX = 4;

export interface AddressGateInit extends Pick<LinkInit, 'toward' | 'admitTarget' | 'transport' | 'isRelayOnly'> {
  readonly clock: Clock;
  readonly routes: RouteCache;
  readonly towardAddresses: readonly string[];
  /** The local address on the route to the server. */
  readonly source: string;
}

export interface AdmittedServer extends IceServer, IceServerAddress {
  readonly address: string;
  /** Set if the server's name has several addresses. */
  readonly failover?: Failover;
}

export const linkTargetFailure = (cause: string, detail: string): LinkFailure => ({ side: 'target', cause, detail });

const STREAM_CAUSES: Readonly<Record<string, string>> = {
  [STREAM_CODES.closed]: 'reset',
  [STREAM_CODES.stalled]: 'stalled',
  [STREAM_CODES.framing]: 'framing',
};

function tlsDetail(error: Error): string {
  const { code = '', tlsError } = tlsFields(error);
  if (code === TLS_CODES.notTls) return 'the server does not use TLS on this port';
  if (code === TLS_CODES.wrongName) return `${code} (set \`serverName\` of this ICE server to a name in its certificate)`;
  if (/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(code)) return `${code} (check the dates of its certificate, and this machine's clock)`;
  return /SELF_SIGNED|^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/.test(code)
    ? `${code} (set \`tls.ca\` to trust a private CA)`
    : (tlsError ?? code);
}

/** Converts a system error that occurred while contacting `address`. */
export function linkFailureOfError(phase: 'ice' | 'turn', address: string, thrown: unknown): LinkFailure {
  const error = thrown as NodeJS.ErrnoException;
  const streamCause = STREAM_CAUSES[error.code ?? ''];
  if (streamCause !== undefined) return linkTargetFailure(`${phase}-${streamCause}`, `${address} ${error.message}`);
  const { side, cause } = networkCause(error);
  if (isTlsError(error)) return linkTargetFailure(`${phase}-tls`, `${address}: ${tlsDetail(error)}`);
  const detail = `${address}: ${error.code ?? error.message}`;
  // A machine without IPv6 returns this error, which does not mean that its sockets are exhausted.
  if (error.code === 'EADDRNOTAVAIL' && address.includes('[')) return linkTargetFailure(`${phase}-unreachable`, detail);
  if (error instanceof RangeError) return { side: 'generator', cause: 'sockets-exhausted', detail };
  return { side, cause: side === 'generator' ? cause : `${phase}-${cause}`, detail };
}

const notAdmitted = (cause: string, subject: string, patterns: readonly string[]): LinkFailure => ({
  side: 'generator',
  cause,
  detail: `${subject} is not among the run's targets: if you are authorized to load it, add ${patterns.map((each) => `"${each}"`).join(' or ')} to \`targets\``,
});

/** Whether an ICE server is of use to a link that is restricted to `transport`. An invalid URL is reported elsewhere. */
export function servesTransport(url: string, transport: IceTransport | undefined): boolean {
  const server = parseIceServerUrl(url);
  return server === null || transport === undefined || transportOfServer(server) === transport;
}

export class AddressGate {
  readonly #init: AddressGateInit;
  /** Rejected addresses, as patterns for `targets`. */
  readonly #rejectedPatterns: string[] = [];
  readonly #notes: LinkFailure[] = [];
  #abortController: AbortController | null = null;
  #isClosed = false;
  #lineCount = 0;
  #candidateCount = 0;
  #nameCount = 0;

  constructor(init: AddressGateInit) {
    this.#init = init;
  }

  /** Returns a gate with the same rules, for another link. */
  fork(): AddressGate {
    return new AddressGate(this.#init);
  }

  get source(): string {
    return this.#init.source;
  }

  get hasRefused(): boolean {
    return this.#rejectedPatterns.length > 0;
  }

  /** Aborted when the link closes. Created on demand, because most links never wait for a server or a name. */
  get signal(): AbortSignal {
    if (this.#isClosed) return AbortSignal.abort();
    this.#abortController ??= new AbortController();
    setMaxListeners(0, this.#abortController.signal);
    return this.#abortController.signal;
  }

  /** Checks an address of the peer. `name` is the hostname that it was resolved from. */
  admits(remoteAddress: IceAddress, name = remoteAddress.host): boolean {
    if (this.#isListed(remoteAddress, name)) return true;
    const pattern = `${uriHost(remoteAddress.host)}:*`;
    if (this.#rejectedPatterns.length < NOTES_MAX && !this.#rejectedPatterns.includes(pattern)) this.#rejectedPatterns.push(pattern);
    return false;
  }

  /** Resolves to the candidate with an allowed IP address, or to null. Never rejects. */
  async candidate(line: string): Promise<IceCandidate | null> {
    this.#lineCount++;
    const unspecified = / (0\.0\.0\.0|::) \d+ typ host\b/.exec(line)?.[1];
    if (unspecified !== undefined) return this.#noteUnusable(`it advertises ${unspecified}: configure the address that it announces`);
    const candidate = this.#candidateCount < CANDIDATES_MAX ? parseCandidate(line) : null;
    if (candidate === null || !this.#protocols().includes(candidate.isTcp ? 'passive TCP' : 'UDP')) return null;
    if (++this.#candidateCount === CANDIDATES_MAX) this.#noteUnusable(`only its first ${CANDIDATES_MAX} candidates were considered`);
    const host = isIP(candidate.host) === 0 ? await this.#resolve(candidate.host) : candidate.host;
    return host !== null && this.admits({ host, port: candidate.port }, candidate.host) ? { ...candidate, host } : null;
  }

  /** Resolves to the ICE servers that may be contacted. Never rejects. */
  async servers(servers: readonly IceServer[]): Promise<AdmittedServer[]> {
    const usable = servers.filter(({ url }) => servesTransport(url, this.#init.transport));
    const found = await Promise.all(usable.slice(0, SERVERS_MAX).map((server) => this.#admitServer(server)));
    return found.filter((server) => server !== undefined);
  }

  note(failure: LinkFailure): undefined {
    if (this.#notes.length < NOTES_MAX && !this.#notes.some(({ detail }) => detail === failure.detail)) this.#notes.push(failure);
  }

  /** Explains why a relay-only link has no relay. */
  noRelayFailure(): LinkFailure {
    const first = this.#notes.find(({ cause }) => !cause.startsWith('ice-'));
    const { transport } = this.#init;
    const missing =
      transport === undefined ? 'no turn: server is configured' : `no ICE server among the run's targets provides ${transport}`;
    return first ?? linkTargetFailure('turn-no-server', `only relayed paths are allowed, but ${missing}`);
  }

  /**
   * Explains why no path works. `rejection` is the peer's error response to the connectivity checks, and `broken` is
   * the failure of a TCP connection if the link had no other kind of path.
   */
  noPathFailure(tried: readonly IceAddress[], rejection: string | null, broken: LinkFailure | null, waitedMs: number): LinkFailure {
    const addresses = [...new Set(tried.map(addressText))].slice(0, NOTES_MAX).join(', ');
    const reasons = this.#notes.filter(({ cause }) => cause === 'sockets-exhausted' || cause === 'turn-peer-refused');
    if (rejection !== null)
      reasons.push(linkTargetFailure('ice-refused', `${addresses} rejected the connectivity checks with ${rejection}`));
    else if (broken !== null) reasons.push(broken);
    else if (tried.length > 0) {
      const hint = `check that ${this.#init.transport === 'tcp' ? 'TCP' : 'UDP'} is open and that the server advertises an address reachable from here`;
      reasons.push(linkTargetFailure('ice-no-answer', `no response from ${addresses} within ${waitedMs} ms (${hint})`));
    }
    if (this.hasRefused) reasons.push(notAdmitted('ice-not-admitted', "the peer's media address", this.#rejectedPatterns));
    const provided =
      this.#lineCount === 0 ? 'no candidate' : `no usable ${this.#protocols().join(' or ')} candidate (out of ${this.#lineCount})`;
    const first =
      reasons[0] ??
      linkTargetFailure('ice-no-candidate', `the peer provided ${provided}, and sent no connectivity check within ${waitedMs} ms`);
    return { ...first, detail: [...new Set([first, ...reasons, ...this.#notes])].map(({ detail }) => detail).join('; ') };
  }

  /** Resets the limits for an ICE restart. */
  restart(): void {
    this.#lineCount = 0;
    this.#candidateCount = 0;
    this.#nameCount = 0;
  }

  close(): void {
    this.#isClosed = true;
    this.#abortController?.abort();
  }

  /** The kinds of remote candidates that the link can use. A relay reaches its peers over UDP. */
  #protocols(): readonly ('UDP' | 'passive TCP')[] {
    const { transport, isRelayOnly } = this.#init;
    if (isRelayOnly || transport === 'udp') return ['UDP'];
    return transport === 'tcp' ? ['passive TCP'] : ['UDP', 'passive TCP'];
  }

  #noteUnusable(detail: string): null {
    this.note(linkTargetFailure('ice-no-candidate', detail));
    return null;
  }

  #isListed({ host, port }: IceAddress, name: string): boolean {
    const { toward, towardAddresses, admitTarget } = this.#init;
    const names = new Set([towardAddresses.includes(host) ? toward : name, name, host]);
    return [...names].some((each) => succeeds(() => admitTarget(addressText({ host: each, port }))));
  }

  async #resolve(name: string): Promise<string | null> {
    const { clock, routes, source } = this.#init;
    if (++this.#nameCount > NAMES_MAX) return null;
    // Longer names under .local are cluster names, which DNS resolves.
    const isMulticast = /^[^.]+\.local$/.test(name);
    if (isMulticast && !this.#isListed(MDNS_GROUP, MDNS_GROUP.host))
      return this.#noteUnusable(`to resolve ${name} with mDNS, add "${addressText(MDNS_GROUP)}" to \`targets\``);
    try {
      const address = isMulticast ? await queryMdns(name, source, clock, this.signal) : (await routes.addressesOf(name))[0];
      return usableHost(address ?? '') ?? this.#noteUnusable(`no address was found for ${name}`);
    } catch (error) {
      this.note(linkFailureOfError('ice', name, error));
      return null;
    }
  }

  async #admitServer(server: IceServer): Promise<AdmittedServer | undefined> {
    const remoteAddress = (server.username ?? '').length <= USERNAME_LENGTH_MAX ? parseIceServerUrl(server.url) : null;
    if (remoteAddress === null)
      return this.note(linkTargetFailure('turn-no-server', `${JSON.stringify(server.url.slice(0, 100))} is not a usable ICE server`));
    const phase = remoteAddress.isRelay ? 'turn' : 'ice';
    // Checked before the DNS lookup, because servers advertise public ICE servers and no traffic may leak to outsiders.
    if (!this.#isListed(remoteAddress, remoteAddress.host))
      return this.note(notAdmitted(`${phase}-not-admitted`, server.url, [addressText(remoteAddress)]));
    try {
      const { host, port } = remoteAddress;
      const addresses = preferFamily(await this.#init.routes.addressesOf(host), 4);
      if (addresses.length === 1) return { ...server, ...remoteAddress, address: addresses[0] as string };
      const failover = new Failover(resolverOf(this.#init.clock), host, port, addresses);
      return { ...server, ...remoteAddress, address: failover.address, failover };
    } catch (error) {
      return this.note(linkFailureOfError(phase, server.url, error));
    }
  }
}
