// Compiles a journey to a flat list of instructions. Conditions, loops and choices become jumps, so execution is a
// simple loop however deeply the steps are nested. Only `forEach`, `parallel` and named blocks have programs of their
// own. The module is pure: the caller supplies the values and the random numbers.

import { compileItemList, type ItemList } from '../../plan/for-each.ts';
import type { ThinkTime } from '../../plan/option-schemas.ts';
import { compileJsonTemplate, type Template, type TemplateValues } from '../../plan/template.ts';
import type { CompiledRequest } from '../../protocols/http/compile-request.ts';
import type { BlockTimer } from './block-timer.ts';
import { compileCondition, type JourneyCondition } from './condition.ts';
import type { JourneyStepOptions } from './options.ts';

/** Runs one program for each item of `list`, or without a list, each of `programs`. */
export interface FanOut {
  readonly op: 'fan-out';
  readonly list: ItemList | null;
  readonly programs: readonly JourneyProgram[];
  readonly concurrency: number;
  /** The lists to capture, with one JSON value from each round. */
  readonly collect: readonly CollectedList[];
  /** The think time after all of them. */
  readonly think: ThinkTime | undefined;
}

interface CollectedList {
  readonly key: string;
  readonly template: Template;
  /** The names in the template that the loop captures. A round that did not capture them has no value of its own. */
  readonly needs: readonly string[];
}

/** As many as a browser has connections to one host. */
const PARALLEL_CONCURRENCY_DEFAULT = 6;

/** Runs a program, and times it as one. */
export interface NamedBlock {
  readonly op: 'block';
  readonly program: JourneyProgram;
  readonly record: BlockTimer;
}

export interface StepCompiler {
  readonly request: (step: JourneyStepOptions) => CompiledRequest;
  readonly blockTimer: (name: string) => BlockTimer;
}

export type JourneyInstruction =
  | FanOut
  | NamedBlock
  | { readonly op: 'request'; readonly call: CompiledRequest; readonly think: ThinkTime | undefined; readonly repeat: number }
  | { readonly op: 'think'; readonly think: ThinkTime }
  /** Continues with the next instruction if the condition is true, otherwise jumps to `otherwise`. */
  | { readonly op: 'test'; readonly condition: JourneyCondition; otherwise: number }
  /** Jumps to one of `branches`. `cumulativeWeights` is normalized, so its last entry is 1. */
  | { readonly op: 'choose'; readonly cumulativeWeights: readonly number[]; branches: readonly number[] }
  | { readonly op: 'jump'; to: number }
  | { readonly op: 'loop-start'; readonly loop: number }
  /** End of a loop body: jumps back to `to` unless this was the last round. */
  | {
      readonly op: 'loop-end';
      readonly loop: number;
      readonly times: number;
      readonly until: JourneyCondition | null;
      readonly to: number;
    };

export type JourneyProgram = readonly JourneyInstruction[];

/** `loops` numbers the loops of nested programs too, because one cursor runs them all. */
export function compileJourneyProgram(
  steps: readonly JourneyStepOptions[],
  compiler: StepCompiler,
  think: ThinkTime | undefined,
  loops = { count: 0 },
): JourneyProgram {
  const program: JourneyInstruction[] = [];
  const compileNested: CompileNested = (step, nestedThink) => compileJourneyProgram([step], compiler, nestedThink, loops);
  const createJump = (): { op: 'jump'; to: number } => ({ op: 'jump', to: 0 });

  const add = (step: JourneyStepOptions): void => {
    const test = step.if === undefined ? null : { op: 'test' as const, condition: compileCondition(step.if), otherwise: 0 };
    if (test !== null) program.push(test);
    if (step.forEach === undefined) addRounds(step);
    else program.push(compileForEach(step, compileItemList(step.forEach, step.as), think, compileNested));
    if (test === null) return;
    const end = createJump();
    if (step.else !== undefined) program.push(end);
    test.otherwise = program.length;
    step.else?.forEach(add);
    end.to = program.length;
  };
  const addRounds = (step: JourneyStepOptions): void => {
    const { url, repeat, until } = step;
    if (url !== undefined && until === undefined)
      return void program.push({ op: 'request', call: compiler.request(step), think: step.think ?? think, repeat });
    // The rounds of `until` are one wait, whereas those of `repeat` are each a run of the block.
    if (isNamedBlock(step) && until !== undefined) return addBlock(step);
    if (until === undefined && repeat === 1) return addRound(step);
    const loop = loops.count++;
    program.push({ op: 'loop-start', loop });
    const to = program.length;
    addRound(step);
    // `until` with the default `repeat` of 1 means that the loop has no limit.
    const times = until !== undefined && repeat === 1 ? Number.POSITIVE_INFINITY : repeat;
    program.push({ op: 'loop-end', loop, times, until: until === undefined ? null : compileCondition(until), to });
  };
  const addRound = (step: JourneyStepOptions): void => {
    if (step.url !== undefined)
      return void program.push({ op: 'request', call: compiler.request(step), think: step.think ?? think, repeat: 1 });
    if (isNamedBlock(step)) {
      // The think time of `parallel` is not waited for within the step. Any other would keep the block open.
      const hasOwnThink = step.parallel !== undefined;
      addBlock({ ...step, repeat: 1, think: hasOwnThink ? step.think : undefined });
      if (!hasOwnThink && step.think !== undefined) program.push({ op: 'think', think: step.think });
      return;
    }
    if (step.parallel !== undefined) {
      const programs = step.parallel.map((branch) => compileNested(branch, undefined));
      const { concurrency = PARALLEL_CONCURRENCY_DEFAULT } = step;
      return void program.push({ op: 'fan-out', list: null, programs, concurrency, collect: [], think: step.think ?? think });
    }
    if (step.choose !== undefined) addChoice(step.choose);
    step.requests?.forEach(add);
    if (step.think !== undefined) program.push({ op: 'think', think: step.think });
  };
  const addBlock = ({ name = '', if: _condition, ...content }: JourneyStepOptions): void => {
    program.push({ op: 'block', program: compileNested(content, think), record: compiler.blockTimer(name) });
  };
  const addChoice = (choices: NonNullable<JourneyStepOptions['choose']>): void => {
    const totalWeight = choices.reduce((sum, { weight }) => sum + weight, 0);
    const cumulativeWeights = choices.map(
      (_, index) => choices.slice(0, index + 1).reduce((sum, { weight }) => sum + weight, 0) / totalWeight,
    );
    const choose = { op: 'choose' as const, cumulativeWeights, branches: [] as number[] };
    program.push(choose);
    const exitJumps = choices.map(({ requests }) => {
      choose.branches.push(program.length);
      requests.forEach(add);
      const end = createJump();
      program.push(end);
      return end;
    });
    for (const end of exitJumps) end.to = program.length;
  };
  steps.forEach(add);
  return program;
}

export const isNamedBlock = ({ name, url }: JourneyStepOptions): boolean => Boolean(name) && url === undefined;

type CompileNested = (step: JourneyStepOptions, think: ThinkTime | undefined) => JourneyProgram;

/** Concurrent rounds are one action of the user, so they have one think time, at their end. */
function compileForEach(step: JourneyStepOptions, list: ItemList, think: ThinkTime | undefined, compile: CompileNested): FanOut {
  const { forEach: _list, if: _condition, concurrency = 1, collect = {}, ...round } = step;
  const isSerial = concurrency === 1;
  const program = isSerial ? compile(round, think) : compile({ ...round, think: undefined }, undefined);
  const keys = capturedKeysOf(program);
  return {
    op: 'fan-out',
    list,
    programs: [program],
    concurrency,
    collect: Object.entries(collect).map(([name, value]) => {
      const template = compileJsonTemplate(value);
      return { key: `captured.${name}`, template, needs: template.names.filter((used) => keys.includes(used)) };
    }),
    think: isSerial ? undefined : (step.think ?? think),
  };
}

function capturedKeysOf(program: JourneyProgram): string[] {
  return program.flatMap((step) => {
    if (step.op === 'block') return capturedKeysOf(step.program);
    if (step.op === 'fan-out') return [...step.collect.map(({ key }) => key), ...step.programs.flatMap(capturedKeysOf)];
    return step.op === 'request' ? [...step.call.captures, ...(step.call.stream?.captures ?? [])].map(({ key }) => key) : [];
  });
}

/** Returns the most requests that the steps can have in flight, if every list is long enough. */
export function concurrencyOf(steps: readonly JourneyStepOptions[]): number {
  const widths = steps.map(({ requests = [], choose = [], parallel, forEach, concurrency, else: otherwise = [] }) => {
    const branches = (parallel ?? []).map((branch) => concurrencyOf([branch])).sort((a, b) => b - a);
    const running = branches.slice(0, (forEach === undefined && concurrency) || PARALLEL_CONCURRENCY_DEFAULT);
    const inner = concurrencyOf([...requests, ...choose.flatMap((choice) => choice.requests)]);
    const round = Math.max(
      inner,
      running.reduce((sum, width) => sum + width, 0),
    );
    return Math.max(round * (forEach === undefined ? 1 : (concurrency ?? 1)), concurrencyOf(otherwise));
  });
  return Math.max(1, ...widths);
}

/** One endpoint's execution state in a journey program: the round counters of its loops. */
export class JourneyCursor {
  readonly #rounds: number[] = [];
  /** After `execute`: the `until` condition of a loop that ran out of rounds, or null. */
  unmetCondition: JourneyCondition | null = null;
  unmetRounds = 0;

  /** Executes a control-flow instruction and returns the index of the next instruction. */
  execute(
    instruction: Exclude<JourneyInstruction, { op: 'request' | 'think' | 'fan-out' | 'block' }>,
    at: number,
    values: TemplateValues,
    captured: TemplateValues,
    random: () => number,
  ): number {
    this.unmetCondition = null;
    switch (instruction.op) {
      case 'test':
        return instruction.condition.holds(values, captured) ? at + 1 : instruction.otherwise;
      case 'choose': {
        const drawn = random();
        const branch = instruction.cumulativeWeights.findIndex((limit) => drawn < limit);
        return instruction.branches.at(branch) as number;
      }
      case 'jump':
        return instruction.to;
      case 'loop-start':
        this.#rounds[instruction.loop] = 0;
        return at + 1;
      case 'loop-end': {
        const { loop, times, until, to } = instruction;
        const rounds = (this.#rounds[loop] ?? 0) + 1;
        this.#rounds[loop] = rounds;
        if (until?.holds(values, captured) === true) return at + 1;
        if (rounds < times) return to;
        this.unmetCondition = until;
        this.unmetRounds = rounds;
        return at + 1;
      }
    }
  }
}

export const listCompiledRequests = (program: JourneyProgram): CompiledRequest[] =>
  program.flatMap((instruction) => {
    if (instruction.op === 'block') return listCompiledRequests(instruction.program);
    if (instruction.op === 'fan-out') return instruction.programs.flatMap(listCompiledRequests);
    return instruction.op === 'request' ? [instruction.call] : [];
  });

/** Returns all steps of a journey, at any depth, with their keys in the options. */
export function listSteps(steps: readonly JourneyStepOptions[], at: string): { readonly step: JourneyStepOptions; readonly key: string }[] {
  return steps.flatMap((step, index) => {
    const key = `${at}[${index}]`;
    return [
      { step, key },
      ...listSteps(step.requests ?? [], `${key}.requests`),
      ...listSteps(step.else ?? [], `${key}.else`),
      ...listSteps(step.parallel ?? [], `${key}.parallel`),
      ...(step.choose ?? []).flatMap(({ requests }, branch) => listSteps(requests, `${key}.choose[${branch}].requests`)),
    ];
  });
}
