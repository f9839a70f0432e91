// The advice for one group while it is being written. It judges the group again with the lines so far, so that each step
// adds only what is still needed.

import type { StreamPolicy } from '../../../stats/delivery-account.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import type { Declaration } from '../facts.ts';
import { AdviceWriter } from './advice-lines.ts';
import type { LossLimit } from './allowances.ts';
import type { GroupAccount, Loss } from './group-account.ts';
import type { Judge, Judgment } from './judge.ts';
import type { MeasuredGroup } from './measures.ts';
import { type FailureMetric, fractionOf } from './outcomes.ts';

const PERCENT_STEP = 5;
const MARGIN_STANDARD_ERRORS = 4;

/** Adds a margin, so that the next run against the same target meets the limit too. */
export function allowedPercent({ lost, total }: Loss): number {
  const fraction = fractionOf(lost, total);
  const margin = MARGIN_STANDARD_ERRORS * Math.sqrt((fraction * (1 - fraction)) / total);
  return Math.min(100, Math.ceil(((fraction + margin) * 100 + 1) / PERCENT_STEP) * PERCENT_STEP);
}

/** The seconds of an outage are not independent samples, so its margin is one step. */
export const allowedTimePercent = ({ lost, total }: Loss): number =>
  Math.min(100, (Math.floor((fractionOf(lost, total) * 100) / PERCENT_STEP) + 2) * PERCENT_STEP);

export type Expression = Pick<LossLimit, 'aggregation' | 'operator' | 'limit'>;

export function limitFor(scale: FailureMetric['scale'], loss: Loss): Expression {
  const percent = allowedPercent(loss);
  if (scale === 'failed') return { aggregation: 'rate', operator: '<=', limit: percent / 100 };
  if (scale === 'passed') return { aggregation: 'rate', operator: '>=', limit: (100 - percent) / 100 };
  return { aggregation: 'count', operator: '<=', limit: Math.max(loss.lost, Math.ceil((percent / 100) * loss.total)) };
}

export class AdviceDraft {
  readonly account: GroupAccount;
  readonly type: string;
  readonly writer: AdviceWriter;
  readonly #judge: Judge;
  readonly #group: MeasuredGroup;
  readonly #lines: Declaration[] = [];
  /** What the lines would allow, including those that are not thresholds. */
  readonly #limits: LossLimit[] = [];
  readonly #streams: Record<string, StreamPolicy> = {};
  readonly #settledStreams = new Set<string>();

  constructor(judge: Judge, group: MeasuredGroup, isScript: boolean) {
    this.account = group.account;
    this.type = group.declared.type;
    this.writer = new AdviceWriter(group.declared, isScript);
    this.#judge = judge;
    this.#group = group;
  }

  lines(): Declaration[] {
    return Object.keys(this.#streams).length === 0 ? this.#lines : [...this.#lines, this.writer.streams(this.#streams)];
  }

  /** Returns the group as it would be judged with the lines so far, and with `further` limits. */
  advised(further: readonly LossLimit[] = []): MeasuredGroup {
    const { declared } = this.#group;
    const streams = { ...declared.streams, ...this.#streams };
    const group = this.#judge.withLimits(this.#group, [...this.#limits, ...further]);
    return Object.keys(streams).length === 0 ? group : { ...group, declared: { ...declared, streams } };
  }

  breaches(further: readonly LossLimit[] = []): Judgment[] {
    const judgments = this.#judge.judgeGroup(this.advised(further));
    return judgments.filter(({ isBreached, subject }) => isBreached && !this.#settledStreams.has(subject.stream ?? ''));
  }

  /** `tags` select within the group. */
  limitOn(metric: string, tags: Tags, expression: Expression): LossLimit {
    return { metric, tags: { group: this.account.name, ...tags }, ...expression };
  }

  addThreshold(limit: LossLimit): void {
    this.addLine(this.writer.threshold(limit), limit);
  }

  /** `effect` is a limit that allows the same losses as the line. */
  addLine(line: Declaration, effect?: LossLimit): void {
    this.#lines.push(line);
    if (effect !== undefined) this.#limits.push(effect);
  }

  /** The worker applies `streams`, so the losses of a stream that is declared now would not be recorded. */
  declareStream(stream: string, policy: StreamPolicy): void {
    this.#streams[stream] = policy;
    this.settleStream(stream);
  }

  /** Keeps the later steps from giving advice on a stream. */
  settleStream(stream: string): void {
    this.#settledStreams.add(stream);
  }
}
