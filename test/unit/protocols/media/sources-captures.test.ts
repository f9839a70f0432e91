// A capture yields the stream of the configured codec or a refusal, and `validate` says what is sent differently.

import { expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { CLIP_VIDEO_CODECS } from '../../../../node/protocols/media/clip/types.ts';
import { OPUS_TONE } from '../../../../node/protocols/media/codec/opus.ts';
import { pcapScript } from '../../../../node/protocols/media/sources-captures.ts';
import { clipScript } from '../../../../node/protocols/media/sources-clips.ts';
import { audioFileScript } from '../../../../node/protocols/media/sources-files.ts';
import { buildPcap, ethernet, ipv4, rtp, udp } from '../../../support/media/captures.ts';
import { clipFolder } from '../../../support/media/clip-files.ts';

const { load } = clipFolder();

type Packet = { dueMs: number; timestamp: number; payload: Uint8Array };
const framesOf = (ssrc: number, type: number, packets: readonly Packet[]) =>
  packets.map(({ dueMs, timestamp, payload: body }, sequence) => ({
    seconds: Math.floor(dueMs / 1000),
    fraction: Math.floor((dueMs % 1000) * 1000),
    bytes: ethernet(ipv4(udp(rtp({ sequence, timestamp, ssrc, type, body })))),
  }));
const audio = (count: number, ticks: number, payload: Uint8Array): Packet[] =>
  Array.from({ length: count }, (_, index) => ({ dueMs: 20 * index, timestamp: ticks * index, payload }));

const speech = audio(150, 160, new Uint8Array(160).fill(0x20));
const digit = framesOf(1, 101, audio(5, 0, Uint8Array.of(5, 10, 0, 160)));
const STREAMS: [codec: string, type: number, packets: readonly Packet[]][] = [
  ['PCMU', 0, speech.slice(0, 20)],
  ['opus', 111, audio(60, 960, OPUS_TONE)],
  ...CLIP_VIDEO_CODECS.map((codec): (typeof STREAMS)[0] => [
    codec,
    96,
    clipScript(load('builtin', { codecs: [codec], height: 180 }))!.packets,
  ]),
];
const replay = (frames: ReturnType<typeof framesOf>, codec: string) =>
  pcapScript({ bytes: buildPcap(frames), codec, kind: codec === 'PCMU' || codec === 'opus' ? 'audio' : 'video' });
const note = (text: string) => ({ detail: expect.stringContaining(text) });

it.each(STREAMS)('finds %s among other streams, and sends it as no other codec', (codec, type, packets) => {
  const all = STREAMS.flatMap((stream, ssrc) => framesOf(ssrc, stream[1], stream[2]));
  const ssrc = STREAMS.findIndex(([name]) => name === codec);
  expect(replay(all, codec)).toMatchObject({
    notes: [note(`the ${codec} stream with SSRC 0x0000000${ssrc} and ${packets.length} packets`)],
  });
  for (const [other] of STREAMS.filter(([name]) => name !== codec))
    expect(replay(framesOf(1, type, packets), other)).toMatchObject({ failure: note(`no ${other} stream, but ${codec}`) });
});

it('fills a pause with silence, and says that digits are left out', () => {
  const result = replay([...framesOf(1, 0, speech.toSpliced(20, 100)), ...digit], 'PCMU');
  expect(result).toMatchObject({ notes: [note('DTMF digits'), note('2.0 s of pauses')] });
  expect(result.ok && result.script.packets.map(({ dueMs, timestamp, payload }) => [dueMs, timestamp, payload[159]])).toEqual(
    speech.map(({ dueMs, timestamp }, index) => [dueMs, timestamp, index >= 20 && index < 120 ? 0xff : 0x20]),
  );
});

it('sends encrypted payloads with a note, if the clock rate fits', () => {
  const rng = createRng(1);
  const packets = audio(60, 960, OPUS_TONE).map((each) => ({ ...each, payload: Uint8Array.from(each.payload, () => rng.below(256)) }));
  const frames = framesOf(1, 111, packets);
  expect(replay(frames, 'opus')).toMatchObject({ notes: [note('do not look like opus')] });
  expect([replay(frames, 'PCMU').ok, replay(frames, 'VP8').ok]).toEqual([false, false]);
});

it('does not take the retransmissions of H.264 for encrypted VP8', () => {
  const [, type, packets] = STREAMS.find(([codec]) => codec === 'H264')!;
  const repairs = packets.flatMap((each, index) =>
    index % 10 === 0 ? { ...each, payload: Buffer.concat([Uint8Array.of(0xc9, index), each.payload]) } : [],
  );
  expect(replay([...framesOf(1, type, packets), ...framesOf(2, 97, repairs)], 'VP8')).toMatchObject({
    failure: { hint: 'set codec: H264' },
  });
});

it('warns of timestamps that leave a gap in each loop', () => {
  const packets = speech.map((each, index) => ({ ...each, timestamp: each.timestamp + (index < 99 ? 0 : 80_000) }));
  expect(replay(framesOf(1, 0, packets), 'PCMU')).toMatchObject({ notes: [note('10.0 s without packets')] });
});

it('points to the right key for digits, and for a capture that is given as a file', () => {
  expect(replay(digit, 'PCMU')).toMatchObject({ failure: { hint: 'send digits with the dtmf step' } });
  const result = audioFileScript({ file: 'call', bytes: buildPcap(digit), codec: 'G722', ptimeMs: 20, packetBytes: 160 });
  expect(result).toMatchObject({ failure: { hint: 'use the key pcap instead of file' } });
});
