// Handles a node's control requests (control.ts): its view of the swarm, the coordinator's dashboard and report, logs,
// and operator commands. Only the coordinator's merged statistics are authoritative, so other nodes forward those
// requests to it.

import { decode } from '@ipld/dag-cbor';
import type { Result } from '../base/errors.ts';
import type { NodeId, NodeRole, Phase, SignedOrder } from '../core/messages.ts';
import { type NodeState, ordersOf } from '../core/state.ts';
import { coordinatorSilentMs, isActing, nodeName, nodesOf } from '../core/view.ts';
import { playsOf } from '../goblin/plays.ts';
import type { Play } from '../goblin/types.ts';
import type { ScaleOrder } from '../plan/plan-types.ts';
import type { PlaceLatency } from '../report/places.ts';
import type { BoardView, ThresholdResult } from '../report/summary-types.ts';
import type { LiveFacts, NodeHealth, RunReport, TimelineAnswer } from './collector.ts';
import type { ControlAnswer, ControlRequest } from './control.ts';
import type { EventNote } from './node-names.ts';

export interface StatusNode {
  readonly node: NodeId;
  readonly name: string;
  /** Omitted by releases that predate roles, which have only load nodes and witnesses. */
  readonly role?: NodeRole;
  /** Whether the node generates load. */
  readonly load: boolean;
  readonly voter: boolean;
  readonly state: 'candidate' | 'live' | 'lost' | 'left';
  readonly shards: number;
  readonly cores: number;
  readonly labels: Readonly<Record<string, string>>;
  /** Health from its last window that the coordinator has, or null if there is none yet. */
  readonly health: NodeHealth | null;
}

export interface StatusView {
  readonly statusVersion: 1;
  readonly node: NodeId;
  readonly swarmId: string;
  readonly runId: string | null;
  readonly phase: Phase;
  readonly nowSwarmMs: number;
  /** Time since T0, or null until T0 is decided. */
  readonly sinceT0Ms: number | null;
  readonly coordinator: NodeId | null;
  readonly term: number;
  readonly isCoordinator: boolean;
  /** How long this node has had no contact with a coordinator. Omitted while it has contact. */
  readonly silentMs?: number;
  readonly nodes: readonly StatusNode[];
  readonly shards: number;
  readonly shardsOwned: number;
  readonly board: BoardView;
  readonly thresholds: readonly ThresholdResult[];
  readonly latencyByPlace: readonly PlaceLatency[];
  /** By shard ID: the index of its owner in `nodes` (-1 for none), its epoch, and the index of its group (-1 for meetings). */
  readonly shardMap: {
    readonly owners: readonly number[];
    readonly epochs: readonly number[];
    readonly groups: readonly number[];
    /** Moves in the last minute: the shard, its previous owner (index in `nodes`), and how long ago it moved. */
    readonly moved: readonly { readonly shard: number; readonly from: number; readonly agoMs: number }[];
  };
  /** The scale commands so far. */
  readonly scales: readonly ScaleOrder[];
  /** Fault injections so far, and the scenario's upcoming ones. Omitted if there are none. */
  readonly plays?: readonly Play[];
  readonly notes: readonly EventNote[];
  readonly workerPids: readonly number[];
  /** Counters of bytes, messages, rejections and drops, by name. */
  readonly counters: Readonly<Record<string, number>>;
  /** What a node is still waiting for after its run is sealed, or null. */
  readonly waitingFor: string | null;
}

/** The response to a `log` request. */
export interface LogTail {
  readonly node: NodeId;
  /** One JSON object per line, with time, level and msg. Any of them may contain untrusted text. */
  readonly lines: readonly string[];
}

export interface StatusInit {
  readonly swarmId: string;
  readonly state: NodeState;
  readonly nowMs: number;
  readonly board: BoardView;
  readonly live: LiveFacts;
  readonly notes: readonly EventNote[];
  readonly workerPids: readonly number[];
  readonly counters: Readonly<Record<string, number>>;
  readonly waitingFor: string | null;
}

/** Number of most recent notes in a status. The `timeline` response has all retained notes. */
const NOTES_SHOWN = 50;

/** Adds a warning if there is no coordinator. The node then shows its last known metrics, although the load may have stopped. */
export function withSilenceWarning(board: BoardView, silentMs: number): BoardView {
  if (silentMs === 0) return board;
  const text = 'no coordinator with a majority is reachable; these metrics may be out of date';
  return { ...board, troubles: [{ level: 'error', text }, ...board.troubles] };
}

export function statusOf({ swarmId, state, nowMs, board, live, notes, workerPids, counters, waitingFor }: StatusInit): StatusView {
  const { chain, coordinator, assignment } = state;
  const swarmMs = nowMs + state.clock.offsetMs;
  const plays = playsOf(state);
  const silentMs = coordinatorSilentMs(state, nowMs);
  return {
    statusVersion: 1,
    node: state.config.self,
    swarmId,
    runId: chain.manifest?.runId ?? null,
    phase: chain.phase,
    nowSwarmMs: Math.round(swarmMs),
    sinceT0Ms: chain.t0SwarmMs === null ? null : Math.round(swarmMs - chain.t0SwarmMs),
    coordinator: coordinator?.node ?? null,
    term: coordinator?.term ?? 0,
    isCoordinator: isActing(state, nowMs),
    ...(silentMs === 0 ? {} : { silentMs: Math.round(silentMs) }),
    nodes: nodesOf(state).map(
      (node): StatusNode => ({
        node: node.node,
        name: nodeName(state, node.node),
        role: node.role,
        load: node.role === 'load',
        voter: node.voter,
        state: node.left ? 'left' : node.down ? 'lost' : node.inRoster ? 'live' : 'candidate',
        shards: node.shards,
        cores: node.capabilities.cores,
        labels: node.capabilities.labels,
        health: live.health.get(node.node) ?? null,
      }),
    ),
    shards: state.plan?.shards.length ?? 0,
    shardsOwned: (assignment?.owners ?? []).filter((owner) => owner !== null).length,
    board: withSilenceWarning(board, silentMs),
    thresholds: live.thresholds,
    latencyByPlace: live.latencyByPlace,
    shardMap: shardMapOf(state, nowMs),
    scales: ordersOf(state, chain.manifest?.runId ?? '').scales,
    ...(plays.length === 0 ? {} : { plays }),
    notes: notes.slice(-NOTES_SHOWN),
    workerPids,
    counters,
    waitingFor,
  };
}

/** How long a moved shard stays highlighted. */
const MOVED_SHOWN_MS = 60_000;

function shardMapOf(state: NodeState, nowMs: number): StatusView['shardMap'] {
  const indexes = new Map(nodesOf(state).map(({ node }, index) => [node, index]));
  const { owners = [], epochs = [] } = state.assignment ?? {};
  return {
    owners: owners.map((owner) => (owner === null ? -1 : (indexes.get(owner) ?? -1))),
    epochs: [...epochs],
    groups: (state.plan?.shards ?? []).map(({ groupIndex }) => groupIndex),
    moved: [...state.told.moved]
      .map(([shard, { from, atMs }]) => ({ shard, from: indexes.get(from) ?? -1, agoMs: Math.round(nowMs - atMs) }))
      .filter(({ agoMs }) => agoMs < MOVED_SHOWN_MS),
  };
}

export interface ControlParts {
  readonly self: NodeId;
  readonly coordinator: () => NodeId | null;
  /** Forwards a request to another node. */
  readonly ask: (peer: NodeId, request: ControlRequest) => Promise<Result<Uint8Array>>;
  readonly status: () => StatusView;
  readonly statistics: {
    report(): RunReport | null;
    timeline(fromMs?: number): Promise<TimelineAnswer | null>;
    refreshViews(): Promise<void>;
  };
  /** Returns the most recent lines of this node's log, oldest first. */
  readonly log: () => readonly string[];
  readonly verifyOrder: (order: SignedOrder) => boolean;
  readonly order: (order: SignedOrder) => void;
}

const refuse = (code: string, message: string): ControlAnswer => ({ ok: false, code, message });

/** Returns the coordinator's response, or the local one if the coordinator is unreachable. */
async function fromCoordinator(
  request: ControlRequest,
  parts: ControlParts,
  own: () => ControlAnswer | Promise<ControlAnswer>,
): Promise<ControlAnswer> {
  const coordinator = parts.coordinator();
  // `direct` prevents a forwarding loop between two nodes that disagree on the coordinator.
  if (coordinator === null || coordinator === parts.self || request.direct === true) return own();
  const answer = await parts.ask(coordinator, { ...request, direct: true });
  if (!answer.ok) return own();
  return JSON.parse(new TextDecoder().decode(answer.value)) as ControlAnswer;
}

/** Fetches a node's log directly, or through the coordinator if the node is unreachable from here. */
async function logOf(request: ControlRequest, parts: ControlParts): Promise<ControlAnswer> {
  const { self, ask, coordinator } = parts;
  const node = request.node ?? self;
  if (node === self) return { ok: true, value: { node, lines: parts.log() } satisfies LogTail };
  const ways = request.direct === true ? [node] : [node, coordinator() ?? node];
  for (const peer of new Set(ways)) {
    const answer = await ask(peer, { ...request, direct: true });
    if (answer.ok) return JSON.parse(new TextDecoder().decode(answer.value)) as ControlAnswer;
  }
  return refuse('QUILT_NODE_AWAY', `${node} does not respond; its log is on its machine, in node.log in its data folder`);
}

function takeOrder(text: string | undefined, parts: ControlParts): ControlAnswer {
  let order: SignedOrder;
  try {
    order = decode<SignedOrder>(Buffer.from(text ?? '', 'base64'));
  } catch {
    return refuse('QUILT_ORDER_BAD', 'the command cannot be decoded');
  }
  if (!parts.verifyOrder(order)) return refuse('QUILT_ORDER_UNSIGNED', "the command is not signed with the key of this swarm's operator");
  parts.order(order);
  return { ok: true, value: null };
}

export async function answerControl(request: ControlRequest, parts: ControlParts): Promise<ControlAnswer> {
  switch (request.ask) {
    case 'status':
      return fromCoordinator(request, parts, async () => {
        await parts.statistics.refreshViews();
        return { ok: true, value: parts.status() };
      });
    case 'report':
      return fromCoordinator(request, parts, () => {
        const report = parts.statistics.report();
        return report === null ? refuse('QUILT_NO_REPORT', 'there is no report yet') : { ok: true, value: report };
      });
    case 'timeline':
      return fromCoordinator(request, parts, async () => {
        const timeline = await parts.statistics.timeline(request.fromMs);
        return timeline === null ? refuse('QUILT_NO_TIMELINE', 'nothing has been measured yet') : { ok: true, value: timeline };
      });
    case 'log':
      return logOf(request, parts);
    case 'order':
      return takeOrder(request.order, parts);
  }
}
