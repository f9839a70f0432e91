// The web lab's name server (RFC 1035, section 4.1). It responds after a fixed delay, and always lists the addresses of a
// name in the same order, so that only the client can rotate them.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { NAME_SERVER_DELAY_MS, UNANSWERED_NAME, ZONE } from './layout.ts';

const HEADER_BYTES = 12;
const TYPE_A = 1;
const FLAGS = { noError: 0x8180, nameError: 0x8183 } as const;
/** A pointer to the question's name, type A, class IN, a TTL of 250 s, and four bytes of data. */
const A_RECORD_PREFIX = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 250, 0, 4];

function responseTo(query: Buffer): Buffer | null {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = query.readUInt8(at++); length > 0; length = query.readUInt8(at++)) {
    labels.push(query.toString('latin1', at, at + length));
    at += length;
  }
  const name = labels.join('.').toLowerCase();
  if (name === UNANSWERED_NAME) return null;
  const addresses = query.readUInt16BE(at) === TYPE_A ? (ZONE[name] ?? []) : [];
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt16BE(query.readUInt16BE(0), 0);
  header.writeUInt16BE(name in ZONE ? FLAGS.noError : FLAGS.nameError, 2);
  header.writeUInt16BE(1, 4);
  header.writeUInt16BE(addresses.length, 6);
  const question = query.subarray(HEADER_BYTES, at + 4);
  const records = addresses.map((address) => Buffer.from([...A_RECORD_PREFIX, ...address.split('.').map(Number)]));
  return Buffer.concat([header, question, ...records]);
}

export async function startNameServer(): Promise<void> {
  const socket = createSocket('udp4', (query, from) => {
    const response = responseTo(query);
    if (response !== null) setTimeout(() => socket.send(response, from.port, from.address), NAME_SERVER_DELAY_MS);
  });
  await once(socket.bind(53, '127.0.0.1'), 'listening');
}
