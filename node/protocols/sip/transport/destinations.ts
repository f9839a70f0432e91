// Resolves a URI to a transport, IP address and port (RFC 3261, 18.1.1; RFC 3263 without NAPTR and SRV records).
// Successful lookups are cached for the lifetime of the stack, and failures are not. Concurrent lookups of one name share a
// single query.

import { isIP } from 'node:net';
import { unbracketed } from '../codec/text.ts';
import { parseUri, type SipUri } from '../codec/uri.ts';
import type { SipTransportName } from '../types.ts';

export interface SipDestination {
  readonly transport: SipTransportName;
  /** IP literal. */
  readonly host: string;
  readonly port: number;
}

/** If there is no destination, `detail` has the reason. */
export type OnDestination = (destination: SipDestination | null, detail: string) => void;

export interface DestinationResolver {
  /** Calls back synchronously if the result is already known. */
  readonly resolve: (uri: string, done: OnDestination) => void;
}

/** Size of the URI cache, which would otherwise grow with every peer's Contact. */
const CACHE_SIZE_MAX = 10_000;

export function createDestinationResolver(lookup: (host: string) => Promise<string>, fallback: SipTransportName): DestinationResolver {
  const cache = new Map<string, SipDestination>();
  const addresses = new Map<string, string>();
  const waiting = new Map<string, Array<(address: string | null, detail: string) => void>>();

  const resolveHost = (host: string, done: (address: string | null, detail: string) => void): void => {
    const address = isIP(host) !== 0 ? host : addresses.get(host);
    if (address !== undefined) return done(address, '');
    const existingWaiters = waiting.get(host);
    if (existingWaiters !== undefined) {
      existingWaiters.push(done);
      return;
    }
    const waiters = [done];
    waiting.set(host, waiters);
    const notifyWaiters = (found: string | null, detail: string): void => {
      waiting.delete(host);
      if (found !== null) addresses.set(host, found);
      for (const waiter of waiters) waiter(found, detail);
    };
    lookup(host).then(
      (found) => (isIP(found) === 0 ? notifyWaiters(null, `${host}: resolved to an invalid address: ${found}`) : notifyWaiters(found, '')),
      (error: unknown) => notifyWaiters(null, `${host}: ${error instanceof Error ? error.message : String(error)}`),
    );
  };

  return {
    resolve(text, done) {
      const found = cache.get(text);
      if (found !== undefined) return done(found, '');
      const uri = parseUri(text);
      if (uri?.kind !== 'sip') return done(null, `not a SIP URI: ${text.slice(0, 80)}`);
      const transport = transportOf(uri, fallback);
      if (transport === null) return done(null, `unsupported transport: ${uri.parameters.get('transport')}`);
      const port = uri.port ?? (transport === 'tls' ? 5061 : 5060);
      resolveHost(unbracketed(uri.parameters.get('maddr') ?? uri.host), (host, detail) => {
        if (host === null) return done(null, detail);
        const destination = { transport, host, port };
        if (cache.size >= CACHE_SIZE_MAX) cache.clear();
        cache.set(text, destination);
        done(destination, '');
      });
    },
  };
}

function transportOf(uri: SipUri, fallback: SipTransportName): SipTransportName | null {
  const explicit = uri.parameters.get('transport')?.toLowerCase();
  if (uri.scheme === 'sips') return explicit === undefined || explicit === 'tcp' || explicit === 'tls' ? 'tls' : null;
  if (explicit === undefined) return fallback;
  return explicit === 'udp' || explicit === 'tcp' || explicit === 'tls' ? explicit : null;
}
