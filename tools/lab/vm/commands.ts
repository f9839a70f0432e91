// Runs the lab's programs: the build steps one after another, and everything else while the cases keep observing.

import { type SpawnOptions, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';

export type CommandLine = readonly [program: string, ...args: string[]];

export interface Command {
  /** Returns what it has printed so far on stdout and stderr. */
  output(): string;
  isRunning(): boolean;
  /** Waits for its end, and returns its stdout. Throws unless it exits with one of `codes`. */
  exits(...codes: number[]): Promise<string>;
}

export interface CommandOptions extends Pick<SpawnOptions, 'cwd' | 'env'> {
  readonly input?: string | Buffer | undefined;
  readonly onOutput?: (text: string) => void;
}

const OUTPUT_CHARACTERS_SHOWN = 3000;

const failure = (line: CommandLine, code: number | null, output: string): Error =>
  new Error(`${line.join(' ').slice(-200)} exited with ${code}:\n${output.slice(-OUTPUT_CHARACTERS_SHOWN)}`);

/** Returns the program's stdout, or throws with the end of its output. */
export function runStep(...line: CommandLine): string {
  const { status, stdout, stderr, error } = spawnSync(line[0], line.slice(1), { encoding: 'utf8', maxBuffer: 2 ** 26 });
  if (status !== 0) throw error ?? failure(line, status, stdout + stderr);
  return stdout;
}

export function startCommand(line: CommandLine, { input, onOutput, ...options }: CommandOptions = {}): Command {
  const child = spawn(line[0], line.slice(1), { ...options, stdio: 'pipe' });
  // The exit code reports a program that has ended without reading its input.
  child.stdin.on('error', () => {}).end(input);
  let stdout = '';
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      if (stream === child.stdout) stdout += text;
      output += text;
      onOutput?.(text);
    });
  }
  let isRunning = true;
  const closed = once(child, 'close').finally(() => {
    isRunning = false;
  });
  return {
    output: () => output,
    isRunning: () => isRunning,
    async exits(...codes) {
      const [code] = await closed;
      if (!codes.includes(code)) throw failure(line, code, output);
      return stdout.trim();
    },
  };
}
