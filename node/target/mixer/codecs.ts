// The mixer's codecs, which convert between RTP payloads and 8 kHz mono samples. libopus is loaded by the warm-up,
// or with the first participant that needs it.

import { decodeG711, encodeG711, type G711Law } from '../../protocols/media/codec/g711.ts';
import { G722LowBand } from '../../protocols/media/codec/g722.ts';

export const SAMPLES_PER_MS = 8;
export const MIX_FRAME_MS = 20;
export const MIX_FRAME_SAMPLES: number = MIX_FRAME_MS * SAMPLES_PER_MS;

export interface MixerCodec {
  /** RTP timestamp units per sample. */
  readonly ticksPerSample: number;
  /** Returns no samples for a malformed payload. */
  decode(payload: Uint8Array): Int16Array;
  encode(frame: Int16Array): Uint8Array;
  close(): void;
}

const OPUS_RATE_BPS = 64_000;
const NO_SAMPLES = new Int16Array(0);

function openG711(law: G711Law): MixerCodec {
  return { ticksPerSample: 1, decode: (payload) => decodeG711(law, payload), encode: (frame) => encodeG711(law, frame), close() {} };
}

function openG722(): MixerCodec {
  const decoder = new G722LowBand();
  const encoder = new G722LowBand();
  return {
    ticksPerSample: 1,
    decode: (payload) => new Int16Array(payload).map((byte) => decoder.decode(byte)),
    encode: (frame) => new Uint8Array(frame.map((sample) => encoder.encode(sample))),
    close() {},
  };
}

async function openOpus(): Promise<MixerCodec> {
  const { Application, createDecoder, createEncoder, isOpusError } = await import('libopus-wasm');
  const format = { sampleRate: 8000, channels: 1 } as const;
  const cheapestMode = { application: Application.RestrictedLowDelay, complexity: 0 };
  const decoder = await createDecoder(format);
  const encoder = await createEncoder({ ...format, ...cheapestMode, bitrate: OPUS_RATE_BPS, vbr: true });
  return {
    ticksPerSample: 6,
    decode(payload) {
      try {
        return payload.length === 0 ? NO_SAMPLES : decoder.decode(payload);
      } catch (error) {
        if (isOpusError(error)) return NO_SAMPLES;
        throw error;
      }
    },
    encode: (frame) => encoder.encode(frame),
    close() {
      decoder.free();
      encoder.free();
    },
  };
}

/** Compiles the WebAssembly of libopus. A failure is left to the calls that use Opus, because the other codecs still work. */
export async function loadMixerCodecs(): Promise<void> {
  const opus = await openOpus().catch(() => null);
  opus?.decode(opus.encode(new Int16Array(MIX_FRAME_SAMPLES)));
  opus?.close();
}

const OPENERS = { PCMU: () => openG711('PCMU'), PCMA: () => openG711('PCMA'), G722: openG722, OPUS: openOpus };

export type MixerCodecName = keyof typeof OPENERS;

export const isMixerCodec = (name: string | undefined): name is MixerCodecName => name !== undefined && Object.hasOwn(OPENERS, name);

export const openMixerCodec = async (name: MixerCodecName): Promise<MixerCodec> => OPENERS[name]();
