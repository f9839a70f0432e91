// bundle-spread: measures how long 20 machines take to fetch a 50 MB bundle from a seed with a 10 MB/s link. Each
// machine is a process that runs the boot script's spread.py on a separate address. The baseline is one machine over
// the same link, so a star topology would take 20 times as long, and a ratio of 1 is the optimum.
//
// The link is a relay in front of the seed with one token bucket for all connections, so control traffic counts too;
// traffic between peers is not limited. Times run from process start until the last machine has the whole file,
// verified by hash.

import { type ChildProcess, spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ProgramBundle } from '../../../bootstrap/bundle/program-bundle.ts';
import { type BundleServer, serveBundle } from '../../../bootstrap/bundle/server.ts';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';

export const about = 'time to distribute a 50 MB bundle to 20 machines from a seed limited to 10 MB/s, compared with one machine';

const MACHINES = 20;
const BUNDLE_BYTES = 50_000_000;
const BYTES_PER_S = 10_000_000;
/** Bytes that the link forwards per turn. Connections take turns. */
const TURN_BYTES = 16 * 1024;
const TOKEN = 'benchbenchbenchbench';
const SCRIPT = fileURLToPath(new URL('../../../bootstrap/bundle/spread.py', import.meta.url));

interface LimitedLink {
  readonly port: number;
  sentBytes(): number;
  close(): void;
}

/** Starts a relay to the seed that sends at most BYTES_PER_S in total. */
async function startLimitedLink(seedPort: number): Promise<LimitedLink> {
  const sockets = new Set<Socket>();
  let sent = 0;
  /** When the link is free for the next turn. */
  let freeMs = 0;
  const turn = (bytes: Buffer, to: Socket): Promise<void> => {
    const nowMs = monotonicNowMs();
    freeMs = Math.max(freeMs, nowMs) + (bytes.length / BYTES_PER_S) * 1000;
    return new Promise((resolve) => {
      const pass = (): void => {
        sent += bytes.length;
        if (to.destroyed || to.write(bytes)) return resolve();
        to.once('drain', resolve).once('close', resolve);
      };
      setTimeout(pass, freeMs - nowMs);
    });
  };
  const relay = async (from: Socket, to: Socket): Promise<void> => {
    for await (const bytes of from)
      for (let start = 0; start < bytes.length; start += TURN_BYTES) await turn(bytes.subarray(start, start + TURN_BYTES), to);
    to.end();
  };
  const server: Server = createServer((machine) => {
    const seed = connect(seedPort, '127.0.0.1');
    for (const socket of [machine, seed]) sockets.add(socket.on('error', () => {}).on('close', () => sockets.delete(socket)));
    machine.on('close', () => seed.destroy()).pipe(seed);
    relay(seed, machine).catch(() => machine.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    port: (server.address() as AddressInfo).port,
    sentBytes: () => sent,
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

interface Seed {
  readonly server: BundleServer;
  readonly link: LimitedLink;
}

async function startSeed(bundle: ProgramBundle, machines: number): Promise<Seed> {
  const server = await serveBundle({ bundle, host: '127.0.0.1', port: 0, token: TOKEN, machines });
  if (!server.ok) throw new Error(JSON.stringify(server.problems));
  return { server: server.value, link: await startLimitedLink(server.value.port) };
}

/** Resolves to the time at which the machine had the whole file, and rejects if it failed. */
function machine({ server, link }: Seed, index: number, path: string, started: ChildProcess[]): Promise<number> {
  const url = `http://127.0.0.1:${link.port}${server.spread.path}`;
  const args = ['--seed', url, '--blocks', server.spread.blocksSha256, '--out', path, '--listen', `127.0.0.${index + 2}:4001`];
  const child = spawn('python3', ['-I', '-B', SCRIPT, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  started.push(child);
  return new Promise((resolve, reject) => {
    let output = '';
    let completeMs = Number.NaN;
    child.stdout.on('data', (bytes) => {
      output += bytes;
      if (Number.isNaN(completeMs) && output.includes('spread: all')) completeMs = monotonicNowMs();
    });
    child.on('error', reject);
    child.on('close', (code) => (code === 0 ? resolve(completeMs) : reject(new Error(`machine ${index} ended with ${code}: ${output}`))));
  });
}

async function measure(bundle: ProgramBundle, machines: number, folder: string): Promise<number> {
  const seed = await startSeed(bundle, machines);
  const started: ChildProcess[] = [];
  try {
    const beganMs = monotonicNowMs();
    const paths = Array.from({ length: machines }, (_, index) => join(folder, `${machines}-${index}`));
    const times = await Promise.all(paths.map((path, index) => machine(seed, index, path, started)));
    for (const path of paths)
      if (createHash('sha256').update(readFileSync(path)).digest('hex') !== bundle.sha256)
        throw new Error(`${path} does not match the bundle`);
    const s = times.map((ms) => (ms - beganMs) / 1000).sort((one, other) => one - other);
    const copies = (seed.link.sentBytes() / bundle.sizeBytes).toFixed(2);
    const { blocks } = seed.server.counters();
    out(
      `${machines} machines: first ${s[0]?.toFixed(2)} s, last ${s.at(-1)?.toFixed(2)} s; the seed sent ${copies} copies, ${blocks} blocks`,
    );
    return s.at(-1) as number;
  } finally {
    for (const child of started) child.kill('SIGKILL');
    seed.link.close();
    await seed.server.close();
  }
}

export async function bench(_options: BenchOptions): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-spread-'));
  try {
    const bytes = randomBytes(BUNDLE_BYTES);
    const path = join(folder, 'program.tar.gz');
    writeFileSync(path, bytes);
    const bundle = { path, sizeBytes: bytes.length, sha256: createHash('sha256').update(bytes).digest('hex') };
    const singleS = await measure(bundle, 1, folder);
    const fleetS = await measure(bundle, MACHINES, folder);
    return { figure: fleetS, unit: 's', baseline: singleS, reach: 2.5, reachIs: 'ratio', better: 'lower' };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
