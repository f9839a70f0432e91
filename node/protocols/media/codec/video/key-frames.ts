// The rule by which a sender without an encoder answers a keyframe request (RFC 4585, 6.3.1; RFC 5104, 3.5.1): it skips
// to the next keyframe of its loop. Timestamps, sequence numbers and picture IDs continue as if nothing had been skipped.

/** As in browsers, so that many new receivers get one keyframe instead of one each. An earlier request waits. */
export const KEY_GAP_MS_MIN = 300;

/** Returns the first of the ascending `keyIndexes` that is at or after `index`, or the first of the next loop. */
export const nextKeyIndex = (keyIndexes: readonly number[], index: number): number =>
  keyIndexes.find((keyIndex) => keyIndex >= index) ?? (keyIndexes[0] as number);
