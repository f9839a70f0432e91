// Measures, truncates and wraps text by terminal columns. Color codes have no width, and wide characters take two columns.

import { eastAsianWidth } from 'get-east-asian-width';
import { sum } from '../../../stats/numbers.ts';

const ESCAPE = /\u001b\[[0-9;]*m/g;
/** Marks, joiners and the vowels and final consonants of decomposed Hangul are drawn in the cell of the preceding letter. */
const ZERO_WIDTH = /[\p{Mn}\p{Me}\p{Cf}\u1160-\u11ff]/u;
/** The start of a flag, a keycap, an emoji with a skin tone or presentation selector, or several joined emoji. */
const EMOJI_SEQUENCE = /^(\p{RI}{2}|\p{Emoji}[\ufe0f\u20e3\p{Emoji_Modifier}]|\p{Extended_Pictographic}\u200d.)/u;
/** Latin letters and the symbols that our own output uses. Each is a whole character, and takes one column. */
const SIMPLE_TEXT = /^[ -\u00ac\u00ae-\u02ff\u2010-\u2027\u2190-\u22ff\u2500-\u25fc\u2713\u2717]*$/;

/** Creating it takes 10 ms, which only a text with other characters should cost. */
let segmenter: Intl.Segmenter | undefined;

/** Splits text into the characters that a reader sees (grapheme clusters, UAX #29). */
function charactersOf(text: string): string[] {
  if (SIMPLE_TEXT.test(text)) return [...text];
  segmenter ??= new Intl.Segmenter();
  return Array.from(segmenter.segment(text), ({ segment }) => segment);
}

function widthOf(character: string): number {
  if (EMOJI_SEQUENCE.test(character)) return 2;
  const visible = [...character].filter((codePoint) => !ZERO_WIDTH.test(codePoint));
  return sum(visible.map((codePoint) => eastAsianWidth(codePoint.codePointAt(0)!)));
}
export const withoutColor = (text: string): string => text.replace(ESCAPE, '');

/** Returns the number of columns that `text` takes, without its color codes. */
export function displayWidth(text: string): number {
  const plain = withoutColor(text);
  return SIMPLE_TEXT.test(plain) ? plain.length : sum(charactersOf(plain).map(widthOf));
}

/** Truncates uncolored text to `width` columns, ending with an ellipsis if anything was removed. */
export function truncate(text: string, width: number): string {
  if (displayWidth(text) <= width) return text;
  if (width <= 0) return '';
  let kept = '';
  let used = 0;
  for (const character of charactersOf(text)) {
    const next = used + widthOf(character);
    if (next > width - 1) break;
    kept += character;
    used = next;
  }
  return `${kept}…`;
}

/** Like `truncate`, but keeps up to `tailWidth` columns of the end after the ellipsis. */
function truncateMiddle(text: string, width: number, tailWidth: number): string {
  if (tailWidth <= 0 || displayWidth(text) <= width) return truncate(text, width);
  let tail = '';
  for (const character of charactersOf(text).reverse()) {
    if (displayWidth(character + tail) > tailWidth) break;
    tail = character + tail;
  }
  return truncate(text, width - displayWidth(tail)) + tail;
}

/** Returns a function that truncates at the end, or in the middle or at the start if that keeps more of `texts` distinct. */
export function truncatorFor(texts: readonly string[], width: number): (text: string) => string {
  const tailWidths = [0, Math.floor(width / 2), width - 1];
  const tooWide = texts.filter((text) => displayWidth(text) > width);
  const distinctCounts = tailWidths.map((tailWidth) => new Set(tooWide.map((text) => truncateMiddle(text, width, tailWidth))).size);
  const bestTailWidth = tailWidths[distinctCounts.indexOf(Math.max(...distinctCounts))] ?? 0;
  return (text) => truncateMiddle(text, width, bestTailWidth);
}

export const padRight = (text: string, width: number): string => text + ' '.repeat(Math.max(0, width - displayWidth(text)));
export const padLeft = (text: string, width: number): string => ' '.repeat(Math.max(0, width - displayWidth(text))) + text;

/** Places `left` and `right` at the two ends of a line. `right` is dropped if it does not fit. */
export function justify(left: string, right: string, width: number): string {
  const room = width - displayWidth(left) - displayWidth(right);
  return room >= 2 ? left + ' '.repeat(room) + right : left;
}

function fill(parts: readonly string[], separator: string, width: number): string[] {
  const lines: string[] = [];
  for (const part of parts) {
    const last = lines.at(-1);
    if (last === '') lines[lines.length - 1] = part;
    else if (last !== undefined && displayWidth(last + separator + part) <= width) lines[lines.length - 1] += separator + part;
    else lines.push(part);
  }
  return lines.map((line) => truncate(line, width));
}

/** Wraps text at spaces into lines of at most `width` columns. */
export const wrap = (text: string, width: number): string[] => fill(text.split(' '), ' ', width);

/** Items separated by dots, in lines of at most `width` columns. An item is never split over two lines. */
export const wrapItems = (items: readonly string[], width: number): string[] => fill(items, ' · ', width);

/** Uncolored text split into lines of at most `width` columns at any character, so that nothing is lost. */
export function splitAtWidth(text: string, width: number): string[] {
  const lines = [''];
  for (const character of charactersOf(text)) {
    if (displayWidth(lines.at(-1) + character) > width) lines.push(character);
    else lines[lines.length - 1] += character;
  }
  return lines;
}
