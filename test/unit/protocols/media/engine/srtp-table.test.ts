// Tests that the SRTP table gives the same bytes and errors as senders and receivers that handle every packet themselves.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../../node/base/rng.ts';
import { SRTP_NOT_AUTHENTIC, SRTP_REPLAYED, SrtpReceiver, SrtpSender } from '../../../../../node/protocols/media/codec/srtp.ts';
import { SrtpTable } from '../../../../../node/protocols/media/engine/srtp-table.ts';
import { ciphers } from '../../../../support/webrtc/srtp-helpers.ts';

const START = 3;
const PLAIN_BYTES = 32;

function rtp(ssrc: number, sequence: number): Buffer {
  const bytes = Buffer.alloc(START + PLAIN_BYTES + 16, sequence);
  bytes.writeUInt16BE(0x8000, START);
  bytes.writeUInt16BE(sequence & 0xffff, START + 2);
  bytes.writeUInt32BE(ssrc, START + 8);
  return bytes;
}

describe.each(ciphers)('SrtpTable with $name', ({ key, maker }) => {
  const senders = new SrtpTable<SrtpSender>();
  const receivers = new SrtpTable<SrtpReceiver>();

  /** Each function checks the table against the reference. */
  function openStream(stream: number, seed: number) {
    const own = { ...key, keyAndSalt: key.keyAndSalt.map((byte) => byte ^ seed) };
    const [sender, receiver] = [new SrtpSender(own, maker), new SrtpReceiver(own, maker)];
    senders.set(stream, new SrtpSender(own, maker));
    receivers.set(stream, new SrtpReceiver(own, maker));
    return {
      send(ssrc: number, sequence: number): Buffer {
        const [actual, expected] = [rtp(ssrc, sequence), rtp(ssrc, sequence)];
        const length = senders.protect(stream, actual, START, PLAIN_BYTES);
        expect(`${length} ${actual.toString('hex')}`).toBe(`${sender.protect(expected, START, PLAIN_BYTES)} ${expected.toString('hex')}`);
        return actual.subarray(0, START + length);
      },
      receive(packet: Buffer): number {
        const [actual, expected] = [Buffer.from(packet), Buffer.from(packet)];
        const length = packet.length - START;
        const result = receivers.unprotect(stream, actual, START, length);
        expect(`${result} ${actual.toString('hex')}`).toBe(`${receiver.unprotect(expected, START, length)} ${expected.toString('hex')}`);
        return result;
      },
    };
  }

  it('follows streams through a rollover, with loss, reordering, replays, forgeries and a second source', () => {
    const rng = createRng(1);
    const streams = [0, 1, 70].map((stream) => ({ ...openStream(stream, stream), sent: [] as Buffer[] }));
    const lateResults = new Set<number>();
    for (let sequence = 65_000; sequence < 66_500; sequence++)
      for (const { send, receive, sent } of streams) {
        const packet = send(0xcafe_babe, sequence);
        const event = rng.below(60);
        sent.push(packet);
        if (event === 0) expect(receive(Buffer.from(packet).fill(~(packet.at(-1) as number), packet.length - 1))).toBe(SRTP_NOT_AUTHENTIC);
        if (event === 1) receive(packet.subarray(0, START + 14));
        if (event === 2) receive(send(7, sequence - 65_000));
        if (event === 3 || event === 4) lateResults.add(receive(sent[rng.below(sent.length)] as Buffer));
        else if (event > 10 || event < 3) expect(receive(packet)).toBe(PLAIN_BYTES);
      }
    expect(lateResults).toEqual(new Set([PLAIN_BYTES, SRTP_REPLAYED]));
  });

  it('uses the keys and indexes of a new stream in a reused row', () => {
    for (const seed of [1, 2]) {
      const { send, receive } = openStream(0, seed);
      for (let sequence = 3 * seed; sequence < 3 * seed + 3; sequence++) expect(receive(send(1, sequence))).toBe(PLAIN_BYTES);
    }
  });
});
