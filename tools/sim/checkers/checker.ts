// The checker interface: hooks that the simulator calls as events happen, each of which can report a violation of its
// guarantee (P1 to P7). Checkers rely on their own observations (ghost state and true time), not on a node's view of
// itself.

import type { Effects, NodeEvent, StartEffect } from '../../../node/core/events.ts';
import type { Claim, NodeId } from '../../../node/core/messages.ts';
import type { SimNode } from '../world.ts';

export type GuaranteeName = 'P1' | 'P2' | 'P3' | 'P4' | 'P5' | 'P6' | 'P7';

/** A violated guarantee. An exception from the core is reported separately as `crash`, and violates all of them. */
export class SimAlarm extends Error {
  override readonly name = 'SimAlarm';
  readonly guarantee: GuaranteeName;
  constructor(guarantee: GuaranteeName, message: string) {
    super(`${guarantee}: ${message}`);
    this.guarantee = guarantee;
  }
}

export function failGuarantee(guarantee: GuaranteeName, message: string): never {
  throw new SimAlarm(guarantee, message);
}

export type EvaluateEffect = Extract<StartEffect, { what: 'evaluate' }>;

export interface Checkers {
  /** Called right after a step, before its effects are performed. */
  afterStep(node: SimNode, event: NodeEvent, effects: Effects): void;
  /** Called after a node was restored from its disk. */
  restarted(node: SimNode): void;
  runBegins(node: SimNode, claim: Claim): void;
  runEnds(node: SimNode, claim: Claim, isFinished: boolean): void;
  /** Called before `node` acknowledges to `to` that it has stored its windows up to `upTo`. */
  acknowledges(node: SimNode, to: NodeId, upTo: number): void;
  judges(node: SimNode, evaluation: EvaluateEffect): void;
  /** Called once per second of true time. */
  audit(): void;
  /** Called when all nodes have exited. */
  atEnd(): void;
}
export type Checker = Partial<Checkers>;

/** Combines checkers into one that calls each implemented hook in the given order. */
export function combineCheckers(checkers: readonly Checker[]): Checkers {
  const hooksOf = <K extends keyof Checkers>(hook: K): Checkers[K][] =>
    checkers.flatMap((checker) => (checker[hook] === undefined ? [] : [checker[hook] as Checkers[K]]));
  const afterStep = hooksOf('afterStep');
  const restarted = hooksOf('restarted');
  const runBegins = hooksOf('runBegins');
  const runEnds = hooksOf('runEnds');
  const acknowledges = hooksOf('acknowledges');
  const judges = hooksOf('judges');
  const audit = hooksOf('audit');
  const atEnd = hooksOf('atEnd');
  return {
    afterStep: (node, event, effects) => {
      for (const hook of afterStep) hook(node, event, effects);
    },
    restarted: (node) => {
      for (const hook of restarted) hook(node);
    },
    runBegins: (node, claim) => {
      for (const hook of runBegins) hook(node, claim);
    },
    runEnds: (node, claim, isFinished) => {
      for (const hook of runEnds) hook(node, claim, isFinished);
    },
    acknowledges: (node, to, upTo) => {
      for (const hook of acknowledges) hook(node, to, upTo);
    },
    judges: (node, evaluation) => {
      for (const hook of judges) hook(node, evaluation);
    },
    audit: () => {
      for (const hook of audit) hook();
    },
    atEnd: () => {
      for (const hook of atEnd) hook();
    },
  };
}
