// Deterministic randomness: xoshiro128** (Blackman and Vigna 2018) seeded by splitmix32, and stateless hashes that
// derive seeds from keys, so that endpoint 17 draws the same think time on any node.

export interface Rng {
  /** Uniform integer in [0, 2^32). */
  uint32(): number;
  /** Uniform float in [0, 1). */
  float(): number;
  /** Uniform integer in [0, below). */
  below(below: number): number;
}

/** The MurmurHash3 finalizer: a bijection on 32-bit integers in which every input bit affects every output bit. */
export function mix32(value: number): number {
  let h = value | 0;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

/** 32-bit FNV-1a over UTF-16 code units, finalized by mix32. Not cryptographic; use it only for placement and seeding. */
export function hashString(text: string, seed = 0): number {
  let h = (0x811c9dc5 ^ seed) | 0;
  for (let index = 0; index < text.length; index++) h = Math.imul(h ^ text.charCodeAt(index), 0x01000193);
  return mix32(h);
}

/** Combines integers into one 32-bit hash; order matters. */
export function hashInts(...values: number[]): number {
  let h = 0x9e3779b9;
  for (const value of values) h = mix32((Math.imul(h, 0x01000193) ^ value) | 0);
  return h;
}

/** Creates a stateful generator. The same seed gives the same sequence on every machine. */
export function createRng(seed: number): Rng {
  let s = seed >>> 0;
  const splitmix = (): number => {
    s = (s + 0x9e3779b9) >>> 0;
    return mix32(s);
  };
  return xoshiro(splitmix(), splitmix(), splitmix(), splitmix() | 1);
}

/**
 * Creates a generator whose whole state of 128 bits depends on a key of safe integers. With the 32-bit seed of `keyedRng`,
 * two of 100,000 keys would probably draw the same sequence.
 */
export function wideRng(...key: number[]): Rng {
  const words = key.flatMap((value) => [value >>> 0, Math.floor(value / 2 ** 32)]);
  return xoshiro(hashInts(1, ...words), hashInts(2, ...words), hashInts(3, ...words), hashInts(4, ...words) | 1);
}

function xoshiro(a: number, b: number, c: number, d: number): Rng {
  const uint32 = (): number => {
    const x = Math.imul(b, 5);
    const result = Math.imul((x << 7) | (x >>> 25), 9) >>> 0;
    const t = b << 9;
    c ^= a;
    d ^= b;
    b ^= c;
    a ^= d;
    c ^= t;
    d = (d << 11) | (d >>> 21);
    return result;
  };
  const float = (): number => uint32() / 4294967296;
  return { uint32, float, below: (below) => Math.floor(float() * below) };
}

/** Creates a generator seeded from a key, such as keyedRng(plan.seed, groupIndex, endpointIndex). */
export const keyedRng = (...key: number[]): Rng => createRng(hashInts(...key));
