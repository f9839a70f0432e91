// G.711 codec: converts 16-bit samples to and from 8-bit mu-law (PCMU) and A-law (PCMA). The Recommendation's 14-bit
// and 13-bit values are left-aligned in 16 bits, so its decoder outputs appear here multiplied by 4 and 8. Decoding is
// exact, and encoding truncates within the sample's segment, as all shift-based encoders do. The caller handles
// sampling rate and packetization.

export type G711Law = 'PCMU' | 'PCMA';

/** Added to a magnitude so that the mu-law segments begin at powers of two. */
const MULAW_BIAS = 0x84;
const MULAW_CLIP = 32_635;
/** A-law inverts every other bit on the wire. */
const ALAW_MASK = 0x55;

function encodeMulaw(sample: number): number {
  const magnitude = Math.min(sample < 0 ? -sample : sample, MULAW_CLIP) + MULAW_BIAS;
  const segment = 24 - Math.clz32(magnitude);
  const code = (segment << 4) | ((magnitude >> (segment + 3)) & 0x0f);
  return ~(sample < 0 ? code | 0x80 : code) & 0xff;
}

function decodeMulaw(byte: number): number {
  const code = ~byte;
  const magnitude = ((((code & 0x0f) << 3) + MULAW_BIAS) << ((code & 0x70) >> 4)) - MULAW_BIAS;
  return (code & 0x80) !== 0 ? -magnitude : magnitude;
}

function encodeAlaw(sample: number): number {
  const magnitude = (sample < 0 ? ~sample : sample) >> 3;
  const segment = Math.max(0, 27 - Math.clz32(magnitude));
  const step = segment < 2 ? magnitude >> 1 : magnitude >> segment;
  return ((sample < 0 ? 0 : 0x80) | (segment << 4) | (step & 0x0f)) ^ ALAW_MASK;
}

function decodeAlaw(byte: number): number {
  const code = byte ^ ALAW_MASK;
  const segment = (code & 0x70) >> 4;
  const step = ((code & 0x0f) << 4) + 8;
  const magnitude = segment === 0 ? step : (step + 0x100) << (segment - 1);
  return (code & 0x80) !== 0 ? magnitude : -magnitude;
}

/** The sample of each byte. */
export const G711_SAMPLES: Readonly<Record<G711Law, Int16Array>> = {
  PCMU: Int16Array.from({ length: 256 }, (_, byte) => decodeMulaw(byte)),
  PCMA: Int16Array.from({ length: 256 }, (_, byte) => decodeAlaw(byte)),
};

export function encodeG711(law: G711Law, samples: Int16Array): Uint8Array {
  const encode = law === 'PCMU' ? encodeMulaw : encodeAlaw;
  const bytes = new Uint8Array(samples.length);
  for (let index = 0; index < bytes.length; index++) bytes[index] = encode(samples[index] as number);
  return bytes;
}

export function decodeG711(law: G711Law, bytes: Uint8Array): Int16Array {
  const decoded = G711_SAMPLES[law];
  const samples = new Int16Array(bytes.length);
  for (let index = 0; index < samples.length; index++) samples[index] = decoded[bytes[index] as number] as number;
  return samples;
}
