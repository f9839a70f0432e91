// The cost model for latency and CPU time in simulations that enable it (`SimSpec.costs`). It omits TCP slow start,
// libp2p's idle work, garbage collection, and the load itself, which runs in other processes.

import { createSimRandom, RANDOM_STREAM } from './random.ts';

/**
 * CPU milliseconds on one thread. "Measured" values come from a complete seed node (Noise, yamux, codec, LevelDB,
 * collector, run folder) serving 200 real meshes on an idle AMD EPYC core, with windows from a real SIP, WebRTC and
 * HTTP run.
 */
export const COST_MS = {
  /** Measured: a status report and its acknowledgment take 0.5 ms together. */
  receive: 0.3,
  send: 0.2,
  /** Measured: a message with one window takes 1.6 ms and one with 30 takes 19 ms, which gives 0.5 ms per write and 0.6 ms per window. */
  write: 0.5,
  /** The 0.6 ms per window are split by estimate: 0.22 ms to decrypt and copy its 11.2 kB, and the rest to aggregate it. */
  kilobyte: 0.02,
  foldWindow: 0.38,
  /** Measured: merging a window into a group, and aggregating a window of a merged group. */
  mergeWindow: 0.25,
  foldMergedWindow: 0.07,
  /** Measured in a profile of 100 nodes: 0.15 ms for the signature of a new log entry and 0.1 ms in the core. */
  entry: 0.25,
  /** Measured: one end of a connection, with identify and its streams. */
  handshake: 13,
  /** Estimated: a signature check and the duplicates of one gossip message, on top of receiving and forwarding it. */
  gossip: 0.5,
  /** Estimated: one rendezvous score. Placing a shard takes one for every node. */
  score: 0.00003,
} as const;

/** Measured: a window with 68 metrics in 105 series. */
export const WINDOW_BYTES = 11_200;
/** Measured: the window that carries the sums of a merged group, and each other window of the group. */
export const CARRIER_BYTES = 22_000;
export const REMAINDER_BYTES = 700;
/** Estimated: a window from before the start. Merging it costs proportionally less. */
export const IDLE_WINDOW_BYTES = 300;
/** Assumed: 1 Gbit/s from each machine. */
export const UPLINK_BYTES_PER_MS = 125_000;
/** Counted from the protocols: TCP, the pre-shared key, Noise, and the negotiation of the muxer and the first stream. */
export const HANDSHAKE_ROUND_TRIPS = 6;

export const REGIONS = ['us-east', 'us-west', 'europe', 'india', 'australia', 'brazil'] as const;

/** Typical round trips between cloud regions, in the order of REGIONS. */
const ROUND_TRIP_MS: readonly (readonly number[])[] = [
  [2, 65, 85, 190, 200, 115],
  [65, 2, 145, 225, 140, 175],
  [85, 145, 2, 120, 280, 200],
  [190, 225, 120, 2, 150, 300],
  [200, 140, 280, 150, 2, 300],
  [115, 175, 200, 300, 300, 2],
];

export interface CostSpec {
  /** By node index: an index into REGIONS. */
  readonly regions: readonly number[];
  /** Duration of a disk sync. Cloud disks were not measured. */
  readonly syncMs: number;
}

/** The fraction of ordinary seeds that use the cost model. They run a little slower. */
const COST_MODEL_FRACTION = 0.2;

/** Draws the cost model of an ordinary seed: nodes in up to six regions, or no model. */
export function drawCosts(seed: number, nodeCount: number): { costs?: CostSpec } {
  const random = createSimRandom(seed, RANDOM_STREAM.costs);
  if (!random.bernoulli(COST_MODEL_FRACTION)) return {};
  const regionCount = random.integer(1, REGIONS.length);
  const regions = Array.from({ length: nodeCount }, () => random.integer(0, regionCount - 1));
  return { costs: { regions, syncMs: random.skewedLow(0.5, 10) } };
}

export const oneWayMs = ({ regions }: CostSpec, from: number, to: number): number => ROUND_TRIP_MS[regions[from]!]![regions[to]!]! / 2;

export const bytesCostMs = (bytes: number): number => (bytes / 1000) * COST_MS.kilobyte;
