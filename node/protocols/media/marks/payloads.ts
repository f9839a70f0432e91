// Assembles the RTP payloads of marks from pre-encoded 10 ms frames, for any packet time. Only G.722 is encoded while
// it is sent, because each of its samples depends on all earlier ones.

import { decodeG711, encodeG711 } from '../codec/g711.ts';
import { G722LowBand } from '../codec/g722.ts';
import { OPUS_SILENCE } from '../codec/opus.ts';
import { PAYLOAD_BYTES_MAX, type PacketScript, type ScriptPacket } from '../packet-script.ts';
import { STAMP_BYTES } from '../send-stamp.ts';
import { TONE_AMPLITUDE, TONE_HZ } from '../sources.ts';
import {
  frequencyAt,
  GUARD_HZ,
  MARK_AMPLITUDE,
  type Mark,
  type MarkCodec,
  markCodecOf,
  SAMPLES_PER_MS,
  SPOKEN_LEAD_MS,
  SYLLABLE_MS,
  syllablesOf,
  TONES_HZ,
} from './format.ts';
import { OPUS_TONES } from './opus-tones.ts';
import { quietPayloadsOf, type VoiceContent } from './recording.ts';
import { SYLLABLES, type Syllable } from './syllables.ts';

const FRAME_MS = 10;
const FRAME_SAMPLES = FRAME_MS * SAMPLES_PER_MS;
const PACKET_MS_MAX = 120;
/** Any number of fullband CELT frames of 10 ms and of equal size (RFC 6716, 3.2.5). */
const OPUS_TOC = 0xf3;
const OPUS_HAS_PADDING = 0x40;
const OPUS_HEADER_BYTES_MAX = 8;
const OPUS_SILENT_FRAME = OPUS_SILENCE.subarray(1);
/** Any larger G.722 code, if it is repeated, makes the predictor drift to a constant offset. */
const SILENT_BYTES = { PCMU: 0xff, PCMA: 0xd5, G722: 0xff } as const;
/** The G.722 predictor has settled on a tone after this many samples. */
const SETTLING_SAMPLES = 50 * FRAME_SAMPLES;

interface Frame extends Readonly<Record<'PCMU' | 'PCMA' | 'opus', Uint8Array>> {
  readonly samples: Int16Array;
}

function createFrame(samples: Int16Array, opus: Uint8Array): Frame {
  return { samples, PCMU: encodeG711('PCMU', samples), PCMA: encodeG711('PCMA', samples), opus };
}

function createToneFrame(hz: number): Frame {
  const amplitude = hz === TONE_HZ ? TONE_AMPLITUDE : MARK_AMPLITUDE;
  const radiansPerSample = (2 * Math.PI * hz) / (1000 * SAMPLES_PER_MS);
  const samples = Int16Array.from({ length: FRAME_SAMPLES }, (_, index) => amplitude * Math.sin(radiansPerSample * index));
  return createFrame(samples, Buffer.from(OPUS_TONES[hz] as string, 'base64'));
}

function createSyllableFrames(syllable: Syllable): Frame[] {
  const samples = decodeG711('PCMU', Buffer.from(syllable.PCMU, 'base64'));
  const opus = Buffer.from(syllable.opus, 'base64');
  const count = SYLLABLE_MS / FRAME_MS;
  const opusBytes = opus.length / count;
  return Array.from({ length: count }, (_, index) => {
    const frameSamples = samples.subarray(index * FRAME_SAMPLES, (index + 1) * FRAME_SAMPLES);
    return createFrame(frameSamples, opus.subarray(index * opusBytes, (index + 1) * opusBytes));
  });
}

const FRAMES = new Map([TONE_HZ, GUARD_HZ, ...TONES_HZ].map((hz) => [hz, createToneFrame(hz)]));
const frameOf = (hz: number): Frame => FRAMES.get(hz) as Frame;
const syllableFrames: Frame[][] = [];

function framesOfSyllable(index: number): Frame[] {
  syllableFrames[index] ??= createSyllableFrames(SYLLABLES[index] as Syllable);
  return syllableFrames[index];
}

const scratch = new Uint8Array(PAYLOAD_BYTES_MAX);
const scratchViews: Uint8Array[] = [];

function scratchOf(length: number): Uint8Array {
  scratchViews[length] ??= scratch.subarray(0, length);
  return scratchViews[length];
}

/** Returns whether packets of this duration can carry a mark. */
export const canCarryMark = (codec: MarkCodec, packetMs: number): boolean =>
  packetMs > 0 && packetMs <= PACKET_MS_MAX && (codec !== 'opus' || packetMs % FRAME_MS === 0);

/** Pads the packet to `bytesMin`, so that the stream keeps its bitrate. */
function opusPayload(packetMs: number, bytesMin: number, frameAt: (offsetMs: number) => Uint8Array): Uint8Array {
  const count = packetMs / FRAME_MS;
  const frameBytes = frameAt(0).length;
  const paddingBytes = Math.max(0, bytesMin - 2 - count * frameBytes);
  const payload = scratchOf(2 + count * frameBytes + paddingBytes).fill(0);
  payload[0] = OPUS_TOC;
  payload[1] = count | (paddingBytes > 0 ? OPUS_HAS_PADDING : 0);
  let at = 2;
  for (let remaining = paddingBytes; remaining > 0; remaining -= 255) payload[at++] = Math.min(255, remaining - 1);
  for (let index = 0; index < count; index++) payload.set(frameAt(index * FRAME_MS), at + index * frameBytes);
  return payload;
}

/** The result is valid until the next payload is made. */
export function silentPayload(codec: MarkCodec, packetMs: number, bytesMin: number): Uint8Array {
  if (codec === 'opus') return opusPayload(packetMs, bytesMin, () => OPUS_SILENT_FRAME);
  return scratchOf(Math.round(packetMs * SAMPLES_PER_MS)).fill(SILENT_BYTES[codec]);
}

function g722AfterSilence(silenceMs: number): G722LowBand {
  const coder = new G722LowBand();
  for (let index = 0; index < silenceMs * SAMPLES_PER_MS; index++) coder.decode(SILENT_BYTES.G722);
  return coder;
}

/** The consecutive payloads of one mark. */
export class MarkPayloads {
  readonly #mark: Mark;
  readonly #codec: MarkCodec;
  readonly #spokenFrames: readonly Frame[] | null;
  #g722: G722LowBand | undefined;
  /** Samples since the onset. */
  #position: number;

  /** `offsetMs` is the time from the onset to the first packet, and may be negative. */
  constructor(mark: Mark, codec: MarkCodec, offsetMs: number) {
    this.#mark = mark;
    this.#codec = codec;
    this.#spokenFrames = mark.isSpoken ? syllablesOf(mark).flatMap(framesOfSyllable) : null;
    this.#position = Math.round(offsetMs / FRAME_MS) * FRAME_SAMPLES;
  }

  /** The result is valid until the next payload is made. */
  next(packetMs: number, bytesMin: number): Uint8Array {
    const codec = this.#codec;
    const first = this.#position;
    const length = Math.round(packetMs * SAMPLES_PER_MS);
    this.#position += length;
    if (codec === 'opus') return opusPayload(packetMs, bytesMin, (offsetMs) => this.#frameAt(first + offsetMs * SAMPLES_PER_MS).opus);
    for (let at = 0; at < length;) {
      const from = first + at - Math.floor((first + at) / FRAME_SAMPLES) * FRAME_SAMPLES;
      const count = Math.min(FRAME_SAMPLES - from, length - at);
      const frame = this.#frameAt(first + at);
      if (codec === 'G722') this.#encodeG722(frame.samples.subarray(from, from + count), at);
      else scratch.set(from === 0 ? frame[codec] : frame[codec].subarray(from), at);
      at += count;
    }
    return scratchOf(length);
  }

  #frameAt(position: number): Frame {
    // The detector ignores the default tone, which fills the first and the last packet.
    if (this.#spokenFrames !== null) return this.#spokenFrames[Math.floor(position / FRAME_SAMPLES)] ?? frameOf(TONE_HZ);
    return frameOf(frequencyAt(this.#mark, position / SAMPLES_PER_MS));
  }

  #encodeG722(samples: Int16Array, at: number): void {
    this.#g722 ??= g722AfterSilence(this.#mark.isSpoken ? SPOKEN_LEAD_MS : 0);
    for (let index = 0; index < samples.length; index++) scratch[at + index] = this.#g722.encode(samples[index] as number);
  }
}

function tonePacket(codec: 'opus' | 'G722', packetMs: number, bytes: number): Pick<ScriptPacket, 'payload' | 'hasFiller'> {
  const { opus, samples } = frameOf(TONE_HZ);
  if (codec === 'opus') {
    const hasFiller = bytes >= OPUS_HEADER_BYTES_MAX + (opus.length * packetMs) / FRAME_MS + STAMP_BYTES;
    return { payload: opusPayload(packetMs, bytes, () => opus).slice(), hasFiller };
  }
  const encoder = new G722LowBand();
  const encoded = Uint8Array.from({ length: SETTLING_SAMPLES + bytes }, (_, index) =>
    encoder.encode(samples[index % FRAME_SAMPLES] as number),
  );
  return { payload: encoded.slice(SETTLING_SAMPLES), hasFiller: false };
}

const toneScripts = new WeakMap<PacketScript, PacketScript>();

/** Replaces a byte pattern with the default tone, because a mixer decodes the pattern to noise of an arbitrary level. */
function withoutNoise(script: PacketScript): PacketScript {
  const { codec, cycleMs, isPattern } = script;
  if (!isPattern || (codec !== 'opus' && codec !== 'G722') || !canCarryMark(codec, cycleMs)) return script;
  return toneScripts.getOrInsertComputed(script, () => ({
    ...script,
    isPattern: false,
    packets: script.packets.map((packet) => ({ ...packet, ...tonePacket(codec, cycleMs, packet.payload.length) })),
  }));
}

/** Classifies the script of a member of a verified meeting, whose generated audio is one repeated packet. */
export function contentOf({ packets, isQuiet }: PacketScript): VoiceContent {
  if (packets.length === 1) return 'tone';
  return isQuiet ? 'quiet' : 'loud';
}

const fittedScripts = new WeakMap<PacketScript, PacketScript>();

/** Returns the quiet form of a recording, if it has one. */
function fittedToMix(script: PacketScript): PacketScript {
  const codec = markCodecOf(script.codec);
  const known = fittedScripts.get(script);
  if (known !== undefined || codec === undefined) return known ?? script;
  const original = script.packets.map(({ payload }) => payload);
  const payloads = quietPayloadsOf(codec, original);
  const packets = payloads?.map((payload, index) => ({ ...(script.packets[index] as ScriptPacket), payload }));
  const fitted = packets === undefined ? script : { ...script, packets, isQuiet: true };
  if (payloads !== undefined) fittedScripts.set(script, fitted);
  return fitted;
}

/** The tone has no room for a send stamp, so one of this many packets keeps the pattern. */
const STAMPED_CYCLE_PACKETS = 10;
const stampedToneScripts = new WeakMap<PacketScript, PacketScript>();

/** Makes the Opus pattern audible, if that is possible at the same bitrate. */
function withStampedTone(script: PacketScript): PacketScript {
  const { cycleMs, cycleTicks } = script;
  const pattern = script.packets[0] as ScriptPacket;
  const tone = withoutNoise(script).packets[0] as ScriptPacket;
  if (tone === pattern || tone.payload.length !== pattern.payload.length) return script;
  return stampedToneScripts.getOrInsertComputed(script, () => ({
    ...script,
    isPattern: false,
    cycleMs: STAMPED_CYCLE_PACKETS * cycleMs,
    cycleTicks: STAMPED_CYCLE_PACKETS * cycleTicks,
    packets: Array.from({ length: STAMPED_CYCLE_PACKETS }, (_, index) => ({
      ...(index === 0 ? pattern : tone),
      dueMs: index * cycleMs,
      timestamp: index * cycleTicks,
    })),
  }));
}

/** Returns what a member of a meeting sends. The Opus pattern decodes to almost nothing, which would hide a silent mixer. */
export function audibleScriptOf(script: PacketScript, sendsMarks: boolean): PacketScript {
  if (sendsMarks) return contentOf(script) === 'tone' ? withoutNoise(script) : fittedToMix(script);
  return script.codec === 'opus' ? withStampedTone(script) : script;
}
