// Handles a node's control requests (control.ts): its view of the swarm, the coordinator's dashboard and report, logs,
// and operator commands. Only the coordinator's merged statistics are authoritative, so other nodes forward those
// requests to it.

import { decode } from '@ipld/dag-cbor';
import { type Result, tryOr } from '../base/errors.ts';
import type { Injection } from '../core/fault-injection.ts';
import type { NodeId, NodeRole, Phase, SignedCommand } from '../core/messages.ts';
import { type NodeState, operatorCommandsOf } from '../core/state.ts';
import { coordinatorSilentMs, isActing, isObserverNode, type NodeView, nodeName, nodesOf } from '../core/view.ts';
import { faultStateOf } from '../faults/scheduler/fault-state.ts';
import { injectionsOf } from '../faults/scheduler/injections.ts';
import type { FaultableGroup } from '../plan/client-fault.ts';
import type { ScaleCommand } from '../plan/plan-types.ts';
import type { LocationLatency } from '../results/measure/locations.ts';
import type { DashboardView, ThresholdResult } from '../results/schemas/summary-types.ts';
import type { StoredExamples } from '../stats/examples/example-file.ts';
import { type ControlRequest, type ControlResponse, nodeLeaving } from './control.ts';
import type { RuntimeClock } from './dependencies.ts';
import type { EventNote } from './event-notes.ts';
import type { MemberDirectory } from './members/member-directory.ts';
import { within } from './runtime-clock.ts';
import type { LiveFacts, NodeHealth, RunReport, TimelineResponse } from './statistics/collector.ts';

export interface StatusNode {
  readonly node: NodeId;
  readonly name: string;
  readonly role: NodeRole;
  /** Whether the node generates load. */
  readonly load: boolean;
  readonly voter: boolean;
  readonly state: 'candidate' | 'live' | 'lost' | 'left';
  readonly shards: number;
  readonly cores: number;
  readonly labels: Readonly<Record<string, string>>;
  /** The names of a scout's labels that come from commands, if it has any. */
  readonly commandLabels?: readonly string[] | undefined;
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
  readonly board: DashboardView;
  readonly thresholds: readonly ThresholdResult[];
  readonly latencyByPlace: readonly LocationLatency[];
  /** By shard ID: the index of its owner in `nodes` (-1 for none), its epoch, and the index of its group (-1 for meetings). */
  readonly shardMap: {
    readonly owners: readonly number[];
    readonly epochs: readonly number[];
    readonly groups: readonly number[];
    /** Moves in the last minute: the shard, its previous owner (index in `nodes`), and how long ago it moved. */
    readonly moved: readonly { readonly shard: number; readonly from: number; readonly agoMs: number }[];
  };
  /** The scenario's groups, against which a manual fault is validated. Omitted until the node has the scenario. */
  readonly groups?: readonly FaultableGroup[];
  /** The scale commands so far. */
  readonly scales: readonly ScaleCommand[];
  /** Fault injections so far, and the scenario's upcoming ones. Omitted if there are none. */
  readonly plays?: readonly Injection[];
  readonly notes: readonly EventNote[];
  readonly workerPids: readonly number[];
  /** Counters of bytes, messages, rejections and drops, by name. */
  readonly counters: Readonly<Record<string, number>>;
  /** What a node is still waiting for after its run is sealed, or null. */
  readonly waitingFor: string | null;
}

/** The response to a `log` request. */
export interface NodeLogTail {
  readonly node: NodeId;
  /** One JSON object per line, with time, level and msg. Any of them may contain untrusted text. */
  readonly lines: readonly string[];
}

export interface StatusInit extends Pick<StatusView, 'swarmId' | 'board' | 'groups' | 'notes' | 'workerPids' | 'counters' | 'waitingFor'> {
  readonly state: NodeState;
  readonly nowMs: number;
  readonly live: LiveFacts;
  /** This node is shutting down, so it will receive no more reports of healing. */
  readonly isEnding: boolean;
}

/** Number of most recent notes in a status. The `timeline` response has all retained notes. */
const STATUS_NOTES_MAX = 50;

/** Adds a warning if there is no coordinator. The node then shows its last known metrics, although the load may have stopped. */
export function withSilenceWarning(board: DashboardView, silentMs: number): DashboardView {
  if (silentMs === 0) return board;
  const text = 'no coordinator with a majority is reachable; these metrics may be out of date';
  return { ...board, troubles: [{ level: 'error', text }, ...board.troubles] };
}

export function buildNodeStatus(init: StatusInit): StatusView {
  const { swarmId, state, nowMs, board, live, groups, notes, workerPids, counters, waitingFor, isEnding } = init;
  const { chain, coordinator, assignment } = state;
  const swarmMs = nowMs + state.clock.offsetMs;
  const injections = injectionsOf(state, isEnding);
  const { commandLabels } = faultStateOf(state);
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
        state: membershipOf(state, node),
        shards: node.shards,
        cores: node.capabilities.cores,
        labels: node.capabilities.labels,
        ...(commandLabels.has(node.node) && { commandLabels: commandLabels.get(node.node) }),
        health: live.health.get(node.node) ?? null,
      }),
    ),
    shards: state.plan?.shards.length ?? 0,
    shardsOwned: (assignment?.owners ?? []).filter((owner) => owner !== null).length,
    board: withSilenceWarning(board, silentMs),
    thresholds: live.thresholds,
    latencyByPlace: live.latencyByPlace,
    shardMap: shardMapOf(state, nowMs),
    ...(groups && { groups: groups.map(({ name, type, clientFaults }) => ({ name, type, clientFaults })) }),
    scales: operatorCommandsOf(state, chain.manifest?.runId ?? '').scales,
    ...(injections.length === 0 ? {} : { plays: injections }),
    notes: notes.slice(-STATUS_NOTES_MAX),
    workerPids,
    counters,
    waitingFor,
  };
}

function membershipOf(state: NodeState, { node, left, down, inRoster }: NodeView): StatusNode['state'] {
  if (left) return 'left';
  if (down) return isObserverNode(state, node) ? 'left' : 'lost';
  return inRoster ? 'live' : 'candidate';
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
    moved: [...state.reported.moved]
      .map(([shard, { from, atMs }]) => ({ shard, from: indexes.get(from) ?? -1, agoMs: Math.round(nowMs - atMs) }))
      .filter(({ agoMs }) => agoMs < MOVED_SHOWN_MS),
  };
}

export interface ControlContext {
  readonly state: NodeState;
  readonly clock: RuntimeClock;
  readonly directory: MemberDirectory;
  /** Whether the run folder holds all files of the report. */
  readonly isReportStored: boolean;
  /** Forwards a request to another node. */
  readonly forward: (peer: NodeId, request: ControlRequest) => Promise<Result<ControlResponse>>;
  readonly status: () => StatusView;
  readonly examples: () => StoredExamples;
  readonly statistics: {
    report(): RunReport | null;
    timeline(fromMs?: number): Promise<TimelineResponse | null>;
    refreshViews(): Promise<void>;
  };
  /** Returns the most recent lines of this node's log, oldest first. */
  readonly log: () => readonly string[];
  readonly submitCommand: (command: SignedCommand) => void;
}

const errorResponse = (code: string, message: string): ControlResponse => ({ ok: false, code, message });

const reportResponse = (report: RunReport | null): ControlResponse =>
  report === null ? errorResponse('QUILT_NO_REPORT', 'there is no report yet') : { ok: true, value: report };
const SILENCE_POLL_MS = 100;

const responsiveCoordinator = ({ state, clock }: ControlContext): NodeId | null =>
  coordinatorSilentMs(state, clock.nowMs()) === 0 ? (state.coordinator?.node ?? null) : null;

/** Returns the coordinator's response, or the local one if the coordinator is unreachable. */
async function forwardToCoordinator(
  request: ControlRequest,
  context: ControlContext,
  respondLocally: () => ControlResponse | Promise<ControlResponse>,
): Promise<ControlResponse> {
  const coordinator = responsiveCoordinator(context);
  // `direct` prevents a forwarding loop between two nodes that disagree on the coordinator.
  if (coordinator === null || coordinator === context.state.config.self || request.direct === true) return respondLocally();
  const forwarded = context.forward(coordinator, { ...request, direct: true });
  // A request to a machine that has lost power would stay pending long after a successor is elected.
  while (responsiveCoordinator(context) === coordinator) {
    const response = await within(context.clock, SILENCE_POLL_MS, forwarded);
    if (response !== null) return response.ok ? response.value : respondLocally();
  }
  return respondLocally();
}

/** Until T0 is set, the clock shows this node's uptime. That of the coordinator would make it jump when one is elected. */
async function fetchStatus(request: ControlRequest, context: ControlContext): Promise<ControlResponse> {
  const response = await forwardToCoordinator(request, context, async () => {
    await context.statistics.refreshViews();
    return { ok: true, value: context.status() };
  });
  const status = response.ok ? (response.value as StatusView) : null;
  if (status?.sinceT0Ms !== null) return response;
  const elapsedMs = context.clock.nowMs() - context.state.bootedMs;
  return { ok: true, value: { ...status, board: { ...status.board, elapsedMs } } };
}

/** Fetches a node's log directly, or through the coordinator if the node is unreachable from here. */
async function fetchLog(request: ControlRequest, context: ControlContext): Promise<ControlResponse> {
  const { state, forward } = context;
  const { self } = state.config;
  const node = request.node ?? self;
  if (node === self) return { ok: true, value: { node, lines: context.log() } satisfies NodeLogTail };
  const routes = request.direct === true ? [node] : [node, state.coordinator?.node ?? node];
  for (const peer of new Set(routes)) {
    const response = await forward(peer, { ...request, direct: true });
    if (response.ok) return response.value;
  }
  return errorResponse(
    'QUILT_NODE_AWAY',
    `${nodeName(state, node)} does not respond; its log is on its machine, in node.log in its data folder`,
  );
}

function submitCommand(text: string | undefined, context: ControlContext): ControlResponse {
  const command = tryOr<SignedCommand | undefined>(undefined, () => decode(Buffer.from(text ?? '', 'base64')));
  if (command === undefined) return errorResponse('QUILT_ORDER_BAD', 'the command cannot be decoded');
  if (!context.state.config.verifyCommand(command))
    return errorResponse('QUILT_ORDER_UNSIGNED', "the command is not signed with the key of this swarm's operator");
  if (context.state.exited && context.state.leave === 'released') return nodeLeaving;
  context.submitCommand(command);
  return { ok: true, value: null };
}

/** Returns the report of a sealed run once its files can be fetched. A coordinator writes them before it seals the run. */
function finalReport({ state, statistics, isReportStored }: ControlContext): ControlResponse {
  const hasFiles = isReportStored || state.coordinator?.node === state.config.self;
  return reportResponse(state.chain.phase === 'sealed' && hasFiles ? statistics.report() : null);
}

export async function handleControlRequest(request: ControlRequest, context: ControlContext): Promise<ControlResponse> {
  switch (request.ask) {
    case 'status':
      return fetchStatus(request, context);
    case 'report':
      return forwardToCoordinator(request, context, () => reportResponse(context.statistics.report()));
    case 'timeline':
      return forwardToCoordinator(request, context, async () => {
        const timeline = await context.statistics.timeline(request.fromMs);
        return timeline === null ? errorResponse('QUILT_NO_TIMELINE', 'nothing has been measured yet') : { ok: true, value: timeline };
      });
    case 'examples': {
      const respondLocally = (): ControlResponse => ({ ok: true, value: context.examples() });
      // A voter has a copy, which spares the coordinator's connection megabytes.
      return context.state.chain.voters.has(context.state.config.self)
        ? respondLocally()
        : forwardToCoordinator(request, context, respondLocally);
    }
    case 'follow':
      return finalReport(context);
    case 'members':
      return { ok: true, value: await context.directory.list() };
    case 'location':
      return { ok: true, value: context.directory.location };
    case 'log':
      return fetchLog(request, context);
    case 'order':
      return submitCommand(request.order, context);
  }
}
