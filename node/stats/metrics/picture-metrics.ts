// Declares what is recorded about the decoded sample of received video. All endpoint types share the name.

import type { MetricDeclaration } from '../stats-types.ts';

/** The stream that is delivered while a sampled video shows what the option `pictures` requires. */
export const PICTURES_STREAM = 'pictures';

/** What an excerpt showed. `gray` is the generator's own synthetic image. */
export const PICTURE_CONTENTS = ['moving', 'still', 'gray', 'black', 'undecodable'] as const;
export type PictureContent = (typeof PICTURE_CONTENTS)[number];

export const UNCHECKED_REASONS = ['no-ffmpeg', 'no-decoder', 'no-excerpt'] as const;
export type UncheckedReason = (typeof UNCHECKED_REASONS)[number];

export const PICTURE_METRIC = { excerpts: 'video_excerpts', unchecked: 'video_unchecked' } as const;

export const PICTURE_METRICS: readonly MetricDeclaration[] = [
  {
    name: PICTURE_METRIC.excerpts,
    kind: 'counter',
    unit: 'count',
    help: 'two-second excerpts of received video that were decoded, by what they showed',
    details: 'Only a sample of the streams is decoded, and only on nodes with ffmpeg. `gray` is the synthetic video of the generator.',
    tags: ['picture'],
    tagValues: { picture: PICTURE_CONTENTS },
  },
  {
    name: PICTURE_METRIC.unchecked,
    kind: 'counter',
    unit: 'count',
    help: 'sampled video streams of which no excerpt was decoded',
    tags: ['reason'],
    tagValues: { reason: UNCHECKED_REASONS },
  },
];
