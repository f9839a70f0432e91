// The main thread of the benchmark. It starts the worker threads, forms one swarm across them, waits until every node
// has the same log with the whole plan claimed, and then observes the idle swarm for a few seconds. Heartbeat and
// report intervals are the product's defaults.

import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { makeIdentity } from '../../../../node/adapters/identity.ts';
import type { MeshCounters } from '../../../../node/adapters/mesh.ts';
import { createRows, hasConverged, type LogTrackerRow, readRows } from './log-tracker.ts';
import type { BenchSwarmConfig } from './member.ts';
import { makeSignedRun } from './scenario.ts';
import type { NodeLogCheck, ThreadRequest } from './thread.ts';

export interface SwarmRun {
  readonly nodes: number;
  /** Time from the last hello until every node has the same log, with every shard claimed. */
  readonly convergedMs: number;
  /** Times relative to the last hello. Negative values precede it. */
  readonly milestones: Readonly<Record<'first hello' | 'elected' | 'roster sealed' | 'last claim written' | 'claims held by all', number>>;
  /** CPU time of all threads, from the last hello to convergence. */
  readonly cpuMs: number;
  readonly entries: number;
  readonly logBytes: number;
  readonly shards: number;
  readonly endpoints: number;
  /** Counters by node, where 0 is the coordinating seed: totals until convergence, and rates per second afterwards. */
  readonly forming: readonly MeshCounters[];
  readonly idlePerS: readonly MeshCounters[];
}

export interface SwarmRunInit {
  readonly nodes: number;
  readonly threads: number;
  /** Time for which the formed swarm is observed. */
  readonly idleMs: number;
  readonly limitMs: number;
}

const POLL_MS = 10;

interface Thread {
  readonly worker: Worker;
  ask<T>(ask: ThreadRequest): Promise<T>;
}

function startThread(swarm: BenchSwarmConfig): Thread {
  const worker = new Worker(new URL('thread.ts', import.meta.url), { workerData: swarm });
  const pending: { resolve: (answer: never) => void; reject: (error: Error) => void }[] = [];
  worker.on('message', ({ answer, error }: { answer?: never; error?: string }) => {
    const first = pending.shift();
    if (error === undefined) first?.resolve(answer as never);
    else first?.reject(new Error(error));
  });
  worker.on('error', (error: Error) => {
    for (const each of pending.splice(0)) each.reject(error);
  });
  return {
    worker,
    ask: (ask) =>
      new Promise((resolve, reject) => {
        pending.push({ resolve, reject });
        worker.postMessage(ask);
      }),
  };
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const latest = (rows: readonly LogTrackerRow[], field: keyof LogTrackerRow): number => Math.max(...rows.map((row) => row[field]));

export async function runSwarm(init: SwarmRunInit): Promise<SwarmRun> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-mesh-'));
  const threads: Thread[] = [];
  try {
    return await formAndObserve(init, folder, threads);
  } finally {
    await Promise.all(threads.map(({ worker }) => worker.terminate()));
    rmSync(folder, { recursive: true, force: true });
  }
}

async function formAndObserve(init: SwarmRunInit, folder: string, threads: Thread[]): Promise<SwarmRun> {
  const { nodes } = init;
  const operator = makeIdentity();
  const swarmId = `s${randomBytes(6).toString('hex')}`;
  const { plan, bundle, order } = await makeSignedRun(swarmId, operator);
  const shards = plan.shards.length;
  const rows = createRows(nodes);
  const swarm: BenchSwarmConfig = {
    swarmId,
    swarmKey: new Uint8Array(randomBytes(32)),
    operatorKey: operator.publicKey,
    nodes,
    shards,
    rows,
    folder,
  };
  for (let count = 0; count < init.threads; count++) threads.push(startThread(swarm));
  const [seedThread] = threads as [Thread];
  const seeds = await seedThread.ask<string[]>({ ask: 'start', indexes: [0], seeds: [] });
  await seedThread.ask({ ask: 'order', bundle, order });
  const others = Array.from({ length: nodes - 1 }, (_, index) => index + 1);
  const startMs = monotonicNowMs();
  const indexesOf = (thread: number): number[] => others.filter((index) => index % threads.length === thread);
  await Promise.all(threads.map((thread, at) => thread.ask({ ask: 'start', indexes: indexesOf(at), seeds })));
  const cpuAtHello = process.cpuUsage();
  const converged = await untilConverged(rows, shards, startMs + init.limitMs);
  const cpu = process.cpuUsage(cpuAtHello);
  const forming = await countersOf(threads, nodes);
  await verifyLogs(threads, shards);
  await untilRunning(rows, threads, startMs + init.limitMs);
  const idleFrom = await countersOf(threads, nodes);
  await sleep(init.idleMs);
  const after = await countersOf(threads, nodes);
  return {
    nodes,
    ...timesOf(converged),
    cpuMs: (cpu.user + cpu.system) / 1000,
    entries: converged[0]?.entries ?? 0,
    logBytes: converged[0]?.logBytes ?? 0,
    shards,
    endpoints: plan.endpointCount,
    forming: forming.counters,
    idlePerS: after.counters.map((counters, index) => perSecond(idleFrom.counters[index]!, counters, after.atMs - idleFrom.atMs)),
  };
}

async function untilConverged(rows: SharedArrayBuffer, shards: number, limitMs: number): Promise<LogTrackerRow[]> {
  for (;;) {
    const now = readRows(rows);
    const isClaimed = now.reduce((sum, row) => sum + row.ownClaims, 0) >= shards && now.every((row) => row.claimsHeld >= shards);
    if (isClaimed && hasConverged(now)) return now;
    if (monotonicNowMs() > limitMs) throw new Error(`the logs did not converge in time: ${describeRows(now, shards)}`);
    await sleep(POLL_MS);
  }
}

/** Nodes can agree on the claims before all are ready. The swarm is idle only after the start has been decided and replicated. */
async function untilRunning(rows: SharedArrayBuffer, threads: readonly Thread[], limitMs: number): Promise<void> {
  for (;;) {
    const now = readRows(rows);
    if (latest(now, 'runningMs') > 0 && hasConverged(now)) return;
    if (latest(now, 'endedMs') > 0) {
      const endings = await Promise.all(threads.map((thread) => thread.ask<string>({ ask: 'ending' })));
      throw new Error(`the coordinator ended the run: ${endings.join('')}`);
    }
    if (monotonicNowMs() > limitMs) throw new Error('the logs converged, but the start was not decided in time');
    await sleep(POLL_MS);
  }
}

function describeRows(rows: readonly LogTrackerRow[], shards: number): string {
  const counts = rows.map((row) => row.entries);
  const written = rows.reduce((sum, row) => sum + row.ownEntries, 0);
  const claims = rows.reduce((sum, row) => sum + row.ownClaims, 0);
  const hellos = rows.filter((row) => row.helloMs > 0).length;
  return `${hellos} hellos, ${written} entries written, ${Math.min(...counts)} to ${Math.max(...counts)} held, ${claims} of ${shards} shards claimed`;
}

function timesOf(rows: readonly LogTrackerRow[]): Pick<SwarmRun, 'convergedMs' | 'milestones'> {
  const helloMs = latest(rows, 'helloMs');
  return {
    convergedMs: latest(rows, 'lastEntryMs') - helloMs,
    milestones: {
      'first hello': Math.min(...rows.map((row) => row.helloMs)) - helloMs,
      elected: latest(rows, 'leadMs') - helloMs,
      'roster sealed': latest(rows, 'rosterMs') - helloMs,
      'last claim written': latest(rows, 'claimMs') - helloMs,
      'claims held by all': latest(rows, 'heldAllClaimsMs') - helloMs,
    },
  };
}

async function countersOf(threads: readonly Thread[], nodes: number): Promise<{ atMs: number; counters: MeshCounters[] }> {
  const perThread = await Promise.all(threads.map((thread) => thread.ask<[number, MeshCounters][]>({ ask: 'counters' })));
  const counters: MeshCounters[] = [];
  for (const [index, each] of perThread.flat()) counters[index] = each;
  if (counters.length !== nodes) throw new Error(`only ${counters.length} of ${nodes} nodes responded`);
  return { atMs: monotonicNowMs(), counters };
}

function perSecond(before: MeshCounters, after: MeshCounters, elapsedMs: number): MeshCounters {
  const rates = { ...after };
  for (const key of Object.keys(after) as (keyof MeshCounters)[]) rates[key] = ((after[key] - before[key]) / elapsedMs) * 1000;
  return rates;
}

/** Compares the full sets rather than their digests: every node must have the same log, with each shard claimed once. */
async function verifyLogs(threads: readonly Thread[], shards: number): Promise<void> {
  const checked = (await Promise.all(threads.map((thread) => thread.ask<NodeLogCheck[]>({ ask: 'verify' })))).flat();
  const logs = new Set(checked.map(({ logHash }) => logHash));
  const bad = checked.filter(({ claims, claimsTwice }) => claims !== shards || claimsTwice > 0);
  if (logs.size !== 1 || bad.length > 0)
    throw new Error(`${logs.size} different logs, ${bad.length} nodes without each shard claimed once`);
}
