// Fetches the released logs of all scouts into the seed's run folder while the run lasts. The seed asks, and so sets the
// pace. A host under test therefore needs no access to the artifact store, to which the seed uploads the logs with its own files.

import { encodeCbor } from '../../base/binary/fast-cbor.ts';
import type { NodeId } from '../../core/messages.ts';
import type { RuntimeMesh } from '../../core/ports.ts';
import type { NodeState } from '../../core/state.ts';
import { nodeName } from '../../core/view.ts';
import { serverLogProblemText } from '../../results/explain/server-logs.ts';
import type { ServerLogSummary } from '../../results/schemas/summary-types.ts';
import { abortableDelay } from '../../results/storage/artifacts/store.ts';
import { hostFolderOf } from '../../results/storage/logs/log-format.ts';
import { decodeLogResponse, type LogResponse } from '../../results/storage/logs/log-messages.ts';
import type { RuntimeClock } from '../dependencies.ts';
import { wait, within } from '../runtime-clock.ts';
import type { LogRedactor } from './log-redactor.ts';
import { ScoutLogCopy, type ScoutLogCopyInit } from './scout-log-copy.ts';

const POLL_MS = 1000;
const RETRY_MS = 200;
/** At the end of a run, the seed and a scout wait this long for a sign of each other. It exceeds the time for a scout's last read. */
export const SILENCE_MS_MAX = 5000;
/** Enough for a full outbox at 3 Mbit/s. */
export const TRANSFER_MS_MAX = 60_000;
/** A scout that failed to answer fewer requests may have come and gone before the run needed it. */
const UNANSWERED_MIN = 3;
const INCOMPLETE = 'its last lines are missing, because the scout was lost or the run was cut short';
const LEFT_EARLY = 'its scout left during the run, so the lines from its absence are missing';
const UNANSWERED = 'the seed could not reach this scout, so any logs that it releases are missing';

export interface LogCollectorInit {
  readonly state: NodeState;
  readonly clock: RuntimeClock;
  readonly mesh: Pick<RuntimeMesh, 'request' | 'dial' | 'peers'>;
  readonly folder: string;
  readonly redactor: ScoutLogCopyInit['redactor'] & Pick<LogRedactor, 'awaitsSetup'>;
  /** Shows the first problem of each log while the run lasts. */
  readonly warn: (text: string) => void;
}

interface Scout {
  readonly node: NodeId;
  readonly host: string;
  readonly copy: ScoutLogCopy;
  readonly warnedLogs: Set<string>;
  unansweredCount: number;
  answeredMs: number;
  isComplete: boolean;
}

export class LogCollector {
  readonly #init: LogCollectorInit;
  readonly #scouts = new Map<NodeId, Scout>();
  readonly #ending = new AbortController();
  readonly #transfers: Promise<void>[] = [];
  #endedMs = Number.POSITIVE_INFINITY;
  #isCanceled = false;
  #cancelTimer: () => void = () => {};

  constructor(init: LogCollectorInit) {
    this.#init = init;
    this.#findScouts();
  }

  #findScouts(): void {
    const { state, clock, folder, redactor } = this.#init;
    for (const [node, { body }] of state.facts.hellos) {
      if (body.role !== 'scout' || this.#scouts.has(node)) continue;
      const name = hostFolderOf(nodeName(state, node));
      const isTaken = this.#scouts.values().some((other) => other.host.toLowerCase() === name.toLowerCase());
      const host = isTaken ? `${name}-${node.slice(-6)}` : name;
      const toUnixMs = (swarmMs: number): number => clock.wallMs() - Math.max(0, clock.nowMs() + state.clock.offsetMs - swarmMs);
      const copy = new ScoutLogCopy({ folder, host, redactor, turn: clock.turn, toUnixMs });
      const scout: Scout = { node, host, copy, warnedLogs: new Set(), unansweredCount: 0, answeredMs: 0, isComplete: false };
      this.#scouts.set(node, scout);
      this.#transfers.push(this.#follow(scout));
    }
    this.#cancelTimer = clock.after(POLL_MS, () => this.#findScouts());
  }

  /** A scout that leaves completes its logs, and may return later. */
  async #follow(scout: Scout): Promise<void> {
    const { clock } = this.#init;
    while (!this.#isCanceled) {
      const isEnding = this.#ending.signal.aborted;
      if (isEnding && !this.#isAwaited(scout)) return;
      const isLast = isEnding && this.#init.state.chain.phase === 'sealed';
      // The setup's own requests put its secrets into the logs. The scout keeps its lines until they are known.
      const isPreparing = !isEnding && ['forming', 'claiming'].includes(this.#init.state.chain.phase);
      const response = isPreparing && this.#init.redactor.awaitsSetup() ? null : await this.#fetch(scout, isLast);
      if (response?.logs.length === 0 && !scout.copy.hasLogs()) return;
      if (response?.hasMore === true) continue;
      // The run continues without this seed, which may rejoin it.
      if (isEnding && !isLast) return;
      // The last batches still have to be acknowledged.
      if (isLast && response !== null) continue;
      await (isEnding ? wait(clock, RETRY_MS) : abortableDelay(clock, POLL_MS, this.#ending.signal));
    }
  }

  #isAwaited({ node, copy, isComplete, answeredMs }: Scout): boolean {
    const { clock, mesh } = this.#init;
    const isRecent = clock.nowMs() < Math.max(answeredMs, this.#endedMs) + SILENCE_MS_MAX;
    return !isComplete && isRecent && (copy.hasLogs() || mesh.peers().includes(node));
  }

  async #fetch(scout: Scout, isLast: boolean): Promise<LogResponse | null> {
    const { state, clock, mesh, warn } = this.#init;
    const { node, copy, warnedLogs } = scout;
    if (!mesh.peers().includes(node)) {
      const hasLeft = state.facts.byes.has(node) || state.chain.down.has(node);
      // With a committee, the seed is not among the nodes that a scout dials.
      if (!hasLeft) void mesh.dial(node, state.facts.hellos.get(node)?.body.addresses ?? []);
      scout.unansweredCount += Number(!hasLeft);
      return null;
    }
    const reply = await mesh.request(node, 'logs', encodeCbor(copy.nextRequest(isLast)));
    const response = reply.ok && !this.#isCanceled ? decodeLogResponse(reply.value) : null;
    scout.unansweredCount += Number(response === null);
    if (response === null) return null;
    await copy.store(response);
    if (response.isComplete && !['draining', 'sealed'].includes(state.chain.phase)) copy.addProblem(LEFT_EARLY);
    [scout.answeredMs, scout.isComplete] = [clock.nowMs(), response.isComplete];
    for (const status of copy.statuses()) {
      if (status.problems[0] === undefined || warnedLogs.has(status.log)) continue;
      warnedLogs.add(status.log);
      warn(serverLogProblemText(status, status.problems[0]));
    }
    return response;
  }

  hasLogs(): boolean {
    return this.#scouts.values().some(({ copy }) => copy.hasLogs());
  }

  /** Fetches the last lines. It gives up when all remaining scouts are silent, or at the time limit. */
  async finish(): Promise<void> {
    const { clock } = this.#init;
    this.#cancelTimer();
    this.#endedMs = clock.nowMs();
    this.#ending.abort();
    const transferred = Promise.all(this.#transfers);
    const isWaiting = (): boolean => !this.#isCanceled && this.#scouts.values().some((scout) => this.#isAwaited(scout));
    const untilMs = this.#endedMs + (this.hasLogs() ? TRANSFER_MS_MAX : POLL_MS);
    while (isWaiting() && clock.nowMs() < untilMs && (await within(clock, RETRY_MS, transferred)) === null);
    this.cancel();
  }

  cancel(): void {
    this.#isCanceled = true;
  }

  /** Call it after `finish`. */
  async summaries(): Promise<ServerLogSummary[]> {
    const summaries: ServerLogSummary[] = [];
    for (const { host, copy, isComplete, unansweredCount } of this.#scouts.values()) {
      if (!isComplete) copy.addProblem(INCOMPLETE);
      if (!isComplete && !copy.hasLogs() && unansweredCount >= UNANSWERED_MIN)
        summaries.push({ host, log: '', bytes: 0, problems: [UNANSWERED] });
      summaries.push(...(await copy.summaries()));
    }
    return summaries.sort((left, right) => left.host.localeCompare(right.host));
  }
}
