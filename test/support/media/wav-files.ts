// Builds WAV files byte by byte in any format, sample rate and bit depth, with the chunks and sizes that real recorders
// write.

export interface WavOptions {
  readonly code?: number;
  readonly channels?: number;
  readonly rateHz?: number;
  readonly bits?: number;
  readonly data?: Uint8Array;
  readonly before?: Uint8Array;
  readonly dataSize?: number;
}

export const pcm16 = (samples: readonly number[]): Uint8Array => new Uint8Array(Int16Array.from(samples).buffer);
export const chunk = (tag: string, data: Uint8Array, size = data.length): Uint8Array => {
  const header = Buffer.alloc(8);
  header.write(tag, 'latin1');
  header.writeUInt32LE(size, 4);
  return Buffer.concat([header, data, Buffer.alloc(data.length & 1)]);
};

export function wav({
  code = 1,
  channels = 1,
  rateHz = 8000,
  bits = 16,
  data = pcm16([1, -2, 300]),
  before,
  dataSize,
}: WavOptions = {}): Uint8Array {
  const format = Buffer.alloc(code === 0xfffe ? 40 : 16);
  format.writeUInt16LE(code, 0);
  format.writeUInt16LE(channels, 2);
  format.writeUInt32LE(rateHz, 4);
  format.writeUInt16LE(bits, 14);
  if (code === 0xfffe) format.writeUInt16LE(1, 24);
  const chunks = Buffer.concat([before ?? Buffer.alloc(0), chunk('fmt ', format), chunk('data', data, dataSize)]);
  return Uint8Array.from(Buffer.concat([Buffer.from('RIFF'), Buffer.alloc(4), Buffer.from('WAVE'), chunks]));
}
