// Benchmark `rehome`: the time from kill -9 of an ordinary node until all its shards run elsewhere. `run` drives the
// embedded target with four nodes and default leases, and the time ends when the target sees the first request of the
// last lost shard. The target's log and the claims in the windows also prove that nothing overlapped: no later request
// on a connection of the dead node, and no endpoint on two connections. The baseline is the protocol's stop time plus
// its margin, because `run` sees its child exit and does not wait for the lease.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import type { StatusNode } from '../../../node/runtime/control-handler.ts';
import { type BenchOptions, type BenchResult, quantile } from '../../bench-helpers.ts';
import { type HarnessProcess, kill, pidOf, type SwarmHarness, statusOf, until, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { type Arrival, type RecordingTarget, startRecordingTarget } from '../shared/recording-target.ts';
import { overlapOf, readRunClaims } from '../shared/run-claims.ts';

export const about = 'time from kill -9 of an ordinary node until all its shards run elsewhere, with default leases';

const NODES = 4;
const ENDPOINTS = 96;
const THINK_MS = 200;
/** Time after T0 by which the load has ramped up. */
const KILL_AT_MS = 3_000;
/** Time for the dead node's requests to leave the kernel's queues. Any later request comes from another node. */
const IN_FLIGHT_MS = 100;
/** A running endpoint sends requests more often than this. */
const SILENCE_MS = 5 * THINK_MS;
const REHOME_MS_MAX = 45_000;

const scenario = (url: string): string => `name: rehome
targets: { api: ${url} }
groups:
  callers:
    type: http
    load:
      endpoints: ${ENDPOINTS}
      shape: [{ ramp: 100%, over: 2s }, { hold: 3m }]
    behavior:
      baseUrl: ${url}
      think: ${THINK_MS}ms
      requests: [{ name: list, url: /api/meetings, headers: { x-endpoint: '\${endpoint.index}' } }]
gracefulStop: 1s
deadline: 5m
`;

interface KilledNode {
  readonly name: string;
  readonly node: string;
  readonly atMs: number;
}

async function killOne(nodesFolder: string, run: HarnessProcess): Promise<KilledNode> {
  const targetNode = await until<StatusNode>('the load is up', async () => {
    const status = await statusOf(join(nodesFolder, 'seed'));
    if (status === null || (status.sinceT0Ms ?? 0) < KILL_AT_MS) return null;
    const ordinary = status.nodes.filter(({ load, state, node }) => load && state === 'live' && node !== status.coordinator);
    return ordinary.sort((one, other) => other.shards - one.shards)[0] ?? null;
  }, [run]);
  const pid = pidOf(join(nodesFolder, targetNode.name));
  const atMs = monotonicNowMs();
  kill(pid);
  return { name: targetNode.name, node: targetNode.node, atMs };
}

/** Returns true if every endpoint, including those of the dead node, has sent a request recently. */
function areAllEndpointsActive(arrivals: readonly Arrival[], killedAtMs: number): boolean {
  const sinceMs = monotonicNowMs() - SILENCE_MS;
  if (sinceMs < killedAtMs) return false;
  const active = new Set<number>();
  for (let index = arrivals.length - 1; index >= 0 && arrivals[index]!.atMs > sinceMs; index--) active.add(arrivals[index]!.endpoint);
  return active.size === ENDPOINTS;
}

/** An endpoint that returns to an earlier connection is being run by two nodes at the same time. */
function checkConnections(arrivals: readonly Arrival[]): void {
  const latest = new Map<number, number>();
  for (const { endpoint, connection } of arrivals) {
    if (connection < (latest.get(endpoint) ?? -1)) throw new Error(`endpoint ${endpoint} was on two connections at a time`);
    latest.set(endpoint, connection);
  }
}

interface Rehomed {
  /** Time from the kill to the first request of each lost shard. */
  readonly shardMs: readonly number[];
  /** Time from the kill to the first request of the last endpoint. */
  readonly endpointsMs: number;
  readonly lastOfDeadMs: number;
}

function analyze(folder: string, { arrivals }: RecordingTarget, { node, atMs }: KilledNode): Rehomed {
  const { claimants, spans, shardOf } = readRunClaims(folder);
  const overlap = overlapOf(spans);
  if (overlap !== null) throw new Error(`windows show load from two claims at the same time: ${overlap}`);
  checkConnections(arrivals);
  const isLost = ({ endpoint }: Arrival): boolean => claimants.get(`${shardOf(endpoint)}.1`) === node;
  const lost = arrivals.filter(isLost);
  const connectionsOfDead = new Set(lost.filter((arrival) => arrival.atMs <= atMs).map(({ connection }) => connection));
  const lastOfDeadMs =
    Math.max(...lost.filter(({ connection }) => connectionsOfDead.has(connection)).map((arrival) => arrival.atMs)) - atMs;
  if (lastOfDeadMs > IN_FLIGHT_MS) throw new Error(`the dead node was still sending ${lastOfDeadMs.toFixed(0)} ms after it was killed`);
  const firstByShard = new Map<number, number>();
  const firstByEndpoint = new Map<number, number>();
  for (const arrival of lost) {
    if (connectionsOfDead.has(arrival.connection)) continue;
    const shard = shardOf(arrival.endpoint);
    if (!firstByShard.has(shard)) firstByShard.set(shard, arrival.atMs - atMs);
    if (!firstByEndpoint.has(arrival.endpoint)) firstByEndpoint.set(arrival.endpoint, arrival.atMs - atMs);
  }
  const lostShards = [...claimants].filter(([claim, claimant]) => claim.endsWith('.1') && claimant === node);
  if (lostShards.length === 0 || firstByShard.size !== lostShards.length) {
    throw new Error(`${firstByShard.size} of the dead node's ${lostShards.length} shards came back`);
  }
  return { shardMs: [...firstByShard.values()], endpointsMs: Math.max(...firstByEndpoint.values()), lastOfDeadMs };
}

async function measure(harness: SwarmHarness, target: RecordingTarget, round: number): Promise<number> {
  target.clear();
  const runs = join(harness.folder, `runs-${round}`);
  const flags = ['--nodes', String(NODES), '--workers', '1', '--run-folder', runs, '--quiet', '--no-color'];
  const run = harness.start(['run', harness.writeScenario(scenario(target.url)), ...flags]);
  const folder = join(runs, 'latest');
  const killed = await killOne(join(folder, 'nodes'), run);
  await until(
    'all endpoints are back',
    () => (areAllEndpointsActive(target.arrivals, killed.atMs) ? true : null),
    [run],
    REHOME_MS_MAX,
    100,
  );
  kill(run.pid, 'SIGINT');
  await run.ended;
  if (!existsSync(join(folder, 'summary.json'))) throw new Error(`the run left no summary:\n${run.text()}`);
  const { shardMs, endpointsMs, lastOfDeadMs } = analyze(folder, target, killed);
  const first = Math.min(...shardMs);
  const last = Math.max(...shardMs);
  out(
    `kill -9 ${killed.name}: its ${shardMs.length} shards run elsewhere after ${(first / 1000).toFixed(2)} to ${(last / 1000).toFixed(2)} s, ` +
      `all their endpoints after ${(endpointsMs / 1000).toFixed(2)} s; last request of the dead node ${lastOfDeadMs.toFixed(1)} ms after the kill; no overlap`,
  );
  return last;
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const target = await startRecordingTarget();
  try {
    const results = await withSwarmHarness(async (harness) => {
      const durations: number[] = [];
      for (let round = 0; round < (quick ? 1 : 3); round++) durations.push(await measure(harness, target, round));
      return durations;
    });
    const { stopMs, downMarginMs } = DEFAULT_TIMING;
    out(`median ${(quantile(results, 0.5) / 1000).toFixed(2)} s; the result is the worst round; the baseline is stop + margin`);
    return {
      figure: Math.max(...results) / 1000,
      unit: 's',
      baseline: (stopMs + downMarginMs) / 1000,
      reach: 10,
      better: 'lower',
    };
  } finally {
    await target.stop();
  }
}
