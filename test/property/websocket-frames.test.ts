// WebSocket frames are parsed the same way however they are chunked, and no server can make a client exceed its memory
// limits. An invalid frame is reported with its close code, and the memory of incomplete frames is released.

import { expect, it } from 'vitest';
import {
  clientFrame,
  type FrameParserState,
  isFrameViolation,
  OPCODE,
  type ReassemblyBudget,
  readFrames,
} from '../../node/protocols/websocket/codec/websocket.ts';
import { cases, fc } from '../support/fast-check.ts';

function serverFrame(opcode: number, payload: Buffer, isFinal = true): Buffer {
  const { length } = payload;
  const head = length < 126 ? Buffer.from([0, length]) : Buffer.alloc(length < 65_536 ? 4 : 10);
  if (length >= 65_536) head.writeBigUInt64BE(BigInt(length), 2);
  else if (length >= 126) head.writeUInt16BE(length, 2);
  if (length >= 126) head[1] = length < 65_536 ? 126 : 127;
  head[0] = (isFinal ? 0x80 : 0) | opcode;
  return Buffer.concat([head, payload]);
}

/** Returns the events that the chunks produce, and the memory that is in use afterward. */
function parseChunks(chunks: readonly Buffer[], messageBytesMax = 1_000_000, bytesMax = 1_000_000) {
  const received: string[] = [];
  const budget: ReassemblyBudget = { bytes: 0, bytesMax };
  const sink = {
    isClosed: false,
    onMessage: (data: Buffer) => void received.push(`message ${data.toString('latin1')}`),
    onPing: (data: Buffer) => void received.push(`ping ${data.toString('latin1')}`),
    onPong: () => void received.push('pong'),
    onClose(code: number, reason: string) {
      received.push(`close ${code} ${reason}`);
      this.isClosed = true;
    },
  };
  let unfinished: FrameParserState | null = null;
  for (const chunk of chunks) {
    const state = readFrames(chunk, unfinished, { sink, messageBytesMax, budget });
    if (isFrameViolation(state)) return { received: [...received, `breach ${state.code}`], room: budget, unfinished: null };
    unfinished = state;
  }
  return { received, room: budget, unfinished };
}

const text = (length: number): Buffer => Buffer.alloc(length, 'abc');
const closing = Buffer.concat([Buffer.from([0x03, 0xe9]), Buffer.from('bye')]);

it('parses the same way in any chunks', async () => {
  const frames = [
    serverFrame(OPCODE.text, text(5)),
    serverFrame(OPCODE.ping, text(3)),
    serverFrame(OPCODE.text, text(200), false),
    serverFrame(OPCODE.pong, text(0)),
    serverFrame(OPCODE.continuation, text(70_000)),
    serverFrame(OPCODE.binary, Buffer.from([0xff, 0x00])),
    serverFrame(OPCODE.close, closing),
    serverFrame(OPCODE.text, text(9)),
  ];
  const stream = Buffer.concat(frames);
  const expected = [
    'message abcab',
    'ping abc',
    'pong',
    `message ${text(200).toString()}${text(70_000).toString()}`,
    'message \xff\x00',
    'close 1001 bye',
  ];
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 0, max: 700 }), { maxLength: 12 }), (cuts) => {
      const offsets = [0, ...cuts.map((cut) => (cut < 400 ? cut : cut * 100)).sort((a, b) => a - b), stream.length];
      const { received, room, unfinished } = parseChunks(offsets.slice(1).map((end, index) => stream.subarray(offsets[index], end)));
      expect(received).toEqual(expected);
      expect([room.bytes, unfinished]).toEqual([0, null]);
    }),
    cases(100),
  );
  expect(parseChunks([...stream].slice(0, 260).map((byte) => Buffer.from([byte]))).received).toEqual(expected.slice(0, 3));
});

it.each<[string, Buffer[], number]>([
  ['a reserved bit', [Buffer.from([0xc1, 0])], 1002],
  ['an unknown opcode', [Buffer.from([0x83, 0])], 1002],
  ['a masked frame', [Buffer.from([0x81, 0x80, 0, 0, 0, 0])], 1002],
  ['a long ping', [serverFrame(OPCODE.ping, text(126))], 1002],
  ['a fragmented ping', [serverFrame(OPCODE.ping, text(1), false)], 1002],
  ['a continuation without a message', [serverFrame(OPCODE.continuation, text(1))], 1002],
  ['a message inside a fragmented message', [serverFrame(OPCODE.text, text(1), false), serverFrame(OPCODE.text, text(1))], 1002],
  ['a truncated close code', [serverFrame(OPCODE.close, text(1))], 1002],
  ['an invalid close code', [serverFrame(OPCODE.close, Buffer.from([0x03, 0xed]))], 1002],
  ['a reason that is not UTF-8', [serverFrame(OPCODE.close, Buffer.from([0x03, 0xe8, 0xff]))], 1007],
  ['text that is not UTF-8', [serverFrame(OPCODE.text, Buffer.from([0xff]))], 1007],
  ['a message that is too large', [serverFrame(OPCODE.text, text(1_001)).subarray(0, 10)], 1009],
  ['fragments that are too large', [serverFrame(OPCODE.text, text(600), false), serverFrame(OPCODE.continuation, text(600))], 1009],
  ['a length beyond the safe integers', [Buffer.from([0x82, 127, ...Array(8).fill(0xff)])], 1009],
])('closes on %s', (_name, chunks, code) => {
  const { received, room } = parseChunks(chunks, 1_000);
  expect([received.at(-1), room.bytes]).toEqual([`breach ${code}`, 0]);
});

it('limits the memory for incomplete frames', () => {
  const half = serverFrame(OPCODE.binary, text(900)).subarray(0, 20);
  expect(parseChunks([half], 1_000, 800)).toMatchObject({ received: ['breach 1009'], room: { bytes: 0 } });
  const { room, unfinished } = parseChunks([half], 1_000, 1_000);
  expect(room.bytes).toBe(900);
  unfinished?.release();
  expect(room.bytes).toBe(0);
});

it('releases memory with each message, even if no chunk ends at a message boundary', () => {
  const message = Buffer.concat([serverFrame(OPCODE.text, text(100), false), serverFrame(OPCODE.continuation, text(100))]);
  const shifted = Buffer.concat([message.subarray(50), message.subarray(0, 50)]);
  const { received, room } = parseChunks([message.subarray(0, 50), ...Array(20).fill(shifted)], 1_000, 1_000);
  expect([received, room.bytes]).toEqual([Array(20).fill(`message ${text(100)}${text(100)}`), 100]);
});

it('stores no empty fragments', () => {
  const empty = Array(100).fill(serverFrame(OPCODE.continuation, text(0), false));
  expect(parseChunks([serverFrame(OPCODE.text, text(0), false), ...empty]).unfinished?.fragments).toHaveLength(0);
});

it('survives garbage', async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 60 }), { maxLength: 8 }), (chunks) => {
      const { room, unfinished } = parseChunks(
        chunks.map((chunk) => Buffer.from(chunk)),
        5_000,
      );
      unfinished?.release();
      expect(room.bytes).toBe(0);
    }),
    cases(300),
  );
});

it.each([0, 125, 126, 65_535, 65_536])('writes a masked client frame of %i bytes', (length) => {
  const frame = clientFrame(OPCODE.text, text(length), 0x01020304);
  const start = frame.length - length;
  const payload = frame.subarray(start).map((byte, index) => byte ^ (frame[start - 4 + (index % 4)] as number));
  expect(Buffer.from(payload).equals(text(length))).toBe(true);
  expect([frame[0], (frame[1] as number) & 0x80, start]).toEqual([0x81, 0x80, length < 126 ? 6 : length < 65_536 ? 8 : 14]);
});
