// Decides when a node sends and stores its examples. Every node sends them to the coordinator, which copies its sample
// to the voters, so that it outlives both. Nothing waits for a transfer, except briefly the report and a node that leaves.

import { existsSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeId } from '../../core/messages.ts';
import type { RuntimeLog, RuntimeMesh } from '../../core/ports.ts';
import type { NodeState } from '../../core/state.ts';
import { nodeName } from '../../core/view.ts';
import { type CauseExample, causeExamplesOf } from '../../stats/examples/cause-examples.ts';
import { formatExamples } from '../../stats/examples/example-file.ts';
import type { Example } from '../../stats/examples/example-types.ts';
import type { RuntimeClock } from '../dependencies.ts';
import { RUN_FILES } from '../run-folder.ts';
import { within } from '../runtime-clock.ts';
import { ExampleExchange } from './example-exchange.ts';
import { exampleFilesIn, readExampleFiles } from './read-examples.ts';

const SEND_MS_MIN = 1000;
/** While the load runs, a coordinator receives about one offer in this time. */
const SEND_MS_PER_NODE = 20;
/** Serializing a full sample takes some milliseconds of the main thread. */
const SAVE_MS = 5000;
const FINISH_MS_MAX = 2000;
/** Asks a node to respond once it has sent its examples. Every other request is longer. */
const FLUSH_REQUEST = Uint8Array.of(0);
/** Asking more nodes at once could delay heartbeats. */
const CONCURRENT_FLUSHES_MAX = 64;

export interface NodeExamplesInit {
  readonly state: NodeState;
  readonly clock: RuntimeClock;
  readonly mesh: Pick<RuntimeMesh, 'request'>;
  readonly log: Pick<RuntimeLog, 'warn'>;
  readonly runFolder: { readonly path: string };
  readonly count: (name: string) => void;
}

export class NodeExamples {
  readonly #init: NodeExamplesInit;
  readonly #exchange: ExampleExchange;
  /** Each resolves once its worker has sent its last examples. */
  readonly #pendingWorkers = new Map<number, PromiseWithResolvers<void>>();
  #cancelTimer: (() => void) | null = null;
  #isUnsaved = false;
  #nextSaveMs = 0;
  #writing: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(init: NodeExamplesInit) {
    this.#init = init;
    this.#exchange = new ExampleExchange({ ...init, onChange: () => this.#onChange(), onInvalid: () => init.count('examplesInvalid') });
  }

  get examples(): readonly Example[] {
    return this.#exchange.examples;
  }

  /** Reads what an earlier process of this node saved in the same run. */
  restore(): void {
    this.#exchange.add(readExampleFiles(exampleFilesIn(this.#init.runFolder.path)).examples);
  }

  fromWorker(examples: readonly Example[]): void {
    const { state } = this.#init;
    const { region } = state.config.capabilities.labels;
    const origin = { node: nodeName(state, state.config.self), ...(region !== undefined && { region }) };
    this.#exchange.add(examples.map((example) => ({ ...example, ...origin })));
    if (state.chain.phase === 'draining') void this.send();
  }

  setPending(workerIndex: number, isPending: boolean): void {
    this.#pendingWorkers.get(workerIndex)?.resolve();
    if (isPending) this.#pendingWorkers.set(workerIndex, Promise.withResolvers());
  }

  async #waitForWorkers(): Promise<void> {
    if (this.#init.state.chain.phase !== 'sealed') await Promise.all(this.#pendingWorkers.values().map(({ promise }) => promise));
  }

  /** The first transfer does not depend on a worker that may hang. */
  async #flush(): Promise<void> {
    await Promise.all([this.send(), this.#waitForWorkers()]);
    await this.send();
  }

  /** Rejects unless the request is well formed and comes from a load node or a voter. */
  async respond(from: NodeId, bytes: Uint8Array): Promise<Uint8Array> {
    const { roster, voters } = this.#init.state.chain;
    if (roster.get(from)?.role !== 'load' && !voters.has(from)) throw new Error('this peer cannot have examples');
    if (bytes.length !== FLUSH_REQUEST.length) return this.#exchange.respond(from, bytes);
    await this.#flush();
    return FLUSH_REQUEST;
  }

  /** Never rejects. */
  async send(): Promise<void> {
    const { coordinator, chain, config, facts } = this.#init.state;
    if (coordinator === null || chain.phase === 'sealed') return;
    const peers = coordinator.node === config.self ? [...chain.voters] : [coordinator.node];
    const transfers = peers
      .filter((peer) => peer !== config.self && !chain.down.has(peer))
      .map((peer) => this.#exchange.sendTo(peer, `${coordinator.term} ${facts.hellos.get(peer)?.body.incarnation}`));
    await Promise.all(transfers).catch(this.#warn);
  }

  /** Writes examples.json for this node's report, and returns what its summary names. Never rejects. */
  async writeFinal(): Promise<CauseExample[]> {
    await within(this.#init.clock, FINISH_MS_MAX, Promise.all([this.#waitForWorkers(), this.#collectLast().catch(this.#warn)]));
    const { examples } = this;
    if (examples.length > 0) await this.#write(RUN_FILES.examples, examples);
    return causeExamplesOf(examples);
  }

  /** The sessions that end with the run become examples so late that a node's last window can overtake them. */
  async #collectLast(): Promise<void> {
    const { clock, mesh, state } = this.#init;
    const { chain, facts, config } = state;
    if (state.exited || chain.t0SwarmMs === null || state.coordinator?.node !== config.self) return;
    const isPresent = (node: NodeId): boolean => node !== config.self && !chain.down.has(node) && !facts.byes.has(node);
    const senders = [...chain.roster].filter(([node, { role }]) => role === 'load' && isPresent(node));
    const untilMs = clock.nowMs() + FINISH_MS_MAX;
    const unasked = senders.values();
    const askInTurn = async (): Promise<void> => {
      for (const [node] of unasked) if (clock.nowMs() < untilMs) await mesh.request(node, 'examples', FLUSH_REQUEST);
    };
    await Promise.all(Array.from({ length: CONCURRENT_FLUSHES_MAX }, askInTurn));
  }

  async close(): Promise<void> {
    const { clock, runFolder } = this.#init;
    this.#isClosed = true;
    this.#cancelTimer?.();
    await Promise.all([within(clock, FINISH_MS_MAX, this.#flush()), this.#writing]);
    if (existsSync(join(runFolder.path, RUN_FILES.examples))) await rm(join(runFolder.path, RUN_FILES.localExamples), { force: true });
    else await this.#save();
  }

  readonly #warn = (error: unknown): void => this.#init.log.warn({ error: String(error) }, 'examples not sent or stored');

  /** Nodes take turns in the order of the roster, because they all see their first error at the same moment. */
  #onChange(): void {
    const { chain, config } = this.#init.state;
    this.#isUnsaved = true;
    if (this.#cancelTimer !== null || this.#isClosed) return;
    const turn = chain.voters.has(config.self) ? 0 : [...chain.roster.keys()].indexOf(config.self);
    this.#scheduleTick(turn * SEND_MS_PER_NODE);
  }

  #scheduleTick(delayMs: number): void {
    const { clock, state } = this.#init;
    this.#cancelTimer = clock.after(delayMs, () => {
      const { voters, roster } = state.chain;
      this.#scheduleTick(Math.max(SEND_MS_MIN, voters.has(state.config.self) ? 0 : roster.size * SEND_MS_PER_NODE));
      void this.send();
      if (clock.nowMs() >= this.#nextSaveMs) void this.#save();
    });
  }

  async #save(): Promise<void> {
    const { clock, state } = this.#init;
    if (!this.#isUnsaved || !state.chain.voters.has(state.config.self)) return;
    [this.#isUnsaved, this.#nextSaveMs] = [false, clock.nowMs() + SAVE_MS];
    await this.#write(RUN_FILES.localExamples, this.examples);
  }

  /** Unlike the other files of a run, these neither block the main thread nor end the run if they cannot be written. */
  #write(name: string, examples: readonly Example[]): Promise<void> {
    const { path } = this.#init.runFolder;
    const part = join(path, `.${name}.${process.pid}.part`);
    this.#writing = this.#writing
      .then(() => writeFile(part, formatExamples(examples), { mode: 0o600 }))
      .then(() => rename(part, join(path, name)))
      .finally(() => rm(part, { force: true }))
      .catch(this.#warn);
    return this.#writing;
  }
}
