// Runs the other nodes of a local swarm as `quilt-swarm join` or `scout` child processes. They read the ticket from
// standard input (app/compose/joining.ts), which stays open while this process runs. Its closing signals that `run` has
// exited, even after kill -9.

import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, linkSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { childEnvironment } from '../../adapters/environment.ts';
import { loadIdentity } from '../../adapters/identity.ts';
import { exitOf } from '../../base/programs/exit-status.ts';
import { v8PoolFlag } from '../../base/programs/v8-threads.ts';
import { orNull } from '../../base/results.ts';
import { blobsFolderOf } from '../../runtime/blobs.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';
import { removeBundles } from '../../runtime/remove-bundles.ts';
import { within } from '../../runtime/runtime-clock.ts';
import { isRunning } from '../../runtime/worker-pool/worker-process.ts';
import { entryPaths } from '../entry-paths.ts';

export interface ChildNodesInit {
  readonly clock: RuntimeClock;
  /** Parent of the nodes' data folders. */
  readonly folder: string;
  /** Environment variables that the children do not inherit. */
  readonly withheld?: readonly string[];
  /** `args` holds the command and its flags. */
  readonly children: readonly { readonly name: string; readonly args: readonly string[] }[];
}

export interface ChildNode {
  readonly name: string;
  readonly pid: number;
  readonly isRunning: () => boolean;
  readonly exitCode: () => number | null;
  /** Resolves to the exit status, such as `exit code 104`, or to the reason why the process could not start. */
  readonly exited: Promise<string>;
  /** Returns everything that the process has printed. */
  readonly output: () => string;
}

/** A node exits within 5 s of a request to leave immediately. The rest is a margin for a busy machine. */
const LEAVE_MS_MAX = 7_000;
const OUTPUT_FILE = 'output.log';

/** The run folder may have been removed, or its disk may have failed. */
const readOutput = (path: string): string => orNull(() => readFileSync(path, 'utf8')) ?? '';

function startChild(init: ChildNodesInit, name: string, args: readonly string[]): ChildProcess {
  const folder = join(init.folder, name);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const output = openSync(join(folder, OUTPUT_FILE), 'a', 0o600);
  const child = spawn(process.execPath, [v8PoolFlag(), entryPaths().node, ...args, '--data', folder, '--with-parent'], {
    stdio: ['pipe', output, output],
    // A ticket in the user's environment belongs to another swarm.
    env: { ...childEnvironment({ QUILT_TICKET: '' }), ...Object.fromEntries((init.withheld ?? []).map((each) => [each, undefined])) },
  });
  closeSync(output);
  child.stdin?.on('error', () => {});
  return child;
}

/** Hard-links a blob from one data folder into another, if possible. */
export function linkBlob(fromFolder: string, toFolder: string, hash: string): void {
  try {
    mkdirSync(blobsFolderOf(toFolder), { recursive: true, mode: 0o700 });
    linkSync(join(blobsFolderOf(fromFolder), hash), join(blobsFolderOf(toFolder), hash));
  } catch {
    // The file system has no hard links, or the blob already exists.
  }
}

export function startChildNodes(init: ChildNodesInit) {
  const children = init.children.map(({ name, args }) => ({ name, child: startChild(init, name, args) }));
  // A child that is killed cannot delete its bundle itself.
  for (const { name, child } of children) child.on('exit', () => removeBundles(join(init.folder, name)));
  const exited = Promise.all(children.map(({ child }) => exitOf(child)));
  const waitForExit = async (limitMs: number): Promise<boolean> => (await within(init.clock, limitMs, exited)) !== null;
  return {
    nodes: children.map(
      ({ name, child }): ChildNode => ({
        name,
        pid: child.pid ?? -1,
        isRunning: () => isRunning(child),
        exitCode: () => child.exitCode,
        exited: exitOf(child),
        output: () => readOutput(join(init.folder, name, OUTPUT_FILE)),
      }),
    ),
    /** Sends the ticket to the children. Until then they only load their code. */
    sendTicket(ticket: string): void {
      for (const { child } of children) child.stdin?.write(`${ticket}\n`);
    },
    /** Calls the listener with the node ID of each child whose process exits. */
    onExit(listener: (node: string) => void): void {
      for (const { name, child } of children) {
        child.on('exit', () => {
          const identity = loadIdentity(join(init.folder, name, 'node.key'));
          if (identity.ok) listener(identity.value.nodeId);
        });
      }
    },
    /** Hard-links a blob from this data folder into the children's. If that fails, they fetch it like any other node. */
    linkBlob(dataFolder: string, hash: string): void {
      for (const { name } of children.filter(({ child }) => isRunning(child))) linkBlob(dataFolder, join(init.folder, name), hash);
    },
    /** Resolves when all children have exited. Waits `graceMs`, then requests an immediate exit, and finally kills them. */
    async end(graceMs: number): Promise<void> {
      if (await waitForExit(graceMs)) return;
      for (const { child } of children) child.stdin?.end();
      if (await waitForExit(LEAVE_MS_MAX)) return;
      for (const { child } of children) child.kill('SIGKILL');
      await waitForExit(LEAVE_MS_MAX);
    },
  };
}

export type ChildNodes = ReturnType<typeof startChildNodes>;
