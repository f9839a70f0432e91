// Determines the standard input of a shell command from the script: a here-document (`<<EOF`), `<<< text`, `< file`, or
// the output of echo or cat before a pipe. The result is in curl's notation: a text, or `@file`.

export interface HereDocument {
  readonly text: string;
  /** Index after the last line of the here-document. */
  readonly end: number;
}

/** Returns the lines after the one containing `at`, up to the delimiter, or null if the delimiter is missing. */
export function hereDocument(script: string, at: number, word: string): HereDocument | null {
  const from = script.indexOf('\n', at) + 1;
  for (let line = from; line > 0 && line < script.length; ) {
    const newline = script.indexOf('\n', line);
    const end = newline < 0 ? script.length : newline;
    if (script.slice(line, end).trim() === word) return { text: script.slice(from, Math.max(from, line - 1)), end: end + 1 };
    line = end + 1;
  }
  return null;
}

/** Returns the output of echo, printf or cat, and null for any other program. */
export function pipedOutputOf([program = '', ...words]: readonly string[]): string | null {
  if (/^(echo|printf)$/.test(program)) return words.filter((word) => !/^-[neE]+$/.test(word)).join(' ');
  return program === 'cat' && words.length === 1 ? `@${words[0]}` : null;
}
