// Allocates source addresses for outgoing connections. One source address has about 28,000 ephemeral ports per target
// address and port, so more connections need more addresses. For loopback targets each process uses its own part of
// 127.0.0.0/8; otherwise the addresses of the interface that leads to the target are used. With few connections, the
// kernel's default address is used.

import { readFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { localAddressToward } from '../../media/udp/local-address.ts';

/**
 * Connections per address before the next address is used. Several processes share an address, and the kernel's search
 * for a free port becomes slow once half of the ports are in use.
 */
const PORTS_PER_ADDRESS = 2_000;
const LOOPBACK_ADDRESSES_PER_PROCESS = 8;
const PORTS_FILE = '/proc/sys/net/ipv4/ip_local_port_range';
/** The Linux default. */
const PORTS_DEFAULT = 28_232;

export const isLoopback = (host: string): boolean => /^(127\.\d+\.\d+\.\d+|::1)$/.test(host);

/** Returns how many connections one local address can have to one remote address and port. */
export function portsPerAddress(): number {
  try {
    const [first = 0, last = -1] = readFileSync(PORTS_FILE, 'utf8').trim().split(/\s+/).map(Number);
    return last - first + 1;
  } catch {
    return PORTS_DEFAULT;
  }
}

/** Returns the addresses of the interface that leads to an IP literal, starting with the one that the kernel would choose. */
export async function addressesToward(host: string, port: number): Promise<string[]> {
  const defaultAddress = await localAddressToward(host, port);
  const family = isIPv6(host) ? 'IPv6' : 'IPv4';
  const interfaceAddresses =
    Object.values(networkInterfaces()).find((each) => each?.some(({ address }) => address === defaultAddress)) ?? [];
  const others = interfaceAddresses.filter(
    (each) => each.family === family && each.address !== defaultAddress && !each.address.startsWith('fe80'),
  );
  return [defaultAddress, ...others.map(({ address }) => address)];
}

/** Returns addresses in 127.0.0.0/8 that differ from those of processes with nearby PIDs. */
export function loopbackAddresses(processId: number): string[] {
  const net = `127.${64 + (processId & 63)}.${(processId >> 6) & 255}`;
  return Array.from({ length: LOOPBACK_ADDRESSES_PER_PROCESS }, (_, index) => `${net}.${index + 1}`);
}

/** The source addresses for one remote address and port. */
export class SourceAddresses {
  /** Null lets the kernel choose. */
  readonly #addresses: (string | null)[] = [null];
  readonly #used: number[] = [0];
  readonly #isExhausted: boolean[] = [false];
  #portsPerAddress = PORTS_PER_ADDRESS;

  add(addresses: readonly string[]): void {
    for (const address of addresses) {
      this.#addresses.push(address);
      this.#used.push(0);
      this.#isExhausted.push(false);
    }
  }

  /** Reserves an address with free ports and returns its index, which must be released later. Returns -1 if all are exhausted. */
  take(keepsDefault = false): number {
    if (this.#isExhausted.every(Boolean)) return -1;
    for (;;) {
      const slot =
        keepsDefault && !this.#isExhausted[0]
          ? 0
          : this.#used.findIndex((used, index) => used < this.#portsPerAddress && !this.#isExhausted[index]);
      if (slot >= 0) {
        this.#used[slot] = (this.#used[slot] as number) + 1;
        return slot;
      }
      this.#portsPerAddress += PORTS_PER_ADDRESS;
    }
  }

  at(slot: number): string | null {
    return this.#addresses[slot] ?? null;
  }

  /** Marks an address as having no free ports. */
  markExhausted(slot: number): void {
    this.#isExhausted[slot] = true;
  }

  /** Clears the marks, because other processes release ports without notice. */
  clearExhausted(): void {
    this.#isExhausted.fill(false);
  }

  release(slot: number): void {
    this.#used[slot] = (this.#used[slot] as number) - 1;
    this.#isExhausted[slot] = false;
  }
}
