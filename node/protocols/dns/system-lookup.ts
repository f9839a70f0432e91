// Looks up a host name with the system's resolver, so /etc/hosts, search domains and nsswitch.conf apply. With glibc it
// uses getaddrinfo_a(3), which has its own threads. Node's `lookup` runs only two lookups at a time, and even
// process.exit() waits for them, so a name server that hangs would block other names and the end of the process.

import { ADDRCONFIG } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { assert } from '../../base/assert.ts';
import { defineFastPath } from '../../base/fast-paths/fast-path.ts';
import { SOCK_STREAM } from '../native/linux-layout.ts';
import { bindLookupCalls } from '../native/lookup-calls.ts';

/** Resolves to at least one address, in the system's order of preference (RFC 6724). Rejects with a `LookupError`. */
export type Lookup = (name: string) => Promise<readonly string[]>;

const REASON_BY_CODE: Readonly<Record<string, string>> = {
  ENOTFOUND: 'no such name',
  EAI_AGAIN: 'the name server is not responding',
};

export class LookupError extends Error {
  /** As in Node: ENOTFOUND, EAI_AGAIN, or the code of a system error. */
  readonly code: string;
  readonly reason: string;

  constructor(name: string, code: string) {
    const reason = REASON_BY_CODE[code] ?? code;
    super(`cannot resolve ${name}: ${reason}`);
    this.code = code;
    this.reason = reason;
  }
}

type Getaddrinfo = (name: string, flags: number) => Promise<readonly string[]>;

export const lookupFastPath = defineFastPath('dns', bindGlibc);

/** A pending lookup does not keep the process alive, so a caller that waits for it needs a timer. */
export const systemLookup: Lookup = (name) => {
  const getaddrinfo = lookupFastPath.get() ?? lookUpInThreadPool;
  // ADDRCONFIG omits the families that the machine cannot route, but would also omit their loopback addresses.
  const addresses = getaddrinfo(name, /(localhost|loopback)6?$/.test(name) ? 0 : ADDRCONFIG);
  // Names under localhost are loopback, as in browsers and curl (RFC 6761, 6.3).
  return name.endsWith('.localhost') ? addresses.catch(() => systemLookup('localhost')) : addresses;
};

const lookUpInThreadPool: Getaddrinfo = (name, flags) =>
  lookup(name, { all: true, hints: flags }).then(
    (found) => found.map(({ address }) => address),
    (error: NodeJS.ErrnoException) => Promise.reject(new LookupError(name, error.code ?? 'ENOTFOUND')),
  );

/** Offsets in the structures of 64-bit Linux. One allocation holds a gaicb, its hints and the name. */
const GAICB = { name: 0, hints: 16, result: 24, bytes: 56 } as const;
const ADDRINFO = { flags: 0, socketType: 8, addressLength: 16, address: 24, next: 40, bytes: 48 } as const;
const HINTS_AT = GAICB.bytes;
const NAME_AT = HINTS_AT + ADDRINFO.bytes;
const GAI_WAIT = 0;
const GAI_NOWAIT = 1;
const NI_NUMERICHOST = 1;
const ADDRESS_TEXT_BYTES = 64;
const EAI_INPROGRESS = -100;
/** EAI_AGAIN, EAI_FAIL, EAI_MEMORY and EAI_SYSTEM, whose errno stays in glibc's thread. Others mean that there is no address. */
const CODE_BY_STATUS: Readonly<Record<number, string>> = { [-3]: 'EAI_AGAIN', [-4]: 'EAI_AGAIN', [-10]: 'ENOMEM', [-11]: 'EAI_SYSTEM' };
/** The polling interval as a fraction of the time waited so far, which bounds the error of the measured duration. */
const POLL_FRACTION = 0.02;
/** A numeric address resolves at once, without a name server. */
const SELF_TEST_ADDRESS = '127.0.0.1';

/** Throws without koffi or glibc. */
function bindGlibc(): Getaddrinfo {
  const libc = bindLookupCalls();
  const read = (pointer: bigint, length: number): Buffer => {
    const bytes = Buffer.alloc(length);
    libc.copyOut(bytes, pointer, length);
    return bytes;
  };
  const takeAddresses = (request: bigint): string[] => {
    const list = read(request, GAICB.bytes).readBigUInt64LE(GAICB.result);
    const addresses = new Set<string>();
    const text = Buffer.alloc(ADDRESS_TEXT_BYTES);
    for (let pointer = list; pointer !== 0n;) {
      const info = read(pointer, ADDRINFO.bytes);
      const socketAddress = info.readBigUInt64LE(ADDRINFO.address);
      libc.getnameinfo(socketAddress, info.readUInt32LE(ADDRINFO.addressLength), text, text.length, null, 0, NI_NUMERICHOST);
      addresses.add(text.toString('latin1', 0, text.indexOf(0)));
      pointer = info.readBigUInt64LE(ADDRINFO.next);
    }
    libc.freeaddrinfo(list);
    return [...addresses];
  };
  const createRequest = (name: string, flags: number): bigint => {
    const bytes = Buffer.concat([Buffer.alloc(NAME_AT), Buffer.from(`${name}\0`)]);
    // The memory is not JavaScript's, because glibc's thread may still write to it while the process exits.
    const request = BigInt(libc.malloc(bytes.length));
    if (request === 0n) throw new LookupError(name, 'ENOMEM');
    bytes.writeBigUInt64LE(request + BigInt(NAME_AT), GAICB.name);
    bytes.writeBigUInt64LE(request + BigInt(HINTS_AT), GAICB.hints);
    bytes.writeInt32LE(flags, HINTS_AT + ADDRINFO.flags);
    bytes.writeInt32LE(SOCK_STREAM, HINTS_AT + ADDRINFO.socketType);
    libc.copyIn(request, bytes, bytes.length);
    return request;
  };
  const takeResult = (name: string, request: bigint): string[] => {
    const status: number = libc.statusOf(request);
    const addresses = status === 0 ? takeAddresses(request) : null;
    libc.free(request);
    if (addresses === null) throw new LookupError(name, CODE_BY_STATUS[status] ?? 'ENOTFOUND');
    return addresses;
  };
  const sample = createRequest(SELF_TEST_ADDRESS, 0);
  assert(libc.start(GAI_WAIT, BigUint64Array.of(sample), 1, null) === 0, 'getaddrinfo_a cannot start a lookup');
  assert(takeResult(SELF_TEST_ADDRESS, sample).join() === SELF_TEST_ADDRESS, 'getaddrinfo_a returns a wrong address');
  return async (name, flags) => {
    const request = createRequest(name, flags);
    if (libc.start(GAI_NOWAIT, BigUint64Array.of(request), 1, null) !== 0) return lookUpInThreadPool(name, flags);
    await pollUntil(() => libc.statusOf(request) !== EAI_INPROGRESS);
    return takeResult(name, request);
  };
}

async function pollUntil(isDone: () => boolean): Promise<void> {
  for (let waitedMs = 0; !isDone();) {
    const intervalMs = Math.max(1, waitedMs * POLL_FRACTION);
    await new Promise((resolve) => setTimeout(resolve, intervalMs).unref());
    waitedMs += intervalMs;
  }
}
