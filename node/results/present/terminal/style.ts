// Terminal colors, each with one meaning: green for OK, yellow for warnings, red for errors, cyan for names, and dim
// for secondary text. Only the 16 basic codes are used, so the terminal's theme selects the shades. Every state also
// has a word or symbol, so no information depends on color.

export type Style = ReturnType<typeof createStyle>;

const BACKGROUNDS = { good: 42, warn: 43, bad: 41, plain: 46 } as const;

export function createStyle(hasColor: boolean) {
  const painter = (open: number | string, close: number) => (text: string) =>
    hasColor && text !== '' ? `\u001b[${open}m${text}\u001b[${close}m` : text;
  return {
    bold: painter(1, 22),
    dim: painter(2, 22),
    good: painter(32, 39),
    warn: painter(33, 39),
    bad: painter(31, 39),
    name: painter(36, 39),
    /** A word on a colored background, such as PASS or FAIL. It has one column of padding on each side, with or without color. */
    badge: (text: string, meaning: keyof typeof BACKGROUNDS) => painter(`${BACKGROUNDS[meaning]};30;1`, 0)(` ${text} `),
  };
}
