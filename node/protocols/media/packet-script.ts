// A packet script describes what a stream sends: one cycle of RTP packets with due times, timestamps, markers and
// payloads, repeated indefinitely. A tone is a cycle of one packet, synthetic video is one group of pictures, and a WAV
// file or capture is its full length. All streams of a group share one script, so the engine copies the payloads once
// and afterwards writes only headers.

import type { Rng } from '../../base/rng.ts';

/** About one frame interval. */
const CLIP_PHASE_MS_MAX = 40;

export interface ScriptPacket {
  /** Offset from the start of the cycle. Never decreases. */
  readonly dueMs: number;
  /** RTP ticks from the start of the cycle. */
  readonly timestamp: number;
  readonly marker: boolean;
  /** RTP payload without the header, at most PAYLOAD_BYTES_MAX long. */
  readonly payload: Uint8Array;
  /** The payload ends in enough filler to carry a send time (send-stamp.ts). */
  readonly hasFiller?: boolean;
}

export interface PacketScript {
  readonly kind: 'audio' | 'video';
  /** SDP codec name: PCMU, PCMA, opus, H264, VP8. */
  readonly codec: string;
  readonly clockRateHz: number;
  readonly packets: readonly ScriptPacket[];
  /** Duration of one cycle. */
  readonly cycleMs: number;
  /** RTP timestamp increment per cycle. */
  readonly cycleTicks: number;
  /** Video only: the indexes of the packets that begin a keyframe, starting with 0. They are unknown for a capture. */
  readonly keyIndexes?: readonly number[];
  /** The payloads have room for a picture ID, which each stream writes into its copy. */
  readonly hasPictureIds?: boolean;
  /** The streams of a clip start at different places, so that a mixer or a transcoder does not get identical input. */
  readonly isClip?: boolean;
  /** Its groups of pictures are the colors of visual marks (visual-marks.ts). */
  readonly isMarked?: boolean | undefined;
  /** The audio is one generated packet: a tone in G.711, and otherwise bytes that decode to noise. */
  readonly isPattern?: boolean;
  /** It is a recording that leaves room for others in a mix (marks/recording.ts). */
  readonly isQuiet?: boolean;
}

/** With all headers, this fills a 1,500-byte Ethernet frame. */
export const PAYLOAD_BYTES_MAX = 1460;

/** Video payload size. With all headers, a packet stays below the IPv6 minimum MTU of 1,280 bytes. */
export const VIDEO_PACKET_BYTES = 1_200;

/** Header bytes per packet on the wire: IPv4 20, UDP 8, RTP 12. */
export const WIRE_OVERHEAD_BYTES = 40;

/** Returns the mean bitrate, including IPv4, UDP and RTP headers but not the link layer. */
export function scriptBitsPerSecond(script: PacketScript): number {
  const bytes = script.packets.reduce((sum, { payload }) => sum + payload.length + WIRE_OVERHEAD_BYTES, 0);
  return (bytes * 8 * 1000) / script.cycleMs;
}

export const scriptPacketsPerSecond = (script: PacketScript): number => (script.packets.length * 1000) / script.cycleMs;

/** Draws a stream's first packet, and a start after `atMs` that keeps streams that open together from sending in lockstep. */
export function randomStart(script: PacketScript | null, atMs: number, rng: Rng): { firstPacket: number; startAtMs: number } {
  if (script === null) return { firstPacket: 0, startAtMs: atMs };
  const { packets, keyIndexes, isClip = false, cycleMs } = script;
  const startAtMs = atMs + rng.float() * (isClip ? CLIP_PHASE_MS_MAX : cycleMs / packets.length);
  if (!isClip) return { firstPacket: 0, startAtMs };
  return { firstPacket: keyIndexes?.[rng.below(keyIndexes.length)] ?? rng.below(packets.length), startAtMs };
}

/** Enough packets to outnumber the pauses between them. */
const PACKET_TIME_SAMPLES = 101;

/** Returns the packet time of audio. The mean would include the pauses of a recording with silence suppression. */
export function usualPacketMsOf({ packets, cycleTicks, clockRateHz }: PacketScript): number {
  const steps = packets
    .slice(0, PACKET_TIME_SAMPLES)
    .map(({ timestamp }, index) => (packets[index + 1]?.timestamp ?? cycleTicks) - timestamp)
    .filter((ticks) => ticks > 0)
    .sort((one, other) => one - other);
  return (1000 * (steps[steps.length >> 1] ?? cycleTicks)) / clockRateHz;
}
