// Parsers for benchmark output: the JSON lines of the C baselines, and the kernel's CPU lists. They are pure, so they can be
// tested separately from the measurements.

/** Parses a kernel CPU list such as `0-2,5`. */
export function cpuListOf(text: string): number[] {
  return text
    .split(',')
    .filter((part) => /^\d+(-\d+)?$/.test(part))
    .flatMap((part) => {
      const [first = 0, last = first] = part.split('-').map(Number);
      return Array.from({ length: last - first + 1 }, (_, index) => first + index);
    });
}

/** Parses a JSON line of numbers from send.c, receive.c or echo.c. Throws if a requested field is missing. */
export function parseNumbers<const Name extends string>(line: string, names: readonly Name[]): Record<Name, number> {
  const parsed = JSON.parse(line) as Record<string, unknown>;
  const missing = names.filter((name) => typeof parsed[name] !== 'number');
  if (missing.length > 0) throw new Error(`no ${missing.join(', ')} in ${line}`);
  return parsed as Record<Name, number>;
}

/** Returns the user plus system seconds in a line of the shell's `times`, such as `0m1.230s 0m0.045s`. */
export function shellTimesOf(line: string): number {
  const times = [...line.matchAll(/(\d+)m([\d.]+)s/g)];
  if (times.length !== 2) throw new Error(`expected two times in ${line}`);
  return times.reduce((sum, [, minutes, seconds]) => sum + Number(minutes) * 60 + Number(seconds), 0);
}
