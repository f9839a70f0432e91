// Where one link may send (P7), and why it found no way. Candidates and ICE servers are a stranger's words: here they are
// bounded, resolved and held against the run's targets, by address or by a name that stands for it. Whatever is passed
// over leaves a note, of which the failure is made should no path work.

import { setMaxListeners } from 'node:events';
import { isIP } from 'node:net';
import type { Clock } from '../../base/clock.ts';
import { networkCause } from '../../base/network-cause.ts';
import { type Candidate, type Place, parseCandidate, parseServerUrl, placeText, type ServerPlace, usableHost } from './candidate.ts';
import { askMdns, MDNS_GROUP } from './mdns.ts';
import type { Routes } from './routes.ts';
import type { IceServer, LinkFailure, LinkInit } from './types.ts';

/** Of one session of ICE, that are looked at. */
const CANDIDATES_MAX = 100;
const NAMES_MAX = 4;
const SERVERS_MAX = 8;
/** RFC 8489, 14.3. */
const USERNAME_LENGTH_MAX = 512;
/** Of each kind, in a failure. */
const NOTES_MAX = 4;

export interface GateInit extends Pick<LinkInit, 'toward' | 'admitTarget'> {
  readonly clock: Clock;
  readonly routes: Routes;
  readonly towardAddresses: readonly string[];
  /** Our address on the route there. */
  readonly source: string;
}

export interface AdmittedServer extends IceServer, ServerPlace {
  readonly address: string;
}

export const targetFailure = (cause: string, detail: string): LinkFailure => ({ side: 'target', cause, detail });

/** Of what the system threw on the way to `where`. */
export function failureOfError(phase: 'ice' | 'turn', where: string, thrown: unknown): LinkFailure {
  const error = thrown as NodeJS.ErrnoException;
  const { side, cause } = networkCause(error);
  const detail = `${where}: ${error.code ?? error.message}${error.code?.includes('CERT') ? ' (NODE_EXTRA_CA_CERTS names authorities of your own)' : ''}`;
  // So a machine without IPv6 answers, which is not exhausted.
  if (error.code === 'EADDRNOTAVAIL' && where.includes('[')) return targetFailure(`${phase}-unreachable`, detail);
  if (error instanceof RangeError) return { side: 'generator', cause: 'sockets-exhausted', detail };
  return { side, cause: side === 'generator' ? cause : `${phase}-${cause}`, detail };
}

const notAdmitted = (cause: string, who: string, patterns: readonly string[]): LinkFailure => ({
  side: 'generator',
  cause,
  detail: `${who} is not among the run's targets: if it is yours to load, add ${patterns.map((each) => `"${each}"`).join(' or ')} to \`targets\``,
});

export class Gate {
  readonly #init: GateInit;
  /** As they would stand under `targets`. */
  readonly #refused: string[] = [];
  readonly #notes: LinkFailure[] = [];
  #closing: AbortController | null = null;
  #isClosed = false;
  #lineCount = 0;
  #candidateCount = 0;
  #nameCount = 0;

  constructor(init: GateInit) {
    this.#init = init;
  }

  get source(): string {
    return this.#init.source;
  }

  get hasRefused(): boolean {
    return this.#refused.length > 0;
  }

  /** Aborted when the link closes. Made when it is asked for: most links wait for no server and no name. */
  get signal(): AbortSignal {
    if (this.#isClosed) return AbortSignal.abort();
    this.#closing ??= new AbortController();
    setMaxListeners(0, this.#closing.signal);
    return this.#closing.signal;
  }

  /** For an address of the peer. `name`: by which it was found. */
  admits(place: Place, name = place.host): boolean {
    if (this.#isListed(place, name)) return true;
    const pattern = placeText({ host: place.host, port: '*' });
    if (this.#refused.length < NOTES_MAX && !this.#refused.includes(pattern)) this.#refused.push(pattern);
    return false;
  }

  /** With an address that may be sent to, or null. Never rejects. */
  async candidate(line: string): Promise<Candidate | null> {
    this.#lineCount++;
    const candidate = this.#candidateCount < CANDIDATES_MAX ? parseCandidate(line) : null;
    if (candidate === null) return null;
    if (++this.#candidateCount === CANDIDATES_MAX) this.#noteUnusable(`only its first ${CANDIDATES_MAX} candidates were looked at`);
    const host = isIP(candidate.host) === 0 ? await this.#resolve(candidate.host) : candidate.host;
    return host !== null && this.admits({ host, port: candidate.port }, candidate.host) ? { ...candidate, host } : null;
  }

  /** Those that may be asked. Never rejects. */
  async servers(servers: readonly IceServer[]): Promise<AdmittedServer[]> {
    const found = await Promise.all(servers.slice(0, SERVERS_MAX).map((server) => this.#server(server)));
    return found.filter((server) => server !== undefined);
  }

  note(failure: LinkFailure): undefined {
    if (this.#notes.length < NOTES_MAX && !this.#notes.some(({ detail }) => detail === failure.detail)) this.#notes.push(failure);
  }

  /** Why a link that must be relayed has no relay. */
  whyNoRelay(): LinkFailure {
    const first = this.#notes.find(({ cause }) => !cause.startsWith('ice-'));
    return first ?? targetFailure('turn-no-server', 'only relayed paths are allowed, and no turn: server is given');
  }

  /** Why no path works. `refusal`: what the peer said to our checks. */
  whyNoPath(tried: readonly Place[], refusal: string | null, waitedMs: number): LinkFailure {
    const places = [...new Set(tried.map(placeText))].slice(0, NOTES_MAX).join(', ');
    const reasons = this.#notes.filter(({ cause }) => cause === 'sockets-exhausted' || cause === 'turn-peer-refused');
    if (refusal !== null) reasons.push(targetFailure('ice-refused', `${places} answered our checks with ${refusal}`));
    else if (tried.length > 0) {
      const advice = 'is UDP open to there, and does the server announce an address that can be reached from here?';
      reasons.push(targetFailure('ice-no-answer', `no answer from ${places} in ${waitedMs} ms (${advice})`));
    }
    if (this.hasRefused) reasons.push(notAdmitted('ice-not-admitted', "the peer's media address", this.#refused));
    const given = this.#lineCount === 0 ? 'no candidate' : `no candidate for UDP that can be used (of ${this.#lineCount})`;
    const first = reasons[0] ?? targetFailure('ice-no-candidate', `the peer gave ${given}, and sent no check in ${waitedMs} ms`);
    return { ...first, detail: [...new Set([first, ...reasons, ...this.#notes])].map(({ detail }) => detail).join('; ') };
  }

  /** ICE begins again, and so do the bounds. */
  restart(): void {
    this.#lineCount = 0;
    this.#candidateCount = 0;
    this.#nameCount = 0;
  }

  close(): void {
    this.#isClosed = true;
    this.#closing?.abort();
  }

  #noteUnusable(detail: string): null {
    this.note(targetFailure('ice-no-candidate', detail));
    return null;
  }

  #isListed({ host, port }: Place, name: string): boolean {
    const { toward, towardAddresses, admitTarget } = this.#init;
    return [...new Set([towardAddresses.includes(host) ? toward : name, name, host])].some((each) => {
      try {
        admitTarget(placeText({ host: each, port }));
        return true;
      } catch {
        return false;
      }
    });
  }

  async #resolve(name: string): Promise<string | null> {
    const { clock, routes, source } = this.#init;
    if (++this.#nameCount > NAMES_MAX) return null;
    // Longer names below .local are those of clusters, which DNS knows.
    const isMulticast = /^[^.]+\.local$/.test(name);
    if (isMulticast && !this.#isListed(MDNS_GROUP, MDNS_GROUP.host))
      return this.#noteUnusable(`to ask the local network for ${name}, add "${placeText(MDNS_GROUP)}" to \`targets\``);
    try {
      const address = isMulticast ? await askMdns(name, source, clock, this.signal) : (await routes.addressesOf(name))[0];
      return usableHost(address ?? '') ?? this.#noteUnusable(`no address was found for ${name}`);
    } catch (error) {
      this.note(failureOfError('ice', name, error));
      return null;
    }
  }

  async #server(server: IceServer): Promise<AdmittedServer | undefined> {
    const place = (server.username ?? '').length <= USERNAME_LENGTH_MAX ? parseServerUrl(server.url) : null;
    if (place === null)
      return this.note(targetFailure('turn-no-server', `${JSON.stringify(server.url.slice(0, 100))} is no ICE server that we can use`));
    const phase = place.isRelay ? 'turn' : 'ice';
    // Before its name is looked up: servers hand out public ones, of which nobody outside is to hear.
    if (!this.#isListed(place, place.host)) return this.note(notAdmitted(`${phase}-not-admitted`, server.url, [placeText(place)]));
    try {
      const [address] = await this.#init.routes.addressesOf(place.host);
      return { ...server, ...place, address: address as string };
    } catch (error) {
      return this.note(failureOfError(phase, server.url, error));
    }
  }
}
