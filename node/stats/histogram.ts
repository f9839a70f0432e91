// Mergeable histograms in the layout and wire format of HdrHistogram (V2: zig-zag LEB128-64b9B, uncompressed), readable
// by hdr-histogram-js. Values are thousandths of the metric's unit (microseconds for milliseconds) from 1 to 3.6e9 (one
// hour), with 3 significant digits, so the relative error is at most 1/2048. Counters are allocated on first use in
// pages of 256, because 2,000 dense series would take at least 190 MB per worker.
//
// Bytes, bits and ratios need a wider range. A value above the range, or between two thousandths, is counted a second
// time in a layer with the same layout and a different scale (HdrHistogram's conversion ratio). A reader subtracts
// their counts from the ordinary ones.
//
// hdr-histogram-js itself is too slow (measured on a 2 GHz x86 with 300 values per histogram): recording takes 45 ns
// against 12 ns here, and decoding and adding takes 28 us against 3.2 us including validation. A coordinator that
// merges 20 series from each of 700 nodes per second would need 0.40 cores against 0.045, and the library's dense
// counters take 94 kB per series. Tools and tests still use it to read this encoding.

import { assert } from '../base/assert.ts';

/** Significant decimal digits. 2048 sub-buckets is the smallest power of two that resolves single units up to 2 x 10^3. */
const DIGITS = 3;
const SUB_BUCKET_BITS = 11;
const SUB_BUCKET_HALF_BITS = SUB_BUCKET_BITS - 1;
const SUB_BUCKET_HALF = 1 << SUB_BUCKET_HALF_BITS;
const SUB_BUCKET_MASK = (1 << SUB_BUCKET_BITS) - 1;
/** One hour in microseconds. Must stay below 2^32, because the bucket is found with a 32-bit count of leading zeros. */
const HIGHEST_UNITS = 3_600_000_000;
/** Thousandths per unit of the metric: milliseconds are stored as whole microseconds. */
export const UNITS_PER_VALUE = 1000;

const PAGE_BITS = 8;
const PAGE_SLOTS = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_SLOTS - 1;
const SLOTS = indexOf(HIGHEST_UNITS) + 1;
const PAGES = Math.ceil(SLOTS / PAGE_SLOTS);

/**
 * The step of each layer in thousandths. The first layer is for ratios down to 1e-6, and the others are for sizes up to
 * 1e19. These powers of two leave at least 1024 steps at the lower end of a layer, so its precision matches the
 * ordinary range.
 */
const LAYER_SCALES = [2 ** -21, 2 ** 21, 2 ** 42] as const;
const HIGHEST_LAYERED = HIGHEST_UNITS * LAYER_SCALES[2];
/** Sums and extremes are multiples of this value. It is a power of two, so addition is exact in any order. */
const FINEST_UNITS = 2 ** -20;

const COOKIE = 0x1c849313;
const HEADER_BYTES = 40;
/** Longest LEB128-64b9B word. */
const WORD_BYTES_MAX = 9;

type Pages = (Float64Array | undefined)[];

/** Counts by value. The histogram is mutable because recording is a worker's hottest path. Merging is exact in any order. */
export interface Histogram {
  /** The counts of all values. A layered value is counted at the nearest ordinary position. */
  readonly pages: Pages;
  /** Indexed like LAYER_SCALES; null until a value needs a layer. */
  layers: (Pages | undefined)[] | null;
  count: number;
  sumUnits: number;
  minUnits: number;
  maxUnits: number;
}

const createPages = (): Pages => new Array<Float64Array | undefined>(PAGES).fill(undefined);

export function createHistogram(): Histogram {
  return {
    pages: createPages(),
    layers: null,
    count: 0,
    sumUnits: 0,
    minUnits: Number.POSITIVE_INFINITY,
    maxUnits: 0,
  };
}

function indexOf(units: number): number {
  const bucket = 32 - SUB_BUCKET_BITS - Math.clz32(units | SUB_BUCKET_MASK);
  return (bucket << SUB_BUCKET_HALF_BITS) + (units >>> bucket);
}

/** Returns the number of distinct values that share a counter. */
function widthAt(index: number): number {
  return index < 2 * SUB_BUCKET_HALF ? 1 : 1 << ((index >> SUB_BUCKET_HALF_BITS) - 1);
}
function lowestAt(index: number): number {
  return index < 2 * SUB_BUCKET_HALF ? index : ((index & (SUB_BUCKET_HALF - 1)) + SUB_BUCKET_HALF) * widthAt(index);
}

/** A counter is read as its midpoint, because either end would bias all values. */
const middleAt = (index: number): number => lowestAt(index) + Math.floor((widthAt(index) - 1) / 2);

/** Returns the ordinary counter that also holds the values of a layer's counter. */
const ordinaryIndex = (layer: number, index: number): number =>
  indexOf(Math.min(HIGHEST_UNITS, Math.round(lowestAt(index) * LAYER_SCALES[layer]!)));

/** Zeroed pages of released histograms. Their memory is outside V8's heap, so the garbage collector would free it only very late. */
const freePages: Float64Array[] = [];
/** 8 MB, which is more than one merged group or one timeline point needs. */
const FREE_PAGES_MAX = 4096;

function pageOf(pages: Pages, index: number): Float64Array {
  const number = index >> PAGE_BITS;
  const page = pages[number];
  if (page !== undefined) return page;
  const created = freePages.pop() ?? new Float64Array(PAGE_SLOTS);
  pages[number] = created;
  return created;
}

function layerOf(histogram: Histogram, layer: number): Pages {
  histogram.layers ??= LAYER_SCALES.map(() => undefined);
  const found = histogram.layers[layer];
  if (found !== undefined) return found;
  const created = createPages();
  histogram.layers[layer] = created;
  return created;
}

/** Converts a value or a sum to thousandths. Above 2^31, a double that was converted from the metric's unit has no finer resolution. */
export function toUnits(value: number): number {
  const units = value * UNITS_PER_VALUE;
  return units < 2 ** 31 ? Math.round(units / FINEST_UNITS) * FINEST_UNITS : Math.round(units);
}

function countAt(histogram: Histogram, index: number, units: number): void {
  const page = histogram.pages[index >> PAGE_BITS] ?? pageOf(histogram.pages, index);
  page[index & PAGE_MASK]! += 1;
  histogram.count += 1;
  histogram.sumUnits += units;
  if (units < histogram.minUnits) histogram.minUnits = units;
  if (units > histogram.maxUnits) histogram.maxUnits = units;
}

/**
 * Records one value in the metric's unit. Returns false if the value is out of range; it is then counted at the nearest
 * end of the ordinary range.
 */
export function recordInHistogram(histogram: Histogram, value: number): boolean {
  const units = Math.round(value * UNITS_PER_VALUE);
  // The comparison is written so that NaN is also out of range.
  if (units >= 0 && units <= HIGHEST_UNITS) {
    countAt(histogram, indexOf(units), units);
    return true;
  }
  if (units > HIGHEST_UNITS && units <= HIGHEST_LAYERED) {
    recordInLayer(histogram, units <= HIGHEST_UNITS * LAYER_SCALES[1] ? 1 : 2, units);
    return true;
  }
  const end = units > 0 ? HIGHEST_UNITS : 0;
  countAt(histogram, indexOf(end), end);
  return false;
}

/**
 * Like `recordInHistogram`, but resolves values between two thousandths if rounding would lose precision. Times do not use
 * it, because nothing is measured below a microsecond and counting every short time twice is expensive.
 */
export function recordHighPrecision(histogram: Histogram, value: number): boolean {
  const units = toUnits(value);
  if (!(units > 0 && Math.abs(units - Math.round(units)) > units / (2 * SUB_BUCKET_HALF))) return recordInHistogram(histogram, value);
  recordInLayer(histogram, 0, units);
  return true;
}

function recordInLayer(histogram: Histogram, layer: number, units: number): void {
  const index = indexOf(Math.round(units / LAYER_SCALES[layer]!));
  pageOf(layerOf(histogram, layer), index)[index & PAGE_MASK]! += 1;
  countAt(histogram, ordinaryIndex(layer, index), units);
}

/** Clears the counts but keeps the pages, because a series usually covers the same range in the next second. */
export function resetHistogram(histogram: Histogram): void {
  for (const page of histogram.pages) page?.fill(0);
  histogram.layers = null;
  histogram.count = 0;
  histogram.sumUnits = 0;
  histogram.minUnits = Number.POSITIVE_INFINITY;
  histogram.maxUnits = 0;
}

/** Empties a histogram that is no longer needed, and makes its pages available for reuse. */
export function releaseHistogram(histogram: Histogram): void {
  resetHistogram(histogram);
  for (const page of histogram.pages) if (page !== undefined && freePages.length < FREE_PAGES_MAX) freePages.push(page);
  histogram.pages.fill(undefined);
}

function mergePages(into: Pages, from: Pages): void {
  for (let number = 0; number < from.length; number++) {
    const page = from[number];
    if (page === undefined) continue;
    const target = pageOf(into, number << PAGE_BITS);
    for (let slot = 0; slot < PAGE_SLOTS; slot++) target[slot]! += page[slot]!;
  }
}

export function mergeHistograms(into: Histogram, from: Histogram): void {
  mergePages(into.pages, from.pages);
  from.layers?.forEach((pages, layer) => {
    if (pages !== undefined) mergePages(layerOf(into, layer), pages);
  });
  into.count += from.count;
  into.sumUnits += from.sumUnits;
  if (from.minUnits < into.minUnits) into.minUnits = from.minUnits;
  if (from.maxUnits > into.maxUnits) into.maxUnits = from.maxUnits;
}

/** Calls `visit(index, count)` for every non-zero counter in ascending order, until it returns false. */
function walkPages(pages: Pages, visit: (index: number, count: number) => unknown): void {
  for (let number = 0; number < pages.length; number++) {
    const page = pages[number];
    if (page === undefined) continue;
    for (let slot = 0; slot < PAGE_SLOTS; slot++) {
      if (page[slot]! > 0 && visit((number << PAGE_BITS) + slot, page[slot]!) === false) return;
    }
  }
}

/** Merges the ordinary and the layered counts into one ascending list in which each value is counted once. */
function layeredCounts({ pages, layers }: Histogram): { readonly units: number; readonly count: number }[] {
  const counts: { units: number; count: number }[] = [];
  const layered = new Map<number, number>();
  layers?.forEach((layerPages, layer) => {
    walkPages(layerPages ?? [], (index, count) => {
      counts.push({ units: middleAt(index) * LAYER_SCALES[layer]!, count });
      const ordinary = ordinaryIndex(layer, index);
      layered.set(ordinary, (layered.get(ordinary) ?? 0) + count);
    });
  });
  walkPages(pages, (index, count) => {
    const rest = count - (layered.get(index) ?? 0);
    if (rest > 0) counts.push({ units: middleAt(index), count: rest });
  });
  return counts.sort((left, right) => left.units - right.units);
}

/** Calls `visit` with the value (in thousandths) and the count of every non-zero counter in ascending order, until it returns false. */
export function forEachCount(histogram: Histogram, visit: (units: number, count: number) => unknown): void {
  if (histogram.layers === null) walkPages(histogram.pages, (index, count) => visit(middleAt(index), count));
  else layeredCounts(histogram).every(({ units, count }) => visit(units, count) !== false);
}

function unitsAtRank(pages: Pages, rank: number): number {
  let seen = 0;
  for (let number = 0; number < pages.length; number++) {
    const page = pages[number];
    if (page === undefined) continue;
    for (let slot = 0; slot < PAGE_SLOTS; slot++) {
      seen += page[slot]!;
      if (seen >= rank) return middleAt((number << PAGE_BITS) + slot);
    }
  }
  return Number.POSITIVE_INFINITY;
}

/**
 * Returns the smallest recorded value (in the metric's unit, to 3 digits) that `percentile` percent of all values do
 * not exceed. Returns 0 for an empty histogram.
 */
export function valueAtPercentile(histogram: Histogram, percentile: number): number {
  if (histogram.count === 0) return 0;
  // The small subtraction cancels the rounding error of the product, as in HdrHistogram: p99 of 100 values is the 99th,
  // not the 100th.
  const targetRank = Math.ceil((Math.min(percentile, 100) / 100) * histogram.count - 1e-9 * histogram.count);
  // The minimum and the maximum are known exactly.
  if (targetRank <= 1) return histogram.minUnits / UNITS_PER_VALUE;
  let seen = 0;
  let found = histogram.maxUnits;
  if (targetRank < histogram.count && histogram.layers === null) {
    found = unitsAtRank(histogram.pages, targetRank);
  } else if (targetRank < histogram.count) {
    for (const { units, count } of layeredCounts(histogram)) {
      seen += count;
      found = units;
      if (seen >= targetRank) break;
    }
  }
  return Math.max(histogram.minUnits, Math.min(found, histogram.maxUnits)) / UNITS_PER_VALUE;
}

export const percentileOrNull = (histogram: Histogram, percentile: number): number | null =>
  histogram.count === 0 ? null : valueAtPercentile(histogram, percentile);

/** A shared buffer for encoding, which grows as needed. Callers receive a copy of the used part. */
let scratch = new Uint8Array(4096);
let scratchAt = 0;

/** Writes a zig-zag word as LEB128-64b9B. Words above 2^32 need arithmetic instead of shifts. */
function putWord(word: number): void {
  let rest = word;
  let bytes = 1;
  while (rest >= 0x80 && bytes < WORD_BYTES_MAX) {
    scratch[scratchAt++] = (rest % 0x80) + 0x80;
    rest = rest <= 0xffffffff ? rest >>> 7 : Math.floor(rest / 0x80);
    bytes += 1;
  }
  scratch[scratchAt++] = rest;
}

function putZeros(count: number): void {
  if (count > 0) putWord(count === 1 ? 0 : count * 2 - 1);
}

/**
 * Encodes a histogram in the uncompressed HdrHistogram V2 format: about 40 bytes, plus one or two for each non-zero
 * counter. Each layer follows as a separate histogram with its own scale.
 */
export function encodeHistogram(histogram: Histogram): Uint8Array {
  const ordinary = encodePages(histogram.pages, 1);
  if (histogram.layers === null) return ordinary;
  return joinBytes([
    ordinary,
    ...histogram.layers.flatMap((pages, layer) => (pages === undefined ? [] : [encodePages(pages, LAYER_SCALES[layer]!)])),
  ]);
}

export function joinBytes(parts: readonly Uint8Array[]): Uint8Array {
  const joined = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    joined.set(part, at);
    at += part.length;
  }
  return joined;
}

function encodePages(pages: Pages, scale: number): Uint8Array {
  const needed =
    HEADER_BYTES + pages.reduce((bytes, page) => bytes + (page === undefined ? 0 : PAGE_SLOTS * WORD_BYTES_MAX), WORD_BYTES_MAX);
  if (scratch.length < needed) scratch = new Uint8Array(needed);
  scratchAt = HEADER_BYTES;
  let zeros = 0;
  for (const page of pages) {
    if (page === undefined) {
      zeros += PAGE_SLOTS;
      continue;
    }
    for (let slot = 0; slot < PAGE_SLOTS; slot++) {
      const count = page[slot]!;
      if (count === 0) {
        zeros += 1;
        continue;
      }
      putZeros(zeros);
      zeros = 0;
      putWord(count * 2);
    }
  }
  const bytes = scratch.slice(0, scratchAt);
  const view = new DataView(bytes.buffer);
  view.setInt32(0, COOKIE);
  view.setInt32(4, bytes.length - HEADER_BYTES);
  view.setInt32(8, 0);
  view.setInt32(12, DIGITS);
  view.setBigInt64(16, 1n);
  view.setBigInt64(24, BigInt(HIGHEST_UNITS));
  view.setFloat64(32, scale);
  return bytes;
}

/** Splits an encoding into the ordinary counts and the layers. Each part is a complete encoded histogram. */
export function splitLayers(bytes: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (let at = 0; at + HEADER_BYTES <= bytes.length;) {
    const end = at + HEADER_BYTES + Math.max(0, new DataView(bytes.buffer, bytes.byteOffset + at).getInt32(4));
    parts.push(bytes.subarray(at, end));
    at = end;
  }
  return parts;
}

const scaleOf = (bytes: Uint8Array): number =>
  bytes.length < HEADER_BYTES ? 0 : new DataView(bytes.buffer, bytes.byteOffset).getFloat64(32);
export const isLayer = (bytes: Uint8Array): boolean => (LAYER_SCALES as readonly number[]).includes(scaleOf(bytes));

type Visit = (index: number, count: number) => void;
/** Returns the visitor for the counters of a layer, given an index of LAYER_SCALES or ORDINARY. */
type VisitOf = (layer: number) => Visit;
const ORDINARY = -1;

/**
 * Visits every non-zero counter, in ascending order within the ordinary counts and within each layer. Returns false as
 * soon as it finds anything that `encodeHistogram` would not have written.
 */
function walk(bytes: Uint8Array, visitOf: VisitOf): boolean {
  if (isOnePart(bytes)) return walkPart(bytes, visitOf(ORDINARY));
  const parts = splitLayers(bytes);
  if (parts.length < 2 || parts.reduce((sum, { length }) => sum + length, 0) !== bytes.length) return false;
  let last = ORDINARY;
  return parts.every((part, number) => {
    const layer = number === 0 ? ORDINARY : (LAYER_SCALES as readonly number[]).indexOf(scaleOf(part));
    if (number > 0 && layer <= last) return false;
    last = layer;
    return walkPart(part, visitOf(layer));
  });
}

function walkPart(bytes: Uint8Array, visit: Visit): boolean {
  const length = unpack(bytes);
  for (let at = 0; at < length; at++) visit(unpackedIndexes[at]!, unpackedCounts[at]!);
  return length >= 0;
}

const int32At = (bytes: Uint8Array, at: number): number =>
  (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;

/**
 * Nearly all histograms have one part. Validating and merging them is much of a coordinator's work, so that path avoids
 * a call per counter.
 */
const isOnePart = (bytes: Uint8Array): boolean => bytes.length >= HEADER_BYTES && int32At(bytes, 4) === bytes.length - HEADER_BYTES;

/** The non-zero counters of the most recently unpacked part. */
const unpackedIndexes = new Int32Array(SLOTS);
const unpackedCounts = new Float64Array(SLOTS);

/** Returns the number of non-zero counters, or -1 if the bytes are not a valid part. */
function unpack(bytes: Uint8Array): number {
  if (!isOnePart(bytes) || int32At(bytes, 0) !== COOKIE || int32At(bytes, 12) !== DIGITS) return -1;
  // The highest trackable value fits in 32 bits, so its upper half is zero.
  if (int32At(bytes, 24) !== 0 || int32At(bytes, 28) >>> 0 !== HIGHEST_UNITS) return -1;
  const end = bytes.length;
  let found = 0;
  let index = 0;
  for (let at = HEADER_BYTES; at < end;) {
    let byte = bytes[at++]!;
    // In the zig-zag encoding, the lowest bit distinguishes a run of zeros from a count.
    const isZeros = (byte & 1) === 1;
    let value = (byte & 0x7f) >> 1;
    for (let length = 1, scale = 0x40; byte >= 0x80; length++, scale *= 0x80) {
      if (at >= end || length >= WORD_BYTES_MAX) return -1;
      byte = bytes[at++]!;
      value += (byte & 0x7f) * scale;
      if (value * 2 > Number.MAX_SAFE_INTEGER) return -1;
    }
    if (isZeros) index += value;
    if (index >= SLOTS) return -1;
    if (!isZeros && value > 0) {
      unpackedIndexes[found] = index;
      unpackedCounts[found++] = value;
    }
    index += 1;
  }
  return found;
}

function countPart(bytes: Uint8Array): number {
  const length = unpack(bytes);
  let total = 0;
  for (let at = 0; at < length; at++) total += unpackedCounts[at]!;
  return length < 0 || total > Number.MAX_SAFE_INTEGER ? -1 : total;
}

function addCount(pages: Pages, index: number, count: number): void {
  const page = pages[index >> PAGE_BITS] ?? pageOf(pages, index);
  page[index & PAGE_MASK]! += count;
}

function mergePart(pages: Pages, bytes: Uint8Array): boolean {
  const length = unpack(bytes);
  for (let at = 0; at < length; at++) addCount(pages, unpackedIndexes[at]!, unpackedCounts[at]!);
  return length >= 0;
}

const mergeParts = (into: Histogram, bytes: Uint8Array): boolean =>
  walk(bytes, (layer) => {
    const pages = layer === ORDINARY ? into.pages : layerOf(into, layer);
    return (index, count) => addCount(pages, index, count);
  });

/**
 * Returns the number of values in an encoded histogram, or -1 if the bytes are invalid. Untrusted bytes must pass this
 * check before they are merged.
 */
export function encodedCount(bytes: Uint8Array): number {
  if (isOnePart(bytes)) return countPart(bytes);
  let total = 0;
  const addOrdinary: Visit = (_index, count) => {
    total += count;
  };
  const layered = new Map<number, number>();
  const addLayered =
    (layer: number): Visit =>
    (index, count) => {
      const ordinary = ordinaryIndex(layer, index);
      layered.set(ordinary, (layered.get(ordinary) ?? 0) + count);
    };
  const isWellFormed = walk(bytes, (layer) => (layer === ORDINARY ? addOrdinary : addLayered(layer)));
  if (!isWellFormed || total > Number.MAX_SAFE_INTEGER) return -1;
  if (layered.size === 0) return total;
  // Each value in a layer must also be in the ordinary counts.
  walk(bytes, (layer) => (index, count) => {
    if (layer === ORDINARY && count >= (layered.get(index) ?? 0)) layered.delete(index);
  });
  return layered.size === 0 ? total : -1;
}

/** The exact values that an encoded histogram lacks, in the metric's unit. SeriesData stores them next to it. */
export interface ExactStats {
  readonly count: number;
  readonly sum: number;
  readonly min: number;
  readonly max: number;
}

/** Adds an encoded histogram without building one. The bytes must have passed `encodedCount`. */
export function mergeEncoded(into: Histogram, bytes: Uint8Array, extremes: ExactStats): void {
  const isWellFormed = isOnePart(bytes) ? mergePart(into.pages, bytes) : mergeParts(into, bytes);
  assert(isWellFormed, 'an encoded histogram was not checked before it was merged');
  into.count += extremes.count;
  into.sumUnits += toUnits(extremes.sum);
  into.minUnits = Math.min(into.minUnits, toUnits(extremes.min));
  into.maxUnits = Math.max(into.maxUnits, toUnits(extremes.max));
}

/** Reverses `mergeEncoded`. An extreme that may have been removed is then known only to the precision of its counter. */
export function subtractEncoded(from: Histogram, bytes: Uint8Array, removed: ExactStats): void {
  walk(bytes, (layer) => (index, count) => {
    const page = pageOf(layer === ORDINARY ? from.pages : layerOf(from, layer), index);
    page[index & PAGE_MASK] = Math.max(0, page[index & PAGE_MASK]! - count);
  });
  from.count -= removed.count;
  from.sumUnits -= toUnits(removed.sum);
  const remainingUnits: number[] = [];
  forEachCount(from, (units) => remainingUnits.push(Math.max(from.minUnits, Math.min(units, from.maxUnits))));
  if (toUnits(removed.min) <= from.minUnits) from.minUnits = remainingUnits[0] ?? Number.POSITIVE_INFINITY;
  if (toUnits(removed.max) >= from.maxUnits) from.maxUnits = remainingUnits.at(-1) ?? 0;
}

export function exactStatsOf(histogram: Histogram): ExactStats {
  const { count, sumUnits, minUnits, maxUnits } = histogram;
  return { count, sum: sumUnits / UNITS_PER_VALUE, min: count === 0 ? 0 : minUnits / UNITS_PER_VALUE, max: maxUnits / UNITS_PER_VALUE };
}

/**
 * Adds an encoded histogram to a few wide buckets. `counts[i]` receives the values above the previous boundary and up
 * to `boundsUnits[i]` (ascending, in thousandths of the metric's unit), and the last count receives the rest. A counter
 * goes to the bucket of its smallest value, so a bucket includes values exactly at its boundary, and can include values
 * up to 1/1024 above it. The bytes must have passed `encodedCount`.
 */
export function addToBuckets(bytes: Uint8Array, boundsUnits: readonly number[], counts: number[]): void {
  let bucket = 0;
  const add = (units: number, count: number): void => {
    if (bucket > 0 && units <= boundsUnits[bucket - 1]!) bucket = 0;
    while (bucket < boundsUnits.length && units > boundsUnits[bucket]!) bucket += 1;
    counts[bucket] = (counts[bucket] ?? 0) + count;
  };
  const isWellFormed = walk(bytes, (layer) => (index, count) => {
    if (layer === ORDINARY) return add(lowestAt(index), count);
    add(lowestAt(index) * LAYER_SCALES[layer]!, count);
    add(lowestAt(ordinaryIndex(layer, index)), -count);
  });
  assert(isWellFormed, 'an encoded histogram was not checked before it was put into buckets');
}
