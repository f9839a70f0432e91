// Cleans up the target when no load node can: all of them are gone, or a local run breaks off, as on a full disk. A seed
// then tears down the meetings and runs the scenario's teardown itself, before it writes its report. If the seeds have
// left first, a load node does so as it exits. These nodes agree on one of them (members/cleanup-lock.ts).

import type { ExitName } from '../base/errors.ts';
import { hasLeft } from '../core/leader.ts';
import type { NodeId } from '../core/messages.ts';
import { isTeardownDue, setupProgress, teardownProblem } from '../core/provisioning.ts';
import { LeftMeetings, type LeftMeetingsInit, TEARDOWN_MS_MAX } from './left-meetings.ts';
import { CleanupLock, type CleanupOutcome, LOCK_MS_MAX } from './members/cleanup-lock.ts';
import type { NodeProcessInit } from './node-contract.ts';
import { hasFailed } from './surviving-report.ts';
import { runLoneTeardown } from './worker-pool/lone-teardown.ts';
import { workerSetupOf } from './worker-setup.ts';

export class Leftovers {
  readonly #init: LeftMeetingsInit;
  readonly #node: NodeProcessInit;
  readonly #meetings: LeftMeetings;
  readonly #lock: CleanupLock;
  readonly #stopping = new AbortController();
  #removal: Promise<void> | undefined;
  /** The outcome of this node's own teardown, if it has run one. */
  #teardown: { readonly problem: string | null } | undefined;

  constructor(init: LeftMeetingsInit, node: NodeProcessInit) {
    this.#init = init;
    this.#node = node;
    this.#meetings = new LeftMeetings(init);
    this.#lock = new CleanupLock({ self: node.config.self, clock: init.clock, mesh: node.mesh, rivals: () => this.#rivals() });
  }

  /** Includes seeds that have left, because they clean up after their `bye`. */
  #otherSeeds(): NodeId[] {
    const { config, chain, facts } = this.#init.state;
    const others = [...facts.hellos.values()].filter(({ author }) => author !== config.self);
    return others.flatMap(({ author, body }) => ((chain.roster.get(author) ?? body).role === 'witness' ? author : []));
  }

  /** Returns the other nodes that may clean up. */
  #rivals(): NodeId[] {
    const { config, chain } = this.#init.state;
    const loadNodes = chain.teardownNode === null || chain.teardownNode === config.self ? [] : [chain.teardownNode];
    return [...this.#otherSeeds(), ...loadNodes];
  }

  /** Responds to another node's request about the cleanup. Returns null for any other request. */
  respond(from: NodeId, request: Uint8Array): Uint8Array | null {
    return this.#lock.respond(from, request);
  }

  /** Whether this node, which is about to decide the verdict, must clean up first. */
  isDueBeforeVerdict(): boolean {
    const { state } = this.#init;
    return state.config.role === 'witness' && state.chain.teardownNode === null && isTeardownDue(state);
  }

  /** Whether this node must clean up as it exits. Silent load nodes do not count as gone, because their run may continue. */
  isDueAtExit(exit: ExitName): boolean {
    const { state } = this.#init;
    const { config, chain } = state;
    const isSeed = config.role === 'witness';
    if (isSeed && config.isLedBySeed === true && hasFailed(exit)) return true;
    const replacesSeeds = chain.teardownNode === config.self && this.#otherSeeds().every((seed) => hasLeft(state, seed));
    if (!isSeed && !replacesSeeds) return false;
    const loadNodes = [...chain.roster.values()].filter(({ role }) => role === 'load');
    const haveAllLeft = loadNodes.length > 0 && loadNodes.every(({ node }) => node === config.self || hasLeft(state, node));
    return haveAllLeft && chain.phase !== 'sealed';
  }

  /** Returns the longest time that `remove` can take. */
  msMax(): number {
    const waitMsMax = this.#rivals().length === 0 ? 0 : this.#cleanupMsMax() + LOCK_MS_MAX;
    return waitMsMax + this.#cleanupMsMax();
  }

  #cleanupMsMax(): number {
    return TEARDOWN_MS_MAX + this.#teardownMsMax();
  }

  #teardownMsMax(): number {
    return this.#init.run()?.plan.setup?.teardownMsMax ?? 0;
  }

  /** Acts only once. Later calls wait for the first. */
  remove(): Promise<void> {
    this.#removal ??= this.#removeIfDue();
    return this.#removal;
  }

  async #removeIfDue(): Promise<void> {
    const { signal } = this.#stopping;
    const isDue = isTeardownDue(this.#init.state) || this.#meetings.isTeardownDue();
    if (isDue && !signal.aborted) await this.#lock.runOnce(() => this.#cleanUp(), this.#cleanupMsMax(), signal);
  }

  async #cleanUp(): Promise<CleanupOutcome> {
    await this.#meetings.tearDown().finally(() => this.#runTeardown());
    return { teardownProblem: this.#teardownProblem(), areMeetingsRemoved: !this.#meetings.isTeardownDue() };
  }

  #teardownProblem(): string | null {
    if (this.#teardown !== undefined) return this.#teardown.problem;
    const { state } = this.#init;
    const outcome = this.#lock.outcome();
    return outcome !== null && isTeardownDue(state) ? outcome.teardownProblem : teardownProblem(state);
  }

  async #runTeardown(): Promise<void> {
    const { state, clock, cipher } = this.#init;
    const { signal } = this.#stopping;
    const run = this.#init.run();
    if (run === null || !isTeardownDue(state) || signal.aborted) return;
    const problem = await runLoneTeardown({
      spawn: this.#node.spawnWorker,
      clock,
      setup: { ...workerSetupOf(run, this.#node), connections: 0, needsWarmUp: false },
      shardOf: (id) => run.plan.shards[id]!,
      onNote: (level, message) => this.#node.log[level]({ part: 'worker' }, message),
      setupResult: cipher.decryptText(setupProgress(state).result?.data ?? '') ?? '',
      msMax: this.#teardownMsMax(),
      signal,
    });
    this.#teardown = { problem };
  }

  /** Abandons the cleanup. */
  stop(): void {
    this.#stopping.abort();
    this.#meetings.stop();
  }

  /** Returns what the report says about the things that may remain on the target. */
  describe(): { readonly meetingsLeft: string; readonly teardownProblem: string | null } {
    const areMeetingsRemoved = this.#lock.outcome()?.areMeetingsRemoved === true;
    return { meetingsLeft: this.#meetings.describe(areMeetingsRemoved), teardownProblem: this.#teardownProblem() };
  }
}
