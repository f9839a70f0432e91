// Sends the checkpoints of a worker's claims to its node: periodically while their progress changes, and a final one when it
// cannot change any more. A claim that has finished still lends its iterations and rows to the other claims of its group,
// so its final checkpoint is taken with theirs.

import type { Clock, TimerEntry } from '../../../base/clock.ts';
import { CHECKPOINT_BYTES_MAX } from '../../../plan/checkpoint.ts';
import type { ShardIterations } from '../iterations.ts';
import type { ClaimId, FromWorker, WorkerCheckpoint } from '../protocol.ts';
import { noDeviation, type WorkDeviation } from './shard-progress.ts';

export interface TrackedClaim {
  readonly id: ClaimId;
  readonly shard: ShardIterations;
  readonly t0Ms: number;
  /** What was reported when the claim resumed. A crash can lose that report, so periodic checkpoints repeat it. */
  readonly deviation: WorkDeviation;
}

const INTERVAL_MS = 500;
/** The interval grows with the work of encoding, which keeps that well below 1% of a core. */
const PAUSE_MS = { perShard: 10, perEndpoint: 0.05 } as const;

export class CheckpointReporter {
  /** Claims that continue on another worker of this node. */
  readonly moving = new Set<ClaimId>();
  readonly #clock: Clock;
  readonly #send: (message: FromWorker) => void;
  readonly #running = new Map<ClaimId, TrackedClaim>();
  #isLeaving = false;
  #finished: TrackedClaim[] = [];
  #final: WorkerCheckpoint[] = [];
  #timer: TimerEntry | null = null;

  constructor(clock: Clock, send: (message: FromWorker) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  track(claim: TrackedClaim): void {
    this.#running.set(claim.id, claim);
    if (this.#timer === null) this.#schedule(INTERVAL_MS);
  }

  /** Other nodes will run what these claims have left. A node that leaves hands over all, including the finished ones. */
  handOver(ids: readonly ClaimId[] | 'all'): void {
    if (ids === 'all') this.#isLeaving = true;
    else for (const id of ids) this.#markYielded(id);
  }

  #markYielded(id: ClaimId): void {
    const claim = this.#running.get(id);
    if (claim !== undefined) claim.shard.progress.yieldedAtMs ??= this.#clock.nowMs() - claim.t0Ms;
  }

  end(id: ClaimId, isFinished: boolean): void {
    const claim = this.#running.get(id);
    if (claim === undefined) return;
    this.#running.delete(id);
    if (!isFinished) return this.#close(claim);
    this.moving.delete(id);
    this.#finished.push(claim);
  }

  /** Call before the node is told that claims have ended. */
  sendFinal(): void {
    const busyGroups = new Set(this.#running.values().map(({ shard }) => shard.group));
    for (const claim of this.#finished) if (!busyGroups.has(claim.shard.group)) this.#close(claim);
    this.#finished = this.#finished.filter(({ shard }) => busyGroups.has(shard.group));
    this.#report(this.#final.splice(0));
  }

  #close(claim: TrackedClaim): void {
    const { group, progress } = claim.shard;
    group.closeShard(claim.shard);
    if (this.moving.delete(claim.id) || progress.yieldedAtMs !== null || this.#isLeaving) group.forgetLeftover(progress.stripe);
    this.#final.push(this.#checkpointOf(claim, true));
  }

  #checkpointOf({ id, shard: { progress }, t0Ms, deviation }: TrackedClaim, isFinal: boolean): WorkerCheckpoint {
    progress.hasChanged = false;
    return { id, atMs: this.#clock.nowMs() - t0Ms, isFinal, data: progress.encode(isFinal ? noDeviation() : deviation) };
  }

  /** Without a checkpoint that is too large, the shard resumes from an earlier one as after a crash, which is reported. */
  #report(all: readonly WorkerCheckpoint[]): void {
    const checkpoints = all.filter(({ data }) => data.byteLength <= CHECKPOINT_BYTES_MAX);
    if (checkpoints.length > 0) this.#send({ type: 'checkpoints', checkpoints });
  }

  #schedule(delayMs: number): void {
    this.#timer = this.#clock.at(this.#clock.nowMs() + delayMs, () => {
      this.#timer = null;
      const changed = [...this.#running.values(), ...this.#finished].filter(({ shard }) => shard.progress.hasChanged);
      this.#report(changed.map((claim) => this.#checkpointOf(claim, false)));
      const pauseMs = changed.reduce((sum, { shard }) => sum + PAUSE_MS.perShard + shard.progress.length * PAUSE_MS.perEndpoint, 0);
      if (this.#running.size > 0) this.#schedule(Math.max(INTERVAL_MS, pauseMs));
    });
  }
}
