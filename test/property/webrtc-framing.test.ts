// Tests the framing of ICE-TCP and TURN on a simulated byte stream, with seeded random messages, cuts and corruption.

import { describe, expect, it } from 'vitest';
import { createRng, type Rng } from '../../node/base/rng.ts';
import {
  FramedStream,
  FramedStreams,
  type Framing,
  MESSAGE_BYTES_MAX,
  QUEUED_BYTES_MAX,
  RFC_4571,
  STREAM_CODES,
} from '../../node/protocols/webrtc/link/framed-stream.ts';
import { TURN_FRAMING } from '../../node/protocols/webrtc/link/turn-transport.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { seedRange } from '../support/seeds.ts';

const STALL_MS = 10_000;

function createConnection(framing: Framing) {
  const clock = new ManualClock(0);
  const seen = { writes: [] as Buffer[], messages: [] as Buffer[], errors: [] as unknown[], unsent: 0, isDestroyed: false };
  const socket = {
    isConnected: true,
    bufferedBytes: 0,
    write: (bytes: Buffer) => void seen.writes.push(bytes),
    finish() {},
    destroy() {
      seen.isDestroyed = true;
    },
  };
  const streams = new FramedStreams(clock, () => socket as never);
  const listener = {
    receive: (bytes: Uint8Array, start: number, end: number) => void seen.messages.push(Buffer.from(bytes.subarray(start, end))),
    onError: (error: NodeJS.ErrnoException) => void seen.errors.push(error.code),
  };
  const context = { streams, stallMs: STALL_MS, onUnsent: () => void seen.unsent++ };
  return { clock, seen, socket, streams, stream: new FramedStream(context, { host: '', port: 1, link: null, framing, listener }) };
}

/** A TURN ChannelData message, which is as good as any other for RFC 4571. */
function randomMessage(rng: Rng): Buffer {
  const message = Buffer.alloc(4 + 4 * rng.below(rng.below(2) === 0 ? 4 : MESSAGE_BYTES_MAX / 4), rng.below(256));
  message.writeUInt32BE(0x4000_0000 + message.length - 4);
  return message;
}

/** Each piece is overwritten after its call, as the shared buffer is. */
function feed(stream: FramedStream, bytes: Buffer, rng: Rng): void {
  for (let at = 0; at < bytes.length;) {
    const piece = Buffer.from(bytes.subarray(at, at + 1 + rng.below(rng.below(2) === 0 ? 3 : 5_000)));
    stream.onBytes(piece, 0);
    at += piece.fill(0xff).length;
  }
}

const hexOf = (messages: readonly Buffer[]): string[] => messages.map((message) => message.toString('hex'));

describe.each([
  ['RFC 4571', RFC_4571],
  ['TURN', TURN_FRAMING],
])('%s', (_, framing) => {
  function encode(rng: Rng) {
    const { stream, streams, seen } = createConnection(framing);
    const messages = Array.from({ length: 40 }, () => randomMessage(rng));
    for (const message of messages) stream.send(message);
    streams.flush();
    return { messages, wire: Buffer.concat(seen.writes) };
  }

  it('delivers the same messages however the stream is cut', () => {
    for (const seed of seedRange(50)) {
      const rng = createRng(seed);
      const { messages, wire } = encode(rng);
      const { stream, seen } = createConnection(framing);
      feed(stream, wire, rng);
      expect([hexOf(seen.messages), seen.errors], `seed ${seed}`).toEqual([hexOf(messages), []]);
    }
  });

  it('reports a corrupt stream at most once, and delivers nothing oversized', () => {
    let failures = 0;
    for (const seed of seedRange(200)) {
      const rng = createRng(seed);
      const { wire } = encode(rng);
      const noise = Buffer.from(Array.from({ length: 1 + rng.below(50) }, () => rng.below(256)));
      const at = rng.below(wire.length);
      const { stream, seen } = createConnection(framing);
      feed(stream, Buffer.concat([wire.subarray(0, at), noise, wire.subarray(at)]), rng);
      expect([[], [STREAM_CODES.framing]], `seed ${seed}`).toContainEqual(seen.errors);
      expect(Math.max(...seen.messages.map(({ length }) => length)), `seed ${seed}`).toBeLessThanOrEqual(MESSAGE_BYTES_MAX);
      failures += seen.errors.length;
    }
    expect(failures).toBeGreaterThan(0);
  });
});

it('writes the messages of one tick at once, each after its length', async () => {
  const { stream, seen } = createConnection(RFC_4571);
  stream.send(Buffer.from('aa', 'hex'));
  stream.send(Buffer.from('bbcc', 'hex'));
  await null;
  expect(hexOf(seen.writes)).toEqual(['0001aa0002bbcc']);
});

it('skips the null packets of RFC 4571', () => {
  const { stream, seen } = createConnection(RFC_4571);
  stream.onBytes(Buffer.from('00000001aa0000', 'hex'), 0);
  expect([hexOf(seen.messages), seen.errors]).toEqual([['aa'], []]);
});

it('drops whole messages while the queue is full, and fails only if it stays full', async () => {
  const { clock, stream, socket, seen } = createConnection(RFC_4571);
  const sendAfter = async (ms: number, bufferedBytes: number): Promise<void> => {
    await clock.advance(ms);
    socket.bufferedBytes = bufferedBytes;
    stream.send(Buffer.from([1]));
    await clock.advance(0);
  };
  await sendAfter(0, 0);
  await sendAfter(0, QUEUED_BYTES_MAX);
  await sendAfter(STALL_MS, QUEUED_BYTES_MAX - 1);
  await sendAfter(0, QUEUED_BYTES_MAX);
  await sendAfter(STALL_MS - 1, QUEUED_BYTES_MAX);
  expect(seen).toMatchObject({ writes: { length: 2 }, unsent: 3, errors: [], isDestroyed: false });
  await sendAfter(1, QUEUED_BYTES_MAX);
  expect(seen).toMatchObject({ writes: { length: 2 }, unsent: 4, errors: [STREAM_CODES.stalled], isDestroyed: true });
});
