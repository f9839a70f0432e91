// One figure for video that nobody decodes. It is a convention for ranking streams and comparing runs, not a model of
// opinions: 1 + 4 x size x motion x flow, each of the three between 0 and 1.

export interface VideoFacts {
  /** 0 where it is not known, which counts as full. */
  readonly height: number;
  readonly framesPerSecond: number;
  /** 0 to 1. */
  readonly frozenShare: number;
}

export function videoScore({ height, framesPerSecond, frozenShare }: VideoFacts): number {
  const size = height === 0 ? 1 : Math.min(1, height / 720) ** 0.25;
  const motion = Math.min(1, framesPerSecond / 24) ** 0.25;
  const flow = (1 - Math.min(1, frozenShare)) ** 4;
  return 1 + 4 * size * motion * flow;
}
