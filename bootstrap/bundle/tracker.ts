// Tracker for the BitTorrent-like distribution of the bundle: records which instance has which block, and decides which
// blocks each may download from the seed. A block that no other instance has or is downloading is assigned once, so the
// seed sends about one copy in total; a stalled instance is also assigned blocks that peers have. The tracker is pure
// (it receives reports and the time), and spread.py is its client.
//
// Reports are not trusted. An instance's claims about peers (`avoid`) affect only its own responses, and false claims
// about itself delay the others at most until they count as stalled.

import * as z from 'zod';
import { orNull } from '../../node/base/results.ts';
import { BLOCKS_MAX } from './blocks.ts';

/** Limit on tracked instances, including any that a third party with the token impersonates. */
const INSTANCES_MAX = 4096;
/** Maximum number of peers per response. Every report returns a new sample. */
const PEERS_MAX = 16;
/**
 * Maximum number of concurrent block downloads from the seed. More would slow each one and delay the first blocks that
 * peers can forward.
 */
const LEASES_MAX = 8;
/** While few instances are present, one instance may use much of the seed's bandwidth. */
const LEASES_PER_INSTANCE_MAX = 4;
const LEASE_MS_MAX = 30_000;
/** An instance without a new block for this long may download from the seed what its peers should have provided. */
const STUCK_MS = 3_000;
/** An instance that has not reported for this long is dropped. Longer than a report takes over a saturated link. */
const REPORT_TIMEOUT_MS = 12_000;
const REPORTS_PER_S_MAX = 300;
const PAUSE_S_MIN = 0.3;

const reportSchema = z.strictObject({
  /** Known only to the instance and the tracker. */
  id: z.string().regex(/^[0-9a-f]{32}$/),
  /** Null if the instance does not serve blocks. */
  port: z.int().min(1).max(65_535).nullable(),
  /** Address at which peers reach the instance. Null means the source address of the report. */
  host: z
    .string()
    .regex(/^[0-9A-Za-z.:-]{1,253}$/)
    .nullable(),
  /** Hex-encoded bitmap: block i is bit i % 8 of byte i / 8. */
  have: z
    .string()
    .regex(/^([0-9a-f]{2})+$/)
    .max(BLOCKS_MAX / 4),
  /** Blocks that the instance was assigned from the seed and is still downloading. */
  taking: z.array(z.int().min(0)).max(64),
  /** HOST:PORT of peers that failed to deliver blocks that they advertise. */
  avoid: z.array(z.string().max(270)).max(64),
});

export type PeerReport = z.infer<typeof reportSchema>;

export interface PeerEntry {
  readonly host: string;
  readonly port: number;
  readonly have: string;
}

export interface TrackerResponse {
  readonly peers: readonly PeerEntry[];
  /** Blocks to download from the seed next. */
  readonly take: readonly number[];
  /** Number of instances that have completed the download, out of `expected`. */
  readonly complete: number;
  readonly expected: number;
  /** Delay before the next report. */
  readonly pauseS: number;
}

export interface TrackerInit {
  readonly blockCount: number;
  /** Number of instances in the run. */
  readonly expected: number;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
}

export type Tracker = ReturnType<typeof createTracker>;

interface TrackedInstance {
  readonly host: string;
  readonly port: number | null;
  readonly have: Buffer;
  readonly seenMs: number;
  /** Time at which the instance last gained a block. */
  readonly changedMs: number;
  /** Assignment time by block index. */
  readonly leases: ReadonlyMap<number, number>;
}

/** Returns null unless the text is a valid report for a bundle of `blockCount` blocks. */
export function parseReport(text: string, blockCount: number): PeerReport | null {
  const parsed = reportSchema.safeParse(orNull(() => JSON.parse(text)));
  if (!parsed.success || parsed.data.have.length !== 2 * Math.ceil(blockCount / 8)) return null;
  return parsed.data;
}

const hasBlock = (bits: Buffer, block: number): boolean => (((bits[block >> 3] as number) >> (block & 7)) & 1) === 1;
const addressOf = ({ host, port }: TrackedInstance): string => `${host}:${port}`;

export function createTracker({ blockCount, expected, random }: TrackerInit) {
  const instances = new Map<string, TrackedInstance>();
  const completed = new Set<string>();
  const blocks = Array.from({ length: blockCount }, (_, block) => block);
  const missingBlocks = (bits: Buffer): number[] => blocks.filter((block) => !hasBlock(bits, block));

  /** Returns further blocks that the instance may download from the seed. */
  function assignBlocks(
    instance: TrackedInstance,
    missing: readonly number[],
    sources: readonly TrackedInstance[],
    nowMs: number,
  ): number[] {
    const { leases, changedMs } = instance;
    const leaseCount = [...instances.values()].reduce((sum, each) => sum + each.leases.size, 0);
    const leasesPerInstance = Math.min(LEASES_PER_INSTANCE_MAX, Math.max(1, Math.floor(LEASES_MAX / instances.size)));
    const count = Math.min(LEASES_MAX - leaseCount, leasesPerInstance - leases.size);
    if (count <= 0) return [];
    const copies = missing
      .filter((block) => !leases.has(block))
      .map((block) => ({ block, copies: sources.filter((each) => hasBlock(each.have, block) || each.leases.has(block)).length }))
      .sort((one, other) => one.copies - other.copies);
    const unseeded = copies.filter((each) => each.copies === 0).slice(0, count);
    const isStuck = nowMs - changedMs > STUCK_MS && leases.size === 0;
    return (unseeded.length === 0 && isStuck ? copies.slice(0, 1) : unseeded).map(({ block }) => block);
  }

  /** Samples peers, preferring those that have a missing block. The others may get one later, and can serve it if the seed disappears. */
  function samplePeers(sources: readonly TrackedInstance[], missing: readonly number[]): PeerEntry[] {
    if (missing.length === 0) return [];
    const ranked = sources.map((each) => ({ ...each, order: random() + (missing.some((block) => hasBlock(each.have, block)) ? 0 : 1) }));
    ranked.sort((one, other) => one.order - other.order);
    return ranked.slice(0, PEERS_MAX).map(({ host, port, have }) => ({ host, port: port as number, have: have.toString('hex') }));
  }

  return {
    /** Returns the number of instances that have completed the download. */
    complete: (): number => completed.size,
    /** Returns null if the limit on tracked instances is reached. */
    report({ id, port, host, have, taking, avoid }: PeerReport, fromAddress: string, nowMs: number): TrackerResponse | null {
      for (const [each, { seenMs }] of instances) if (nowMs - seenMs > REPORT_TIMEOUT_MS) instances.delete(each);
      const previous = instances.get(id);
      if (previous === undefined && instances.size >= INSTANCES_MAX) return null;
      const bits = Buffer.from(have, 'hex');
      const missing = missingBlocks(bits);
      const keptLeases = [...(previous?.leases ?? [])].filter(
        ([block, sinceMs]) => taking.includes(block) && !hasBlock(bits, block) && nowMs - sinceMs <= LEASE_MS_MAX,
      );
      const instance: TrackedInstance = {
        host: host ?? fromAddress.replace(/^::ffff:/, ''),
        port,
        have: bits,
        seenMs: nowMs,
        leases: new Map(keptLeases),
        changedMs: previous?.have.equals(bits) ? previous.changedMs : nowMs,
      };
      instances.set(id, instance);
      if (missing.length === 0 && completed.size < INSTANCES_MAX) completed.add(id);
      const avoided = new Set(avoid);
      const sources = [...instances.values()].filter((each) => each !== instance && each.port !== null && !avoided.has(addressOf(each)));
      const take = assignBlocks(instance, missing, sources, nowMs);
      instances.set(id, { ...instance, leases: new Map([...keptLeases, ...take.map((block) => [block, nowMs] as const)]) });
      const pauseS = Math.max(PAUSE_S_MIN, instances.size / REPORTS_PER_S_MAX);
      return { peers: samplePeers(sources, missing), take, complete: completed.size, expected, pauseS };
    },
  };
}
