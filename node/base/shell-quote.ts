// Formats arguments as a shell command line, so that an action in the web console can be repeated in a terminal. Any
// argument with shell metacharacters is quoted, because names may be malicious and the line is meant to be copied.

const quoteArgument = (text: string): string => (/^[\w./:=@%+-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

export const shellJoin = (...args: readonly string[]): string => args.map(quoteArgument).join(' ');
