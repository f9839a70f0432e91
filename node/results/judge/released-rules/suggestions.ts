// Writes the lines of a scenario that would declare the losses of one group as intended. Limits have a margin, so that
// the next run against the same target meets them too.

import type { StreamPolicy } from '../../../stats/delivery-account.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import type { GroupFacts } from '../../measure/summary-facts.ts';
import type { StreamDelivery } from '../../schemas/summary-types.ts';
import { CALL_TYPES, policyFor, SILENCE_CAUSES } from '../account/advice.ts';
import { limitFor } from '../account/advice-draft.ts';
import { AdviceWriter, selectorText } from '../account/advice-lines.ts';
import type { LossLimit } from '../account/allowances.ts';
import type { Declaration } from '../facts.ts';
import type { Allowances } from './allowances.ts';
import { type FailureSeries, type LossCounts, type LossScale, lossOf, TOTAL_LOSS } from './failures.ts';

export class Suggestions {
  readonly #group: GroupFacts;
  readonly #aggregate: Aggregate;
  readonly #allowances: Allowances;
  /** By selector, because a scenario can have each only once. */
  readonly #limits = new Map<string, LossLimit>();
  readonly #streams: Record<string, StreamPolicy> = {};

  constructor(group: GroupFacts, aggregate: Aggregate, allowances: Allowances) {
    this.#group = group;
    this.#aggregate = aggregate;
    this.#allowances = allowances;
  }

  /** `series` are of one metric, and `tags` select them within the group. */
  allowFailures(series: readonly FailureSeries[], tags: Tags): void {
    const [first] = series;
    if (first !== undefined) this.#addLimit(first.metric, tags, first.scale, lossOf(series));
  }

  /** Allows the selected requests to fail always, as they do in an outage. */
  allowAllFailures(metric: string, tags: Tags): void {
    this.#addLimit(metric, tags, 'failed', TOTAL_LOSS);
  }

  allowFailedSessions(failed: number, total: number): void {
    this.#addLimit(METRIC.failed, {}, 'count', { failed, total });
  }

  allowSilence(row: StreamDelivery): void {
    this.#streams[row.stream] = policyFor(row);
  }

  /** Returns false, and suggests nothing, unless silence or a hang-up is the only error of a group of calls. */
  allowIntendedSilence(lost: readonly StreamDelivery[]): boolean {
    const errors = [...this.#aggregate.errors.values()].filter(({ group }) => group === this.#group.group);
    const patterns = errors.map(({ cause }) => SILENCE_CAUSES.get(cause));
    if (!CALL_TYPES.includes(this.#group.type) || patterns.includes(undefined)) return false;
    const silent = lost.filter(({ stream }) => patterns.some((pattern) => pattern?.test(stream)));
    for (const row of silent) this.allowSilence(row);
    return silent.length > 0;
  }

  /** `isScript` says that the run has a script instead of a scenario file. */
  lines(isScript: boolean): Declaration[] {
    const isK6 = this.#group.type === 'k6';
    const writer = new AdviceWriter(this.#group, isScript && !isK6);
    const k6Writer = new AdviceWriter(this.#group, true);
    const thresholds = [...this.#limits.values()].map((limit) =>
      (isK6 && limit.metric === 'http_req_failed' ? k6Writer : writer).threshold(limit),
    );
    return Object.keys(this.#streams).length === 0 ? thresholds : [...thresholds, writer.streams(this.#streams)];
  }

  #addLimit(metric: string, tags: Tags, scale: LossScale, { failed, total }: LossCounts): void {
    const limit = { metric, tags: { group: this.#group.group, ...tags }, ...limitFor(scale, { lost: failed, total }) };
    this.#limits.set(selectorText(metric, tags), limit);
    this.#allowances.add(limit);
  }
}
