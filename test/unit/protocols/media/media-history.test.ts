// A session's history keeps the worst of a call of any length, and its audio clip sounds like what arrived.

import { beforeAll, describe, expect, it } from 'vitest';
import { encodeG711 } from '../../../../node/protocols/media/codec/g711.ts';
import { G722_TONE } from '../../../../node/protocols/media/codec/g722.ts';
import { OPUS_TONE } from '../../../../node/protocols/media/codec/opus.ts';
import { readWav } from '../../../../node/protocols/media/codec/wav.ts';
import { MediaHistory } from '../../../../node/protocols/media/history/media-history.ts';
import { type AudioListener, AudioTap } from '../../../../node/protocols/media/marks/audio-tap.ts';
import { loadOpusDecoders } from '../../../../node/protocols/media/marks/opus-decoders.ts';

const phaseOf = (index: number): number => (2 * Math.PI * 400 * index) / 8000;
const SINE = Int16Array.from({ length: 160 }, (_, index) => 3000 * Math.sin(phaseOf(index)));
const TONES = { PCMU: encodeG711('PCMU', SINE), PCMA: encodeG711('PCMA', SINE), G722: G722_TONE, opus: OPUS_TONE };

/** Receives a tone on each stream, at the times that its function selects, with one score for every five seconds. */
function receive(codec: keyof typeof TONES, scores: (number | null)[], ...streams: ((atMs: number) => boolean)[]) {
  let nowMs = 0;
  const history = new MediaHistory({ audio: true, pictures: false, nowMs: () => nowMs });
  const taps = streams.map(() => new AudioTap(history.recording?.wrap() as AudioListener, codec));
  for (const score of scores) {
    for (const endMs = nowMs + 5000; nowMs < endMs; nowMs += 20)
      for (const [index, tap] of taps.entries())
        if (streams[index]?.(nowMs))
          tap.packet(TONES[codec], 0, TONES[codec].length, 65_200 + nowMs / 20, nowMs * (codec === 'opus' ? 48 : 8), nowMs);
    history.addQuality('audio', { atMs: nowMs, score });
  }
  const { audio } = history.describe(0);
  const wav = readWav(Buffer.from(audio?.base64 ?? '', 'base64'));
  if (!wav.ok || audio === undefined) throw new Error('the history has no playable clip');
  const frameAt = (atMs: number): Int16Array => wav.samples.subarray((atMs - audio.atMs) * 8).subarray(0, 160);
  const times = Array.from({ length: wav.samples.length / 160 }, (_, frame) => audio.atMs + frame * 20);
  return { times, frameAt, silentTimes: times.filter((atMs) => frameAt(atMs).every((sample) => sample === 0)) };
}

/** Returns the fraction of the energy that is at 400 Hz. */
function purityOf(frame: Int16Array): number {
  const correlate = (wave: (phase: number) => number): number =>
    frame.reduce((sum, sample, index) => sum + sample * wave(phaseOf(index)), 0);
  return (2 * (correlate(Math.sin) ** 2 + correlate(Math.cos) ** 2)) / frame.length / frame.reduce((sum, sample) => sum + sample ** 2, 0);
}

describe('the audio clip', () => {
  beforeAll(loadOpusDecoders);

  it.each(['PCMU', 'PCMA', 'G722', 'opus'] as const)('has the %s tone of the worst interval, and a gap for each lost packet', (codec) => {
    const lost = [7000, 8000, 8020];
    const { times, frameAt, silentTimes } = receive(codec, [4.4, 3.9, 4.4, 4.2], (atMs) => !lost.includes(atMs));
    expect([times[0], times.length, silentTimes]).toEqual([5000, 250, lost]);
    expect(purityOf(frameAt(6000))).toBeGreaterThan(0.9);
  });

  it('does not hide levels and gaps from the listener of a verified meeting', () => {
    const heard = new Set<string>();
    const member = { decodes: () => true, onSound() {}, onMark() {}, onLevel: () => heard.add('level'), onGap: () => heard.add('gap') };
    const history = new MediaHistory({ audio: true, pictures: false, nowMs: () => 0 });
    const tap = new AudioTap(history.recording?.wrap(member) as AudioListener, 'PCMU');
    for (let index = 0; index < 20; index++) tap.packet(TONES.PCMU, 0, 160, index, 160 * index, 20 * index + (index < 10 ? 0 : 500));
    expect([...heard]).toEqual(['level', 'gap']);
  });

  it('shows how the audio stopped, since silence is worse than any score', () => {
    const { times, silentTimes } = receive('PCMU', [1, 3, null, null], (atMs) => atMs <= 9000);
    expect([times[0], silentTimes[0], silentTimes.length]).toEqual([6000, 9020, 99]);
  });

  it('mixes the tracks of a forwarding server, and keeps the length of a long gap', () => {
    const { silentTimes } = receive(
      'opus',
      [3],
      (atMs) => atMs < 1000 || atMs >= 4000,
      (atMs) => atMs >= 1000 && atMs < 3000,
    );
    expect([silentTimes[0], silentTimes.length]).toEqual([3000, 50]);
  });
});

it('keeps the beginning, the end and the bad moments of a day-long call in 60 points', () => {
  const history = new MediaHistory({ audio: false, pictures: false, nowMs: () => 0 });
  const dayMs = 86_400_000;
  for (let atMs = 5000; atMs <= dayMs; atMs += 5000) {
    history.addQuality('audio', { atMs, score: atMs === 10_000 ? null : atMs === dayMs ? 2 : 4.4 });
    history.addQuality('video', { atMs, lossFraction: atMs === dayMs / 2 ? 0.5 : 0 });
  }
  const { quality = [], ...others } = history.describe(1000);
  expect(quality.length).toBeLessThanOrEqual(2 * 60);
  expect(quality.filter(({ score, lossFraction }) => score !== 4.4 && lossFraction !== 0)).toEqual([
    { media: 'audio', atMs: 9000, score: null },
    { media: 'video', atMs: dayMs / 2 - 1000, lossFraction: 0.5 },
    { media: 'audio', atMs: dayMs - 1000, score: 2 },
  ]);
  expect(others).toEqual({});
});
