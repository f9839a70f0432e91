// Finds speaker marks in one stream of audio at 8 kHz. After each block, it notes which tones stand out in the last
// symbol's time, and looks the last eight symbols up in the codebook. A match is followed until its alignment is best,
// and is then checked against the amplitudes, which also give its onset and its condition. All limits but the noise floor
// are ratios, so the mixer's gain does not matter.

import { Codebook } from './codebook.ts';
import { GUARD_MS, type HeardMark, MARK_AMPLITUDE, markAt, SAMPLES_PER_MS, SYMBOL_COUNT, SYMBOL_MS, TONE_COUNT } from './format.ts';
import { amplitudeBesideTone, clippedSamples } from './level.ts';
import { SpokenMarkDetector } from './spoken-detector.ts';
import { AMPLITUDE_MIN, BLOCK_MS, BLOCK_SAMPLES, measureTones } from './tone-bank.ts';

const SYMBOL_BLOCKS = SYMBOL_MS / BLOCK_MS;
const MARK_BLOCKS = SYMBOL_COUNT * SYMBOL_BLOCKS;
/** A power of two that holds a mark and the blocks around it. */
const RING_BLOCKS = 32;
const RING_MASK = RING_BLOCKS - 1;

/** A tone stands out if it has this share of the strongest tone, and this multiple of the mean of all. */
const PEAK_SHARE_MIN = 0.4;
const MEAN_MULTIPLE_MIN = 1.8;
/** A mark with this share of the energy on all tones is alone, and may be damaged. */
const ALONE_SHARE_MIN = 0.6;
/** Overlapping marks offer many tones to choose from, so each of their symbols must have this share of the median one. */
const OVERLAPPED_SYMBOL_MIN = 0.7;
const OVERLAPPED_SHARE_MIN = 0.22;
/** The tones of a mark are equally loud, unlike those of speech and music. This limits the ratio to the median, but one may be lost. */
const SYMBOL_PEAK_MIN = 0.3;
/** A dropout takes at least this much of one block, or of two adjacent ones together. */
const DROPOUT_BLOCKS = { min: 0.7, max: 1.1 };
/** Speech codecs at low bitrates make all tones waver. Deficits up to `deficitMax` measure that, and raise the limit. */
const WAVERING = { deficitMax: 0.45, weight: 4 };
/**
 * GSM takes most of a symbol to follow a new tone, which looks like a dropout. Unlike loss, it also makes the strongest four
 * symbols unequal. If they differ by this factor, only silence counts as a dropout.
 */
const DISTORTED_SPREAD = 1.1;
/** Silence is this share of a mark's level. The more unequal its symbols are, the deeper are the dips of the codec. */
const silentShareAt = (spread: number): number => Math.max(0.03, 0.3 / spread ** 4);
const HALF_BLOCK = BLOCK_SAMPLES / 2;
/** A block with a lower amplitude holds no spoken mark. */
const SPEECH_AMPLITUDE_MIN = 24;
/** White noise with the power of a tone gives the other tones this median amplitude, relative to that tone. */
const NOISE_AMPLITUDE = Math.sqrt((2 * Math.LN2) / BLOCK_SAMPLES);
/** No harmonic of a syllable reaches this amplitude at the frequency of a tone. */
const TONE_AMPLITUDE_MIN = MARK_AMPLITUDE / 2;
/** With less gain, the tones did not reach full scale, and a gain control has only overshot at their onset. */
const CLIPPING_GAIN_MIN = 1.5;

let sharedCodebook: Codebook | undefined;
const symbolSums = new Int32Array(TONE_COUNT);
const toneSets = new Uint16Array(SYMBOL_COUNT);
/** The fraction of its tone that each block of a mark lacks. */
const deficits = new Float64Array(MARK_BLOCKS);
const blockAmplitudes = new Uint16Array(TONE_COUNT);
const perSymbol = new Float64Array(SYMBOL_COUNT);

/** The first call blocks the thread for some tens of milliseconds, so it should precede the media. */
export function loadCodebook(): Codebook {
  sharedCodebook ??= new Codebook();
  return sharedCodebook;
}

function missingBlocks(): number {
  let wavering = 0;
  for (const deficit of deficits) if (deficit <= WAVERING.deficitMax) wavering += deficit / MARK_BLOCKS;
  const limit = Math.min(DROPOUT_BLOCKS.max, DROPOUT_BLOCKS.min + WAVERING.weight * wavering);
  let missing = 0;
  let dropout = 0;
  for (let index = 1; index < MARK_BLOCKS; index++) {
    const deficit = deficits[index] as number;
    if (deficit > 0 && deficit + Math.max(deficits[index - 1] as number, deficits[index + 1] as number) >= limit) dropout += deficit;
    else if (dropout > 0) {
      // Mixers lose whole frames, and other speakers fill a part of the gap.
      missing += Math.max(1, dropout);
      dropout = 0;
    }
  }
  return missing;
}

export class MarkDetector {
  readonly #onMark: (mark: HeardMark) => void;
  readonly #codebook: Codebook;
  readonly #spoken: SpokenMarkDetector;
  /** Rings by block: the amplitude of each tone, the tones of the symbol that ends there, the arrival time, and the clipping. */
  readonly #amplitudes = new Uint16Array(RING_BLOCKS * TONE_COUNT);
  readonly #toneSets = new Uint16Array(RING_BLOCKS);
  readonly #arrivalsMs = new Float64Array(RING_BLOCKS);
  readonly #clippedSamples = new Uint8Array(RING_BLOCKS);
  /** The amplitude in each half of a block. At any alignment, a lost packet silences a whole half. */
  readonly #halves = new Uint16Array(2 * RING_BLOCKS);
  /** The number of the next block. */
  #block = 0;
  #partial: Int16Array | undefined;
  #partialCount = 0;
  /** The marks that matched one block ago. */
  #candidates: number[] | null = null;
  /** Recent reports, because a damaged mark can have two best alignments. */
  #reported: { readonly mark: number; readonly first: number }[] = [];

  constructor(onMark: (mark: HeardMark) => void) {
    this.#onMark = onMark;
    this.#codebook = loadCodebook();
    this.#spoken = new SpokenMarkDetector(onMark);
  }

  /** Appends `count` samples, of which the first arrived at `atMs`. */
  push(samples: Int16Array, count: number, atMs: number): void {
    for (let at = 0; at < count;) {
      const blockMs = atMs + (at - this.#partialCount) / SAMPLES_PER_MS;
      const taken = Math.min(BLOCK_SAMPLES - this.#partialCount, count - at);
      if (taken === BLOCK_SAMPLES) this.#addBlock(samples, at, blockMs);
      else {
        this.#partial ??= new Int16Array(BLOCK_SAMPLES);
        this.#partial.set(samples.subarray(at, at + taken), this.#partialCount);
        this.#partialCount = (this.#partialCount + taken) % BLOCK_SAMPLES;
        if (this.#partialCount === 0) this.#addBlock(this.#partial, 0, blockMs);
      }
      at += taken;
    }
  }

  #addBlock(samples: Int16Array, start: number, atMs: number): void {
    const block = this.#block++;
    const peak = measureTones(samples, start, this.#amplitudes, (block & RING_MASK) * TONE_COUNT);
    const firstHalf = amplitudeBesideTone(samples, start, HALF_BLOCK);
    const secondHalf = amplitudeBesideTone(samples, start + HALF_BLOCK, HALF_BLOCK);
    this.#halves[2 * (block & RING_MASK)] = firstHalf;
    this.#halves[2 * (block & RING_MASK) + 1] = secondHalf;
    const mayBeSpeech = peak < TONE_AMPLITUDE_MIN && Math.max(firstHalf, secondHalf) >= SPEECH_AMPLITUDE_MIN;
    this.#spoken.addBlock(samples, start, atMs, mayBeSpeech);
    this.#clippedSamples[block & RING_MASK] = clippedSamples(samples, start, BLOCK_SAMPLES);
    this.#arrivalsMs[block & RING_MASK] = atMs;
    this.#toneSets[block & RING_MASK] = this.#strongTones(block + 1 - SYMBOL_BLOCKS);
    const first = block + 1 - MARK_BLOCKS;
    const earlier = this.#candidates;
    this.#candidates = this.#match(first);
    if (earlier === null) return;
    for (const mark of earlier) {
      if (this.#score(mark, first) <= this.#score(mark, first - 1)) this.#judge(mark, first - 1);
      else if (!this.#candidates?.includes(mark)) this.#candidates = [...(this.#candidates ?? []), mark];
    }
  }

  #amplitude(block: number, tone: number): number {
    return this.#amplitudes[(block & RING_MASK) * TONE_COUNT + tone] as number;
  }

  #symbolSum(block: number, tone: number): number {
    return this.#amplitude(block, tone) + this.#amplitude(block + 1, tone) + this.#amplitude(block + 2, tone);
  }

  #symbolPeak(block: number, tone: number): number {
    return Math.max(this.#amplitude(block, tone), this.#amplitude(block + 1, tone), this.#amplitude(block + 2, tone));
  }

  #tone(mark: number, symbol: number): number {
    return this.#codebook.tones[mark * SYMBOL_COUNT + symbol] as number;
  }

  /** Returns a bit for each tone that stands out in the symbol that begins at `block`. */
  #strongTones(block: number): number {
    let total = 0;
    let peak = 0;
    for (let tone = 0; tone < TONE_COUNT; tone++) {
      const sum = this.#symbolSum(block, tone);
      symbolSums[tone] = sum;
      total += sum;
      peak = Math.max(peak, sum);
    }
    const threshold = Math.max(SYMBOL_BLOCKS * AMPLITUDE_MIN, PEAK_SHARE_MIN * peak, (MEAN_MULTIPLE_MIN * total) / TONE_COUNT) | 0;
    if (peak < threshold) return 0;
    let set = 0;
    for (let tone = 0; tone < TONE_COUNT; tone++) if ((symbolSums[tone] as number) >= threshold) set |= 1 << tone;
    return set;
  }

  /** Here and below, `first` is the block in which the mark's first symbol begins. */
  #match(first: number): number[] | null {
    let emptyCount = 0;
    for (let symbol = 0; symbol < SYMBOL_COUNT; symbol++) {
      const set = this.#toneSets[(first + (symbol + 1) * SYMBOL_BLOCKS - 1) & RING_MASK] as number;
      if (set === 0 && ++emptyCount > 1) return null;
      toneSets[symbol] = set;
    }
    return this.#codebook.match(toneSets);
  }

  #score(mark: number, first: number): number {
    let sum = 0;
    for (let symbol = 0; symbol < SYMBOL_COUNT; symbol++) sum += this.#symbolSum(first + symbol * SYMBOL_BLOCKS, this.#tone(mark, symbol));
    return sum;
  }

  #judge(mark: number, first: number): void {
    if (this.#reported.some((each) => each.mark === mark && first - each.first <= SYMBOL_BLOCKS)) return;
    for (let symbol = 0; symbol < SYMBOL_COUNT; symbol++)
      perSymbol[symbol] = this.#symbolPeak(first + symbol * SYMBOL_BLOCKS, this.#tone(mark, symbol));
    const level = perSymbol.sort()[SYMBOL_COUNT / 2] as number;
    if ((perSymbol[1] as number) < SYMBOL_PEAK_MIN * level || level < SYMBOL_PEAK_MIN * (perSymbol[SYMBOL_COUNT - 1] as number)) return;
    const share = this.#energyShare(mark, first);
    const spread = (perSymbol[SYMBOL_COUNT - 2] as number) / (perSymbol[2] as number);
    const isDistorted = (perSymbol[SYMBOL_COUNT - 1] as number) > DISTORTED_SPREAD * level;
    const dropoutRatioMax = isDistorted ? this.#silentRatio(first, silentShareAt(spread) * level) : 1;
    const dropoutRatio = Math.min(this.#dropoutRatio(mark, first, level), dropoutRatioMax);
    if (share < ALONE_SHARE_MIN && (share < OVERLAPPED_SHARE_MIN || !this.#isComplete(mark, first, level))) return;
    this.#reported = this.#reported.filter((each) => first - each.first <= SYMBOL_BLOCKS);
    this.#reported.push({ mark, first });
    const { meeting, slot } = markAt(mark);
    const gain = level / MARK_AMPLITUDE;
    const noiseRatio = this.#noiseAmplitude(first) / (NOISE_AMPLITUDE * level);
    // Only the guard tone is low enough to keep its flat tops when a wideband mix is resampled.
    const clippedRatio = gain < CLIPPING_GAIN_MIN ? 0 : (this.#clippedSamples[(first - 2) & RING_MASK] as number) / BLOCK_SAMPLES;
    this.#onMark({ meeting, slot, onsetMs: this.#onsetMs(mark, first), gain, dropoutRatio, noiseRatio, clippedRatio });
  }

  /** Noise is on most tones in most symbols, unlike speech, other marks and the clicks of dropouts. */
  #noiseAmplitude(first: number): number {
    for (let symbol = 0; symbol < SYMBOL_COUNT; symbol++) {
      for (let tone = 0; tone < TONE_COUNT; tone++) blockAmplitudes[tone] = this.#amplitude(first + symbol * SYMBOL_BLOCKS + 1, tone);
      perSymbol[symbol] = blockAmplitudes.sort()[TONE_COUNT >> 1] as number;
    }
    return perSymbol.sort()[SYMBOL_COUNT / 4] as number;
  }

  /** Each symbol has the same weight, so that a few loud ones cannot carry the others. */
  #energyShare(mark: number, first: number): number {
    let shares = 0;
    for (let symbol = 0; symbol < SYMBOL_COUNT; symbol++) {
      const block = first + symbol * SYMBOL_BLOCKS;
      const own = this.#symbolSum(block, this.#tone(mark, symbol));
      let total = 1;
      for (let tone = 0; tone < TONE_COUNT; tone++) {
        const sum = this.#symbolSum(block, tone);
        total += sum * sum;
      }
      shares += (own * own) / total;
    }
    return shares / SYMBOL_COUNT;
  }

  /** At any alignment, the middle block of a symbol holds nothing but its tone. */
  #isComplete(mark: number, first: number, level: number): boolean {
    for (let symbol = 0; symbol < SYMBOL_COUNT; symbol++)
      if (this.#amplitude(first + symbol * SYMBOL_BLOCKS + 1, this.#tone(mark, symbol)) < OVERLAPPED_SYMBOL_MIN * level) return false;
    return true;
  }

  /** A block at the edge of a symbol may hold the adjacent tone instead. The outermost blocks may hold the guard tone. */
  #dropoutRatio(mark: number, first: number, markLevel: number): number {
    for (let index = 1; index < MARK_BLOCKS - 1; index++) {
      const symbol = Math.floor(index / SYMBOL_BLOCKS);
      const tone = this.#tone(mark, symbol);
      const adjacent = this.#tone(mark, symbol + (index % SYMBOL_BLOCKS) - 1);
      const amplitude = this.#amplitude(first + index, tone) + (adjacent === tone ? 0 : this.#amplitude(first + index, adjacent));
      // A filter or a codec may weaken one tone as a whole.
      const peak = this.#symbolPeak(first + symbol * SYMBOL_BLOCKS, tone);
      const level = peak < SYMBOL_PEAK_MIN * markLevel ? markLevel : Math.min(peak, markLevel);
      deficits[index] = Math.max(0, 1 - amplitude / level);
    }
    return missingBlocks() / (MARK_BLOCKS - 2);
  }

  /** Each gap may also cover a part of the halves beside it. */
  #silentRatio(first: number, silentAmplitude: number): number {
    let silentHalves = 0;
    let wasSilent = false;
    for (let half = 2 * first; half < 2 * (first + MARK_BLOCKS); half++) {
      const isSilent = (this.#halves[half & (2 * RING_BLOCKS - 1)] as number) < silentAmplitude;
      if (isSilent) silentHalves += wasSilent ? 1 : 2;
      wasSilent = isSilent;
    }
    return silentHalves / (2 * MARK_BLOCKS);
  }

  /** The score is a triangle around the true alignment, and the median arrival disregards jitter. */
  #onsetMs(mark: number, first: number): number {
    const before = this.#score(mark, first - 1);
    const after = this.#score(mark, first + 1);
    const slope = Math.max(1, this.#score(mark, first) - Math.min(before, after));
    const shiftBlocks = Math.max(-1, Math.min(1, (after - before) / (2 * slope)));
    for (let symbol = 0; symbol < SYMBOL_COUNT; symbol++)
      perSymbol[symbol] = (this.#arrivalsMs[(first + symbol * SYMBOL_BLOCKS) & RING_MASK] as number) - symbol * SYMBOL_MS;
    return (perSymbol.sort()[SYMBOL_COUNT / 2] as number) + shiftBlocks * BLOCK_MS - GUARD_MS;
  }
}
