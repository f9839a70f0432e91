// A minimal terminal emulator that shows what a live dashboard leaves on the screen. It supports lines, cursor up,
// erase to the end of the line or screen, and hiding the cursor. Any other sequence throws, so that a driver cannot use
// one that is not emulated.

export interface TinyTerminal {
  readonly write: (text: string) => void;
  /** Lines from the top, without colors and trailing spaces. */
  readonly screen: () => string[];
  readonly isCursorHidden: () => boolean;
}

export function createTinyTerminal(): TinyTerminal {
  const lines: string[] = [''];
  let row = 0;
  let column = 0;
  let isHidden = false;
  const put = (character: string): void => {
    lines[row] = lines[row]!.padEnd(column).slice(0, column) + character + lines[row]!.slice(column + 1);
    column += 1;
  };
  const applySequence = (sequence: string, argument: string, final: string): void => {
    if (final === 'A') row = Math.max(0, row - Number(argument || 1));
    else if (final === 'K') lines[row] = lines[row]!.slice(0, column);
    else if (final === 'J') {
      lines[row] = lines[row]!.slice(0, column);
      lines.length = row + 1;
    } else if (sequence === '\u001b[?25l') isHidden = true;
    else if (sequence === '\u001b[?25h') isHidden = false;
    else if (final !== 'm' && !argument.startsWith('?2026')) throw new Error(`unknown sequence ${JSON.stringify(sequence)}`);
  };
  return {
    write(text) {
      for (const [part, argument, final] of text.matchAll(/\u001b\[([0-9;?]*)([A-Za-z])|[\s\S]/gu)) {
        if (final !== undefined) applySequence(part, argument ?? '', final);
        else if (part === '\n') {
          row += 1;
          column = 0;
          if (lines.length <= row) lines.push('');
        } else if (part === '\r') column = 0;
        else put(part);
      }
    },
    screen: () =>
      lines
        .map((line) => line.trimEnd())
        .filter((line, index, allLines) => line !== '' || allLines.slice(index).some((later) => later !== '')),
    isCursorHidden: () => isHidden,
  };
}
