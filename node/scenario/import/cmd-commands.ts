// Splits the commands that a browser copies for the Windows command line. Such a line is parsed twice: by cmd.exe,
// where ^ escapes the next character, and by curl's C runtime, which handles quotes and backslashes. Browsers double
// every backslash, which is more than the runtime removes; a single one is intended.

/** Only this much is examined. Longer lines come from a browser, which their beginning shows. */
const LINE_LENGTH_MAX = 10_000;

/** Detects cmd syntax from the first command: it begins with ^" as browsers write it, or its line ends in ^ outside quotes. */
export function isForCmd(text: string): boolean {
  const [line = '', first = ''] = /\bcurl(?:\.exe)?[ \t]+(.*)/.exec(text) ?? [];
  const bare = line.slice(0, LINE_LENGTH_MAX).replace(/"(?:[^"\\]|\\.)*"/g, '');
  return first.startsWith('^"') || (/\s\^\s*$/.test(bare) && !/['"]/.test(bare));
}

/** Applies the rules of cmd.exe. Yields the line that each command receives. */
function* linesOf(text: string): Generator<string> {
  let line = '';
  let isQuoted = false;
  for (let at = 0; at < text.length; at++) {
    const character = text[at] as string;
    if (character === '^' && !isQuoted) {
      // An escaped line break is dropped, and the character after it is taken literally.
      at += /^\^[ \t]*\r?\n/.exec(text.slice(at, at + 100))?.[0].length ?? 1;
      if (text[at] === '\r') at++;
      line += text[at] ?? '';
    } else if (!isQuoted && (character === '\n' || character === '&' || character === '|')) {
      yield line;
      line = '';
    } else if (character !== '\r') {
      if (character === '"') isQuoted = !isQuoted;
      line += character;
    }
  }
  yield line;
}

export function cmdCommands(text: string): readonly (readonly string[])[] {
  const isByBrowser = /\s\^"/.test(text);
  return Array.from(linesOf(text), (line) => argumentsOf(line, isByBrowser)).filter((words) => words.length > 0);
}

/** Splits a line into arguments. Backslashes are special only before a quote, and two quotes inside quotes are one. */
function argumentsOf(line: string, isDoubled: boolean): string[] {
  const words: string[] = [];
  let word: string | null = null;
  let isQuoted = false;
  for (const [token, slashes, quote] of line.matchAll(/(\\+)("?)|""|[\s\S]/g)) {
    if (slashes !== undefined) {
      const isEven = slashes.length % 2 === 0;
      const count = quote === '' && !isDoubled ? slashes.length : Math.floor(slashes.length / 2);
      word = (word ?? '') + '\\'.repeat(count);
      if (quote === '') continue;
      if (isEven) isQuoted = !isQuoted;
      else word += '"';
    } else if (token === '""') word = (word ?? '') + (isQuoted ? '"' : '');
    else if (token === '"') {
      isQuoted = !isQuoted;
      word ??= '';
    } else if (!isQuoted && /\s/.test(token)) {
      if (word !== null) words.push(word);
      word = null;
    } else word = (word ?? '') + token;
  }
  if (word !== null) words.push(word);
  return words;
}
