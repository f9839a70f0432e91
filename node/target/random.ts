// Deterministic random numbers for the embedded target: the nth draw of a stream depends only on the seed, the stream
// and n. The outcome of the nth request is therefore known in advance, and tests can count injected errors exactly. The
// code is deliberately independent of the load generator's, so that one bug cannot cancel out in both.

/** Each purpose has its own stream, so that an extra draw for one does not shift the others. */
export const RANDOM_STREAMS = {
  fate: 1,
  jitter: 2,
  passcode: 3,
  token: 4,
  messageDrop: 5,
  sipFate: 6,
  sipTag: 7,
  rtpFate: 8,
  ssrc: 9,
  viewer: 10,
  streamKey: 11,
  segmentFate: 12,
  webrtcLoss: 13,
  h323Fate: 14,
  h323Stack: 15,
  mixLoss: 16,
} as const;
export type RandomStream = (typeof RANDOM_STREAMS)[keyof typeof RANDOM_STREAMS];

/** The 32-bit finalizer of MurmurHash3 (Appleby), in which every input bit affects every output bit. */
function mix(input: number): number {
  let hash = input | 0;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** Returns 32 pseudo-random bits for draw `index` of `stream`. */
export function bitsAt(seed: number, stream: RandomStream, index: number): number {
  return mix(mix(mix(seed + 0x9e3779b9) + stream) + Math.imul(index, 0x9e3779b1));
}

/** Returns a number in [0, 1) for draw `index` of `stream`. */
export function drawAt(seed: number, stream: RandomStream, index: number): number {
  return bitsAt(seed, stream, index) / 2 ** 32;
}
