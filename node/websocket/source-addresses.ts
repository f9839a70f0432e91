// From which addresses of this machine connections go out. One address has some 28,000 ports towards one address and port
// of a target; beyond that further addresses are needed. Loopback has sixteen million, and each process takes some of its
// own; elsewhere there are those of the interface that leads to the target. Few connections go out as any program's do.

import { readFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { localAddressToward } from '../media/local-address.ts';

/**
 * Of one address, before the next is taken: several processes share them, and when half of an address's ports are in use
 * the kernel looks for a free one through thousands.
 */
const PORTS_EACH = 2_000;
const LOOPBACK_EACH = 8;
const PORTS_FILE = '/proc/sys/net/ipv4/ip_local_port_range';
/** Linux's own default. */
const PORTS_DEFAULT = 28_232;

export const isLoopback = (host: string): boolean => /^(127\.\d+\.\d+\.\d+|::1)$/.test(host);

/** How many connections one address of this machine can have to one address and port. */
export function portsPerAddress(): number {
  try {
    const [first = 0, last = -1] = readFileSync(PORTS_FILE, 'utf8').trim().split(/\s+/).map(Number);
    return last - first + 1;
  } catch {
    return PORTS_DEFAULT;
  }
}

/** The addresses of the interface that leads to an IP literal, the one first that the kernel would take. */
export async function addressesToward(host: string, port: number): Promise<string[]> {
  const usual = await localAddressToward(host, port);
  const family = isIPv6(host) ? 'IPv6' : 'IPv4';
  const own = Object.values(networkInterfaces()).find((each) => each?.some(({ address }) => address === usual)) ?? [];
  const others = own.filter((each) => each.family === family && each.address !== usual && !each.address.startsWith('fe80'));
  return [usual, ...others.map(({ address }) => address)];
}

/** Of 127.0.0.0/8, unlike those of other processes with the next thousands of numbers. */
export function loopbackAddresses(processId: number): string[] {
  const net = `127.${64 + (processId & 63)}.${(processId >> 6) & 255}`;
  return Array.from({ length: LOOPBACK_EACH }, (_, index) => `${net}.${index + 1}`);
}

/** Those towards one address and port. */
export class SourceAddresses {
  /** Null: the kernel chooses. */
  readonly #addresses: (string | null)[] = [null];
  readonly #used: number[] = [0];
  readonly #isFull: boolean[] = [false];
  #portsEach = PORTS_EACH;

  add(addresses: readonly string[]): void {
    for (const address of addresses) {
      this.#addresses.push(address);
      this.#used.push(0);
      this.#isFull.push(false);
    }
  }

  /** The place of one with ports left, to be given back; -1 when there is none. */
  take(): number {
    if (this.#isFull.every(Boolean)) return -1;
    for (;;) {
      const place = this.#used.findIndex((used, index) => used < this.#portsEach && !this.#isFull[index]);
      if (place >= 0) {
        this.#used[place] = (this.#used[place] as number) + 1;
        return place;
      }
      this.#portsEach += PORTS_EACH;
    }
  }

  at(place: number): string | null {
    return this.#addresses[place] ?? null;
  }

  /** The kernel has no port left there. */
  noteFull(place: number): void {
    this.#isFull[place] = true;
  }

  /** Other processes give ports back too, and nobody tells. */
  forgetFull(): void {
    this.#isFull.fill(false);
  }

  release(place: number): void {
    this.#used[place] = (this.#used[place] as number) - 1;
    this.#isFull[place] = false;
  }
}
