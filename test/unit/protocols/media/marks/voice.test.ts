// Speaker marks on their way through the packet engine and through a peer connection, on manual clocks.

import { expect, it } from 'vitest';
import { createMediaEngine } from '../../../../../node/protocols/media/engine/engine.ts';
import type { MediaStreamInit } from '../../../../../node/protocols/media/engine/engine-types.ts';
import { MARK_CODECS, type MarkCodec } from '../../../../../node/protocols/media/marks/format.ts';
import { loadOpusDecoders } from '../../../../../node/protocols/media/marks/opus-decoders.ts';
import { audibleScriptOf, silentPayload } from '../../../../../node/protocols/media/marks/payloads.ts';
import { Voice } from '../../../../../node/protocols/media/marks/voice.ts';
import type { PacketScript } from '../../../../../node/protocols/media/packet-script.ts';
import { patternScript } from '../../../../../node/protocols/media/sources.ts';
import { recordingListener } from '../../../../support/media/mark-audio.ts';
import { tone } from '../../../../support/media/media-harness.ts';
import { createRecordingSeries } from '../../../../support/media/media-series.ts';
import { writeRtp } from '../../../../support/media/rtp-packets.ts';
import { createManualNetwork } from '../../../../support/swarm/manual-network.ts';
import { createSimulatedLink } from '../../../../support/webrtc/webrtc-simulated-link.ts';

const MARK = { meeting: 101, slot: 3 };
const scriptOf = (codec: MarkCodec | 'G729', ptimeMs = 20): PacketScript => patternScript({ codec, ptimeMs, bytes: 8 * ptimeMs });

/** Opens a stream that hears itself without delay. */
async function echoedStream(script: PacketScript, isDecoding = true, dtmfPayloadType: number | null = 101) {
  await loadOpusDecoders();
  let nowMs = 0;
  let stored: readonly Uint8Array[] = [];
  const manual = createManualNetwork();
  const inFlight: Uint8Array[] = [];
  const network: typeof manual = {
    ...manual,
    storePayloads(payloads) {
      stored = payloads;
      return manual.storePayloads(payloads);
    },
    openPackets: async (init) => ({
      ...(await manual.openPackets(init)),
      send: (bytes) => void inFlight.push(Uint8Array.from(bytes)),
      push(payloadType, sequence, timestamp, ssrc, _store, index) {
        inFlight.push(
          writeRtp({
            marker: false,
            payloadType,
            sequence,
            timestamp,
            ssrc,
            csrcs: [],
            extension: null,
            payload: stored[index]!,
            paddingBytes: 0,
          }),
        );
      },
    }),
  };
  const engine = createMediaEngine({ nowMs: () => nowMs, network, random: () => 0.5, health: { taint() {}, socketDrops() {} } });
  const port = await engine.openPort({ host: '127.0.0.1', isMuxed: true });
  const voice = new Voice({ sendsMarks: true });
  const listener = recordingListener(isDecoding);
  const init: MediaStreamInit = {
    port,
    script,
    listener,
    series: createRecordingSeries(),
    ssrc: 1,
    firstSequence: 65_500,
    firstTimestamp: 0,
    cname: 'test',
    startAtMs: 20,
    sendPayloadType: 96,
    remote: { host: '127.0.0.1', port: 4000, rtcpPort: null, ssrc: null },
    receive: { payloadTypes: [96], clockRateHz: script.clockRateHz, codec: script.codec, expectedBitsPerSecond: null },
    dtmfPayloadType,
    srtp: null,
  };
  const stream = engine.openStream({ ...init, voice });
  const sent: Buffer[] = [];
  function playUntil(untilMs: number, stepMs = 2): void {
    while (nowMs < untilMs) {
      nowMs += stepMs;
      manual.pass(nowMs);
      sent.push(...inFlight.map((packet) => Buffer.from(packet)));
      for (const packet of inFlight.splice(0)) manual.receive(port.rtp.port, packet, manual.address('127.0.0.1', 4000), nowMs);
    }
  }
  const latenessesMs: number[] = [];
  const sendMark = (atMs: number): void => voice.sendMark(MARK, atMs, (ms) => latenessesMs.push(ms));
  return { engine, init, stream, sent, voice, playUntil, sendMark, latenessesMs, ...listener };
}

it.each(MARK_CODECS.flatMap((codec) => [10, 20, 30, 60].map((ptimeMs) => [codec, ptimeMs] as const)))(
  'sends a mark in %s packets of %d ms',
  async (codec, ptimeMs) => {
    const { stream, sendMark, playUntil, marks, latenessesMs } = await echoedStream(scriptOf(codec, ptimeMs));
    sendMark(333);
    playUntil(1200);
    expect(latenessesMs).toEqual([0]);
    expect(marks).toMatchObject([{ ...MARK, dropoutRatio: 0 }]);
    expect(Math.abs(marks[0]!.onsetMs - 333)).toBeLessThan(10);
    expect(stream.close().lost).toBe(0);
  },
);

it.each(['mute', 'hold', 'digit', 'stall'])('does not confirm a mark that a %s interrupts, and sends the next', async (cause) => {
  const { stream, voice, sendMark, playUntil, latenessesMs } = await echoedStream(scriptOf('PCMU'));
  sendMark(100);
  playUntil(200);
  if (cause === 'mute') stream.setSilence('comfort-noise');
  if (cause === 'hold') stream.setSending(false);
  if (cause === 'digit') stream.sendDtmf('1');
  expect(voice.canMark).toBe(cause === 'digit' || cause === 'stall');
  playUntil(500, cause === 'stall' ? 300 : 2);
  stream.setSilence(null);
  stream.setSending(true);
  sendMark(1000);
  playUntil(1000);
  expect(latenessesMs).toEqual([]);
  playUntil(2000, 100);
  expect(latenessesMs).toEqual([80]);
});

it.each([20, 30])('sends in-band digits on the timeline of %d ms packets', async (ptimeMs) => {
  const { stream, playUntil, sent } = await echoedStream(scriptOf('PCMU', ptimeMs), false, null);
  playUntil(106);
  playUntil(stream.sendDtmf('1'));
  playUntil(stream.sendDtmf('2#') + 100);
  expect(sent.map((packet) => packet.readUInt32BE(4))).toEqual(sent.map((_, index) => 8 * ptimeMs * index));
});

it('keeps the packet time for digits in a recording with pauses', async () => {
  const script = scriptOf('PCMU');
  const packets = [0, 20, 40, 60].map((dueMs) => ({ ...script.packets[0]!, dueMs, timestamp: 8 * dueMs }));
  const { stream, playUntil, sent } = await echoedStream({ ...script, packets, cycleMs: 400, cycleTicks: 3200 }, false, null);
  playUntil(stream.sendDtmf('1'));
  expect(sent.map(({ length }) => length)).toEqual(Array(8).fill(172));
});

it.each(['mark', 'mute'])('a stream that closes during a %s does not affect the next one', async (state) => {
  const { engine, init, stream, sendMark, playUntil } = await echoedStream(scriptOf('PCMU'));
  if (state === 'mark') sendMark(100);
  else stream.setSilence('silence');
  playUntil(200);
  stream.close();
  const next = engine.openStream({ ...init, startAtMs: 220 });
  playUntil(400);
  expect(next.close().packetsSent).toBe(10);
});

it('makes Opus without a file audible, at the same bitrate and with room for send stamps', async () => {
  const script = audibleScriptOf(patternScript({ codec: 'opus', ptimeMs: 20 }), false);
  const { voice, playUntil, sent } = await echoedStream(script, false);
  playUntil(1000);
  expect(voice.takeSentSoundMs()).toBeGreaterThanOrEqual(900);
  expect(sent.map(({ length }) => length)).toEqual(Array(50).fill(92));
  expect(script.packets.some(({ hasFiller }) => hasFiller)).toBe(true);
});

it('counts only the audible part of a file as sound', async () => {
  const packets = [scriptOf('PCMA').packets[0]!, { ...tone.packets[0]!, dueMs: 20, timestamp: 160 }];
  const { voice, playUntil } = await echoedStream({ ...tone, codec: 'PCMA', packets, cycleMs: 40, cycleTicks: 320 });
  playUntil(1000);
  expect([voice.takeSentSoundMs(), voice.takeSentSoundMs()]).toEqual([500, 0]);
});

it('is silent while it yields, and a listener without marks checks few packets', async () => {
  const { voice, playUntil, soundsMs } = await echoedStream(scriptOf('PCMU'), false);
  voice.yieldTo(300);
  playUntil(1200);
  expect(soundsMs).toEqual([20, 260, 920, 1160]);
  expect(voice.takeSentSoundMs()).toBe(600);
});

it('cannot mark in G.729, or after the stream has closed', async () => {
  expect((await echoedStream(scriptOf('G729'))).voice.canMark).toBe(false);
  const { stream, voice } = await echoedStream(scriptOf('PCMU'));
  stream.close();
  expect(voice.isOpen).toBe(false);
});

it.each(MARK_CODECS)('sends a mark in %s through a peer connection', async (codec) => {
  await loadOpusDecoders();
  const voice = new Voice({ sendsMarks: true });
  const listener = recordingListener();
  const sends = { audio: { codecs: [codec], rateBps: 32_000, hasDtx: true }, video: null };
  const link = createSimulatedLink(sends, undefined, 0, {}, { voice, listener });
  await link.connect();
  const latenessesMs: number[] = [];
  voice.sendMark(MARK, link.nowMs() + 300, (ms) => latenessesMs.push(ms));
  link.play(1500);
  expect(latenessesMs).toHaveLength(1);
  expect(listener.marks).toMatchObject([{ ...MARK, dropoutRatio: 0 }]);
  expect(voice.takeSentSoundMs()).toBeCloseTo(900, -2);
  link.publisher.peer.setTalking(false);
  expect(voice.canMark).toBe(false);
  link.publisher.peer.setTalking(true);
  for (const { peer } of [link.publisher, link.viewer]) peer.close();
  expect(voice.isOpen).toBe(false);
});

it('sends every mark between the 60 ms packets that browsers record', async () => {
  await loadOpusDecoders();
  const voice = new Voice({ sendsMarks: true });
  const listener = recordingListener();
  const loop = { frames: [{ data: silentPayload('opus', 60, 0).slice(), isKey: true, ticks: 0 }], cycleTicks: 2880, clockRateHz: 48_000 };
  const sends = { audio: { codecs: ['opus' as const], rateBps: 32_000, hasDtx: false, loop }, video: null };
  const link = createSimulatedLink(sends, undefined, 0, {}, { voice, listener });
  await link.connect();
  for (let slot = 0; slot < 12; slot++) {
    voice.sendMark({ ...MARK, slot }, link.nowMs() + 100 + 5 * slot, () => {});
    link.play(900);
  }
  expect(listener.marks).toHaveLength(12);
  for (const { peer } of [link.publisher, link.viewer]) peer.close();
});

it.each(MARK_CODECS)('tells a recording in %s from generated audio', async (codec) => {
  const generated = scriptOf(codec);
  const [packet] = generated.packets;
  const packets = [packet!, { ...packet!, dueMs: 20, timestamp: generated.cycleTicks }];
  const recording = { ...generated, isPattern: false, packets, cycleMs: 40, cycleTicks: 2 * generated.cycleTicks };
  expect((await echoedStream(generated)).voice.content).toBe('tone');
  expect((await echoedStream(recording)).voice.content).not.toBe('tone');
});

it.each(MARK_CODECS)('sends every spoken mark in %s', async (codec) => {
  await loadOpusDecoders();
  const { voice, playUntil, marks } = await echoedStream(scriptOf(codec));
  const sent = Array.from({ length: 16 }, (_, slot) => ({ meeting: slot % 3, slot, isSpoken: true }));
  for (const mark of sent) {
    voice.sendMark(mark, 100 + 1003 * mark.slot, () => {});
    playUntil(1000 * (mark.slot + 1) + 60);
  }
  expect(marks).toMatchObject(sent);
});
