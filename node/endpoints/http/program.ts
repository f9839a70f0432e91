// Compiles a journey to a flat list of instructions. Conditions, loops and choices become jumps, so execution is a
// simple loop however deeply the steps are nested. The module is pure: the caller supplies the values and the random
// numbers.

import type { ThinkTime } from '../../plan/option-schemas.ts';
import type { TemplateValues } from '../../plan/template.ts';
import type { CompiledRequest } from '../../protocols/http/compile-request.ts';
import { compileCondition, type JourneyCondition } from './condition.ts';
import type { JourneyStepOptions } from './options.ts';

export type JourneyInstruction =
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

export function compileJourneyProgram(
  steps: readonly JourneyStepOptions[],
  compileRequestStep: (step: JourneyStepOptions) => CompiledRequest,
  think: ThinkTime | undefined,
): JourneyProgram {
  const program: JourneyInstruction[] = [];
  let loopCount = 0;
  const createJump = (): { op: 'jump'; to: number } => ({ op: 'jump', to: 0 });

  const add = (step: JourneyStepOptions): void => {
    const test = step.if === undefined ? null : { op: 'test' as const, condition: compileCondition(step.if), otherwise: 0 };
    if (test !== null) program.push(test);
    addRounds(step);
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
      return void program.push({ op: 'request', call: compileRequestStep(step), think: step.think ?? think, repeat });
    if (until === undefined && repeat === 1) return addRound(step);
    const loop = loopCount++;
    program.push({ op: 'loop-start', loop });
    const to = program.length;
    addRound(step);
    // `until` with the default `repeat` of 1 means that the loop has no limit.
    const times = until !== undefined && repeat === 1 ? Number.POSITIVE_INFINITY : repeat;
    program.push({ op: 'loop-end', loop, times, until: until === undefined ? null : compileCondition(until), to });
  };
  const addRound = (step: JourneyStepOptions): void => {
    if (step.url !== undefined)
      return void program.push({ op: 'request', call: compileRequestStep(step), think: step.think ?? think, repeat: 1 });
    if (step.choose !== undefined) addChoice(step.choose);
    step.requests?.forEach(add);
    if (step.think !== undefined) program.push({ op: 'think', think: step.think });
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

/** One endpoint's execution state in a journey program: the round counters of its loops. */
export class JourneyCursor {
  readonly #rounds: number[] = [];
  /** After `execute`: the `until` condition of a loop that ran out of rounds, or null. */
  unmetCondition: JourneyCondition | null = null;

  /** Executes a control-flow instruction and returns the index of the next instruction. */
  execute(
    instruction: Exclude<JourneyInstruction, { op: 'request' | 'think' }>,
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
        return at + 1;
      }
    }
  }
}

export const listCompiledRequests = (program: JourneyProgram): CompiledRequest[] =>
  program.flatMap((instruction) => (instruction.op === 'request' ? [instruction.call] : []));

/** Returns all requests of a journey, at any depth, with their keys in the options. */
export function listRequestSteps(
  steps: readonly JourneyStepOptions[],
  at: string,
): { readonly step: JourneyStepOptions; readonly key: string }[] {
  return steps.flatMap((step, index) => {
    const key = `${at}[${index}]`;
    const choices = (step.choose ?? []).flatMap(({ requests }, branch) => listRequestSteps(requests, `${key}.choose[${branch}].requests`));
    const inner = [
      ...listRequestSteps(step.requests ?? [], `${key}.requests`),
      ...listRequestSteps(step.else ?? [], `${key}.else`),
      ...choices,
    ];
    return step.url === undefined ? inner : [{ step, key }, ...inner];
  });
}
