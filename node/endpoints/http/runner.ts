// Executes a journey program for one endpoint. Every request has a scheduled start time, which is the end of the preceding
// think time. Parallel steps run on further runners, each with its own
// connections and a copy of the captured values, which are merged when all of them have ended.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Clock } from '../../base/clock.ts';
import { itemValues } from '../../plan/for-each.ts';
import { drawThinkMs, type ThinkTime } from '../../plan/option-schemas.ts';
import type { TemplateValues } from '../../plan/template.ts';
import type { HttpSession } from '../../protocols/http/http-session.ts';
import { capturedItemKey, isFromCapturedItem } from '../../protocols/http/render.ts';
import { plural } from '../../stats/units.ts';
import type { JourneyCondition } from './condition.ts';
import type { HttpOptions } from './options.ts';
import { type FanOut, type JourneyInstruction, type JourneyProgram, listCompiledRequests, type NamedBlock } from './program.ts';

/** Minimum pause after a failure, so that a journey that cannot send does not block the event loop. */
export const RETRY_PAUSE_MS_MIN = 5;
/** A loop that makes no request yields to the event loop after this many instructions. */
const INSTRUCTIONS_PER_YIELD = 1000;

/** `aborted`: a failure ended the iteration. */
export type ProgramEnd = 'complete' | 'aborted' | 'session-ended';

/** The endpoint that a runner works for. */
export interface RunnerOwner {
  readonly options: Pick<HttpOptions, 'onFailure' | 'retryDelay'>;
  readonly clock: Clock;
  readonly context: EndpointContext;
  /** The most that the generator can have added to the current iteration's backlog. */
  readonly uncertainBacklogMs: number;
  /** Called for each request that was attempted. */
  onRequest(isOk: boolean): void;
  /** Called for each list of `forEach` that the target sent. */
  onCapturedList(source: string, isEmpty: boolean): void;
}

/** One branch of `parallel`, or one round of `forEach`. */
interface Task {
  readonly program: JourneyProgram;
  /** Called when the task starts, so that a secret item is known to the redactor while it is in use. */
  readonly item?: () => TemplateValues;
}

export class JourneyRunner {
  /** The scheduled start of the next request. */
  dueMs: number;
  /** The part of the time since then in which the target was still serving earlier iterations. */
  backlogMs = 0;
  #pauseEndMs = 0;
  readonly #owner: RunnerOwner;
  readonly #session: HttpSession;
  /** Counts control-flow instructions, in order to yield to the event loop periodically. */
  #instructionCount = 0;
  /** The requests that have ended and the steps that have failed, from which a block learns its outcome. */
  #requestCount = 0;
  #failureCount = 0;
  /** Idle runners for parallel steps. They are kept, so that their connections are reused. */
  #spares: JourneyRunner[] | null = null;

  constructor(owner: RunnerOwner, session: HttpSession, dueMs: number) {
    this.#owner = owner;
    this.#session = session;
    this.dueMs = dueMs;
  }

  /** The end of the latest request or pause. */
  get endMs(): number {
    return Math.max(this.#session.lastEndMs, this.#pauseEndMs);
  }

  async run(program: JourneyProgram): Promise<ProgramEnd> {
    const { options, clock, context } = this.#owner;
    const { signal, values, rng } = context;
    const session = this.#session;
    /** The completed rounds of the loops that are running, by the position after their end. */
    let loopRounds: number[] | undefined;
    for (let position = 0; position < program.length;) {
      const instruction = program[position++] as JourneyInstruction;
      if (instruction.op !== 'request') {
        if (this.#mustYield() && (await clock.until(clock.nowMs() + 1, signal)) === 'aborted') return 'session-ended';
        let end: ProgramEnd = 'complete';
        if (instruction.op === 'jump') position += instruction.skippedCount(values, session.captured, rng.float);
        else if (instruction.op === 'think') end = await this.pause(this.thinkMs(instruction.think));
        else if (instruction.op === 'block') end = await this.#runBlock(instruction);
        else if (instruction.op === 'fan-out') end = await this.#fanOut(instruction);
        else {
          const { until, times, bodyLength } = instruction;
          loopRounds ??= [];
          const rounds = (loopRounds[position] ?? 0) + 1;
          const isMet = until?.holds(values, session.captured) === true;
          const isRepeated = !isMet && rounds < times;
          loopRounds[position] = isRepeated ? rounds : 0;
          if (isRepeated) position -= bodyLength + 1;
          else if (until !== null && !isMet) end = this.#failUnmet(until, rounds);
        }
        if (end === 'complete') continue;
        return end;
      }
      const { call, think, repeat } = instruction;
      for (let round = 0; round < repeat; round++) {
        // A think time that has ended during a stall needs the timer too, which spreads the backlog.
        const wasDue = this.dueMs <= session.lastEndMs || this.dueMs === context.dueMs;
        if (!wasDue && (await clock.until(this.dueMs, signal, 'load')) === 'aborted') return 'session-ended';
        if (signal.aborted) return 'session-ended';
        const outcome = await session.perform(call, this.dueMs, this.backlogMs, this.#owner.uncertainBacklogMs);
        this.backlogMs = 0;
        if (outcome === 'left') return 'session-ended';
        this.#owner.onRequest(outcome === 'ok');
        this.#requestCount++;
        if (outcome !== 'ok' || session.hasLastFailed) this.#failureCount++;
        // Without this pause, a journey with no think times would flood an unreachable target.
        const pauseMs = outcome === 'no-answer' ? Math.max(RETRY_PAUSE_MS_MIN, options.retryDelay) : 0;
        this.dueMs = session.lastEndMs + Math.max(pauseMs, this.thinkMs(think));
        if (outcome !== 'ok' && options.onFailure !== 'continue') return this.#endAfterFailure();
      }
    }
    return 'complete';
  }

  #failUnmet({ description }: JourneyCondition, rounds: number): ProgramEnd {
    const example = `the loop ended without meeting its condition: ${description}, after ${plural(rounds, 'round')}`;
    this.#owner.context.fail('until-unmet', example);
    this.#failureCount++;
    return this.#endAfterFailure();
  }

  async #runBlock({ program, record }: NamedBlock): Promise<ProgramEnd> {
    const session = this.#session;
    const { generatorDelayMs, uncertaintyMs } = session;
    const [startMs, requestCount, failureCount] = [this.dueMs, this.#requestCount, this.#failureCount];
    const end = await this.run(program);
    const hasFailed = this.#failureCount > failureCount;
    // A block whose conditions skipped every request, or that its user never began, says nothing about the target.
    const hasBegun = hasFailed || this.#requestCount > requestCount || session.lastEndMs > startMs;
    if (!hasBegun) return end;
    record({
      isComplete: end === 'complete',
      hasFailed,
      durationMs: Math.max(0, session.lastEndMs - startMs - (session.generatorDelayMs - generatorDelayMs)),
      uncertaintyMs: session.uncertaintyMs - uncertaintyMs,
      endMs: session.lastEndMs,
    });
    return end;
  }

  thinkMs(think: ThinkTime | undefined): number {
    return think === undefined ? 0 : drawThinkMs(think, this.#owner.context.rng.float);
  }

  #mustYield(): boolean {
    this.#instructionCount = (this.#instructionCount + 1) % INSTRUCTIONS_PER_YIELD;
    return this.#instructionCount === 0;
  }

  #endAfterFailure(): ProgramEnd {
    const { onFailure } = this.#owner.options;
    return onFailure === 'continue' ? 'complete' : onFailure === 'leave' ? 'session-ended' : 'aborted';
  }

  async pause(pauseMs: number): Promise<ProgramEnd> {
    const { clock, context } = this.#owner;
    this.dueMs += this.backlogMs + pauseMs;
    this.backlogMs = 0;
    this.#pauseEndMs = this.dueMs;
    return (await clock.until(this.dueMs, context.signal, 'load')) === 'aborted' ? 'session-ended' : 'complete';
  }

  /** Runs the tasks of a step, up to `concurrency` at a time. After a failure that ends the iteration, no further task starts. */
  async #fanOut(step: FanOut): Promise<ProgramEnd> {
    const tasks = this.#tasksOf(step);
    if (tasks === null) {
      this.#failureCount++;
      return this.#endAfterFailure();
    }
    const session = this.#session;
    const { captured: before, newCaptures: outerCaptures } = session;
    const merged = { ...before };
    /** By task, the JSON text of each collected value. */
    const collected: (string | undefined)[][] = [];
    let end: ProgramEnd = 'complete';
    let next = 0;
    const work = async (runner: JourneyRunner): Promise<void> => {
      while (next < tasks.length && end === 'complete') {
        const index = next++;
        const { program, item } = tasks[index] as Task;
        const start = { ...(step.concurrency === 1 ? merged : before), ...item?.() };
        const newCaptures = new Set<string>();
        runner.#session.captured = start;
        runner.#session.newCaptures = newCaptures;
        const taskEnd = await runner.run(program);
        if (taskEnd === 'session-ended' || end === 'complete') end = taskEnd;
        const { captured } = runner.#session;
        // A round that failed after its capture may have created something that a teardown has to remove.
        collected[index] = step.collect.map(({ template, needs }) => {
          const hasValue = needs.length === 0 ? taskEnd === 'complete' : needs.every((name) => newCaptures.has(name));
          return hasValue ? template.render(this.#owner.context.values, captured) : undefined;
        });
        for (const name of newCaptures) outerCaptures?.add(name);
        for (const name of Object.keys(start)) if (captured[name] === undefined) delete merged[name];
        for (const [name, value] of Object.entries(captured)) if (value !== start[name]) merged[name] = value;
      }
    };
    const helpers = Array.from({ length: Math.min(step.concurrency, tasks.length) - 1 }, () => this.#takeSpare());
    await Promise.all([this, ...helpers].map(work));
    for (const helper of helpers) this.#join(helper);
    session.newCaptures = outerCaptures;
    step.collect.forEach(({ key }, at) => {
      merged[key] = `[${collected.flatMap((texts) => texts[at] ?? []).join(',')}]`;
      session.noteCollected(key, merged[key]);
    });
    session.captured = merged;
    // As after a single request, a failure does not skip the think time. Otherwise, a failing target would get more load.
    this.dueMs += this.thinkMs(step.think);
    return end;
  }

  /** Returns null after it has reported that a list is missing or invalid. */
  #tasksOf({ programs, list }: FanOut): Task[] | null {
    if (list === null) return programs.map((program) => ({ program }));
    const { context } = this.#owner;
    const { captured } = this.#session;
    const items = list.render(context, captured);
    if (Array.isArray(items)) {
      const isCaptured = list.names.some((name) => name.startsWith('captured.') || isFromCapturedItem(name, captured));
      if (isCaptured) this.#owner.onCapturedList(list.names.join(' '), items.length === 0);
      const marker = isCaptured ? { [capturedItemKey(list.name)]: '' } : null;
      return items.map((item) => ({ program: programs[0] ?? [], item: () => Object.assign(itemValues(list.name, item, context), marker) }));
    }
    if (items === undefined) return null;
    const [first] = listCompiledRequests(programs[0] ?? []);
    const example = `forEach: ${list.source} is not a JSON array`;
    if (first === undefined) context.fail('not-a-list', example);
    else this.#session.failUnsent(first, 'not-a-list', example);
    return null;
  }

  #takeSpare(): JourneyRunner {
    const spare = this.#spares?.pop() ?? new JourneyRunner(this.#owner, this.#session.fork(), 0);
    spare.#requestCount = 0;
    spare.#failureCount = 0;
    spare.dueMs = this.dueMs;
    spare.backlogMs = this.backlogMs;
    spare.#session.generatorDelayMs = this.#session.generatorDelayMs;
    spare.#session.uncertaintyMs = this.#session.uncertaintyMs;
    spare.#session.lastEndMs = this.#session.lastEndMs;
    return spare;
  }

  #join(helper: JourneyRunner): void {
    const [session, other] = [this.#session, helper.#session];
    // Without the generator's delays, the other branch may have been the longer one.
    const undelayedMs = Math.max(this.dueMs - session.generatorDelayMs, helper.dueMs - other.generatorDelayMs);
    this.dueMs = Math.max(this.dueMs, helper.dueMs);
    this.backlogMs = Math.min(this.backlogMs, helper.backlogMs);
    this.#pauseEndMs = Math.max(this.#pauseEndMs, helper.#pauseEndMs);
    session.generatorDelayMs = this.dueMs - undelayedMs;
    session.uncertaintyMs = Math.max(session.uncertaintyMs, other.uncertaintyMs);
    session.lastEndMs = Math.max(session.lastEndMs, other.lastEndMs);
    this.#requestCount += helper.#requestCount;
    this.#failureCount += helper.#failureCount;
    this.#spares ??= [];
    this.#spares.push(helper);
  }
}
