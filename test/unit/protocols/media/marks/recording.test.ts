// Which recordings a member of a verified meeting can play while others talk, and that a scenario's video file stays as it is.

import { beforeAll, expect, it } from 'vitest';
import { Camera } from '../../../../../node/protocols/media/camera.ts';
import { QUIET_SPEECH_FILE } from '../../../../../node/protocols/media/clip/builtin.ts';
import { decodeG711, encodeG711 } from '../../../../../node/protocols/media/codec/g711.ts';
import { MARK_AMPLITUDE } from '../../../../../node/protocols/media/marks/format.ts';
import { loadOpusDecoders } from '../../../../../node/protocols/media/marks/opus-decoders.ts';
import { quietPayloadsOf } from '../../../../../node/protocols/media/marks/recording.ts';
import type { PacketScript } from '../../../../../node/protocols/media/packet-script.ts';
import { stampableScriptOf } from '../../../../../node/protocols/media/stamp-filler.ts';
import { builtinSpeech, framesOf, mix, speechPackets } from '../../../../support/media/mark-audio.ts';

beforeAll(loadOpusDecoders);

const toneOf = (hz: number, amplitude: number): Int16Array =>
  Int16Array.from({ length: 1600 }, (_, at) => amplitude * Math.sin((2 * Math.PI * hz * at) / 8000));
const payloadsOf = (samples: Int16Array): Uint8Array[] => framesOf(samples).map((frame) => encodeG711('PCMU', frame));

/** Returns the fraction of the frames in which five copies of a recording and a mark can exceed 16 bits. */
function clippedFractionOf(speech: Int16Array): number {
  const voices = [0, 7_001, 15_013, 22_003, 31_019].map((offset) => [speech, -offset] as const);
  const frames = framesOf(mix(speech.length, voices));
  return frames.filter((frame) => frame.some((sample) => Math.abs(sample) + MARK_AMPLITUDE > 32_767)).length / frames.length;
}

it('turns loud G.711 speech down, so that five voices leave room for a mark', async () => {
  const speech = await builtinSpeech();
  const quiet = decodeG711('PCMU', Buffer.concat(quietPayloadsOf('PCMU', payloadsOf(speech)) ?? []));
  expect(quiet.length).toBeGreaterThan(speech.length - 160);
  expect(clippedFractionOf(speech)).toBeGreaterThan(0.3);
  expect(clippedFractionOf(quiet)).toBeLessThan(0.01);
});

it('accepts the quiet built-in speech in Opus, but not the loud one', async () => {
  const quiet = await speechPackets(QUIET_SPEECH_FILE);
  expect(quietPayloadsOf('opus', quiet)).toBe(quiet);
  expect(clippedFractionOf(await builtinSpeech(QUIET_SPEECH_FILE))).toBeLessThan(0.01);
  expect(quietPayloadsOf('opus', await speechPackets())).toBeNull();
});

it('leaves a quiet file as it is, and refuses a tone that would hide the marks', () => {
  const quiet = payloadsOf(toneOf(1004, 500));
  expect(quietPayloadsOf('PCMU', quiet)).toBe(quiet);
  expect(quietPayloadsOf('PCMU', payloadsOf(toneOf(1004, 10_000)))).toBeNull();
});

it.each([false, true])('adds filler to a video file only if the scenario has a view: %s', (addsFiller) => {
  const packets = [0, 1].map((frame) => ({ dueMs: 40 * frame, timestamp: 3600 * frame, marker: true, payload: Uint8Array.of(1, 2) }));
  const timing = { clockRateHz: 90_000, cycleMs: 80, cycleTicks: 7200 };
  const script: PacketScript = { kind: 'video', codec: 'H264', packets, keyIndexes: [0], isClip: true, ...timing };
  const camera = new Camera({ sender: 1, stampIntervalMs: 750, addsFiller, runStartMs: 0, nowMs: () => 0 });
  expect(stampableScriptOf(script, camera).packets).toHaveLength(addsFiller ? 3 : 2);
});
