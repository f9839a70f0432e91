// Finds visual marks (visual-marks.ts) in the color thumbnails of an excerpt, without knowing the layout. Pixels that show
// the same series of colors form a patch, and a patch shows a sender if its series is a part of that sender's sequence.
// Times are milliseconds from the start of the run.

import { ColorSequence } from '../visual-marks.ts';

/** A pixel has a byte each for red, green and blue. In a mosaic of 7 by 7 tiles, a patch still covers several whole pixels. */
export const COLOR_THUMBNAIL = { width: 96, height: 54 } as const;
const { width: WIDTH, height: HEIGHT } = COLOR_THUMBNAIL;
const PIXELS = WIDTH * HEIGHT;
export const COLOR_THUMBNAIL_BYTES = 3 * PIXELS;

const NO_COLOR = -1;
/** The difference between the strongest and the weakest channel of a mark, which is 255 when it is sent. */
const CHROMA_MIN = 128;
const PATCH_PIXELS_MIN = 2;
/** Consecutive colors that identify a member. A wrong member or delay fits about once in 400,000 tries. */
const MEMBER_COLORS = 8;
/** The rest of the run has many more senders. */
const STRANGER_COLORS = 10;
/** A patch with this many colors is a mark, even if it identifies nobody. */
const FRAGMENT_COLORS = 3;
/** The clocks of two nodes can differ, and `maxDelay` can be 8 s. */
const DELAY_MS = { min: -500, max: 9_000 };
/** The delays of a patch's colors differ by less than the length of a color, unless the series has gaps and fits by chance. */
const DELAY_SPREAD_MS_MAX = 300;
/** These limit the time that a picture of colored noise takes. */
const PATCHES_MAX = 128;
const STRANGER_SEARCHES_MAX = 4;

export interface ColorFrame {
  readonly pixels: Uint8Array;
  readonly arrivalMs: number;
}

export interface MarkReading {
  /** By the sender that was seen. */
  readonly delaysMs: Map<number, number>;
  /** Some marks identified nobody, as when tiles move, so a sender may have been shown without being seen. */
  readonly hasUnreadableMarks: boolean;
  readonly hasFrozenMark: boolean;
}

interface Patch {
  readonly changes: { readonly color: number; readonly atMs: number }[];
  readonly pixels: number[];
}

interface Match {
  readonly sender: number;
  readonly length: number;
  readonly delayMs: number;
}

function colorAt(pixels: Uint8Array, pixel: number): number {
  const red = pixels[3 * pixel] as number;
  const green = pixels[3 * pixel + 1] as number;
  const blue = pixels[3 * pixel + 2] as number;
  const strongest = Math.max(red, green, blue);
  const weakest = Math.min(red, green, blue);
  if (strongest - weakest < CHROMA_MIN) return NO_COLOR;
  const middle = (strongest + weakest) >> 1;
  return (red > middle ? 4 : 0) + (green > middle ? 2 : 0) + (blue > middle ? 1 : 0) - 1;
}

/** A color must last for two frames, because an encoder that is short of bits passes through others on its way. */
function changesAt(frames: readonly ColorFrame[], pixel: number): Patch['changes'] {
  const changes: Patch['changes'] = [];
  let current = NO_COLOR;
  let previous = NO_COLOR;
  for (let index = 0; index < frames.length; index++) {
    const color = colorAt((frames[index] as ColorFrame).pixels, pixel);
    if (color !== NO_COLOR && color === previous && color !== current) {
      changes.push({ color, atMs: (frames[index - 1] as ColorFrame).arrivalMs });
      current = color;
    }
    previous = color;
  }
  return changes;
}

/** Returns the largest patch first. */
function patchesOf(frames: readonly ColorFrame[]): Patch[] {
  const patches = new Map<string, Patch>();
  for (let pixel = 0; pixel < PIXELS; pixel++) {
    const changes = changesAt(frames, pixel);
    if (changes.length === 0) continue;
    const series = changes.map(({ color }) => color).join('');
    const patch = patches.getOrInsertComputed(series, () => ({ changes, pixels: [] }));
    patch.pixels.push(pixel);
  }
  return [...patches.values()].sort((one, other) => other.pixels.length - one.pixels.length);
}

/** Returns the range of changes around `anchor` that agree with a sequence, if the first change is its step `firstStep`. */
function agreementAround({ changes }: Patch, anchor: number, colors: ColorSequence, firstStep: number): { from: number; to: number } {
  let from = anchor;
  let to = anchor + 1;
  while (from > 0 && changes[from - 1]?.color === colors.colorOf(firstStep + from - 1)) from--;
  while (to < changes.length && changes[to]?.color === colors.colorOf(firstStep + to)) to++;
  return { from, to };
}

/** Returns the sender and the delay that explain the most consecutive colors, if those are at least `lengthMin`. */
function identify(patch: Patch, senders: readonly number[], lengthMin: number): Match | null {
  // An excerpt is less than twice as long as a match, so every match includes this change.
  const anchor = lengthMin - 1;
  const change = patch.changes[anchor];
  if (change === undefined) return null;
  let best: Match | null = null;
  for (const sender of senders) {
    const colors = new ColorSequence(sender);
    const lastStep = colors.stepAt(change.atMs - DELAY_MS.min);
    for (let step = colors.stepAt(change.atMs - DELAY_MS.max); step <= lastStep; step++) {
      if (colors.colorOf(step) !== change.color) continue;
      const { from, to } = agreementAround(patch, anchor, colors, step - anchor);
      if (to - from < Math.max(lengthMin, best?.length ?? 0)) continue;
      const allDelaysMs = patch.changes.map(({ atMs }, index) => atMs - colors.startMsOf(step - anchor + index));
      // The first color may have begun before it was shown here.
      const delaysMs = allDelaysMs.slice(from + 1, to).sort((one, other) => one - other);
      const spreadMs = (delaysMs.at(-1) as number) - (delaysMs[0] as number);
      if (spreadMs <= DELAY_SPREAD_MS_MAX) best = { sender, length: to - from, delayMs: delaysMs[delaysMs.length >> 1] as number };
    }
  }
  return best;
}

/** Tells a patch from a colored background, which reaches the edge of the picture, and from a thin frame around a tile. */
function hasEnclosedArea(pixels: readonly number[]): boolean {
  const area = new Set(pixels);
  const isAtEdge = (pixel: number): boolean => pixel < WIDTH || pixel >= PIXELS - WIDTH || (pixel + 1) % WIDTH <= 1;
  const background = new Set(pixels.filter(isAtEdge));
  for (const pixel of background) {
    area.delete(pixel);
    for (const neighbor of [pixel - 1, pixel + 1, pixel - WIDTH, pixel + WIDTH]) if (area.has(neighbor)) background.add(neighbor);
  }
  return area.values().some((pixel) => area.has(pixel + 1) && area.has(pixel + WIDTH) && area.has(pixel + WIDTH + 1));
}

/** The pixels around a patch mix it with the scene, and so show only some of its colors. */
function coverWithBorder(isCovered: Uint8Array, { pixels }: Patch): void {
  for (const pixel of pixels)
    for (const center of [pixel - WIDTH, pixel, pixel + WIDTH]) if (center >= 0) isCovered.fill(1, Math.max(0, center - 1), center + 2);
}

/** `listStrangers` returns the other senders of the run. It is called only if a patch shows none of the `members`. */
export function readMarks(frames: readonly ColorFrame[], members: readonly number[], listStrangers: () => readonly number[]): MarkReading {
  const patches = patchesOf(frames);
  const changing = patches.filter(({ changes }) => changes.length >= FRAGMENT_COLORS);
  const delaysMs = new Map<number, number>();
  const isExplained = new Uint8Array(PIXELS);
  const unexplainedOf = ({ pixels }: Patch): number[] => pixels.filter((pixel) => isExplained[pixel] === 0);
  let strangerSearches = 0;
  for (const patch of changing.slice(0, PATCHES_MAX)) {
    if (unexplainedOf(patch).length < PATCH_PIXELS_MIN) continue;
    let match = identify(patch, members, MEMBER_COLORS);
    if (match === null && patch.changes.length >= STRANGER_COLORS && strangerSearches++ < STRANGER_SEARCHES_MAX)
      match = identify(patch, listStrangers(), STRANGER_COLORS);
    if (match === null) continue;
    coverWithBorder(isExplained, patch);
    if (!delaysMs.has(match.sender)) delaysMs.set(match.sender, Math.max(0, match.delayMs));
  }
  return {
    delaysMs,
    hasUnreadableMarks: changing.flatMap(unexplainedOf).length >= PATCH_PIXELS_MIN,
    hasFrozenMark: patches.some((patch) => patch.changes.length === 1 && hasEnclosedArea(unexplainedOf(patch))),
  };
}
