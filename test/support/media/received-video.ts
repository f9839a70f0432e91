// Feeds the packets of a script to the receiving side of a call's video, without a network or a clock.

import { VideoTap } from '../../../node/protocols/media/engine/video-tap.ts';
import type { PacketScript } from '../../../node/protocols/media/packet-script.ts';
import { createFrameSeries } from '../../../node/protocols/media/pictures/frame-metrics.ts';
import { writeRtp } from './rtp-packets.ts';

const INTERVAL_MS = 5_000;
const PLAIN = { csrcs: [], extension: null, paddingBytes: 0 };

export interface VideoPacket {
  readonly atMs: number;
  readonly timestamp: number;
  readonly bytes: Uint8Array;
}

/** The sequence numbers wrap early. */
export function packetsOf({ packets, cycleMs, cycleTicks }: PacketScript, loops: number): VideoPacket[] {
  return Array.from({ length: loops * packets.length }, (_, index) => {
    const loop = Math.floor(index / packets.length);
    const { dueMs, marker, payload, timestamp: ticks } = packets[index % packets.length]!;
    const timestamp = loop * cycleTicks + ticks;
    const bytes = writeRtp({ marker, payloadType: 96, sequence: (65_500 + index) & 0xffff, timestamp, ssrc: 1, payload, ...PLAIN });
    return { atMs: loop * cycleMs + dueMs, timestamp, bytes };
  });
}

/** The packet statistics find every interval fully usable. Without `rule`, the scenario does not ask for usable frames. */
export function receiveVideo(codec: string, packets: readonly VideoPacket[], rule?: 'required' | 'excused') {
  const samples: Record<string, number[]> = {};
  const listOf = (name: string): number[] => (samples[name] ??= []);
  const recorder = {
    trend: (name: string) => ({ record: (value: number) => listOf(name).push(value) }),
    rate: (name: string) => ({ add: (isTrue: boolean, count: number) => listOf(`${name} ${isTrue}`).push(count) }),
  };
  const result = { samples, shown: [] as number[], ratios: [] as (number | null)[], errors: [] as string[], keyframeRequests: 0 };
  const init = {
    series: { frames: createFrameSeries(recorder as never, 'sip') },
    watchVideo: () => ({ showFrame: (timestamp: number) => result.shown.push(timestamp), undecodableMs: 0 }),
    frameRule: rule && { isExcused: () => rule === 'excused', onIncomplete: (detail: string) => result.errors.push(detail) },
  };
  const tap = new VideoTap(init as never, { payloadTypes: [96], videoCodec: codec } as never, () => result.keyframeRequests++);
  let endMs = INTERVAL_MS;
  for (const { bytes, atMs } of packets) {
    for (; atMs >= endMs; endMs += INTERVAL_MS)
      result.ratios.push(tap.endInterval({ atMs: endMs, usableRatio: 1, isInOutage: false, isEnd: false }));
    tap.packet(bytes, 0, 12, bytes.length, atMs);
  }
  return result;
}
