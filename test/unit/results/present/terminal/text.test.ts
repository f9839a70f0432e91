// Tests the widths of text in a terminal, and that truncating and splitting keep each character whole.

import { describe, expect, it } from 'vitest';
import { displayWidth, splitAtWidth, truncate, truncatorFor } from '../../../../../node/results/present/terminal/text.ts';

const FAMILY = '👨\u200d👩\u200d👧';
const ACCENTED = 'e\u0301';

describe('the width of text', () => {
  it.each([
    ['symbols of the summary', '✓ ✗ · … ─ █ ▁ → µ', 17],
    ['colored text', '\u001b[31m日本\u001b[0m', 4],
    ['full-width letters', 'ＡＢ', 4],
    ['half-width kana', 'ｱｲ', 2],
    ['a combining accent', ACCENTED, 1],
    ['an enclosing mark', 'a\u20dd', 1],
    ['a spacing mark', 'कि', 2],
    ['decomposed Hangul', '한'.normalize('NFD'), 2],
    ['a zero-width space', 'a\u200bb', 2],
    ['an emoji among the symbols', '✅', 2],
    ['a symbol shown as text', '❤', 1],
    ['a symbol shown as an emoji', '❤\ufe0f', 2],
    ['a skin tone', '👍🏽', 2],
    ['joined emoji', FAMILY, 2],
    ['two flags', '🇩🇪🇫🇷', 4],
    ['a keycap', '1\ufe0f\u20e3', 2],
  ])('is right for %s', (_name, text, width) => {
    expect(displayWidth(text)).toBe(width);
  });

  it('does not depend on the other characters of a text', () => {
    for (let codePoint = 0x20; codePoint < 0x2800; codePoint++) {
      const text = `a${String.fromCodePoint(codePoint)}`;
      expect(displayWidth(`日${text}`), text).toBe(2 + displayWidth(text));
    }
  });
});

describe('a character of several code points', () => {
  it('is kept or removed as a whole', () => {
    expect(truncate(FAMILY.repeat(3), 4)).toBe(`${FAMILY}…`);
    expect(truncate(ACCENTED.repeat(4), 3)).toBe(`${ACCENTED}${ACCENTED}…`);
    const names = ['country 🇩🇪', 'country 🇫🇷'];
    expect(names.map(truncatorFor(names, 6))).toEqual(['co… 🇩🇪', 'co… 🇫🇷']);
  });

  it('is never split over two lines', () => {
    expect(splitAtWidth(`a${FAMILY}👍🏽`, 3)).toEqual([`a${FAMILY}`, '👍🏽']);
  });
});
