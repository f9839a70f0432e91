// A node's part in collecting server logs. A scout offers the lines of its released logs, and only to the seed that founded
// the swarm. That seed collects them (log-collector.ts). On every other node, the methods do nothing.

import { join } from 'node:path';
import { encodeCbor } from '../../base/binary/fast-cbor.ts';
import type { EventDraft } from '../../core/events.ts';
import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import type { LogOutbox } from '../../faults/scout/logs/log-outbox.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { logQuestionsOf } from '../../results/explain/log-lines.ts';
import type { ServerLogSummary, Summary } from '../../results/schemas/summary-types.ts';
import { decodeLogRequest } from '../../results/storage/logs/log-messages.ts';
import type { NodeProcessInit } from '../node-contract.ts';
import { RUN_FILES } from '../run-folder.ts';
import { wait } from '../runtime-clock.ts';
import { LogCollector, SILENCE_MS_MAX, TRANSFER_MS_MAX } from './log-collector.ts';
import { writeServerLogIndex } from './log-index.ts';
import { LogRedactor } from './log-redactor.ts';

/** The summary waits for the search for the examples' lines, which covers several gigabytes in this time. */
const SEARCH_MS_MAX = 30_000;
/** A scout reports a longer absence of the seed to the swarm, whose report would otherwise not mention the logs. */
const ABSENCE_MS_MAX = 15_000;
const LINGER_MS = 500;
const POLL_MS = 50;

export interface NodeServerLogsInit extends Pick<NodeProcessInit, 'clock' | 'mesh' | 'scout'> {
  readonly state: NodeState;
  readonly runFolder: { readonly path: string };
  readonly note: (level: 'warning', text: string) => void;
  readonly emit: (event: EventDraft) => void;
}

export class NodeServerLogs {
  readonly #init: NodeServerLogsInit;
  /** Set while this scout has logs to send. */
  #outbox: LogOutbox | null = null;
  #collector: LogCollector | null = null;
  #askedMs = 0;
  #isDelivered = false;
  #isHurried = false;
  #isEnding = false;
  #cancelAbsenceTimer: () => void = () => {};

  constructor(init: NodeServerLogsInit) {
    this.#init = init;
  }

  startSending(): void {
    const { scout, clock, state } = this.#init;
    if (scout?.logs?.hasLogs() !== true) return;
    this.#outbox = scout.logs;
    scout.logs.start({ clock, session: clock.wallMs(), swarmNowMs: () => clock.nowMs() + state.clock.offsetMs });
    this.#expectSeed();
  }

  #expectSeed(): void {
    const { clock, emit } = this.#init;
    this.#askedMs = clock.nowMs();
    this.#cancelAbsenceTimer();
    this.#cancelAbsenceTimer = clock.after(ABSENCE_MS_MAX, () =>
      emit({ type: 'incident', message: 'cannot deliver its logs, which are lost unless the seed reaches it before the run ends' }),
    );
  }

  /** Rejects unless this is a scout and the request is a valid one of the seed. */
  async respond(from: NodeId, bytes: Uint8Array): Promise<Uint8Array> {
    const { scout, state } = this.#init;
    const request = from === state.config.founder ? decodeLogRequest(bytes) : null;
    if (scout?.logs === undefined || request === null) throw new Error('not a request of the seed for logs');
    const response = await scout.logs.respond(request);
    if (this.#outbox !== null) this.#expectSeed();
    this.#isDelivered = response.isComplete;
    return encodeCbor(response);
  }

  startCollecting(scenario: ValidScenario, setupResult: () => string): void {
    const { state, runFolder, note } = this.#init;
    if (state.config.founder !== state.config.self || this.#isEnding) return;
    const folder = join(runFolder.path, RUN_FILES.serverLogs);
    this.#collector ??= new LogCollector({
      ...this.#init,
      folder,
      redactor: new LogRedactor(scenario, setupResult),
      warn: (text) => note('warning', text),
    });
  }

  /** Resolves when the last lines have moved from the scouts to the seed, or cannot. Never rejects. */
  async finishTransfer(): Promise<void> {
    const { clock, mesh, state } = this.#init;
    this.#isEnding = true;
    if (this.#outbox === null) return this.#collector?.finish();
    await this.#outbox.finish();
    const endedMs = clock.nowMs();
    const isSeedExpected = (): boolean => clock.nowMs() < Math.max(endedMs, this.#askedMs) + SILENCE_MS_MAX;
    // Closing the mesh right after the last response could cut it off.
    const isConfirmed = (): boolean =>
      this.#isDelivered && (clock.nowMs() > this.#askedMs + LINGER_MS || !mesh.peers().includes(state.config.founder));
    while (!isConfirmed() && !this.#isHurried && isSeedExpected() && clock.nowMs() < endedMs + TRANSFER_MS_MAX) await wait(clock, POLL_MS);
    this.#cancelAbsenceTimer();
  }

  /** Finds the lines of the run folder's examples and of the summary's findings, and returns the logs for the summary. */
  async writeIndex(summary?: Summary): Promise<readonly ServerLogSummary[]> {
    const { clock, runFolder, note } = this.#init;
    const logs = (await this.#collector?.summaries()) ?? [];
    if (logs.length === 0) return logs;
    const untilMs = clock.nowMs() + SEARCH_MS_MAX;
    const isOverdue = (): boolean => this.#isHurried || clock.nowMs() > untilMs;
    return writeServerLogIndex(runFolder.path, logs, isOverdue, summary && logQuestionsOf(summary)).catch((error: Error) => {
      note('warning', `${RUN_FILES.serverLogIndex} could not be written: ${error.message}`);
      return logs;
    });
  }

  hurry(): void {
    this.#isHurried = true;
    this.#collector?.cancel();
  }

  /** Returns the maximum time for `finishTransfer` and `writeIndex` together. */
  msMax(): number {
    return this.#outbox !== null || this.#collector?.hasLogs() === true ? TRANSFER_MS_MAX + SEARCH_MS_MAX : 0;
  }
}
