// Formats the timing and location of a fault, for fault schedules in the terminal and the web console.

import { formatDuration } from '../base/duration.ts';
import type { Threshold } from '../report/threshold-syntax.ts';
import type { Fault, FaultSearch, HostPick, Labels, PlannedFault } from './fault-types.ts';

export const labelsText = (labels: Labels): string =>
  Object.entries(labels)
    .map((pair) => pair.join('='))
    .join(', ');

export const conditionText = ({ selectorText, expressionText }: Threshold): string => `${selectorText} ${expressionText}`;

export function whenText({ when }: Pick<PlannedFault, 'when'>): string {
  if (when.kind === 'at') return `at ${formatDuration(when.atMs)}`;
  const after = `after ${when.kind === 'after-fault' ? when.fault : when.thresholds.map(conditionText).join(' and ')}`;
  return when.waitMs === 0 ? after : `${formatDuration(when.waitMs)} ${after}`;
}

function pickText(pick: HostPick, who: string): string {
  if ('count' in pick) return pick.count === 1 ? `one ${who}` : `${pick.count} ${who}s`;
  return pick.share === 1 ? `all ${who}s` : `${Number((pick.share * 100).toPrecision(6))}% of the ${who}s`;
}

export function whereText({ actor, where, pick }: Fault): string {
  if (actor === 'coordinator') return 'the coordinator';
  const who = pickText(pick, actor === 'scout' ? 'scout' : 'load node');
  const labels = where.map(labelsText);
  return labels.includes('') ? who : `${who} with ${labels.join(' or ')}`;
}

export function searchText(search: FaultSearch): string {
  if (search.grow === 'for') return `doubling the duration each round, up to ${formatDuration(search.forMsMax)}`;
  return `one more host each round, up to ${pickText(search.pickMax, 'host')}`;
}

export function timetableText(fault: PlannedFault): string {
  const length = fault.forMs === 0 ? '' : `, for ${formatDuration(fault.forMs)}`;
  return `${whenText(fault)}${length}: ${fault.text}`;
}

/** A request to inject a fault, as the user typed it. */
export interface BreakWish {
  /** The name of a scenario fault, or a fault type. */
  readonly fault: string;
  /** YAML. */
  readonly options?: string | undefined;
  readonly for?: string | undefined;
  readonly where?: Labels | undefined;
  readonly pick?: string | undefined;
}

/** Returns the equivalent `break` command line. */
export const breakWords = (wish: BreakWish): string[] => [
  ...['quilt-swarm', 'break', wish.fault],
  ...(wish.options === undefined ? [] : [wish.options]),
  ...(wish.for === undefined ? [] : ['--for', wish.for]),
  ...Object.entries(wish.where ?? {}).flatMap((pair) => ['--where', pair.join('=')]),
  ...(wish.pick === undefined ? [] : ['--pick', wish.pick]),
];
