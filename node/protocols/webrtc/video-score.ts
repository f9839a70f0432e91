// Computes a quality score for video without decoding it: 1 + 4 * size * detail * motion * flow, with each factor
// between 0 and 1. It is a convention for ranking streams and comparing runs, not a perceptual model.

/** Below this, an encoder blurs a camera's picture. Browsers send about 0.06 at their usual bitrates. */
const BITS_PER_PIXEL_MIN = 0.04;
/** Larger or faster video does not score higher, and so needs no more bits. */
const FULL = { height: 720, framesPerSecond: 24 };

export interface VideoScoreInput {
  /** The shorter side of the picture, so that portrait video scores as it would in landscape. 0 if unknown, which counts as full resolution. */
  readonly height: number;
  readonly framesPerSecond: number;
  /** Payload bitrate. */
  readonly rateBps: number;
  /** From 0 to 1. */
  readonly frozenRatio: number;
}

export function videoScore({ height, framesPerSecond, rateBps, frozenRatio }: VideoScoreInput): number {
  const lines = Math.min(FULL.height, height || FULL.height);
  const frameRate = Math.min(FULL.framesPerSecond, framesPerSecond);
  if (frameRate === 0) return 1;
  const size = (lines / FULL.height) ** 0.25;
  const detail = Math.min(1, rateBps / ((16 / 9) * lines * lines * frameRate) / BITS_PER_PIXEL_MIN) ** 0.25;
  const motion = (frameRate / FULL.framesPerSecond) ** 0.25;
  const flow = (1 - Math.min(1, frozenRatio)) ** 4;
  return 1 + 4 * size * detail * motion * flow;
}
