// Tests the target's mixer on a manual clock: who hears whom in each codec and under each fault, and its jitter buffer.

import { describe, expect, test } from 'vitest';
import { MIX_FRAME_MS, MIX_FRAME_SAMPLES, type MixerCodecName, openMixerCodec } from '../../../node/target/mixer/codecs.ts';
import { AudioMixer } from '../../../node/target/mixer/mixer.ts';
import { PlayoutBuffer } from '../../../node/target/mixer/playout-buffer.ts';
import type { TargetSettings } from '../../../node/target/options.ts';
import { createTargetTestClock } from '../../support/sip/target-sip-harness.ts';

interface Member {
  readonly hz: number;
  readonly codec?: MixerCodecName;
  readonly meetingId?: string;
  readonly peak?: number;
}

const phaseAt = (hz: number, index: number): number => (2 * Math.PI * hz * index) / 8_000;

function hasTone(frame: Int16Array, hz: number): boolean {
  const correlate = (wave: (phase: number) => number) => frame.reduce((sum, sample, index) => sum + sample * wave(phaseAt(hz, index)), 0);
  return (2 * Math.hypot(correlate(Math.sin), correlate(Math.cos))) / frame.length > 1_500;
}

/** Lets each member send its tone, and returns the frames that each one hears. */
async function talk(members: readonly Member[], fault: TargetSettings['mixFault'] = 'none', frameCount = 15): Promise<Int16Array[][]> {
  const clock = createTargetTestClock();
  const mixer = new AudioMixer(clock, 1, () => fault);
  const clients = [];
  for (const { hz, codec: name = 'PCMU', meetingId = 'a', peak = 4_000 } of members) {
    const codec = await openMixerCodec(name);
    const heard: Int16Array[] = [];
    const channel = mixer.join({ meetingId, codecIn: name, codecOut: name, send: (payload) => void heard.push(codec.decode(payload)) });
    const tone = Int16Array.from({ length: MIX_FRAME_SAMPLES }, (_, index) => peak * Math.sin(phaseAt(hz, index)));
    await channel.opened;
    clients.push({ codec, heard, channel, tone });
  }
  for (let frame = 0; frame < frameCount; frame++) {
    for (const { codec, channel, tone } of clients)
      channel.receive(codec.encode(tone), frame * MIX_FRAME_SAMPLES * codec.ticksPerSample, clock.nowMs());
    await clock.advance(MIX_FRAME_MS);
  }
  for (const { channel } of clients) mixer.leave(channel);
  await clock.advance(100);
  for (const { heard } of clients) expect(heard).toHaveLength(frameCount);
  return clients.map(({ heard }) => heard);
}

/** Returns, for each member, the indexes of the members that it hears in the end. */
async function whoHearsWhom(members: readonly Member[], fault?: TargetSettings['mixFault']): Promise<string[]> {
  const heard = await talk(members, fault);
  return heard.map((frames) => members.flatMap(({ hz }, index) => (hasTone(frames.at(-1)!, hz) ? index : [])).join(''));
}

describe('the mix', () => {
  const pair = [{ hz: 700 }, { hz: 1100 }];

  test('has the three loudest speakers except the listener, across codecs', async () => {
    const members: Member[] = [
      { hz: 700, peak: 2_500 },
      { hz: 1100, codec: 'PCMA' },
      { hz: 1500, codec: 'G722' },
      { hz: 1900, codec: 'OPUS' },
    ];
    expect(await whoHearsWhom(members)).toEqual(['123', '23', '13', '12']);
  });

  test.each([
    ['none', ['1', '0', '']],
    ['silence', ['', '', '']],
    ['music', ['', '', '']],
    ['shared-room', ['12', '02', '01']],
    ['missing-speaker', ['1', '', '']],
    ['echo', ['01', '01', '2']],
  ] as const)('of two meetings with the fault %s', async (fault, expected) => {
    expect(await whoHearsWhom([...pair, { hz: 1500, meetingId: 'b' }], fault)).toEqual(expected);
  });

  test('is audible music on hold', async () => {
    const [frames] = await talk(pair, 'music');
    expect(frames!.every((frame) => Math.max(...frame) > 5_000)).toBe(true);
  });

  test.each([
    ['none', 60],
    ['late', 2_060],
  ] as const)('with the fault %s arrives after %d ms', async (fault, delayMs) => {
    const [frames] = await talk(pair, fault, 110);
    expect(frames!.findIndex((frame) => hasTone(frame, 1100)) * MIX_FRAME_MS).toBe(delayMs);
  });

  test('lacks a fifth of the frames when it is choppy', async () => {
    const [frames] = await talk(pair, 'choppy', 500);
    expect(frames!.filter((frame) => hasTone(frame, 1100)).length / 500).toBeCloseTo(0.8, 1);
  });

  test('ignores malformed Opus', async () => {
    const codec = await openMixerCodec('OPUS');
    for (const payload of [[], [0xff], [0x03, 0x00]]) expect(codec.decode(Uint8Array.from(payload))).toHaveLength(0);
    codec.close();
  });
});

describe('the playout buffer', () => {
  /** `arrivals` lists the packet numbers that arrive before each frame. Returns the packet that each frame plays, or 0. */
  function play(arrivals: readonly (readonly number[])[], firstTimestamp = 0): number[] {
    const buffer = new PlayoutBuffer(1);
    const frame = new Int16Array(MIX_FRAME_SAMPLES);
    return arrivals.map((packets, index) => {
      for (const packet of packets) buffer.write(frame.fill(packet), (firstTimestamp + packet * frame.length) >>> 0, index * MIX_FRAME_MS);
      buffer.read(frame);
      return frame[0]!;
    });
  }

  test('reorders packets and drops late ones, also where the timestamp wraps around', () => {
    expect(play([[1], [3], [2], [], [5], [], [], [4], []], 2 ** 32 - 400)).toEqual([0, 0, 0, 1, 2, 3, 0, 5, 0]);
  });

  test('follows a jump of the timestamp at once', () => {
    expect(play([[1], [900], [901], [], [], []])).toEqual([0, 0, 0, 1, 900, 901]);
  });

  test('follows a sender that stays late', () => {
    const latePackets = Array.from({ length: 15 }, (_, index) => [index + 2]);
    expect(play([[1], [], [], [], [], [], ...latePackets]).filter((packet) => packet > 0)).toEqual([1, 12, 13]);
  });
});
