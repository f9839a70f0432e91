// The fault messages that nodes append to the replicated log, and their validators. They are opaque to the core and to
// the wire format. Every node ignores a message that fails validation.

import {
  dataOf,
  eitherOf,
  fields,
  flagShape,
  integerOf,
  listShape,
  nullOr,
  numberShape,
  oneOf,
  optionalShape,
  recordOf,
  type Shape,
  textOf,
} from '../../base/binary/shape-check.ts';
import { countShape, nodeShape } from '../../core/codec/entry-validators.ts';
import {
  type FaultCommand,
  type FaultHits,
  type FaultOutcome,
  HIT_UNITS,
  type Injection,
  type Relapse,
  type StopBreach,
} from '../../core/fault-injection.ts';
import type { NodeId } from '../../core/messages.ts';
import { FAULT_LIMITS, type Fault, type Labels } from '../../plan/fault-types.ts';
import { METRIC_UNITS } from '../../stats/stats-types.ts';

/** The coordinator's dispatch of a fault to these nodes at this time. `nodes` is empty if the injection is skipped. */
export interface FaultDispatch {
  readonly say: 'cue';
  readonly term: number;
  readonly id: string;
  readonly atSwarmMs: number;
  readonly nodes: readonly NodeId[];
  readonly seed: number;
  readonly skipped: Injection['skipped'];
}

export type RecoveryReport = { readonly say: 'settled'; readonly term: number; readonly id: string } & NonNullable<Injection['settled']>;

/** Sent when the steady state breaks again, and a second time with the same `index` when it returns. */
export interface RelapseReport {
  readonly say: 'relapse';
  readonly term: number;
  readonly id: string;
  readonly index: number;
  readonly relapse: Relapse;
}

/** The coordinator found a stop condition breached. Every node then heals its faults, and any coordinator ends the load. */
export interface StopReport {
  readonly say: 'stop';
  readonly term: number;
  readonly breach: StopBreach;
}

/** Limits the log entries of a steady state that keeps breaking. The last of these relapses never counts as ended. */
export const RELAPSES_MAX = 20;

/**
 * A scout's preflight report: which of the scenario's faults it would reject, and why. It is sent again whenever the
 * scout learns of more faults or scouts.
 */
export interface PreflightReport {
  readonly say: 'answer';
  /** Number of faults and of other scouts that the scout knew of. */
  readonly faults: number;
  readonly scouts: number;
  readonly refusals: readonly { readonly name: string; readonly why: string }[];
}

/** The coordinator asks the scouts that could match a fault to run their label commands. It asks again if the values grow old. */
export interface LabelRequest {
  readonly say: 'read-labels';
  readonly term: number;
  readonly id: string;
  readonly atSwarmMs: number;
}

export interface LabelReading {
  /** A label whose command failed is absent. */
  readonly labels: Labels;
  readonly failures: readonly string[];
}

/** A scout's response to the request with this `id` and `atSwarmMs`. */
export type LabelReport = { readonly say: 'labels'; readonly id: string; readonly atSwarmMs: number } & LabelReading;

export interface OutcomeReport {
  readonly say: 'done';
  readonly id: string;
  readonly atSwarmMs: number;
  readonly outcome: FaultOutcome;
}

export type FaultMessage =
  | FaultDispatch
  | RecoveryReport
  | RelapseReport
  | StopReport
  | PreflightReport
  | OutcomeReport
  | LabelRequest
  | LabelReport
  | {
      readonly say: 'here';
      readonly addresses: readonly string[];
      readonly bootId?: string;
      readonly healCommand?: string;
      readonly commandLabels?: readonly string[];
    };

/** The maximum size of a log entry. */
const text = textOf(64 * 1024);
const texts = listShape(text, 10_000);
const id: Shape = (value) => typeof value === 'string' && /^[\w-]{1,64}$/.test(value);
const pick = eitherOf(fields({ count: integerOf(1, 10_000) }), fields({ share: numberShape }));
const fault = fields<Fault>({
  name: text,
  type: text,
  options: dataOf(6),
  text,
  actor: oneOf('scout', 'load', 'coordinator'),
  where: listShape(recordOf(text, 64), 64),
  pick,
  forMs: numberShape,
});
const search = eitherOf(fields({ grow: oneOf('for'), forMsMax: numberShape }), fields({ grow: oneOf('hosts'), pickMax: pick }));

const isCommand = eitherOf(
  fields({ do: oneOf('permit'), fault, search: nullOr(search), when: text }),
  fields({ do: oneOf('break'), id, fault: eitherOf(text, fault) }),
  fields({ do: oneOf('heal'), id, name: nullOr(text) }),
);

const hits = fields<FaultHits>({
  unit: nullOr(oneOf(...HIT_UNITS)),
  count: nullOr(numberShape),
  isRemoved: optionalShape(flagShape),
  process: optionalShape(text),
});

const outcome = eitherOf(
  fields({ is: oneOf('applied'), touched: texts, graceMs: optionalShape(numberShape) }),
  fields({ is: oneOf('refused'), why: text }),
  fields({ is: oneOf('healed'), why: optionalShape(text), hits: optionalShape(hits), killed: optionalShape(text) }),
  fields({ is: oneOf('stuck'), why: text, commands: texts }),
);

const isMessage = eitherOf(
  fields<OutcomeReport>({ say: oneOf('done'), id, atSwarmMs: numberShape, outcome }),
  fields<FaultDispatch>({
    say: oneOf('cue'),
    term: countShape,
    id,
    atSwarmMs: numberShape,
    nodes: listShape(nodeShape, 10_000),
    seed: countShape,
    skipped: nullOr(fields({ cause: oneOf('unsteady', 'nobody', 'no-overlap'), why: text })),
  }),
  fields<RecoveryReport>({ say: oneOf('settled'), term: countShape, id, isSteady: flagShape, atSwarmMs: numberShape, why: text }),
  fields<RelapseReport>({
    say: oneOf('relapse'),
    term: countShape,
    id,
    index: integerOf(0, RELAPSES_MAX - 1),
    relapse: fields<Relapse>({ atSwarmMs: numberShape, why: text, ended: nullOr(fields({ atSwarmMs: numberShape, isInTime: flagShape })) }),
  }),
  fields<StopReport>({
    say: oneOf('stop'),
    term: countShape,
    breach: fields<StopBreach>({
      selector: text,
      expression: text,
      unit: oneOf(...METRIC_UNITS),
      observed: nullOr(numberShape),
      why: optionalShape(text),
      limit: numberShape,
      isUncertain: optionalShape(flagShape),
      windowMs: numberShape,
      atMs: numberShape,
    }),
  }),
  fields<PreflightReport>({
    say: oneOf('answer'),
    faults: countShape,
    scouts: countShape,
    refusals: listShape(fields({ name: text, why: text }), FAULT_LIMITS.faultsMax),
  }),
  fields({
    say: oneOf('here'),
    addresses: texts,
    bootId: optionalShape(text),
    healCommand: optionalShape(text),
    commandLabels: optionalShape(texts),
  }),
  fields<LabelRequest>({ say: oneOf('read-labels'), term: countShape, id, atSwarmMs: numberShape }),
  fields<LabelReport>({ say: oneOf('labels'), id, atSwarmMs: numberShape, labels: recordOf(text, 64), failures: texts }),
);

export const isFaultCommand = (value: unknown): value is FaultCommand => isCommand(value);
export const isFaultMessage = (value: unknown): value is FaultMessage => isMessage(value);

const TEXT_LENGTH_MAX = 2000;
const TEXTS_MAX = 50;

/** Truncates text such as program output. An entry that other nodes reject would block all later entries of its author. */
export const truncateForLog = (value: string): string => value.slice(0, TEXT_LENGTH_MAX).toWellFormed();

export function truncateOutcome(reported: FaultOutcome): FaultOutcome {
  const truncateList = (items: readonly string[]): string[] => items.slice(0, TEXTS_MAX).map(truncateForLog);
  if (reported.is === 'applied') return { ...reported, touched: truncateList(reported.touched) };
  if (reported.is === 'stuck') return { is: 'stuck', why: truncateForLog(reported.why), commands: truncateList(reported.commands) };
  return reported.why === undefined ? reported : { ...reported, why: truncateForLog(reported.why) };
}
