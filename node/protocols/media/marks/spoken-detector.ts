// Finds spoken marks in one stream of audio at 8 kHz. It correlates the spectrogram of the latest 200 ms with that of each
// syllable. Only the lowest harmonics of the voice are used, because they survive codecs and noise suppression.

import { decodeG711 } from '../codec/g711.ts';
import { type HeardMark, SAMPLES_PER_MS, SPOKEN_SYLLABLES, SYLLABLE_MS, spokenMarkOf } from './format.ts';
import { SYLLABLES } from './syllables.ts';
import { BLOCK_MS, BLOCK_SAMPLES } from './tone-bank.ts';

/** The default tone of 400 Hz and its harmonic are left out. */
const BINS_HZ = [250, 300, 350, 450, 500, 550, 600, 650, 700, 750, 850, 900];
const BIN_COUNT = BINS_HZ.length;
const DECIMATION = 4;
const DECIMATED_SAMPLES = BLOCK_SAMPLES / DECIMATION;
const SYLLABLE_BLOCKS = SYLLABLE_MS / BLOCK_MS;
const CELL_COUNT = SYLLABLE_BLOCKS * BIN_COUNT;
/** A match waits this long for a better one, because the sound before a mark can pass for its first syllable. */
const WAIT_BLOCKS = 1.5 * SYLLABLE_BLOCKS;
/** A power of two that holds the ends of all syllables of a mark. */
const RING_BLOCKS = 32;
const RING_MASK = RING_BLOCKS - 1;
/** Other speech can resemble one syllable this much, but not three in a row. The worst alignment of a clean one has 0.78. */
const CORRELATION_MIN = { each: 0.65, mean: 0.75 };

const COEFFICIENTS = Float32Array.from({ length: 2 * BIN_COUNT * DECIMATED_SAMPLES }, (_, index) => {
  const pair = index >> 1;
  const hz = BINS_HZ[Math.floor(pair / DECIMATED_SAMPLES)] as number;
  const radians = (2 * Math.PI * hz * DECIMATION * (pair % DECIMATED_SAMPLES)) / (1000 * SAMPLES_PER_MS);
  return index % 2 === 0 ? Math.cos(radians) : Math.sin(radians);
});
const decimated = new Int32Array(DECIMATED_SAMPLES);

/** Moves the spectrogram on by the block that begins at `start`, or by silence if `samples` is null. */
function appendBlock(spectrogram: Float32Array, samples: Int16Array | null, start: number): void {
  const into = CELL_COUNT - BIN_COUNT;
  spectrogram.copyWithin(0, BIN_COUNT).fill(0, into);
  if (samples === null) return;
  for (let index = 0, at = start; index < DECIMATED_SAMPLES; index++, at += DECIMATION)
    decimated[index] = (samples[at] as number) + (samples[at + 1] as number) + (samples[at + 2] as number) + (samples[at + 3] as number);
  for (let bin = 0, coefficient = 0; bin < BIN_COUNT; bin++) {
    let real = 0;
    let imaginary = 0;
    for (let index = 0; index < DECIMATED_SAMPLES; index++) {
      real += (decimated[index] as number) * (COEFFICIENTS[coefficient++] as number);
      imaginary += (decimated[index] as number) * (COEFFICIENTS[coefficient++] as number);
    }
    spectrogram[into + bin] = Math.sqrt(real * real + imaginary * imaginary);
  }
}

/** Returns the Euclidean norm of the deviations from the mean. */
function spreadOf(spectrogram: Float32Array): number {
  let sum = 0;
  let squares = 0;
  for (let cell = 0; cell < CELL_COUNT; cell++) {
    const amplitude = spectrogram[cell] as number;
    sum += amplitude;
    squares += amplitude * amplitude;
  }
  return Math.sqrt(Math.max(1, squares - (sum * sum) / CELL_COUNT));
}

interface Template {
  /** The spectrogram with a mean of 0 and a norm of 1. */
  readonly cells: Float32Array;
  readonly spread: number;
}

function templateOf(samples: Int16Array): Template {
  const spectrogram = new Float32Array(CELL_COUNT);
  for (let start = 0; start < samples.length; start += BLOCK_SAMPLES) appendBlock(spectrogram, samples, start);
  const mean = spectrogram.reduce((sum, amplitude) => sum + amplitude) / CELL_COUNT;
  const spread = spreadOf(spectrogram);
  return { cells: spectrogram.map((amplitude) => (amplitude - mean) / spread), spread };
}

let sharedTemplates: readonly Template[] | undefined;

/** The first call blocks the thread for about as long as a packet lasts, so it should precede the media. */
export function loadTemplates(): readonly Template[] {
  sharedTemplates ??= SYLLABLES.map(({ PCMU }) => templateOf(decodeG711('PCMU', Buffer.from(PCMU, 'base64'))));
  return sharedTemplates;
}

export class SpokenMarkDetector {
  readonly #onMark: (mark: HeardMark) => void;
  readonly #templates: readonly Template[];
  readonly #spectrogram = new Float32Array(CELL_COUNT);
  /** Rings by block, for the syllable that best fits the audio that ends there. */
  readonly #syllables = new Uint8Array(RING_BLOCKS);
  readonly #correlations = new Float32Array(RING_BLOCKS);
  readonly #gains = new Float32Array(RING_BLOCKS);
  /** A bit for each block of the spectrogram that has sound. */
  #soundBits = 0;
  #block = 0;
  #best: { readonly mark: HeardMark; readonly block: number; readonly correlation: number } | null = null;

  constructor(onMark: (mark: HeardMark) => void) {
    this.#templates = loadTemplates();
    this.#onMark = onMark;
  }

  /** A block that is known to hold no speech counts as silence, which saves its analysis. */
  addBlock(samples: Int16Array, start: number, atMs: number, mayBeSpeech: boolean): void {
    const block = this.#block++;
    if (this.#best !== null && block - this.#best.block >= WAIT_BLOCKS) {
      this.#onMark(this.#best.mark);
      this.#best = null;
    }
    if (mayBeSpeech || this.#soundBits !== 0) appendBlock(this.#spectrogram, mayBeSpeech ? samples : null, start);
    this.#soundBits = ((this.#soundBits << 1) | Number(mayBeSpeech)) & (2 ** SYLLABLE_BLOCKS - 1);
    this.#correlations[block & RING_MASK] = 0;
    // Every syllable has sound in both of its halves.
    const halfBits = 2 ** (SYLLABLE_BLOCKS / 2);
    if (this.#soundBits < halfBits || this.#soundBits % halfBits === 0) return;
    this.#matchSyllable(block & RING_MASK);
    this.#matchMark(block, atMs);
  }

  #matchSyllable(at: number): void {
    const spectrogram = this.#spectrogram;
    const spread = spreadOf(spectrogram);
    for (let syllable = 0; syllable < this.#templates.length; syllable++) {
      const { cells, spread: sentSpread } = this.#templates[syllable] as Template;
      let product = 0;
      for (let cell = 0; cell < CELL_COUNT; cell++) product += (cells[cell] as number) * (spectrogram[cell] as number);
      if (product / spread <= (this.#correlations[at] as number)) continue;
      this.#syllables[at] = syllable;
      this.#correlations[at] = product / spread;
      this.#gains[at] = spread / sentSpread;
    }
  }

  #matchMark(block: number, atMs: number): void {
    if ((this.#correlations[block & RING_MASK] as number) < CORRELATION_MIN.each) return;
    const ends = Array.from({ length: SPOKEN_SYLLABLES }, (_, age) => (block - age * SYLLABLE_BLOCKS) & RING_MASK).reverse();
    const valuesOf = (ring: Float32Array | Uint8Array): number[] => ends.map((at) => ring[at] as number);
    const correlations = valuesOf(this.#correlations);
    const meanCorrelation = correlations.reduce((sum, each) => sum + each) / SPOKEN_SYLLABLES;
    if (Math.min(...correlations) < CORRELATION_MIN.each || meanCorrelation < (this.#best?.correlation ?? CORRELATION_MIN.mean)) return;
    const onsetMs = atMs + BLOCK_MS - SPOKEN_SYLLABLES * SYLLABLE_MS;
    const gain = Math.max(...valuesOf(this.#gains));
    const mark = { ...spokenMarkOf(valuesOf(this.#syllables)), onsetMs, gain, dropoutRatio: 0, noiseRatio: 0, clippedRatio: 0 };
    this.#best = { mark, block, correlation: meanCorrelation };
  }
}
