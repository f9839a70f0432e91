// What a listener learns from received packets: the level in each codec, and marks despite reordering, loss and damage.

import { Application, createEncoder } from 'libopus-wasm';
import { expect, it } from 'vitest';
import { createRng } from '../../../../../node/base/rng.ts';
import { encodeG711 } from '../../../../../node/protocols/media/codec/g711.ts';
import { G722_SILENCE, G722_TONE, G722LowBand } from '../../../../../node/protocols/media/codec/g722.ts';
import { EngineTap } from '../../../../../node/protocols/media/engine/engine-tap.ts';
import { silentPayloadOf } from '../../../../../node/protocols/media/engine/silence.ts';
import { AudioTap } from '../../../../../node/protocols/media/marks/audio-tap.ts';
import { DecodeBatch } from '../../../../../node/protocols/media/marks/decode-batch.ts';
import { MARK_CODECS } from '../../../../../node/protocols/media/marks/format.ts';
import { payloadLevel } from '../../../../../node/protocols/media/marks/level.ts';
import { loadOpusDecoders } from '../../../../../node/protocols/media/marks/opus-decoders.ts';
import { silentPayload } from '../../../../../node/protocols/media/marks/payloads.ts';
import { SendStamps } from '../../../../../node/protocols/media/send-stamp.ts';
import { patternScript } from '../../../../../node/protocols/media/sources.ts';
import { rtp } from '../../../../support/media/captures.ts';
import { markPackets, recordingListener } from '../../../../support/media/mark-audio.ts';

const MARK = { meeting: 77, slot: 9 };

/** Sequence numbers and timestamps wrap after ten packets. */
async function receive(codec: string, packets: readonly Uint8Array[], { isDecoding = true, order = [...packets.keys()] } = {}) {
  await loadOpusDecoders();
  const listener = recordingListener(isDecoding);
  const tap = new AudioTap(listener, codec);
  for (const index of order)
    tap.packet(
      packets[index]!,
      0,
      packets[index]!.length,
      (index - 10) & 0xffff,
      (index - 10) * (codec === 'opus' ? 960 : 160),
      20 * index,
    );
  tap.close();
  return listener;
}

it.each(MARK_CODECS)('puts reordered %s packets back in order', async (codec) => {
  const packets = markPackets(MARK, codec);
  const { marks } = await receive(codec, packets, { order: [...packets.keys()].map((index) => (index < 2 ? index : index ^ 1)) });
  expect(marks).toMatchObject([{ ...MARK, dropoutRatio: 0 }]);
});

it.each(['PCMA', 'opus'] as const)('counts lost %s packets as dropouts', async (codec) => {
  const packets = markPackets(MARK, codec);
  const { marks } = await receive(codec, packets, { order: [...packets.keys()].filter((index) => index !== 10 && index !== 17) });
  expect(marks).toMatchObject([{ ...MARK, dropoutRatio: expect.closeTo(0.09, 1) }]);
});

it('hears the same from Opus streams that share a batch, up to their last packet', async () => {
  const streams = [0, 1, 2, 3, 4].map((slot) => markPackets({ ...MARK, slot }, 'opus'));
  const expected = await Promise.all(streams.map((packets) => receive('opus', packets)));
  await loadOpusDecoders();
  const decodeBatch = new DecodeBatch();
  const listeners = streams.map(() => ({ ...recordingListener(), decodeBatch }));
  const taps = listeners.map((listener) => new AudioTap(listener, 'opus'));
  for (const index of streams[0]!.keys())
    for (const [stream, tap] of taps.entries()) {
      const payload = streams[stream]![index]!;
      tap.packet(payload, 0, payload.length, index, 960 * (index - 10), 20 * index);
      payload.fill(0);
    }
  for (const tap of taps) tap.close();
  expect(listeners.flatMap(({ marks }) => marks)).toHaveLength(5);
  expect(listeners).toMatchObject(expected.map(({ marks, soundsMs }) => ({ marks, soundsMs })));
});

it.each([2, 4])('hears a mark whose packets share an inexact timestamp in groups of %i, as from ConfBridge', (size) => {
  const listener = recordingListener();
  const tap = new AudioTap(listener, 'PCMU');
  for (const [index, payload] of markPackets(MARK, 'PCMU').entries()) {
    const group = Math.floor(index / size);
    const atMs = 20 * size * group + [0, -1, -4, 6][group % 4]!;
    tap.packet(payload, 0, payload.length, index, 8 * atMs, atMs);
  }
  expect(listener.marks).toMatchObject([{ ...MARK, dropoutRatio: 0 }]);
});

it('drops a packet that comes much too late, as after a retransmission', async () => {
  const packets = markPackets(MARK, 'PCMU');
  const { marks } = await receive('PCMU', packets, { order: [...packets.keys()].toSpliced(20, 0, 1).toSpliced(1, 1) });
  expect(marks).toMatchObject([{ ...MARK, dropoutRatio: 0 }]);
});

it.each([
  ['a jump of the timestamp', { ssrc: 1, sequenceStep: 0, timestampStep: 1e6 }],
  ['a new SSRC', { ssrc: 2, sequenceStep: -10, timestampStep: -1e6 }],
  ['a telephone-event', { ssrc: 1, sequenceStep: 1, timestampStep: 0 }],
])('hears a mark across %s', (name, { ssrc, sequenceStep, timestampStep }) => {
  const listener = recordingListener();
  const tap = new EngineTap(listener, { payloadTypes: [0, 101], clockRateHz: 8000, codec: 'PCMU', expectedBitsPerSecond: null });
  const deliver = (packet: Uint8Array, index: number) => tap.packet(packet, 0, 12, packet.length, 20 * index);
  for (const [index, body] of markPackets(MARK, 'PCMU').entries()) {
    const before = { type: 0, body, ssrc: 1, sequence: index, timestamp: 2e6 + 160 * index };
    const after = { ...before, ssrc, sequence: index + sequenceStep, timestamp: before.timestamp + timestampStep };
    if (index === 15 && name === 'a telephone-event') deliver(rtp({ ...before, type: 101, body: Uint8Array.of(1, 10, 0, 160) }), index);
    deliver(rtp(index < 15 ? before : after), index);
  }
  expect(listener.marks).toMatchObject([{ ...MARK, dropoutRatio: 0 }]);
});

it.each(MARK_CODECS)('hears a %s mark after packets of random bytes', async (codec) => {
  const rng = createRng(3);
  const damaged = Array.from({ length: 300 }, (_, index) =>
    new Uint8Array(index % 2 ? rng.below(3000) : index % 7).map(() => rng.below(256)),
  );
  expect((await receive(codec, [...damaged, ...markPackets(MARK, codec)])).marks).toMatchObject([MARK]);
});

it.each(MARK_CODECS)('tells sound from silence in %s, with and without decoding', async (codec) => {
  const packets = [...Array(10).fill(silentPayload(codec, 20, 400).slice()), ...markPackets(MARK, codec)];
  for (const isDecoding of [true, false]) expect((await receive(codec, packets, { isDecoding })).soundsMs[0]).toBe(200);
});

it.each(['PCMU', 'PCMA'])('takes a constant %s value for silence', async (codec) => {
  for (const isDecoding of [true, false]) expect((await receive(codec, [new Uint8Array(160)], { isDecoding })).soundsMs).toEqual([]);
});

it('gets no offset from a muted G.722 caller that would open a noise gate', () => {
  const decoder = new G722LowBand();
  const muted = Buffer.concat(Array(100).fill(silentPayloadOf(patternScript({ codec: 'G722', ptimeMs: 20, bytes: 160 }))));
  expect(Math.max(...Array.from(muted, (byte) => Math.abs(decoder.decode(byte))))).toBeLessThan(48);
});

it('takes a codec of unknown level for sound', async () => {
  expect((await receive('G729', [new Uint8Array(20)])).soundsMs).toEqual([0]);
});

it('knows the levels of stamped silence and of the G.722 defaults', () => {
  const stamped = encodeG711('PCMA', new Int16Array(160));
  new SendStamps('run', 0).write(stamped, 160, 12_345);
  expect(payloadLevel('PCMA', stamped, 0, 160)).toBe('silent');
  expect([G722_SILENCE, G722_TONE].map((payload) => payloadLevel('G722', payload, 0, 160))).toEqual(['silent', 'loud']);
});

it.each([
  { sampleRate: 8000, channels: 1, bitrate: 12_000 },
  { sampleRate: 16_000, channels: 1, bitrate: 24_000, vbr: false, fec: true, packetLossPercent: 10 },
  { sampleRate: 48_000, channels: 1, bitrate: 32_000 },
  { sampleRate: 16_000, channels: 2, bitrate: 40_000 },
  { sampleRate: 48_000, channels: 2, bitrate: 96_000, application: Application.RestrictedLowDelay },
] as const)('reads the level of undecoded Opus, given %o', async (options) => {
  const { sampleRate, channels } = options;
  const encoder = await createEncoder({ application: Application.Voip, complexity: 0, vbr: true, ...options });
  const tone = new Int16Array((channels * sampleRate) / 50).map(
    (_, at) => 3200 * Math.sin((2 * Math.PI * 400 * Math.floor(at / channels)) / sampleRate),
  );
  const levelsOf = (frame: Int16Array, count: number) =>
    encoder.encodeFrames(Array(count).fill(frame)).map((packet) => payloadLevel('opus', packet, 0, packet.length));
  expect(levelsOf(tone, 500)).not.toContain('silent');
  expect(new Set(levelsOf(new Int16Array(tone.length), 150).slice(100))).toEqual(new Set(['silent']));
});
