// Builds the packet script of a clip (clip/types.ts), and decides whether a peer can receive it. A clip is never
// transcoded, so one that exceeds what the peer has negotiated is an error of the generator.

import { conversionCommand } from './clip/conversion.ts';
import { isBuiltinVideo } from './clip/options.ts';
import type { Clip, ClipSummary } from './clip/types.ts';
import { BASELINE_PROFILE_IDC, parseProfileLevelId } from './codec/video/h264-levels.ts';
import { packetizeFrame } from './codec/video/packetize.ts';
import { annexBUnits } from './codec/video/packetize-h264.ts';
import type { RateLimits, ReceiverLimits } from './codec/video/types.ts';
import { PAYLOAD_BYTES_MAX, type PacketScript, type ScriptPacket, VIDEO_PACKET_BYTES, WIRE_OVERHEAD_BYTES } from './packet-script.ts';
import { framePackets } from './sources.ts';

/** The packets of a frame share a timestamp, so the time between them counts as jitter, which is meant to measure the target. */
const MS_PER_PACKET_MAX = 2;

/** Returns null if single NAL unit mode is requested and a unit does not fit a packet. */
export function clipScript(clip: Clip, isSingleNalUnit = false, hasPictureIds = false): PacketScript | null {
  const { codec, frames, clockRateHz, cycleTicks, width, height } = clip;
  const msOf = (ticks: number): number => (ticks * 1000) / clockRateHz;
  const common = { codec, clockRateHz, cycleTicks, cycleMs: msOf(cycleTicks), isClip: true };
  if (codec === 'opus') {
    const packets = frames.map(({ data, ticks }) => ({ dueMs: msOf(ticks), timestamp: ticks, marker: false, payload: data }));
    return { kind: 'audio', packets, ...common };
  }
  const options = { codec, width, height, payloadBytesMax: VIDEO_PACKET_BYTES, hasPictureId: hasPictureIds, omitsLayers: true };
  const packets: ScriptPacket[] = [];
  const keyIndexes: number[] = [];
  for (const [index, frame] of frames.entries()) {
    const payloads = isSingleNalUnit ? [...annexBUnits(frame.data)] : packetizeFrame(frame, options);
    if (payloads.some(({ length }) => length > PAYLOAD_BYTES_MAX)) return null;
    if (frame.isKey) keyIndexes.push(packets.length);
    const intervalMs = msOf((frames[index + 1]?.ticks ?? cycleTicks) - frame.ticks);
    packets.push(...framePackets(payloads, frame.ticks, msOf(frame.ticks), Math.min(intervalMs, MS_PER_PACKET_MAX * payloads.length)));
  }
  return { kind: 'video', packets, keyIndexes, hasPictureIds, isMarked: clip.isMarked, ...common };
}

/** An estimate for video: the last packet of a frame is half full on average. */
export function clipPacketsPerSecond({ codec, framesPerSecond, rateBps }: ClipSummary): number {
  return codec === 'opus' ? framesPerSecond : Math.max(framesPerSecond, framesPerSecond / 2 + rateBps / 8 / VIDEO_PACKET_BYTES);
}

/** Includes the IP, UDP and RTP headers. */
export const clipBitsPerSecond = (clip: ClipSummary): number =>
  Math.round(clip.rateBps + 8 * WIRE_OVERHEAD_BYTES * clipPacketsPerSecond(clip));

/** A decoder of one of these profiles decodes what encoders produce for the earlier ones. */
const NESTED_PROFILES = [BASELINE_PROFILE_IDC, 77, 100];

export const describeClip = ({ file, codec, width, height }: ClipSummary): string => `${file} (${codec}, ${width}x${height})`;

/** Explains why the peer cannot receive the clip, with the remedy, or returns null. `hasScript` is false if `clipScript` failed. */
export function describeExcess(clip: ClipSummary, limits: ReceiverLimits, hasScript: boolean): string | null {
  const { file, codec, width, height, profileLevelId } = clip;
  const { macroblocksMax = Number.POSITIVE_INFINITY } = limits;
  const macroblocksAt = (lines: number): number => Math.ceil((width * lines) / height / 16) * Math.ceil(lines / 16);
  if (macroblocksAt(height) > macroblocksMax) {
    let lines = 16 * Math.floor(height / 16);
    while (lines > 16 && macroblocksAt(lines) > macroblocksMax) lines -= 16;
    const remedy = isBuiltinVideo(file) ? 'set a lower height' : `convert it: ${conversionCommand(file, codec, lines)}`;
    return `${describeClip(clip)} has ${macroblocksAt(height)} macroblocks, but the peer accepts ${macroblocksMax}; ${remedy}`;
  }
  if (profileLevelId === undefined) return null;
  const { profile } = parseProfileLevelId(profileLevelId);
  const { profile: peerProfile = profile } = limits;
  const remedy = `convert it: ${conversionCommand(file, codec)}`;
  if (profile !== peerProfile && !(NESTED_PROFILES.includes(profile) && profile < peerProfile))
    return `${describeClip(clip)} has H.264 profile ${profile}, but the peer accepts profile ${peerProfile}; ${remedy}`;
  return hasScript
    ? null
    : `the peer requires packetization-mode 0, but ${describeClip(clip)} has NAL units larger than a packet; ${remedy}`;
}

/** The mean frame rate of a file can be slightly above its nominal one. */
const RATE_TOLERANCE = 1.01;

/** A limit of 0 means that none is known. */
export function exceedsRates({ width, height, framesPerSecond, rateBps }: ClipSummary, limits: RateLimits): boolean {
  const exceeds = (rate: number, limit = 0): boolean => limit > 0 && rate > limit * RATE_TOLERANCE;
  const macroblocks = Math.ceil(width / 16) * Math.ceil(height / 16);
  return (
    exceeds(rateBps, limits.bitsPerSecondMax) ||
    exceeds(framesPerSecond, limits.framesPerSecondMax) ||
    exceeds(macroblocks * framesPerSecond, limits.macroblocksPerSecondMax)
  );
}
