// What time, distance and work cost in a simulation that has a cost model (`SimSpec.costs`). The model leaves out TCP slow
// start, idle work of libp2p, garbage collection, and the load itself, which runs in other processes.

import { createChance, PURPOSE } from './chance.ts';

/**
 * Milliseconds of one thread. "Measured" is a whole seed (noise, yamux, codec, LevelDB, collector, run folder) that served
 * 200 real meshes on a quiet AMD EPYC core, with windows of a real SIP, WebRTC and HTTP run.
 */
export const COST_MS = {
  /** Measured: a status report and its acknowledgement take 0.5 ms together. */
  receive: 0.3,
  send: 0.2,
  /** Measured: a message with one window takes 1.6 ms and one with 30 takes 19 ms, so 0.5 ms a write and 0.6 ms a window. */
  write: 0.5,
  /** The 0.6 ms of a window are divided by estimate: 0.22 ms to decrypt and copy its 11.2 kB, and the rest to fold it. */
  kilobyte: 0.02,
  foldWindow: 0.38,
  /** Measured: merging a window into a group, and folding a window of a merged group. */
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
/** Estimated: a window from before the start. Merging it costs less in proportion. */
export const IDLE_WINDOW_BYTES = 300;
/** Assumed: 1 Gbit/s from each machine. */
export const UPLINK_BYTES_PER_MS = 125_000;
/** Counted from the protocols: TCP, the swarm key, noise, and the negotiation of the muxer and the first stream. */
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
  /** How long a disk sync takes. Cloud disks were not measured. */
  readonly syncMs: number;
}

/** The share of ordinary seeds that have a cost model. They are a little slower to play. */
const DRAWN_SHARE = 0.2;

/** For an ordinary seed: its nodes in up to six regions, or nothing. */
export function drawCosts(seed: number, nodeCount: number): { costs?: CostSpec } {
  const chance = createChance(seed, PURPOSE.costs);
  if (!chance.yes(DRAWN_SHARE)) return {};
  const regionCount = chance.whole(1, REGIONS.length);
  const regions = Array.from({ length: nodeCount }, () => chance.whole(0, regionCount - 1));
  return { costs: { regions, syncMs: chance.mostlyLow(0.5, 10) } };
}

export const oneWayMs = ({ regions }: CostSpec, from: number, to: number): number => ROUND_TRIP_MS[regions[from]!]![regions[to]!]! / 2;

export const bytesCostMs = (bytes: number): number => (bytes / 1000) * COST_MS.kilobyte;
