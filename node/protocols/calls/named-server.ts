// A call server as the scenario names it, and its current addresses. Signaling and SDP carry IP addresses, so an address
// that the server's name has resolved to is checked against the allowed targets under that name.

import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import type { GroupContext } from '../../api/endpoint.ts';
import { hostOf, uriHost } from '../../base/host-port.ts';
import { succeeds } from '../../base/results.ts';
import { familyOf } from '../dns/address-rotation.ts';
import { Failover } from '../dns/failover.ts';
import { preferFamily, type Resolver, resolverOf } from '../dns/resolver.ts';
import { LookupError } from '../dns/system-lookup.ts';

type ServerContext = Pick<GroupContext<unknown>, 'clock' | 'admitTarget'>;
type HostPort = { readonly host: string; readonly port: number };

const TABLES = { 4: ['tcp', 'udp'], 6: ['tcp6', 'udp6'] } as const;

/** Returns false on systems without Linux's socket tables. */
async function hasListener(family: 4 | 6, port: number): Promise<boolean> {
  const hexPort = port.toString(16).padStart(4, '0');
  const socketWithoutPeer = new RegExp(`:${hexPort} 0+:0000 `, 'i');
  const tables = await Promise.all(TABLES[family].map((name) => readFile(`/proc/net/${name}`, 'latin1').catch(() => '')));
  return tables.some((table) => socketWithoutPeer.test(table));
}

/** Media sockets cannot fail over to another family, and although the system prefers ::1, most servers listen on IPv4 only. */
export async function loopbackFamilyFor(port: number): Promise<4 | 6> {
  const isIpv6Only = (await hasListener(6, port)) && !(await hasListener(4, port));
  return isIpv6Only ? 6 : 4;
}

export class NamedServer {
  readonly name: string;
  /** An address from before the run. The group's sockets have its family. */
  readonly first: HostPort;
  readonly #resolver: Resolver;
  #addresses: readonly string[];
  /** Includes former addresses, on which calls may still be running. */
  readonly #known: Set<string>;

  /** Rejects if the server is not an allowed target, or if its name does not resolve. */
  static async resolve({ clock, admitTarget }: ServerContext, { host, port }: HostPort): Promise<NamedServer> {
    admitTarget(`${uriHost(host)}:${port}`);
    const resolver = resolverOf(clock);
    const name = host.toLowerCase();
    const addresses = await resolver.addressesOf(name);
    const listed = addresses.find((address) => isAdmitted(admitTarget, `${uriHost(address)}:${port}`));
    const systemFamily = addresses[0] === '::1' ? await loopbackFamilyFor(port) : familyOf(addresses[0] as string);
    return new NamedServer(resolver, name, port, preferFamily(addresses, listed === undefined ? systemFamily : familyOf(listed)));
  }

  private constructor(resolver: Resolver, name: string, port: number, addresses: readonly string[]) {
    this.#resolver = resolver;
    this.name = name;
    this.first = { host: addresses[0] as string, port };
    this.#addresses = addresses;
    this.#known = new Set(addresses);
  }

  /** Takes the next turn in the rotation, unless `current` still works. Returns undefined if the server is an IP literal. */
  nextFailover(current?: string): Failover | undefined {
    if (isIP(this.name) !== 0) return undefined;
    this.#update();
    return new Failover(this.#resolver, this.name, this.first.port, this.#addresses, current);
  }

  hasAddress(address: string): boolean {
    if (!this.#known.has(address)) this.#update();
    return this.#known.has(address);
  }

  #update(): void {
    this.#resolver.resolve(this.name, (result) => {
      if (result instanceof LookupError) return;
      this.#addresses = preferFamily(result, familyOf(this.first.host));
      for (const address of this.#addresses) this.#known.add(address);
    });
  }
}

/** Returns an allowlist for HOST:PORT that also accepts the addresses of these servers wherever it accepts their names. */
export function admitUnderNames(admitTarget: (hostPort: string) => void, servers: readonly NamedServer[]): (hostPort: string) => void {
  const named = servers.filter(({ name }) => isIP(name) === 0);
  if (named.length === 0) return admitTarget;
  return (hostPort) => {
    const port = hostPort.slice(hostPort.lastIndexOf(':') + 1);
    const isListedByName = named.some((server) => server.hasAddress(hostOf(hostPort)) && isAdmitted(admitTarget, `${server.name}:${port}`));
    if (!isListedByName) admitTarget(hostPort);
  };
}

const isAdmitted = (admitTarget: (hostPort: string) => void, hostPort: string): boolean => succeeds(() => admitTarget(hostPort));
