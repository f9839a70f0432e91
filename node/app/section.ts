// Formats a section of the output of `plan` and `launch`: a title in the left column, beside its first line.

export const section = (title: string, lines: readonly string[]): string[] =>
  lines.map((line, index) => `${(index === 0 ? title : '').padEnd(12)}${line}`);
