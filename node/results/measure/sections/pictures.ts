// Summarizes what the decoded sample of each group's received video showed, and notes faults that no option forbids.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { PICTURE_CONTENTS, PICTURE_METRIC, PICTURES_STREAM, UNCHECKED_REASONS } from '../../../stats/metrics/picture-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import { formatCount, plural } from '../../../stats/units.ts';
import type { GroupPictures } from '../../schemas/summary-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { counterSum, selectMetric } from '../aggregate-query.ts';
import type { GroupFacts } from '../summary-facts.ts';

function picturesOf(aggregate: Aggregate, group: string): GroupPictures {
  const countOf = (metric: string, tags: Tags): number => counterSum(aggregate, metric, { group, ...tags });
  const excerptsOf = (picture: string): number => countOf(PICTURE_METRIC.excerpts, { picture });
  const unchecked = UNCHECKED_REASONS.map((reason) => ({ reason, streams: countOf(PICTURE_METRIC.unchecked, { reason }) }));
  return {
    group,
    excerpts: sum(PICTURE_CONTENTS.map(excerptsOf)),
    moving: excerptsOf('moving'),
    still: excerptsOf('still'),
    gray: excerptsOf('gray'),
    black: excerptsOf('black'),
    undecodable: excerptsOf('undecodable'),
    unchecked: unchecked.filter(({ streams }) => streams > 0),
  };
}

export const picturesSummary = (aggregate: Aggregate, groups: readonly Pick<GroupFacts, 'group'>[]): GroupPictures[] =>
  groups.map(({ group }) => picturesOf(aggregate, group)).filter(({ excerpts, unchecked }) => excerpts > 0 || unchecked.length > 0);

export function pictureNotes(aggregate: Aggregate, group: string): string[] {
  const isJudged = selectMetric(aggregate, METRIC.delivered, { group, stream: PICTURES_STREAM }) !== null;
  if (isJudged) return [];
  const pictures = picturesOf(aggregate, group);
  const note = (content: 'black' | 'undecodable' | 'still', option: string): string[] => {
    if (pictures[content] === 0) return [];
    const share = `${formatCount(pictures[content])} of ${plural(pictures.excerpts, 'excerpt')}`;
    return [`the video was ${content} in ${share}; \`pictures: ${option}\` fails a run in which that lasts (${group})`];
  };
  return [...note('black', 'visible'), ...note('undecodable', 'visible'), ...(pictures.moving === 0 ? note('still', 'moving') : [])];
}
