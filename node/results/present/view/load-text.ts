// States a load in the user's words, such as "10 users for 30 s, 1 s between requests". The progress begins with the
// planned load, and the summary with the load that ran.

import type { NamedStage, Pacing } from '../../../plan/scenario-types.ts';
import { sum } from '../../../stats/numbers.ts';
import { formatCount, formatRate, plural } from '../../../stats/units.ts';
import { endpointNoun } from '../../measure/endpoint-noun.ts';
import { targetsText } from '../../measure/sections/target-addresses.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { hasFinishedEarly } from './run.ts';

export interface GroupLoad {
  readonly type: string;
  readonly unit: 'endpoints' | 'rate';
  /** Empty if the shape is unknown. */
  readonly stages: readonly NamedStage[];
  /** In `unit`. */
  readonly peak: number;
  /** The meetings that the peak occupies. */
  readonly meetings?: number | undefined;
  readonly pacing?: Pacing | undefined;
  /** In a run of one HTTP URL, each arrival is one request. */
  readonly isUrl?: boolean | undefined;
}

/** A load counts as constant if it is below its peak for at most this fraction of the plan. */
const LEAD_IN_FRACTION_MAX = 1 / 3;
/** The peak is sampled, so it can miss the last users of a ramp. */
const PEAK_FRACTION_MIN = 0.95;
/** A run that ends this close to its planned end ran in full. */
const ROUNDING_MS = 500;

function nounOf(group: GroupLoad): string {
  if (group.unit === 'endpoints') return endpointNoun(group);
  if (group.isUrl && group.type === 'http') return 'requests/s';
  return endpointNoun(group) === 'call' ? 'calls/s' : 'arrivals/s';
}

export const peakLevelOf = (stages: readonly NamedStage[]): number => Math.max(0, ...stages.map(({ peakLevel }) => peakLevel));

/** Formats a duration as a person would write it: 100 ms, 1.5 s, 90 s, 2 min, 2 min 30 s, 1 h 30 min. */
function durationText(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  const seconds = Number((ms / 1000).toFixed(ms < 10_000 ? 1 : 0));
  if (seconds < 120 && seconds !== 60) return `${seconds} s`;
  const parts = [`${Math.floor(seconds / 3600)} h`, `${Math.floor(seconds / 60) % 60} min`, `${seconds % 60} s`];
  return parts.filter((part) => !part.startsWith('0 ')).join(' ');
}

function isConstant({ stages, peak }: GroupLoad, plannedMs: number): boolean {
  const others = stages.filter(({ fromLevel, toLevel, peakLevel }) => [fromLevel, toLevel, peakLevel].some((level) => level !== peak));
  return others.length < stages.length && sum(others.map(({ fromMs, toMs }) => toMs - fromMs)) <= plannedMs * LEAD_IN_FRACTION_MAX;
}

const isRising = ({ stages }: GroupLoad): boolean =>
  stages.length > 0 &&
  stages.some(({ toLevel }) => toLevel > stages[0]!.fromLevel) &&
  stages.every(({ toLevel }, index) => toLevel === peakLevelOf(stages.slice(0, index + 1)));

/** Returns null unless all groups pause alike. */
function pacingText(groups: readonly GroupLoad[]): string | null {
  const texts = groups.map(({ pacing }) => {
    if (pacing?.everyMs) return `one iteration every ${durationText(pacing.everyMs)}`;
    return pacing?.thinkMs ? `${durationText(pacing.thinkMs)} between requests` : null;
  });
  return new Set(texts).size === 1 ? texts[0]! : null;
}

/** The plan of an arrival rate also includes the stay of its last users, during which nobody arrives. */
export const shapeLengthMs = (groups: readonly GroupLoad[], plannedMs: number): number =>
  Math.min(plannedMs, Math.max(0, ...groups.map(({ unit, stages }) => (unit === 'rate' ? stages.at(-1)?.toMs : undefined) ?? plannedMs)));

/** Returns a text such as "2 meetings of 3". */
export function meetingsText(meetings: number, members: number): string {
  return `${plural(meetings, 'meeting')} of ${members % meetings === 0 ? '' : 'about '}${formatCount(Math.round(members / meetings))}`;
}

/** The planned duration of a URL run with --iterations is only its time limit. */
function requestTotalText([group]: readonly GroupLoad[]): string | undefined {
  const total = group?.isUrl ? group.pacing?.iterations : undefined;
  return total === undefined ? undefined : plural(total, 'request');
}

const IN_MEETINGS = 'member';

/** `totalPeak` limits the sum of the groups' endpoints, because they may peak at different times. */
export function plannedLoadText(
  groups: readonly GroupLoad[],
  plannedMs: number,
  { time = requestTotalText(groups) ?? durationText(plannedMs), totalPeak = Number.POSITIVE_INFINITY } = {},
): string {
  const changing = groups.filter((group) => !isConstant(group, plannedMs));
  const isRamp = changing.length > 0 && changing.every(isRising);
  const amountOf = (noun: string, members: readonly GroupLoad[]): string => {
    const peak = sum(members.map((group) => group.peak));
    const amount = noun.endsWith('/s')
      ? `${formatRate(peak)} ${peak === 1 ? noun.replace('s/', '/') : noun}`
      : plural(Math.min(peak, totalPeak), noun);
    if (!isRamp || !members.some((group) => changing.includes(group))) return amount;
    return `${formatRate(sum(members.map((group) => (changing.includes(group) ? group.stages[0]!.fromLevel : group.peak))))} → ${amount}`;
  };
  const parts = Map.groupBy(groups, (group) => (group.unit === 'endpoints' && group.meetings ? IN_MEETINGS : nounOf(group)));
  const amounts = [...parts].map(([noun, members]) => {
    if (noun !== IN_MEETINGS) return amountOf(noun, members);
    const meetings = Math.max(...members.map((group) => group.meetings ?? 0));
    const memberCount = Math.min(totalPeak, sum(members.map(({ peak }) => peak)));
    const memberNoun = members.every((group) => nounOf(group) === 'call') ? 'call' : 'user';
    return `${meetingsText(meetings, memberCount)} (${amountOf(memberNoun, members)})`;
  });
  const load = `${changing.length === 0 || isRamp ? '' : 'up to '}${[amounts.slice(0, -1).join(', '), amounts.at(-1)].filter(Boolean).join(' and ')} ${isRamp ? 'in' : 'for'} ${time}`;
  return [load, pacingText(groups)].filter((part) => part !== null).join(', ');
}

/** A run on one node needs no word about it. */
function nodesText(summary: Summary): string {
  const loadNodes = summary.nodes.filter(({ role }) => role === 'load');
  const lostCount = loadNodes.filter(({ state }) => state === 'lost').length;
  const losses = lostCount === 0 ? '' : ` (${formatCount(lostCount)} ${hasOnlyPlannedLosses(summary) ? 'stopped on purpose' : 'lost'})`;
  return loadNodes.length < 2 ? '' : `, on ${plural(loadNodes.length, 'node')}${losses}`;
}

export function hasOnlyPlannedLosses({ verdict, nodes }: Summary): boolean {
  const codes = new Set(verdict.reasons.map(({ code }) => code));
  const hasOtherLoss = codes.has('nodes-lost') || codes.has('node-trouble') || nodes.some(({ state }) => state === 'left');
  return codes.has('lost-on-purpose') && !hasOtherLoss;
}

/** The scenario of a URL run has a generated name, so such a run is called by its address. */
export const runTitle = ({ scenario, source, targets }: Pick<Summary['run'], 'scenario' | 'source' | 'targets'>): string =>
  source === 'url' && targets?.length ? targetsText(targets) : scenario;

/** Returns the part of a ramp that ran. */
function asFarAsRun(stage: NamedStage & { readonly plannedToMs?: number | undefined }): NamedStage {
  const { kind, fromMs, toMs, plannedToMs = toMs, fromLevel } = stage;
  if (kind !== 'ramp' || plannedToMs - toMs < ROUNDING_MS) return stage;
  const toLevel = fromLevel + ((stage.toLevel - fromLevel) * (toMs - fromMs)) / (plannedToMs - fromMs);
  return { ...stage, toLevel, peakLevel: Math.max(fromLevel, toLevel) };
}

export function loadText(summary: Summary): string {
  const { run, load, stages: staged } = summary;
  if (run.startedWallMs === null) return 'the load never started';
  if (load.groups.length === 0) return 'no measurements of the load were stored';
  const groups = load.groups.map((group) => {
    const rows = staged?.rows.filter((row) => row.group === group.group) ?? [];
    const unit = rows[0]?.unit ?? 'endpoints';
    const stages = rows.map(asFarAsRun);
    // A script that sets its own load has no stages, and its plan is only an upper bound.
    const endpoints = stages.length === 0 ? group.activePeak : group.activePeakPlanned;
    return { ...group, isUrl: run.source === 'url', unit, stages, peak: unit === 'rate' ? peakLevelOf(stages) : endpoints };
  });
  const withStayMs = run.plannedDurationMs || run.durationMs;
  // The stages of a run that ended early lack the rest of the plan.
  const plannedMs = run.end === 'completed' ? shapeLengthMs(groups, withStayMs) : withStayMs;
  const ranMs = Math.min(run.durationMs, plannedMs);
  const [ran, planned] = [
    durationText(plannedMs - ranMs < ROUNDING_MS ? plannedMs : Math.round(ranMs / 1000) * 1000 || ranMs),
    durationText(plannedMs),
  ];
  // A run also completes early if its users have failed.
  const isAsPlanned = run.end === 'completed' && load.total.failed === 0;
  const duration = isAsPlanned || ran === planned ? ran : `${ran} of the planned ${planned}`;
  const requestTotal = run.end === 'completed' && ran !== planned ? requestTotalText(groups) : undefined;
  const time = requestTotal === undefined ? duration : `${requestTotal} in ${ran}`;
  const { activePeak, activePeakPlanned } = load.total;
  const text = plannedLoadText(groups, plannedMs, { time, totalPeak: Math.max(activePeak, activePeakPlanned) }) + nodesText(summary);
  const isShort = groups.some(
    (group) => group.unit === 'endpoints' && group.activePeak < group.peak * PEAK_FRACTION_MIN && !hasFinishedEarly(group),
  );
  const reached = sum(groups.filter(({ unit }) => unit === 'endpoints').map((group) => group.activePeak));
  // If every user failed, the verdict already explains the low peak.
  const hasEveryUserFailed = load.total.failed >= Math.max(1, load.total.started);
  return isShort && !hasEveryUserFailed ? `${text}; only ${formatCount(Math.min(reached, activePeak))} at the peak` : text;
}
