// G.722 at 64 kbit/s: two 20 ms packets with a tone and with silence, and the ADPCM of the lower sub-band (ITU-T G.722,
// section 6.2.1). That band is the audio below 4 kHz, sampled at 8 kHz, so narrowband use needs no filter bank.

/** 400 Hz, which repeats with each packet. One packet of `ffmpeg -f lavfi -i sine=400:r=16000:d=4 -af volume=0.8 -f g722`. */
export const G722_TONE: Uint8Array = Buffer.from(
  '9bO+9u/39HPa957bn1vW2df72b57uPCzf69589753NqfXtLZ2dze+f639vXv+fL6+f3/Vp6altbbvljfsv75rXP4r1rx+9f519jW25pb/pz8' +
    'sPS5c7Zx9fz+2/bU0dnc1Ztf+772ufSudfX2/PfZ2/3allnVnfvcvvb083rytPKc/9/82tjQ2Nv71vz4sff+8/Dw9tn89VqZmJL71Zv72g==',
  'base64',
);
export const G722_SILENCE: Uint8Array = new Uint8Array(G722_TONE.length).fill(0xff);

/** The upper band's code for its smallest step. */
const QUIET_UPPER_BAND = 0xc0;
/** The Recommendation's tables Q6, QQ6, QQ4 and WL, by magnitude. */
const DECISION_LEVELS = [
  35, 72, 110, 150, 190, 233, 276, 323, 370, 422, 473, 530, 587, 650, 714, 786, 858, 940, 1023, 1121, 1219, 1339, 1458, 1612, 1765, 1980,
  2195, 2557, 2919,
];
const OUTPUT_LEVELS = [
  17, 54, 91, 130, 170, 211, 254, 300, 347, 396, 447, 501, 558, 618, 682, 750, 822, 899, 982, 1072, 1170, 1279, 1399, 1535, 1689, 1873,
  2088, 2376, 2738, 3101,
];
const FEEDBACK_LEVELS = [0, 150, 323, 530, 786, 1121, 1612, 2557];
const LOG_SCALE_STEPS = [-60, -30, 58, 172, 334, 538, 1198, 3042];
const LOG_SCALE_MAX = 18_432;
const ANTILOGS = Int16Array.from({ length: 32 }, (_, index) => Math.round(2048 * 2 ** (index / 32)));
const ZERO_COUNT = 6;

const isNegative = (code: number): boolean => code < 32 || code > 61;
const limit = (value: number, max: number): number => Math.min(Math.max(value, -max), max);

/** Returns the quantizer interval of a byte's lower band, from 0 to 29. */
function g722Magnitude(byte: number): number {
  const code = byte & 0x3f;
  if (code < 4) return 0;
  return (code < 32 ? 33 : code < 62 ? 61 : 63) - code;
}

const byCode = (valueAt: (magnitude: number, sign: number) => number): Int16Array =>
  Int16Array.from({ length: 64 }, (_, code) => valueAt(g722Magnitude(code), isNegative(code) ? -1 : 1));
const OUTPUTS = byCode((magnitude, sign) => sign * (OUTPUT_LEVELS[magnitude] as number));
const FEEDBACKS = byCode((magnitude, sign) => sign * (FEEDBACK_LEVELS[(magnitude + 2) >> 2] as number));
const SCALE_STEPS = byCode((magnitude) => LOG_SCALE_STEPS[(magnitude + 2) >> 2] as number);

/** Encodes or decodes one stream, with one byte for each 16-bit sample at 8 kHz. */
export class G722LowBand {
  #logScale = 0;
  #scale = 32;
  #estimate = 0;
  #zeroEstimate = 0;
  #pole1 = 0;
  #pole2 = 0;
  #partial1 = 0;
  #partial2 = 0;
  #reconstructed = 0;
  readonly #zeros = new Int32Array(ZERO_COUNT);
  readonly #differences = new Int32Array(ZERO_COUNT);

  encode(sample: number): number {
    const error = (sample >> 1) - this.#estimate;
    const size = error < 0 ? ~error : error;
    let magnitude = 0;
    while (magnitude < DECISION_LEVELS.length && size >= ((DECISION_LEVELS[magnitude] as number) * this.#scale) >> 12) magnitude++;
    const code = (error >= 0 ? 61 : magnitude < 2 ? 63 : 33) - magnitude;
    this.#adapt(code);
    return QUIET_UPPER_BAND | code;
  }

  decode(byte: number): number {
    const code = byte & 0x3f;
    const sample = this.#estimate + (((OUTPUTS[code] as number) * this.#scale) >> 12);
    this.#adapt(code);
    return 2 * limit(sample, 16_383);
  }

  #adapt(code: number): void {
    const difference = ((FEEDBACKS[code] as number) * this.#scale) >> 12;
    this.#logScale = Math.max(0, Math.min(LOG_SCALE_MAX, ((this.#logScale * 127) >> 7) + (SCALE_STEPS[code] as number)));
    this.#scale = (((ANTILOGS[(this.#logScale >> 6) & 31] as number) << (this.#logScale >> 11)) >> 8) << 2;
    const reconstructed = limit(2 * (this.#estimate + difference), 32_767);
    this.#adaptPoles(this.#zeroEstimate + difference);
    this.#adaptZeros(difference);
    const poleEstimate = ((this.#pole1 * reconstructed) >> 15) + ((this.#pole2 * this.#reconstructed) >> 15);
    this.#estimate = limit(poleEstimate + this.#zeroEstimate, 32_767);
    this.#reconstructed = reconstructed;
  }

  #adaptPoles(partial: number): void {
    const sign1 = ((partial ^ this.#partial1) >> 31) | 1;
    const sign2 = ((partial ^ this.#partial2) >> 31) | 1;
    this.#pole2 = limit((limit((-4 * sign1 * this.#pole1) | 0, 32_767) >> 7) + 128 * sign2 + ((this.#pole2 * 127) >> 7), 12_288);
    this.#pole1 = limit(192 * sign1 + ((this.#pole1 * 255) >> 8), 15_360 - this.#pole2);
    this.#partial2 = this.#partial1;
    this.#partial1 = partial;
  }

  #adaptZeros(difference: number): void {
    const step = difference === 0 ? 0 : 128;
    let estimate = 0;
    let newer = difference;
    for (let index = 0; index < ZERO_COUNT; index++) {
      const older = this.#differences[index] as number;
      const zero = (((this.#zeros[index] as number) * 255) >> 8) + Math.imul(step, ((difference ^ older) >> 31) | 1);
      this.#zeros[index] = zero;
      this.#differences[index] = newer;
      estimate += (zero * newer) >> 14;
      newer = older;
    }
    this.#zeroEstimate = estimate;
  }
}
