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

const ansiWrapper =
  (open: number, close: number) =>
  (text: string): string =>
    text === '' ? '' : `\u001b[${open}m${text}\u001b[${close}m`;
const identity = (text: string): string => text;
const backgrounds = { good: 42, warn: 43, bad: 41, plain: 46 } as const;

export function createStyle(hasColor: boolean): Style {
  if (!hasColor)
    return { bold: identity, dim: identity, good: identity, warn: identity, bad: identity, name: identity, badge: (text) => ` ${text} ` };
  return {
    bold: ansiWrapper(1, 22),
    dim: ansiWrapper(2, 22),
    good: ansiWrapper(32, 39),
    warn: ansiWrapper(33, 39),
    bad: ansiWrapper(31, 39),
    name: ansiWrapper(36, 39),
    badge: (text, meaning) => `\u001b[${backgrounds[meaning]};30;1m ${text} \u001b[0m`,
  };
}
