// Terminal colors, each with one meaning: green for OK, yellow for warnings, red for errors, cyan for names, and dim
// for secondary text. Only the 16 basic codes are used, so the terminal's theme selects the shades. Every state also
// has a word or symbol, so no information depends on color.

export interface Style {
  readonly bold: (text: string) => string;
  readonly dim: (text: string) => string;
  readonly good: (text: string) => string;
  readonly warn: (text: string) => string;
  readonly bad: (text: string) => string;
  readonly name: (text: string) => string;
  /** A word on a colored background, such as PASS or FAIL. It has one column of padding on each side, with or without color. */
  readonly badge: (text: string, meaning: 'good' | 'warn' | 'bad' | 'plain') => string;
}

const code =
  (open: number, close: number) =>
  (text: string): string =>
    text === '' ? '' : `\u001b[${open}m${text}\u001b[${close}m`;
const same = (text: string): string => text;
const backgrounds = { good: 42, warn: 43, bad: 41, plain: 46 } as const;

export function createStyle(hasColor: boolean): Style {
  if (!hasColor) return { bold: same, dim: same, good: same, warn: same, bad: same, name: same, badge: (text) => ` ${text} ` };
  return {
    bold: code(1, 22),
    dim: code(2, 22),
    good: code(32, 39),
    warn: code(33, 39),
    bad: code(31, 39),
    name: code(36, 39),
    badge: (text, meaning) => `\u001b[${backgrounds[meaning]};30;1m ${text} \u001b[0m`,
  };
}
