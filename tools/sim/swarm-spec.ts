// Builds the spec of a large, realistic swarm: identical instances in six regions that boot within 15 s, two shards per
// instance, the cost model, and a lossless network. swarm-run.ts adds the faults.

import { createHash } from 'node:crypto';
import { timingFor } from '../../node/core/config.ts';
import type { Manifest } from '../../node/core/messages.ts';
import type { Plan, Shard } from '../../node/plan/plan-types.ts';
import { REGIONS } from './costs.ts';
import { createSimRandom, RANDOM_STREAM, type SimRandom } from './random.ts';
import type { NodeSpec, SimSpec } from './spec.ts';

export interface LargeSwarmOptions {
  readonly seed: number;
  readonly loadNodes: number;
  /**
   * Number of voters that generate no load, each in a different region. The first seed hands coordination over to them.
   * With 0, load nodes vote.
   */
  readonly dedicatedVoters: number;
  readonly onCoordinatorLoss: Manifest['onCoordinatorLoss'];
  readonly syncMs: number;
  readonly durationMs: number;
}

/** The ticket contains the addresses of the dedicated voters, so they start first, followed by the first seed and then the load nodes. */
const SEED_MS = 1000;
const FIRST_BOOT_MS = 10_000;
const BOOT_MS = 15_000;
const SHARDS_PER_NODE = 2;
const ENDPOINTS_PER_SHARD = 50;
/** The clocks of cloud instances drift by at most 100 ppm. */
const DRIFT = 0.0001;
const TYPES = ['browser', 'exec', 'h323', 'hls', 'http', 'rtp', 'sip', 'sipp', 'viewer', 'webrtc', 'websocket'];
const PROVIDERS = ['aws', 'gce', 'linode'];

/** Returns an ID as long as a real peer ID, because IDs dominate the size of rosters and version vectors. */
function peerId(seed: number, index: number): string {
  const digest = createHash('sha256').update(`${seed} ${index}`).digest('hex');
  // Property names are interned, which speeds up comparisons and map lookups.
  return Object.keys({ [`12D3KooW${digest.slice(0, 39)}-${String(index).padStart(4, '0')}`]: 0 })[0]!;
}

const regionOf = ({ seed }: LargeSwarmOptions, index: number): number => (seed + index) % REGIONS.length;

function nodeOf(options: LargeSwarmOptions, random: SimRandom, index: number): NodeSpec {
  const isWitness = index <= options.dedicatedVoters;
  const isObserver = index === 0 && options.dedicatedVoters > 0;
  const region = regionOf(options, index);
  return {
    index,
    id: peerId(options.seed, index),
    role: isWitness ? 'witness' : 'load',
    voter: !isObserver,
    isBehindNat: isObserver,
    bornMs: index === 0 ? SEED_MS : isWitness ? random.between(0, SEED_MS) : FIRST_BOOT_MS + random.between(0, BOOT_MS),
    clock: { offsetMs: random.integer(0, 1e7), rate: 1 + random.between(-DRIFT, DRIFT) },
    capabilities: {
      types: isWitness ? [] : TYPES,
      cores: 2,
      memoryMb: 4096,
      capacityMillicores: isWitness ? 0 : 2000,
      labels: { vendor: PROVIDERS[region % PROVIDERS.length]!, region: REGIONS[region]! },
    },
  };
}

function planOf({ seed, loadNodes, durationMs }: LargeSwarmOptions): Plan {
  const stripes = SHARDS_PER_NODE * loadNodes;
  const shards = Array.from(
    { length: stripes },
    (_, id): Shard => ({
      id,
      kind: 'endpoints',
      type: 'http',
      groupIndex: 0,
      stripe: id,
      stripes,
      meetingFirst: 0,
      meetingCount: 0,
      count: ENDPOINTS_PER_SHARD,
      activeMax: ENDPOINTS_PER_SHARD,
      costMillicores: 300,
      startMs: 0,
      stopMs: durationMs,
      needsMeetings: false,
      constraints: {},
    }),
  );
  const endpointCount = stripes * ENDPOINTS_PER_SHARD;
  const totals = { meetingCount: 0, endpointCount, activeMax: endpointCount };
  return { hash: `plan-${seed}`, shards, ...totals, durationMs, gracefulStopMs: 2000, restartRatePerS: 1000 };
}

export function swarmSpec(options: LargeSwarmOptions): SimSpec {
  const { seed, loadNodes, dedicatedVoters, onCoordinatorLoss, syncMs } = options;
  const random = createSimRandom(seed, RANDOM_STREAM.draw);
  const nodes = Array.from({ length: 1 + dedicatedVoters + loadNodes }, (_, index) => nodeOf(options, random, index));
  const plan = planOf(options);
  return {
    seed,
    nodes,
    expectNodes: loadNodes,
    expectWitnesses: 1 + dedicatedVoters,
    ticketSeeds: dedicatedVoters === 0 ? [0] : nodes.slice(1, 1 + dedicatedVoters).map(({ index }) => index),
    timing: timingFor({ expectNodes: loadNodes }),
    plan,
    manifest: {
      runId: `run-${seed}`,
      scenarioName: 'simulated',
      bundleHash: `bundle-${seed}`,
      planHash: plan.hash,
      targets: ['127.0.0.1:*'],
      onNodeLoss: { kind: 'reassign' },
      onCoordinatorLoss,
      wallMsMax: 600_000,
      setupMsMax: 60_000,
      submittedWallMs: 0,
    },
    submitMs: SEED_MS + 200,
    submitTo: 0,
    network: { loss: 0, duplicates: 0, overtaking: 0, gossipLoss: 0, gossipLossJoining: 0, delayMsMin: 0, delayMsMax: 0 },
    costs: { regions: nodes.map(({ index }) => regionOf(options, index)), syncMs },
    failureRates: { provisionFails: 0, prepareFails: 0, loadPlanFails: 0, teardownFails: 0 },
    faults: [],
    // The checkers are strictest after the heal, and the faults of a large swarm do not justify relaxing them.
    healMs: 0,
    isFaultFree: false,
    isHarmless: false,
  };
}
