// Compiles a journey to a flat list of instructions. Conditions, loops and choices become jumps, so execution is a
// simple loop however deeply the steps are nested. Only `forEach`, `parallel` and named blocks have programs of their
// own. The module is pure: the caller supplies the values and the random numbers.

import { compileItemList, type ItemList } from '../../plan/for-each.ts';
import type { ThinkTime } from '../../plan/option-schemas.ts';
import { compileJsonTemplate, type Template, type TemplateValues } from '../../plan/template.ts';
import type { CompiledRequest } from '../../protocols/http/compile-request.ts';
import { sum } from '../../stats/numbers.ts';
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
  /** Skips as many of the next instructions as `skippedCount` returns. */
  | { readonly op: 'jump'; readonly skippedCount: Selector }
  /** Jumps back over the body of its loop, unless this was the last round. */
  | { readonly op: 'loop-end'; readonly bodyLength: number; readonly times: number; readonly until: JourneyCondition | null };

type Selector = (values: TemplateValues, captured: TemplateValues, random: () => number) => number;

export type JourneyProgram = readonly JourneyInstruction[];

export function compileJourneyProgram(
  steps: readonly JourneyStepOptions[],
  compiler: StepCompiler,
  think: ThinkTime | undefined,
): JourneyProgram {
  const compileNested: CompileNested = (step, nestedThink) => compileJourneyProgram([step], compiler, nestedThink);
  const compileSteps = (list: readonly JourneyStepOptions[] = []): JourneyProgram => list.flatMap(compileStep);
  const compileStep = (step: JourneyStepOptions): JourneyProgram => {
    const list = step.forEach === undefined ? null : compileItemList(step.forEach, step.as);
    const body = list === null ? compileRounds(step) : [compileForEach(step, list, think, compileNested)];
    if (step.if === undefined) return body;
    const { holds } = compileCondition(step.if);
    return joinBranches([body, compileSteps(step.else)], (values, captured) => (holds(values, captured) ? 0 : 1));
  };
  const compileRounds = (step: JourneyStepOptions): JourneyProgram => {
    const { url, repeat, until } = step;
    if (until === undefined && (url !== undefined || repeat === 1)) return compileRound(step, repeat);
    // The rounds of `until` are one wait, whereas those of `repeat` are each a run of the block.
    if (isNamedBlock(step) && until !== undefined) return [compileBlock(step)];
    const body = compileRound(step, 1);
    // `until` with the default `repeat` of 1 means that the loop has no limit.
    const times = repeat === 1 ? Number.POSITIVE_INFINITY : repeat;
    return [...body, { op: 'loop-end', bodyLength: body.length, times, until: until === undefined ? null : compileCondition(until) }];
  };
  const compileRound = (step: JourneyStepOptions, repeat: number): JourneyProgram => {
    if (step.url !== undefined) return [{ op: 'request', call: compiler.request(step), think: step.think ?? think, repeat }];
    const pause: JourneyProgram = step.think === undefined ? [] : [{ op: 'think', think: step.think }];
    if (isNamedBlock(step)) {
      // The think time of `parallel` is not waited for within the step. Any other would keep the block open.
      if (step.parallel !== undefined) return [compileBlock({ ...step, repeat: 1 })];
      return [compileBlock({ ...step, repeat: 1, think: undefined }), ...pause];
    }
    if (step.parallel !== undefined) {
      const programs = step.parallel.map((branch) => compileNested(branch, undefined));
      const { concurrency = PARALLEL_CONCURRENCY_DEFAULT } = step;
      return [{ op: 'fan-out', list: null, programs, concurrency, collect: [], think: step.think ?? think }];
    }
    if (step.choose === undefined) return [...compileSteps(step.requests), ...pause];
    const branches = step.choose.map(({ requests }) => compileSteps(requests));
    return [...joinBranches(branches, weightedSelector(step.choose.map(({ weight }) => weight))), ...pause];
  };
  const compileBlock = ({ name = '', if: _condition, ...content }: JourneyStepOptions): NamedBlock => ({
    op: 'block',
    program: compileNested(content, think),
    record: compiler.blockTimer(name),
  });
  return compileSteps(steps);
}

/**
 * Returns a program that runs the one branch whose index `select` returns. It is built backwards, because each branch
 * ends with a jump over all later ones, whose length must be known by then.
 */
function joinBranches(branches: readonly JourneyProgram[], select: Selector): JourneyProgram {
  const joined: JourneyInstruction[] = [];
  const distancesToEnd: number[] = [];
  for (const branch of branches.toReversed()) {
    const laterCount = joined.length;
    if (laterCount > 0) joined.unshift({ op: 'jump', skippedCount: () => laterCount });
    joined.unshift(...branch);
    distancesToEnd.unshift(joined.length);
  }
  const skippedCount: Selector = (values, captured, random) => joined.length - distancesToEnd.at(select(values, captured, random))!;
  return [{ op: 'jump', skippedCount }, ...joined];
}

function weightedSelector(weights: readonly number[]): Selector {
  const limits = weights.map((_, index) => sum(weights.slice(0, index + 1)) / sum(weights));
  return (_values, _captured, random) => {
    const drawn = random();
    return limits.findIndex((limit) => drawn < limit);
  };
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
    return step.op === 'request' ? step.call.allCaptures.map(({ key }) => key) : [];
  });
}

/** Returns the most requests that the steps can have in flight, if every list is long enough. */
export function concurrencyOf(steps: readonly JourneyStepOptions[]): number {
  const widths = steps.map(({ requests = [], choose = [], parallel, forEach, concurrency, else: otherwise = [] }) => {
    const branches = (parallel ?? []).map((branch) => concurrencyOf([branch])).sort((a, b) => b - a);
    const running = branches.slice(0, (forEach === undefined && concurrency) || PARALLEL_CONCURRENCY_DEFAULT);
    const inner = concurrencyOf([...requests, ...choose.flatMap((choice) => choice.requests)]);
    const round = Math.max(inner, sum(running));
    return Math.max(round * (forEach === undefined ? 1 : (concurrency ?? 1)), concurrencyOf(otherwise));
  });
  return Math.max(1, ...widths);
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
