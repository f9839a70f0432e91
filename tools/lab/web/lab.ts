// The web lab: a real nginx, an application that can misbehave, a name server and a forward proxy, in private network, mount
// and PID namespaces. Programs in it resolve names through the system's resolver, as they do on a user's machine, and
// cannot reach anything outside. It needs root, and disappears however this process ends.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { childEnvironment } from '../../../node/adapters/environment.ts';
import { selfSigned } from '../../self-signed.ts';
import { withSwarmHarness } from '../swarm-harness.ts';
import { HOSTS } from './layout.ts';
import { type LoggedRequest, NGINX_CONFIGURATION, requestsOf } from './nginx.ts';

export interface Finished {
  readonly exitCode: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export type Variables = Readonly<Record<string, string>>;

/** A working folder in the lab, and the part of the server's logs that has the same name. */
export interface LabClient {
  readonly name: string;
  readonly folder: string;
  write(file: string, content: string): void;
  run(...command: string[]): Promise<Finished>;
  quiltSwarm(...args: string[]): Promise<Finished>;
  /** Runs a scenario or script of the folder. The standard output is its summary as JSON. */
  runScenario(file: string, flags: readonly string[], nodes?: number): Promise<Finished>;
  /** Returns the requests that were logged under the client's name, or under another one. */
  requests(loggedName?: string): LoggedRequest[];
  messageCount(): number;
}

export interface WebLab {
  /** The server's certificate, which is its own CA. */
  readonly certificate: string;
  client(name: string, variables?: Variables): LabClient;
  /** Starts a Node module in the lab, with an IPC channel and a pipe for its standard error. */
  fork(modulePath: string, variables?: Variables): ChildProcess;
  close(): Promise<void>;
}

const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--mount-proc'];
/** The shell stays as PID 1, because that process cannot kill itself. */
const START_SCRIPT = `set -e
ip link set lo up
mount --bind resolv.conf /etc/resolv.conf
nginx -p . -c nginx.conf -e error.log
"$@" 2>&1
exit`;

/** Returns why the lab cannot run on this machine, or an empty string. */
export const missingForWebLab = (): string =>
  spawnSync('unshare', [...NAMESPACES, 'true']).status === 0 ? '' : 'needs root, for network, mount and PID namespaces';

/** `program` is the entry point of a built quilt-swarm. The certificate is also valid for `otherHosts`. */
export async function openWebLab(program: string, otherHosts: readonly string[] = []): Promise<WebLab> {
  const labFolder = mkdtempSync(join(tmpdir(), 'quilt-web-'));
  const { key, cert } = selfSigned(...Object.values(HOSTS), ...otherHosts);
  const files = { 'key.pem': key, 'ca.pem': cert, 'nginx.conf': NGINX_CONFIGURATION, 'resolv.conf': 'nameserver 127.0.0.1\n' };
  for (const [file, content] of Object.entries(files)) writeFileSync(join(labFolder, file), content);
  const services = [process.execPath, join(import.meta.dirname, 'services.ts')];
  const holder = spawn('unshare', [...NAMESPACES, 'sh', '-c', START_SCRIPT, 'sh', ...services], { cwd: labFolder });
  const errors = text(holder.stderr);
  const close = async (): Promise<void> => {
    holder.stdin.end();
    await errors;
    rmSync(labFolder, { recursive: true, force: true });
  };
  await once(holder.stdout, 'readable');
  const firstOutput = String(holder.stdout.read() ?? '');
  if (firstOutput !== 'ready\n') {
    await close();
    throw new Error(`the web lab did not start; it needs root, nginx and iproute2: ${firstOutput}${await errors}`);
  }

  const enter = [`--target=${holder.pid}`, '--net', '--mount', `--pid=/proc/${holder.pid}/ns/pid_for_children`];
  const readLog = (file: string): string => readFileSync(join(labFolder, file), 'utf8');
  // Linux divides the CPU between sessions (sched(7)), so runs in one session would starve each other and nginx.
  const spawnOptions = (variables?: Variables) => ({
    env: childEnvironment({ SSL_CERT_FILE: join(labFolder, 'ca.pem'), ...variables }),
    detached: true,
  });
  const fork: WebLab['fork'] = (modulePath, variables) => {
    const args = [...enter, 'env', `--chdir=${labFolder}`, process.execPath, modulePath];
    return spawn('nsenter', args, { ...spawnOptions(variables), stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
  };
  const client: WebLab['client'] = (name, variables) => {
    const folder = join(labFolder, name);
    mkdirSync(folder);
    const run = async (...command: string[]): Promise<Finished> => {
      const args = [...enter, 'env', `--chdir=${folder}`, ...command];
      const child = spawn('nsenter', args, { ...spawnOptions(variables), stdio: ['ignore', 'pipe', 'pipe'] });
      const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
      return { exitCode: child.exitCode, stdout, stderr };
    };
    const quiltSwarm: LabClient['quiltSwarm'] = (...args) => run(process.execPath, program, ...args);
    return {
      name,
      folder,
      write: (file, content) => writeFileSync(join(folder, file), content),
      run,
      quiltSwarm,
      // By default, a light run has one node, in the process of the command.
      runScenario: (file, flags, nodes = 1) =>
        quiltSwarm('run', file, ...flags, ...(nodes === 1 ? [] : ['--nodes', String(nodes)]), '--json'),
      requests: (loggedName = name) => requestsOf(readLog('access.log'), loggedName),
      messageCount: () =>
        readLog('messages.log')
          .split('\n')
          .filter((line) => line === name).length,
    };
  };
  return { certificate: cert, client, fork, close };
}

/** Builds the program, and runs `work` in a lab. */
export const withWebLab = <T>(work: (lab: WebLab) => Promise<T>): Promise<T> =>
  withSwarmHarness(async ({ folder }) => {
    const lab = await openWebLab(join(folder, 'dist/quilt-swarm.mjs'));
    return work(lab).finally(lab.close);
  });
