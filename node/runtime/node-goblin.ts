// Runs the fault scheduler (Goblin) in one node, by connecting its decisions to the log, the clock and this node's
// fault executor. It is idle in a run without faults or scouts. Its fault reports are appended to the log through the
// core.

import type { NodeState } from '../core/state.ts';
import { faultLeaseUntilMs, isActing } from '../core/view.ts';
import { type Book, bookOf } from '../goblin/book.ts';
import { exitedOnPurpose, isFor, obstacleOf, surroundingsOf } from '../goblin/cast.ts';
import { DIRECT_MS, type Direction, direct, stretchToJudge } from '../goblin/director.ts';
import { createDuties, dutiesOf } from '../goblin/duties.ts';
import type { Hands } from '../goblin/hands.ts';
import { notesOf } from '../goblin/play-notes.ts';
import { playsOf } from '../goblin/plays.ts';
import { judgeWithoutWindows, type RecentJudgements, type Stretch } from '../goblin/recent.ts';
import type { Outcome, Play, Task } from '../goblin/types.ts';
import { type Answer, clipped, fitForLog, type Word } from '../goblin/words.ts';
import type { Timetable } from '../plan/fault-types.ts';
import type { Note } from '../report/notes.ts';
import type { RuntimeClock } from './components.ts';
import type { EventDraft } from './loop.ts';

export interface NodeGoblinInit {
  readonly clock: RuntimeClock;
  readonly state: NodeState;
  readonly hands: Hands;
  /** The addresses of a scout's host. */
  readonly addresses: readonly string[];
  /** Evaluates recent statistics. The callback may be called asynchronously. */
  readonly judgeRecent: (stretch: Stretch, answer: (judged: RecentJudgements) => void) => void;
  readonly emit: (event: EventDraft) => void;
  readonly note: (note: Note) => void;
  /** Called after each note with the injections that a report would have to show if all nodes died now. */
  readonly keep?: (plays: readonly Play[]) => void;
}

export interface GoblinRun {
  readonly timetable: Timetable | undefined;
  readonly seed: number;
  readonly durationMs: number;
}

const NO_FAULTS: Timetable = { faults: [], steady: [], steadyOverMs: 0, scoutsExpected: 0 };
/** Debounce delay, because entries from hundreds of nodes arrive together. */
const SOON_MS = 50;
/** A scout that is still starting may be the missing peer of another scout, or may accept the fault. */
const REFUSED_MS_MIN = 3000;

export class NodeGoblin {
  readonly #init: NodeGoblinInit;
  readonly #duties = createDuties();
  /** Tasks whose end the executor has not reported. */
  readonly #unhealed = new Set<string>();
  /** Keys of the fault reports and notes already emitted. */
  readonly #said = new Set<string>();
  #direction: Direction | null = null;
  /** The latest evaluation from the statistics, while this node is the acting coordinator. */
  #judged: RecentJudgements | null = null;
  #isJudging = false;
  #noted: Book | null = null;
  #obstacle = { text: '', sinceMs: 0 };
  #isAnswering = false;
  #dueMs = Number.POSITIVE_INFINITY;
  #cancelTimer: () => void = () => {};
  #isClosed = false;

  constructor(init: NodeGoblinInit) {
    this.#init = init;
  }

  /** Call before the core receives the plan, so that it does not start without the scouts. */
  begin({ timetable = NO_FAULTS, seed, durationMs }: GoblinRun): void {
    const { state } = this.#init;
    this.#direction = { state, timetable, seed, durationMs, heldSinceMs: new Map() };
    if (timetable !== NO_FAULTS || bookOf(state).pages.size > 0) this.#look();
  }

  /** Call when a fault entry is added to the log. */
  wake(): void {
    this.#lookIn(SOON_MS);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelTimer();
    await this.#init.hands.close();
  }

  #swarmNowMs(): number {
    return this.#init.clock.nowMs() + this.#init.state.clock.offsetMs;
  }

  #lookIn(ms: number): void {
    const { clock } = this.#init;
    if (this.#isClosed || this.#dueMs <= clock.nowMs() + ms) return;
    this.#cancelTimer();
    this.#dueMs = clock.nowMs() + ms;
    this.#cancelTimer = clock.after(ms, () => {
      this.#dueMs = Number.POSITIVE_INFINITY;
      this.#look();
    });
  }

  #look(): void {
    const { state, clock, hands } = this.#init;
    this.#lookIn(DIRECT_MS / 2);
    hands.renew(faultLeaseUntilMs(state));
    if (state.config.role === 'scout' && state.chain.manifest !== null) void this.#answer();
    if (this.#direction !== null) this.#direct(this.#direction);
    for (const duty of dutiesOf(state, this.#duties, clock.nowMs())) {
      if (duty.do === 'carry-out') this.#carryOut(duty.task);
      else if (duty.do === 'heal') hands.heal(duty.id, duty.why);
      else this.#tell(duty.id, duty.outcome, clock.nowMs());
    }
    this.#note();
  }

  #isNew(key: string): boolean {
    if (this.#said.has(key)) return false;
    this.#said.add(key);
    return true;
  }

  #say(word: Word): void {
    this.#init.emit({ type: 'word', word });
  }

  #direct(direction: Direction): void {
    const { state, clock } = this.#init;
    if (state.chain.t0SwarmMs === null) this.#holdStart(direction.timetable);
    if (!isActing(state, clock.nowMs())) {
      this.#judged = null;
      return;
    }
    for (const { id, node } of exitedOnPurpose(state, this.#swarmNowMs()))
      if (this.#isNew(`exited ${id} ${node}`)) this.#init.emit({ type: 'node-exited', node });
    if (state.chain.t0SwarmMs === null || state.chain.phase === 'sealed') return;
    const stretch = stretchToJudge(direction.timetable, state.chain.t0SwarmMs, this.#swarmNowMs());
    const trivial = judgeWithoutWindows(direction.timetable, stretch);
    // Busy statistics must not delay a fault, so the previous evaluation is used in the meantime.
    if (trivial !== null || this.#isJudging) return this.#cue(direction, trivial ?? this.#judged);
    this.#isJudging = true;
    this.#init.judgeRecent(stretch, (judged) => {
      this.#isJudging = false;
      if (this.#isClosed || !isActing(state, clock.nowMs())) return;
      this.#judged = judged;
      this.#cue(direction, judged);
    });
  }

  #cue(direction: Direction, judged: RecentJudgements | null): void {
    if (judged === null) return;
    for (const word of direct(direction, judged, this.#swarmNowMs())) if (this.#isNew(`${word.say} ${word.id}`)) this.#say(word);
  }

  #holdStart(timetable: Timetable): void {
    const { state, clock, emit } = this.#init;
    const obstacle = obstacleOf(state, timetable);
    const text = clipped(obstacle?.text ?? '');
    if (text !== this.#obstacle.text) {
      this.#obstacle = { text, sinceMs: clock.nowMs() };
      emit({ type: 'hold', why: obstacle === null ? null : text });
    }
    const isFinal = obstacle?.isRefusal === true && clock.nowMs() - this.#obstacle.sinceMs >= REFUSED_MS_MIN;
    if (isFinal) emit({ type: 'abort-wanted', reason: 'setup-failed', message: text });
  }

  /** Runs a scout's preflight check on the most severe round of each fault. Once load is running, the check is not repeated. */
  async #answer(): Promise<void> {
    const { state, hands, addresses } = this.#init;
    const book = bookOf(state);
    if (this.#isNew('here')) this.#say({ say: 'here', addresses });
    if (this.#isAnswering || (state.chain.phase !== 'claiming' && book.answers.has(state.config.self))) return;
    const scouts = [...book.addresses.keys()].filter((node) => node !== state.config.self).length;
    if (!this.#isNew(`answer ${book.planned.size} ${scouts}`)) return;
    this.#isAnswering = true;
    const refusals: Answer['refusals'][number][] = [];
    for (const [name, rounds] of book.planned) {
      const fault = rounds.at(-1)?.fault;
      const why = fault !== undefined && isFor(fault, state.config) ? await hands.refusal(fault, surroundingsOf(state)) : null;
      if (why !== null) refusals.push({ name, why: clipped(why) });
    }
    this.#isAnswering = false;
    this.#say({ say: 'answer', faults: book.planned.size, scouts, refusals });
  }

  #carryOut(task: Task): void {
    const { hands, emit } = this.#init;
    this.#unhealed.add(task.id);
    emit({ type: 'breaking', isBreaking: true });
    hands.carryOut(task, (outcome, atMs) => {
      this.#tell(task.id, outcome, atMs);
      if (outcome.is === 'applied') return;
      this.#duties.open.delete(task.id);
      this.#unhealed.delete(task.id);
      emit({ type: 'breaking', isBreaking: this.#unhealed.size > 0 });
    });
  }

  #tell(id: string, outcome: Outcome, atMs: number): void {
    this.#say({ say: 'done', id, atSwarmMs: Math.round(atMs + this.#init.state.clock.offsetMs), outcome: fitForLog(outcome) });
  }

  #note(): void {
    const { state, note, keep } = this.#init;
    if (this.#noted === bookOf(state)) return;
    this.#noted = bookOf(state);
    const fresh = playsOf(state).flatMap((play) => [...notesOf(play, this.#swarmNowMs())].filter(([key]) => this.#isNew(key)));
    for (const [, line] of fresh) note(line);
    if (fresh.length > 0) keep?.(playsOf(state, true));
  }
}
