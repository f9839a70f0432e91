// Derives the state of all faults from the replicated log, and caches it until the log changes. Authorization is
// enforced here (P7): a fault must be signed by the operator for this run, a dispatch refers to it only by ID and must
// come from the coordinator elected for its term, and a node's outcome counts only if that node was dispatched. A
// coordinator can therefore choose times and hosts and stop the run, but nothing else.

import { hash } from 'node:crypto';
import { compareEntries } from '../../core/facts.ts';
import type { FaultCommand, Relapse, StopBreach } from '../../core/fault-injection.ts';
import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import { whenText } from '../../plan/fault-format.ts';
import { FAULT_LIMITS, type Fault, type FaultSearch, type PlannedFault } from '../../plan/fault-types.ts';
import {
  type FaultDispatch,
  isFaultCommand,
  isFaultMessage,
  type LabelReading,
  type OutcomeReport,
  type PreflightReport,
  type RecoveryReport,
} from './log-messages.ts';

/** One permitted injection of a fault. */
export interface InjectionRecord {
  readonly id: string;
  /** The fault, with the duration of this round. */
  readonly fault: Fault;
  readonly round: number | null;
  readonly when: string;
  readonly isByHand: boolean;
  /** Lamport time of the manual command, or else of the dispatch. A later heal command prevents the injection from starting. */
  lamport: number;
  /** The latest request for labels from commands before the dispatch, with the responses so far. */
  labelRequest: { readonly atSwarmMs: number; readonly readings: Map<NodeId, LabelReading> } | null;
  dispatch: FaultDispatch | null;
  /** The outcomes that each dispatched node has reported, in order. A new coordinator that missed the dispatch may have added nodes. */
  readonly nodes: Map<NodeId, OutcomeReport[]>;
  settled: RecoveryReport | null;
  readonly relapses: Relapse[];
}

export interface HealCommand {
  readonly name: string | null;
  readonly lamport: number;
}

export interface FaultState {
  /** The scenario's faults by name, each with its rounds. */
  readonly planned: Map<string, readonly InjectionRecord[]>;
  readonly injections: Map<string, InjectionRecord>;
  readonly heals: Map<string, HealCommand>;
  readonly addresses: Map<NodeId, readonly string[]>;
  readonly bootIds: Map<NodeId, string>;
  readonly healCommands: Map<NodeId, string>;
  /** The names of each scout's labels that come from commands. */
  readonly commandLabels: Map<NodeId, readonly string[]>;
  readonly preflightReports: Map<NodeId, PreflightReport>;
  breach: StopBreach | null;
}

/** Returns the command that the operator signs to permit a fault of the scenario. */
export function permitCommandOf({ name, type, options, text, actor, where, pick, forMs, search, when }: PlannedFault): FaultCommand {
  return { do: 'permit', fault: { name, type, options, text, actor, where, pick, forMs }, search, when: whenText({ when }) };
}

export const isHealedBy = (record: InjectionRecord, { name, lamport }: HealCommand): boolean =>
  (name === null || name === record.fault.name) && lamport > record.lamport;

function roundDurations({ forMs }: Fault, search: FaultSearch | null): number[] {
  if (search === null) return [forMs];
  const durations = Array.from({ length: FAULT_LIMITS.roundsMax }, () => forMs);
  return search.grow === 'hosts' ? durations : [...new Set(durations.map((ms, index) => Math.min(search.forMsMax, ms * 2 ** index)))];
}

function addRecord(
  faultState: FaultState,
  fields: Pick<InjectionRecord, 'id' | 'fault' | 'round' | 'when' | 'isByHand' | 'lamport'>,
): InjectionRecord {
  const record: InjectionRecord = { ...fields, labelRequest: null, dispatch: null, nodes: new Map(), settled: null, relapses: [] };
  faultState.injections.set(record.id, record);
  return record;
}

/** Any node can append a signed command to the log again, so each command counts only once. */
function applyCommand(faultState: FaultState, command: FaultCommand, lamport: number): void {
  if (command.do === 'heal') {
    if (!faultState.heals.has(command.id)) faultState.heals.set(command.id, { name: command.name, lamport });
  } else if (command.do === 'break') {
    const fault = typeof command.fault === 'string' ? faultState.planned.get(command.fault)?.[0]?.fault : command.fault;
    if (fault !== undefined && !faultState.injections.has(command.id))
      addRecord(faultState, { id: command.id, fault, round: null, when: '', isByHand: true, lamport });
  } else if (!faultState.planned.has(command.fault.name)) {
    const { fault, search } = command;
    const rounds = roundDurations(fault, search).map((forMs, index) =>
      addRecord(faultState, {
        id: `${hash('sha256', fault.name).slice(0, 12)}-${index + 1}`,
        fault: { ...fault, forMs },
        round: search === null ? null : index + 1,
        when: command.when,
        isByHand: false,
        lamport: Number.POSITIVE_INFINITY,
      }),
    );
    faultState.planned.set(fault.name, rounds);
  }
}

function applyDispatch(record: InjectionRecord, dispatch: FaultDispatch, lamport: number): void {
  if (record.dispatch === null || record.dispatch.skipped !== null) record.dispatch = dispatch;
  record.lamport = Math.min(record.lamport, lamport);
  for (const node of dispatch.nodes) if (!record.nodes.has(node)) record.nodes.set(node, []);
}

function buildFaultState({ facts, chain, coordinators }: NodeState): FaultState {
  const faultState: FaultState = {
    planned: new Map(),
    injections: new Map(),
    heals: new Map(),
    addresses: new Map(),
    bootIds: new Map(),
    healCommands: new Map(),
    commandLabels: new Map(),
    preflightReports: new Map(),
    breach: null,
  };
  const runId = chain.manifest?.runId;
  for (const { entry, signed } of facts.commands) {
    const { order: command } = signed;
    if (command.order === 'fault' && command.runId === runId && isFaultCommand(command.fault))
      applyCommand(faultState, command.fault, entry.lamport);
  }
  for (const { author, lamport, body } of facts.faultReports.toSorted(compareEntries)) {
    const { message } = body;
    if (!chain.roster.has(author) || !isFaultMessage(message)) continue;
    if (message.say === 'here') {
      faultState.addresses.set(author, message.addresses);
      if (message.bootId !== undefined) faultState.bootIds.set(author, message.bootId);
      if (message.healCommand !== undefined) faultState.healCommands.set(author, message.healCommand);
      if (message.commandLabels !== undefined) faultState.commandLabels.set(author, message.commandLabels);
    } else if (message.say === 'labels') {
      const request = faultState.injections.get(message.id)?.labelRequest;
      if (request?.atSwarmMs === message.atSwarmMs && !request.readings.has(author)) request.readings.set(author, message);
    } else if (message.say === 'answer') faultState.preflightReports.set(author, message);
    else if (message.say === 'done') faultState.injections.get(message.id)?.nodes.get(author)?.push(message);
    else if (coordinators.get(message.term)?.node !== author) continue;
    else if (message.say === 'stop') faultState.breach ??= message.breach;
    else {
      const record = faultState.injections.get(message.id);
      if (record === undefined) continue;
      if (message.say === 'cue') applyDispatch(record, message, lamport);
      else if (message.say === 'read-labels') {
        if (record.dispatch === null) record.labelRequest = { atSwarmMs: message.atSwarmMs, readings: new Map() };
      } else if (message.say === 'settled') record.settled ??= message;
      else if (message.index <= record.relapses.length && !record.relapses[message.index]?.ended)
        record.relapses[message.index] = message.relapse;
    }
  }
  return faultState;
}

const cache = new WeakMap<NodeState, { readonly changes: string; readonly faultState: FaultState }>();

/** Returns the same object until the log changes. */
export function faultStateOf(state: NodeState): FaultState {
  const { version, faultReports, byes } = state.facts;
  const logVersion = `${version} ${faultReports.length} ${byes.size}`;
  const cached = cache.get(state);
  if (cached?.changes === logVersion) return cached.faultState;
  const faultState = buildFaultState(state);
  cache.set(state, { changes: logVersion, faultState: faultState });
  return faultState;
}
