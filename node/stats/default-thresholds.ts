// The default thresholds, which judge the account of every run (results/judge/account/), and how a scenario replaces them.

import { CONVERSATION_STREAMS } from './metrics/meeting-metrics.ts';
import { matchesTags } from './series.ts';
import type { Tags } from './stats-types.ts';
import type { ThresholdExpression } from './threshold-syntax.ts';

/** `tags` are those by which a replacement can select a part of the run. */
export const DEFAULT_THRESHOLD_KINDS = {
  lost_sessions: { tags: ['group', 'stream'] },
  failed_requests: { tags: ['group'] },
  downtime: { tags: ['group', 'stream'] },
  broken_requests: { tags: ['group', 'name'] },
} as const;

export type DefaultThresholdName = keyof typeof DEFAULT_THRESHOLD_KINDS;
export const DEFAULT_THRESHOLD_NAMES = Object.keys(DEFAULT_THRESHOLD_KINDS) as DefaultThresholdName[];

export interface DefaultThreshold {
  readonly name: DefaultThresholdName;
  readonly tags: Tags;
  /** The highest fraction that may be lost, or null if the threshold is off. */
  readonly limit: number | null;
  readonly selectorText: string;
  readonly expressionText: string;
  /** The scenario has set it. */
  readonly isReplaced?: true;
}

export const LOST_SESSIONS_LIMIT = 0.1;

const builtIn = (name: DefaultThresholdName, limit: number): DefaultThreshold => ({
  name,
  tags: {},
  limit,
  selectorText: name,
  expressionText: limit === 0 ? 'count==0' : `rate<=${limit * 100}%`,
});

const BUILT_IN: readonly DefaultThreshold[] = [
  builtIn('lost_sessions', LOST_SESSIONS_LIMIT),
  builtIn('failed_requests', 0.1),
  // A late first key frame can take more than a tenth of a short, healthy run.
  builtIn('downtime', 0.25),
  builtIn('broken_requests', 0),
];

/** The faults of a mixer come and go with its load and its speakers, so they seldom add up to an outage. */
const conversationThreshold = (stream: string): DefaultThreshold => ({
  ...builtIn('downtime', 0.1),
  tags: { stream },
  selectorText: `downtime{stream:${stream}}`,
});

/** A replacement hides a built-in threshold if it selects everything that this one does. */
export function defaultThresholdsOf(
  replacements: readonly DefaultThreshold[] = [],
  conversationStreams = CONVERSATION_STREAMS,
): DefaultThreshold[] {
  const isHidden = ({ name, tags }: DefaultThreshold): boolean =>
    replacements.some((replacement) => replacement.name === name && matchesTags(tags, replacement.tags));
  const builtIns = [...BUILT_IN, ...conversationStreams.map(conversationThreshold)].filter((each) => !isHidden(each));
  const rankOf = ({ name }: DefaultThreshold): number => DEFAULT_THRESHOLD_NAMES.indexOf(name);
  return [...builtIns, ...replacements].toSorted((left, right) => rankOf(left) - rankOf(right));
}

const tagCount = ({ tags }: DefaultThreshold): number => Object.keys(tags).length;

/** A replacement outranks a built-in threshold. Then the one with the most tags applies, and then the strictest. */
export function applicableThreshold(all: readonly DefaultThreshold[], name: DefaultThresholdName, subject: Tags): DefaultThreshold {
  const matching = all.filter((each) => each.name === name && matchesTags(subject, each.tags));
  const ranked = matching.toSorted(
    (left, right) =>
      Number(right.isReplaced === true) - Number(left.isReplaced === true) ||
      tagCount(right) - tagCount(left) ||
      (left.limit ?? Number.MAX_VALUE) - (right.limit ?? Number.MAX_VALUE),
  );
  return ranked[0]!;
}

/** Far below the difference between any two fractions or counts that a run can measure. */
const EPSILON = 1e-12;

/** Returns the highest value that meets an upper limit, or null if the expression is no upper limit. */
export function highestAllowed({ operator, limit }: Pick<ThresholdExpression, 'operator' | 'limit'>): number | null {
  if (operator === '<') return limit - EPSILON * Math.max(1, limit);
  return operator === '<=' || operator === '==' ? limit : null;
}
