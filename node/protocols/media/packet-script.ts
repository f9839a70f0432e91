// A packet script describes what a stream sends: one cycle of RTP packets with due times, timestamps, markers and
// payloads, repeated indefinitely. A tone is a cycle of one packet, synthetic video is one group of pictures, and a WAV
// file or capture is its full length. All streams of a group share one script, so the engine copies the payloads once
// and afterwards writes only headers.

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
  /** Known for synthetic video, but not for a capture. */
  readonly beginsWithKeyframe?: boolean;
}

/** With all headers, this fills a 1,500-byte Ethernet frame. */
export const PAYLOAD_BYTES_MAX = 1460;

/** Header bytes per packet on the wire: IPv4 20, UDP 8, RTP 12. */
export const WIRE_OVERHEAD_BYTES = 40;

/** Returns the mean bitrate, including IPv4, UDP and RTP headers but not the link layer. */
export function scriptBitsPerSecond(script: PacketScript): number {
  const bytes = script.packets.reduce((sum, { payload }) => sum + payload.length + WIRE_OVERHEAD_BYTES, 0);
  return (bytes * 8 * 1000) / script.cycleMs;
}

export const scriptPacketsPerSecond = (script: PacketScript): number => (script.packets.length * 1000) / script.cycleMs;
