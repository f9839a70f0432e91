// Makes room for stamps (send-stamp.ts) in encoded video, with filler at the end of a frame that decoders ignore.

import type { Camera } from './camera.ts';
import { type PacketScript, type ScriptPacket, VIDEO_PACKET_BYTES } from './packet-script.ts';
import { STAMP_BYTES } from './send-stamp.ts';
import { COLOR_MS } from './visual-marks.ts';

/** Twice the stamp, so that a decoder that reads ahead of the picture does not reach it. */
export const STAMP_FILLER_BYTES = 2 * STAMP_BYTES;

/** Returns the payload of an additional last packet of a frame. VP9 and AV1 have none. */
export function fillerPayloadOf(codec: string, hasPictureId: boolean): Uint8Array | undefined {
  // A filler NAL unit (H.264, 7.3.2.7).
  if (codec === 'H264') return Uint8Array.of(12, ...new Uint8Array(STAMP_FILLER_BYTES).fill(0xff), 0x80);
  if (codec !== 'VP8') return undefined;
  // The descriptor of a packet that continues a frame, and zeros, which a decoder assumes after the last partition anyway.
  const descriptor = hasPictureId ? [0x80, 0xe0, 0x80, 0, 0, 0] : [0];
  return Uint8Array.of(...descriptor, ...new Uint8Array(STAMP_FILLER_BYTES));
}

/** VP8 needs no additional packet if the last one has room. */
function withFiller(last: ScriptPacket, codec: string, filler: Uint8Array): ScriptPacket[] {
  const paddedBytes = last.payload.length + STAMP_FILLER_BYTES;
  if (codec === 'VP8' && paddedBytes <= VIDEO_PACKET_BYTES)
    return [{ ...last, payload: Buffer.concat([last.payload], paddedBytes), hasFiller: true }];
  return [
    { ...last, marker: false },
    { ...last, payload: filler, hasFiller: true },
  ];
}

function addFillers(script: PacketScript, intervalMs: number): PacketScript {
  const { codec, clockRateHz, hasPictureIds = false } = script;
  const filler = fillerPayloadOf(codec, hasPictureIds);
  if (filler === undefined) return script;
  const keyStarts = new Set(script.keyIndexes);
  const packets: ScriptPacket[] = [];
  const keyIndexes: number[] = [];
  let dueTicks = 0;
  for (const [index, packet] of script.packets.entries()) {
    if (keyStarts.has(index)) {
      keyIndexes.push(packets.length);
      dueTicks = Math.max(dueTicks, packet.timestamp + 1);
    }
    const isDue = packet.marker && packet.timestamp >= dueTicks;
    if (isDue) dueTicks = packet.timestamp + (intervalMs * clockRateHz) / 1000;
    packets.push(...(isDue ? withFiller(packet, codec, filler) : [packet]));
  }
  return { ...script, packets, keyIndexes };
}

/** A script belongs to one group, whose streams all have the same interval. */
const stampableScripts = new WeakMap<PacketScript, PacketScript>();

/**
 * Returns the script of a clip with filler in one delta frame of each interval, if the scenario has asked for that with a view
 * or with the marked clip. Synthetic video has filler already.
 */
export function stampableScriptOf(script: PacketScript, { addsFiller, stampIntervalMs }: Camera): PacketScript {
  if (!script.isClip || !(addsFiller || script.isMarked)) return script;
  // The groups of the marked clip are played in any order, so each needs its own filler.
  return stampableScripts.getOrInsertComputed(script, () => addFillers(script, script.isMarked ? COLOR_MS : stampIntervalMs));
}
