// Runs a command on a real pseudo-terminal, which a test can type into and close. It needs python3.

import { type SpawnOptionsWithoutStdio, spawn } from 'node:child_process';
import { once } from 'node:events';

/** When its input ends, it does what a dropped SSH connection does. The pause keeps the two signals from merging into one. */
const SCRIPT = `import os, pty, select, signal, sys, time
pid, terminal = pty.fork()
if pid == 0: os.execvp(sys.argv[1], sys.argv[1:])
sources = [0, terminal]
while True:
    if 0 in select.select(sources, [], [])[0]:
        if not os.write(terminal, os.read(0, 4096)): break
    else:
        try: os.write(1, os.read(terminal, 4096))
        except OSError: sources = [0]
os.close(terminal)
for _ in range(2):
    os.killpg(pid, signal.SIGHUP)
    time.sleep(0.05)
os.write(1, b'[closed]')
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;

export interface Terminal {
  /** Ends with `[closed]` once the signals have been sent. */
  screen(): string;
  type(text: string): void;
  close(): void;
  /** Resolves after the terminal has been closed and the command has exited. */
  readonly exitCode: Promise<number>;
}

export function openTerminal(command: readonly string[], options: SpawnOptionsWithoutStdio): Terminal {
  const child = spawn('python3', ['-c', SCRIPT, ...command], options);
  let screen = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => (screen += bytes));
  return {
    screen: () => screen,
    type: (text) => void child.stdin.write(text),
    close: () => void child.stdin.end(),
    exitCode: once(child, 'close').then(([code]) => code),
  };
}
