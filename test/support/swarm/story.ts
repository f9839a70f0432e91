// A small deterministic swarm for protocol tests, with fixed delays and only the faults that a test injects. It writes
// one transcript line per notable event, and the transcript is the expectation. Faulty networks, clock drift and
// invariant checkers belong to the simulator (tools/sim).

import { createHash } from 'node:crypto';
import { DEFAULT_TIMING, type NodeConfig } from '../../../node/core/config.ts';
import type { Effects, NodeEvent, StartEffect } from '../../../node/core/events.ts';
import type { Entry, EntryDraft, Manifest, NodeId, NodeRole, SignedCommand } from '../../../node/core/messages.ts';
import { createNode, step } from '../../../node/core/node.ts';
import type { NodeState } from '../../../node/core/state.ts';
import type { Plan, Shard } from '../../../node/plan/plan-types.ts';

type EventDraft<E = NodeEvent> = E extends NodeEvent ? Omit<E, 'nowMs'> : never;

const DELAY_MS = { gossip: 5, direct: 2, worker: 50, stop: 100 } as const;
/** The time within each second at which the nodes close their windows. */
const WINDOW_CLOSE_MS = 500;

export function sealForTests(draft: EntryDraft): Entry {
  const hash = createHash('sha256').update(JSON.stringify(draft)).digest('hex');
  return { ...draft, hash, sig: new Uint8Array() } as Entry;
}

export function shardOf(id: number, overrides: Partial<Shard> = {}): Shard {
  const base = {
    type: 'http',
    groupIndex: 0,
    stripe: 0,
    stripes: 1,
    meetingFirst: 0,
    meetingCount: 0,
    count: 50,
    activeMax: 50,
    costMillicores: 20,
  };
  return { id, kind: 'endpoints', ...base, startMs: 0, stopMs: 20_000, needsMeetings: true, constraints: {}, ...overrides };
}

export function planOf(shards: readonly Shard[], durationMs = 20_000): Plan {
  const meetingCount = shards.reduce((sum, shard) => sum + shard.meetingCount, 0);
  const count = shards.reduce((sum, shard) => sum + shard.count, 0);
  return {
    hash: 'plan',
    shards,
    meetingCount,
    endpointCount: count,
    activeMax: count,
    durationMs,
    gracefulStopMs: 1000,
    restartRatePerS: 100,
  };
}

export const STORY_PLAN = planOf(
  Array.from({ length: 8 }, (_, id) => shardOf(id, id === 0 ? { kind: 'meetings', groupIndex: -1, meetingCount: 5, count: 5 } : {})),
);

export const manifestOf = (overrides: Partial<Manifest> = {}): Manifest => ({
  runId: 'run',
  scenarioName: 'story',
  bundleHash: 'bundle',
  planHash: 'plan',
  targets: ['127.0.0.1:1'],
  onNodeLoss: { kind: 'reassign' },
  onCoordinatorLoss: 'terminate',
  wallMsMax: 100_000,
  setupMsMax: 20_000,
  submittedWallMs: 0,
  ...overrides,
});

export const signedForTests = (order: SignedCommand['order']): SignedCommand => ({ order, signature: new Uint8Array([1]) });

export interface Story {
  readonly lines: string[];
  readonly nodes: Map<NodeId, NodeState>;
  readonly alive: Set<NodeId>;
  nowMs(): number;
  /** Runs the swarm until this time. */
  until(ms: number): void;
  dispatch(node: NodeId, event: EventDraft): void;
  kill(node: NodeId): void;
  join(node: NodeId, overrides?: Partial<NodeConfig>): void;
  /** Cuts or restores the link between two nodes, in both directions. */
  cut(a: NodeId, b: NodeId, cut: boolean): void;
}

export function configOf(self: NodeId, loadNodes: number, overrides: Partial<NodeConfig> = {}): NodeConfig {
  const role: NodeRole = self === 'seed' ? 'witness' : self.startsWith('scout') ? 'scout' : 'load';
  const capabilities = { types: ['http'], cores: 2, memoryMb: 1000, capacityMillicores: role === 'load' ? 2000 : 0, labels: {} };
  const identity = {
    self,
    role,
    voter: role !== 'scout',
    founder: 'seed',
    capabilities,
    addresses: [],
    version: '0',
    randomSeed: self.length * 31 + self.charCodeAt(1),
  };
  const swarm = { expectNodes: loadNodes, expectWitnesses: 1, timing: DEFAULT_TIMING, incarnation: 1 };
  return { ...identity, ...swarm, seal: sealForTests, verifyCommand: (order) => order.signature[0] === 1, ...overrides };
}

/** Nodes must share no objects. For small messages, this is several times faster than `structuredClone`. */
function copyOf<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOf) as Value;
  if (value instanceof Uint8Array) return new Uint8Array(value) as Value;
  if (value instanceof Map) return new Map(copyOf([...value])) as Value;
  if (Object.getPrototypeOf(value) !== Object.prototype) return structuredClone(value);
  const copy = { ...value };
  for (const key in copy) copy[key] = copyOf(copy[key]);
  return copy;
}

/** Formats a value as compact JSON without quotes. */
const compactJson = (value: unknown): string => JSON.stringify(value).replaceAll('"', '');

function describeStart(start: StartEffect): string | null {
  if (start.what === 'grant') return null;
  const claim = 'claim' in start ? ` ${start.claim.shard}.${start.claim.epoch}` : '';
  const claims = start.what === 'prepare' ? ` ${start.claims.map((item) => `${item.shard}.${item.epoch}`).join(' ')}` : '';
  const evaluation = start.what === 'evaluate' ? ` ${start.reason} missing ${compactJson(start.missing)}` : '';
  const load = start.what === 'load' ? ` from ${Math.round(start.fromMs)}` : '';
  return `${start.what}${claim}${claims}${load}${evaluation}`;
}

/** `unanswered` lists the requests to which the workers never respond. */
export function createStory(loadNodes: number, plan: Plan = STORY_PLAN, unanswered: readonly StartEffect['what'][] = []): Story {
  const queue: { atMs: number; order: number; to: NodeId; event: EventDraft }[] = [];
  const nodes = new Map<NodeId, NodeState>();
  const alive = new Set<NodeId>();
  const cuts = new Set<string>();
  const lines: string[] = [];
  const windows = new Map<NodeId, number>();
  let nowMs = 0;
  let order = 0;
  const post = (delayMs: number, to: NodeId, event: EventDraft): void => {
    order += 1;
    queue.push({ atMs: nowMs + delayMs, order, to, event });
  };
  const transmit = (delayMs: number, from: NodeId, to: NodeId, event: EventDraft): void => {
    if (!cuts.has(`${from} ${to}`)) post(delayMs, to, copyOf(event));
  };
  /** Replaces node/core/delivery: every reachable voter immediately holds all of the node's windows. */
  const deliver = (id: NodeId, number: number): void => {
    const state = nodes.get(id);
    const coordinator = state?.coordinator?.node ?? null;
    const held = new Map([[id, { intervals: [{ first: 1, last: number }] }]]);
    for (const voter of state?.chain.voters ?? []) {
      transmit(DELAY_MS.direct, id, voter, { type: 'windows-held', held, isCaughtUp: true, handedOverTo: coordinator });
      if (voter === coordinator && alive.has(voter))
        transmit(2 * DELAY_MS.direct, voter, id, { type: 'windows-confirmed', by: voter, upTo: number });
    }
  };
  const nextWindow = (id: NodeId): EventDraft => {
    const number = (windows.get(id) ?? 0) + 1;
    windows.set(id, number);
    deliver(id, number);
    return { type: 'window-closed', window: { number, payload: new Uint8Array() } };
  };
  const respond = (id: NodeId, start: StartEffect): void => {
    if (unanswered.includes(start.what)) return;
    if (start.what === 'load-plan') post(10, id, { type: 'plan-loaded', plan });
    if (start.what === 'load-plan') post(10, id, { type: 'preflight-finished', troubles: [] });
    if (start.what === 'prepare') post(DELAY_MS.worker, id, { type: 'prepared', claims: start.claims, problem: null });
    if (start.what === 'provision') {
      post(DELAY_MS.worker, id, {
        type: 'meetings-provisioned',
        claim: start.claim,
        facts: start.meetings.map((meeting) => ({ meeting, values: {} })),
      });
    }
    if (start.what === 'teardown')
      post(DELAY_MS.worker, id, { type: 'torn-down', claim: start.claim, meetings: start.meetings, failures: 0 });
    if (start.what === 'close-window') post(1, id, nextWindow(id));
    if (start.what === 'evaluate')
      post(10, id, { type: 'evaluated', exit: start.reason === 'completed' ? 'pass' : 'quorumLost', message: 'judged' });
  };
  const perform = (id: NodeId, effects: Effects): void => {
    const writeLine = (text: string): void => void lines.push(`${String(nowMs).padStart(6)} ${id.padEnd(4)} ${text}`);
    for (const entry of effects.persist) writeLine(`writes ${entry.kind}`);
    for (const gossip of effects.publish)
      for (const other of alive) if (other !== id) transmit(DELAY_MS.gossip, id, other, { type: 'gossip', from: id, gossip });
    for (const { peer, connect } of effects.dial) {
      if (!connect) continue;
      post(1, peer, { type: 'peer-up', peer: id });
      post(1, id, { type: 'peer-up', peer });
    }
    for (const { to, message } of effects.send) transmit(DELAY_MS.direct, id, to, { type: 'message', from: id, message });
    for (const start of effects.start) {
      const text = describeStart(start);
      if (text !== null) writeLine(`starts ${text}`);
      respond(id, start);
    }
    for (const stop of effects.stop) {
      writeLine(`stops ${stop.claims.map((claim) => `${claim.shard}.${claim.epoch}`).join(' ')}: ${stop.reason}`);
      post(DELAY_MS.stop, id, { type: 'load-stopped', claims: stop.claims, finished: false });
    }
    for (const report of effects.report) writeLine(compactJson(report));
    if (effects.exit === null) return;
    writeLine(`exits ${effects.exit.exit}: ${effects.exit.message}`);
    alive.delete(id);
  };
  const dispatch = (id: NodeId, event: EventDraft): void => {
    const state = nodes.get(id);
    if (state !== undefined && alive.has(id)) perform(id, step(state, { ...event, nowMs } as NodeEvent));
  };
  const join = (id: NodeId, overrides: Partial<NodeConfig> = {}): void => {
    nodes.set(id, createNode(configOf(id, loadNodes, overrides), nowMs));
    alive.add(id);
    if (id === 'seed') return;
    post(1, 'seed', { type: 'peer-up', peer: id });
    post(1, id, { type: 'peer-up', peer: 'seed' });
  };
  const tickAll = (): void => {
    for (const [id, state] of nodes) if (alive.has(id) && state.wakeAtMs <= nowMs) dispatch(id, { type: 'tick' });
    if (nowMs % 1000 !== WINDOW_CLOSE_MS) return;
    for (const id of [...alive]) if (id !== 'seed') dispatch(id, nextWindow(id));
  };
  const nextEventMs = (): number => {
    let atMs = nowMs + 1000 - ((nowMs + 1000 - WINDOW_CLOSE_MS) % 1000);
    for (const item of queue) atMs = Math.min(atMs, item.atMs);
    for (const id of alive) atMs = Math.min(atMs, nodes.get(id)?.wakeAtMs ?? atMs);
    return atMs;
  };
  const until = (ms: number): void => {
    while (nowMs < ms && alive.size > 0) {
      nowMs = Math.max(nowMs + 1, Math.ceil(Math.min(ms, nextEventMs())));
      const due = queue.filter((item) => item.atMs <= nowMs).sort((a, b) => a.atMs - b.atMs || a.order - b.order);
      for (const item of due) queue.splice(queue.indexOf(item), 1);
      for (const item of due) dispatch(item.to, item.event);
      tickAll();
    }
  };
  join('seed');
  for (let index = 0; index < loadNodes; index++) join(`n${index}`);
  const cut = (a: NodeId, b: NodeId, on: boolean): void => {
    for (const key of [`${a} ${b}`, `${b} ${a}`]) on ? cuts.add(key) : cuts.delete(key);
  };
  const kill = (id: NodeId): void => {
    alive.delete(id);
    lines.push(`${String(nowMs).padStart(6)} ${id.padEnd(4)} IS KILLED`);
  };
  return { lines, nodes, alive, nowMs: () => nowMs, until, dispatch, kill, join, cut };
}
