// Fuzzes every media parser with 80,000 corrupted packets and files. No parser may throw or access bytes outside its
// input, and accepted input must satisfy the parser's invariants. The SRTP round trip is tested here; those of the
// other codecs are in their unit tests.

import assert from 'node:assert/strict';
import { describe, expect, it } from 'vitest';
import { createRng, type Rng } from '../../node/base/rng.ts';
import { createDtmfDetector, dtmfPackets, parseDtmf } from '../../node/protocols/media/codec/dtmf.ts';
import { readPcap } from '../../node/protocols/media/codec/pcap.ts';
import { datagramOf } from '../../node/protocols/media/codec/pcap-udp.ts';
import { SRTP_MALFORMED } from '../../node/protocols/media/codec/srtp.ts';
import { readWav } from '../../node/protocols/media/codec/wav.ts';
import { pcapScript } from '../../node/protocols/media/sources-captures.ts';
import { wavScript } from '../../node/protocols/media/sources-files.ts';
import { cases, fc } from '../support/fast-check.ts';
import { scaledCases, seedOr } from '../support/seeds.ts';
import { mutated } from '../support/sip/sip-mutations.ts';
import { createSrtpReceiver, createSrtpSender } from '../support/webrtc/srtp-helpers.ts';

const key = { suite: 'AES_CM_128_HMAC_SHA1_80' as const, keyAndSalt: Uint8Array.from({ length: 30 }, (_, n) => n * 7) };

function uint32sLE(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(values.length * 4);
  for (const [index, value] of values.entries()) bytes.writeUInt32LE(value >>> 0, index * 4);
  return bytes;
}

function rtp(sequence: number, body: Uint8Array): Buffer {
  const header = Buffer.from([0x80, 0, sequence >> 8, sequence & 0xff, 0, 0, sequence >> 1, 0, 1, 2, 3, 4]);
  return Buffer.concat([header, body]);
}

function udpIp(payload: Uint8Array): Buffer {
  const header = Buffer.alloc(28);
  header.set([0x45, 0, (28 + payload.length) >> 8, (28 + payload.length) & 0xff]);
  header[9] = 17;
  header.writeUInt16BE(8 + payload.length, 24);
  return Buffer.concat([header, payload]);
}

const frames = [1, 2, 3].map((sequence) => udpIp(rtp(sequence, new Uint8Array(40))));
const wavFile = Buffer.concat([
  Buffer.from('RIFF\0\0\0\0WAVEfmt '),
  uint32sLE(16, 0x0002_0001, 16_000, 64_000, 0x0010_0004),
  Buffer.from('data'),
  uint32sLE(240),
  Buffer.alloc(240, 3),
]);
const pcapFile = Buffer.concat([
  uint32sLE(0xa1b2c3d4, 0x0004_0002, 0, 0, 65_535, 101),
  ...frames.flatMap((frame, index) => [uint32sLE(9, index * 20_000, frame.length, frame.length), frame]),
]);
const block = (type: number, body: Buffer): Buffer => Buffer.concat([uint32sLE(type, 12 + body.length), body, uint32sLE(12 + body.length)]);
const pcapngFile = Buffer.concat([
  block(0x0a0d0d0a, uint32sLE(0x1a2b3c4d, 1, 0xffff_ffff, 0xffff_ffff)),
  block(1, uint32sLE(101, 0, 0x0001_0009, 9, 0)),
  ...frames.map((frame, index) => block(6, Buffer.concat([uint32sLE(0, 0, index * 20_000_000, frame.length, frame.length), frame]))),
]);
const files = [wavFile, pcapFile, pcapngFile];

function fuzz(count: number, seed: number, corpus: readonly Buffer[], check: (bytes: Buffer, rng: Rng) => boolean): { accepted: number } {
  const rng = createRng(seedOr(seed));
  let accepted = 0;
  for (let turn = 0; turn < scaledCases(count); turn++) if (check(mutated(rng, corpus), rng)) accepted++;
  return { accepted };
}

describe('SRTP', () => {
  it('unprotects any packet that it protected', async () => {
    const body = fc.uint8Array({ maxLength: 1400 });
    await fc.assert(
      fc.property(fc.array(body, { minLength: 1, maxLength: 40 }), fc.nat(0xffff), (bodies, first) => {
        const sender = createSrtpSender(key);
        const receiver = createSrtpReceiver(key);
        for (const [index, packet] of bodies.map((bytes, offset) => rtp((first + offset) & 0xffff, bytes)).entries()) {
          const sealed = sender.protect(packet);
          expect(sealed.length).toBe(packet.length + 10);
          expect(Buffer.compare(receiver.unprotect(sealed) ?? Buffer.alloc(0), packet), `packet ${index}`).toBe(0);
        }
      }),
      cases(50),
    );
  });

  it('rejects 30,000 forged packets and still accepts the genuine ones', () => {
    const sender = createSrtpSender(key);
    const sealed = [1, 2, 3].map((sequence) => Buffer.from(sender.protect(rtp(sequence, new Uint8Array(sequence * 50)))));
    const report = Buffer.from(sender.protectRtcp(Buffer.from('80c90001010203040000000000000000', 'hex')));
    const receiver = createSrtpReceiver(key);
    const genuine = new Set([...sealed, report].map((packet) => packet.toString('latin1')));
    const { accepted } = fuzz(30_000, 1, [...sealed, report], (bytes, rng) => {
      if (genuine.has(bytes.toString('latin1'))) return false;
      // The bytes around the packet in the shared buffer must not change.
      const arena = Buffer.concat([Buffer.alloc(8, 0xee), bytes, Buffer.alloc(8, 0xee)]);
      const original = Buffer.from(arena);
      const length = receiver.unprotectInPlace(arena, 8, bytes.length);
      assert(length >= SRTP_MALFORMED - 2, 'the error code is unknown');
      if (length < 0) assert(arena.equals(original), 'a rejected packet changed the buffer');
      return length >= 0 || (rng.below(3) === 0 && receiver.unprotectRtcp(bytes) !== null);
    });
    expect(accepted).toBe(0);
    for (const packet of sealed) expect(receiver.unprotect(packet)).not.toBeNull();
    expect(receiver.unprotectRtcp(report)).not.toBeNull();
  });
});

it('detects at most one digit per event start in 20,000 corrupted DTMF packets', () => {
  const corpus = dtmfPackets('159D', { clockRateHz: 8000, durationMs: 60, gapMs: 40, ptimeMs: 20 }).map(({ payload }) =>
    Buffer.from(payload),
  );
  let detected = 0;
  let started = 0;
  let lastTimestamp = 0;
  const detector = createDtmfDetector(8000, (digit, durationMs) => {
    detected++;
    expect(digit).toMatch(/^[0-9*#A-D]$/);
    expect(durationMs).toBeGreaterThanOrEqual(0);
  });
  fuzz(20_000, 2, corpus, (bytes, rng) => {
    const timestamp = rng.below(4) === 0 ? rng.uint32() : lastTimestamp;
    const isDigit = detector.packet(bytes, timestamp);
    assert.equal(isDigit, parseDtmf(bytes) !== null);
    if (isDigit && timestamp !== lastTimestamp) started++;
    if (isDigit) lastTimestamp = timestamp;
    return isDigit;
  });
  detector.flush();
  expect(detected).toBeGreaterThan(100);
  expect(detected).toBeLessThanOrEqual(started + 1);
});

it('parses or rejects 30,000 corrupted files', () => {
  const kinds = new Set<string>();
  const { accepted } = fuzz(30_000, 3, files, (bytes) => {
    const wav = readWav(bytes);
    kinds.add(wav.ok ? 'wav' : wav.failure.kind);
    if (wav.ok) expect(wav.samples.length).toBeLessThanOrEqual(bytes.length);
    const pcap = readPcap(bytes);
    kinds.add(pcap.ok ? 'pcap' : pcap.failure.kind);
    if (pcap.ok) for (const frame of pcap.frames) expect(datagramOf(frame)?.payload.length ?? 0).toBeLessThanOrEqual(frame.bytes.length);
    const script = pcap.ok ? pcapScript({ bytes, kind: 'audio', codec: 'PCMU' }) : wavScript({ bytes, codec: 'PCMA', ptimeMs: 20 });
    if (!script.ok) return false;
    const { packets, cycleMs } = script.script;
    expect(
      Number.isFinite(cycleMs) && packets.every(({ dueMs }, index) => dueMs >= (packets[index - 1]?.dueMs ?? 0) && dueMs < cycleMs),
    ).toBe(true);
    return true;
  });
  expect(accepted).toBeGreaterThan(1000);
  for (const kind of ['wav', 'pcap', 'not-wav', 'not-pcap', 'encoding', 'channels', 'garbage']) expect(kinds).toContain(kind);
});
