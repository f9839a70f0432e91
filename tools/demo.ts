// `npm run demo`: a 40-second demonstration. It starts the built-in target and runs scenarios/demo.yaml on four nodes,
// as a user would. The scenario kills one node after 11 seconds, and the others take over its load. The script exits
// with the run's code, or with 1 if any process was left behind.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { err } from '../node/adapters/terminal.ts';
import { hasProcfs } from '../node/base/programs/process-status.ts';

const rootPath = fileURLToPath(new URL('..', import.meta.url));
const program = join(rootPath, 'node', 'quilt-swarm.mjs');
const NODES = 4;

const log = (text: string): void => err(`demo: ${text}`);

/** Starts the target on free ports. It exits when its standard input closes, which also covers the death of this process. */
async function startTarget(): Promise<{ child: ChildProcess; url: string; sip: string }> {
  const child = spawn(process.execPath, [join(rootPath, 'tools/target/main.ts'), '--port', '0', '--exit-on-stdin-close'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  child.stdin.on('error', () => {});
  for await (const line of createInterface({ input: child.stdout })) {
    const { url, sipPort } = JSON.parse(line) as { url: string; sipPort: number };
    return { child, url, sip: `127.0.0.1:${sipPort}` };
  }
  throw new Error('the target did not start');
}

async function exitCodeOf(child: ChildProcess): Promise<number> {
  if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
  return child.exitCode ?? 1;
}

/** Returns the running processes whose command line contains the text, or null on a system without /proc. */
function findProcesses(text: string): string[] | null {
  if (!hasProcfs()) return null;
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => {
    try {
      const commandLine = readFileSync(join('/proc', pid, 'cmdline'), 'utf8').replaceAll('\0', ' ');
      return commandLine.includes(text) ? [`${pid} ${commandLine.slice(0, 100)}`] : [];
    } catch {
      // The process has just exited.
      return [];
    }
  });
}

async function demo(): Promise<number> {
  const target = await startTarget();
  log(`target ${target.url}; ${NODES} nodes and about 30 s of load; one node is killed after 11 s`);
  const variables = ['-e', `target=${target.url}`, '-e', `sip=${target.sip}`];
  const runs = mkdtempSync(join(tmpdir(), 'quilt-demo-'));
  const flags = [...variables, '--nodes', String(NODES), '--run-folder', runs, ...process.argv.slice(2)];
  const args = ['run', join(rootPath, 'scenarios/demo.yaml'), ...flags];
  // Ctrl-C reaches the run too, which then drains and prints its summary.
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.on(name, () => {});
  const exitCode = await exitCodeOf(spawn(process.execPath, [program, ...args], { stdio: 'inherit' }));
  target.child.stdin?.end();
  await exitCodeOf(target.child);
  const leftovers = findProcesses(runs);
  for (const line of leftovers ?? []) log(`left behind: ${line}`);
  if (leftovers?.length === 0) log('no process was left behind');
  return exitCode === 0 && leftovers?.length ? 1 : exitCode;
}

process.exitCode = await demo();
