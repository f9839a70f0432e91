// Computes a quality score for video without decoding it: 1 + 4 * size * motion * flow, with each factor between 0 and
// 1. It is a convention for ranking streams and comparing runs, not a perceptual model.

export interface VideoScoreInput {
  /** 0 if unknown, which counts as full resolution. */
  readonly height: number;
  readonly framesPerSecond: number;
  /** From 0 to 1. */
  readonly frozenRatio: number;
}

export function videoScore({ height, framesPerSecond, frozenRatio }: VideoScoreInput): number {
  const size = height === 0 ? 1 : Math.min(1, height / 720) ** 0.25;
  const motion = Math.min(1, framesPerSecond / 24) ** 0.25;
  const flow = (1 - Math.min(1, frozenRatio)) ** 4;
  return 1 + 4 * size * motion * flow;
}
