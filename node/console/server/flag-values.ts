// Reads a flag from the recorded command line of a run.

/** Returns the values of a flag in their order, whether they are written as `--flag VALUE` or `--flag=VALUE`. */
export const flagValues = (args: readonly string[], flag: string): string[] =>
  args.flatMap((arg, index) => {
    if (args[index - 1] === flag) return arg;
    return arg.startsWith(`${flag}=`) ? arg.slice(flag.length + 1) : [];
  });
