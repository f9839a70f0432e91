// Resolves the `.local` names that browsers put in candidates instead of addresses. It sends a one-shot query (RFC
// 6762, 5.1), which is answered by unicast, so no multicast group is joined.

import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import type { Clock } from '../../../base/clock.ts';
import { formatIpv4, formatIpv6 } from '../../media/udp/ip-text.ts';
import type { IceAddress } from './candidate.ts';

export const MDNS_GROUP: IceAddress = { host: '224.0.0.251', port: 5353 };
const HEADER_BYTES = 12;
const A = 1;
const AAAA = 28;
const CLASS_IN = 1;
const ATTEMPTS_MAX = 3;
const RETRY_MS = 1_000;

function buildQuery(id: Buffer, name: string, type: number): Buffer {
  const labels = name.split('.').flatMap((label) => [label.length, ...Buffer.from(label)]);
  return Buffer.from([...id, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...labels, 0, 0, type, 0, CLASS_IN]);
}

/** Skips a name, which ends with an empty label or a pointer. Pointers are not followed. */
function skipName(bytes: Buffer, start: number): number {
  for (let at = start; ;) {
    const length = bytes[at] ?? 0;
    if (length === 0 || length >= 0xc0) return at + (length === 0 ? 1 : 2);
    at += 1 + length;
  }
}

/** Returns the first address in a response's records. Accepts any input. */
export function parseMdnsAddress(bytes: Buffer): string | null {
  if (bytes.length < HEADER_BYTES) return null;
  let at = HEADER_BYTES;
  for (let questions = bytes.readUInt16BE(4); questions > 0 && at < bytes.length; questions--) at = skipName(bytes, at) + 4;
  for (;;) {
    // Type, class, TTL and length precede the data.
    const dataAt = skipName(bytes, at) + 10;
    if (dataAt > bytes.length) return null;
    const type = bytes.readUInt16BE(dataAt - 10);
    at = dataAt + bytes.readUInt16BE(dataAt - 2);
    if (at > bytes.length) return null;
    if (type === A && at - dataAt === 4) return formatIpv4(bytes.readInt32BE(dataAt));
    if (type === AAAA && at - dataAt === 16) return formatIpv6([0, 4, 8, 12].map((word) => bytes.readInt32BE(dataAt + word)));
  }
}

/** Queries only on the interface of `source`, a local IPv4 address. Resolves to null if there is no response. */
export async function queryMdns(name: string, source: string, clock: Clock, signal: AbortSignal): Promise<string | null> {
  const socket = createSocket('udp4');
  const id = randomBytes(2);
  const answered = new AbortController();
  const stopSignal = AbortSignal.any([signal, answered.signal]);
  let address: string | null = null;
  socket.on('message', (bytes) => {
    address ??= parseMdnsAddress(bytes);
    if (address !== null) answered.abort();
  });
  try {
    await new Promise<void>((resolve, reject) => socket.on('error', reject).bind(0, source, resolve));
    socket.setMulticastInterface(source);
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !stopSignal.aborted; attempt++) {
      for (const type of [A, AAAA]) socket.send(buildQuery(id, name, type), MDNS_GROUP.port, MDNS_GROUP.host);
      await clock.until(clock.nowMs() + RETRY_MS, stopSignal);
    }
    return address;
  } finally {
    socket.close();
  }
}
