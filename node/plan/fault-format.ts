// Formats the timing and location of a fault, for fault schedules in the terminal and the web console.

import { formatDuration } from '../base/duration.ts';
import type { Threshold } from '../stats/threshold-syntax.ts';
import type { Fault, FaultSearch, HostPick, Labels, PlannedFault, StopConditions } from './fault-types.ts';

export const labelsText = (labels: Labels): string =>
  Object.entries(labels)
    .map((pair) => pair.join('='))
    .join(', ');

export const conditionText = ({ selectorText, expressionText }: Threshold): string => `${selectorText} ${expressionText}`;

export const stopConditionTexts = (stop: StopConditions | undefined): string[] =>
  stop?.thresholds.map(
    (threshold) => `the run stops unless ${conditionText(threshold)} holds over the last ${formatDuration(stop.windowMs)}`,
  ) ?? [];

export function whenText({ when }: Pick<PlannedFault, 'when'>): string {
  if (when.kind === 'at') return `at ${formatDuration(when.atMs)}`;
  if (when.kind === 'during-fault') return when.waitMs === 0 ? `during ${when.fault}` : `${formatDuration(when.waitMs)} into ${when.fault}`;
  const after = `after ${when.kind === 'after-fault' ? when.fault : when.thresholds.map(conditionText).join(' and ')}`;
  return when.waitMs === 0 ? after : `${formatDuration(when.waitMs)} ${after}`;
}

function pickText(pick: HostPick, noun: string): string {
  if ('count' in pick) return pick.count === 1 ? `one ${noun}` : `${pick.count} ${noun}s`;
  return pick.share === 1 ? `all ${noun}s` : `${Number((pick.share * 100).toPrecision(6))}% of the ${noun}s`;
}

export function whereText({ actor, where, pick }: Fault): string {
  if (actor === 'coordinator') return 'the coordinator';
  const noun = pickText(pick, actor === 'scout' ? 'scout' : 'load node');
  const labels = where.map(labelsText);
  return labels.includes('') ? noun : `${noun} with ${labels.join(' or ')}`;
}

export function searchText(search: FaultSearch): string {
  if (search.grow === 'for') return `doubling the duration each round, up to ${formatDuration(search.forMsMax)}`;
  return `one more host each round, up to ${pickText(search.pickMax, 'host')}`;
}

export function scheduledFaultText(fault: PlannedFault): string {
  const length = fault.forMs === 0 ? '' : `, for ${formatDuration(fault.forMs)}`;
  return `${whenText(fault)}${length}: ${fault.text}`;
}

/** A request to inject a fault, as the user typed it. */
export interface BreakRequest {
  /** The name of a scenario fault, or a fault type. */
  readonly fault: string;
  /** YAML. */
  readonly options?: string | undefined;
  readonly for?: string | undefined;
  readonly where?: Labels | undefined;
  readonly pick?: string | undefined;
}

/** Returns the equivalent `break` command line. */
export const breakArgv = (request: BreakRequest): string[] => [
  ...['quilt-swarm', 'break', request.fault],
  ...(request.options === undefined ? [] : [request.options]),
  ...(request.for === undefined ? [] : ['--for', request.for]),
  ...Object.entries(request.where ?? {}).flatMap((pair) => ['--where', pair.join('=')]),
  ...(request.pick === undefined ? [] : ['--pick', request.pick]),
];
